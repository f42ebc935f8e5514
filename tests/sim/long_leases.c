/*
 * The mode --long-leases: so many voters are cut off that one more failure would end the majority, and the
 * remaining voters that run vipd 0.9 (release_0_9.c) therefore get leases that last much longer.
 *
 * When the absent voters return, a voter that owns VIPs is often cut off in the same moment. The others then
 * have a majority again, and must wait until the long lease that they promised to that node has ended.
 */

#include "sim.h"

#define LEASE_PROMISES 12 /* the length of a long lease, as a multiple of the timing's promise_ms */

enum long_lease_timer
{
    LONG_LEASE_TIMER_LEAVE,
    LONG_LEASE_TIMER_RETURN,
    LONG_LEASE_TIMER_RECONNECT,
};

static struct
{
    struct chance chance;
    unsigned absent; /* the set of hosts that are cut off for long */
} state;

uint32_t long_leases_get_setting_ms(void)
{
    return world.long_leases ? MIN(LEASE_PROMISES * world.timing.promise_ms, 10000u) : 0;
}

/* Schedules a timer after a random time, which is given in quarters of a long lease. */
static void schedule_long_lease_timer(enum long_lease_timer what, int host, uint64_t min_quarters,
                                      uint64_t max_quarters)
{
    uint64_t quarter_ns = long_leases_get_setting_ms() * MS / 4;
    uint64_t delay_ns = chance_span(&state.chance, min_quarters * quarter_ns, max_quarters * quarter_ns);

    world_at(world.now + delay_ns, TIMER_LONG_LEASE, host)->a = what;
}

void long_leases_start_mode(void)
{
    state.chance = (struct chance){chance_next(&world.slow)};
    state.absent = 0;
    schedule_long_lease_timer(LONG_LEASE_TIMER_LEAVE, -1, 2, 8);
}

static void set_host_cut_off(int host, bool is_cut_off)
{
    world_note("cut off", host, is_cut_off, 0);
    for (int other = 0; other < world.n; other++) {
        if (other != host) {
            net_cut(host, other, CHANNEL_DATAGRAMS | CHANNEL_FRAMES, is_cut_off);
            net_cut(other, host, CHANNEL_DATAGRAMS | CHANNEL_FRAMES, is_cut_off);
        }
    }
}

/* Picks a random host. Returns it if it is a voter and not in state.absent, and otherwise returns -1. */
static int choose_connected_voter(const struct table *table)
{
    int host = (int)chance_below(&state.chance, (uint64_t)world.n);
    int slot = members_slot(table, host);

    return slot != SLOT_NONE && has_bit(table->voters, slot) && !has_bit(state.absent, host) ? host : -1;
}

static void cut_off_voters_not_needed_for_quorum(void)
{
    const struct sim_node *leader = oracle_leader();

    schedule_long_lease_timer(LONG_LEASE_TIMER_RETURN, -1, 2, 8);
    if (leader == NULL) {
        return;
    }
    int n_spare = __builtin_popcountll(leader->table->voters) - majority_of(leader->table->voters);
    for (int attempt = 0; attempt < 4 * world.n && __builtin_popcount(state.absent) < n_spare; attempt++) {
        int host = choose_connected_voter(leader->table);
        if (host >= 0) {
            state.absent |= 1u << host;
            set_host_cut_off(host, true);
        }
    }
}

/* Cuts off a random host that is not absent yet. Often also restarts another host, which thereby forgets the
 * leases that it has promised. */
static void cut_off_one_more_host(void)
{
    int host = (int)chance_below(&state.chance, (uint64_t)world.n);
    int restarted = (int)chance_below(&state.chance, (uint64_t)world.n);

    if (has_bit(state.absent, host)) {
        return;
    }
    set_host_cut_off(host, true);
    schedule_long_lease_timer(LONG_LEASE_TIMER_RECONNECT, host, 1, 10);
    if (restarted != host && world.nodes[restarted].alive) {
        node_crash(&world.nodes[restarted]);
        faults_restart(&world.nodes[restarted], MS);
    }
}

static void reconnect_cut_off_voters(void)
{
    if (chance_permille(&state.chance, 700)) {
        cut_off_one_more_host();
    }
    FOR_BITS(host, state.absent) {
        set_host_cut_off(host, false);
    }
    state.absent = 0;
    schedule_long_lease_timer(LONG_LEASE_TIMER_LEAVE, -1, 1, 12);
}

void long_leases_handle_timer(const struct timer *timer)
{
    if (world.calm) {
        return; /* The faults have ended, and all hosts are connected again. */
    }
    switch ((enum long_lease_timer)timer->a) {
    case LONG_LEASE_TIMER_LEAVE:
        cut_off_voters_not_needed_for_quorum();
        break;
    case LONG_LEASE_TIMER_RETURN:
        reconnect_cut_off_voters();
        break;
    case LONG_LEASE_TIMER_RECONNECT:
        set_host_cut_off(timer->node, false);
        break;
    }
}
