/* Corrects the leader's records by the uptimes that nodes report for the time without a quorum. See
 * docs/design/serving.md. */

#include "ownership/leader/outage_private.h"
#include "table/serving.h"

/* The nodes report their uptimes within this time after the return of the quorum. */
#define REPORTS_AWAITED_NS (2000 * MS)
/* A node dates a fault earlier than the verdict of its check, by about this time. */
#define CHECK_LAG_MAX_MS 5000
/* The nodes notice the return of the quorum within this time of each other. */
#define RETURN_SPREAD_MS 2000
/* A fault that has outlasted the loss of the quorum reaches the table within this time after its report. */
#define FAULT_AWAITED_MS 3000

/* The times in which the clients of one VIP have not been served. */
struct downtime
{
    struct periods down;
    struct periods unheld; /* the part of `down` in which no node is known to have held the VIP */
};

static int64_t get_promise_ms(const struct core *core)
{
    return (int64_t)(core_promise(core) / MS);
}

/* While this node had a quorum, a leader has watched the VIPs. The reporter may have been cut off then. */
static struct uptime clip_report(const struct core *core, const struct uptime_report *report)
{
    const struct period bounds = {report->without_quorum.from_ms - get_promise_ms(core) - CHECK_LAG_MAX_MS,
                                  report->without_quorum.until_ms + RETURN_SPREAD_MS};
    struct uptime uptime = report->uptime;

    uptime.is_still_faulty &= periods_get_end_ms(&uptime.faulty) <= bounds.until_ms;
    periods_clip(&uptime.served, bounds);
    periods_clip(&uptime.faulty, bounds);
    uptime.is_still_faulty &= uptime.faulty.n > 0;
    return uptime;
}

void outage_store_report(struct core *core, const struct uptime_report *report)
{
    const struct uptime uptime = clip_report(core, report);

    if (!core_is_leader(core) || uptime_is_empty(&uptime)) {
        return;
    }
    core->outage_record.has_reports = true;
    core->outage_record.reported_loss_ms = report->without_quorum.from_ms;
    FOR_FIRST(slot, report->vips, report->n_vips) {
        struct uptime *sum = &core->outage_record.reported[*slot].uptime;

        periods_add_all(&sum->served, &uptime.served);
        periods_add_all(&sum->faulty, &uptime.faulty);
        sum->is_still_faulty |= uptime.is_still_faulty;
    }
}

static void add_unheld_period(struct downtime *downtime, struct period period)
{
    periods_add(&downtime->down, period);
    periods_add(&downtime->unheld, period);
}

/* Adds what this leader has inferred or seen, and has not recorded yet. */
static void add_own_downtime(const struct core *core, int slot, struct downtime *downtime)
{
    const struct vip_outage *outage = &core->outage_record.vips[slot];
    const struct ended_outages *ended = &core->outage_record.ended[slot];
    int64_t recorded_ms = core->table->vips[slot].unserved_since_ms;
    int64_t until_ms = outage->start_ms != 0 ? core->wall_ms : core->outage_record.served_ms[slot];

    FOR_FIRST(item, ended->items, ended->n) {
        periods_add(&downtime->down, item->period);
        if (item->lost_ms != 0) {
            periods_add(&downtime->unheld, (struct period){item->lost_ms, item->period.until_ms});
        }
    }
    if (recorded_ms != 0) {
        periods_add(&downtime->down, (struct period){recorded_ms, until_ms});
    }
    if (outage->start_ms != 0) {
        periods_add(&downtime->down, (struct period){outage->start_ms, until_ms});
    }
    if (outage->lost_ms != 0) {
        add_unheld_period(downtime, (struct period){outage->lost_ms, outage->held_ms});
    }
    if (outage->unheld_ms != 0) {
        add_unheld_period(downtime, (struct period){outage->unheld_ms, core->wall_ms});
    }
}

/* The leader infers no outage of a stateless VIP that answers when the quorum returns. Yet it may have waited
 * for its first holder, or between two. */
static void add_time_before_link_holders(const struct core *core, int slot, struct downtime *downtime)
{
    const struct reported_uptime *reported = &core->outage_record.reported[slot];
    int64_t alone_ms = core->outage_record.alone_ms;
    int64_t end_ms = uptime_get_end_ms(&reported->uptime);
    bool is_same_loss =
        alone_ms >= core->outage_record.reported_loss_ms - get_promise_ms(core) - CHECK_LAG_MAX_MS;

    if (core->table->vips[slot].settings.stateless && alone_ms != 0 && is_same_loss) {
        add_unheld_period(downtime, (struct period){MAX(alone_ms, reported->applied_until_ms), end_ms});
    }
}

/* An outage that is no longer than an ordinary failover gets no event. */
static int64_t get_event_min_ms(const struct core *core)
{
    return MAX(get_promise_ms(core) + RECORDED_OUTAGE_MIN_MS, SERVING_GRACE_MS);
}

static struct downtime find_downtime(const struct core *core, int slot)
{
    const struct uptime *uptime = &core->outage_record.reported[slot].uptime;
    /* Only a time of service ends a fault, and not a pause of the daemon. */
    const struct period faults = {uptime->faulty.items[0].from_ms, periods_get_end_ms(&uptime->faulty)};
    struct downtime downtime = {0};

    add_own_downtime(core, slot, &downtime);
    add_time_before_link_holders(core, slot, &downtime);
    periods_add(&downtime.down, faults);
    periods_remove_all(&downtime.down, &uptime->served);
    if (uptime->is_still_faulty) {
        periods_add(&downtime.down, (struct period){faults.until_ms, core->wall_ms});
    }
    periods_close_short_gaps(&downtime.down, SERVING_GRACE_MS);
    periods_clip(&downtime.down, (struct period){core->table->vips[slot].held_ms, core->wall_ms});

    periods_remove_all(&downtime.unheld, &uptime->served);
    periods_remove_all(&downtime.unheld, &uptime->faulty);
    periods_drop_short(&downtime.unheld, get_event_min_ms(core));
    return downtime;
}

/* Makes the VIP's record that of an outage which has lasted since `from_ms`. */
static void continue_outage(struct core *core, int slot, int64_t from_ms, bool was_held)
{
    const struct uptime *uptime = &core->outage_record.reported[slot].uptime;
    struct vip_outage *outage = &core->outage_record.vips[slot];

    if (outage->start_ms == 0) {
        outage->down_ms = MAX(periods_get_end_ms(&uptime->faulty), core->outage_record.served_ms[slot]);
    }
    outage->start_ms = from_ms;
    outage->lag_ms = 0;
    outage->unheld_ms = outage->unheld_ms != 0 ? MAX(outage->unheld_ms, from_ms) : 0;
    outage->lost_ms = was_held ? 0 : from_ms;
    outage->held_ms = outage->unheld_ms == 0 ? MAX(outage->held_ms, from_ms) : outage->held_ms;
    outage->lacked_quorum = true;
    outage->is_presumed = false;
    outage->is_reported = true;
    outage->awaited_until_ms = uptime->is_still_faulty ? core->wall_ms + FAULT_AWAITED_MS : 0;
}

static void queue_ended_outages(struct core *core, int slot, const struct downtime *downtime)
{
    struct periods recorded = downtime->down;

    core->outage_record.ended[slot].n = 0;
    if (downtime->down.n > 0) {
        core->outage_record.served_ms[slot] = downtime->down.items[0].until_ms;
    }
    periods_drop_short(&recorded, get_event_min_ms(core));
    FOR_FIRST(period, recorded.items, recorded.n) {
        int64_t lost_ms = periods_overlap(&downtime->unheld, *period) ? period->from_ms : 0;

        outage_events_append(
            core, slot, (struct ended_outage){.period = *period, .lost_ms = lost_ms, .lacked_quorum = true});
        core->outage_record.served_ms[slot] = period->until_ms;
    }
}

static void apply_report(struct core *core, int slot)
{
    struct downtime downtime = find_downtime(core, slot);

    if (periods_get_end_ms(&downtime.down) >= core->wall_ms) {
        const struct period last = downtime.down.items[downtime.down.n - 1];

        continue_outage(core, slot, last.from_ms, !periods_overlap(&downtime.unheld, last));
        downtime.down.n--;
    } else {
        core->outage_record.vips[slot] = (struct vip_outage){0};
    }
    queue_ended_outages(core, slot, &downtime);
}

static void forget_report(struct reported_uptime *reported)
{
    int64_t end_ms = uptime_get_end_ms(&reported->uptime);

    *reported = (struct reported_uptime){.applied_until_ms = MAX(reported->applied_until_ms, end_ms)};
}

static bool may_reports_arrive(const struct core *core, time_ns now)
{
    return now < core->outage_record.tracked_since + REPORTS_AWAITED_NS;
}

bool outage_awaits_reports(const struct core *core, time_ns now)
{
    return core->outage_record.has_reports || may_reports_arrive(core, now);
}

void outage_apply_reports(struct core *core, time_ns now)
{
    if (!core->outage_record.has_reports || core->outage_record.n_back > 0 || may_reports_arrive(core, now)) {
        return;
    }
    for (int slot = 0; slot < core->table->vips_end; slot++) {
        struct reported_uptime *reported = &core->outage_record.reported[slot];

        if (uptime_is_empty(&reported->uptime)) {
            continue;
        }
        if (is_enabled_vip(&core->table->vips[slot]) && !core_is_served_by_other_branch(core, slot)) {
            apply_report(core, slot);
        }
        forget_report(reported);
    }
    outage_discard_reports(core); /* The others are about VIPs that have been deleted. */
}

void outage_discard_reports(struct core *core)
{
    for (int slot = 0; core->outage_record.has_reports && slot < VIPS_MAX; slot++) {
        if (!uptime_is_empty(&core->outage_record.reported[slot].uptime)) {
            core->outage_record.reported[slot] = (struct reported_uptime){0};
        }
    }
    core->outage_record.has_reports = false;
}
