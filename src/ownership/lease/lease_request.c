/* Chooses the heartbeat timeout that this node requests from the voters. See lease_request.h. */

#include "ownership/lease/lease_request.h"

#include "ownership/lease/lease_private.h"
#include "table/vip/units.h"

/* A delay is forgotten three to four of these periods after it happened. */
#define DELAY_PERIOD_NS (20000 * MS)
#define PAUSE_PERIOD_NS (86400000ull * MS)
/* With more VIPs, one request or snapshot can keep the event loop busy for much of a short lease. */
#define SHORT_LEASE_VIPS_MAX 1000

/* ---------------------------------------------------------------- Remembering delays */

static void remember_delay(struct delay_memory *memory, struct delay delay, uint64_t period)
{
    uint64_t i = period % DELAY_PERIODS_N;

    if (memory->periods[i] != period || delay.ms > memory->longest[i].ms) {
        memory->periods[i] = period;
        memory->longest[i] = delay;
    }
}

static struct delay recall_longest_delay(const struct delay_memory *memory, uint64_t period)
{
    struct delay longest = {0};

    for (int i = 0; i < DELAY_PERIODS_N; i++) {
        if (memory->periods[i] + DELAY_PERIODS_N > period && memory->longest[i].ms > longest.ms) {
            longest = memory->longest[i];
        }
    }
    return longest;
}

void lease_request_record_delay(struct core *core, struct delay delay)
{
    const struct table *table = core->table;

    if (delay.ms == 0 || !timing_is_auto(&table->settings) || !timing_can_bridge(table, delay.ms)) {
        return;
    }
    if (timing_is_pause(table, delay.ms)) {
        remember_delay(&core->request.pauses, delay, core->last_now / PAUSE_PERIOD_NS);
    }
    remember_delay(&core->request.delays, delay, core->last_now / DELAY_PERIOD_NS);
}

/* Returns whether a pause only moves stateless VIPs, whose connections stay on this node. That needs the
 * eBPF fence. Without real-time priority, any load would cause such moves. */
static bool are_pauses_harmless(const struct core *core)
{
    return core->table->settings.min_lease == MIN_LEASE_PATIENT && !core->request.is_patient &&
           core->request.has_exact_fence && core->request.is_realtime;
}

static struct delay get_longest_remembered_delay(const struct core *core)
{
    struct delay pause = recall_longest_delay(&core->request.pauses, core->last_now / PAUSE_PERIOD_NS);
    struct delay delay = recall_longest_delay(&core->request.delays, core->last_now / DELAY_PERIOD_NS);

    if (are_pauses_harmless(core)) {
        return delay;
    }
    return pause.ms >= delay.ms ? pause : delay;
}

/* ---------------------------------------------------------------- The request */

/* Moving a unit or a provider's address takes seconds. */
static bool owns_vip_that_is_costly_to_move(const struct core *core)
{
    FOR_USED_VIPS(slot, vip, core->table) {
        if (vip->owner == core->slot && (vip_is_attached(vip) || units_follow_vip(core->table, vip))) {
            return true;
        }
    }
    return false;
}

static bool needs_patient_lease(const struct core *core)
{
    switch ((enum min_lease)core->table->settings.min_lease) {
    case MIN_LEASE_AUTO:
        return in_set(core->owners, core->slot) && owns_vip_that_is_costly_to_move(core);
    case MIN_LEASE_PATIENT:
        return timing_needs_patient_lease(core->table, core->slot);
    case MIN_LEASE_TIMING:
        break;
    }
    return false;
}

void lease_request_table_changed(struct core *core)
{
    const struct table *table = core->table;

    if (!timing_is_auto(&table->settings)) {
        core->request.delays = (struct delay_memory){0};
        core->request.pauses = (struct delay_memory){0};
        return;
    }
    core->request.is_patient = needs_patient_lease(core);
}

/* A short lease costs datagrams and risks a needless failover, so only a node that gains by it has one. */
static bool may_have_short_lease(const struct core *core)
{
    if (!in_set(core->owners, core->slot) || !core->request.has_exact_fence) {
        return false;
    }
    if (core->table->settings.min_lease == MIN_LEASE_PATIENT && !are_pauses_harmless(core)) {
        return false;
    }
    if (core->table->n_vips > SHORT_LEASE_VIPS_MAX) {
        return false;
    }
    if (__builtin_popcountll(core->table->voters) < 3) {
        return false; /* Without a third voter, a failover needs time for an arbiter, or is impossible. */
    }
    bool is_moving_vips = core->agent.held < core->moved || core->agent.released < core->moved;
    return core->agent.running && !is_moving_vips && !core_is_starting(core, core->slot);
}

static uint32_t get_least_timeout_ms(const struct core *core)
{
    const struct table *table = core->table;

    /* The successors of stateless VIPs do not wait for the lease, so it may bridge a stall of the daemon. */
    bool is_covered =
        in_set(core->link.covered_owners, core->slot) && table->settings.min_lease == MIN_LEASE_PATIENT;
    if (core->pace.may_slow_down) {
        return TIMING_SLOW_TIMEOUT_MS;
    }
    if (core->request.is_patient || is_covered || core->pace.may_relax) {
        return MAX(table->timing.suspect_ms, TIMING_PATIENT_TIMEOUT_MS);
    }
    return may_have_short_lease(core) ? timing_get_shortest_timeout_ms(table) : table->timing.suspect_ms;
}

static uint32_t get_timeout_for_delay_ms(const struct core *core, uint32_t delay_ms)
{
    const struct timing *base = &core->table->timing;
    uint32_t gap_ms = MIN(delay_ms, TIMING_MAX_MS) + MAX(base->interval_ms, core_get_interval_ms(core));
    uint32_t tight_ms = gap_ms + base->interval_ms / 2;

    /* A needless move costs this node's clients little, so a smaller reserve suffices for a short lease. */
    if (are_pauses_harmless(core) && tight_ms < base->suspect_ms) {
        return tight_ms;
    }
    return gap_ms * 3 / 2;
}

void lease_request_fill_heartbeat(const struct core *core, struct heartbeat *beat)
{
    if (!timing_is_auto(&core->table->settings)) {
        return;
    }
    struct delay delay = get_longest_remembered_delay(core);
    uint32_t timeout_ms = get_least_timeout_ms(core);

    if (get_timeout_for_delay_ms(core, delay.ms) > timeout_ms) {
        timeout_ms = get_timeout_for_delay_ms(core, delay.ms);
        beat->pause = delay;
    }
    /* In a pair, each node's lease depends on the other node's acks. */
    int peer = pair_get_peer(core);
    if (peer != SLOT_NONE) {
        timeout_ms = MAX(timeout_ms, get_timeout_for_delay_ms(core, core->hearing[peer].last.pause.ms));
    }
    beat->timeout_ms = timeout_ms;
}

bool core_is_starting(const struct core *core, int node)
{
    const struct table *table = core->table;

    if (timing_get_shortest_timeout_ms(table) == table->timing.suspect_ms) {
        return false;
    }
    /* Each process numbers its heartbeats from 1, so every node can estimate how long another has run. */
    return core->hearing[node].last.seq * table->timing.interval_ms < TIMING_START_MS;
}

struct delay core_get_limiting_delay(const struct core *core, int node)
{
    struct delay delay = core->hearing[node].last.pause;

    /* Callers look the node up in the table, and a faulty member may name any slot. */
    return delay.node == node ? delay : (struct delay){0};
}
