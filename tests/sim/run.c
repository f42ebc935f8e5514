/* One seed: a cluster, faults, calm, judgement. */

#include <setjmp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "sim.h"

static const struct timing TIMINGS[] = {
    {20, 80, 125, 3, 150},      /* fast */
    {100, 400, 515, 5, 600},    /* default */
    {500, 2000, 3000, 20, 3000} /* wan */
};

/* That there may be in the end. */
static const struct timing *slowest(void)
{
    return world.pace || world.automatic ? &TIMINGS[2] : &world.timing;
}

/* The longest hold-down of a flapping node is 32 s, and two may follow on each other. A voter that is lost is replaced by a leader
 * that has missed it for 60 s, and that leader may have to replace one whose disk hangs first, which is left alone for ten `suspect`. */
static uint64_t calm_max_ns(void)
{
    return (90000 + 10ull * slowest()->suspect_ms) * MS;
}

#define FORMED (10000 * MS) /* by then a cluster has formed */
#define FAULTY_TIME (60000 * MS) /* with nothing but a faulty voter */

static struct schedule *plan_of_run;

/* ------------------------------------------------------------------ the cluster of a seed */

void run_choose_timing(struct chance *c, struct timing *t)
{
    uint64_t dice = chance_below(c, 10);

    if (dice < 7) {
        *t = TIMINGS[dice < 4 ? 0 : dice < 6 ? 1 : 2];
        return;
    }
    t->interval_ms = (uint32_t)chance_span(c, 5, 60);
    t->suspect_ms = t->interval_ms * (uint32_t)chance_span(c, 2, 6);
    t->promise_ms = t->suspect_ms + t->interval_ms + (uint32_t)chance_below(c, chance_below(c, 2) == 0 ? 50 : 3 * t->suspect_ms);
    t->margin_ms = (uint32_t)chance_span(c, 1, t->promise_ms / 2 - 1 < 20 ? t->promise_ms / 2 - 1 : 20);
    t->election_ms = t->suspect_ms + 1 + (uint32_t)chance_below(c, 300);
}

static void choose_timing(struct chance *c)
{
    world.pace = !world.all_live && !world.scripted && world.seed % 4 == 2; /* for some timings so much loss is too much */
    if (world.automatic) {
        world.timing = TIMINGS[0];
    } else if (world.all_live) {
        (void)chance_below(c, 10);
        world.timing = TIMINGS[world.seed % 2];
    } else if (world.scripted) {
        world.timing = TIMINGS[chance_below(c, 2)];
    } else {
        run_choose_timing(c, &world.timing);
    }
    world.unit = world.timing.suspect_ms * MS;
}

static void choose_nodes(struct chance *c)
{
    static const struct
    {
        int voters, others, witnesses;
    } SHAPES[] = {{3, 0, 0}, {3, 0, 0}, {3, 1, 0}, {3, 0, 1}, {5, 0, 0}, {5, 1, 0}, {5, 0, 1}, {4, 0, 0}, {3, 2, 0},
                  {2, 0, 0}, {1, 1, 0}};
    enum { N_PAIR_SHAPES = 2, FIRST_PAIR_SHAPE = countof(SHAPES) - N_PAIR_SHAPES };
    unsigned members;
    unsigned shape = (unsigned)chance_below(c, world.all_live ? 5 : FIRST_PAIR_SHAPE);
    struct consensus_server servers[SIM_NODES];

    if (world.stalls) {
        shape = 0;
    }
    if (world.pair) {
        shape = FIRST_PAIR_SHAPE + (world.clients ? 0 : shape % N_PAIR_SHAPES);
    }
    members = (unsigned)(SHAPES[shape].voters + SHAPES[shape].others);
    world.roster = chance_below(c, 2) == 0 && !world.all_live && !world.scripted;
    if (world.pair && world.roster) {
        world.roster = chance_below(c, 2) == 0; /* Most pairs keep their members. */
    }
    world.n = (int)members + (world.roster && members < SIM_NODES ? (int)chance_below(c, 2) : 0); /* one that may join */
    for (int i = 0; i < world.n; i++) {
        struct sim_node *node = &world.nodes[i];
        bool voter = i < SHAPES[shape].voters;
        node_open(node, i);
        node->role = voter ? ROLE_VOTER : ROLE_STANDBY;
        node->out = i >= (int)members;
        node->founder_witness = i == SHAPES[shape].voters - 1 && SHAPES[shape].witnesses > 0;
        node->ppm = (int32_t)chance_below(c, 20001) - 10000;
        if (!node->out) {
            members_claim(node, (uint64_t)i + 1);
            servers[i] = (struct consensus_server){
                .id = node->id, .address = node->name, .role = voter ? CONSENSUS_VOTER : CONSENSUS_STANDBY};
        }
    }
    for (int i = 0; i < world.n; i++) {
        uint64_t at = world.now + chance_below(c, world.unit);
        if (!world.nodes[i].out) {
            disk_open(&world.nodes[i].disk, servers, members);
            world_at(at, TIMER_START, i);
        }
        if (world.roster || world.takeovers) {
            world_at(at, TIMER_MEMBER, i);
        }
    }
}

/* ------------------------------------------------------------------ what happens */

static void dispatch(struct timer *timer)
{
    struct sim_node *node = timer->node >= 0 ? &world.nodes[timer->node] : NULL;

    switch (timer->kind) {
    case TIMER_RUN:
        if (timer->a == node->run_ticket) {
            node_turn(node);
        }
        break;
    case TIMER_MESSAGE:
        world_note("message", timer->node, (uint64_t)timer->input.kind, timer->input.len);
        node_input(node, &timer->input);
        break;
    case TIMER_DISK:
        if (node->alive && timer->epoch == node->epoch) {
            disk_timer(node);
        }
        break;
    case TIMER_EXPIRE:
        kernel_expire(node, (int)timer->a, timer->b);
        break;
    case TIMER_FAULT:
        if (!world.calm) {
            faults_begin(&world.schedule->list[timer->a]);
        }
        break;
    case TIMER_FAULT_END:
        faults_end(&world.schedule->list[timer->a - 1], timer->node);
        break;
    case TIMER_SESSION:
        client_timer((int)timer->a);
        break;
    case TIMER_START:
        if (node->alive && (node->leaving || node->stopping)) {
            world_at(world.now + world.unit, TIMER_START, timer->node); /* it is still leaving */
        } else if (!node->alive) {
            node_start(node);
        }
        break;
    case TIMER_MEMBER:
        members_timer(node);
        break;
    case TIMER_PROBER:
        prober_run_probes();
        break;
    case TIMER_READER:
        reader_send_read();
        break;
    case TIMER_RESTART:
        restarts_handle_timer(timer->node);
        break;
    case TIMER_SCRIPT:
        if (world.survival) {
            survival_handle_timer();
        } else if (world.voters) {
            voters_handle_timer();
        } else if (world.stalls) {
            stalls_handle_timer();
        } else if (world.clients) {
            clients_handle_timer();
        } else {
            slow_disks_handle_timer();
        }
        break;
    case TIMER_PAIR:
        pair_handle_timer(timer);
        break;
    case TIMER_TAKEOVER:
        takeovers_handle_timer();
        break;
    case TIMER_KINDS:
        kinds_handle_timer();
        break;
    case TIMER_VERDICTS:
        verdicts_handle_timer();
        break;
    case TIMER_STATELESS:
        stateless_handle_timer();
        break;
    case TIMER_HELLO:
        hello_handle_timer();
        break;
    case TIMER_STRANGER:
        foreign_timer((int)timer->a, timer->b);
        break;
    case TIMER_AMBUSH:
        ambush_deed(timer->node, (unsigned)timer->a, timer->b);
        break;
    case TIMER_AMBUSH_END:
        ambush_over(timer->node, (unsigned)timer->a);
        break;
    }
}

/* ------------------------------------------------------------------ judgement */

struct calm
{
    uint64_t next, held_since, even_since; /* 0 = not now */
    char why[200];
};

/* Whether the run is over. */
static bool judge(struct calm *calm)
{
    if (world.now < calm->next) {
        return false;
    }
    calm->next = world.now + 5 * MS;
    bool held = oracle_held(calm->why);
    if (world.forged_at != 0) {
        return foreign_judged(held, calm->why);
    }
    bool even = held && oracle_even(calm->why);
    if (even && !client_calm()) {
        snprintf(calm->why, sizeof calm->why, "a client waits");
        even = false;
    }
    calm->held_since = !held ? 0 : calm->held_since != 0 ? calm->held_since : world.now;
    calm->even_since = !even ? 0 : calm->even_since != 0 ? calm->even_since : world.now;
    uint64_t quiet = 3 * (slowest()->suspect_ms + slowest()->promise_ms) * MS; /* evening out waits for two promises */
    if (even && world.now - calm->even_since > quiet) {
        return foreign_judged(held, calm->why);
    }
    if (world.now - world.calm_since > calm_max_ns()) {
        world_violated(VIOLATION_LIVENESS, "%.0f s after the last fault: %s", (double)calm_max_ns() / 1e9,
                       calm->why);
    }
    return false;
}

static void worst(uint64_t *worst_ns, uint64_t *worst_seed, uint64_t since)
{
    uint64_t ns = since - world.calm_since;

    if (ns > *worst_ns) {
        *worst_ns = ns;
        *worst_seed = world.seed;
    }
}

static sigjmp_buf aborted;

static void on_abort(int number)
{
    siglongjmp(aborted, number);
}

static void loop(uint64_t calm_at, bool no_calm)
{
    struct timer timer;
    struct calm calm = {.why = ""};
    bool is_judged = false;

    while (world.violation == VIOLATION_NONE && !world.script_done && world_take(&timer)) {
        world.stats->events++;
        if (!world.calm && !takeovers_is_in_progress() && (world.now >= calm_at || faulty_member_became_voter())) {
            if (no_calm) {
                free(timer.input.data);
                return;
            }
            faults_heal();
        }
        dispatch(&timer);
        if (world.calm && !is_judged && judge(&calm)) {
            oracle_end();
            worst(&world.stats->held_ns_worst, &world.stats->held_seed, calm.held_since);
            worst(&world.stats->even_ns_worst, &world.stats->even_seed, calm.even_since);
            is_judged = true;
            if (world.stateless ? !stateless_begin_final_test() : !pair_begin_final_test()) {
                return;
            }
        }
    }
}

static void plan_loss(struct schedule *schedule, const struct options *options)
{
    uint64_t seconds = options->seconds != 0 ? options->seconds : 600;

    schedule->n = 1;
    schedule->list[0] = (struct fault){.kind = FAULT_LOSS, .at = world.now + FORMED, .for_ns = seconds * 1000 * MS, .arg = options->loss * 10};
}

static bool is_any_rule_broken(int first, int last)
{
    for (int rule = first; rule <= last; rule++) {
        if (sim_broken[rule]) {
            return true;
        }
    }
    return false;
}

enum violation run_seed(uint64_t seed, const struct options *options, struct schedule *schedule, bool planned,
                        struct sim_stats *stats)
{
    struct chance c = {seed * 31 + 7};
    uint64_t begun, calm_at;

    world_open(seed, options->luck, options->trace, stats);
    world.maintenance = options->maintenance;
    world.slow_kernel = options->slow_kernel || is_any_rule_broken(SIM_RULE_N7_ADD, SIM_RULE_N7_REPORT);
    world.slow_disks = options->slow_disks;
    world.survival = options->survival;
    world.stalls = options->stalls;
    world.voters = options->voters || is_any_rule_broken(SIM_RULE_L5_ACKS, SIM_RULE_L5_THIRD);
    world.clients = options->clients.is_on;
    world.is_patient = options->is_patient;
    world.automatic = options->automatic || world.stalls || is_any_rule_broken(SIM_RULE_V2_CEILING, SIM_RULE_L7_CEILING);
    world.scripted = world.slow_disks || world.survival || world.stalls || world.voters || world.clients;
    world.script_done = false;
    world.reach = options->reach || world.clients || sim_broken[SIM_RULE_R1];
    world.answers = options->answers || sim_broken[SIM_RULE_READ_ROUND] || sim_broken[SIM_RULE_REPEAT_ONCE] || sim_broken[SIM_RULE_REPEAT_INDEX];
    world.pair = options->pair || is_any_rule_broken(SIM_RULE_P1_CONTINUE, SIM_RULE_PLANNED_STOP);
    world.pair |= is_any_rule_broken(SIM_RULE_T2_LEASE, SIM_RULE_T3_ELECTION); /* They matter when a former only voter returns. */
    world.takeovers = options->takeovers || is_any_rule_broken(SIM_RULE_T1, SIM_RULE_T3_ELECTION) || sim_broken[SIM_RULE_P1_ASK] ||
                      is_any_rule_broken(SIM_RULE_N8, SIM_RULE_N8_REMOVED);
    world.kinds = options->kinds || is_any_rule_broken(SIM_RULE_S4, SIM_RULE_S5);
    world.stateless = options->stateless || world.kinds || world.clients || is_any_rule_broken(SIM_RULE_S1, SIM_RULE_S3);
    world.units = options->units || is_any_rule_broken(SIM_RULE_U1_MOVED, SIM_RULE_U1_ABSENT);
    world.takeovers |= is_any_rule_broken(SIM_RULE_U1_EPOCH, SIM_RULE_U1_ABSENT);
    world.all_live = options->loss != 0;
    begun = world.now;
    choose_timing(&c);
    choose_nodes(&c);
    if (options->faulty) {
        faulty_choose_member();
    }
    plan_of_run = world.schedule = schedule;
    if (world.all_live) {
        plan_loss(schedule, options);
    } else if (world.faulty_votes || world.scripted) {
        schedule->n = 0;
    } else if (!planned) {
        faults_plan(schedule, seed, options->faults, world.n, world.unit);
    }
    calm_at = world.now + (world.faulty_votes ? FAULTY_TIME : 10 * world.unit);
    for (unsigned i = 0; i < schedule->n; i++) {
        if (options->seconds != 0 && schedule->list[i].at > begun + options->seconds * 1000 * MS) {
            schedule->n = i;
            break;
        }
        world_at(schedule->list[i].at, TIMER_FAULT, -1)->a = i;
        calm_at = schedule->list[i].at + (world.all_live ? schedule->list[i].for_ns : 2 * world.unit);
    }
    if (world.scripted) {
        calm_at = UINT64_MAX;
        script_reset_state();
    }
    if (world.survival) {
        survival_start_mode();
    } else if (world.voters) {
        voters_start_mode();
    } else if (world.stalls) {
        stalls_start_mode(options->seconds);
    } else if (world.slow_disks) {
        slow_disks_start_mode();
    } else if (world.clients) {
        clients_start_mode(&options->clients);
    } else {
        client_open();
    }
    if (world.kinds) {
        kinds_start_mode();
    }
    if (options->ports) {
        verdicts_start_mode();
    }
    if (options->restarts) {
        restarts_start_mode();
    }
    if (world.pair && !world.clients) {
        script_reset_state();
        pair_start_mode();
    }
    takeovers_start_mode();
    rivals_start_mode();
    units_start_mode();
    hello_start_mode();
    prober_start_mode();
    reader_start_mode();
    world_say(-1, "seed %llu: %d nodes, interval %u suspect %u promise %u margin %u election %u",
              (unsigned long long)seed, world.n, world.timing.interval_ms, world.timing.suspect_ms,
              world.timing.promise_ms, world.timing.margin_ms, world.timing.election_ms);
    int number = sigsetjmp(aborted, 1);
    if (number == 0) {
        signal(SIGABRT, on_abort);
        signal(SIGILL, on_abort);
        signal(SIGTRAP, on_abort);
        loop(calm_at, options->no_calm || options->faulty || world.all_live);
    } else {
        world_violated(VIOLATION_BUG, "the product aborts (signal %d)", number);
    }
    if (number == 0 && world.violation != VIOLATION_NONE) {
        oracle_tell();
    }
    stats->sim_ns += world.now - begun;
    if (number == 0) {
        world_close();
    } else {
        for (int i = 0; i < world.n; i++) { /* what it was at is in no state to be closed */
            world.nodes[i].alive = false;
            world.nodes[i].consensus = NULL;
        }
        world_close();
    }
    return world.violation;
}
