#ifndef VIPD_TABLE_VIP_SERVING_H
#define VIPD_TABLE_VIP_SERVING_H

/* A VIP is serving if it is held, and nothing that its clients need is known to fail. This module finds such
 * faults in the table. See docs/design/serving.md. */

#include "table/condition.h"
#include "table/format.h"

/* A fault that ends within this time, for example by a move, is no outage. */
#define SERVING_GRACE_MS 2000
/* A planned move may stop units on one node, and start them on another. A restart of units gets as long. */
#define MOVE_GRACE_MS 10000
/* systemd calls a simple service active before it has read its configuration, so it must stay up this long.
 */
#define UNIT_TRIAL_MS 2000

/* Returns whether the VIP in `slot` would serve no client even while its owner holds it. If so, *ret is the
 * condition, which VIEW_SERVING shows. */
bool serving_find_condition(const struct table *table, int slot, struct condition *ret);

/* Names a port and its sign in the detail of a CONDITION_PORT_DEAD, if the sign is a failure. */
void serving_add_failing_port(struct condition *fault, bool is_udp, uint16_t number, enum port_sign sign);

/* Returns whether that condition also arises for some seconds in normal operation: a role may be moving to
 * another server, and a BGP session or a unit that has crashed may be restarting. */
bool serving_fault_needs_long_grace(const struct table *table, int slot);

/* Returns the name of a tracked interface without which the VIP is not served, or NULL. `tracked` is what its
 * holder reports. */
const char *serving_find_lost_tracked_link(const struct table *table, const struct vip *vip,
                                           const struct tracked_link *tracked, unsigned n_tracked);

/* A check gives its verdict only after several runs. These are the average delays. */
struct check_lag
{
    uint32_t failure_ms;
    uint32_t recovery_ms;
};

/* Returns the lag of a required check of the VIP that fails on `node`, or zeros if there is none. */
struct check_lag serving_get_lag_on_node(const struct table *table, const struct vip *vip, int node);

/* Returns the lag of the check that has found this fault, or zeros if no check has. */
struct check_lag serving_get_lag_of_condition(const struct table *table, const struct condition *fault);

/* Returns whether only weighted checks can show that the VIP's application runs, so that their failure
 * counts. */
bool serving_depends_on_weighted_checks(const struct table *table, const struct vip *vip);

/* Fills `ret` with the set of VIPs that have such a fault. This is faster than a search for each VIP. */
void serving_find_faulty_vips(const struct table *table, uint64_t ret[VIPS_MAX / 64]);

#endif
