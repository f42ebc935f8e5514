/*
 * A final test of the mode --pair: one node's disk hangs (rule P6).
 *
 * If the other node can hold all VIPs, it must take them over. Otherwise the node must keep its VIPs. The
 * disk then recovers, and the two nodes must be a pair again. In half of the seeds, the disk recovers at
 * about the time of the resignation instead, and the daemon may be restarted then.
 */

#include "sim.h"
#include "table/timing.h"

#define SECOND (1000 * MS)
#define RESIGNATION_NS (20 * SECOND) /* the earliest time for it */
#define TAKEOVER_MAX_NS (45 * SECOND)
#define RECOVERY_MAX_NS (30 * SECOND)

static struct hung_disk_state
{
    struct chance chance;
    int host;
    bool expects_takeover;
    bool has_resigned;   /* The host's running process has resigned. */
    uint64_t number;     /* the pair's terms at the beginning */
    uint64_t since;      /* when the disk began to hang, or when it recovered */
    uint64_t recover_at; /* when it recovers early, or UINT64_MAX */
} state;

static bool can_other_node_hold_all_vips(const struct table *table, int host)
{
    FOR_USED_VIPS(slot, vip, table) {
        if (vip->owner == members_slot(table, host) &&
            !table_may_own(table, members_slot(table, 1 - host), vip)) {
            return false;
        }
    }
    return true;
}

void hung_disk_begin(int host)
{
    struct sim_node *node = &world.nodes[host];

    state = (struct hung_disk_state){
        .chance = {chance_next(&world.slow)},
        .host = host,
        .expects_takeover = can_other_node_hold_all_vips(node->table, host),
        .number = node->table->pair.number,
        .since = world.now,
        .recover_at = UINT64_MAX,
    };
    if (chance_permille(&state.chance, 500)) {
        uint64_t span_ns = 2ull * timing_get_longest_promise_ms(node->table) * MS;
        state.recover_at = world.now + RESIGNATION_NS + chance_below(&state.chance, span_ns);
    }
    world_say(host, "its disk hangs");
    node->disk_hangs = true;
}

void hung_disk_record_resignation(void)
{
    state.has_resigned = true;
}

static void recover_disk(struct sim_node *node)
{
    world_say(node->slot, "its disk recovers");
    node->disk_hangs = false;
    node->lost = false;
    state.since = world.now;
    if (chance_permille(&state.chance, 500)) {
        state.has_resigned = false;
        node_crash(node);
        faults_restart(node, 0);
    } else if (node->job_due) {
        world_at(world.now, TIMER_DISK, node->slot)->epoch = node->epoch;
    }
}

/* The simulated daemons make no test writes, so the disk needs an entry to hang in. */
static void request_entry(void)
{
    const struct sim_node *leader = oracle_leader();

    if (leader != NULL) {
        struct command command = {.type = COMMAND_VOTING, .who = "sim", .voting = leader->table->voting};
        command.voting.replace_ms++;
        script_send_command(leader, &command, &state.chance);
    }
}

static void watch_hanging_disk(struct sim_node *node)
{
    char why[200] = "it is not the only voter";
    const struct table *table = world.nodes[1 - state.host].table;
    bool has_taken_over = table->takeover.number >= state.number;

    node->lost = has_taken_over; /* The VIPs need then be held only if the other node can hold them. */
    if (node->jobs_n == 0) {
        request_entry();
    }
    if (has_taken_over && !state.expects_takeover) {
        world_violated(VIOLATION_LIVENESS, "a takeover costs a VIP its only place");
    } else if (world.now >= state.recover_at || (has_taken_over && oracle_held(why))) {
        recover_disk(node);
    } else if (world.now - state.since > TAKEOVER_MAX_NS) {
        if (state.expects_takeover) {
            world_violated(VIOLATION_LIVENESS, "%c does not leave the hanging disk behind: %s",
                           'a' + 1 - state.host, why);
        }
        recover_disk(node);
    }
}

static bool is_pair_again(char why[200])
{
    for (int host = 0; host < 2; host++) {
        const struct sim_node *node = &world.nodes[host];
        if (!node->alive || node->table->pair.number == 0 || !core_is_leased(node->core, clock_own(node)) ||
            (state.has_resigned && node->table->pair.number == state.number)) {
            return false;
        }
    }
    return oracle_held(why);
}

void hung_disk_poll(void)
{
    char why[200] = "a node lacks its lease or its rights under the terms";
    struct sim_node *node = &world.nodes[state.host];

    if (node->disk_hangs) {
        watch_hanging_disk(node);
    } else if (is_pair_again(why)) {
        world.script_done = true;
    } else if (world.now - state.since > RECOVERY_MAX_NS) {
        world_violated(VIOLATION_LIVENESS, "the pair does not recover with its disk: %s", why);
    }
}
