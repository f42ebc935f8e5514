/* Sends one resolution for each lost incident. See owed_resolutions.h. */

#include "daemon/notify/owed_resolutions.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "daemon/cluster/lost_alerts.h"
#include "daemon/notify/notification_program.h"

#define POLL_INTERVAL_MS 500u
#define RETRY_FIRST_MS 5000u
#define RETRY_MAX_MS 600000u

struct attempts
{
    uint32_t n_failures;
    uint64_t next_ms;
};

struct owed_resolutions
{
    const struct context *context;
    struct storage *storage;
    struct view_source *view;
    const char *notify_path;
    uint64_t next_poll_ms;
    uint32_t loaded_epoch;    /* the table's epoch when the store was last read, or UINT32_MAX */
    struct lost_alerts *lost; /* NULL if nothing is owed */
    struct attempts attempts[RECEIVERS_MAX];

    /* These members describe the message that is being delivered. */
    struct child *child;
    int receiver;
    struct alert incident; /* one of its alerts */
};

struct owed_resolutions *owed_resolutions_new(const struct context *context, struct storage *storage,
                                              struct view_source *view, const char *notify_path)
{
    struct owed_resolutions *owed = daemon_alloc(sizeof *owed);

    owed->context = context;
    owed->storage = storage;
    owed->view = view;
    owed->notify_path = notify_path;
    owed->loaded_epoch = UINT32_MAX;
    return owed;
}

void owed_resolutions_free(struct owed_resolutions *owed)
{
    free(owed->lost);
    free(owed);
}

void owed_resolutions_close(struct owed_resolutions *owed)
{
    child_abandon(owed->child);
    owed->child = NULL;
}

static bool is_receiver_same(const struct lost_alerts *lost, const struct table *table, int slot)
{
    return table->receivers[slot].name[0] != '\0' && table->receivers[slot].created == lost->receivers[slot];
}

/* Forgets what the cluster resolves itself, and what was sent to receivers that no longer exist. Returns
 * whether there was anything. */
static bool forget_settled_announcements(struct lost_alerts *lost, const struct table *table)
{
    bool has_changed = false;

    FOR_FIRST(alert, lost->items, lost->n) {
        const struct alert *known = alerts_find(&table->alerts, alert->key);

        for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
            bool is_known = known != NULL && alerts_share_incident(known, alert, slot);

            if (alert->announced[slot] != 0 && (is_known || !is_receiver_same(lost, table, slot))) {
                alert->announced[slot] = 0;
                has_changed = true;
            }
        }
    }
    return has_changed;
}

/* Returns whether the resolution of the lost incident would also end one of the table's alerts. Both sides
 * may have announced the same problem, or may have given the same number to their messages. */
static bool would_end_open_alert(const struct lost_alerts *lost, const struct alert *incident,
                                 const struct table *table, int slot)
{
    FOR_FIRST(open, table->alerts.items, table->alerts.n) {
        if (alerts_share_incident(open, incident, slot)) {
            return true;
        }
    }
    FOR_FIRST(alert, lost->items, lost->n) {
        if (alerts_share_incident(alert, incident, slot) && alerts_find(&table->alerts, alert->key) != NULL) {
            return true;
        }
    }
    return false;
}

static void record_failure(struct owed_resolutions *owed, const char *why)
{
    const struct backoff backoff = {.first_ms = RETRY_FIRST_MS, .max_delay_ms = RETRY_MAX_MS};
    struct attempts *attempts = &owed->attempts[owed->receiver];

    attempts->n_failures++;
    attempts->next_ms = daemon_now_ms() + backoff_delay_ms(backoff, attempts->n_failures);
    log_write(LOG_NOTIFY_FAILED, "notification=%s tries=%u why=\"%s\"",
              owed->context->table->receivers[owed->receiver].name, attempts->n_failures, why);
}

/* `incident` is a copy of one of the incident's alerts. */
static void forget_incident(struct lost_alerts *lost, struct alert incident, int slot)
{
    FOR_FIRST(alert, lost->items, lost->n) {
        if (alerts_share_incident(alert, &incident, slot)) {
            alert->announced[slot] = 0;
        }
    }
}

static void on_program_ended(void *ud, const struct child_result *result)
{
    struct owed_resolutions *owed = ud;

    owed->child = NULL;
    if (!result->passed) {
        record_failure(owed, result->why);
        return;
    }
    forget_incident(owed->lost, owed->incident, owed->receiver);
    owed->attempts[owed->receiver].n_failures = 0;
    lost_alerts_store(owed->storage, owed->lost);
    log_write(LOG_NOTIFY, "notification=%s", owed->context->table->receivers[owed->receiver].name);
}

/* Returns the message, which the caller frees, or NULL if memory ran out. */
static struct notice *compose_resolution(const struct api_view *view, const struct lost_alerts *lost,
                                         const struct alert *incident, int slot)
{
    const struct alert *alerts[ALERTS_MAX];
    unsigned n_alerts = 0;

    FOR_FIRST(alert, lost->items, lost->n) {
        if (alerts_share_incident(alert, incident, slot)) {
            alerts[n_alerts] = alert;
            n_alerts++;
        }
    }
    return notice_compose_lost_resolution(view, &view->table->receivers[slot], alerts, n_alerts);
}

static void send_resolution(struct owed_resolutions *owed, const struct alert *incident, int slot)
{
    static const struct child_ops OPS = {.ended = on_program_ended};
    const struct api_view view = view_make(owed->view, false);

    owed->receiver = slot;
    owed->incident = *incident;
    AUTO_FREE struct notice *notice = compose_resolution(&view, owed->lost, incident, slot);
    if (notice == NULL) {
        record_failure(owed, strerror(ENOMEM));
        return;
    }
    const struct notification_job job = {.notice = notice, .notify_path = owed->notify_path};
    int err = notification_program_start(owed->context, &job, &OPS, owed, &owed->child);
    if (err != 0) {
        record_failure(owed, strerror(-err));
    }
}

void owed_resolutions_send_all(struct owed_resolutions *owed)
{
    AUTO_FREE struct lost_alerts *lost = lost_alerts_load(owed->storage);

    if (lost == NULL) {
        return;
    }
    struct api_view view = view_make(owed->view, true);
    view_use_stored_state(owed->view, &view);
    FOR_FIRST(alert, lost->items, lost->n) {
        for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
            if (alert->announced[slot] == 0 || !is_receiver_same(lost, view.table, slot)) {
                continue;
            }
            AUTO_FREE struct notice *notice = compose_resolution(&view, lost, alert, slot);
            if (notice != NULL) {
                notification_program_send_once(
                    owed->context,
                    &(struct notification_job){.notice = notice, .notify_path = owed->notify_path});
            }
            forget_incident(lost, *alert, slot);
        }
    }
    lost->n = 0;
    lost_alerts_store(owed->storage, lost);
}

static void send_next_resolution(struct owed_resolutions *owed, uint64_t now_ms)
{
    FOR_FIRST(alert, owed->lost->items, owed->lost->n) {
        for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
            bool is_due = alert->announced[slot] != 0 && now_ms >= owed->attempts[slot].next_ms;

            if (is_due && !would_end_open_alert(owed->lost, alert, owed->context->table, slot)) {
                send_resolution(owed, alert, slot);
                return;
            }
        }
    }
}

void owed_resolutions_poll(struct owed_resolutions *owed)
{
    const struct context *context = owed->context;
    uint64_t now_ms = daemon_now_ms();

    if (now_ms < owed->next_poll_ms || owed->child != NULL || context->core == NULL ||
        context->phase == PHASE_SHUTTING_DOWN || context_is_stopping(context)) {
        return;
    }
    owed->next_poll_ms = now_ms + POLL_INTERVAL_MS;
    if (!core_caught_up(context->core) || !core_has_quorum(context->core, daemon_now())) {
        return;
    }
    /* Alerts are lost only to a takeover, which begins an epoch. */
    if (owed->loaded_epoch != context->table->epoch.number) {
        owed->loaded_epoch = context->table->epoch.number;
        free(owed->lost);
        owed->lost = lost_alerts_load(owed->storage);
    }
    if (owed->lost == NULL) {
        return;
    }
    if (forget_settled_announcements(owed->lost, context->table)) {
        lost_alerts_store(owed->storage, owed->lost);
    }
    send_next_resolution(owed, now_ms);
}
