/* Whether a VIP had better wait for what is not known yet of a node: the first results of its health checks, or whether anybody answers it. */

#include "placement/plan_private.h"
#include "table/lookup.h"
#include "table/vip/track.h"

/* Nothing but that stands between the VIP and the node. */
static bool lacks_results_only(const struct plan *plan, int vip, int node)
{
    const struct vip *at = &plan->table->vips[vip];
    const struct link *link = table_link_for(plan->table, node, at);
    char name[DEV_SIZE];

    return link != NULL && link->up && link->alone_ms == 0 && (at->settings.dev[0] == '\0' || link_carries(link, &at->address.addr)) &&
           (at->settings.nodes == 0 || plan_in(at->settings.nodes, node)) && !plan_in(vip_fails_at(at), node) &&
           !plan_check_fails(plan->table, table_checks_of(plan->table, at), node) && !track_find_down_interface(plan->table, at, node, true, name);
}

static bool may_pass(const struct plan *plan, int unit, int node)
{
    FOR_UNIT(vip, plan, unit) {
        if (!lacks_results_only(plan, vip, node)) {
            return false;
        }
    }
    return true;
}

/* Returns whether a drain is the only reason why the node's VIPs must leave it. It then serves them until they move. */
static bool is_only_drained(const struct plan *plan, int node)
{
    return plan_on_node(plan->input, node) == CONDITION_DRAINED && plan_in(plan->input->usable, node) &&
           !plan->table->nodes[node].leaving;
}

bool plan_can_wait(const struct plan *plan, int unit)
{
    bool is_new_or_drained = false;

    FOR_UNIT(vip, plan, unit) {
        int owner = plan->table->vips[vip].owner;

        if (owner == SLOT_NONE) {
            is_new_or_drained = true;
            continue;
        }
        if (!lacks_results_only(plan, vip, owner)) {
            return false;
        }
        if (is_only_drained(plan, owner)) {
            is_new_or_drained = true;
        } else if (!plan_in(plan->open, owner)) {
            return false;
        }
    }
    return is_new_or_drained;
}

static bool is_better(const struct plan *plan, int unit, int other, int node)
{
    const uint32_t *load = plan->scratch->load;
    int32_t more = node == SLOT_NONE ? 1 : plan_weight(plan, unit, other) - plan_weight(plan, unit, node);

    return more > 0 || (more == 0 && plan_more(plan, other, load[other]) < plan_more(plan, node, load[node]));
}

bool plan_awaits(const struct plan *plan, int unit, int node)
{
    uint64_t others = plan->open & ~plan->scratch->able[unit] & ~plan_forbidden(plan, unit);

    FOR_BITS(other, plan_select_as_ready(plan, unit, others, node)) {
        if (is_better(plan, unit, other, node) && may_pass(plan, unit, other)) {
            return true;
        }
    }
    return false;
}
