/* Turns the log of service into table commands. See outage_watch.h. */

#include "api/vip/outage_watch.h"

#include <stdlib.h>

#include "api/request/link_holder.h"
#include "api/vip/served.h"
#include "table/vip/serving.h"
#include "table/vip/units.h"

#define SLACK_MS 1000 /* Shorter times are within the error of the logs. */
/* The nodes send their logs to a new leader within this time. */
#define LOGS_AWAITED_NS (2000 * MS)
/* A leader gives up waiting for them after this time. An earlier leader has recorded what ended so long
 * before. */
#define HANDOVER_MS 10000
/* One event has one start and one end for all its VIPs, whose own may differ by this much. */
#define SAME_START_MS 5000
#define SAME_END_MS 2000

struct scan
{
    const struct api_call *call;
    const struct service_log *log;
    int64_t led_since_ms;
    uint64_t reporters; /* the nodes whose logs have been merged */
};

struct outage outage_find(const struct uptime *uptime, const struct periods *watched, struct period bounds,
                          uint32_t failover_ms)
{
    struct periods gaps = {0};

    if (uptime->served.n > 0) {
        periods_add(&gaps,
                    (struct period){MAX(uptime->served.items[0].from_ms, bounds.from_ms), bounds.until_ms});
    }
    periods_remove_all(&gaps, &uptime->served);
    periods_drop_short(&gaps, SLACK_MS);
    periods_close_short_gaps(&gaps, SERVING_GRACE_MS);
    periods_drop_short(&gaps, SERVING_GRACE_MS);
    FOR_FIRST(gap, gaps.items, gaps.n) {
        struct periods unwatched = {.n = 1, .items = {*gap}};
        struct periods unheld = unwatched;

        periods_remove_all(&unwatched, watched);
        periods_drop_short(&unwatched, SLACK_MS);
        periods_remove_all(&unheld, &uptime->faulty);
        periods_drop_short(&unheld, unwatched.n > 0 ? SERVING_GRACE_MS
                                                    : MAX(failover_ms + SLACK_MS, SERVING_GRACE_MS));
        if (unwatched.n > 0 || unheld.n > 0) {
            return (struct outage){
                .period = *gap, .has_lost_holder = unheld.n > 0, .has_lacked_quorum = unwatched.n > 0};
        }
    }
    return (struct outage){0};
}

/* Every earlier quorum shares a voter with this one, so the logs of a majority cover all watched times. */
static bool has_majority_of_logs(const struct scan *scan)
{
    uint64_t voters = scan->call->table->voters;

    return __builtin_popcountll(voters & scan->reporters) >= majority_of(voters);
}

/* Returns the VIP's first outage that the history lacks, or an empty one. It may still last. */
static struct outage find_unrecorded_outage(const struct scan *scan, int slot)
{
    const struct api_call *call = scan->call;
    const struct uptime *uptime = &service_log_get(scan->log, call->table, slot)->uptime;
    struct period bounds = {call->table->vips[slot].held_ms, scan->log->observed_ms};

    if (!has_majority_of_logs(scan) && call->view->wall_ms >= scan->led_since_ms + HANDOVER_MS) {
        bounds.from_ms = MAX(bounds.from_ms, scan->led_since_ms);
    }
    while (uptime->served.n > 1) {
        const struct outage outage =
            outage_find(uptime, &scan->log->watched.served, bounds, core_get_failover_ms(call->core));

        if (outage.period.until_ms == 0 || outage.has_lacked_quorum ||
            outage.period.until_ms >= scan->led_since_ms - HANDOVER_MS) {
            return outage;
        }
        bounds.from_ms = outage.period.until_ms;
    }
    return (struct outage){0};
}

static bool is_ready_for_event(const struct scan *scan, const struct outage *outage)
{
    if (outage->period.until_ms == 0 || outage->period.until_ms > scan->log->observed_ms - SERVING_GRACE_MS) {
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

static bool fits_event(const struct command *command, const struct outage *outage)
{
    return command->outage.was_held != outage->has_lost_holder &&
           llabs(command->outage.from_ms - outage->period.from_ms) <= SAME_START_MS &&
           llabs(command->outage.until_ms - outage->period.until_ms) <= SAME_END_MS;
}

/* VIPs whose outages had the same times share an event. The first of them to be over decides when. */
static bool find_event(struct outage_watch *watch, const struct scan *scan, struct command *ret)
{
    *ret = (struct command){
        .type = COMMAND_OUTAGE, .at_ms = scan->call->view->wall_ms, .outage.vips = watch->slots};
    FOR_VIPS(slot, vip, scan->call->table) {
        const struct outage outage = find_unrecorded_outage(scan, slot);

        if (is_ready_for_event(scan, &outage)) {
            ret->outage.from_ms = outage.period.from_ms;
            ret->outage.until_ms = outage.period.until_ms;
            ret->outage.was_held = !outage.has_lost_holder;
            break;
        }
    }
    if (ret->outage.until_ms == 0) {
        return false;
    }
    const struct command first = *ret;
    FOR_VIPS(slot, vip, scan->call->table) {
        const struct outage outage = find_unrecorded_outage(scan, slot);

        if (!fits_event(&first, &outage) || outage.period.until_ms >= scan->log->observed_ms) {
            continue;
        }
        ret->outage.from_ms = MIN(ret->outage.from_ms, outage.period.from_ms);
        ret->outage.until_ms = MAX(ret->outage.until_ms, outage.period.until_ms);
        ret->outage.no_majority |= outage.has_lacked_quorum;
        ret->outage.lacks_report |=
            outage.has_lacked_quorum && outage.has_lost_holder && may_absent_node_have_served(scan, vip);
        watch->slots[ret->outage.n_vips] = (uint16_t)slot;
        ret->outage.n_vips++;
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
    const struct table *table = scan->call->table;
    const struct vip *vip = &table->vips[slot];
    const struct vip_log *entry = service_log_get(scan->log, table, slot);
    int64_t now_ms = scan->call->view->wall_ms;

    if (vip->unserved_since_ms == 0 || !vip->settings.enabled) {
        return vip->unserved_since_ms != 0 ? now_ms : 0;
    }
    /* An event for a lost holder comes first, because the table leaves its time out of the fault's. */
    if (entry->state != LOGGED_SERVED || find_unrecorded_outage(scan, slot).period.until_ms != 0) {
        return 0;
    }
    int64_t recovery_ms = service_log_get_recovery_ms(entry);
    bool may_units_fail_again =
        units_follow_vip(table, vip) && now_ms < MAX(recovery_ms, vip->moved_ms) + UNIT_TRIAL_MS;
    return may_units_fail_again ? 0 : recovery_ms;
}

/* One command has one time for all its VIPs. The next scan finds those whose time differs. */
static bool find_change(struct outage_watch *watch, const struct scan *scan, enum serving_change change,
                        int64_t (*find_time_ms)(const struct scan *scan, int slot), struct command *ret)
{
    struct serving_command serving = {.change = change, .vips = watch->items};

    FOR_VIPS(slot, vip, scan->call->table) {
        int64_t at_ms = find_time_ms(scan, slot);

        if (serving.n_vips == 0) {
            serving.since_ms = at_ms;
        }
        if (at_ms != 0 && llabs(at_ms - serving.since_ms) <= SLACK_MS) {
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
