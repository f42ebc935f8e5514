#ifndef VIPD_KUBERNETES_DECIDE_PLANNER_H
#define VIPD_KUBERNETES_DECIDE_PLANNER_H

/* The working memory of plan_make(), which the files of its steps share. */

#include "kubernetes/decide/plan.h"
#include "kubernetes/support/map.h"

/* Everything that is known about one address. */
struct claim
{
    struct addr addr;
    const struct pool *pool;       /* NULL if the address is in no pool */
    const struct cluster_vip *vip; /* NULL if it has none yet */
    const char *other_use;         /* such as "the address of a node", if no Service may have it */
    bool is_asked_for;             /* Only a Service that names it may get it. */
    bool is_foreign;               /* It is in the status of another controller's Service. */
    bool is_left_alone;            /* Its VIP is neither changed nor deleted. */
    const struct kube_service **holders;
    size_t n_holders;
};

/* The members on which a Service has pods of one address family. */
struct endpoints
{
    uint64_t ready;
    uint64_t serving; /* It includes `ready`. */
    bool has_any;     /* Some pod serves, perhaps on another Node. */
    bool has_pods;    /* Some pod exists, and may have connections even if it does not serve. */
    bool has_unreadable_slice;
};

struct planner
{
    const struct plan_input *input;
    struct plan *plan;
    struct map claims_by_address;
    struct claim **claims; /* in the order of their creation */
    size_t n_claims;
    struct map vips_by_name;    /* It also has the names that the plan gives. */
    struct map members_by_node; /* by the name of the Node */
    struct map endpoints;
    struct addr member_addresses[NODES_MAX][FAMILIES_N];
    uint64_t *members_of_pools; /* in the order of the pools */
    uint64_t running_members;
    uint64_t members_without_network;
    uint64_t excluded_members;
};

/* Returns the claim on an address, or NULL. */
struct claim *planner_find_claim(const struct planner *planner, const struct addr *addr);

/* Returns the claim on an address, and creates it if there is none. */
struct claim *planner_get_claim(struct planner *planner, const struct addr *addr);

/* Returns whether the controller keeps a VIP with this address, and keeps it up to date. */
bool planner_is_served(const struct claim *claim);

/* Returns whether a Service has a managed VIP with this address, although the address is in no pool. */
bool planner_is_orphaned(const struct claim *claim);

/* Returns whether one of the address's Services cannot be read, so that its ports are unknown. */
bool planner_has_unreadable_holder(const struct claim *claim);

/* Returns whether the address has a managed VIP that no Service uses. */
bool planner_is_unused(const struct claim *claim);

/* Adds a warning to the plan. Returns it. */
struct warning *planner_warn(struct planner *planner, const struct kube_service *service, const char *reason,
                             const char *format, ...) PRINTF(4, 5);

#endif
