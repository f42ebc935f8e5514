#ifndef VIPD_DAEMON_VIP_OBJECTS_H
#define VIPD_DAEMON_VIP_OBJECTS_H

/* Decides which routes and rules a VIP needs besides its address. The functions are pure; vip/routes.c puts
 * their results into the kernel. */

#include <stdint.h>

#include "io/net/route.h"
#include "table/table.h"

enum vip_object_kind
{
    /* The route to the VIP's subnet, where the host has none. All VIPs of the subnet share it. Its metric is
     * the worst possible, so a route of the host takes precedence. */
    VIP_OBJECT_SUBNET_ROUTE,
    /* A route from `vip set --route`. */
    VIP_OBJECT_ROUTE,
    /* The default route for `vip set --source`. It has no next hops yet: they are those of the host's default
     * route on the VIP's interface. */
    VIP_OBJECT_DEFAULT_ROUTE,
    /* The route that BIRD announces: while this node holds the VIP or, for a VIP that every node forwards,
     * with or without the address. */
    VIP_OBJECT_BGP_ROUTE,
    /* A rule from `vip set --rule`, or the copy of a rule that the host has for an address in the VIP's
     * subnet. */
    VIP_OBJECT_RULE,
    /* The route that drops packets for a routed VIP that has just left. Without it, a forwarding host would
     * send them back to a router that has not yet learnt of the move. */
    VIP_OBJECT_BLACKHOLE_ROUTE,
    /* The rule that applies the blackhole routes to packets from one interface. All routed VIPs of the
     * interface share it, because the kernel evaluates rules one by one. */
    VIP_OBJECT_BLACKHOLE_RULE,
};

/* One route or rule. Unused bytes are zero, so objects can be compared with memcmp(). */
struct vip_object
{
    enum vip_object_kind kind;
    struct vip_route route;
    struct vip_rule rule;
    const char *setting; /* the value of the VIP's attribute that defines this route or rule, or "" */
};

/* Everything on which a VIP's routes and rules depend. */
struct vip_objects_input
{
    const struct table *table;
    const struct vip *vip;
    const struct link *link; /* the interface that carries the VIP on this node */
    int32_t ifindex;         /* that interface's index; only needed if the host has rules */
    const struct host_rules *host_rules;
    uint32_t bgp_table; /* the routing table from which BIRD reads, or 0 for the main table */
    /* The node may hold the VIP. If false, the address merely has not been removed yet. */
    bool is_held;
};

typedef void vip_object_fn(void *ud, const struct vip_object *object);

/*
 * Calls `callback` for each route and rule of a VIP whose address is in the kernel, always in the same
 * order.
 */
void vip_objects_list(const struct vip_objects_input *input, vip_object_fn *callback, void *ud);

/* Returns whether objects of that kind are rules, and not routes. */
bool vip_object_is_rule(enum vip_object_kind kind);

/* Fills in the route to the network of `prefix`. */
void vip_object_make_subnet_route(const struct prefix *prefix, struct vip_object *ret);

/* Fills in the route that BIRD announces for a routed VIP. */
void vip_object_make_bgp_route(const struct vip_objects_input *input, struct vip_object *ret);

/*
 * Tests whether a policy routing rule of the host must also apply to the VIP. That is so if the rule's
 * source is a host address in the VIP's subnet, and the rule routes through the VIP's interface while the
 * main table does not.
 *
 * Returns the subnet that the VIP and that address share, or NULL if the rule does not apply.
 */
const struct prefix *vip_objects_match_host_rule(const struct vip_objects_input *input,
                                                 const struct host_rule *rule);

#endif
