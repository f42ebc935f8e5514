/*
 * The mode --stalls: with `timing: auto`, three hosts stall regularly, each in its own way. A host may lose
 * its lease at its first stall, and at no later one. At the end the host with the shortest stalls loses
 * power, and its VIP must fail over as if the others had never stalled.
 *
 * Even seeds have `min-lease: patient`, with which not even a first stall of 0.3 s may cost a lease.
 */

#include "sim.h"

#define SECOND (1000 * MS)
#define POLL_NS (2 * MS)
#define FORMING_MAX_NS (60 * SECOND)
/* The first stalls are this far apart, and a lease may be lost for this long after one begins. */
#define SPACING_NS (20 * SECOND)
#define FAILOVER_MAX_NS (250 * MS)
#define PATIENT_FAILOVER_MAX_NS (650 * MS)
#define PATIENT_STALL_MAX_NS (300 * MS)
#define HOSTS_N 3

static const struct
{
    uint64_t length_ns, period_ns;
} STALLS[HOSTS_N] = {{50 * MS, 600 * SECOND}, {300 * MS, 3600 * SECOND}, {1500 * MS, 86400 * SECOND}};

enum stalls_phase
{
    STALLS_FORMING,
    STALLS_STALLING,
    STALLS_FAILING_OVER,
};

static struct stalls_state
{
    struct chance chance;
    enum stalls_phase phase;
    uint64_t phase_at, duration_ns;
    uint64_t first_at[HOSTS_N], next_at[HOSTS_N];
    unsigned lost_vips; /* the addresses of the host that has lost power, as a set */
} state;

void stalls_start_mode(uint64_t seconds)
{
    state = (struct stalls_state){
        .chance = {world.seed * 149 + 5}, .phase_at = world.now, .duration_ns = MAX(seconds, 300) * SECOND};
    world_at(world.now + POLL_NS, TIMER_SCRIPT, -1);
}

bool stalls_are_patient(void)
{
    return world.seed % 2 == 0;
}

static void enter_phase(enum stalls_phase phase)
{
    state.phase = phase;
    state.phase_at = world.now;
}

void stalls_check_lost_lease(int host)
{
    if (state.phase != STALLS_STALLING) {
        return;
    }
    if (stalls_are_patient() && STALLS[host].length_ns <= PATIENT_STALL_MAX_NS) {
        world_violated(VIOLATION_LIVENESS, "%c loses its lease of half a second", 'a' + host);
    }
    if (world.now < state.first_at[host] || world.now >= state.first_at[host] + SPACING_NS) {
        world_violated(VIOLATION_LIVENESS, "%c loses its lease, but not at its first stall", 'a' + host);
    }
}

static void add_vips_then_begin_stalls(void)
{
    const struct sim_node *leader = oracle_leader();

    if (world.now - state.phase_at > FORMING_MAX_NS) {
        world_violated(VIOLATION_LIVENESS, "the cluster does not form");
    }
    if (leader == NULL) {
        return;
    }
    if (leader->table->n_vips < HOSTS_N) {
        script_add_vip(leader, (int)leader->table->n_vips, 0, &state.chance);
        return;
    }
    for (int host = 0; host < HOSTS_N; host++) {
        state.first_at[host] = world.now + ((unsigned)host + 1) * SPACING_NS;
        state.next_at[host] = state.first_at[host];
    }
    enter_phase(STALLS_STALLING);
}

/* Stalls the hosts that are due. Returns when the next one is. */
static uint64_t stall_hosts(void)
{
    uint64_t next_at = state.phase_at + state.duration_ns;

    for (int host = 0; host < HOSTS_N; host++) {
        if (world.now >= state.next_at[host]) {
            world_say(host, "stalls");
            world.nodes[host].stalled_until = world.now + STALLS[host].length_ns;
            /* In a short run, every host still stalls several times. The stalls never coincide. */
            uint64_t period_ns =
                state.duration_ns > STALLS[host].period_ns ? STALLS[host].period_ns : 5 * SPACING_NS;
            uint64_t n_periods = (world.now - state.first_at[host]) / period_ns + 1;
            state.next_at[host] =
                state.first_at[host] + n_periods * period_ns + chance_below(&state.chance, SECOND);
        }
        next_at = MIN(next_at, state.next_at[host]);
    }
    return next_at;
}

static void cut_power_of_first_host(void)
{
    for (int address = 0; address < HOSTS_N; address++) {
        if (script_find_holder(address) == 0) {
            state.lost_vips |= 1u << address;
        }
    }
    if (state.lost_vips == 0) {
        world_violated(VIOLATION_LIVENESS, "a holds no VIP");
    }
    node_crash(&world.nodes[0]);
    kernel_reboot(&world.nodes[0]);
    enter_phase(STALLS_FAILING_OVER);
}

static void check_failover(void)
{
    FOR_BITS(address, state.lost_vips) {
        if (script_find_holder(address) >= 0) {
            continue;
        }
        if (world.now - state.phase_at > (stalls_are_patient() ? PATIENT_FAILOVER_MAX_NS : FAILOVER_MAX_NS)) {
            world_violated(VIOLATION_LIVENESS, "the stalls of other hosts delay the failover of a");
        }
        return;
    }
    world.script_done = true;
}

void stalls_handle_timer(void)
{
    uint64_t next_at = world.now + POLL_NS;

    switch (state.phase) {
    case STALLS_FORMING:
        add_vips_then_begin_stalls();
        break;
    case STALLS_STALLING:
        if (world.now < state.phase_at + state.duration_ns) {
            next_at = stall_hosts();
        } else {
            cut_power_of_first_host();
        }
        break;
    case STALLS_FAILING_OVER:
        check_failover();
        break;
    }
    world_at(next_at, TIMER_SCRIPT, -1);
}
