/* Reads from the table what the rule for stateless VIPs needs. See link_scope.h. */

#include "ownership/holder/stateless/link_scope.h"

#include <string.h>

#include "base/rule.h"
#include "table/keeping.h"
#include "table/kind_change.h"

/* These are the parts of a place in the order of succession. The lowest bits break the ties. */
#define ORDER_WITHOUT_VOTE (UINT32_C(1) << 7)
#define ORDER_PREFERENCE_SHIFT 8

/* ---------------------------------------------------------------- The governed VIPs */

/* Removes the VIPs from the set whose group has an enabled VIP that is not in the set. */
static void remove_incomplete_groups(const struct core *core, uint64_t vips[BIT_WORDS])
{
    bool is_incomplete[GROUPS_MAX] = {0};

    FOR_VIPS(slot, vip, core->table) {
        if (vip->group != SLOT_NONE && vip->settings.enabled && !bit_get(vips, (unsigned)slot)) {
            is_incomplete[vip->group] = true;
        }
    }
    FOR_VIP_BITS(slot, core, vips[w]) {
        int group = core->table->vips[slot].group;

        if (group != SLOT_NONE && is_incomplete[group]) {
            bit_put(vips, slot, false);
        }
    }
}

static bool has_link_to_ask(const struct core *core, const struct vip *vip)
{
    /* The entry that made the VIP stateless may be one that the cluster has never committed. */
    if (core->has_stored_table && !kind_change_is_committed(core->table, vip) && RULE(S5)) {
        return false;
    }
    return stateless_applies_to_vip(core->table, vip) && vip_is_announced(vip);
}

static void find_governed_vips(struct core *core)
{
    FOR_VIPS(slot, vip, core->table) {
        bit_put(core->link.governed, (unsigned)slot,
                vip->settings.enabled && (has_link_to_ask(core, vip) || !RULE(S1)));
    }
    remove_incomplete_groups(core, core->link.governed);
    memset(core->link.first_of_group, UINT8_MAX, sizeof core->link.first_of_group);
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &core->table->vips[slot];

        core->link.n_governed++;
        core->link.n_pages = slot / SLOT_SET_SLOTS + 1;
        core->link.has_vip_without_owner |= vip->owner == SLOT_NONE;
        if (vip->group != SLOT_NONE) {
            core->link.first_of_group[vip->group] =
                MIN(core->link.first_of_group[vip->group], (uint16_t)slot);
        }
        if (vip->owner != SLOT_NONE) {
            core->link.nodes |= UINT64_C(1) << vip->owner;
        }
        if (vip->prev != SLOT_NONE && core->table->nodes[vip->prev].status != NODE_CLEARED) {
            core->link.nodes |= UINT64_C(1) << vip->prev;
        }
    }
}

/* ---------------------------------------------------------------- The early failover */

/* Only voters receive heartbeats, and only the eBPF fence can forward kept connections. */
static uint64_t find_early_successors(const struct core *core)
{
    uint64_t nodes = 0;

    FOR_BITS(slot, core->table->voters & core->link.servers) {
        const struct node *node = &core->table->nodes[slot];

        if (node->status == NODE_ADMITTED && !node->leaving && !node->removing &&
            !node_faults_prevent_services(&node->faults)) {
            nodes |= UINT64_C(1) << slot;
        }
    }
    return nodes;
}

/* An early failover may be needless, so the owner must be able to keep the connections. */
static void add_early_vips_of_owner(struct core *core, int owner, uint64_t successors)
{
    struct keeping_survey survey;

    keeping_survey_groups(core->table, owner, &survey);
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &core->table->vips[slot];
        uint64_t allowed = vip->settings.nodes != 0 ? vip->settings.nodes : UINT64_MAX;

        if (vip->owner == owner && (successors & allowed & ~vip->refused & ~vip->unreached) != 0) {
            bit_put(core->link.early, slot,
                    keeping_find_limit(core->table, &survey, vip) == KEEPING_POSSIBLE);
        }
    }
}

/* Only the planner knows the effect of `apart-from` and of the weights of checks. */
static void remove_vips_that_need_planner(const struct table *table, uint64_t vips[BIT_WORDS])
{
    FOR_VIPS(slot, vip, table) {
        if (vip->settings.n_apart > 0 || (table_checks_of(table, vip) & ~table->required) != 0) {
            bit_put(vips, (unsigned)slot, false);
        }
        FOR_FIRST(other, vip->settings.apart, vip->settings.n_apart) {
            bit_put(vips, *other, false);
        }
    }
}

static void find_early_vips(struct core *core)
{
    const struct table *table = core->table;
    uint64_t successors = find_early_successors(core);
    uint64_t waiting_owners = 0;

    /* A cluster that has chosen to tolerate longer pauses waits for the lease. */
    if (timing_get_shortest_timeout_ms(table) >= table->timing.suspect_ms) {
        return;
    }
    FOR_BITS(owner, core->link.nodes) {
        add_early_vips_of_owner(core, owner, successors & ~(UINT64_C(1) << owner));
    }
    if (__builtin_popcountll(core->link.servers) > 2) {
        remove_vips_that_need_planner(table, core->link.early);
    }
    remove_incomplete_groups(core, core->link.early);
    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        int owner = (int)table->vips[slot].owner;

        if (bit_get(core->link.early, slot)) {
            core->link.early_owners |= UINT64_C(1) << owner;
        } else if (owner != SLOT_NONE) {
            waiting_owners |= UINT64_C(1) << owner;
        }
    }
    core->link.covered_owners = core->link.early_owners & ~waiting_owners;
}

void link_scope_update(struct core *core)
{
    memset(core->link.governed, 0, core->words * sizeof core->link.governed[0]);
    memset(core->link.early, 0, core->words * sizeof core->link.early[0]);
    core->link.n_governed = 0;
    core->link.has_vip_without_owner = false;
    core->link.nodes = 0;
    core->link.servers = 0;
    core->link.early_owners = 0;
    core->link.covered_owners = 0;
    if (!stateless_is_used(core->table)) {
        return;
    }
    FOR_EACH_NODE(slot, node, core->table) {
        core->link.servers |= (uint64_t)!node->witness << slot;
    }
    find_governed_vips(core);
    find_early_vips(core);
}

/* ---------------------------------------------------------------- The order of succession */

static uint32_t find_weight(const struct prefer *prefers, unsigned n_prefers, int node)
{
    FOR_FIRST(prefer, prefers, n_prefers) {
        if (prefer->node == node) {
            return prefer->weight;
        }
    }
    return 0;
}

static uint32_t get_preference(const struct table *table, const struct vip *vip, int node)
{
    const struct group *group = vip->group == SLOT_NONE ? NULL : &table->groups[vip->group];

    if (group != NULL && group->n_prefers > 0) {
        return find_weight(group->prefers, group->n_prefers, node);
    }
    return find_weight(vip->settings.prefers, vip->settings.n_prefers, node);
}

uint32_t link_scope_get_order(const struct core *core, unsigned vip, int node)
{
    const struct table *table = core->table;
    int group = table->vips[vip].group;
    unsigned slot = group == SLOT_NONE ? vip : core->link.first_of_group[group];
    int owner = (int)table->vips[slot].owner;
    uint64_t others = core->link.servers | UINT64_C(1) << node;

    if (node == owner) {
        return 0;
    }
    if (owner != SLOT_NONE) {
        others &= ~(UINT64_C(1) << owner);
    }
    unsigned n_others = (unsigned)__builtin_popcountll(others);
    unsigned place = (unsigned)__builtin_popcountll(others & ((UINT64_C(1) << node) - 1));
    uint32_t order = 1 + (place + n_others - slot % n_others) % n_others;
    if (!in_set(table->voters, node)) {
        order |= ORDER_WITHOUT_VOTE;
    }
    return order | (UINT16_MAX - get_preference(table, &table->vips[slot], node)) << ORDER_PREFERENCE_SHIFT;
}
