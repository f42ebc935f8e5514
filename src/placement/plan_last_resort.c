/* Places a stateless VIP that no fit node can hold (docs/design/placement.md#the-last-resort). */

#include "placement/plan_private.h"
#include "table/vip/last_resort.h"
#include "table/vip/stateless.h"
#include "table/vip/track.h"

/* The best nodes that have been found for a VIP so far. */
struct choice
{
    uint64_t nodes;
    enum link_fitness fitness;
};

/* What the VIPs of each group share, although they are placed one by one. */
struct groups
{
    uint64_t nodes[GROUPS_MAX];  /* where its VIPs have been placed */
    uint64_t checks[GROUPS_MAX]; /* the checks of those that need a last resort */
};

static bool needs_last_resort(const struct plan *plan, int unit)
{
    const struct vip *vip = &plan->table->vips[unit];

    if ((plan->scratch->aux[unit] & (PLAN_UNIT | PLAN_FIXED)) != PLAN_UNIT || !vip->settings.stateless) {
        return false;
    }
    if ((plan->scratch->able[unit] & plan->open) != 0 || plan_home(plan, unit) != SLOT_NONE ||
        plan_stays_with_absent_owner(plan, unit)) {
        return false;
    }
    return stateless_applies_to_vip(plan->table, vip) && vip_is_announced(vip) &&
           !plan_awaits(plan, unit, SLOT_NONE);
}

static bool is_running(const struct plan *plan, const struct vip *vip, int slot)
{
    const struct node *node = &plan->table->nodes[slot];

    if (node->status != NODE_ADMITTED || node->leaving || plan_in(plan->input->excluded, slot)) {
        return false;
    }
    return slot == vip->owner || plan_in(plan->input->usable, slot);
}

static bool can_carry_vip(const struct plan *plan, const struct vip *vip, int node)
{
    const struct link *link = table_link_for(plan->table, node, vip);

    if (link == NULL || !link->up ||
        node_faults_find_effect(&plan->table->nodes[node].faults, EFFECT_BARS_HOLDING) != CONDITION_NONE) {
        return false;
    }
    return node == vip->owner || (link->alone_ms == 0 && !plan_in(vip_fails_at(vip), node));
}

static bool passes_release_checks(const struct table *table, const struct vip *vip, int node)
{
    uint64_t excused = node == vip->owner ? pause_get_ignored_checks(table, vip) : 0;

    FOR_BITS(slot, last_resort_get_excluding_checks(table, vip) & ~excused) {
        const struct check *check = &table->checks[slot];

        if (node == vip->owner ? plan_in(check->failing, node) : !plan_in(check->passing, node)) {
            return false;
        }
    }
    return true;
}

static bool is_known_to_fail(const struct table *table, const struct vip *vip, int node)
{
    char name[DEV_SIZE];

    return plan_check_fails(table, table_checks_of(table, vip), node) ||
           track_find_down_interface(table, vip, node, true, name);
}

/* A node that has failed a check a moment ago counts as failing, so a fault of all nodes moves nothing. */
static bool can_serve_vip(const struct plan *plan, const struct vip *vip, int node)
{
    uint64_t required = table_checks_of(plan->table, vip) & plan->table->required;

    if (node != vip->owner && plan->input->doubts != NULL && (plan->input->doubts[node] & required) != 0) {
        return false;
    }
    return table_passing(plan->table, vip, 1ull << node) != 0;
}

static void consider_node(const struct plan *plan, const struct vip *vip, int node, struct choice *choice)
{
    const struct table *table = plan->table;

    if (!is_running(plan, vip, node) || !can_carry_vip(plan, vip, node) ||
        !passes_release_checks(table, vip, node)) {
        return;
    }
    if (table_passing(table, vip, 1ull << node) == 0 && !is_known_to_fail(table, vip, node)) {
        return; /* The node's first results are missing. */
    }
    enum link_fitness fitness =
        last_resort_get_fitness(table, vip, node, plan->input->drained, can_serve_vip(plan, vip, node));
    if (fitness == LINK_FIT) {
        return; /* The earlier steps have had another reason to pass over this node. */
    }
    if (choice->nodes == 0 || fitness < choice->fitness) {
        *choice = (struct choice){.fitness = fitness};
    }
    if (fitness == choice->fitness) {
        choice->nodes |= 1ull << node;
    }
}

static uint64_t find_best_nodes(const struct plan *plan, int slot)
{
    const struct vip *vip = &plan->table->vips[slot];
    uint64_t nodes = last_resort_find_nodes(plan->table, vip, plan->input->drained);
    struct choice choice = {0};

    FOR_BITS(node, nodes & ~plan_forbidden(plan, slot)) {
        consider_node(plan, vip, node, &choice);
    }
    return choice.nodes;
}

static uint64_t narrow_nodes(uint64_t nodes, uint64_t wanted)
{
    return (nodes & wanted) != 0 ? nodes & wanted : nodes;
}

/* As in can_serve_vip(), a node's doubts count against it. */
static int count_failing_checks(const struct plan *plan, const struct vip *vip, uint64_t checks, int node)
{
    bool has_doubts = node != vip->owner && plan->input->doubts != NULL;
    uint64_t failing = has_doubts ? plan->input->doubts[node] : 0;

    FOR_BITS(slot, checks) {
        const struct check *check = &plan->table->checks[slot];
        bool fails = node == vip->owner ? plan_in(check->failing, node) : !plan_in(check->passing, node);

        failing |= (uint64_t)fails << slot;
    }
    char name[DEV_SIZE];
    return __builtin_popcountll(failing & checks & plan->table->required) +
           track_find_down_interface(plan->table, vip, node, true, name);
}

static uint64_t select_healthiest(const struct plan *plan, const struct vip *vip, uint64_t checks,
                                  uint64_t nodes)
{
    uint64_t best = 0;
    int fewest = 0;

    FOR_BITS(node, nodes) {
        int n_failing = count_failing_checks(plan, vip, checks, node);

        if (best == 0 || n_failing < fewest) {
            best = 0;
            fewest = n_failing;
        }
        best |= (uint64_t)(n_failing == fewest) << node;
    }
    return best;
}

static void note_node_of_group(const struct plan *plan, int slot, struct groups *groups)
{
    int group = plan->table->vips[slot].group;
    int node = (int)plan->scratch->target[slot];

    if (group != SLOT_NONE && node >= 0) {
        groups->nodes[group] |= 1ull << node;
    }
}

/* The earlier steps do not release the VIP of a drained owner. */
static void release_if_check_says_so(struct plan *plan, int slot)
{
    const struct vip *vip = &plan->table->vips[slot];

    if (vip->owner != SLOT_NONE && is_running(plan, vip, vip->owner) &&
        !passes_release_checks(plan->table, vip, vip->owner)) {
        plan_put(plan, slot, SLOT_NONE);
    }
}

static void place_vip(struct plan *plan, int slot, struct groups *groups)
{
    const struct vip *vip = &plan->table->vips[slot];
    uint64_t nodes = find_best_nodes(plan, slot);

    if (nodes == 0) {
        release_if_check_says_so(plan, slot);
        return;
    }
    uint64_t checks = table_checks_of(plan->table, vip);
    if (vip->group != SLOT_NONE) {
        nodes = narrow_nodes(nodes, groups->nodes[vip->group]);
        checks = groups->checks[vip->group];
    }
    if (!vip_is_paused(vip) || !plan_in(nodes, vip->owner)) {
        nodes = select_healthiest(plan, vip, checks, nodes);
    }
    if (plan_find_port_departure(plan, slot) != DEPARTURE_NONE) {
        nodes = plan_select_readiest(plan, slot, nodes);
    }
    if (plan_in(nodes, vip->owner)) {
        nodes = 1ull << vip->owner;
    }
    nodes = narrow_nodes(nodes, plan_find_link_holders(plan, slot));
    plan_put(plan, slot, plan_best(plan, slot, nodes));
    note_node_of_group(plan, slot, groups);
}

void plan_place_on_last_resorts(struct plan *plan)
{
    struct groups groups = {};
    uint64_t needy[VIPS_MAX / 64] = {0};

    /* A group that no node can hold has been split, so each of these units is a single VIP. */
    FOR_PLANNED(slot, plan) {
        const struct vip *vip = &plan->table->vips[slot];

        if (!needs_last_resort(plan, slot)) {
            note_node_of_group(plan, slot, &groups);
            continue;
        }
        bitset_assign(needy, slot, true);
        if (vip->group != SLOT_NONE) {
            groups.checks[vip->group] |= table_checks_of(plan->table, vip);
        }
    }
    FOR_PLANNED(slot, plan) {
        if (bitset_test(needy, slot)) {
            place_vip(plan, slot, &groups);
        }
    }
}
