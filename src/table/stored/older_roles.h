#ifndef VIPD_TABLE_STORED_OLDER_ROLES_H
#define VIPD_TABLE_STORED_OLDER_ROLES_H

/* A table of format 10 records no primary. There a node is a contender if it began to pass while a VIP's
 * owner passed. These functions give the entries of that format their effect. */

#include "table/table.h"

/* Updates the contenders of the role check in `slot`. */
void older_roles_update_contenders(struct table *table, int slot, uint64_t admitted);

/* Returns the evidence of the role check in `slot`. */
struct role_evidence older_roles_observe_nodes(const struct table *table, int slot, uint64_t admitted);

#endif
