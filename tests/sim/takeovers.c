/* The mode --takeovers: among the random faults, some hosts are switched off, and an administrator takes over
 * on one of the others.
 *
 * The administrator is less careful than the daemon: the chosen node may have any log, and the other running
 * nodes may be cut off from it, or even have a quorum. Only the documented assumption is kept. The named
 * hosts are off, and start again one at a time, where they reach the others. */

#include <string.h>

#include "sim.h"

#define POLL_NS (20 * MS)

enum phase
{
    PHASE_IDLE,
    PHASE_FALLING_BEHIND,
    PHASE_SWITCHED_OFF,
    PHASE_TAKING_OVER,
    PHASE_RETURNING,
};

static struct
{
    struct chance chance;
    enum phase phase;
    unsigned off;   /* the hosts that must not start */
    int chosen;     /* the host that takes over */
    int returning;  /* the named host that runs and has not stored the new epoch yet, or -1 */
    uint32_t epoch; /* the newest epoch */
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
    state.returning = -1;
    if (world.takeovers) {
        state.chance = (struct chance){chance_next(&world.slow)};
        schedule_timer(60);
    }
}

bool takeovers_is_in_progress(void)
{
    return state.phase != PHASE_IDLE;
}

bool takeovers_is_in_newest_epoch(const struct sim_node *node)
{
    return node->table->epoch.number >= state.epoch;
}

bool takeovers_keeps_off(int host)
{
    return has_bit(state.off, host);
}

static void switch_off(int host)
{
    world_note("switched off", host, 0, 0);
    state.off |= 1u << host;
    node_crash(&world.nodes[host]);
    kernel_reboot(&world.nodes[host]);
}

static void switch_on(int host)
{
    state.off &= ~(1u << host);
    node_start(&world.nodes[host]);
}

/* Chooses the host that will take over. It is often off at first, so that it misses committed entries. */
static void choose_host(void)
{
    state.chosen = (int)chance_below(&state.chance, (uint64_t)world.n);
    if (chance_permille(&state.chance, 500)) {
        switch_off(state.chosen);
    }
    state.phase = PHASE_FALLING_BEHIND;
    state.deadline = world.now + 2000 * world.unit + 300000 * MS;
}

static void switch_off_random_hosts(void)
{
    for (int host = 0; host < world.n; host++) {
        if (host != state.chosen && chance_permille(&state.chance, 600)) {
            switch_off(host);
        }
    }
    if (has_bit(state.off, state.chosen)) {
        switch_on(state.chosen);
    }
    state.phase = PHASE_SWITCHED_OFF;
}

void takeovers_handle_input(struct sim_node *node)
{
    if (state.phase != PHASE_SWITCHED_OFF || node->slot != state.chosen || node->consensus == NULL) {
        return;
    }
    const struct table *stored = yield_replay_log(node);
    if (stored->cluster_id == 0) {
        return;
    }
    uint32_t epoch = epoch_get_next(MAX(state.epoch, node->disk.abandoned_epoch), node->id);
    bool is_alone = __builtin_popcount(state.off) == world.n - 1;
    node_event(node, &(struct event){.type = EV_EPOCH,
                                     .epoch = {.news = EPOCH_OWN_TAKEOVER, .number = is_alone ? epoch : 0}});
    /* The members do not change in this mode, so slots are hosts. */
    if (replica_begin_epoch(node->consensus, stored, epoch, state.off, 0, clock_own(node) / MS) != 0) {
        return;
    }
    world_note("begins an epoch", node->slot, epoch, state.off);
    world.stats->takeovers++;
    memset(world.digests, 0, sizeof world.digests);
    reader_begin_epoch(node->table->applied);
    state.epoch = epoch;
    state.phase = PHASE_TAKING_OVER;
}

void takeovers_force(int host, int hung)
{
    state.chosen = host;
    state.off = 1u << hung;
    state.phase = PHASE_SWITCHED_OFF;
    node_input(&world.nodes[host], &(struct input){.kind = INPUT_TAKEOVER});
}

static bool has_stored_epoch(int host)
{
    return epoch_from_term(world.nodes[host].disk.term) == state.epoch;
}

static void poll_takeover(void)
{
    const struct sim_node *node = &world.nodes[state.chosen];

    client_forget_changes();
    if (!node->alive || node->consensus == NULL) {
        return;
    }
    if (epoch_from_term(consensus_term(node->consensus)) != state.epoch) {
        state.phase = PHASE_SWITCHED_OFF; /* The node has crashed before the write. */
    } else if (node->table->epoch.number == state.epoch && node->table->epoch.awaited == 0) {
        state.phase = PHASE_RETURNING;
    }
}

static bool reaches_new_leader(int host)
{
    const struct sim_node *leader = oracle_leader();

    if (leader == NULL || !takeovers_is_in_newest_epoch(leader) || world.now < leader->stalled_until) {
        return false;
    }
    int other = leader->slot;
    return world.now >= world.nodes[host].stalled_until && world.loss == 0 && world.late[other][host] == 0 &&
           world.cut_raft[other][host] == 0 && world.cut_raft[host][other] == 0;
}

/* A host that loses contact before it has stored the new epoch is switched off again. */
static void poll_return(void)
{
    if (state.returning >= 0) {
        if (has_stored_epoch(state.returning)) {
            state.returning = -1;
        } else if (!reaches_new_leader(state.returning)) {
            switch_off(state.returning);
            state.returning = -1;
        }
    } else if (state.off == 0) {
        state.phase = PHASE_IDLE;
    } else if (reaches_new_leader(__builtin_ctz(state.off)) && chance_permille(&state.chance, 30)) {
        state.returning = __builtin_ctz(state.off);
        switch_on(state.returning);
    }
}

/* A node without a log cannot take over, so the next round waits until all have one. */
static bool have_all_reached_epoch(void)
{
    for (int host = 0; host < world.n; host++) {
        const struct sim_node *node = &world.nodes[host];
        if (node->table->cluster_id == 0 || !takeovers_is_in_newest_epoch(node)) {
            return false;
        }
    }
    return true;
}

void takeovers_handle_timer(void)
{
    if (world.calm) {
        return;
    }
    if (takeovers_is_in_progress() && world.now > state.deadline) {
        world_violated(VIOLATION_LIVENESS, "the takeover by %c stays in phase %d", 'a' + state.chosen,
                       state.phase);
    }
    switch (state.phase) {
    case PHASE_IDLE:
        if (have_all_reached_epoch()) {
            choose_host();
        }
        break;
    case PHASE_FALLING_BEHIND:
        switch_off_random_hosts();
        break;
    case PHASE_SWITCHED_OFF:
        node_input(&world.nodes[state.chosen], &(struct input){.kind = INPUT_TAKEOVER});
        break;
    case PHASE_TAKING_OVER:
        poll_takeover();
        break;
    case PHASE_RETURNING:
        poll_return();
        break;
    }
    schedule_timer(state.phase == PHASE_IDLE || state.phase == PHASE_FALLING_BEHIND ? 10 : 0);
}
