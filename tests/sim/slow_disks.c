/*
 * The mode --slow-disks: each disk has a constant latency of up to five seconds, and each recovery has a
 * time limit.
 *
 * A seed chooses the latency of each disk, and then runs rounds with one event each, such as a crash or a
 * drain. A slow disk may delay the recovery, but must have no other effect: every VIP is held again within
 * the time of a fixed number of disk syncs, only nodes that were killed are fenced, and a planned move has
 * no outage.
 */

#include <string.h>

#include "sim.h"
#include "table/timing.h"

#define VIPS_N 6
/* This additional VIP is restricted to one host, and must be held whenever the cluster is idle. */
#define BOUND_VIP VIPS_N
#define ROUNDS_N 8
#define POLL_NS (2 * MS)
#define PLANNED_OUTAGE_MAX_NS (30 * MS) /* the latency of a few messages in the simulated network */
#define RESTART_NS (400 * MS)           /* a restart's downtime, longer than any lease of the timing `fast` */
#define COVER_MAX_NS (1000 * MS)
#define COVER_SYNC_MAX_NS (300 * MS) /* A restart has no outage if a disk sync takes at most this long. */
/*
 * If disk syncs take longer than this, a daemon that gets SIGTERM may reach its time limit and exit without
 * handing over its VIPs.
 */
#define SIGTERM_SYNC_MAX_NS (1000 * MS)
#define SETTLE_MAX_NS (300000 * MS)

enum round_kind
{
    ROUND_KILL_LEADER = 0,
    ROUND_KILL_FOLLOWER,
    ROUND_COLD_START, /* All hosts lose power, and a bare majority returns. */
    ROUND_DRAIN,
    ROUND_RESTART,
    ROUND_SIGTERM,
};
#define ROUND_KINDS_N (ROUND_SIGTERM + 1)

static const struct
{
    const char *name;
    unsigned syncs_max; /* the number of syncs within which every VIP must be held again */
} ROUNDS[] = {
    [ROUND_KILL_LEADER] = {"the leader's death", 5},
    [ROUND_KILL_FOLLOWER] = {"a follower's death", 2},
    /*
     * A cold start takes many disk syncs, because each of up to three absent nodes needs one log entry that
     * fences it and another that records the end of its lease.
     */
    [ROUND_COLD_START] = {"a cold start", 11},
    [ROUND_DRAIN] = {"a drain", 8},
    [ROUND_RESTART] = {"an announced restart", 0},
    [ROUND_SIGTERM] = {"a SIGTERM", 8},
};
static_assert(countof(ROUNDS) == ROUND_KINDS_N, "each kind of round has a row");

enum phase
{
    PHASE_ADDING = 0, /* The cluster forms and gets its VIPs. */
    PHASE_SETTLING,   /* All nodes return, and the Raft log becomes idle. */
    PHASE_ANNOUNCING, /* The restarting node waits until its announcement is acked. */
    PHASE_RECOVERING,
};

static struct
{
    struct chance chance;
    enum phase phase;
    enum round_kind kind;
    unsigned n_rounds;
    int victim;
    /* the host of BOUND_VIP: the one with the slowest disk, or host 0 if that is a witness */
    int bound_host;
    unsigned killed;   /* the set of hosts that may be fenced */
    uint64_t sync_ns;  /* the sync time of the slowest disk */
    uint64_t phase_at; /* when the phase began */
    uint64_t busy_at;  /* when the cluster last had something to do */
    uint64_t held_at[VIPS_N];
    uint64_t down_at[SIM_NODES];      /* when a round last found the host's daemon not started, or 0 */
    uint64_t restarted_at[SIM_NODES]; /* the value of `down_at` after the host's last announced restart */
} state;

static void choose_disk_latencies(void)
{
    static const uint64_t SYNC_MS[] = {50, 160, 300, 1000, 2000, 5000};
    uint64_t pattern = world.seed / countof(SYNC_MS) % 3;
    int slow = (int)chance_below(&state.chance, 3);

    state.sync_ns = SYNC_MS[world.seed % countof(SYNC_MS)] * MS;
    state.bound_host = world.nodes[slow].founder_witness ? 0 : slow;
    for (int i = 0; i < world.n; i++) {
        if (pattern == 0 || i == slow) {
            world.nodes[i].sync_ns = state.sync_ns;
        } else if (pattern == 1) {
            world.nodes[i].sync_ns = chance_below(&state.chance, state.sync_ns);
        }
        world_say(i, "a sync takes up to %llu ms", (unsigned long long)(world.nodes[i].sync_ns / MS));
    }
}

void slow_disks_start_mode(void)
{
    memset(&state, 0, sizeof state);
    state.chance = (struct chance){world.seed * 131 + 5};
    state.phase_at = world.now;
    state.killed = ~0u; /* The initial members are fenced if they start late. */
    choose_disk_latencies();
    world_at(world.now + POLL_NS, TIMER_SCRIPT, -1);
}

static void enter_phase(enum phase phase)
{
    state.phase = phase;
    state.phase_at = world.now;
    state.busy_at = world.now;
}

/*
 * Returns whether the drain flag of this round's target node (state.victim) equals `on` in the leader's
 * table. If it does not, requests that change.
 */
static bool ensure_victim_drain_state(const struct sim_node *leader, bool on)
{
    int slot = members_slot(leader->table, state.victim);
    const struct node *node = &leader->table->nodes[slot];

    if (node->draining == on) {
        return true;
    }
    struct command command = {
        .type = COMMAND_DRAIN, .who = "sim", .drain = {.node = (int8_t)slot, .id = node->id, .on = on}};
    script_send_command(leader, &command, &state.chance);
    return false;
}

/*
 * Returns whether each of the first VIPS_N VIPs is held by some host other than `host`. If `host` is -1, any
 * holder counts.
 */
static bool all_vips_held_by_others(int host)
{
    for (int address = 0; address < VIPS_N; address++) {
        int holder = script_find_holder(address);
        if (holder < 0 || holder == host) {
            return false;
        }
    }
    return true;
}

static void check_no_outage(void)
{
    for (int address = 0; address < VIPS_N; address++) {
        if (script_find_holder(address) >= 0) {
            state.held_at[address] = world.now;
        } else if (world.now - state.held_at[address] > PLANNED_OUTAGE_MAX_NS) {
            world_violated(VIOLATION_LIVENESS, "10.0.0.%d is unheld during a planned move", 100 + address);
        }
    }
}

static bool is_cluster_idle(const struct sim_node *leader)
{
    for (int i = 0; i < world.n; i++) {
        const struct sim_node *node = &world.nodes[i];
        if (!node->alive || node->leaving || node->jobs_n > 0 ||
            node->table->applied != leader->table->applied || !core_is_leased(node->core, clock_own(node))) {
            return false;
        }
    }
    return all_vips_held_by_others(-1) && script_find_holder(BOUND_VIP) >= 0;
}

static void cut_power(int host)
{
    node_crash(&world.nodes[host]);
    kernel_reboot(&world.nodes[host]);
    state.killed |= 1u << host;
}

static void begin_cold_start(const struct table *table)
{
    int n_voters = __builtin_popcountll(table->voters);
    int first = (int)chance_below(&state.chance, (uint64_t)n_voters);

    for (int i = 0; i < world.n; i++) {
        cut_power(i);
    }
    for (int i = 0; i <= n_voters / 2; i++) { /* The voters are the first hosts. */
        faults_restart(&world.nodes[(first + i) % n_voters], chance_below(&state.chance, world.unit));
    }
}

static void begin_random_fault_round(const struct sim_node *leader)
{
    int follower = (leader->slot + 1 + (int)chance_below(&state.chance, (uint64_t)world.n - 1)) % world.n;

    state.kind = (enum round_kind)chance_below(&state.chance, ROUND_KINDS_N);
    if (state.kind == ROUND_SIGTERM && state.sync_ns > SIGTERM_SYNC_MAX_NS) {
        state.kind = ROUND_DRAIN;
    }
    state.killed = 0;
    state.victim = follower;
    enter_phase(PHASE_RECOVERING);
    switch (state.kind) {
    case ROUND_KILL_LEADER:
        state.victim = leader->slot;
        cut_power(state.victim);
        break;
    case ROUND_KILL_FOLLOWER:
        cut_power(state.victim);
        break;
    case ROUND_COLD_START:
        begin_cold_start(leader->table);
        break;
    case ROUND_DRAIN:
        state.victim = script_find_holder((int)chance_below(&state.chance, VIPS_N));
        break;
    case ROUND_RESTART:
        core_announce_restart(world.nodes[follower].core, clock_own(&world.nodes[follower]));
        enter_phase(PHASE_ANNOUNCING);
        break;
    case ROUND_SIGTERM:
        state.victim = script_find_holder((int)chance_below(&state.chance, VIPS_N));
        state.killed = 1u << state.victim;
        node_input(&world.nodes[state.victim], &(struct input){.kind = INPUT_TERM});
        break;
    }
    for (int address = 0; address < VIPS_N; address++) {
        state.held_at[address] = world.now;
    }
    world_say(state.victim, "round %u: %s", state.n_rounds, ROUNDS[state.kind].name);
}

static void add_vips_until_all_exist(const struct sim_node *leader)
{
    if (leader == NULL) {
        return;
    }
    int address = (int)leader->table->n_vips;
    if (address <= BOUND_VIP) {
        uint64_t nodes = address == BOUND_VIP ? 1ull << members_slot(leader->table, state.bound_host) : 0;
        script_add_vip(leader, address, nodes, &state.chance);
        return;
    }
    enter_phase(PHASE_SETTLING);
}

static void begin_next_round_once_cluster_is_idle(const struct sim_node *leader)
{
    if (state.n_rounds > 0 && state.kind == ROUND_DRAIN) {
        check_no_outage();
    }
    if (leader == NULL || !ensure_victim_drain_state(leader, false) || !is_cluster_idle(leader)) {
        state.busy_at = world.now;
        return;
    }
    if (world.now - state.busy_at <
        3 * world.timing.promise_ms * MS) { /* Rebalancing starts after twice promise_ms. */
        return;
    }
    if (state.n_rounds == ROUNDS_N) {
        world.script_done = true;
        return;
    }
    state.n_rounds++;
    begin_random_fault_round(leader);
}

static void restart_node_once_restart_is_announced(void)
{
    struct sim_node *node = &world.nodes[state.victim];

    check_no_outage();
    /* Like the real daemon, the node waits at most COVER_MAX_NS for its longer lease. */
    bool has_waited = core_restart_has_longer_lease(node->core, clock_own(node)) ||
                      world.now > state.phase_at + COVER_MAX_NS;
    /* The real daemon exits from a timer, so the kernel has the lease that the core knows. */
    bool has_executed_actions = node->next_action == node->actions->n;
    if (core_restart_is_known(node->core, clock_own(node)) && has_waited && has_executed_actions) {
        node_crash(node);
        faults_restart(node, RESTART_NS);
        enter_phase(PHASE_RECOVERING);
    }
}

static bool has_cluster_recovered(const struct sim_node *leader)
{
    if (leader == NULL) {
        return false;
    }
    switch (state.kind) {
    case ROUND_KILL_LEADER:
    case ROUND_KILL_FOLLOWER:
    case ROUND_SIGTERM:
        return all_vips_held_by_others(state.victim);
    case ROUND_COLD_START:
        return all_vips_held_by_others(-1);
    case ROUND_DRAIN:
        return ensure_victim_drain_state(leader, true) && all_vips_held_by_others(state.victim);
    case ROUND_RESTART:
        return world.now > state.phase_at + RESTART_NS && all_vips_held_by_others(-1);
    }
    return false;
}

static bool round_forbids_outage(void)
{
    switch (state.kind) {
    case ROUND_DRAIN:
    case ROUND_SIGTERM:
        return true;
    case ROUND_RESTART:
        return state.sync_ns <= COVER_SYNC_MAX_NS;
    case ROUND_KILL_LEADER:
    case ROUND_KILL_FOLLOWER:
    case ROUND_COLD_START:
        break;
    }
    return false;
}

static void record_stopped_daemons(void)
{
    for (int i = 0; i < world.n; i++) {
        if (state.n_rounds > 0 && (!world.nodes[i].alive || world.nodes[i].phase != STARTED)) {
            state.down_at[i] = world.now;
        }
    }
}

/*
 * Returns how long the timeouts may delay the recovery. With `timing: auto`, a restarted voter assumes that
 * it has just promised the longest lease (rule V2), and a failover waits for the end of that promise.
 * A node that dies just after an announced restart has been promised as much.
 */
static uint64_t get_timeouts_max_ns(void)
{
    uint64_t until = state.phase_at + (1000 + 6ull * world.timing.election_ms) * MS;
    bool is_failover = state.kind == ROUND_KILL_LEADER || state.kind == ROUND_KILL_FOLLOWER ||
                       state.kind == ROUND_COLD_START;

    for (int i = 0; i < world.n && world.automatic && is_failover; i++) {
        const struct sim_node *node = &world.nodes[i];
        uint64_t promised_at = node->alive ? state.down_at[i] : state.restarted_at[i];
        if (promised_at != 0) {
            /* The clock that measures the promise may be 1 % slow. */
            uint64_t promise_ns = timing_get_ceiling_ms(node->table) * MS * 100 / 99;
            until = MAX(until, promised_at + POLL_NS + promise_ns);
        }
    }
    return until - state.phase_at;
}

static void check_cluster_recovers_in_time(const struct sim_node *leader)
{
    uint64_t timers_ns = get_timeouts_max_ns();
    uint64_t bound_ns = timers_ns + ROUNDS[state.kind].syncs_max * state.sync_ns;

    if (round_forbids_outage()) {
        check_no_outage();
    }
    if (!has_cluster_recovered(leader)) {
        if (world.now - state.phase_at > bound_ns) {
            world_violated(VIOLATION_LIVENESS, "no recovery within %.1f s of %s, with syncs of %llu ms",
                           (double)bound_ns / 1e9, ROUNDS[state.kind].name,
                           (unsigned long long)(state.sync_ns / MS));
        }
        return;
    }
    world_say(-1, "recovered from %s after %llu ms, with syncs of %llu ms", ROUNDS[state.kind].name,
              (unsigned long long)((world.now - state.phase_at) / MS),
              (unsigned long long)(state.sync_ns / MS));
    if (state.kind == ROUND_RESTART) {
        state.restarted_at[state.victim] = state.down_at[state.victim];
    }
    for (int i = 0; i < world.n; i++) {
        if (!world.nodes[i].alive) {
            faults_restart(&world.nodes[i], 0);
        }
    }
    enter_phase(PHASE_SETTLING);
}

void slow_disks_handle_timer(void)
{
    const struct sim_node *leader = oracle_leader();

    record_stopped_daemons();
    switch (state.phase) {
    case PHASE_ADDING:
        add_vips_until_all_exist(leader);
        break;
    case PHASE_SETTLING:
        begin_next_round_once_cluster_is_idle(leader);
        break;
    case PHASE_ANNOUNCING:
        restart_node_once_restart_is_announced();
        break;
    case PHASE_RECOVERING:
        check_cluster_recovers_in_time(leader);
        break;
    }
    if (world.now - state.phase_at > SETTLE_MAX_NS) {
        world_violated(VIOLATION_LIVENESS, "the cluster does not come to rest, with syncs of %llu ms",
                       (unsigned long long)(state.sync_ns / MS));
    }
    world_at(world.now + POLL_NS, TIMER_SCRIPT, -1);
}

void slow_disks_check_fenced_node_was_killed(int host)
{
    if ((state.killed >> host & 1) == 0) {
        world_violated(VIOLATION_LIVENESS, "%c is fenced after %s, though only its disk is slow", 'a' + host,
                       ROUNDS[state.kind].name);
    }
}
