#ifndef VIPD_TABLE_APPLY_FORMER_H
#define VIPD_TABLE_APPLY_FORMER_H

/* Gives a node that returns under its name its place in the lists `nodes` and `prefer` again.
 *
 * A removal deletes the node from these lists, so each VIP and group keeps its former lists. They refer to
 * the node's old slot, which keeps the name. A former list counts only as long as it equals the current one
 * apart from removed nodes, so a list that the user has changed stays as it is. */

#include "table/table.h"

/* Records the lists that name the node in `slot`, which is about to be deleted. */
void former_record_lists(struct table *table, int slot);

/* Prepares the free `slot` for the new node `name`, and enters it in the lists that had a removed node of
 * that name. Returns whether a list has changed. */
bool former_restore_lists(struct table *table, int slot, const char *name);

#endif
