/* Picks the lowest free address of a pool. See picker.h. */

#include "kubernetes/decide/picker.h"

#include "kubernetes/decide/claims.h"
#include "kubernetes/decide/names.h"
#include "kubernetes/support/memory.h"

/* A Service's VIP has a later name only while its former VIP and an administrator's have the first two. */
#define OWN_NAME_ATTEMPTS 3

/* No address before this position in a pool is free. */
struct cursor
{
    size_t range;
    struct addr next; /* The family is 0 at the start of the range. */
};

struct picker
{
    const struct planner *planner;
    struct cursor (*cursors)[FAMILIES_N]; /* for each pool */
};

struct picker *picker_new(const struct planner *planner)
{
    struct picker *picker = MUST_NEW(struct picker, 1);

    picker->planner = planner;
    picker->cursors = must_exist(heap_alloc_array(planner->input->pools->n_items, sizeof *picker->cursors));
    return picker;
}

void picker_free(struct picker *picker)
{
    free(picker->cursors);
    free(picker);
}

static void increment_address(struct addr *addr)
{
    for (size_t i = addr_size(addr); i > 0; i--) {
        addr->bytes[i - 1]++;
        if (addr->bytes[i - 1] != 0) {
            return;
        }
    }
}

static bool is_free(const struct planner *planner, const struct addr *addr)
{
    return planner_find_claim(planner, addr) == NULL && claims_find_other_use(planner, addr) == NULL;
}

static bool is_occupied(const struct planner *planner, const struct addr *addr)
{
    return occupied_has_address(planner->input->occupied, addr);
}

static struct addr find_free_address(struct picker *picker, const struct pool *pool, int family)
{
    struct cursor *cursor = &picker->cursors[pool - picker->planner->input->pools->items][family];

    while (cursor->range < pool->n_ranges) {
        const struct address_range *range = &pool->ranges[cursor->range];

        if (cursor->next.family == 0) {
            cursor->next = range->first;
        }
        if (family_of(&range->first) != family || addr_compare(&cursor->next, &range->last) > 0) {
            *cursor = (struct cursor){.range = cursor->range + 1};
        } else if (is_free(picker->planner, &cursor->next) && !is_occupied(picker->planner, &cursor->next)) {
            return cursor->next;
        } else {
            increment_address(&cursor->next);
        }
    }
    return (struct addr){0};
}

static bool may_use_pool(const struct kube_service *service, const struct pool *named,
                         const struct pool *pool)
{
    if (named != NULL || pool == NULL) {
        return pool != NULL && pool == named;
    }
    return pool->is_automatic && pool_serves_namespace(pool, service->object.namespace);
}

/* Returns the VIP that was added for the Service, if its status does not have it yet, or NULL. */
static const struct claim *find_own_vip(const struct planner *planner, const struct kube_service *service,
                                        int family, const struct pool *named)
{
    for (unsigned attempt = 0; attempt < OWN_NAME_ATTEMPTS; attempt++) {
        char name[NAME_SIZE];

        names_make_vip_name(service, family, attempt, name);
        const struct claim *claim = map_get(&planner->vips_by_name, name);
        if (claim == NULL || !planner_is_unused(claim) || claim->is_asked_for || claim->is_foreign) {
            continue;
        }
        if (family_of(&claim->addr) == family && may_use_pool(service, named, claim->pool)) {
            return claim;
        }
    }
    return NULL;
}

/* Two `Local` Services with different pods may have no node in common, so they share only if they ask to. */
static bool can_share(const struct claim *claim, const struct kube_service *service)
{
    if (!planner_is_served(claim) || claim->is_foreign || claims_find_rival(claim, service) != NULL) {
        return false;
    }
    for (size_t i = 0; i < claim->n_holders; i++) {
        const struct kube_service *holder = claim->holders[i];

        if (holder->object.is_unreadable || holder == service) {
            return false;
        }
        if (holder->is_local && service->is_local && holder->selector_digest != service->selector_digest) {
            return false;
        }
    }
    return true;
}

/* Returns the lowest address of Services with the same sharing key that has room for this one, or NULL. */
static const struct claim *find_shared_address(const struct planner *planner,
                                               const struct kube_service *service, int family,
                                               const struct pool *named)
{
    const struct claim *lowest = NULL;

    for (size_t i = 0; i < planner->n_claims && service->share_digest != 0; i++) {
        const struct claim *claim = planner->claims[i];

        if (family_of(&claim->addr) != family || !can_share(claim, service) ||
            !may_use_pool(service, named, claim->pool)) {
            continue;
        }
        if (lowest == NULL || addr_compare(&claim->addr, &lowest->addr) < 0) {
            lowest = claim;
        }
    }
    return lowest;
}

static struct addr find_in_pools(struct picker *picker, const struct kube_service *service, int family,
                                 const struct pool *named)
{
    const struct pools *pools = picker->planner->input->pools;
    struct addr addr = {0};

    for (size_t i = 0; i < pools->n_items && addr.family == 0; i++) {
        if (may_use_pool(service, named, &pools->items[i])) {
            addr = find_free_address(picker, &pools->items[i], family);
        }
    }
    return addr;
}

/* Returns the lowest address that only another host keeps from being free. Its family is 0 if there is none.
 */
static struct addr find_occupied_address(const struct planner *planner, const struct kube_service *service,
                                         int family, const struct pool *named)
{
    const struct map *occupied = &planner->input->occupied->by_address;
    AUTO_FREE const struct occupied_address **entries = map_list_values(occupied);
    struct addr lowest = {0};

    for (size_t i = 0; i < occupied->n_entries; i++) {
        const struct addr *addr = &entries[i]->addr;

        if (family_of(addr) != family || !is_free(planner, addr) ||
            !may_use_pool(service, named, pools_find_by_address(planner->input->pools, addr))) {
            continue;
        }
        if (lowest.family == 0 || addr_compare(addr, &lowest) < 0) {
            lowest = *addr;
        }
    }
    return lowest;
}

bool picker_has_own_vip(const struct planner *planner, const struct kube_service *service)
{
    const struct pool *named = NULL;

    if (service->pool != NULL) {
        named = pools_find_by_name(planner->input->pools, service->pool);
    }
    for (int family = 0; family < FAMILIES_N; family++) {
        if (find_own_vip(planner, service, family, named) != NULL) {
            return true;
        }
    }
    return false;
}

bool picker_has_free_address(struct picker *picker, const struct kube_service *service, int family,
                             const struct pool *pool)
{
    return find_in_pools(picker, service, family, pool).family != 0;
}

struct addr picker_pick(struct picker *picker, const struct kube_service *service, int family,
                        const struct pool *pool, const struct pool *preferred)
{
    const struct claim *own = find_own_vip(picker->planner, service, family, pool);
    struct addr addr = {0};

    if (own != NULL) {
        return own->addr;
    }
    const struct claim *shared = find_shared_address(picker->planner, service, family, pool);
    if (shared != NULL) {
        return shared->addr;
    }
    if (may_use_pool(service, pool, preferred)) {
        addr = find_free_address(picker, preferred, family);
    }
    if (addr.family == 0) {
        addr = find_in_pools(picker, service, family, pool);
    }
    if (addr.family == 0) {
        addr = find_occupied_address(picker->planner, service, family, pool);
    }
    return addr;
}
