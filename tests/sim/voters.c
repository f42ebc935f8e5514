/*
 * The mode --voters: the voters change, and no node without a fault may lose its lease.
 *
 * A seed runs rounds with one event each. After the event, the cluster must reach the voters that its
 * settings ask for. The hosts that were switched off then return, and the next round begins.
 */

#include "sim.h"

#define SECOND (1000 * MS)
#define POLL_NS (2 * MS)
#define ROUNDS_N 6
#define VIPS_N 6
#define PHASE_MAX_NS (60 * SECOND)
/* A leader's first decisions after a change, such as the next change of the voters, take less than this. */
#define QUIET_NS (2 * SECOND)

enum round_kind
{
    ROUND_POWER_LOSS,
    ROUND_LATE_STANDBY, /* A voter loses power, and the standbys start when its replacement is overdue. */
    ROUND_REBOOT,       /* All hosts but two lose power, and one of these two is rebooted cleanly. */
    ROUND_PROMOTION,
    ROUND_DEMOTION,
    ROUND_COUNT,
};
#define ROUND_KINDS_N (ROUND_COUNT + 1)

enum phase
{
    PHASE_SETTLING,
    PHASE_AWAITING_STANDBYS,
    PHASE_STOPPING,
    PHASE_REBOOTING,
    PHASE_CHANGING,
};

static struct voters_state
{
    struct chance chance;
    enum phase phase;
    uint64_t phase_at;
    uint64_t busy_at; /* when the phase's goal was last not reached */
    unsigned n_rounds;
    struct voting voting;
    int target;          /* the host whose role the round sets by hand */
    enum node_wish wish; /* that role */
    int rebooted;        /* the host that ROUND_REBOOT stops */
    uint64_t faulty;     /* the set of hosts that may lose their leases */
} state;

void voters_start_mode(void)
{
    state =
        (struct voters_state){.chance = {world.seed * 151 + 3}, .phase_at = world.now, .faulty = UINT64_MAX};
    state.voting.replace_ms = world.seed % 3 == 0 ? 12000 : 1000;
    state.voting.count = world.n >= 5 && world.seed % 2 == 0 ? 5 : 3;
    world_at(world.now + POLL_NS, TIMER_SCRIPT, -1);
}

void voters_check_lost_lease(int host)
{
    if (!has_bit(state.faulty, host)) {
        world_violated(VIOLATION_LIVENESS, "%c loses its lease without a fault", 'a' + host);
    }
}

static void enter_phase(enum phase phase)
{
    state.phase = phase;
    state.phase_at = world.now;
    state.busy_at = world.now;
}

/* Members do not change in this mode, so a host's number is its slot. */
static uint64_t get_all_hosts(void)
{
    return (1ull << world.n) - 1;
}

static uint64_t get_running_hosts(void)
{
    uint64_t running = 0;

    for (int host = 0; host < world.n; host++) {
        if (world.nodes[host].alive) {
            running |= 1ull << host;
        }
    }
    return running;
}

static int choose_host(uint64_t hosts)
{
    for (uint64_t skipped = chance_below(&state.chance, (uint64_t)__builtin_popcountll(hosts)); skipped > 0;
         skipped--) {
        hosts &= hosts - 1;
    }
    return __builtin_ctzll(hosts);
}

static void cut_power(uint64_t hosts)
{
    state.faulty |= hosts;
    FOR_BITS(host, hosts) {
        world_say(host, "loses power");
        node_crash(&world.nodes[host]);
        kernel_reboot(&world.nodes[host]);
    }
}

static void start_hosts(uint64_t hosts)
{
    FOR_BITS(host, hosts & ~get_running_hosts()) {
        faults_restart(&world.nodes[host], 0);
    }
}

/* Requests the next change that the leader's table lacks. Returns whether there is none. */
static bool ensure_configuration(const struct sim_node *leader)
{
    const struct table *table = leader->table;
    struct command command = {.who = "sim"};

    if (table->n_vips < VIPS_N) {
        script_add_vip(leader, (int)table->n_vips, 0, &state.chance);
        return false;
    }
    if (!voting_equal(&table->voting, &state.voting)) {
        command.type = COMMAND_VOTING;
        command.voting = state.voting;
    } else if (table->nodes[state.target].wish != state.wish) {
        command.type = COMMAND_NODE_SET;
        command.node_set.node = (int8_t)state.target;
        command.node_set.id = table->nodes[state.target].id;
        command.node_set.set = NODE_SET_WISH;
        command.node_set.wish = state.wish;
    } else {
        return true;
    }
    script_send_command(leader, &command, &state.chance);
    return false;
}

static bool are_voters_complete(const struct table *table)
{
    uint64_t running = get_running_hosts();
    uint64_t standbys = running & ~table->voters;

    if (state.wish != WISH_AUTO && has_bit(table->voters, state.target) != (state.wish == WISH_VOTER)) {
        return false;
    }
    if ((table->voters & ~running) != 0 && standbys != 0) {
        return false;
    }
    return __builtin_popcountll(table->voters) == state.voting.count;
}

static bool are_all_leased(uint64_t hosts)
{
    FOR_BITS(host, hosts) {
        const struct sim_node *node = &world.nodes[host];
        if (!node->alive || !core_is_leased(node->core, clock_own(node))) {
            return false;
        }
    }
    return true;
}

/* Returns whether `hosts` have had their leases, and the cluster its voters and VIPs, for a while. */
static bool has_come_to_rest(const struct sim_node *leader, uint64_t hosts)
{
    char why[200];

    if (leader == NULL || !ensure_configuration(leader) || !are_voters_complete(leader->table) ||
        !are_all_leased(hosts) || !oracle_held(why)) {
        state.busy_at = world.now;
    }
    return world.now - state.busy_at > QUIET_NS;
}

static void begin_round(const struct table *table)
{
    enum round_kind kind = (enum round_kind)chance_below(&state.chance, ROUND_KINDS_N);
    uint64_t standbys = get_all_hosts() & ~table->voters;
    int voter = choose_host(table->voters);

    state.faulty = 0;
    enter_phase(PHASE_CHANGING);
    bool needs_standby = kind != ROUND_COUNT && kind != ROUND_REBOOT;
    if ((needs_standby && standbys == 0) || (kind == ROUND_REBOOT && state.voting.count != 3)) {
        kind = ROUND_POWER_LOSS;
    }
    switch (kind) {
    case ROUND_POWER_LOSS:
        cut_power(1ull << voter);
        if (state.voting.count == 5) {
            cut_power(1ull << choose_host(table->voters & ~state.faulty));
        }
        break;
    case ROUND_LATE_STANDBY:
        cut_power(standbys | 1ull << voter);
        enter_phase(PHASE_AWAITING_STANDBYS);
        break;
    case ROUND_REBOOT:
        cut_power(standbys | 1ull << voter);
        state.rebooted = choose_host(table->voters & ~state.faulty);
        enter_phase(PHASE_STOPPING);
        break;
    case ROUND_PROMOTION:
        state.target = choose_host(standbys);
        state.wish = WISH_VOTER;
        break;
    case ROUND_DEMOTION:
        state.target = voter;
        state.wish = WISH_SPARE;
        break;
    case ROUND_COUNT:
        state.voting.count = world.n >= 5 && state.voting.count == 3 ? 5 : 3;
        break;
    }
}

static void stop_host_for_reboot(void)
{
    state.faulty |= 1ull << state.rebooted;
    FOR_BITS(host, get_running_hosts()) {
        if (world.nodes[host].founder_witness) {
            state.faulty = UINT64_MAX; /* A witness does not become the only voter. */
        }
    }
    node_input(&world.nodes[state.rebooted], &(struct input){.kind = INPUT_TERM});
    enter_phase(PHASE_REBOOTING);
}

void voters_handle_timer(void)
{
    const struct sim_node *leader = oracle_leader();

    switch (state.phase) {
    case PHASE_SETTLING:
        if (has_come_to_rest(leader, get_all_hosts())) {
            state.n_rounds++;
            world.script_done = state.n_rounds > ROUNDS_N;
            begin_round(leader->table);
        }
        break;
    case PHASE_AWAITING_STANDBYS:
        if (leader != NULL && world.now > state.phase_at + state.voting.replace_ms * MS + QUIET_NS) {
            start_hosts(get_all_hosts() & ~leader->table->voters);
            enter_phase(PHASE_CHANGING);
        }
        break;
    case PHASE_STOPPING:
        if (has_come_to_rest(leader, get_running_hosts())) {
            stop_host_for_reboot();
        }
        break;
    case PHASE_REBOOTING:
        if (!world.nodes[state.rebooted].alive) {
            start_hosts(1ull << state.rebooted);
            enter_phase(PHASE_CHANGING);
        }
        break;
    case PHASE_CHANGING:
        if (has_come_to_rest(leader, get_running_hosts())) {
            state.wish = WISH_AUTO;
            start_hosts(get_all_hosts());
            enter_phase(PHASE_SETTLING);
        }
        break;
    }
    if (world.now - state.phase_at > PHASE_MAX_NS) {
        world_violated(VIOLATION_LIVENESS, "the voters do not come to rest");
    }
    world_at(world.now + POLL_NS, TIMER_SCRIPT, -1);
}
