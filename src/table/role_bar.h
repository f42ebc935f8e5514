#ifndef VIPD_TABLE_ROLE_BAR_H
#define VIPD_TABLE_ROLE_BAR_H

/* A former primary that returns with its old data passes a role check too. These functions keep clients away
 * from it (docs/design/health-checks.md#stale-primaries). A server is a node or a backend, and a set of
 * servers has a bit for each node's slot, or for each backend's index in its service. */

#include "table/table.h"

/* A barred server that fails the check for this long, while the owner passes it, is a replica again. */
#define ROLE_BAR_EXPIRY_MS 60000u

/* What the current results of a role check show. Both sets are empty unless the owner passes the check. */
struct role_evidence
{
    uint64_t overlapping; /* These servers pass too, and are barred if that lasts. */
    uint64_t demoted;     /* These barred servers fail, and their bar ends if that lasts. */
};

/* ------------------------------------------------------------------ nodes */

/* Updates the contenders of every role check. table_apply() calls this after each change of the table. */
void role_bar_update_contenders(struct table *table);

/* Returns the evidence of the role check in `slot`. */
struct role_evidence role_bar_observe_nodes(const struct table *table, int slot);

/* Returns the VIP's role checks that keep it off the node, although the node does not fail them. */
uint64_t role_bar_find_checks(const struct table *table, const struct vip *vip, int node);

/* Lets the node have the VIP and the rest of its group again. Returns whether that has changed anything. */
bool role_bar_lift(struct table *table, const struct vip *vip, int node);

/* ------------------------------------------------------------------ backends */

/* Returns the bitmap of the service's barred backends. */
uint32_t role_bar_get_barred_backends(const struct service *service);

/* Returns the bitmap of the backends that are recorded as the owners of the role. */
uint32_t role_bar_get_owning_backends(const struct service *service);

/* Returns the backends that must get no clients because of the role. These are the barred ones and, unless
 * the role's owner fails the check, all others but the backups. */
uint32_t role_bar_find_excluded_backends(const struct service *service, const struct service_health *health);

/* Returns the backends that own the role after these results, at most one for each address family. */
uint32_t role_bar_choose_owning_backends(const struct service *service, const struct service_health *health);

/* Returns the evidence of the service's role check. */
struct role_evidence role_bar_observe_backends(const struct service *service,
                                               const struct service_health *health);

/* Ends the bar of the backend with this index, and makes it the owner of the role. */
void role_bar_lift_from_backend(struct service *service, int index);

#endif
