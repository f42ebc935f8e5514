#ifndef VIPD_TABLE_ROLE_BAR_H
#define VIPD_TABLE_ROLE_BAR_H

/* A former primary that returns with its old data passes a role check too. These functions apply the rule
 * against that (table/role_rule.h) to the nodes of a check, and to the backends of a service. */

#include "table/table.h"

/* A server that passes a program beside the primary for this long is barred. */
#define ROLE_BAR_OVERLAP_MS 30000u
/* With other kinds of check, a bar ends when its server has failed for this long while the primary passed. */
#define ROLE_BAR_EXPIRY_MS 60000u

/* Returns whether the rules for programs apply to the check in a table of that format. */
bool role_bar_uses_program_rules(const struct check_spec *spec, uint32_t format);

/* ------------------------------------------------------------------ nodes */

/* Applies the rule to every role check. table_apply() calls this after each change of the table. */
void role_bar_update_checks(struct table *table);

/* Returns the evidence of the role check in `slot`. */
struct role_evidence role_bar_observe_nodes(const struct table *table, int slot);

/* Returns the VIP's role checks that keep it off the node, although the node does not fail them. */
uint64_t role_bar_find_checks(const struct table *table, const struct vip *vip, int node);

/* Returns the role checks that role_bar_lift() would change, whatever the node says now. */
uint64_t role_bar_find_checks_to_lift(const struct table *table, const struct vip *vip, int node);

/* Lets the node have the VIP and the rest of its group again, and makes it the primary if it passes. Returns
 * whether that has changed anything. */
bool role_bar_lift(struct table *table, const struct vip *vip, int node);

/* ------------------------------------------------------------------ backends */

/* Returns what the service has stored of its role check. Contenders are not stored. */
struct role_state role_bar_get_state_of_backends(const struct service *service);

/* Stores the state in the service's backends. Returns whether that has changed anything. */
bool role_bar_set_state_of_backends(struct service *service, const struct role_state *state);

/* Returns the bitmap of the service's barred backends. */
uint32_t role_bar_get_barred_backends(const struct service *service);

/* Applies the rule to a service with a role check, for a table of that format. */
struct role_decision role_bar_decide_backends(const struct service *service,
                                              const struct service_health *health, uint32_t format);

/* Returns the backends that must get no clients because of the role. These are the barred ones and, unless
 * the primary fails the check, all others but the backups. */
uint32_t role_bar_find_excluded_backends(const struct service *service, const struct service_health *health);

/* Returns the primaries that keep their clients although they fail, because they only say `unknown`. */
uint32_t role_bar_find_busy_backends(const struct service *service, const struct service_health *health);

/* Ends the bar of the backend with this index, and makes it the primary unless it may fail its check. */
void role_bar_lift_from_backend(struct service *service, int index, uint32_t format);

#endif
