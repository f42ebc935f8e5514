#ifndef VIPD_WIRE_COMMAND_FIELDS_H
#define VIPD_WIRE_COMMAND_FIELDS_H

/* The field tables of the commands in the Raft log. wire/command.c encodes and decodes commands with them. */

#include "table/command.h"
#include "wire/fields.h"

/* Returns the field table for the members of struct command that belong to a command type, or NULL if the
 * type is unknown. */
const struct field *command_get_field_table(uint64_t type);

/* This union is large enough for one item of any list in a command. */
union command_item
{
    struct move move;
    struct vip_spec spec;
    struct found_node node;
    struct link link;
    struct conflict_item conflict;
    struct reached_item reached;
    struct port_update port_update;
    struct vip_item vip;
    struct group group;
    struct node_item node_item;
    struct object_item object;
    struct alert alert;
};

#endif
