#ifndef VIPD_TABLE_VIP_UNPROVEN_H
#define VIPD_TABLE_VIP_UNPROVEN_H

/* A check that has never passed on any node is more likely wrong than a server that answers its clients. See
 * docs/design/changes.md. */

#include "table/table.h"

/* Returns the VIP's checks that have never passed, if the ports that clients use work on its owner, or its
 * service does. Their failure then neither releases the VIP nor counts as an outage. */
uint64_t unproven_get_ignored_checks(const struct table *table, const struct vip *vip);

#endif
