/* Turns the log of service into table commands. See outage_watch.h. */

#include "api/vip/outage_watch.h"

#include <stdlib.h>

#include "api/request/stateless_holder.h"
#include "api/vip/served.h"
#include "table/vip/readiness.h"
#include "table/vip/serving.h"
#include "table/vip/units.h"

#define SLACK_MS 1000 /* Shorter times are within the error of the logs. */
/* The nodes send their logs to a new leader within this time. */
#define LOGS_AWAITED_NS (2000 * MS)
/* A leader gives up waiting for them after this time. An earlier leader has recorded what ended so long
 * before. */
#define HANDOVER_MS 10000
#define PORT_VERDICT_MS 5500
#define CLOCK_ERROR_MAX_MS 60000
/* One event has one start and one end for all its VIPs. Their own may differ by one poll of the log. */
#define SAME_TIME_MS (SERVICE_LOG_INTERVAL_MS + 50)

struct scan
{
    const struct api_call *call;
    const struct service_log *log;
    int64_t led_since_ms;
    uint64_t reporters; /* the nodes whose logs have been merged */
};

static int64_t sum_lengths_ms(const struct periods *set)
{
    int64_t sum_ms = 0;

    FOR_FIRST(period, set->items, set->n) {
        sum_ms += period->until_ms - period->from_ms;
    }
    return sum_ms;
}

static struct periods find_gaps(const struct uptime *uptime, const struct outage_search *search)
{
    struct periods all = {0};

    if (uptime->served.n == 0) {
        return all;
    }
    int64_t from_ms = MAX(uptime->served.items[0].from_ms, search->bounds.from_ms);
    periods_add(&all, (struct period){from_ms, search->bounds.until_ms});
    periods_remove_all(&all, &uptime->served);

    struct periods gaps = all;
    periods_drop_short(&gaps, SLACK_MS);
    periods_close_short_gaps(&gaps, SERVING_GRACE_MS);
    periods_drop_short(&gaps, SERVING_GRACE_MS);
    FOR_FIRST(gap, all.items, search->failed_over_ms != 0 ? all.n : 0) {
        if (gap->until_ms >= search->failed_over_ms && gap->from_ms < search->failed_over_ms + SLACK_MS) {
            periods_add(&gaps, *gap);
        }
    }
    return gaps;
}

struct outage outage_find(const struct uptime *uptime, const struct outage_search *search)
{
    const struct periods gaps = find_gaps(uptime, search);

    if (gaps.n == 0) {
        return (struct outage){0};
    }
    const struct period gap = gaps.items[0];
    int64_t length_ms = gap.until_ms - gap.from_ms;
    struct periods unwatched = {.n = 1, .items = {gap}};
    struct periods unheld = unwatched;

    periods_remove_all(&unwatched, search->watched);
    periods_drop_short(&unwatched, SLACK_MS);
    periods_remove_all(&unheld, &uptime->faulty);
    bool has_lacked_quorum = unwatched.n > 0 && length_ms >= SERVING_GRACE_MS;
    bool is_mostly_faulty = 2 * sum_lengths_ms(&unheld) < length_ms;
    periods_drop_short(&unheld, has_lacked_quorum ? SERVING_GRACE_MS
                                                  : MAX(search->failover_ms + SLACK_MS, SERVING_GRACE_MS));
    return (struct outage){.period = gap,
                           .has_lost_holder = unheld.n > 0,
                           .has_lacked_quorum = has_lacked_quorum,
                           .is_mostly_faulty = is_mostly_faulty};
}

/* Every earlier quorum shares a voter with this one, so the logs of a majority cover all watched times. */
static bool has_majority_of_logs(const struct scan *scan)
{
    uint64_t voters = scan->call->table->voters;

    return __builtin_popcountll(voters & scan->reporters) >= majority_of(voters);
}

/* Returns whether the outage is one whose fault the table has, so that it has paged. */
static bool has_recorded_fault(const struct vip *vip, const struct outage *outage)
{
    return vip->unserved_since_ms != 0 && vip->unserved_since_ms < outage->period.until_ms;
}

/* An ordinary outage is no longer than a failover or a move may take. */
static bool is_ordinary(const struct vip *vip, const struct outage *outage)
{
    if (outage->has_lost_holder || outage->has_lacked_quorum || has_recorded_fault(vip, outage)) {
        return false;
    }
    return outage->period.until_ms - outage->period.from_ms <= MOVE_GRACE_MS;
}

static bool is_left_to_record(const struct scan *scan, const struct vip *vip, const struct outage *outage)
{
    if (is_ordinary(vip, outage) && scan->call->table->format < OUTAGE_MEMBERS_FORMAT) {
        return false;
    }
    return outage->has_lacked_quorum || outage->period.until_ms >= scan->led_since_ms - HANDOVER_MS;
}

/* Returns the time until which the history has the VIP's outages. A clock that was far ahead must not hide
 * later ones. */
static int64_t get_recorded_until_ms(const struct scan *scan, const struct vip *vip)
{
    return vip->held_ms < scan->log->observed_ms + CLOCK_ERROR_MAX_MS ? vip->held_ms : 0;
}

/* Returns the VIP's first outage that the history lacks, or an empty one. It may still last. */
static struct outage find_unrecorded_outage(const struct scan *scan, int slot)
{
    const struct api_call *call = scan->call;
    const struct vip *vip = &call->table->vips[slot];
    const struct uptime *logged = &service_log_get(scan->log, call->table, slot)->uptime;
    int64_t recorded_ms = get_recorded_until_ms(scan, vip);

    if (logged->served.n < 2 || periods_get_last_start_ms(&logged->served) <= recorded_ms) {
        return (struct outage){0};
    }
    struct outage_search search = {.watched = &scan->log->watched.served,
                                   .bounds = {recorded_ms, scan->log->observed_ms},
                                   .failover_ms = core_get_failover_ms(call->core),
                                   .failed_over_ms = reason_is_fault(vip->reason) ? vip->moved_ms : 0};
    /* A restarted node claims that all VIPs were served, also those that did not exist yet. */
    struct uptime uptime = *logged;
    periods_remove(&uptime.served, (struct period){INT64_MIN, recorded_ms});
    if (!has_majority_of_logs(scan) && call->view->wall_ms >= scan->led_since_ms + HANDOVER_MS) {
        search.bounds.from_ms = MAX(search.bounds.from_ms, scan->led_since_ms);
    }
    struct outage outage = outage_find(&uptime, &search);
    while (outage.period.until_ms != 0 && !is_left_to_record(scan, vip, &outage)) {
        search.bounds.from_ms = outage.period.until_ms;
        outage = outage_find(&uptime, &search);
    }
    /* The table may know the start of a fault that this leader has not seen. */
    bool has_begun_sooner =
        vip->unserved_since_ms > recorded_ms && vip->unserved_since_ms < outage.period.from_ms - SLACK_MS;
    if (has_begun_sooner) {
        outage.period.from_ms = vip->unserved_since_ms;
    }
    return outage;
}

/* A new holder needs a few seconds to find that a port fails there too. */
static bool may_port_fail_again(const struct scan *scan, int slot)
{
    const struct vip *vip = &scan->call->table->vips[slot];
    const struct learnt_port *ports;

    if (vip->owner == SLOT_NONE || scan->call->view->wall_ms >= vip->moved_ms + PORT_VERDICT_MS) {
        return false;
    }
    unsigned n_ports = readiness_get_ports(scan->call->table, slot, &ports);
    FOR_FIRST(port, ports, n_ports) {
        if (learnt_port_get_sign(port, vip->owner) != PORT_SIGN_CLIENT_ANSWERED) {
            return true;
        }
    }
    return false;
}

/* Returns the time at which the VIP has recovered, or 0 while that is not certain. */
static int64_t find_recovery_ms(const struct scan *scan, int slot)
{
    const struct table *table = scan->call->table;
    const struct vip *vip = &table->vips[slot];
    const struct vip_log *entry = service_log_get(scan->log, table, slot);

    if (entry->state != LOGGED_SERVED) {
        return 0;
    }
    int64_t recovery_ms = service_log_get_recovery_ms(entry);
    bool may_units_fail_again = units_follow_vip(table, vip) &&
                                scan->call->view->wall_ms < MAX(recovery_ms, vip->moved_ms) + UNIT_TRIAL_MS;
    return may_units_fail_again || may_port_fail_again(scan, slot) ? 0 : recovery_ms;
}

/* The event waits, because a gap that follows closely is the same outage. The end of a page does not wait. */
static bool is_ready_for_event(const struct scan *scan, int slot, const struct outage *outage)
{
    if (outage->period.until_ms == 0 || may_port_fail_again(scan, slot)) {
        return false;
    }
    if (!outage->has_lost_holder && !outage->has_lacked_quorum &&
        has_recorded_fault(&scan->call->table->vips[slot], outage) && find_recovery_ms(scan, slot) != 0) {
        return true;
    }
    if (outage->period.until_ms > scan->log->observed_ms - SERVING_GRACE_MS) {
        return false;
    }
    return outage->period.from_ms >= scan->led_since_ms || has_majority_of_logs(scan);
}

static bool may_absent_node_have_served(const struct scan *scan, const struct vip *vip)
{
    FOR_EACH_NODE(slot, node, scan->call->table) {
        if (vip->settings.stateless && !has_bit(scan->reporters, slot) && node->gen != 0 && !node->witness) {
            return true;
        }
    }
    return false;
}

/* Returns the command for an outage of one VIP, without the VIP. */
static struct command describe_outage(const struct scan *scan, int slot, const struct outage *outage)
{
    const struct vip *vip = &scan->call->table->vips[slot];
    struct command command = {.type = COMMAND_OUTAGE, .at_ms = scan->call->view->wall_ms};

    command.outage.from_ms = outage->period.from_ms;
    command.outage.until_ms = outage->period.until_ms;
    command.outage.no_majority = outage->has_lacked_quorum;
    command.outage.is_ordinary = is_ordinary(vip, outage);
    if (command.outage.is_ordinary) {
        /* A holder that was only cut off from the other nodes has served until the end of its lease. */
        command.outage.lacks_report = vip->reason == REASON_CRASH && vip->moved_ms >= outage->period.from_ms;
        command.outage.was_held = outage->is_mostly_faulty;
        return command;
    }
    command.outage.lacks_report =
        outage->has_lacked_quorum && outage->has_lost_holder && may_absent_node_have_served(scan, vip);
    command.outage.was_held = !outage->has_lost_holder;
    return command;
}

static bool are_one_event(const struct command *a, const struct command *b)
{
    if (a->outage.was_held != b->outage.was_held || a->outage.no_majority != b->outage.no_majority ||
        a->outage.is_ordinary != b->outage.is_ordinary || a->outage.lacks_report != b->outage.lacks_report) {
        return false;
    }
    return llabs(a->outage.from_ms - b->outage.from_ms) <= SAME_TIME_MS &&
           llabs(a->outage.until_ms - b->outage.until_ms) <= SAME_TIME_MS;
}

static bool has_ended(const struct scan *scan, int slot, const struct outage *outage)
{
    const struct vip_log *entry = service_log_get(scan->log, scan->call->table, slot);

    return periods_get_end_ms(&entry->uptime.served) > outage->period.until_ms;
}

static bool find_first_event(const struct scan *scan, struct command *ret)
{
    FOR_VIPS(slot, vip, scan->call->table) {
        const struct outage outage = find_unrecorded_outage(scan, slot);

        if (is_ready_for_event(scan, slot, &outage) && has_ended(scan, slot, &outage)) {
            *ret = describe_outage(scan, slot, &outage);
            return true;
        }
    }
    return false;
}

/* VIPs whose outages began and ended together share an event. The first of them to be ready decides when. */
static bool find_event(struct outage_watch *watch, const struct scan *scan, struct command *ret)
{
    if (!find_first_event(scan, ret)) {
        return false;
    }
    const struct command first = *ret;
    ret->outage.vips = watch->slots;
    FOR_VIPS(slot, vip, scan->call->table) {
        const struct outage outage = find_unrecorded_outage(scan, slot);

        if (outage.period.until_ms == 0 || !has_ended(scan, slot, &outage)) {
            continue;
        }
        const struct command own = describe_outage(scan, slot, &outage);
        if (are_one_event(&first, &own)) {
            ret->outage.from_ms = MIN(ret->outage.from_ms, outage.period.from_ms);
            ret->outage.until_ms = MAX(ret->outage.until_ms, outage.period.until_ms);
            watch->slots[ret->outage.n_vips] = (uint16_t)slot;
            ret->outage.n_vips++;
        }
    }
    return true;
}

/* Returns the start of a fault that has outlasted its grace, and that the table lacks. Otherwise returns 0.
 */
static int64_t find_fault_to_record(const struct scan *scan, int slot)
{
    const struct api_call *call = scan->call;
    const struct vip_log *entry = service_log_get(scan->log, call->table, slot);

    if (call->table->vips[slot].unserved_since_ms != 0 || entry->state != LOGGED_FAULTY ||
        api_get_link_holder(call->view, slot) != SLOT_NONE) {
        return 0;
    }
    const struct served served = api_judge_served(call, NULL, slot);
    bool has_short_grace =
        entry->fault != CONDITION_UNITS_STARTING && !serving_fault_needs_long_grace(call->table, slot);
    bool has_lasted =
        has_short_grace ? call->view->wall_ms >= entry->faulty_ms + SERVING_GRACE_MS : served.is_outage;
    return has_lasted ? served.since_ms : 0;
}

/* Returns the end of a fault that the table still has. Otherwise returns 0. */
static int64_t find_recovery_to_record(const struct scan *scan, int slot)
{
    const struct vip *vip = &scan->call->table->vips[slot];

    if (vip->unserved_since_ms == 0) {
        return 0;
    }
    if (!vip->settings.enabled) {
        return scan->call->view->wall_ms;
    }
    /* The outage's event comes first, because the table leaves its time out of the fault's. */
    return find_unrecorded_outage(scan, slot).period.until_ms == 0 ? find_recovery_ms(scan, slot) : 0;
}

/* One command has one time for all its VIPs. The next scan finds those whose time differs. */
static bool find_change(struct outage_watch *watch, const struct scan *scan, enum serving_change change,
                        int64_t (*find_time_ms)(const struct scan *scan, int slot), struct command *ret)
{
    struct serving_command serving = {.change = change, .vips = watch->items};
    int64_t first_unrecorded_ms = 0;

    FOR_VIPS(slot, vip, scan->call->table) {
        int64_t at_ms = find_time_ms(scan, slot);
        /* The end of a fault may add an outage from this time on, which all its VIPs share. */
        int64_t unrecorded_ms = change == SERVING_OUTAGE_ENDS ? MAX(vip->unserved_since_ms, vip->held_ms) : 0;

        if (serving.n_vips == 0) {
            serving.since_ms = at_ms;
            first_unrecorded_ms = unrecorded_ms;
        }
        if (at_ms != 0 && llabs(at_ms - serving.since_ms) <= SLACK_MS &&
            llabs(unrecorded_ms - first_unrecorded_ms) <= SLACK_MS) {
            watch->items[serving.n_vips] =
                (struct move){.vip = (uint16_t)slot, .to = vip->owner, .moved = vip->moved};
            serving.n_vips++;
        }
    }
    *ret = (struct command){.type = COMMAND_SERVING, .at_ms = scan->call->view->wall_ms, .serving = serving};
    return serving.n_vips > 0;
}

bool outage_watch_find_command(struct outage_watch *watch, const struct api_view *view, struct command *ret)
{
    if (!core_is_leader(view->core) || !api_has_quorum(view)) {
        watch->led_since = 0;
        return false;
    }
    if (watch->led_since == 0) {
        watch->led_since = view->now;
    }
    if (view->now < watch->led_since + LOGS_AWAITED_NS) {
        return false;
    }
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(view, &arena);
    struct scan scan = {.call = &call,
                        .log = view->daemon->service_log,
                        .led_since_ms = view->wall_ms - (int64_t)((view->now - watch->led_since) / MS)};
    FOR_EACH_NODE(slot, node, view->table) {
        bool has_reported =
            watch->reported_at[slot] != 0 && watch->reported_at[slot] + HANDOVER_MS * MS > watch->led_since;

        scan.reporters |= (uint64_t)(has_reported || node->id == view->daemon->id) << slot;
    }
    return find_change(watch, &scan, SERVING_OUTAGE_BEGINS, find_fault_to_record, ret) ||
           find_event(watch, &scan, ret) ||
           find_change(watch, &scan, SERVING_OUTAGE_ENDS, find_recovery_to_record, ret);
}
