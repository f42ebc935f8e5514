/* Runs the steps of a plan. See plan.h. */

#include "kubernetes/decide/plan.h"

#include "kubernetes/decide/addresses.h"
#include "kubernetes/decide/claims.h"
#include "kubernetes/decide/endpoints.h"
#include "kubernetes/decide/nodes.h"
#include "kubernetes/decide/usage.h"
#include "kubernetes/decide/vips.h"

static void clear_planner(struct planner *planner)
{
    for (size_t i = 0; i < planner->n_claims; i++) {
        free(planner->claims[i]->holders);
        free(planner->claims[i]);
    }
    free(planner->claims);
    free(planner->members_of_pools);
    map_clear(&planner->claims_by_address, NULL);
    map_clear(&planner->vips_by_name, NULL);
    map_clear(&planner->members_by_node, NULL);
    map_clear(&planner->endpoints, free);
}

void plan_make(const struct plan_input *input, struct plan *ret)
{
    struct planner planner = {.input = input, .plan = ret};
    enum proxy_check check = input->cluster->proxy_check;

    *ret = (struct plan){.adds_proxy_check = input->has_kube_proxy && check == PROXY_CHECK_ABSENT,
                         .deletes_proxy_check = !input->has_kube_proxy && check == PROXY_CHECK_UNUSED};
    endpoints_index(&planner);
    nodes_index(&planner);
    claims_record_cluster(&planner);
    addresses_assign(&planner);
    vips_plan(&planner);
    usage_count(&planner);
    clear_planner(&planner);
}

static void free_vip_changes(struct vip_change *changes, size_t n_changes)
{
    for (size_t i = 0; i < n_changes; i++) {
        free(changes[i].ports);
    }
    free(changes);
}

void plan_clear(struct plan *plan)
{
    free_vip_changes(plan->new_vips, plan->n_new_vips);
    free_vip_changes(plan->changed_vips, plan->n_changed_vips);
    free_vip_changes(plan->outdated_vips, plan->n_outdated_vips);
    for (size_t i = 0; i < plan->n_warnings; i++) {
        free(plan->warnings[i].message);
    }
    free(plan->warnings);
    free(plan->evacuated_vips);
    free(plan->holdings);
    free(plan->pool_usage);
    free(plan->balancers);
    free(plan->deleted_balancers);
    free(plan->deleted_vips);
    free(plan->statuses);
    *plan = (struct plan){0};
}
