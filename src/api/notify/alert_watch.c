/* Decides when an alert begins and ends. See alert_watch.h. */

#include "api/notify/alert_watch.h"

#include "api/notify/alert_rules.h"
#include "api/vip/service_log.h"
#include "wire/value.h"

/* A new leader lacks the nodes' reports, and VIPs need a moment to return with the quorum. */
#define NEW_LEADER_MS 5000
#define MISSING_MS 2000 /* A problem has ended when it has been missing for this long. */
/* After a pause, a port must fail for three seconds before that is known again. */
constexpr uint64_t RESUMED_MS = 5000;

void alert_watch_reset(struct alert_watch *watch)
{
    watch->started_ms = 0;
    watch->n_watched = 0;
    watch->n_changes = 0;
    watch->is_outage_undecided = false;
}

/* Returns the entry for `key`, which is added if it is missing. Returns NULL if there is no room. */
static struct watched_alert *find_or_add(struct alert_watch *watch, uint64_t key, uint64_t now_ms)
{
    FOR_FIRST(watched, watch->watched, watch->n_watched) {
        if (watched->key == key) {
            return watched;
        }
    }
    if (watch->n_watched == countof(watch->watched)) {
        return NULL;
    }
    struct watched_alert *watched = &watch->watched[watch->n_watched];
    watch->n_watched++;
    *watched = (struct watched_alert){.key = key, .first_ms = now_ms, .last_ms = now_ms};
    return watched;
}

static bool is_gone(const struct watched_alert *watched, uint64_t now_ms)
{
    return now_ms >= watched->last_ms + MISSING_MS && now_ms >= watched->kept_until_ms;
}

static void forget_gone_alerts(struct alert_watch *watch, const struct table *table, uint64_t now_ms)
{
    for (uint32_t i = watch->n_watched; i > 0; i--) {
        struct watched_alert *watched = &watch->watched[i - 1];
        const struct alert *stored = alerts_find(&table->alerts, watched->key);

        if (is_gone(watched, now_ms) && (stored == NULL || stored->ended_ms != 0)) {
            watch->n_watched--;
            *watched = watch->watched[watch->n_watched];
        }
    }
}

/* Returns the copy of `alert` in the result, or NULL if the change has to wait for the next scan. */
static struct alert *add_change(struct alert_watch *watch, const struct alert *alert)
{
    if (watch->n_changes == countof(watch->changes)) {
        return NULL;
    }
    struct alert *change = &watch->changes[watch->n_changes];
    watch->n_changes++;
    *change = *alert;
    return change;
}

static bool is_leader_new(const struct alert_watch *watch, uint64_t now_ms)
{
    return now_ms < watch->started_ms + NEW_LEADER_MS;
}

static void note_present_alert(struct alert_watch *watch, const struct api_view *view,
                               const struct present_alert *item)
{
    uint64_t now_ms = view->now / MS;
    const struct alert *stored = alerts_find(&view->table->alerts, item->alert.key);
    struct watched_alert *watched = find_or_add(watch, item->alert.key, now_ms);

    if (watched == NULL) {
        return;
    }
    watched->last_ms = now_ms;
    watched->kept_until_ms = item->is_paused ? now_ms + RESUMED_MS : 0;
    if (stored != NULL && stored->ended_ms == 0) {
        if ((item->alert.receivers & ~stored->receivers) != 0) {
            add_change(watch, &item->alert);
        }
        return;
    }
    if (item->is_outage && is_leader_new(watch, now_ms)) {
        watch->is_outage_undecided = true;
        return;
    }
    if (item->alert.receivers == 0 || now_ms < watched->first_ms + item->delay_ms) {
        return;
    }
    struct alert *change = add_change(watch, &item->alert);
    if (change != NULL && change->since_ms <= 0) {
        change->since_ms = MAX(view->wall_ms - (int64_t)(now_ms - watched->first_ms), 0);
    }
}

/* Returns whether the node that would show the problem is down, so that nothing is known about it. */
static bool is_unobservable(const struct api_view *view, const struct alert *alert)
{
    int node = alert->observer_id != 0 ? table_node_by_id(view->table, alert->observer_id) : SLOT_NONE;

    if (node == SLOT_NONE) {
        return false;
    }
    enum node_state state = api_get_node_state(view, node);
    return state == NODE_STATE_DOWN || state == NODE_STATE_FENCED;
}

/* An outage ends some time before there is evidence of that. */
static int64_t find_end_ms(const struct api_view *view, const struct alert *stored, int64_t last_seen_ms)
{
    bool is_outage = alert_rules_get(problem_cause_from_string(stored->cause))->source == ALERT_SOURCE_OUTAGE;
    int vip = is_outage ? table_vip_by_name(view->table, stored->subject) : SLOT_NONE;

    if (vip == SLOT_NONE) {
        return last_seen_ms;
    }
    int64_t served_ms =
        service_log_get_recovery_ms(service_log_get(view->daemon->service_log, view->table, vip));
    return served_ms > stored->since_ms ? MIN(served_ms, last_seen_ms) : last_seen_ms;
}

static void end_if_gone(struct alert_watch *watch, const struct api_view *view, const struct alert *stored)
{
    uint64_t now_ms = view->now / MS;
    struct watched_alert *watched = find_or_add(watch, stored->key, now_ms);

    if (watched == NULL) {
        return;
    }
    if (is_unobservable(view, stored)) {
        watched->last_ms = now_ms;
    }
    if (!is_gone(watched, now_ms) || is_leader_new(watch, now_ms)) {
        return;
    }
    struct alert *change = add_change(watch, stored);
    if (change != NULL) {
        change->ended_ms =
            MAX(find_end_ms(view, stored, view->wall_ms - (int64_t)(now_ms - watched->last_ms)), 1);
    }
}

void alert_watch_scan(struct alert_watch *watch, const struct api_view *view)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(view, &arena);
    uint64_t now_ms = view->now / MS;

    if (watch->started_ms == 0) {
        watch->started_ms = now_ms;
    }
    watch->n_changes = 0;
    alert_list_collect(&call, &watch->present);
    watch->is_outage_undecided = watch->present.is_outage_undecided;
    FOR_FIRST(item, watch->present.items, watch->present.n) {
        note_present_alert(watch, view, item);
    }
    if (value_failed(&arena)) {
        return; /* The list may be incomplete, so it does not show that anything has ended. */
    }
    FOR_FIRST(stored, view->table->alerts.items, view->table->alerts.n) {
        if (stored->ended_ms == 0) {
            end_if_gone(watch, view, stored);
        }
    }
    forget_gone_alerts(watch, view->table, now_ms);
}
