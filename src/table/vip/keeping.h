#ifndef VIPD_TABLE_VIP_KEEPING_H
#define VIPD_TABLE_VIP_KEEPING_H

/* Decides by the table whether a VIP's connections may stay on a former owner
 * (docs/design/kept-connections.md). */

#include "table/table.h"

/* A server may still wait on a route that its node has lost this recently. */
#define KEEPING_LOST_ROUTES_MS 30000

/* Why a node cannot keep any connection of a stateless VIP, however the VIP moves. */
enum keeping_limit
{
    KEEPING_POSSIBLE,
    KEEPING_NO_DRAIN_TIMEOUT,
    KEEPING_NOT_ANNOUNCED,
    KEEPING_LINK_LOCAL,
    KEEPING_HAS_SERVICE,
    KEEPING_NO_MAC,
    KEEPING_NO_OWN_ADDRESS,
    KEEPING_TAKES_ROUTES,
    KEEPING_GROUP_TAKES_ROUTES,
    /* The following limits pass without a change of the configuration. */
    KEEPING_CHECK_FAILS,
    KEEPING_INTERFACE_DOWN,
    KEEPING_LOST_ROUTES,
};
#define KEEPING_LIMITS_N (KEEPING_LOST_ROUTES + 1)

/* What the groups of the table mean for one node. Finding that out visits every VIP. */
struct keeping_survey
{
    int node;
    bool group_takes_routes[GROUPS_MAX];
};

/* Returns whether the VIP is of a kind whose connections are kept. */
bool keeping_suits_vip(const struct table *table, const struct vip *vip);

/* Returns whether the node loses a way to other hosts when the VIP leaves it. */
bool keeping_vip_takes_routes(const struct table *table, int node, const struct vip *vip);

/* Surveys the groups for a node. The result is valid until the table changes. */
void keeping_survey_groups(const struct table *table, int node, struct keeping_survey *ret);

/* Returns what in the configuration prevents the surveyed node from keeping a stateless VIP's connections. */
enum keeping_limit keeping_find_limit(const struct table *table, const struct keeping_survey *survey,
                                      const struct vip *vip);

/* Returns the set of nodes from which, by the history, a VIP has lately taken routes. `now_ms` is Unix time.
 * The history does not tell the routes of a VIP that has been deleted or changed since. */
uint64_t keeping_find_nodes_with_lost_routes(const struct table *table, int64_t now_ms);

/* Returns what prevents a node from keeping the VIP's connections for the time being. The second argument is
 * the result of keeping_find_nodes_with_lost_routes(). */
enum keeping_limit keeping_find_temporary_limit(const struct table *table, uint64_t nodes_with_lost_routes,
                                                int node, const struct vip *vip);

/* Returns a clause that can follow "because", or NULL for KEEPING_POSSIBLE. */
const char *keeping_describe_limit(enum keeping_limit limit);

/* Returns whether a fault has caused the VIP's last move. The failure of a weighted check is one too. */
bool keeping_has_moved_for_fault(const struct vip *vip);

/* Returns why the surveyed node must reset its connections to the VIP now, or NULL if it may keep them. */
const char *keeping_find_obstacle(const struct table *table, const struct keeping_survey *survey,
                                  const struct vip *vip);

/* Returns the node's interface for the VIP if frames can be forwarded to it or by it, and otherwise NULL. */
const struct link *keeping_find_link(const struct table *table, int node, const struct vip *vip);

#endif
