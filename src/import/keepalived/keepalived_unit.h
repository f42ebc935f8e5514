#ifndef VIPD_IMPORT_KEEPALIVED_UNIT_H
#define VIPD_IMPORT_KEEPALIVED_UNIT_H

/* A failover unit is the set of VRRP instances, from the files of all nodes, whose addresses move together.
 * Each unit becomes one VIP or one group of VIPs. */

#include "import/keepalived/keepalived_config.h"

/* One VRRP instance of one node. */
struct unit_member
{
    const struct ka_config *config;
    const struct ka_instance *instance;
    const struct unit_member *next; /* next instance of the same failover unit, in the order of the files */
};

struct failover_unit
{
    struct import *import;
    const struct unit_member *first;
    uint64_t nodes; /* the nodes that have an instance in the unit */
    const char *name;
    bool has_preference; /* There are files of several nodes, so their priorities can be compared. */
};

/* Declares `member`, and iterates over the VRRP instances that belong to a failover unit. */
#define FOR_MEMBERS(unit, member)                                                                            \
    for (const struct unit_member *member = (unit)->first; member != NULL; member = member->next)

/* ------------------------------------------------------------------ keepalived_weight.c */

/*
 * Converts a failover unit's VRRP priorities, tracking weights and preemption to vipd's attributes `prefer`,
 * `require` and `failback`. The health checks that `require` names are added to the draft.
 */
void failover_unit_convert_priorities(const struct failover_unit *unit,
                                      struct draft_placement *ret_placement);

/* Returns the VRRP priority that an instance has while all its tracked scripts and processes succeed. */
unsigned vrrp_instance_get_healthy_priority(const struct unit_member *member);

/* ------------------------------------------------------------------ keepalived_check.c */

/*
 * Converts a tracked script or process to a health check with this weight, unless the draft has that check
 * already. The check always passes on the nodes that are not in `tracking_nodes`. Returns the name of the
 * check. If no check is made, adds a note and returns NULL.
 */
const char *failover_unit_add_tracked_check(const struct failover_unit *unit,
                                            const struct ka_tracked *tracked, uint64_t tracking_nodes,
                                            unsigned weight);

/* Converts a check's `rise` or `fall` to another interval: returns how many runs at intervals of `new_ms`
 * take as long as `count` runs at `old_ms`. If `count` is more than 1, so is the result. */
unsigned check_rescale_rise_or_fall(unsigned count, uint32_t old_ms, uint32_t new_ms);

/* ------------------------------------------------------------------ keepalived_hook.c */

/*
 * Generates the scripts that call a failover unit's notify scripts, and makes them the user hooks
 * `after-take` and `after-release` of `vip`.
 */
void failover_unit_convert_notify_scripts(const struct failover_unit *unit, struct draft_vip *vip);

/* ------------------------------------------------------------------ keepalived_route.c */

/* Distributes the routes and rules of a failover unit over its VIPs. */
void failover_unit_convert_routes_and_rules(const struct failover_unit *unit, struct draft_vip *vips,
                                            size_t n_vips);

/* ------------------------------------------------------------------ keepalived_settings.c */

/* Reads the node addresses and the settings for gratuitous ARP and mail from the files of all nodes. */
void keepalived_read_settings(struct import *import, const struct ka_config *configs, size_t n_configs);

/* ------------------------------------------------------------------ keepalived_tolerance.c */

/* Adds the notes on the pauses and failures that keepalived tolerates better than the imported VIPs. */
void keepalived_report_tolerance(struct import *import, const struct ka_config *configs, size_t n_configs);

/* ------------------------------------------------------------------ keepalived_service.c */

/* Converts the virtual servers of all nodes to services. The draft must have its VIPs already. */
void keepalived_read_virtual_servers(struct import *import, const struct ka_config *configs,
                                     size_t n_configs);

#endif
