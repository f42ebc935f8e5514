#ifndef VIPD_TABLE_KEEPING_H
#define VIPD_TABLE_KEEPING_H

/* Decides by the table whether a VIP's connections may stay on a former owner
 * (docs/design/kept-connections.md). */

#include "table/table.h"

/* Returns whether the VIP is of a kind whose connections are kept. */
bool keeping_suits_vip(const struct table *table, const struct vip *vip);

/* Returns why the node must reset its connections to the VIP, or NULL if it may keep them. */
const char *keeping_find_obstacle(const struct table *table, int node, const struct vip *vip);

/* Returns the node's interface for the VIP if frames can be forwarded to it or by it, and otherwise NULL. */
const struct link *keeping_find_link(const struct table *table, int node, const struct vip *vip);

#endif
