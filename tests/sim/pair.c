/*
 * The mode --pair: a cluster of two nodes with an arbiter runs under the simulator's random faults.
 *
 * This file simulates the arbiters, and each behaves as its documentation assumes. An arbiter program grants
 * each number of the pair's takeover terms to only one node. Hosts that reach the gateway also receive each
 * other's ARP packets. An administrator starts a takeover only if the other host is off.
 *
 * Each seed ends with a final test, which stops one node and checks which VIPs the other node holds.
 */

#include <string.h>

#include "sim.h"
#include "table/timing.h"

#define POLL_NS (2 * MS)
#define TERMS_WAIT_MAX_NS (20000 * MS)
#define PROGRAMS_N 2
#define HUNG_DISK_SEEDS 5 /* Every fifth seed ends with a disk that hangs. */
#define PROGRAM_FAILURES_PERMILLE 150
#define PROGRAM_OUTAGE_NS (3000 * MS)
#define PAUSE_MAX_NS (2000 * MS) /* beyond the end of the survivor's lease */
#define RESUME_MAX_NS (3000 * MS)
#define UPLINK_TURN_NS (300 * MS)     /* This is longer than a round of probes. */
#define TAKEOVER_TEST_NS (1000 * MS)  /* how long `vipctl takeover` listens for heartbeats */
#define PROBE_ROUND_MIN_NS (150 * MS) /* This allows for a fast clock. */

enum pair_timer
{
    PAIR_TIMER_PROGRAM_DECIDES,
    PAIR_TIMER_PROGRAM_ENDS,
    PAIR_TIMER_PROGRAM_ENDS_WITH_YES,
    PAIR_TIMER_GATEWAY_REPLIES,
    PAIR_TIMER_PEER_REPLIES,
    PAIR_TIMER_UPLINK_CHANGES,
    PAIR_TIMER_PERSON_LOOKS,
    PAIR_TIMER_SETTING_CHANGES,
    PAIR_TIMER_FINAL_TEST,
};

/* The replies and requests that a node can receive in this mode. They are passed in the field `status` of an
 * INPUT_PAIR. */
enum pair_input
{
    PAIR_INPUT_NO,
    PAIR_INPUT_YES,
    PAIR_INPUT_GATEWAY,
    PAIR_INPUT_PEER,
    PAIR_INPUT_PERSON,
};

/* A change that precedes the final test, and must leave the pair able to take over. */
enum last_change
{
    LAST_CHANGE_NONE,
    LAST_CHANGE_DRAIN,
    LAST_CHANGE_MEMBER,
    LAST_CHANGE_TIMING,
};

/* The stages of a final test in which the stopped daemon only hangs, and a takeover is forced. */
enum hang
{
    HANG_NONE,
    HANG_BEGUN,
    HANG_TAKEN_OVER,
    HANG_ENDED,
};

static const char *const ARBITERS[] = {"", "program-0", PAIR_GATEWAY_ARBITER, "program-1"};

static struct
{
    struct chance chance;
    /* for each number of takeover terms, the host that got it, plus one */
    uint8_t granted_to[PROGRAMS_N][INDEX_MAX];
    int asked_program[SIM_NODES];
    /* the number of the takeover terms under which the host last took over */
    uint64_t taken_number[SIM_NODES];
    bool has_no_uplink[SIM_NODES];
    int flapping; /* the host that reaches the gateway in turn with the others, or -1 */
    bool is_cut_off[SIM_NODES];
    uint64_t solicited_at[SIM_NODES]; /* when the host last probed the gateway in the final test */

    enum last_change last_change;
    int chosen;             /* the host that the final test will stop */
    uint64_t number_before; /* the takeover terms before the last change, or 0 */
    uint64_t stop_at;       /* when the last change has had all its effects, or 0 until it is applied */
    uint64_t excused_until; /* when the survivor must have recovered from its disturbance, or 0 */

    uint64_t final_since; /* when the final test began, or when it stopped a node */
    uint64_t kept_since;  /* since when has_cluster_survived_stop() has been true, or 0 */
    int victim;           /* the stopped host, or -1 */
    bool is_planned_stop;
    bool has_hung_disk; /* hung_disk.c runs the rest of the final test. */
    enum hang hang;
    uint64_t program_fails_until; /* The arbiter program is out of order when the final test stops a node. */
    enum arbiter_kind kind;
    unsigned held_before; /* the addresses that the surviving host held before the stop */
} state;

static void schedule_pair_timer(enum pair_timer what, int host, uint64_t delay_ns, uint64_t number)
{
    struct timer *timer = world_at(world.now + delay_ns, TIMER_PAIR, host);

    timer->a = what;
    timer->b = number;
    timer->epoch = host >= 0 ? world.nodes[host].epoch : 0;
}

static uint64_t choose_random_pause_ns(uint64_t min_units, uint64_t max_units)
{
    uint64_t unit = world.pace ? MAX(world.unit, 2000 * MS) : world.unit;

    return chance_span(&state.chance, min_units * unit, max_units * unit);
}

const char *pair_get_first_arbiter(void)
{
    return world.pair && !world.clients ? ARBITERS[world.seed % countof(ARBITERS)] : "";
}

void pair_start_mode(void)
{
    memset(&state, 0, sizeof state);
    state.chance = (struct chance){chance_next(&world.slow)};
    state.victim = -1;
    state.flapping = -1;
    for (int host = 0; host < world.n; host++) {
        schedule_pair_timer(PAIR_TIMER_UPLINK_CHANGES, host, choose_random_pause_ns(10, 40), 0);
    }
    schedule_pair_timer(PAIR_TIMER_PERSON_LOOKS, -1, world.unit, 0);
    if (world.seed % countof(ARBITERS) == countof(ARBITERS) - 1) {
        schedule_pair_timer(PAIR_TIMER_SETTING_CHANGES, -1, choose_random_pause_ns(1, 8), 0);
    }
}

/* ---------------------------------------------------------------- Making a simulated node the only voter */

static bool try_takeover_on_node(struct sim_node *node, uint64_t number)
{
    int result = replica_take_over(node->consensus, node->table, number, clock_own(node) / MS);

    if (result < 0) {
        node_stop(node);
    }
    if (result != 0) {
        return false;
    }
    world_note("takes over", node->slot, number, 0);
    world.stats->takeovers++;
    state.taken_number[node->slot] = number;
    return true;
}

static void report_arbiter_result(struct sim_node *node, uint64_t number, bool has_taken_over)
{
    node_result(node, &(struct event){.type = EV_ARBITER, .arbiter = {number, has_taken_over}});
}

void pair_take_over(struct sim_node *node, uint64_t number)
{
    if (try_takeover_on_node(node, number)) {
        report_arbiter_result(node, number, true);
    }
}

/* ---------------------------------------------------------------- Simulated arbiter programs */

static uint64_t choose_arbiter_program_delay(void)
{
    bool is_slow = !world.calm && chance_permille(&state.chance, 100);

    return chance_span(&state.chance, 100 * US, is_slow ? 6 * world.unit : 5 * MS);
}

static bool should_arbiter_program_fail(void)
{
    if (world.now < state.program_fails_until) {
        return true;
    }
    return !world.calm && chance_permille(&state.chance, PROGRAM_FAILURES_PERMILLE);
}

void pair_ask_arbiter(struct sim_node *node)
{
    struct pair_terms terms = replica_find_latest_takeover_terms(node->consensus, node->table);

    if (terms.number == 0 || pair_get_arbiter_kind(&terms) != ARBITER_PROGRAM) {
        report_arbiter_result(node, 0, false);
        return;
    }
    state.asked_program[node->slot] = streq(terms.arbiter, ARBITERS[1]) ? 0 : 1;
    enum pair_timer next =
        should_arbiter_program_fail() ? PAIR_TIMER_PROGRAM_ENDS : PAIR_TIMER_PROGRAM_DECIDES;
    schedule_pair_timer(next, node->slot, choose_arbiter_program_delay(), terms.number);
}

/* Lets an arbiter program grant a takeover to the first node that asks for it. The program decides even if
 * the daemon that started it has exited, and its reply may be lost afterwards. */
static void run_arbiter_program(const struct timer *timer)
{
    int program = state.asked_program[timer->node];

    uint8_t *granted_to = &state.granted_to[program][timer->b % INDEX_MAX];
    if (*granted_to == 0) {
        *granted_to = (uint8_t)(timer->node + 1);
    }
    bool is_granted = *granted_to == timer->node + 1;
    if (timer->epoch == world.nodes[timer->node].epoch) {
        bool says_yes = (is_granted || !RULE(P3_ARBITER)) && !should_arbiter_program_fail();
        schedule_pair_timer(says_yes ? PAIR_TIMER_PROGRAM_ENDS_WITH_YES : PAIR_TIMER_PROGRAM_ENDS,
                            timer->node, choose_arbiter_program_delay(), timer->b);
    }
}

/* ------------------------------------------------------ The simulated gateway, and the hosts' links to it */

void pair_add_gateway(struct link *link)
{
    if (world.pair) {
        link->n_hops = 1;
        link->hops[0] = (struct addr){.family = 4, .bytes = {10, 0, 0, 254}};
    }
}

static bool has_uplink(int host)
{
    if (state.flapping >= 0 && !world.calm && world.now / UPLINK_TURN_NS % 2 == 0) {
        return host == state.flapping;
    }
    return !state.has_no_uplink[host];
}

void pair_solicit(struct sim_node *node, uint64_t peer_id)
{
    int peer = members_host(peer_id);

    if (state.victim >= 0) {
        if (world.now < state.solicited_at[node->slot] + PROBE_ROUND_MIN_NS && RULE(P2_TIMING)) {
            world_violated(VIOLATION_LIVENESS, "%c floods the link with ARP", 'a' + node->slot);
        }
        state.solicited_at[node->slot] = world.now;
    }
    if (!has_uplink(node->slot)) {
        return;
    }
    schedule_pair_timer(PAIR_TIMER_GATEWAY_REPLIES, node->slot, chance_span(&state.chance, 50 * US, 500 * US),
                        0);
    if (peer >= 0 && !world.nodes[peer].is_off && has_uplink(peer)) {
        schedule_pair_timer(PAIR_TIMER_PEER_REPLIES, node->slot, chance_span(&state.chance, 20 * US, 50 * US),
                            0);
        schedule_pair_timer(PAIR_TIMER_PEER_REPLIES, peer, 20 * US, 0); /* The request is a broadcast. */
    }
}

static void set_host_cut_off(int host, bool is_cut_off)
{
    if (state.is_cut_off[host] == is_cut_off || world.calm) {
        return;
    }
    state.is_cut_off[host] = is_cut_off;
    for (int other = 0; other < world.n; other++) {
        if (other != host) {
            net_cut(host, other, CHANNEL_DATAGRAMS | CHANNEL_FRAMES, is_cut_off);
            net_cut(other, host, CHANNEL_DATAGRAMS | CHANNEL_FRAMES, is_cut_off);
        }
    }
}

/* Cuts or restores a host's link to the gateway. A host that loses this link is usually cut off from the
 * other node too. Sometimes the gateway then flaps between the two parts of the network. */
static void toggle_link_to_gateway(int host)
{
    bool loses_uplink = !state.has_no_uplink[host] && !world.calm;

    state.has_no_uplink[host] = loses_uplink;
    world_note("uplink", host, !loses_uplink, 0);
    set_host_cut_off(host, loses_uplink && chance_permille(&state.chance, 800));
    state.flapping = -1;
    if (loses_uplink && streq(pair_get_first_arbiter(), PAIR_GATEWAY_ARBITER) &&
        chance_permille(&state.chance, 300)) {
        state.flapping = host;
    }
    if (!world.calm) {
        schedule_pair_timer(PAIR_TIMER_UPLINK_CHANGES, host,
                            loses_uplink ? choose_random_pause_ns(1, 5) : choose_random_pause_ns(1, 30), 0);
    }
}

/* --------------------------------- A simulated administrator who starts takeovers and changes the arbiter */

/* Takes over on `node` as an administrator would: only if the other host is off and has not taken over
 * itself, and the arbiter is not a program. */
static void take_over_manually_if_peer_is_off(struct sim_node *node)
{
    struct pair_terms terms = replica_find_latest_takeover_terms(node->consensus, node->table);
    int peer = members_host(consensus_get_other_voter(node->consensus));

    if (world.takeovers || terms.number == 0 || peer < 0 || !world.nodes[peer].is_off ||
        state.taken_number[peer] >= terms.number || pair_get_arbiter_kind(&terms) == ARBITER_PROGRAM) {
        return;
    }
    pair_take_over(node, terms.number);
}

static void send_pair_input(int host, enum pair_input what, uint64_t number)
{
    node_input(&world.nodes[host],
               &(struct input){.kind = INPUT_PAIR, .status = (int)what, .request = number});
}

static void trigger_manual_takeover_attempt(void)
{
    if (!world.calm) {
        send_pair_input((int)chance_below(&state.chance, (uint64_t)world.n), PAIR_INPUT_PERSON, 0);
        schedule_pair_timer(PAIR_TIMER_PERSON_LOOKS, -1, chance_span(&state.chance, 1, world.unit), 0);
    }
}

static void change_arbiter_setting(void)
{
    const struct sim_node *leader = oracle_leader();

    if (world.calm) {
        return;
    }
    if (leader != NULL) {
        struct command command = {.type = COMMAND_SETTINGS,
                                  .format = FORMAT_LAST,
                                  .who = "sim",
                                  .settings = leader->table->settings};
        command.settings.timing = (struct timing){0};
        TEXT_COPY(command.settings.arbiter, ARBITERS[chance_below(&state.chance, countof(ARBITERS))]);
        script_send_command(leader, &command, &state.chance);
    }
    schedule_pair_timer(PAIR_TIMER_SETTING_CHANGES, -1, choose_random_pause_ns(1, 8), 0);
}

void pair_handle_input(struct sim_node *node, const struct input *input)
{
    if (node->consensus == NULL) {
        return;
    }
    switch ((enum pair_input)input->status) {
    case PAIR_INPUT_NO:
        report_arbiter_result(node, input->request, false);
        break;
    case PAIR_INPUT_YES:
        report_arbiter_result(node, input->request, try_takeover_on_node(node, input->request));
        break;
    case PAIR_INPUT_GATEWAY:
        node_event(node, &(struct event){.type = EV_PRESENCE, .presence.is_gateway = true});
        break;
    case PAIR_INPUT_PEER:
        node_event(node, &(struct event){.type = EV_PRESENCE});
        break;
    case PAIR_INPUT_PERSON:
        take_over_manually_if_peer_is_off(node);
        break;
    }
}

/* -------------------------------- The final test: stopping one node and checking that the other continues */

static unsigned get_held_addresses(const struct sim_node *node)
{
    unsigned held = 0;

    for (int address = 0; address < ADDRS; address++) {
        if (kernel_holds(node, address)) {
            held |= 1u << address;
        }
    }
    return held;
}

bool pair_begin_final_test(void)
{
    if (!world.pair || world.roster || world.nodes[0].lost || world.nodes[1].lost) {
        return false;
    }
    memset(state.has_no_uplink, 0, sizeof state.has_no_uplink);
    world.slow_kernel = false; /* The time limits of the test do not allow for late additions. */
    state.chosen = (int)chance_below(&state.chance, 2);
    state.last_change = (enum last_change)chance_below(&state.chance, LAST_CHANGE_TIMING + 1);
    if (world.seed % HUNG_DISK_SEEDS == 0 && state.last_change != LAST_CHANGE_TIMING) {
        state.last_change = LAST_CHANGE_NONE; /* After the others, a takeover need not lead back to a pair. */
    }
    state.final_since = world.now;
    schedule_pair_timer(PAIR_TIMER_FINAL_TEST, -1, POLL_NS, 0);
    return true;
}

static bool nodes_agree_on_takeover_terms(void)
{
    uint64_t number = world.nodes[0].table->pair.number;

    for (int host = 0; host < 2; host++) {
        const struct sim_node *node = &world.nodes[host];
        if (!node->alive ||
            replica_find_latest_takeover_terms(node->consensus, node->table).number != number) {
            return false;
        }
    }
    return number != 0 && world.nodes[1].table->pair.number == number;
}

/* Requests the last change, unless the leader has applied it. Returns whether it has. */
static bool request_last_change(const struct sim_node *leader)
{
    const struct table *table = leader->table;
    int slot = members_slot(table, state.chosen);
    struct command command = {.format = FORMAT_LAST, .who = "sim"};
    bool is_applied = true;

    switch (state.last_change) {
    case LAST_CHANGE_NONE:
        break;
    case LAST_CHANGE_DRAIN:
        command.type = COMMAND_DRAIN;
        command.drain.node = (int8_t)slot;
        command.drain.id = table->nodes[slot].id;
        command.drain.on = true;
        is_applied = table->nodes[slot].draining;
        break;
    case LAST_CHANGE_MEMBER:
        command.type = COMMAND_NODE_ADD;
        TEXT_COPY(command.node_add.name, "unstarted");
        command.node_add.at = fsm_endpoint(world.n);
        is_applied = table_node_by_name(table, command.node_add.name) != SLOT_NONE;
        break;
    case LAST_CHANGE_TIMING:
        command.type = COMMAND_SETTINGS;
        command.settings = table->settings;
        command.settings.timing = *timing_find_profile("default");
        command.settings.range = (struct timing_range){0};
        is_applied = table->timing.promise_ms == command.settings.timing.promise_ms;
        break;
    }
    if (!is_applied) {
        script_send_command(leader, &command, &state.chance);
    }
    return is_applied;
}

/* Makes the last change. Returns whether a node can be stopped. */
static bool prepare_stop(void)
{
    const struct sim_node *leader = oracle_leader();

    if (leader == NULL || !nodes_agree_on_takeover_terms()) {
        return false;
    }
    const struct pair_terms *terms = &leader->table->pair;
    if (state.number_before == 0) {
        state.number_before = terms->number;
    }
    /* A program's number may be renewed at any time. */
    if (terms->number != state.number_before && pair_get_arbiter_kind(terms) != ARBITER_PROGRAM) {
        world_violated(VIOLATION_LIVENESS, "the terms were withdrawn without need");
    }
    if (state.last_change == LAST_CHANGE_DRAIN && pair_get_arbiter_kind(terms) == ARBITER_NONE) {
        state.last_change = LAST_CHANGE_NONE; /* The drain would hand the vote over, and so end the pair. */
    }
    if (state.stop_at == 0 && request_last_change(leader)) {
        state.stop_at = world.now + 3ull * leader->table->timing.promise_ms * MS;
    }
    return state.stop_at != 0 && world.now >= state.stop_at;
}

/* Pauses the surviving daemon for longer than its lease, or lets a stranger claim its VIPs once. */
static void disturb_survivor(struct sim_node *survivor)
{
    uint64_t promise =
        core_get_promise_ms(survivor->core, table_node_by_id(survivor->table, survivor->id)) * MS;

    state.excused_until = world.now + promise;
    if (chance_permille(&state.chance, 500)) {
        survivor->stalled_until = world.now + promise + chance_below(&state.chance, PAUSE_MAX_NS);
        state.excused_until = survivor->stalled_until + promise + RESUME_MAX_NS;
        return;
    }
    foreign_forge_claims(survivor->table);
}

static void stop_one_node(void)
{
    state.victim = state.chosen;
    state.is_planned_stop = chance_permille(&state.chance, 300);
    state.final_since = world.now;

    struct sim_node *victim = &world.nodes[state.victim];
    state.kind = pair_get_arbiter_kind(&victim->table->pair);
    state.held_before = get_held_addresses(&world.nodes[1 - state.victim]);
    if (chance_permille(&state.chance, 500)) {
        state.program_fails_until = world.now + PROGRAM_OUTAGE_NS;
    }
    if (world.seed % HUNG_DISK_SEEDS == 0) {
        state.has_hung_disk = true;
        hung_disk_begin(state.victim);
        return;
    }
    victim->lost = true;
    if (world.takeovers && state.kind == ARBITER_NONE && state.last_change != LAST_CHANGE_MEMBER) {
        world_say(state.victim, "hangs");
        victim->stalled_until = UINT64_MAX / 2;
        state.hang = HANG_BEGUN;
        state.excused_until = world.now + victim->table->timing.promise_ms * MS + TAKEOVER_TEST_NS;
        return;
    }
    world_say(state.victim, "%s for good", state.is_planned_stop ? "is stopped" : "loses power");
    if (state.is_planned_stop) {
        node_input(victim, &(struct input){.kind = INPUT_TERM});
    } else {
        node_crash(victim);
        kernel_reboot(victim);
    }
}

/* Returns whether the stopped node has exited, and the remaining node leads and holds every VIP that it can.
 * After a power loss in a pair without an arbiter no takeover is expected, so the result is always true. */
static bool has_cluster_survived_stop(char why[200])
{
    if (state.kind == ARBITER_NONE && !state.is_planned_stop) {
        return true;
    }
    return !world.nodes[state.victim].alive && oracle_held(why);
}

/* Forces a takeover from the hung daemon, and lets that run again once the other node holds the VIPs. */
static void advance_hang(void)
{
    struct sim_node *victim = &world.nodes[state.victim];
    char why[200];

    if (state.hang == HANG_BEGUN) {
        takeovers_force(1 - state.victim, state.victim);
        state.hang = HANG_TAKEN_OVER;
        state.excused_until = world.now + TAKEOVER_TEST_NS;
    } else if (state.hang == HANG_ENDED) {
        world.script_done = true;
    } else if (oracle_held(why)) {
        victim->stalled_until = 0;
        node_wake(victim, world.now);
        state.hang = HANG_ENDED;
        state.excused_until = world.now + RESUME_MAX_NS;
    } else if (world.now - state.excused_until > TERMS_WAIT_MAX_NS) {
        world_violated(VIOLATION_LIVENESS, "a forced takeover does not finish: %s", why);
    }
}

static void poll_node_loss_test(void)
{
    char why[200] = "the node has not ended";

    schedule_pair_timer(PAIR_TIMER_FINAL_TEST, -1, POLL_NS, 0);
    if (state.victim < 0) {
        if (prepare_stop()) {
            stop_one_node();
        } else if (world.now - state.final_since > TERMS_WAIT_MAX_NS) {
            world_violated(VIOLATION_LIVENESS, "the pair has no terms");
        }
        return;
    }
    if (state.has_hung_disk) {
        hung_disk_poll();
        return;
    }
    if (world.now < state.excused_until) {
        return;
    }
    if (state.hang != HANG_NONE) {
        advance_hang();
        return;
    }
    struct sim_node *survivor = &world.nodes[1 - state.victim];
    uint64_t promise =
        core_get_promise_ms(survivor->core, table_node_by_id(survivor->table, survivor->id)) * MS;
    /* The survivor must hold its VIPs without a gap only after a power loss in a pair without an arbiter. An
     * arbiter program may reply after a short lease has ended, and a planned stop may move VIPs. */
    bool must_keep_vips = state.kind == ARBITER_NONE && !state.is_planned_stop;
    if (must_keep_vips && (state.held_before & ~get_held_addresses(survivor)) != 0) {
        world_violated(VIOLATION_LIVENESS, "%c lost a VIP because the other node failed",
                       'a' + survivor->slot);
    } else if (!has_cluster_survived_stop(why)) {
        state.kept_since = 0;
        if (world.now - state.final_since > TERMS_WAIT_MAX_NS + 10 * promise) {
            world_violated(VIOLATION_LIVENESS, "%c does not go on alone: %s", 'a' + survivor->slot, why);
        }
    } else if (state.kept_since == 0) {
        state.kept_since = world.now;
    } else if (world.now - state.kept_since > 6 * promise) {
        if (must_keep_vips && state.excused_until == 0) {
            disturb_survivor(survivor);
        } else {
            world.script_done = true;
        }
    }
}

/* ---------------------------------------------------------------- Dispatching this mode's timers */

static void deliver_input_unless_restarted(const struct timer *timer, enum pair_input what)
{
    if (timer->epoch == world.nodes[timer->node].epoch) {
        send_pair_input(timer->node, what, timer->b);
    }
}

void pair_handle_timer(const struct timer *timer)
{
    switch ((enum pair_timer)timer->a) {
    case PAIR_TIMER_PROGRAM_DECIDES:
        run_arbiter_program(timer);
        break;
    case PAIR_TIMER_PROGRAM_ENDS:
        deliver_input_unless_restarted(timer, PAIR_INPUT_NO);
        break;
    case PAIR_TIMER_PROGRAM_ENDS_WITH_YES:
        deliver_input_unless_restarted(timer, PAIR_INPUT_YES);
        break;
    case PAIR_TIMER_GATEWAY_REPLIES:
        deliver_input_unless_restarted(timer, PAIR_INPUT_GATEWAY);
        break;
    case PAIR_TIMER_PEER_REPLIES:
        deliver_input_unless_restarted(timer, PAIR_INPUT_PEER);
        break;
    case PAIR_TIMER_UPLINK_CHANGES:
        toggle_link_to_gateway(timer->node);
        break;
    case PAIR_TIMER_PERSON_LOOKS:
        trigger_manual_takeover_attempt();
        break;
    case PAIR_TIMER_SETTING_CHANGES:
        change_arbiter_setting();
        break;
    case PAIR_TIMER_FINAL_TEST:
        poll_node_loss_test();
        break;
    }
}
