#ifndef VIPD_WIRE_COMMAND_FIELDS_H
#define VIPD_WIRE_COMMAND_FIELDS_H

#include "table/command.h"
#include "wire/fields.h"

/* The part of a log command that depends on its type, as rows of struct command; NULL: there is no such type. */
const struct field *command_fields(uint64_t type);

/* The largest item of a command's lists. */
union command_item
{
    struct move move;
    struct vip_spec spec;
    struct found_node node;
    struct link link;
    struct conflict_item conflict;
    struct reached_item reached;
    struct vip_item vip;
    struct group group;
    struct node_item node_item;
    struct check_item check;
    struct service_item service;
    struct receiver_item receiver;
};

#endif
