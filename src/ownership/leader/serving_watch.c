/* The leader watches whether held VIPs serve their clients, and records each lasting change in the table. The
 * history and the start of an outage follow from these records. See docs/design/serving.md. */

#include "ownership/leader/leader_private.h"
#include "ownership/lease/unit_starts.h"
#include "table/fallback.h"
#include "table/refusal.h"
#include "table/serving.h"
#include "table/units.h"

#define FAULT_GRACE_NS (SERVING_GRACE_MS * MS)
/* While a role moves, no server passes its check for a few intervals. BIRD has 8 s for a restart. */
#define LONG_GRACE_NS (MOVE_GRACE_MS * MS)
/* After a failure, units need time to start on the next node, and to pass their checks. */
#define START_GRACE_NS (5000 * MS)
/* systemd calls a simple service active before it has read its configuration, so it must stay up this long.
 */
#define TRIAL_NS (2000 * MS)
/* An outage of this length ends only when units have run for TRIAL_NS, and not with each new attempt. */
#define LONG_OUTAGE_MS 20000
/* One command has one start or end for all its outages, which may differ by this much. */
#define SAME_TIME_MS 1000

/* Returns whether the VIP is held, and its owner has started its units. */
static bool is_started(const struct core *core, int slot, time_ns now)
{
    return state_held(core, slot, now) && !core_units_are_starting(core, slot);
}

/* Returns whether the VIP has units, and this node has not seen them run since the VIP's last move. */
static bool awaits_first_start(const struct core *core, int slot)
{
    const struct vip *vip = &core->table->vips[slot];

    return units_follow_vip(core->table, vip) && core->serving.trials[slot].moved != vip->moved;
}

/* A VIP usually leaves a node whose units fail before the next scan, which therefore finds no fault. */
static bool is_starting_after_failure(const struct core *core, int slot)
{
    const struct vip *vip = &core->table->vips[slot];

    return vip->prev != SLOT_NONE && has_bit(vip_get_refusing_nodes(vip, REFUSAL_UNIT), vip->prev) &&
           awaits_first_start(core, slot);
}

static void add_unreachable_vips(const struct core *core, uint64_t faulty[VIPS_MAX / 64])
{
    enum reach why;

    FOR_VIPS(slot, vip, core->table) {
        if (vip->silence != 0 && core_get_vip_reachability(core, slot, &why) == REACHED_NO) {
            bitset_assign(faulty, slot, true);
        }
    }
}

const struct service_silence *core_get_service_silence(const struct core *core, int service)
{
    return &core->service_silences[service];
}

/* Returns the Unix time since which no backend of one of the VIP's services has answered, or 0. */
static int64_t find_silence_start_ms(const struct core *core, int slot)
{
    for (int i = 0; i < core->table->services_end; i++) {
        const struct service *service = &core->table->services[i];
        const struct service_silence *silence = &core->service_silences[i];

        FOR_BITS(member, silence->changed == service->changed ? silence->silent : 0) {
            if (service->vips[member] == slot) {
                return silence->since_ms;
            }
        }
    }
    return 0;
}

/* A recorded outage ends only on evidence, so it lasts while the owner's report is missing, and after a
 * move until a backend answers. */
static void add_vips_with_silent_backends(const struct core *core, uint64_t faulty[VIPS_MAX / 64])
{
    for (int i = 0; i < core->table->services_end; i++) {
        const struct service *service = &core->table->services[i];
        const struct service_silence *silence = &core->service_silences[i];

        for (int member = 0; member < service->n_vips; member++) {
            int slot = service->vips[member];
            bool is_outdated = silence->changed != 0 && silence->changed != service->changed;
            bool is_unknown = is_outdated || has_bit(silence->unreported | silence->unproven, member);

            if (is_unknown ? core->table->vips[slot].unserved_since_ms != 0
                           : has_bit(silence->silent, member)) {
                bitset_assign(faulty, slot, true);
            }
        }
    }
}

/* The faults of its owner do not concern the clients of such a VIP. */
static bool has_stand_in(const struct core *core, int slot, time_ns now)
{
    return core_get_stand_in(core, &core->table->vips[slot].address.addr, now) != SLOT_NONE;
}

/* Notes since when each VIP has had a fault, or has been waiting for a start that may yet fail. That time
 * outlasts moves to nodes on which the VIP fails too. */
static void update_fault_times(struct core *core, time_ns now)
{
    bool is_new_term = core->serving.term != core->lead.term;

    core->serving.term = core->lead.term;
    serving_find_faulty_vips(core->table, core->serving.faulty);
    add_unreachable_vips(core, core->serving.faulty);
    add_vips_with_silent_backends(core, core->serving.faulty);
    for (int slot = 0; slot < core->table->vips_end; slot++) {
        const struct vip *vip = &core->table->vips[slot];
        time_ns *since = &core->serving.faulty_since[slot];
        bool is_faulty = bitset_test(core->serving.faulty, slot) && !has_stand_in(core, slot, now);

        if (*since == 0) {
            if ((is_faulty || awaits_first_start(core, slot)) && state_held(core, slot, now)) {
                *since = now;
            }
        } else if (is_new_term || vip->owner == SLOT_NONE || (!is_faulty && is_started(core, slot, now))) {
            *since = 0;
        }
    }
}

/* A VIP that is being set up has had no clients yet. One that has an outage has had some. */
static bool is_restarting_units(const struct core *core, int slot)
{
    bool is_new = core->table->vips[slot].reason == REASON_NEW && awaits_first_start(core, slot) &&
                  core->outage_record.vips[slot].start_ms == 0;

    return core_units_are_starting(core, slot) && !is_new;
}

static bool has_outage_begun(const struct core *core, int slot, time_ns now)
{
    time_ns since = core->serving.faulty_since[slot];

    if (core->table->vips[slot].unserved_since_ms != 0 || !state_held(core, slot, now) ||
        outage_awaits_reports(core, now)) {
        return false;
    }
    if (is_restarting_units(core, slot) && core_get_outage_state(core, slot).has_outlasted_grace) {
        return true;
    }
    if (since == 0 || now < since + FAULT_GRACE_NS) {
        return false;
    }
    if (!bitset_test(core->serving.faulty, slot)) {
        return now >= since + START_GRACE_NS && is_starting_after_failure(core, slot);
    }
    return now >= since + LONG_GRACE_NS || !serving_fault_needs_long_grace(core->table, slot);
}

/* Returns whether the VIP's required checks pass on its owner. A restarted owner has no results at first. */
static bool do_checks_pass(const struct table *table, const struct vip *vip)
{
    FOR_BITS(check, table_checks_of(table, vip) & table->required) {
        if (!has_bit(table->checks[check].passing, vip->owner)) {
            return false;
        }
    }
    return true;
}

static bool have_units_lasted(const struct core *core, int slot, time_ns now)
{
    time_ns since = core->serving.trials[slot].running_since;

    return since != 0 && now >= since + TRIAL_NS;
}

/* Returns whether there is evidence that a VIP with a recorded outage works again. */
static bool has_recovered(const struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (!vip->settings.enabled || has_stand_in(core, slot, now)) {
        return true;
    }
    bool is_long =
        vip->moved_ms > vip->unserved_since_ms && vip->moved_ms - vip->unserved_since_ms >= LONG_OUTAGE_MS;
    if (is_long && units_follow_vip(core->table, vip) && !have_units_lasted(core, slot, now)) {
        return false;
    }
    return !bitset_test(core->serving.faulty, slot) && is_started(core, slot, now) &&
           do_checks_pass(core->table, vip);
}

static bool has_outage_ended(const struct core *core, int slot, time_ns now)
{
    /* A time without a holder is recorded first, so that it can be left out of this outage. */
    return core->table->vips[slot].unserved_since_ms != 0 && core->outage_record.n_back == 0 &&
           !outage_awaits_reports(core, now) && has_recovered(core, slot, now);
}

int64_t serving_watch_find_downtime_start(const struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (has_stand_in(core, slot, now)) {
        return 0;
    }
    if (vip->unserved_since_ms != 0) {
        return has_recovered(core, slot, now) ? 0 : vip->unserved_since_ms;
    }
    if (bitset_test(core->serving.faulty, slot)) {
        int64_t silent_ms = find_silence_start_ms(core, slot);

        return silent_ms > 0 ? MIN(MAX(silent_ms, vip->moved_ms), core->wall_ms) : core->wall_ms;
    }
    if (is_restarting_units(core, slot) && state_held(core, slot, now)) {
        time_ns started = unit_starts_get_time(core, slot);

        return core->wall_ms - (started != 0 ? (int64_t)((now - MIN(started, now)) / MS) : 0);
    }
    return 0;
}

int64_t serving_watch_find_last_downtime(const struct core *core, int slot, time_ns now)
{
    if (!is_started(core, slot, now)) {
        return core->wall_ms;
    }
    if (bitset_test(core->serving.faulty, slot)) {
        return core->wall_ms - serving_get_lag_of_fault(core->table, slot).recovery_ms;
    }
    return 0;
}

/* A VIP is also on trial on a node where its units have failed before, so that this failure can be forgotten.
 */
static bool is_on_trial(const struct vip *vip)
{
    if (vip->owner == SLOT_NONE) {
        return false;
    }
    return fallback_get_trial_origin(vip) != SLOT_NONE ||
           has_bit(vip_get_nodes_without_service(vip), vip->owner);
}

/* Notes since when the units of each VIP have been running, and where they have failed. */
static void update_trials(struct core *core, time_ns now)
{
    FOR_VIPS(slot, vip, core->table) {
        struct trial *trial = &core->serving.trials[slot];

        if (vip->refused == 0 && !is_on_trial(vip) && !units_follow_vip(core->table, vip)) {
            continue;
        }
        unit_failures_update(core, slot, now);
        if (!is_started(core, slot, now) || core_units_fail(core, slot)) {
            trial->running_since = 0;
        } else if (trial->running_since == 0 || trial->moved != vip->moved) {
            *trial = (struct trial){.moved = vip->moved, .running_since = now};
        }
    }
}

static bool has_trial_passed(const struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    return is_on_trial(vip) && vip->obstacles.refusal.kind == REFUSAL_NONE &&
           have_units_lasted(core, slot, now);
}

/* The commit of an event clears the stored time, so a change waits for that. */
static bool is_unheld_time_outdated(const struct core *core, int slot)
{
    if (core->outage_record.n_back > 0) {
        return false;
    }
    int64_t stored_ms = core->table->vips[slot].unheld_since_ms;
    int64_t since_ms = outage_events_find_unheld_since_ms(core, slot);

    return stored_ms < since_ms - SAME_TIME_MS || stored_ms > since_ms + SAME_TIME_MS;
}

static bool is_change_due(const struct core *core, enum serving_change change, int slot, time_ns now)
{
    switch (change) {
    case SERVING_OUTAGE_BEGINS:
        return has_outage_begun(core, slot, now);
    case SERVING_OUTAGE_ENDS:
        return has_outage_ended(core, slot, now);
    case SERVING_TRIAL_PASSED:
        return has_trial_passed(core, slot, now);
    case SERVING_UNIT_FAILURES_EXPIRE:
        return unit_failures_have_expired(core, slot, now);
    case SERVING_UNHELD_SINCE:
        return is_unheld_time_outdated(core, slot);
    }
    return false;
}

/* Returns the time at which the change has happened for the VIP's clients, or 0 if the command has no time.
 */
static int64_t get_change_time_ms(const struct core *core, enum serving_change change, int slot)
{
    const struct outage_state outage = core_get_outage_state(core, slot);

    if (change == SERVING_OUTAGE_BEGINS) {
        return outage.start_ms != 0 ? outage.start_ms : core->wall_ms;
    }
    if (change == SERVING_OUTAGE_ENDS) {
        return outage.served_ms != 0 ? outage.served_ms : core->wall_ms;
    }
    return change == SERVING_UNHELD_SINCE ? outage_events_find_unheld_since_ms(core, slot) : 0;
}

/* Proposes one command for all VIPs for which the change is due. Returns false if there are none. */
static bool propose_change(struct core *core, enum serving_change change, time_ns now,
                           struct actions *actions)
{
    struct serving_command serving = {.change = change, .vips = core->lead.moves};

    FOR_VIPS(slot, vip, core->table) {
        if (!is_change_due(core, change, slot, now)) {
            continue;
        }
        int64_t at_ms = get_change_time_ms(core, change, slot);
        if (serving.n_vips == 0) {
            serving.since_ms = at_ms;
        } else if (at_ms < serving.since_ms - SAME_TIME_MS || at_ms > serving.since_ms + SAME_TIME_MS) {
            continue; /* The next scan proposes this change. */
        }
        core->lead.moves[serving.n_vips] =
            (struct move){.vip = (uint16_t)slot, .to = vip->owner, .moved = vip->moved};
        serving.n_vips++;
    }
    if (serving.n_vips == 0) {
        return false;
    }
    leader_command(core, COMMAND_SERVING)->serving = serving;
    leader_propose(core, actions);
    return true;
}

void serving_watch_find_faults(struct core *core, time_ns now)
{
    update_trials(core, now);
    update_fault_times(core, now);
}

bool serving_watch_propose_change(struct core *core, time_ns now, struct actions *actions)
{
    for (int change = 0; change < SERVING_CHANGES_N; change++) {
        if (propose_change(core, (enum serving_change)change, now, actions)) {
            return true;
        }
    }
    return false;
}
