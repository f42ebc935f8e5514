/* Gives addresses to Services. See addresses.h. */

#include "kubernetes/decide/addresses.h"

#include "base/buffer.h"
#include "kubernetes/decide/claims.h"
#include "kubernetes/decide/names.h"
#include "kubernetes/decide/picker.h"
#include "kubernetes/support/memory.h"

#define OWN_NAME_ATTEMPTS 3

/* The work on one Service. */
struct assignment
{
    struct planner *planner;
    struct picker *picker;
    const struct kube_service *service;
    const struct pool *named_pool;
    struct addr current[FAMILIES_N];
    struct addr next[FAMILIES_N];
    bool is_shortage_temporary; /* An unused VIP is about to free an address. */
};

static bool is_served(const struct planner *planner, const struct kube_service *service)
{
    return service_is_for_vipd(service, planner->input->is_class_only);
}

/* Services get their addresses in this order. */
enum rank
{
    RANK_HAS_STATUS,
    RANK_ASKS,
    RANK_HAS_VIP, /* Its address is being probed. A Service with the same sharing key must find it. */
    RANK_NEW,
};

struct ranked_service
{
    const struct kube_service *service;
    enum rank rank;
};

static enum rank get_rank(const struct planner *planner, const struct kube_service *service)
{
    if (service->n_status > 0) {
        return RANK_HAS_STATUS;
    }
    if (service->asked[0].family != 0 || service->asked[1].family != 0) {
        return RANK_ASKS;
    }
    return picker_has_own_vip(planner, service) ? RANK_HAS_VIP : RANK_NEW;
}

static int compare_services(const void *a, const void *b)
{
    const struct ranked_service *first = a;
    const struct ranked_service *second = b;

    if (first->rank != second->rank) {
        return first->rank < second->rank ? -1 : 1;
    }
    return object_compare_age(&first->service->object, &second->service->object);
}

/* Returns the Service's address of that family in its status. Its family is 0 if there is none. */
static struct addr get_status_address(const struct kube_service *service, int family)
{
    FOR_FIRST(addr, service->status, service->n_status) {
        if (family_of(addr) == family) {
            return *addr;
        }
    }
    return (struct addr){0};
}

/* Warns that a Service gets no address. An invalid pool may be the reason, so its error is quoted. `pool` is
 * the name of the only pool that matters, or NULL. */
static void warn_with_pool_error(const struct assignment *work, const char *reason, const char *pool,
                                 const char *message)
{
    const char *error = pools_find_error(work->planner->input->pools, pool);

    if (error == NULL) {
        planner_warn(work->planner, work->service, reason, "%s", message);
    } else {
        planner_warn(work->planner, work->service, reason, "%s. %s", message, error);
    }
}

static void warn_of_rival(struct planner *planner, const struct kube_service *service,
                          const struct claim *claim, const struct kube_service *rival)
{
    planner_warn(planner, service, REASON_ADDRESS_IN_USE,
                 "%s is the address of the Service %s/%s. To share it, both need the same annotation "
                 "vipd/share, and different ports",
                 ADDR_TEXT(&claim->addr), rival->object.namespace, rival->object.name);
}

/* ---------------------------------------------------------------- Addresses that Services have */

static void claim_status_address(struct planner *planner, const struct kube_service *service,
                                 struct claim *claim)
{
    const struct kube_service *rival = claims_find_rival(claim, service);

    claim->other_use = claims_find_other_use(planner, &claim->addr);
    if (claim->pool == NULL) {
        planner_warn(planner, service, REASON_ADDRESS_NOT_IN_POOL,
                     "The Service keeps %s, which is in no pool, so a change of its ports has no effect. Add "
                     "the address to a valid pool, or name another pool in the annotation vipd/pool",
                     ADDR_TEXT(&claim->addr));
    } else if (claim->other_use != NULL) {
        planner_warn(planner, service, REASON_ADDRESS_IN_USE, "%s is %s", ADDR_TEXT(&claim->addr),
                     claim->other_use);
    } else if (rival != NULL) {
        warn_of_rival(planner, service, claim, rival);
    }
    *MUST_APPEND(claim->holders, claim->n_holders) = service;
}

/* The status of an unreadable Service may be missing, which must not free its address. */
static void claim_own_vips(struct planner *planner, const struct kube_service *service, int family)
{
    for (unsigned attempt = 0; attempt < OWN_NAME_ATTEMPTS; attempt++) {
        char name[NAME_SIZE];

        names_make_vip_name(service, family, attempt, name);
        struct claim *claim = map_get(&planner->vips_by_name, name);
        if (claim != NULL && claim->vip->is_managed) {
            *MUST_APPEND(claim->holders, claim->n_holders) = service;
        }
    }
}

static void claim_status(struct planner *planner, const struct kube_service *service)
{
    bool is_family_claimed[FAMILIES_N] = {false};

    if (service->object.is_unreadable && service->n_status == 0 && is_served(planner, service)) {
        for (int family = 0; family < FAMILIES_N; family++) {
            claim_own_vips(planner, service, family);
        }
    }
    FOR_FIRST(addr, service->status, service->n_status) {
        struct claim *claim = planner_get_claim(planner, addr);

        if (!is_served(planner, service)) {
            claim->is_foreign = true;
        } else if (is_family_claimed[family_of(addr)]) {
            claim->is_left_alone = true;
        } else {
            is_family_claimed[family_of(addr)] = true;
            claim_status_address(planner, service, claim);
        }
    }
}

static void reserve_address(struct planner *planner, const struct kube_service *service,
                            const struct addr *addr)
{
    const struct pool *pool = pools_find_by_address(planner->input->pools, addr);

    if (pool != NULL && pool_serves_namespace(pool, service->object.namespace)) {
        planner_get_claim(planner, addr)->is_asked_for = true;
    }
}

static void reserve_asked_addresses(struct planner *planner, const struct kube_service *service)
{
    if (!is_served(planner, service) || service->request_error != NULL) {
        return;
    }
    for (int family = 0; family < FAMILIES_N; family++) {
        reserve_address(planner, service, &service->asked[family]);
        if (service->n_status == 0) {
            reserve_address(planner, service, &service->preferred[family]);
        }
    }
}

/* ---------------------------------------------------------------- Addresses that Services ask for */

static bool has_own_name(const struct cluster_vip *vip, const struct kube_service *service)
{
    for (unsigned attempt = 0; attempt < OWN_NAME_ATTEMPTS; attempt++) {
        char name[NAME_SIZE];

        names_make_vip_name(service, family_of(&vip->addr), attempt, name);
        if (streq(name, vip->name)) {
            return true;
        }
    }
    return false;
}

static bool validate_pool_of_address(const struct assignment *work, const struct addr *addr)
{
    const struct pool *pool = pools_find_by_address(work->planner->input->pools, addr);
    const struct kube_service *service = work->service;

    if (pool == NULL) {
        warn_with_pool_error(work, REASON_ADDRESS_NOT_IN_POOL, service->pool,
                             FORMAT_TEMP("%s is in no pool", ADDR_TEXT(addr)));
        return false;
    }
    if (work->named_pool != NULL && pool != work->named_pool) {
        planner_warn(work->planner, service, REASON_ADDRESS_NOT_IN_POOL, "%s is not in the pool %s",
                     ADDR_TEXT(addr), work->named_pool->name);
        return false;
    }
    if (!pool_serves_namespace(pool, service->object.namespace)) {
        planner_warn(work->planner, service, REASON_ADDRESS_NOT_IN_POOL,
                     "%s is in the pool %s, which is not for the namespace %s", ADDR_TEXT(addr), pool->name,
                     service->object.namespace);
        return false;
    }
    return true;
}

static bool may_take_address(const struct assignment *work, const struct addr *addr)
{
    struct planner *planner = work->planner;

    if (!validate_pool_of_address(work, addr)) {
        return false;
    }
    const struct claim *claim = planner_get_claim(planner, addr);
    const char *use = claims_find_other_use(planner, addr);
    if (use == NULL && claim->is_foreign) {
        use = "the address of a Service of another controller";
    }
    if (use != NULL) {
        planner_warn(planner, work->service, REASON_ADDRESS_IN_USE, "%s is %s", ADDR_TEXT(addr), use);
        return false;
    }
    const struct kube_service *rival = claims_find_rival(claim, work->service);
    if (rival != NULL) {
        warn_of_rival(planner, work->service, claim, rival);
        return false;
    }
    /* The cache may lack the Service that has this VIP. If a fresh list lacks it too, the VIP is deleted. */
    return !planner_is_unused(claim) || has_own_name(claim->vip, work->service);
}

static bool take_asked_addresses(struct assignment *work)
{
    for (int family = 0; family < FAMILIES_N; family++) {
        const struct addr *asked = &work->service->asked[family];

        if (asked->family == 0 || addr_equal(asked, &work->current[family])) {
            continue;
        }
        if (!may_take_address(work, asked)) {
            return false;
        }
        work->next[family] = *asked;
    }
    return true;
}

/* An address that the Service cannot have is skipped, with a Warning. Returns false if one is about to be
 * free. */
static bool take_preferred_addresses(struct assignment *work)
{
    if (work->service->n_status > 0) {
        return true;
    }
    FOR_ALL(addr, work->service->preferred) {
        if (addr->family == 0) {
            continue;
        }
        const struct claim *claim = planner_find_claim(work->planner, addr);
        if (may_take_address(work, addr)) {
            work->next[family_of(addr)] = *addr;
        } else if (claim != NULL && planner_is_unused(claim)) {
            return false;
        }
    }
    return true;
}

/* ---------------------------------------------------------------- Addresses from pools */

static const struct pool *get_pool_of_next(const struct assignment *work, int family)
{
    return pools_find_by_address(work->planner->input->pools, &work->next[family]);
}

/* Returns whether an address in no pool has no VIP, and is in no member's subnet. While a pool is invalid,
 * the address may be that pool's. */
static bool is_useless(const struct planner *planner, const struct addr *addr)
{
    const struct claim *claim = planner_find_claim(planner, addr);

    if (planner->input->pools->n_errors > 0 || planner->input->awaits_members) {
        return false;
    }
    return (claim == NULL || claim->vip == NULL) && !claims_is_in_subnet_of_member(planner, addr);
}

static bool is_outside_pools(const struct assignment *work, int family)
{
    return work->next[family].family != 0 && get_pool_of_next(work, family) == NULL;
}

static bool keeps_address_outside_pools(const struct assignment *work)
{
    for (int family = 0; family < FAMILIES_N; family++) {
        if (!is_outside_pools(work, family)) {
            continue;
        }
        if (work->service->asked[family].family != 0) {
            return true;
        }
        if (work->named_pool == NULL && !is_useless(work->planner, &work->next[family])) {
            return true;
        }
    }
    return false;
}

static bool needs_address_from_pool(const struct assignment *work, int family)
{
    if (!work->service->has_family[family] || work->service->asked[family].family != 0) {
        return false;
    }
    if (work->next[family].family == 0 || is_outside_pools(work, family)) {
        return true;
    }
    return work->named_pool != NULL && get_pool_of_next(work, family) != work->named_pool;
}

static void warn_of_shortage(const struct assignment *work, int family)
{
    const struct kube_service *service = work->service;
    int version = family == 1 ? 6 : 4;

    if (work->is_shortage_temporary) {
        return;
    }
    if (work->named_pool != NULL) {
        warn_with_pool_error(work, REASON_POOL_EXHAUSTED, service->pool,
                             FORMAT_TEMP("The pool %s has no free IPv%d address", service->pool, version));
        return;
    }
    warn_with_pool_error(work, REASON_POOL_EXHAUSTED, NULL,
                         FORMAT_TEMP("No automatic pool for the namespace %s has a free IPv%d address",
                                     service->object.namespace, version));
}

/* Returns whether the Service gives up the address that was picked for it, because another host has it. It
 * gets the next one when that VIP has been deleted. */
static bool give_up_occupied_address(const struct assignment *work, int family)
{
    const struct claim *claim = planner_find_claim(work->planner, &work->next[family]);

    if (claim == NULL || !planner_is_unused(claim) || claim->vip->probe != VIP_PROBE_MET_HOST) {
        return false;
    }
    if (!picker_has_free_address(work->picker, work->service, family, work->named_pool)) {
        return false;
    }
    planner_warn(work->planner, work->service, REASON_ADDRESS_IN_USE,
                 "Another host answers for %s, so the Service gets another address. Remove that one from the "
                 "pool %s",
                 ADDR_TEXT(&claim->addr), claim->pool->name);
    return true;
}

static bool pick_missing_addresses(struct assignment *work)
{
    const struct kube_service *service = work->service;
    const int families[FAMILIES_N] = {service->primary_family, !service->primary_family};

    FOR_ALL(family, families) {
        if (!needs_address_from_pool(work, *family)) {
            continue;
        }
        work->next[*family] =
            picker_pick(work->picker, service, *family, work->named_pool, get_pool_of_next(work, !*family));
        if (give_up_occupied_address(work, *family)) {
            return false;
        }
        if (work->next[*family].family == 0 && !service->is_one_family_enough) {
            warn_of_shortage(work, *family);
            return false;
        }
    }
    if (work->next[0].family == 0 && work->next[1].family == 0) {
        warn_of_shortage(work, service->primary_family);
        return false;
    }
    return true;
}

static bool resolve_named_pool(struct assignment *work)
{
    const struct kube_service *service = work->service;

    if (service->pool == NULL) {
        return true;
    }
    work->named_pool = pools_find_by_name(work->planner->input->pools, service->pool);
    if (work->named_pool == NULL) {
        warn_with_pool_error(work, REASON_ADDRESS_NOT_IN_POOL, service->pool,
                             FORMAT_TEMP("There is no valid pool \"%s\"", service->pool));
        return false;
    }
    if (!pool_serves_namespace(work->named_pool, service->object.namespace)) {
        planner_warn(work->planner, service, REASON_ADDRESS_NOT_IN_POOL,
                     "The pool %s is not for the namespace %s", service->pool, service->object.namespace);
        return false;
    }
    return true;
}

/* Returns whether a new address may enter the status. kube-proxy then takes its packets on all nodes, and
 * clients are sent to it, so no other host may have it. */
static bool may_publish_address(struct plan *plan, const struct claim *claim)
{
    if (claim->vip == NULL) {
        return false;
    }
    plan->awaits_probe |= claim->vip->probe == VIP_PROBE_PENDING;
    return claim->vip->probe == VIP_PROBE_PASSED;
}

/* The Service also holds its former addresses, until its status no longer has them. */
static void commit_assignment(const struct assignment *work)
{
    const int families[FAMILIES_N] = {work->service->primary_family, !work->service->primary_family};
    struct status_change change = {.service = work->service};
    struct plan *plan = work->planner->plan;
    bool may_publish = true;

    if (addr_equal(&work->next[0], &work->current[0]) && addr_equal(&work->next[1], &work->current[1])) {
        return;
    }
    FOR_ALL(family, families) {
        const struct addr *addr = &work->next[*family];

        if (addr->family == 0) {
            continue;
        }
        change.addresses[change.n_addresses++] = *addr;
        if (!addr_equal(addr, &work->current[*family])) {
            struct claim *claim = planner_get_claim(work->planner, addr);
            *MUST_APPEND(claim->holders, claim->n_holders) = work->service;
            may_publish &= may_publish_address(plan, claim);
        }
    }
    if (may_publish) {
        *MUST_APPEND(plan->statuses, plan->n_statuses) = change;
    }
}

/* The ServiceLB of k3s leaves the nodes' own addresses in the status, and these cannot become VIPs. */
static bool may_keep_current_address(const struct assignment *work, int family)
{
    if (work->current[family].family == 0 || work->service->asked[family].family != 0) {
        return true;
    }
    return !claims_is_address_of_node(work->planner, &work->current[family]);
}

/* A Service gets all that it needs, or keeps what it has. */
static void assign_to_service(struct assignment work)
{
    const struct kube_service *service = work.service;

    if (service->object.is_unreadable) {
        planner_warn(
            work.planner, service, REASON_UNREADABLE,
            "The Service is too large or malformed. It keeps the addresses and the open ports that it "
            "has, and gets no others");
        return;
    }
    if (service->annotation_error != NULL) {
        planner_warn(work.planner, service, REASON_UNKNOWN_ANNOTATION, "%s", service->annotation_error);
    }
    if (service->request_error != NULL) {
        planner_warn(work.planner, service, REASON_ADDRESS_NOT_IN_POOL, "%s", service->request_error);
        return;
    }
    for (int family = 0; family < FAMILIES_N; family++) {
        work.current[family] = get_status_address(service, family);
        if (service->has_family[family] && may_keep_current_address(&work, family)) {
            work.next[family] = work.current[family];
        }
    }
    if (!resolve_named_pool(&work) || !take_asked_addresses(&work) || keeps_address_outside_pools(&work)) {
        return;
    }
    if (take_preferred_addresses(&work) && pick_missing_addresses(&work)) {
        commit_assignment(&work);
    }
}

static bool has_unused_vip_in_pool(const struct planner *planner)
{
    for (size_t i = 0; i < planner->n_claims; i++) {
        const struct claim *claim = planner->claims[i];

        if (planner_is_unused(claim) && claim->pool != NULL && claim->vip->probe == VIP_PROBE_PASSED) {
            return true;
        }
    }
    return false;
}

void addresses_assign(struct planner *planner)
{
    size_t n_services = planner->input->n_services;
    AUTO_FREE struct ranked_service *ranked = MUST_NEW(struct ranked_service, n_services);

    for (size_t i = 0; i < n_services; i++) {
        const struct kube_service *service = planner->input->services[i];

        ranked[i] = (struct ranked_service){.service = service, .rank = get_rank(planner, service)};
    }
    qsort(ranked, n_services, sizeof *ranked, compare_services);
    for (size_t i = 0; i < n_services; i++) {
        claim_status(planner, ranked[i].service);
        reserve_asked_addresses(planner, ranked[i].service);
    }
    struct assignment work = {.planner = planner,
                              .picker = picker_new(planner),
                              .is_shortage_temporary = has_unused_vip_in_pool(planner)};
    for (size_t i = 0; i < n_services; i++) {
        work.service = ranked[i].service;
        if (is_served(planner, work.service) && !work.service->object.is_deleting) {
            assign_to_service(work);
            planner->plan->n_pending_services += work.service->n_status == 0;
        }
    }
    picker_free(work.picker);
}
