/* Claims and warnings. See planner.h. */

#include "kubernetes/decide/planner.h"

#include "kubernetes/support/memory.h"

#define MESSAGE_SIZE 1024

struct claim *planner_find_claim(const struct planner *planner, const struct addr *addr)
{
    return map_get(&planner->claims_by_address, ADDR_TEXT(addr));
}

struct claim *planner_get_claim(struct planner *planner, const struct addr *addr)
{
    struct claim *claim = planner_find_claim(planner, addr);

    if (claim != NULL) {
        return claim;
    }
    claim = MUST_NEW(struct claim, 1);
    claim->addr = *addr;
    claim->pool = pools_find_by_address(planner->input->pools, addr);
    map_put(&planner->claims_by_address, ADDR_TEXT(addr), claim);
    *MUST_APPEND(planner->claims, planner->n_claims) = claim;
    return claim;
}

bool planner_is_served(const struct claim *claim)
{
    return claim->n_holders > 0 && claim->pool != NULL && claim->other_use == NULL;
}

bool planner_is_orphaned(const struct claim *claim)
{
    return claim->n_holders > 0 && claim->pool == NULL && claim->other_use == NULL && claim->vip != NULL &&
           claim->vip->is_managed;
}

bool planner_has_unreadable_holder(const struct claim *claim)
{
    for (size_t i = 0; i < claim->n_holders; i++) {
        if (claim->holders[i]->object.is_unreadable) {
            return true;
        }
    }
    return false;
}

bool planner_is_unused(const struct claim *claim)
{
    return claim->vip != NULL && claim->vip->is_managed && claim->n_holders == 0 && !claim->is_left_alone;
}

struct warning *planner_warn(struct planner *planner, const struct kube_service *service, const char *reason,
                             const char *format, ...)
{
    struct warning *warning = MUST_APPEND(planner->plan->warnings, planner->plan->n_warnings);
    char message[MESSAGE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    *warning = (struct warning){.service = service,
                                .reason = reason,
                                .message = must_copy(message),
                                .digest = cluster_digest_text(message)};
    return warning;
}
