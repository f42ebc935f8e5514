/* Why a node is, or is not, the owner that the planner wants for a VIP: at which step of the ladder (plan.c) it was left out. */

#include "placement/plan_private.h"
#include "table/vip/refusal.h"

enum condition_kind plan_find_condition(const struct plan *plan, int slot, int node)
{
    const struct vip *vip = &plan->table->vips[slot];
    enum condition_kind step;

    if (!plan_in(plan->base, node) && !plan_is_exempt_from_drain(plan, slot, node)) {
        return plan_on_node(plan->input, node);
    }
    if (vip->settings.nodes != 0 && !plan_in(vip->settings.nodes, node)) {
        return CONDITION_NOT_IN_NODES;
    }
    step = node_faults_find_effect(&plan->table->nodes[node].faults, EFFECT_BARS_HOLDING);
    if (step != CONDITION_NONE) {
        return step;
    }
    const struct link *link = table_link_for(plan->table, node, vip);
    if (link == NULL) {
        return vip->settings.bgp ? CONDITION_NO_BGP_ROUTER : CONDITION_NO_INTERFACE;
    }
    if (!link->up) {
        return CONDITION_INTERFACE_DOWN;
    }
    step = plan_checked(plan, slot, node);
    if (step == CONDITION_NONE && plan_cannot_serve(plan, slot, node)) {
        return node_faults_find_effect(&plan->table->nodes[node].faults, EFFECT_LAST_CHOICE_FOR_SERVICES);
    }
    if (step == CONDITION_NONE && plan_outside(plan, slot, node)) {
        return CONDITION_NO_INTERFACE;
    }
    if (step != CONDITION_NONE) {
        return step;
    }
    if (plan_in(vip->refused, node)) {
        return refusal_get_condition(vip, vip_get_refusal_of_node(vip, node));
    }
    if (plan_in(vip->unreached, node)) {
        return CONDITION_VIP_UNREACHABLE;
    }
    if (plan_avoids_flapping_link(plan, slot, node)) {
        return CONDITION_LINK_FLAPPING;
    }
    if (plan_avoids_lost_gateway(plan, slot, node)) {
        return CONDITION_GATEWAY_LOST;
    }
    return plan_heard(plan, slot, node);
}

static bool is_elsewhere(const struct plan *plan, int slot, int node)
{
    int unit = plan_leader(plan, slot);
    int target = plan->scratch->target[slot];

    if (plan_size(plan, unit) == 1 || plan->table->vips[slot].owner == target) {
        return false;
    }
    for (int vip = unit; vip != END; vip = plan->scratch->next[vip]) {
        if (plan->table->vips[vip].owner == target && target >= 0) {
            return true;
        }
    }
    return false;
}

/* Whether the unit on `node` instead of `target` would make things less even. */
static bool would_be_fuller(const struct plan *plan, int unit, int node, int target)
{
    const uint32_t *load = plan->scratch->load;
    int64_t size = plan_size(plan, unit);

    return (2 * (int64_t)load[node] + size) * (int64_t)plan->cost[node] >
           (2 * (int64_t)load[target] - size) * (int64_t)plan->cost[target];
}

static enum condition_kind step_of(const struct plan *plan, int slot, int node)
{
    int unit = plan_leader(plan, slot);
    int target = plan->scratch->target[slot];
    int owner = plan->table->vips[slot].owner;
    enum condition_kind step = plan_find_condition(plan, slot, node);

    if (step != CONDITION_NONE || node == target) {
        return step == CONDITION_CHECK_FAILS && node == target ? CONDITION_LAST_RESORT : step;
    }
    if ((plan->scratch->aux[slot] & PLAN_FIXED) != 0) {
        return CONDITION_NO_REASON_TO_MOVE;
    }
    bool is_harmful = target == owner && plan_in(plan_find_harmful_nodes(plan, unit), node);
    if (is_harmful || plan_select_as_ready(plan, unit, 1ull << node, target) == 0) {
        return CONDITION_PORT_DEAD;
    }
    if (plan_size(plan, unit) > 1 && !plan_in(plan->scratch->able[unit], node)) {
        return CONDITION_GROUP_INELIGIBLE;
    }
    if (!plan_in(plan->input->usable, node) && node != owner) {
        return CONDITION_NO_LEASE;
    }
    if (plan_in(plan_forbidden(plan, unit), node)) {
        return CONDITION_APART;
    }
    if ((plan->scratch->aux[unit] & PLAN_BY_PIN) != 0) {
        return CONDITION_PINNED_ELSEWHERE;
    }
    if (plan_has_returned(plan, unit)) {
        return CONDITION_RETURNING_ELSEWHERE;
    }
    if (is_elsewhere(plan, slot, node)) {
        return CONDITION_GROUP_ELSEWHERE;
    }
    if (target == owner) {
        return CONDITION_NO_REASON_TO_MOVE;
    }
    if (target >= 0 && plan_weight(plan, unit, target) > plan_weight(plan, unit, node)) {
        return CONDITION_LESS_PREFERRED;
    }
    return target >= 0 && would_be_fuller(plan, unit, node, target) ? CONDITION_MORE_VIPS : CONDITION_TIE;
}

int plan_explain(const struct plan_input *input, struct plan_scratch *scratch, int vip,
                 struct plan_candidate ret[NODES_MAX])
{
    struct plan plan;
    int n = 0;

    plan_decide(input, scratch, &plan);
    if (vip < 0 || vip >= input->table->vips_end || (scratch->aux[vip] & PLAN_ACTIVE) == 0) {
        return 0;
    }
    scratch->failback_ms = plan_failback_ms(&plan, plan_leader(&plan, vip), &scratch->failback_of);
    for (int node = 0; node < NODES_MAX; node++) {
        if (input->table->nodes[node].used) {
            ret[n++] = (struct plan_candidate){
                .node = (int8_t)node,
                .step = step_of(&plan, vip, node),
                .load = scratch->load[node],
                .weight = plan_weight(&plan, plan_leader(&plan, vip), node),
            };
        }
    }
    return n;
}

/* Step 2 for a node that is asked for by hand. Where a kernel refused the VIP, or it was not reached, it is tried again.
 * The move also ends the bar on a stale primary. */
static enum condition_kind barred(const struct plan *plan, int slot, int node)
{
    enum condition_kind step = plan_find_condition(plan, slot, node);

    return condition_has_effect(step, EFFECT_LAST_CHOICE) || step == CONDITION_ROLE_BARRED ? CONDITION_NONE : step;
}

static enum condition_kind unit_barred(const struct plan *plan, int vip, int node, int *ret_vip)
{
    const struct plan_scratch *scratch = plan->scratch;
    enum condition_kind step = barred(plan, vip, node);

    *ret_vip = vip;
    if (step != CONDITION_NONE || (scratch->aux[vip] & PLAN_ACTIVE) == 0) {
        return scratch->target[vip] == node ? CONDITION_NONE : step;
    }
    int unit = plan_leader(plan, vip);
    for (int other = unit; other != END; other = scratch->next[other]) {
        step = barred(plan, other, node);
        if (step != CONDITION_NONE && scratch->target[other] != node) {
            *ret_vip = other;
            return step;
        }
    }
    if (!plan_in(plan->input->usable, node) && scratch->target[vip] != node) {
        return CONDITION_NO_LEASE;
    }
    return plan_in(plan_forbidden(plan, unit), node) ? CONDITION_APART : CONDITION_NONE;
}

enum condition_kind plan_barred(const struct plan_input *input, struct plan_scratch *scratch, int vip, int node, int *ret_vip)
{
    struct plan plan;

    plan_decide(input, scratch, &plan);
    return unit_barred(&plan, vip, node, ret_vip);
}

const struct vip_item *plan_first_barred(const struct plan_input *input, struct plan_scratch *scratch, const struct vip_item *items, uint32_t n)
{
    struct plan plan;
    int who;

    plan_decide(input, scratch, &plan);
    FOR_FIRST(item, items, n) {
        if (unit_barred(&plan, item->slot, item->spec.settings.pinned, &who) != CONDITION_NONE) {
            return item;
        }
    }
    return NULL;
}
