/* sim: runs seeds, and shortens the schedule of one that fails. */

#include <getopt.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "blows.h"
#include "sim.h"

static const struct
{
    const char *name, *what;
} RULES[SIM_RULES_N] = {
#define SIM_RULE_TEXT(label, text) [SIM_RULE_##label] = {#label, text},
    SIM_RULES(SIM_RULE_TEXT)
#undef SIM_RULE_TEXT
};

static const char *USAGE =
    "usage: sim [--seeds A..B] [--faults N] [--seconds S] [--break RULE[,RULE...]] [--want safety|foreign|liveness|any]\n"
    "       sim --break RULE[,RULE...] --want KIND [--like SEED | --choose] [--seeds A..B]\n"
    "       sim --trace SEED [--faults N] [--break RULE]     prints everything that happens\n"
    "       sim --loss PERCENT [--seconds S] [--seeds A..B]  no other fault, and nobody may be fenced\n"
    "       sim --twice SEED                                 runs a seed twice and compares\n"
    "       sim --rules                                      the rules that can be broken\n"
    "\n"
    "  --seeds A..B       the seeds to run (1..100)\n"
    "  --faults N         planned faults of a seed (200, at most 4096)\n"
    "  --seconds S        faults stop after S simulated seconds of a seed, at the latest\n"
    "  --break RULE       the rule is not kept\n"
    "  --maintenance      somebody maintains the nodes, one after the other, all the while\n"
    "  --slow-kernel      some additions of addresses come late, and so does the packet fence\n"
    "  --slow-disks       syncs take up to 5 s; one event at a time, and each recovery has a bound\n"
    "  --survival         lasting faults, then the loss of a node that the leader says is survived\n"
    "  --voters           the voters change, and no node without a fault may lose its lease\n"
    "  --auto             the timing is auto, so each node requests its lease; goes with the other modes\n"
    "  --patient          as --auto, with min-lease=patient\n"
    "  --stalls           hosts stall regularly for --seconds; only a host's first stall may cost its lease\n"
    "  --restarts         nodes announce restarts all the while, and get longer leases\n"
    "  --pair             two nodes with an arbiter, which take over from each other\n"
    "  --stateless        some VIPs are stateless, and must be served without a quorum in the end\n"
    "  --ports            nodes report random verdicts on the ports of VIPs\n"
    "  --kinds            as --stateless, and VIPs change their kind while hosts are cut off\n"
    "  --clients          one blow at a time; clients with ARP caches judge the stateless VIPs; goes with --pair\n"
    "  --arp-limit        as --clients, and the switch drops ARP above 15 frames a second\n"
    "  --failing-servers  as --clients, and the VIPs require a check that some blows make fail\n"
    "  --many-vips        as --clients, with 100 VIPs\n"
    "  --fast-failover    as --clients --auto, and a power loss may cost 80 ms, and a stall nothing\n"
    "  --blows NAME,...   as --clients, with only these blows (blows.c)\n"
    "  --takeovers        hosts are switched off, and an administrator takes over on another one\n"
    "  --reach            nodes ask each other's VIPs, on a network that fails in parts\n"
    "  --answers          clients read, too; what all are told has to be one history\n"
    "  --units            VIPs have units, and none may continue after another node has run it\n"
    "  --faulty           one member tells wrong things; a seed ends with its faults\n"
    "  --keep-going       go on after a seed that fails, and do not shorten its schedule\n"
    "  --want KIND        succeed when a violation of that kind is found, fail when none is; others are passed over\n"
    "  --like SEED        the cluster and faults of this seed are tried first, with one luck after the other\n"
    "  --choose           finds a seed for --like: one that shows the violation often, whatever the luck\n"
    "  --luck N           other luck for all seeds: other times, losses and clients (0)\n";

#define LIKE_MAX 60           /* runs like a seed */
#define CHOOSE_OF 10          /* runs that judge a seed for --like ... */
#define CHOOSE_GOOD 2         /* ... and so many of them that show the violation are enough */
#define CHOOSE_EVENTS 8000000 /* which take seconds: a seed that takes longer is judged by three runs */

static struct schedule schedule, shorter;

static double cpu_seconds(void)
{
    struct timespec ts;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &ts);
    return (double)ts.tv_sec + (double)ts.tv_nsec / 1e9;
}

static const char *violation_text(enum violation violation)
{
    static const char *const TEXTS[] = {"none", "SAFETY", "FOREIGN", "LIVENESS", "BUG"};

    return TEXTS[violation];
}

/* ------------------------------------------------------------------ a shorter schedule */

static bool still_fails(uint64_t seed, const struct options *options, enum violation kind)
{
    struct sim_stats stats = {0};

    return run_seed(seed, options, &shorter, true, &stats) == kind;
}

/* Leaves out as many faults as it can, in halves, quarters, ..., one by one, while the same kind of violation comes. */
static void shorten(uint64_t seed, const struct options *options, enum violation kind)
{
    unsigned runs = 0;

    for (unsigned size = schedule.n / 2; size > 0 && runs < 400; size /= 2) {
        for (unsigned at = 0; at < schedule.n && runs < 400;) {
            unsigned n = at + size < schedule.n ? size : schedule.n - at;
            shorter = schedule;
            memmove(&shorter.list[at], &shorter.list[at + n], (shorter.n - at - n) * sizeof shorter.list[0]);
            shorter.n -= n;
            runs++;
            if (still_fails(seed, options, kind)) {
                schedule = shorter;
            } else {
                at += n;
            }
        }
    }
}

static void report_violation(uint64_t seed, const struct options *options, enum violation kind, bool shortened)
{
    struct sim_stats stats = {0};

    printf("seed %llu, luck %llu: %s: %s\n", (unsigned long long)seed, (unsigned long long)options->luck,
           violation_text(kind), world.what);
    printf("  at %.4f s, hash %016llx, %u faults planned\n", (double)world.now / 1e9, (unsigned long long)world.hash,
           schedule.n);
    if (!shortened) {
        return;
    }
    (void)fflush(stdout); /* The shortening can outlast a test's time limit. */
    shorten(seed, options, kind);
    shorter = schedule;
    (void)run_seed(seed, options, &shorter, true, &stats);
    printf("  with %u faults: %s, at %.4f s\n", schedule.n, world.what, (double)world.now / 1e9);
    for (unsigned i = 0; i < schedule.n; i++) {
        if (schedule.list[i].at <= world.now) {
            printf("    ");
            faults_print(stdout, &schedule.list[i]);
        }
    }
}

/* ------------------------------------------------------------------ runs */

static void print_stats(const struct sim_stats *s, double cpu, uint64_t seeds)
{
    printf("seeds %llu, faults %llu, simulated %.0f s, %.0f s of them a second, cpu %.1f s\n", (unsigned long long)seeds,
           (unsigned long long)s->fault_total, (double)s->sim_ns / 1e9, (double)s->sim_ns / 1e9 / cpu, cpu);
    printf("faults:");
    for (int i = 0; i < FAULT_KINDS_N; i++) {
        printf(" %s %llu", FAULT_NAMES[i], (unsigned long long)s->faults[i]);
    }
    printf("; in the middle of a step or write %llu, ambushes sprung %llu\n", (unsigned long long)s->armed_hits,
           (unsigned long long)s->sprung);
    printf("messages %llu, lost %llu, repeated %llu, very late %llu, overflowed %llu\n",
           (unsigned long long)s->messages.sent, (unsigned long long)s->messages.lost,
           (unsigned long long)s->messages.repeated, (unsigned long long)s->messages.late,
           (unsigned long long)s->messages.overflowed);
    printf("steps of the core %llu, turns %llu, events %llu, starts %llu, snapshots %llu\n", (unsigned long long)s->steps,
           (unsigned long long)s->turns, (unsigned long long)s->events, (unsigned long long)s->restarts,
           (unsigned long long)s->snapshots);
    printf("members joined %llu, left %llu, changes of voters %llu, snapshots taken from a leader %llu\n",
           (unsigned long long)s->joined, (unsigned long long)s->removed, (unsigned long long)s->voter_changes,
           (unsigned long long)s->installed);
    printf("leaders %llu, fences %llu, clears %llu, admits %llu, moves %llu, announcements %llu\n",
           (unsigned long long)s->elections, (unsigned long long)s->fences, (unsigned long long)s->clears,
           (unsigned long long)s->admits, (unsigned long long)s->moves, (unsigned long long)s->announcements);
    if (s->turns_seen > 0) {
        printf("maintenance: %llu entries in a node's turn, %llu went to their end after the faults\n",
               (unsigned long long)s->turns_seen, (unsigned long long)s->maintained);
    }
    if (s->takeovers > 0) {
        printf("takeovers %ju, competing %ju, yields %ju, stops for good %ju, repairs %ju, returns with two holders outside the assumptions %ju\n",
               s->takeovers, s->competing, s->yields, s->stops, s->repairs, s->excused);
    }
    if (s->suspended > 0) {
        printf("units suspended %ju, continued %ju\n", s->suspended, s->continued);
    }
    if (s->reads > 0) {
        printf("readings answered %llu\n", (unsigned long long)s->reads);
    }
    if (s->unreached > 0) {
        printf("not reached, and elsewhere from then on: %llu\n", (unsigned long long)s->unreached);
    }
    printf("changes acknowledged %llu, refused %llu, given up %llu\n", (unsigned long long)s->changes,
           (unsigned long long)s->changes_refused, (unsigned long long)s->changes_lost);
    printf("after the last fault: all held within %.2f s (seed %llu), spread even within %.2f s (seed %llu)\n",
           (double)s->held_ns_worst / 1e9, (unsigned long long)s->held_seed, (double)s->even_ns_worst / 1e9,
           (unsigned long long)s->even_seed);
}

static int break_rules(char *list)
{
    for (char *name = strtok(list, ","); name != NULL; name = strtok(NULL, ",")) {
        int i = 0;
        while (i < SIM_RULES_N && strcmp(RULES[i].name, name) != 0) {
            i++;
        }
        if (i == SIM_RULES_N) {
            fprintf(stderr, "sim: no such rule: %s\n", name);
            return -1;
        }
        sim_broken[i] = true;
    }
    return 0;
}

static int run_twice(uint64_t seed, const struct options *options)
{
    struct sim_stats stats = {0};
    uint64_t hashes[2];

    for (int i = 0; i < 2; i++) {
        (void)run_seed(seed, options, &schedule, false, &stats);
        hashes[i] = world.hash;
    }
    printf("seed %llu: %016llx and %016llx\n", (unsigned long long)seed, (unsigned long long)hashes[0],
           (unsigned long long)hashes[1]);
    return hashes[0] != hashes[1];
}

static bool is_wanted(enum violation violation, const char *want)
{
    return strcmp(want, "any") == 0 || strcasecmp(want, violation_text(violation)) == 0;
}

static bool shows(uint64_t seed, uint64_t luck, const struct options *options, const char *want,
                  struct sim_stats *stats)
{
    struct options other = *options;

    other.luck = luck;
    enum violation violation = run_seed(seed, &other, &schedule, false, stats);
    return violation != VIOLATION_NONE && is_wanted(violation, want);
}

/* What a seed does changes with every change of the core; that its cluster and faults are fruitful changes seldom. */
static bool found_like(uint64_t seed, const struct options *options, const char *want)
{
    struct sim_stats stats = {0};

    for (uint64_t luck = options->luck; luck < options->luck + LIKE_MAX; luck++) {
        if (shows(seed, luck, options, want, &stats)) {
            printf("seed %llu luck %llu: %s\n", (unsigned long long)seed, (unsigned long long)luck, world.what);
            return true;
        }
    }
    printf("stale:");
    for (int i = 0; i < SIM_RULES_N; i++) {
        if (sim_broken[i]) {
            printf(" %s", RULES[i].name);
        }
    }
    printf(": not noticed in %d runs like seed %llu, so others are searched: see tests/sim/choose\n", LIKE_MAX,
           (unsigned long long)seed);
    fflush(stdout);
    return false;
}

/* Seeds are judged by other runs than the one that they were found by. */
static int choose(uint64_t from, uint64_t to, const struct options *options, const char *want)
{
    unsigned best = 0;
    uint64_t chosen = 0;

    for (uint64_t seed = from; seed <= to && best < CHOOSE_GOOD; seed++) {
        struct sim_stats stats = {0};
        unsigned n = 0;
        if (!shows(seed, 0, options, want, &stats)) {
            continue;
        }
        for (uint64_t luck = 1; luck <= CHOOSE_OF && (luck <= 3 || stats.events < CHOOSE_EVENTS); luck++) {
            n += shows(seed, luck, options, want, &stats);
        }
        fprintf(stderr, "seed %llu: %u of %d, %llu events\n", (unsigned long long)seed, n, CHOOSE_OF,
                (unsigned long long)stats.events);
        if (chosen == 0 || n > best) {
            best = n;
            chosen = seed;
        }
    }
    if (chosen != 0) {
        printf("seed %llu luck 0: %u of %d others show it, too\n", (unsigned long long)chosen, best, CHOOSE_OF);
    }
    return chosen == 0;
}

static int run_seeds(uint64_t from, uint64_t to, const struct options *options, const char *want, bool brief,
                     bool keeps_going)
{
    struct sim_stats stats = {0};
    uint64_t hash = 0;
    double begun = cpu_seconds();
    unsigned n_failed = 0;

    for (uint64_t seed = from; seed <= to; seed++) {
        enum violation violation = run_seed(seed, options, &schedule, false, &stats);
        hash = hash * 31 + world.hash;
        if (violation == VIOLATION_NONE || (want != NULL && !is_wanted(violation, want))) {
            continue;
        }
        if (want != NULL) {
            printf("found after %llu seeds (seed %llu): %s: %s\n", (unsigned long long)(seed - from + 1),
                   (unsigned long long)seed, violation_text(violation), world.what);
            return 0;
        }
        report_violation(seed, options, violation, !brief && !keeps_going && !world.clients);
        if (!keeps_going) {
            return 1;
        }
        n_failed++;
    }
    print_stats(&stats, cpu_seconds() - begun, to - from + 1);
    clients_print_outages();
    printf("hash %016llx\n", (unsigned long long)hash);
    if (keeps_going) {
        printf("failed seeds %u\n", n_failed);
    }
    return want != NULL || n_failed > 0;
}

int main(int argc, char **argv)
{
    static const struct option OPTIONS[] = {
        {"seeds", required_argument, NULL, 's'},   {"faults", required_argument, NULL, 'f'},
        {"seconds", required_argument, NULL, 'S'}, {"break", required_argument, NULL, 'b'},
        {"trace", required_argument, NULL, 't'},   {"twice", required_argument, NULL, '2'},
        {"rules", no_argument, NULL, 'r'},         {"want", required_argument, NULL, 'w'},
        {"reach", no_argument, NULL, 'R'},         {"answers", no_argument, NULL, 'A'},
        {"maintenance", no_argument, NULL, 'm'},   {"brief", no_argument, NULL, 'q'},
        {"luck", required_argument, NULL, 'l'},    {"like", required_argument, NULL, 'L'},
        {"choose", no_argument, NULL, 'c'},        {"help", no_argument, NULL, 'h'},
        {"slow-kernel", no_argument, NULL, 'k'},   {"slow-disks", no_argument, NULL, 'D'},
        {"loss", required_argument, NULL, 'P'},    {"faulty", no_argument, NULL, 'F'},
        {"survival", no_argument, NULL, 'V'},      {"restarts", no_argument, NULL, 'U'},
        {"pair", no_argument, NULL, 'p'},          {"ports", no_argument, NULL, 'o'},
        {"takeovers", no_argument, NULL, 'O'},     {"stateless", no_argument, NULL, 'Z'},
        {"patient", no_argument, NULL, '~'},       {"units", no_argument, NULL, 'u'},
        {"auto", no_argument, NULL, 'a'},          {"stalls", no_argument, NULL, 'T'},
        {"voters", no_argument, NULL, 'v'},        {"kinds", no_argument, NULL, 'K'},
        {"clients", no_argument, NULL, 'C'},       {"arp-limit", no_argument, NULL, 'I'},
        {"many-vips", no_argument, NULL, 'M'},     {"failing-servers", no_argument, NULL, 'E'},
        {"blows", required_argument, NULL, 'B'},   {"fast-failover", no_argument, NULL, 'Q'},
        {"keep-going", no_argument, NULL, 'g'},    {NULL, 0, NULL, 0},
    };
    struct options options = {.faults = 200};
    uint64_t from = 1, to = 100, trace = 0, twice = 0, like = 0;
    bool brief = false, chooses = false, keeps_going = false;
    char *dots;
    const char *want = NULL;

    for (int option; (option = getopt_long(argc, argv, "h", OPTIONS, NULL)) != -1;) {
        switch (option) {
        case 's':
            from = to = strtoull(optarg, &dots, 10);
            if (strncmp(dots, "..", 2) == 0) {
                to = strtoull(dots + 2, NULL, 10);
            }
            break;
        case 'f':
            options.faults = (unsigned)strtoul(optarg, NULL, 10);
            break;
        case 'S':
            options.seconds = strtoull(optarg, NULL, 10);
            break;
        case 'b':
            if (break_rules(optarg) < 0) {
                return 2;
            }
            break;
        case 't':
            trace = strtoull(optarg, NULL, 10);
            break;
        case '2':
            twice = strtoull(optarg, NULL, 10);
            break;
        case 'w':
            want = optarg;
            break;
        case 'l':
            options.luck = strtoull(optarg, NULL, 10);
            break;
        case 'L':
            like = strtoull(optarg, NULL, 10);
            break;
        case 'c':
            chooses = true;
            break;
        case 'P':
            options.loss = (unsigned)strtoul(optarg, NULL, 10);
            break;
        case 'm':
            options.maintenance = true;
            break;
        case 'k':
            options.slow_kernel = true;
            break;
        case 'D':
            options.slow_disks = true;
            break;
        case 'V':
            options.survival = true;
            break;
        case 'v':
            options.voters = true;
            break;
        case 'a':
            options.automatic = true;
            break;
        case 'T':
            options.stalls = true;
            break;
        case 'U':
            options.restarts = true;
            break;
        case 'p':
            options.pair = true;
            break;
        case 'o':
            options.ports = true;
            break;
        case 'K':
            options.kinds = true;
            break;
        case 'Z':
            options.stateless = true;
            break;
        case 'C':
            options.clients.is_on = true;
            break;
        case 'I':
            options.clients.is_on = options.clients.limits_arp = true;
            break;
        case 'M':
            options.clients.is_on = options.clients.has_many_vips = true;
            break;
        case 'E':
            options.clients.is_on = options.clients.fails_servers = true;
            break;
        case 'Q':
            options.clients.is_on = options.clients.fails_over_fast = options.automatic = true;
            break;
        case 'B':
            options.clients.is_on = true;
            if (!blows_parse_names(optarg, &options.clients.blows)) {
                return 2;
            }
            break;
        case 'O':
            options.takeovers = true;
            break;
        case 'R':
            options.reach = true;
            break;
        case '~':
            options.is_patient = options.automatic = true;
            break;
        case 'u':
            options.units = true;
            break;
        case 'A':
            options.answers = true;
            break;
        case 'F':
            options.faulty = true;
            break;
        case 'g':
            keeps_going = true;
            break;
        case 'q':
            brief = true;
            break;
        case 'r':
            for (int i = 0; i < SIM_RULES_N; i++) {
                printf("%-12s %s\n", RULES[i].name, RULES[i].what);
            }
            return 0;
        case 'h':
            printf("%s", USAGE);
            return 0;
        default:
            fprintf(stderr, "%s", USAGE);
            return 2;
        }
    }
    if (!modes_validate(&options)) {
        return 2;
    }
    if (trace != 0) {
        struct sim_stats stats = {0};
        options.trace = true;
        return run_seed(trace, &options, &schedule, false, &stats) != VIOLATION_NONE;
    }
    if (want == NULL && (like != 0 || chooses)) {
        fprintf(stderr, "sim: --like and --choose go with --want\n");
        return 2;
    }
    /* With a rule broken the calm may last until it is given up, and take ten times as long as the faults. */
    options.no_calm = want != NULL && (is_wanted(VIOLATION_SAFETY, want) || is_wanted(VIOLATION_FOREIGN, want)) &&
                      !is_wanted(VIOLATION_LIVENESS, want);
    options.no_calm &= !sim_broken[SIM_RULE_P1_ASK]; /* That rule matters in a pair's final test. */
    if (chooses) {
        return choose(from, to, &options, want);
    }
    if (like != 0 && found_like(like, &options, want)) {
        return 0;
    }
    return twice != 0 ? run_twice(twice, &options) : run_seeds(from, to, &options, want, brief, keeps_going);
}
