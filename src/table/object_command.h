#ifndef VIPD_TABLE_OBJECT_COMMAND_H
#define VIPD_TABLE_OBJECT_COMMAND_H

/* Checks, services and notifications each have released table commands that set and delete one object. This
 * module converts between those commands and one form for all kinds. Later kinds have no such commands. */

#include "table/command.h"

struct object_change
{
    enum object_kind kind;
    const char *name; /* the name of the object that is replaced or deleted; it may be "" for a new one */
    uint64_t changed; /* the log index of that object's last change (rule L0), or 0 if there is none */
    bool is_deletion;
    const void *spec; /* the kind's member of union object_spec */
};

/* Returns whether `command` sets or deletes one plain object. If so, *ret points into the command. */
bool object_command_read(const struct command *command, struct object_change *ret);

/* Gives `command` the type and the members that make `change` to `table`. The command may point to `item`. */
void object_command_write(struct command *command, const struct table *table,
                          const struct object_change *change, struct object_item *item);

/* Does the same with a COMMAND_APPLY that has one item. That cannot rename the object, or change a check. */
void object_command_write_as_list(struct command *command, const struct table *table,
                                  const struct object_change *change, struct object_item *item);

/* Returns whether `change` leaves its object as it is. */
bool object_change_is_noop(const struct table *table, const struct object_change *change);

#endif
