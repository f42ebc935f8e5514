#ifndef VIPD_CORE_UPGRADE_H
#define VIPD_CORE_UPGRADE_H

/* Which format the nodes of a table can go over to, and what has to wait for that. */

#include <stdint.h>

#include "table/command.h"
#include "table/format.h"
#include "table/table.h"

/* The lowest format that has commands of the type. */
uint32_t format_since(enum command_type type);

/* Returns whether the cluster already uses the newest data format that this version reads. */
bool format_is_newest(const struct table *table);

/* Returns whether data in this format must be switched to a newer one before the cluster can run. The format 0
 * stands for no data. */
bool format_needs_switch(uint32_t format);

/* Returns the command with which a leader switches such a table. */
struct command format_make_switch(const struct table *table, int64_t wall_ms);

/* The highest format that every node of the table reads, by its own report, but not below the table's. `ret_node` gets the
 * slot of a node that reads no higher one, or has not reported yet; SLOT_NONE when the table has no node. */
uint32_t format_common(const struct table *table, int *ret_node);

/* Whether the cluster's format is still below `since`; ret_why as below. */
bool format_lacks(const struct table *table, uint32_t since, char ret_why[192]);

/* Whether a command of the type must not be proposed yet. `ret_why` gets one sentence that names the node in the way; it is
 * "" when there is none: the cluster is about to go over. */
bool format_refuses(const struct table *table, enum command_type type, char ret_why[192]);

#endif
