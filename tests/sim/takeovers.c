/* The mode --takeovers: among the random faults, some hosts are switched off, and an administrator takes over
 * on one of the others. A round has one or more takeovers, and ends when all hosts are one cluster again.
 *
 * The administrator is less careful than the daemon: the chosen node may have any log, and the other running
 * nodes may be cut off from it, or even have a quorum. But every host that the takeover does not await is
 * off. rivals.c watches the assumptions about their return. */

#include <string.h>

#include "sim.h"

#define POLL_NS (20 * MS)
#define TAKEOVERS_PER_ROUND_MAX 3
#define RETURN_NS (3000 * MS)       /* This is longer than a returning node waits for the absent members. */
#define LONG_RETURN_NS (15000 * MS) /* This is longer than it takes to be confirmed without them. */
#define LAPSE_NS (1500 * MS)        /* This is longer than a confirmation outlasts a short lease. */

enum phase
{
    PHASE_IDLE,
    PHASE_FALLING_BEHIND,
    PHASE_SWITCHED_OFF,
    PHASE_TAKING_OVER,
    PHASE_TAKEN_OVER,
    PHASE_RETURNING,
    PHASE_MERGING,
};

static struct
{
    struct chance chance;
    enum phase phase;
    uint64_t phase_ends_at;
    unsigned off;   /* the hosts that must not start */
    int chosen;     /* the host that takes over */
    uint32_t epoch; /* the epoch that was begun last */
    int n_takeovers;
    bool replaces_hosts; /* The administrator removes the hosts that are off, and adds empty ones. */
    uint64_t deadline;
} state;

static void schedule_timer(uint64_t max_units)
{
    world_at(world.now + POLL_NS + chance_below(&state.chance, max_units * world.unit + 1), TIMER_TAKEOVER,
             -1);
}

void takeovers_start_mode(void)
{
    memset(&state, 0, sizeof state);
    if (world.takeovers) {
        state.chance = (struct chance){chance_next(&world.slow)};
        script_reset_state();
        schedule_timer(60);
    }
}

bool takeovers_is_in_progress(void)
{
    return state.phase != PHASE_IDLE;
}

bool takeovers_is_in_newest_epoch(const struct sim_node *node)
{
    return node->table->epoch.number == state.epoch;
}

bool takeovers_keeps_off(int host)
{
    return has_bit(state.off, host);
}

static void enter_phase(enum phase phase, uint64_t max_ns)
{
    world_note("phase", -1, phase, state.off);
    state.phase = phase;
    state.phase_ends_at = world.now + max_ns;
}

/* Returns how long the administrator waits for a step before trying something else. */
static uint64_t get_patience_ns(void)
{
    return 40 * world.unit + 3000 * MS;
}

static unsigned get_all_hosts(void)
{
    return (1u << world.n) - 1;
}

static unsigned choose_some(unsigned hosts, unsigned permille)
{
    unsigned chosen = 0;

    FOR_BITS(host, hosts) {
        if (chance_permille(&state.chance, permille)) {
            chosen |= 1u << host;
        }
    }
    return chosen;
}

static int choose_one(unsigned hosts)
{
    int host;

    do {
        host = (int)chance_below(&state.chance, (uint64_t)world.n);
    } while (!has_bit(hosts, host));
    return host;
}

static void switch_off(unsigned hosts)
{
    FOR_BITS(host, hosts & ~state.off) {
        world_note("switched off", host, 0, 0);
        node_crash(&world.nodes[host]);
        kernel_reboot(&world.nodes[host]);
    }
    state.off |= hosts;
}

static void switch_on(unsigned hosts)
{
    FOR_BITS(host, hosts & state.off) {
        world_note("switched on", host, world.apart, world.off_link);
        faults_restart(&world.nodes[host], chance_below(&state.chance, world.unit));
    }
    state.off &= ~hosts;
}

/* ---------------------------------------------------------------- A takeover */

static void prepare_takeover(int host, unsigned named)
{
    state.chosen = host;
    switch_off(named & ~(1u << host));
    switch_on(1u << host);
    enter_phase(PHASE_SWITCHED_OFF, get_patience_ns());
}

/* Chooses the host that will take over. It is often off at first, so that it misses committed entries. */
static void begin_round(void)
{
    state.chosen = choose_one(get_all_hosts());
    switch_off(choose_some(1u << state.chosen, 500));
    state.n_takeovers = 0;
    state.deadline = world.now + 2000 * world.unit + 300000 * MS;
    enter_phase(PHASE_FALLING_BEHIND, chance_below(&state.chance, 10 * world.unit));
}

/* Switches off the hosts that the table does not list. Returns the slots of the members that do not run. */
static uint64_t find_named_members(const struct table *table)
{
    uint64_t named = 0;
    unsigned awaited_hosts = 0;

    FOR_EACH_NODE(slot, member, table) {
        int host = members_host(member->id);
        if (host < 0 || has_bit(state.off, host) || !streq(world.nodes[host].name, member->name)) {
            named |= 1ull << slot;
        } else {
            awaited_hosts |= 1u << host;
        }
    }
    switch_off(get_all_hosts() & ~awaited_hosts);
    return named;
}

void takeovers_handle_input(struct sim_node *node)
{
    if (state.phase != PHASE_SWITCHED_OFF || node->slot != state.chosen || node->consensus == NULL) {
        return;
    }
    const struct table *stored = yield_replay_log(node);
    int self = members_slot(stored, node->slot);
    if (self == SLOT_NONE || members_named(stored, node->slot) != self) {
        return;
    }
    uint32_t known_epoch = epoch_from_term(consensus_term(node->consensus));
    uint32_t epoch = epoch_get_next(MAX(known_epoch, node->disk.store.abandoned_epoch), node->id);
    uint64_t named = find_named_members(stored);
    bool is_alone = __builtin_popcount(state.off) == world.n - 1;
    /* Only takeovers_force() takes over after the faults. */
    node_event(node, &(struct event){.type = EV_EPOCH,
                                     .epoch = {.news = EPOCH_OWN_TAKEOVER,
                                               .number = is_alone ? epoch : 0,
                                               .is_forced = world.calm}});
    uint64_t now_ms = clock_own(node) / MS;
    if (replica_begin_epoch(node->consensus, stored, epoch, named, (int64_t)now_ms, now_ms) != 0) {
        return;
    }
    world_note("begins an epoch", node->slot, epoch, named);
    world.stats->takeovers++;
    world.stats->competing += state.n_takeovers > 0 && known_epoch != state.epoch;
    memset(world.digests, 0, sizeof world.digests);
    reader_begin_epoch(takeovers_is_in_newest_epoch(node) ? node->table->applied : 0);
    client_forget_changes();
    state.epoch = epoch;
    state.n_takeovers++;
    enter_phase(PHASE_TAKING_OVER, get_patience_ns());
}

void takeovers_force(int host, int hung)
{
    state.chosen = host;
    state.off = 1u << hung;
    state.phase = PHASE_SWITCHED_OFF;
    node_input(&world.nodes[host], &(struct input){.kind = INPUT_TAKEOVER});
}

static void poll_takeover(void)
{
    const struct sim_node *node = &world.nodes[state.chosen];
    bool has_finished = takeovers_is_in_newest_epoch(node) && node->table->epoch.awaited == 0;

    if (has_finished || world.now >= state.phase_ends_at) {
        state.replaces_hosts = world.roster && chance_permille(&state.chance, 700);
        /* After an early return, the leader still has the entries at which the logs differ. */
        uint64_t max_ns = chance_permille(&state.chance, 250) ? world.unit : 30 * world.unit + 1000 * MS;
        enter_phase(PHASE_TAKEN_OVER, chance_below(&state.chance, max_ns));
    }
}

/* ---------------------------------------------------------------- After a takeover */

static void replace_host(void)
{
    const struct sim_node *leader = oracle_leader();
    struct sim_node *node = &world.nodes[choose_one(get_all_hosts())];

    if (leader == NULL || !takeovers_is_in_newest_epoch(leader)) {
        return;
    }
    struct command command = {.format = leader->table->format, .who = "sim"};
    int slot = members_named(leader->table, node->slot);
    if (node->id == 0 && slot == SLOT_NONE) {
        switch_on(1u << node->slot);
        command.type = COMMAND_NODE_ADD;
        TEXT_COPY(command.node_add.name, node->name);
        command.node_add.at = fsm_endpoint(node->slot);
        script_send_command(leader, &command, &state.chance);
    } else if (has_bit(state.off, node->slot) && slot != SLOT_NONE) {
        command.type = COMMAND_NODE_REMOVE;
        command.node_remove.node = (int8_t)slot;
        command.node_remove.id = leader->table->nodes[slot].id;
        script_send_command(leader, &command, &state.chance);
    }
}

/* Pauses the running hosts, so that the others find the VIPs free when they return to the link. */
static void pause_running_hosts(void)
{
    uint64_t pause_ns = LAPSE_NS + chance_span(&state.chance, RETURN_NS / 6, RETURN_NS);

    FOR_BITS(host, get_all_hosts() & ~state.off) {
        world_note("paused", host, pause_ns, 0);
        world.nodes[host].stalled_until = world.now + pause_ns;
    }
    world.apart = state.off;
    enter_phase(PHASE_RETURNING, chance_permille(&state.chance, 300) ? 0 : LAPSE_NS);
}

static void take_over_again_or_begin_return(void)
{
    if (state.off != 0 && state.n_takeovers < TAKEOVERS_PER_ROUND_MAX &&
        chance_permille(&state.chance, 450)) {
        /* The hosts of the last takeover fail, and some of the named ones come back without knowing of it. */
        unsigned returning = choose_some(state.off, 300);
        prepare_takeover(choose_one(state.off), get_all_hosts());
        switch_on(returning);
        return;
    }
    if (chance_permille(&state.chance, 300)) {
        switch_off(get_all_hosts());
    } else if (chance_permille(&state.chance, 250)) {
        pause_running_hosts();
        return;
    }
    enter_phase(PHASE_RETURNING, 0);
}

/* Starts some of the hosts together. They reach the others, only their link, only their nodes, or neither. */
static void return_some_hosts(void)
{
    unsigned hosts = choose_some(state.off, 600) | 1u << choose_one(state.off);

    if (chance_permille(&state.chance, 400)) {
        world.apart |= hosts;
    }
    if (chance_permille(&state.chance, 200)) {
        world.off_link |= hosts;
    }
    switch_on(hosts);
    uint64_t max_ns = chance_permille(&state.chance, 100) ? LONG_RETURN_NS : RETURN_NS;
    if (state.off != 0 && chance_permille(&state.chance, 300)) {
        max_ns = 0;
    }
    enter_phase(PHASE_RETURNING, chance_span(&state.chance, max_ns / 4, max_ns));
}

static void poll_merge(void)
{
    char why[200];

    if (repairs_is_one_cluster(why)) {
        enter_phase(PHASE_IDLE, 0);
        return;
    }
    if (world.now > state.deadline) {
        world_violated(VIOLATION_LIVENESS, "the branches do not become one cluster: %s", why);
    }
    if (world.now < state.phase_ends_at) {
        return;
    }
    repairs_wipe_stranded_nodes();
    int host = repairs_find_host_to_take_over();
    if (host < 0) {
        enter_phase(PHASE_MERGING, get_patience_ns());
        return;
    }
    world.stats->repairs++;
    state.n_takeovers = TAKEOVERS_PER_ROUND_MAX;
    prepare_takeover(host, get_all_hosts());
}

static void end_phase(void)
{
    switch (state.phase) {
    case PHASE_FALLING_BEHIND:
        prepare_takeover(state.chosen, choose_some(get_all_hosts(), 700));
        break;
    case PHASE_SWITCHED_OFF: /* The chosen host cannot take over. */
        enter_phase(PHASE_RETURNING, 0);
        break;
    case PHASE_TAKEN_OVER:
        take_over_again_or_begin_return();
        break;
    case PHASE_RETURNING:
        if (state.off != 0) {
            return_some_hosts();
            break;
        }
        world.apart = 0;
        world.off_link = 0;
        enter_phase(PHASE_MERGING, get_patience_ns());
        break;
    case PHASE_IDLE:
    case PHASE_TAKING_OVER:
    case PHASE_MERGING:
        break;
    }
}

static void poll_phase(void)
{
    switch (state.phase) {
    case PHASE_IDLE:
        if (oracle_leader() != NULL && oracle_leader()->table->cluster_id != 0) {
            begin_round();
        }
        break;
    case PHASE_SWITCHED_OFF:
        node_input(&world.nodes[state.chosen], &(struct input){.kind = INPUT_TAKEOVER});
        break;
    case PHASE_TAKING_OVER:
        poll_takeover();
        break;
    case PHASE_TAKEN_OVER:
        if (state.replaces_hosts) {
            replace_host();
        }
        break;
    case PHASE_MERGING:
        poll_merge();
        break;
    case PHASE_FALLING_BEHIND:
    case PHASE_RETURNING:
        break;
    }
}

void takeovers_handle_timer(void)
{
    if (world.calm) {
        return;
    }
    if (world.now >= state.phase_ends_at) {
        end_phase();
    }
    poll_phase();
    schedule_timer(state.phase == PHASE_IDLE ? 10 : 0);
}
