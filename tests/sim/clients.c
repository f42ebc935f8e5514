/* The mode --clients judges stateless VIPs as their clients do. It strikes one blow at a time (blows.c), and
 * repairs it. Both the blow and the repair may interrupt each VIP only for a limited time in total. */

#include <string.h>

#include "blows.h"
#include "table/check_spec.h"

#define SECOND (1000 * MS)
#define POLL_NS (4 * MS)
#define ROUNDS_N 4
#define PREPARATION_NS (5 * SECOND)
#define OBSERVATION_NS (4 * SECOND) /* A phase lasts this much longer than its outage may. */
#define SETTLING_MAX_NS (150 * SECOND)

#define FAILOVER_NS (80 * MS)
#define HANDOVER_NS (300 * MS)
#define TAKEOVER_NS (3 * SECOND)
#define LOST_BURST_NS (4 * SECOND) /* Single frames follow a burst that the switch may have dropped. */

#define ANNOUNCE_RATE 5 /* The manual advises this for a switch that limits ARP. */
#define CHECK_INTERVAL_NS (200 * MS)
#define CHECK_FALL 2
#define GATEWAY_MISSES_MAX 3 /* as in daemon/reach/isolation.c */

enum phase
{
    PHASE_FORMING,
    PHASE_PREPARED,
    PHASE_STRUCK,
    PHASE_REPAIRED,
};

/* What was observed of one VIP in the current phase. */
struct observation
{
    uint64_t outage_ns[CLIENTS_N];
    uint64_t shared_ns; /* the time with two holders on one link */
    int first_holder;
};

static struct clients_state
{
    struct clients_options options;
    struct chance chance;
    bool has_exclusive_vip;
    int first_owner; /* the host that gets all VIPs, or SLOT_NONE if the leader spreads them */
    uint64_t check_at;
    unsigned n_gateway_misses[SIM_NODES];

    int round, victim;
    const struct blow *blow;
    enum phase phase;
    enum harm harm;
    uint64_t phase_at, end_at, limit_ns;
    struct observation observations[ADDRS_MAX];
} state;

/* The longest outages of all seeds, by blow. */
static struct worst_outages
{
    unsigned n_struck;
    uint64_t struck_ns, repaired_ns;
} worst[BLOWS_N];

/* ---------------------------------------------------------------- The cluster */

static int choose_vip_count(void)
{
    static const int COUNTS[] = {1, 3, 10, 30};

    if (state.options.has_many_vips) {
        return ADDRS_MAX;
    }
    if (state.options.limits_arp) {
        return chance_permille(&state.chance, 500) ? 10 : 30;
    }
    return COUNTS[chance_below(&state.chance, countof(COUNTS))];
}

void clients_start_mode(const struct clients_options *options)
{
    state =
        (struct clients_state){.options = *options, .chance = {world.seed * 173 + 11}, .phase_at = world.now};
    state.has_exclusive_vip = world.seed % 3 == 0;
    world.n_addresses = MIN(choose_vip_count() + state.has_exclusive_vip, ADDRS_MAX);
    state.first_owner = chance_permille(&state.chance, 700) ? (int)chance_below(&state.chance, 2) : SLOT_NONE;
    segment_open();
    world_at(world.now + POLL_NS, TIMER_SCRIPT, -1);
}

static bool has_announce_rate(void)
{
    return state.options.limits_arp && world.seed % 4 != 0;
}

/* The settings are those of a new cluster, but VIPs stay where they are. */
void clients_adjust_settings(struct settings *settings)
{
    settings->announce_count = 5;
    settings->announce_interval_ms = 200;
    settings->announce_refresh_ms = 60000;
    settings->announce_rate = has_announce_rate() ? ANNOUNCE_RATE : 0;
    settings->rebalance = false;
}

bool clients_is_stateless(int address)
{
    return !state.has_exclusive_vip || address != 0;
}

static void add_check(const struct sim_node *leader)
{
    struct command command = {.type = COMMAND_CHECK_SET, .who = "sim", .format = leader->table->format};

    command.check.spec = (struct check_spec){.name = "server",
                                             .kind = CHECK_FILE,
                                             .target = "/ok",
                                             .every_ms = CHECK_INTERVAL_NS / MS,
                                             .timeout_ms = CHECK_INTERVAL_NS / MS / 2,
                                             .fall = CHECK_FALL,
                                             .rise = 2};
    script_send_command(leader, &command, &state.chance);
}

static void add_next_vip(const struct sim_node *leader)
{
    static struct vip_spec spec;
    int address = (int)leader->table->n_vips;
    struct command command = {.type = COMMAND_VIP_ADD,
                              .who = "sim",
                              .format = leader->table->format,
                              .vip_add = {.n_vips = 1, .vips = &spec, .planned = leader->table->changed}};

    spec = (struct vip_spec){
        .address = {address_of(address), 24},
        .settings = {.enabled = true, .pinned = SLOT_NONE, .stateless = clients_is_stateless(address)},
    };
    spec.settings.checks = state.options.fails_servers && spec.settings.stateless ? 1 : 0;
    snprintf(spec.name, sizeof spec.name, "v%d", address);
    if (state.first_owner != SLOT_NONE) {
        command.vip_add.n_owners = 1;
        command.vip_add.owners[0] = (uint8_t)(members_slot(leader->table, state.first_owner) + 1);
    }
    script_send_command(leader, &command, &state.chance);
}

/* Returns whether every node is admitted, and has a passing server. */
static bool are_nodes_fit(const struct table *table)
{
    FOR_EACH_NODE(slot, node, table) {
        bool passes = node->witness || !state.options.fails_servers || table->n_vips == 0 ||
                      !has_bit(table->checks[0].failing, slot);

        if (node->status != NODE_ADMITTED || !passes) {
            return false;
        }
    }
    return true;
}

/* Sends the next command that the configuration lacks. Returns whether it is complete. */
static bool configure(void)
{
    const struct sim_node *leader = oracle_leader();

    if (leader == NULL || leader->table->cluster_id == 0) {
        return false;
    }
    if (state.options.fails_servers && table_check_by_name(leader->table, "server") == SLOT_NONE) {
        add_check(leader);
        return false;
    }
    if ((int)leader->table->n_vips < world.n_addresses) {
        if (are_nodes_fit(leader->table)) {
            add_next_vip(leader);
        }
        return false;
    }
    FOR_EACH_NODE(slot, node, leader->table) {
        bool should_drain = world.nodes[members_host(node->id)].should_drain;

        if (node->draining != should_drain) {
            struct command command = {.type = COMMAND_DRAIN,
                                      .who = "sim",
                                      .drain = {.node = (int8_t)slot, .id = node->id, .on = should_drain}};
            script_send_command(leader, &command, &state.chance);
            return false;
        }
    }
    return true;
}

static bool is_running(const struct sim_node *node)
{
    return node->alive && node->phase == STARTED && world.now >= node->stalled_until;
}

/* A node without a quorum pings its gateway, which only the node's own firewall silences. */
static void ping_gateway(struct sim_node *node)
{
    unsigned *n_misses = &state.n_gateway_misses[node->slot];
    bool was_isolated = *n_misses > GATEWAY_MISSES_MAX;
    bool is_missed = node->has_closed_firewall && !core_has_quorum(node->core, clock_own(node));

    *n_misses = is_missed ? *n_misses + 1 : 0;
    if (was_isolated != (*n_misses > GATEWAY_MISSES_MAX)) {
        node_event(node, &(struct event){.type = EV_ISOLATION, .is_isolated = !was_isolated});
        node_wake(node, world.now);
    }
}

static void run_checks(void)
{
    state.check_at = world.now + CHECK_INTERVAL_NS;
    FOR_FIRST(node, world.nodes, world.n) {
        if (is_running(node)) {
            ping_gateway(node);
        }
        if (is_running(node) && core_runs_check(node->core, 0)) {
            struct event event = {.type = EV_HEALTH,
                                  .health = {.changed = stateless_get_vip_table(node)->checks[0].changed,
                                             .passed = !node->has_failed_server}};
            node_event(node, &event);
            node_wake(node, world.now);
        }
    }
}

/* ---------------------------------------------------------------- What clients see */

const char *clients_describe_phase(void)
{
    static const char *const PREPOSITIONS[] = {
        [PHASE_PREPARED] = "before", [PHASE_STRUCK] = "during", [PHASE_REPAIRED] = "after"};
    static char text[120];

    if (state.phase == PHASE_FORMING) {
        return "at the start";
    }
    snprintf(text, sizeof text, "%s the blow '%s' on %c (%d nodes, %d VIPs, since %.3f s)",
             PREPOSITIONS[state.phase], state.blow->name, 'a' + state.victim, world.n, world.n_addresses,
             (double)state.phase_at / 1e9);
    return text;
}

static bool could_be_served(int client)
{
    FOR_FIRST(node, world.nodes, world.n) {
        if (is_running(node) && !node->founder_witness && !node->has_failed_server &&
            !node->has_closed_firewall && segment_connects(client, node->slot)) {
            return true;
        }
    }
    return false;
}

static void record_outage(int client, int address)
{
    struct worst_outages *outages = &worst[state.blow - BLOWS];
    uint64_t *worst_ns = state.phase == PHASE_REPAIRED ? &outages->repaired_ns : &outages->struck_ns;
    uint64_t *outage_ns = &state.observations[address].outage_ns[client];

    *outage_ns += POLL_NS;
    if (state.phase != PHASE_PREPARED) {
        *worst_ns = MAX(*worst_ns, *outage_ns);
    }
    if (*outage_ns > state.limit_ns) {
        world_violated(VIOLATION_LIVENESS, "%s: client %d gets no answer from v%d for more than %.3f s",
                       clients_describe_phase(), client, address, (double)state.limit_ns / 1e9);
    }
}

static void check_holders(int address)
{
    struct observation *observation = &state.observations[address];
    unsigned holders = 0;

    FOR_FIRST(node, world.nodes, world.n) {
        holders |= (unsigned)kernel_holds(node, address) << node->slot;
    }
    if (state.harm == HARM_NONE && holders != 1u << observation->first_holder) {
        world_violated(VIOLATION_LIVENESS, "%s: %c is no longer the only holder of v%d",
                       clients_describe_phase(), 'a' + observation->first_holder, address);
    }
    if (__builtin_popcount(holders & ~world.off_link) > 1) {
        observation->shared_ns += POLL_NS;
    }
    if (observation->shared_ns > state.limit_ns + TAKEOVER_NS) {
        world_violated(VIOLATION_LIVENESS, "%s: v%d keeps two holders", clients_describe_phase(), address);
    }
}

/* Lets each client use each stateless VIP. Returns whether all got an answer from a working server. */
static bool use_vips(void)
{
    bool are_all_served = true;

    for (int client = 0; client < CLIENTS_N; client++) {
        bool is_judged = state.phase != PHASE_FORMING && could_be_served(client);

        for (int address = state.has_exclusive_vip; address < world.n_addresses; address++) {
            int host = segment_send_to_vip(client, address);

            if (host != SLOT_NONE && !world.nodes[host].has_failed_server) {
                continue;
            }
            are_all_served = false;
            if (is_judged) {
                record_outage(client, address);
            }
        }
    }
    for (int address = state.has_exclusive_vip; address < world.n_addresses; address++) {
        if (state.phase != PHASE_FORMING) {
            check_holders(address);
        }
    }
    return are_all_served;
}

/* Returns how long the switch's limit may delay the announcement of a VIP. Half the frames may be others. */
static uint64_t get_sweep_ns(void)
{
    uint64_t n_frames = 2 * (uint64_t)world.n_addresses;

    if (!state.options.limits_arp) {
        return 0;
    }
    return has_announce_rate() ? n_frames * SECOND / ANNOUNCE_RATE
                               : LOST_BURST_NS + n_frames * SECOND / SWITCH_FRAMES_PER_S;
}

static uint64_t get_longest_promise_ns(void)
{
    const struct sim_node *leader = oracle_leader();
    uint32_t longest_ms = world.timing.promise_ms;

    FOR_NODES(slot, leader->table) {
        longest_ms = MAX(longest_ms, core_get_promise_ms(leader->core, slot));
    }
    return longest_ms * MS;
}

static uint64_t get_outage_limit_ns(enum harm harm)
{
    switch (harm) {
    case HARM_NONE:
        return 0;
    case HARM_FAILOVER:
        return FAILOVER_NS + get_sweep_ns();
    case HARM_HANDOVER:
        return HANDOVER_NS + get_sweep_ns();
    case HARM_TAKEOVER:
        break;
    }
    uint64_t detection_ns = state.options.fails_servers ? (CHECK_FALL + 1) * CHECK_INTERVAL_NS : 0;
    uint64_t lease_ns = oracle_leader() != NULL ? get_longest_promise_ns() : world.timing.promise_ms * MS;
    return detection_ns + lease_ns + TAKEOVER_NS + get_sweep_ns();
}

/* ---------------------------------------------------------------- Rounds */

static void enter_phase(enum phase phase, enum harm harm)
{
    state.phase = phase;
    state.phase_at = world.now;
    state.harm = harm;
    state.limit_ns = get_outage_limit_ns(harm);
    state.end_at = world.now + state.limit_ns + OBSERVATION_NS + chance_below(&state.chance, OBSERVATION_NS);
    for (int address = 0; address < world.n_addresses; address++) {
        state.observations[address] = (struct observation){.first_holder = script_find_holder(address)};
    }
    world_say(-1, "phase: %s", clients_describe_phase());
}

static bool is_victim(int host, enum victim victim)
{
    bool holds = false;

    for (int address = state.has_exclusive_vip; address < world.n_addresses; address++) {
        holds |= kernel_holds(&world.nodes[host], address);
    }
    return victim == VICTIM_ANY || holds == (victim == VICTIM_HOLDER);
}

/* Returns false if no blow that is wanted finds a victim. */
static bool choose_blow(void)
{
    unsigned n_choices = 0;

    for (int index = 0; index < BLOWS_N; index++) {
        const struct blow *blow = &BLOWS[index];
        int first = (int)chance_below(&state.chance, (uint64_t)world.n);
        int offset = 0;

        while (offset < world.n && !is_victim((first + offset) % world.n, blow->victim)) {
            offset++;
        }
        bool is_wanted = state.options.blows == 0 || has_bit(state.options.blows, index);
        bool is_possible = offset < world.n && (state.options.fails_servers || !blow->fails_server);
        if (is_wanted && is_possible && chance_below(&state.chance, ++n_choices) == 0) {
            state.blow = blow;
            state.victim = (first + offset) % world.n;
        }
    }
    return n_choices > 0;
}

static void strike(void)
{
    enter_phase(PHASE_STRUCK, state.options.fails_over_fast ? state.blow->fast_harm : state.blow->harm);
    worst[state.blow - BLOWS].n_struck++;
    state.blow->strike(state.victim);
}

static void begin_round(void)
{
    if (state.round == ROUNDS_N || !choose_blow()) {
        world.script_done = true;
        return;
    }
    state.round++;
    if (state.options.limits_arp) {
        segment_limit_arp();
    }
    if (state.blow->prepare == NULL) {
        strike();
        return;
    }
    enter_phase(PHASE_PREPARED, HARM_TAKEOVER);
    state.end_at = world.now + PREPARATION_NS;
    state.blow->prepare(state.victim);
}

/* Returns whether the table and the holders agree again. Otherwise writes the reason. */
static bool has_settled(bool is_configured, bool are_all_served, char why[200])
{
    if (!oracle_held(why)) {
        return false;
    }
    if (!is_configured || !are_nodes_fit(oracle_leader()->table)) {
        snprintf(why, 200, "a node is not admitted, or the configuration is incomplete");
        return false;
    }
    FOR_FIRST(node, world.nodes, world.n) {
        for (int address = 0; address < world.n_addresses; address++) {
            if (kernel_holds(node, address) && script_find_holder(address) != node->slot) {
                snprintf(why, 200, "v%d has two holders", address);
                return false;
            }
        }
    }
    snprintf(why, 200, "a client gets no answer");
    return are_all_served;
}

/* The next round begins when the cluster has been settled for some seconds. */
static void await_next_round(bool are_all_served)
{
    char why[200];

    if (has_settled(configure(), are_all_served, why)) {
        if (world.now >= state.end_at) {
            begin_round();
        }
        return;
    }
    state.end_at = MAX(state.end_at, world.now + PREPARATION_NS + get_sweep_ns());
    if (world.now > state.phase_at + SETTLING_MAX_NS) {
        world_violated(VIOLATION_LIVENESS, "%s: the cluster does not settle: %s", clients_describe_phase(),
                       why);
    }
}

void clients_handle_timer(void)
{
    world_at(world.now + POLL_NS, TIMER_SCRIPT, -1);
    if (world.now >= state.check_at) {
        run_checks();
    }
    bool are_all_served = use_vips();
    switch (state.phase) {
    case PHASE_PREPARED:
        (void)configure();
        if (world.now >= state.end_at) {
            strike();
        }
        break;
    case PHASE_STRUCK:
        if (world.now >= state.end_at) {
            enter_phase(PHASE_REPAIRED, state.harm == HARM_NONE ? HARM_NONE : HARM_HANDOVER);
            blows_repair_all();
        }
        break;
    case PHASE_FORMING:
    case PHASE_REPAIRED:
        await_next_round(are_all_served);
        break;
    }
}

void clients_print_outages(void)
{
    for (int index = 0; index < BLOWS_N; index++) {
        if (worst[index].n_struck > 0) {
            printf("%-17s %4u times, longest outage %6.3f s, after the repair %6.3f s\n", BLOWS[index].name,
                   worst[index].n_struck, (double)worst[index].struck_ns / 1e9,
                   (double)worst[index].repaired_ns / 1e9);
        }
    }
}
