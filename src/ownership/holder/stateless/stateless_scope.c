/* Reads from the table what the rule for stateless VIPs needs. See stateless_scope.h. */

#include "ownership/holder/stateless/stateless_scope.h"

#include <string.h>

#include "base/rule.h"
#include "table/vip/keeping.h"
#include "table/vip/kind_change.h"
#include "table/vip/preference.h"
#include "table/vip/readiness.h"

/* These are the parts of a place in the order of succession. The lowest bits break the ties. */
#define ORDER_WITHOUT_VOTE (UINT32_C(1) << 7)
#define ORDER_PREFERENCE_SHIFT 8
constexpr unsigned ORDER_PORTS_SHIFT = 32;
constexpr unsigned ORDER_CHECKS_SHIFT = 48;
constexpr uint64_t ORDER_CROWDED = UINT64_C(1) << 63;
static_assert((CHECKS_MAX + 1) * UINT16_MAX < UINT32_MAX >> ORDER_PREFERENCE_SHIFT, "every preference fits");
static_assert(LEARNT_PORTS_TOTAL_MAX <= UINT16_MAX, "the number of a group's failing ports fits");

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

static void find_early_vips(struct core *core)
{
    const struct table *table = core->table;
    uint64_t successors = find_early_successors(core);
    uint64_t waiting_owners = 0;

    core->link.early_successors = successors;
    /* A cluster that has chosen to tolerate longer pauses waits for the lease. */
    if (timing_get_shortest_timeout_ms(table) >= table->timing.suspect_ms) {
        return;
    }
    FOR_BITS(owner, core->link.nodes) {
        add_early_vips_of_owner(core, owner, successors & ~(UINT64_C(1) << owner));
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

/* ---------------------------------------------------------------- The order of succession */

/* Returns the VIP that stands for this one's group, or the VIP itself. */
static unsigned get_representative(const struct core *core, unsigned slot)
{
    int group = core->table->vips[slot].group;

    return group == SLOT_NONE ? slot : core->link.first_of_group[group];
}

static void keep_off_owner(struct core *core, unsigned slot, unsigned other)
{
    int owner = (int)core->table->vips[other].owner;

    if (bit_get(core->link.governed, slot) && owner != SLOT_NONE) {
        core->link.orders[get_representative(core, slot)].crowded_nodes |= UINT64_C(1) << owner;
    }
}

static void add_vip_to_group(struct core *core, unsigned slot)
{
    const struct vip *vip = &core->table->vips[slot];
    uint16_t *preferences = core->link.group_preferences[vip->group];

    FOR_BITS(node, core->link.servers) {
        uint16_t weight = preference_get_weight(core->table, vip, node);

        preferences[node] = MAX(preferences[node], weight);
        core->link.group_failing_ports[vip->group][node] +=
            (uint16_t)readiness_count_failing_ports(core->table, (int)slot, node);
    }
}

/* A group's first VIP has the lowest slot, so it is cleared before the others add to it. */
static void prepare_orders(struct core *core)
{
    const struct table *table = core->table;

    FOR_VIP_BITS(slot, core, core->link.governed[w]) {
        const struct vip *vip = &table->vips[slot];
        unsigned first = get_representative(core, slot);

        core->link.orders[slot] = (struct link_order){0};
        core->link.orders[first].checks |= table_checks_of(table, vip);
        if (vip->group == SLOT_NONE) {
            continue;
        }
        if (slot == first) {
            memset(core->link.group_preferences[vip->group], 0, sizeof core->link.group_preferences[0]);
            memset(core->link.group_failing_ports[vip->group], 0, sizeof core->link.group_failing_ports[0]);
        }
        add_vip_to_group(core, slot);
    }
    FOR_VIPS(slot, vip, table) {
        FOR_FIRST(other, vip->settings.apart, vip->settings.n_apart) {
            keep_off_owner(core, (unsigned)slot, *other);
            keep_off_owner(core, *other, (unsigned)slot);
        }
    }
}

/* Returns by how much the node falls short of the greatest possible preference. */
static uint32_t get_dislike(const struct core *core, unsigned slot, int node)
{
    const struct vip *vip = &core->table->vips[slot];
    int32_t weight = vip->group == SLOT_NONE ? preference_get_weight(core->table, vip, node)
                                             : core->link.group_preferences[vip->group][node];
    uint64_t weighted_checks = core->link.orders[slot].checks & ~core->table->required;

    return (uint32_t)(UINT16_MAX - weight + preference_get_penalty(core->table, weighted_checks, node));
}

/* Returns the part of the order that counts the node's failing required checks and its failing ports. */
static uint64_t rank_failures(const struct core *core, unsigned slot, int node)
{
    const struct table *table = core->table;
    int group = table->vips[slot].group;
    uint64_t n_checks = 0;
    uint64_t n_ports = group == SLOT_NONE ? readiness_count_failing_ports(table, (int)slot, node)
                                          : core->link.group_failing_ports[group][node];

    if (table->format < READINESS_FORMAT) {
        return 0; /* Nodes of the previous version must come to the same order. */
    }
    FOR_BITS(check, core->link.orders[slot].checks & table->required) {
        n_checks += in_set(table->checks[check].failing, node);
    }
    return n_checks << ORDER_CHECKS_SHIFT | n_ports << ORDER_PORTS_SHIFT;
}

uint64_t link_scope_get_order(const struct core *core, unsigned vip, int node)
{
    const struct table *table = core->table;
    unsigned slot = get_representative(core, vip);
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
    uint64_t order = 1 + (place + n_others - slot % n_others) % n_others;
    if (!in_set(table->voters, node)) {
        order |= ORDER_WITHOUT_VOTE;
    }
    if (in_set(core->link.orders[slot].crowded_nodes, node)) {
        order |= ORDER_CROWDED;
    }
    return order | rank_failures(core, slot, node) | get_dislike(core, slot, node) << ORDER_PREFERENCE_SHIFT;
}

/* ---------------------------------------------------------------- All of these */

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
    prepare_orders(core);
}
