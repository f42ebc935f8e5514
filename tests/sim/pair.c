/*
 * The mode --pair: two nodes with an arbiter, among the random faults.
 *
 * This file provides the arbiters, each of which keeps its stated assumption: programs that grant each number
 * to one node, a gateway whose hosts receive each other's ARP packets, and a person who takes over only from
 * a host that is off. At the end of a seed it stops one node, and checks what the other one holds.
 */

#include <string.h>

#include "sim.h"

#define POLL_NS (2 * MS)
#define TERMS_WAIT_MAX_NS (20000 * MS)
#define PROGRAMS_N 2
#define PROGRAM_FAILURES_PERMILLE 150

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

/* The `status` of an INPUT_PAIR. */
enum pair_input
{
    PAIR_INPUT_NO,
    PAIR_INPUT_YES,
    PAIR_INPUT_GATEWAY,
    PAIR_INPUT_PEER,
    PAIR_INPUT_PERSON,
};

static const char *const ARBITERS[] = {"", "program-0", PAIR_GATEWAY_ARBITER, "program-1"};

static struct
{
    struct chance chance;
    uint8_t granted_to[PROGRAMS_N][INDEX_MAX]; /* for each number, the host plus one */
    int asked_program[SIM_NODES];
    uint64_t taken_number[SIM_NODES]; /* the last terms under which the host has tried to take over */
    bool has_no_uplink[SIM_NODES];
    bool is_cut_off[SIM_NODES];

    uint64_t final_since; /* when the final test began, or its node was stopped */
    uint64_t kept_since;  /* since when its condition has been true, or 0 */
    int victim;           /* the stopped host, or -1 */
    bool is_planned_stop;
    enum arbiter_kind kind;
    unsigned held_before; /* the addresses that the other host held */
} state;

static void schedule(enum pair_timer what, int host, uint64_t delay_ns, uint64_t number)
{
    struct timer *timer = world_at(world.now + delay_ns, TIMER_PAIR, host);

    timer->a = what;
    timer->b = number;
    timer->epoch = host >= 0 ? world.nodes[host].epoch : 0;
}

static uint64_t choose_pause(uint64_t min_units, uint64_t max_units)
{
    uint64_t unit = world.pace ? MAX(world.unit, 2000 * MS) : world.unit;

    return chance_span(&state.chance, min_units * unit, max_units * unit);
}

const char *pair_get_first_arbiter(void)
{
    return world.pair ? ARBITERS[world.seed % LENGTH(ARBITERS)] : "";
}

void pair_start_mode(void)
{
    memset(&state, 0, sizeof state);
    state.chance = (struct chance){chance_next(&world.slow)};
    state.victim = -1;
    for (int host = 0; host < world.n; host++) {
        schedule(PAIR_TIMER_UPLINK_CHANGES, host, choose_pause(10, 40), 0);
    }
    schedule(PAIR_TIMER_PERSON_LOOKS, -1, world.unit, 0);
    if (world.seed % LENGTH(ARBITERS) == LENGTH(ARBITERS) - 1) {
        schedule(PAIR_TIMER_SETTING_CHANGES, -1, choose_pause(1, 8), 0);
    }
}

/* ---------------------------------------------------------------- Taking over */

static bool take_over(struct sim_node *node, uint64_t number)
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

static void report_result(struct sim_node *node, uint64_t number, bool has_taken_over)
{
    node_result(node, &(struct event){.type = EV_ARBITER, .arbiter = {number, has_taken_over}});
}

void pair_take_over(struct sim_node *node, uint64_t number)
{
    if (take_over(node, number)) {
        report_result(node, number, true);
    }
}

/* ---------------------------------------------------------------- Programs */

static uint64_t choose_program_delay(void)
{
    bool is_slow = !world.calm && chance_permille(&state.chance, 100);

    return chance_span(&state.chance, 100 * US, is_slow ? 6 * world.unit : 5 * MS);
}

static bool does_program_fail(void)
{
    return !world.calm && chance_permille(&state.chance, PROGRAM_FAILURES_PERMILLE);
}

void pair_ask_arbiter(struct sim_node *node)
{
    struct pair_terms terms = replica_find_pair_terms(node->consensus, node->table);

    if (terms.number == 0 || pair_get_arbiter_kind(&terms) != ARBITER_PROGRAM) {
        report_result(node, 0, false);
        return;
    }
    state.asked_program[node->slot] = streq(terms.arbiter, ARBITERS[1]) ? 0 : 1;
    enum pair_timer next = does_program_fail() ? PAIR_TIMER_PROGRAM_ENDS : PAIR_TIMER_PROGRAM_DECIDES;
    schedule(next, node->slot, choose_program_delay(), terms.number);
}

/* A program decides even if the daemon that started it has ended. Its answer may be lost afterwards. */
static void decide(const struct timer *timer)
{
    int program = state.asked_program[timer->node];

    uint8_t *granted_to = &state.granted_to[program][timer->b % INDEX_MAX];
    if (*granted_to == 0) {
        *granted_to = (uint8_t)(timer->node + 1);
    }
    bool is_granted = *granted_to == timer->node + 1;
    if (timer->epoch == world.nodes[timer->node].epoch) {
        bool says_yes = (is_granted || !RULE(P3_ARBITER)) && !does_program_fail();
        schedule(says_yes ? PAIR_TIMER_PROGRAM_ENDS_WITH_YES : PAIR_TIMER_PROGRAM_ENDS, timer->node,
                 choose_program_delay(), timer->b);
    }
}

/* ---------------------------------------------------------------- The gateway */

void pair_add_gateway(struct link *link)
{
    if (world.pair) {
        link->n_hops = 1;
        link->hops[0] = (struct addr){.family = 4, .bytes = {10, 0, 0, 254}};
    }
}

void pair_solicit(struct sim_node *node, uint64_t peer_id)
{
    int peer = members_host(peer_id);

    if (state.has_no_uplink[node->slot]) {
        return;
    }
    schedule(PAIR_TIMER_GATEWAY_REPLIES, node->slot, chance_span(&state.chance, 50 * US, 500 * US), 0);
    if (peer >= 0 && !world.nodes[peer].is_off && !state.has_no_uplink[peer]) {
        schedule(PAIR_TIMER_PEER_REPLIES, node->slot, chance_span(&state.chance, 20 * US, 50 * US), 0);
    }
}

static void set_cut_off(int host, bool is_cut_off)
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

/* A host that loses its uplink usually loses the other node, too. */
static void change_uplink(int host)
{
    bool loses_uplink = !state.has_no_uplink[host] && !world.calm;

    state.has_no_uplink[host] = loses_uplink;
    world_note("uplink", host, !loses_uplink, 0);
    set_cut_off(host, loses_uplink && chance_permille(&state.chance, 800));
    if (!world.calm) {
        schedule(PAIR_TIMER_UPLINK_CHANGES, host, loses_uplink ? choose_pause(1, 5) : choose_pause(1, 30), 0);
    }
}

/* ---------------------------------------------------------------- A person */

/* The person knows that the other host is off, and that it has not taken over itself. */
static void take_over_by_hand(struct sim_node *node)
{
    struct pair_terms terms = replica_find_pair_terms(node->consensus, node->table);
    int peer = members_host(consensus_get_other_voter(node->consensus));

    if (terms.number == 0 || peer < 0 || !world.nodes[peer].is_off ||
        state.taken_number[peer] >= terms.number || pair_get_arbiter_kind(&terms) == ARBITER_PROGRAM) {
        return;
    }
    pair_take_over(node, terms.number);
}

static void send_input(int host, enum pair_input what, uint64_t number)
{
    node_input(&world.nodes[host],
               &(struct input){.kind = INPUT_PAIR, .status = (int)what, .request = number});
}

static void let_person_look(void)
{
    if (!world.calm) {
        send_input((int)chance_below(&state.chance, (uint64_t)world.n), PAIR_INPUT_PERSON, 0);
        schedule(PAIR_TIMER_PERSON_LOOKS, -1, chance_span(&state.chance, 1, world.unit), 0);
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
        TEXT_COPY(command.settings.arbiter, ARBITERS[chance_below(&state.chance, LENGTH(ARBITERS))]);
        script_send_command(leader, &command, &state.chance);
    }
    schedule(PAIR_TIMER_SETTING_CHANGES, -1, choose_pause(1, 8), 0);
}

void pair_handle_input(struct sim_node *node, const struct input *input)
{
    if (node->consensus == NULL) {
        return;
    }
    switch ((enum pair_input)input->status) {
    case PAIR_INPUT_NO:
        report_result(node, input->request, false);
        break;
    case PAIR_INPUT_YES:
        report_result(node, input->request, take_over(node, input->request));
        break;
    case PAIR_INPUT_GATEWAY:
        node_event(node, &(struct event){.type = EV_PRESENCE, .presence.is_gateway = true});
        break;
    case PAIR_INPUT_PEER:
        node_event(node, &(struct event){.type = EV_PRESENCE});
        break;
    case PAIR_INPUT_PERSON:
        take_over_by_hand(node);
        break;
    }
}

/* ---------------------------------------------------------------- The final test */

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
    state.final_since = world.now;
    schedule(PAIR_TIMER_FINAL_TEST, -1, POLL_NS, 0);
    return true;
}

static bool have_both_nodes_the_same_terms(void)
{
    uint64_t number = world.nodes[0].table->pair.number;

    for (int host = 0; host < 2; host++) {
        const struct sim_node *node = &world.nodes[host];
        if (!node->alive || replica_find_pair_terms(node->consensus, node->table).number != number) {
            return false;
        }
    }
    return number != 0 && world.nodes[1].table->pair.number == number;
}

static void stop_one_node(void)
{
    state.victim = (int)chance_below(&state.chance, 2);
    state.is_planned_stop = chance_permille(&state.chance, 300);
    state.final_since = world.now;

    struct sim_node *victim = &world.nodes[state.victim];
    state.kind = pair_get_arbiter_kind(&victim->table->pair);
    state.held_before = get_held_addresses(&world.nodes[1 - state.victim]);
    victim->lost = true;
    world_say(state.victim, "%s for good", state.is_planned_stop ? "is stopped" : "loses power");
    if (state.is_planned_stop) {
        node_input(victim, &(struct input){.kind = INPUT_TERM});
    } else {
        node_crash(victim);
        kernel_reboot(victim);
    }
}

/* Returns whether the remaining node is where it should end: it leads, and holds every VIP that it can. */
static bool has_survived(char why[200])
{
    if (state.kind == ARBITER_NONE && !state.is_planned_stop) {
        return true;
    }
    return !world.nodes[state.victim].alive && oracle_held(why);
}

static void poll_final_test(void)
{
    char why[200] = "the node has not ended";

    schedule(PAIR_TIMER_FINAL_TEST, -1, POLL_NS, 0);
    if (state.victim < 0) {
        if (have_both_nodes_the_same_terms()) {
            stop_one_node();
        } else if (world.now - state.final_since > TERMS_WAIT_MAX_NS) {
            world_violated(VIOLATION_LIVENESS, "the pair has no terms");
        }
        return;
    }
    const struct sim_node *survivor = &world.nodes[1 - state.victim];
    uint64_t promise = survivor->table->timing.promise_ms * MS;
    /* An arbiter program may take longer than a short lease has left, and a stop may move VIPs apart. */
    bool must_keep_vips = state.kind == ARBITER_NONE && !state.is_planned_stop;
    if (must_keep_vips && (state.held_before & ~get_held_addresses(survivor)) != 0) {
        world_violated(VIOLATION_LIVENESS, "%c lost a VIP because the other node failed",
                       'a' + survivor->slot);
    } else if (!has_survived(why)) {
        state.kept_since = 0;
        if (world.now - state.final_since > TERMS_WAIT_MAX_NS + 10 * promise) {
            world_violated(VIOLATION_LIVENESS, "%c does not go on alone: %s", 'a' + survivor->slot, why);
        }
    } else if (state.kept_since == 0) {
        state.kept_since = world.now;
    } else if (world.now - state.kept_since > 6 * promise) {
        world.script_done = true;
    }
}

/* ---------------------------------------------------------------- Timers */

static void deliver(const struct timer *timer, enum pair_input what)
{
    if (timer->epoch == world.nodes[timer->node].epoch) {
        send_input(timer->node, what, timer->b);
    }
}

void pair_handle_timer(const struct timer *timer)
{
    switch ((enum pair_timer)timer->a) {
    case PAIR_TIMER_PROGRAM_DECIDES:
        decide(timer);
        break;
    case PAIR_TIMER_PROGRAM_ENDS:
        deliver(timer, PAIR_INPUT_NO);
        break;
    case PAIR_TIMER_PROGRAM_ENDS_WITH_YES:
        deliver(timer, PAIR_INPUT_YES);
        break;
    case PAIR_TIMER_GATEWAY_REPLIES:
        deliver(timer, PAIR_INPUT_GATEWAY);
        break;
    case PAIR_TIMER_PEER_REPLIES:
        deliver(timer, PAIR_INPUT_PEER);
        break;
    case PAIR_TIMER_UPLINK_CHANGES:
        change_uplink(timer->node);
        break;
    case PAIR_TIMER_PERSON_LOOKS:
        let_person_look();
        break;
    case PAIR_TIMER_SETTING_CHANGES:
        change_arbiter_setting();
        break;
    case PAIR_TIMER_FINAL_TEST:
        poll_final_test();
        break;
    }
}
