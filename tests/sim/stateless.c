/* The mode --stateless: some VIPs are stateless, so nodes hold them by the link's decision. During the random
 * faults, the other VIPs keep their guarantee. A final test then ends the quorum in several ways, and
 * requires that every stateless VIP gets exactly one holder. */

#include "sim.h"
#include "table/vip/last_resort.h"
#include "table/vip/stateless.h"
#include "table/timing.h"

#define STORED_TABLE_AFTER_NS (1000 * MS) /* as in daemon/modules.c */
#define POLL_NS (20 * MS)
#define ROUNDS_N 4
#define DECISION_NS (3000 * MS) /* keepalived's default */
#define OBSERVATION_NS (2000 * MS)
#define RECOVERY_NS (150000 * MS)

enum blow
{
    BLOW_POWER_OF_HOLDER,
    BLOW_POWER_OF_SOME,
    BLOW_BLACKOUT, /* Only one host returns. */
    BLOW_KILL_HOLDER,
    BLOW_HANG_HOLDER,
    BLOW_HEARTBEATS, /* The cluster's network splits, but the VIPs' link does not. */
    BLOW_ISLAND,     /* The link splits too, but only for a while. */
    BLOW_BOOT_ONE,
    BLOWS_N,
};

static struct
{
    struct chance chance;
    struct table table; /* the configuration, which the final test does not change */
    struct table stored[SIM_NODES];
    int round;
    uint64_t rejoin_at, observe_at, next_at;
} state;

bool stateless_has_address(int address)
{
    if (world.clients) {
        return clients_is_stateless(address);
    }
    return world.stateless && address % (world.seed % 2 == 0 ? 2 : 4) != 1;
}

/* ---------------------------------------------------------------- A start without a quorum */

const struct table *stateless_get_vip_table(const struct sim_node *node)
{
    return node->uses_stored_table ? &state.stored[node->slot] : node->table;
}

static bool has_adopted_exclusive_address(const struct sim_node *node, const struct table *stored)
{
    address_set stateless = 0;

    FOR_USED_VIPS(slot, vip, stored) {
        if (stateless_applies_to_vip(stored, vip)) {
            stateless |= ADDRESS_BIT(address_index(&vip->address.addr));
        }
    }
    return (node->adopted & ~stateless) != 0;
}

void stateless_use_stored_table_if_due(struct sim_node *node)
{
    struct table *stored = &state.stored[node->slot];
    struct event earlier = {};

    if (!world.stateless || node->replica.caught_up || node->uses_stored_table || node->consensus == NULL ||
        world.now < node->started_at + STORED_TABLE_AFTER_NS) {
        return;
    }
    table_init(stored);
    table_copy(stored, yield_replay_log(node));
    if (has_adopted_exclusive_address(node, stored)) {
        return; /* The node waits for a leader, until kernel_adopt_late() removes the addresses. */
    }
    stored->changed = UINT64_MAX - 1;
    node->uses_stored_table = true;
    kernel_adopt_attach(node);
    kernel_adopt_take(node, &earlier);
    core_use_stored_table(node->core, stored, earlier.disk.earlier, earlier.disk.n_earlier, clock_own(node));
    kernel_table_changed(node);
    world_say(node->slot, "uses its stored table");
}

void stateless_return_to_live_table(struct sim_node *node)
{
    if (node->uses_stored_table) {
        node->uses_stored_table = false;
        core_replace_table(node->core, node->table);
        kernel_table_changed(node);
    }
}

/* ---------------------------------------------------------------- Who must hold a VIP */

static bool is_running(int host)
{
    return world.nodes[host].alive && world.now >= world.nodes[host].stalled_until;
}

static bool is_allowed(int host, const struct vip *vip)
{
    int slot = members_slot(&state.table, host);

    if (slot < 0 || !has_bit(last_resort_find_nodes(&state.table, vip, 0), slot)) {
        return false;
    }
    return stateless_applies_to_vip(&state.table, vip) && vip->first_probe != FIRST_PROBE_MET_HOST;
}

static bool can_serve(int host, const struct vip *wanted)
{
    FOR_VIPS(slot, vip, &state.table) {
        bool moves_with_it = vip == wanted || (wanted->group != SLOT_NONE && vip->group == wanted->group);

        if (moves_with_it && vip->settings.enabled && !is_allowed(host, vip)) {
            return false;
        }
    }
    return is_running(host);
}

/* With a quorum, the planner decides, and other checks apply. */
static bool needs_link_holder(const struct vip *vip)
{
    bool has_candidate = false;

    for (int host = 0; host < world.n; host++) {
        if (is_running(host) && core_has_quorum(world.nodes[host].core, clock_own(&world.nodes[host]))) {
            return false;
        }
        has_candidate |= can_serve(host, vip);
    }
    return has_candidate;
}

static void check_holders(void)
{
    FOR_VIPS(slot, vip, &state.table) {
        int address = address_index(&vip->address.addr);
        int n_holders = 0;

        for (int host = 0; host < world.n; host++) {
            n_holders += kernel_holds(&world.nodes[host], address);
        }
        if (n_holders > 1 || (n_holders == 0 && vip->settings.enabled && needs_link_holder(vip))) {
            world_violated(VIOLATION_LIVENESS, "the stateless VIP %s has %d holders in round %d", vip->name,
                           n_holders, state.round);
        }
    }
}

/* ---------------------------------------------------------------- The final test */

static int choose_host(void)
{
    return (int)chance_below(&state.chance, (uint64_t)world.n);
}

static int find_a_holder(void)
{
    FOR_VIPS(slot, vip, &state.table) {
        int host = script_find_holder(address_index(&vip->address.addr));

        if (host >= 0 && vip->settings.stateless) {
            return host;
        }
    }
    return choose_host();
}

static void cut_power(int host)
{
    node_crash(&world.nodes[host]);
    kernel_reboot(&world.nodes[host]);
}

static void strike(enum blow blow)
{
    unsigned some = (unsigned)chance_below(&state.chance, 1u << world.n);

    world_say(-1, "round %d: blow %d, hosts %x", state.round, blow, some);
    switch (blow) {
    case BLOW_POWER_OF_HOLDER:
        cut_power(find_a_holder());
        break;
    case BLOW_POWER_OF_SOME:
        FOR_BITS(host, some) {
            cut_power(host);
        }
        break;
    case BLOW_BLACKOUT:
        for (int host = 0; host < world.n; host++) {
            cut_power(host);
        }
        node_start(&world.nodes[choose_host()]);
        break;
    case BLOW_KILL_HOLDER:
        node_crash(&world.nodes[find_a_holder()]);
        break;
    case BLOW_HANG_HOLDER:
        world.nodes[find_a_holder()].stalled_until = world.now + 10 * RECOVERY_NS;
        break;
    case BLOW_ISLAND:
        world.off_link = some;
        world.apart = some;
        state.rejoin_at = state.observe_at;
        state.observe_at += DECISION_NS;
        break;
    case BLOW_HEARTBEATS:
        world.apart = some;
        break;
    case BLOW_BOOT_ONE:
    case BLOWS_N:
        node_start(&world.nodes[choose_host()]);
        break;
    }
}

/* Returns the longest time for which a node's lease, or an address that a daemon has adopted, outlasts a
 * blow. */
static uint64_t get_longest_lease_ns(void)
{
    return MAX(timing_get_longest_promise_ms(&state.table), world.timing.promise_ms) * MS;
}

static void begin_round(void)
{
    state.round++;
    state.observe_at = world.now + STORED_TABLE_AFTER_NS + 2 * get_longest_lease_ns() + DECISION_NS;
    strike((enum blow)chance_below(&state.chance, BLOWS_N));
    state.next_at = state.observe_at + OBSERVATION_NS;
}

static void begin_recovery(void)
{
    state.round++;
    state.next_at = world.now + RECOVERY_NS;
    world.apart = 0;
    FOR_FIRST(node, world.nodes, world.n) {
        node->stalled_until = 0;
        if (node->alive) {
            node_wake(node, world.now);
        } else {
            node_start(node);
        }
    }
}

static void check_recovery(void)
{
    char why[200] = "a node still holds a VIP by the link's decision";
    bool is_over = oracle_held(why);

    FOR_FIRST(node, world.nodes, world.n) {
        is_over &= !node->alive || !core_holds_any_by_link(node->core);
    }
    if (is_over) {
        world.script_done = true;
    } else if (world.now > state.next_at) {
        world_violated(VIOLATION_LIVENESS, "after the return of the quorum, %s", why);
    }
}

void stateless_handle_timer(void)
{
    world_at(world.now + POLL_NS, TIMER_STATELESS, -1);
    if (state.round > ROUNDS_N) {
        check_recovery();
        return;
    }
    if (world.now >= state.rejoin_at) {
        world.off_link = 0;
    }
    if (world.now >= state.observe_at) {
        check_holders();
    }
    if (world.now < state.next_at) {
        return;
    }
    if (state.round == ROUNDS_N) {
        begin_recovery();
    } else {
        begin_round();
    }
}

bool stateless_begin_final_test(void)
{
    if (!world.stateless || world.takeovers || oracle_leader() == NULL) {
        return false;
    }
    FOR_FIRST(node, world.nodes, world.n) {
        if (node->lost) {
            return false;
        }
    }
    table_init(&state.table);
    table_copy(&state.table, oracle_leader()->table);
    state.chance = (struct chance){world.seed * 131 + 5};
    state.round = 0;
    state.rejoin_at = 0;
    world.slow_kernel = false; /* The time limits of the test do not allow for late additions. */
    begin_round();
    world_at(world.now + POLL_NS, TIMER_STATELESS, -1);
    return true;
}
