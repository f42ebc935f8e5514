/* Keeps this node's log of service. See service_log.h. */

#include "api/vip/service_log.h"

#include <stdlib.h>

#include "api/request/stateless_holder.h"
#include "api/service/service_report.h"
#include "api/vip/served.h"
#include "table/history.h"
#include "table/vip/serving.h"

#define WATCHED_NAME ""         /* An encoded log has `watched` under this name, which no VIP can have. */
#define OBSERVED_VIPS_PER_MS 10 /* A large table is observed less often. */
#define QUIET_AFTER_MS 5000
#define QUIET_INTERVAL_MS 2000
/* A poll that is later than a failover and this shows that the daemon has not run. */
#define PAUSE_MIN_MS 1000
#define CLOCK_STEP_MIN_MS 500
#define RECENT_MS 1000
/* A node has found a dead port by this time after the VIP's arrival, if clients keep coming. */
#define DEAD_PORT_FOUND_MS 6000
#define OUTDATED_TABLE_MS 3000
/* Nodes notice the loss and the return of a quorum, and the verdict of a check, within this time of each
 * other. */
#define WATCH_MARGIN_MS 5000
/* The owner's verdict on a backend is in the table within this time of the check's last run. */
constexpr int64_t BACKEND_VERDICT_DELAY_MS = 2500;
constexpr uint64_t RECENT_HISTORY_ENTRIES = 256;

struct observation
{
    enum logged_state state;
    bool is_known;
    struct condition fault;
};

static struct vip_log *claim_entry(struct service_log *log, const struct table *table, int slot)
{
    struct vip_log *entry = &log->vips[slot];

    if (!addr_equal(&entry->addr, &table->vips[slot].address.addr)) {
        *entry = (struct vip_log){.addr = table->vips[slot].address.addr};
    }
    log->vips_end = MAX(log->vips_end, slot + 1);
    return entry;
}

const struct vip_log *service_log_get(const struct service_log *log, const struct table *table, int slot)
{
    static const struct vip_log EMPTY;

    if (log == NULL || !addr_equal(&log->vips[slot].addr, &table->vips[slot].address.addr)) {
        return &EMPTY;
    }
    return &log->vips[slot];
}

const struct histogram *service_log_get_unheld_times(const struct service_log *log)
{
    static const struct histogram EMPTY;

    return log != nullptr ? &log->unheld : &EMPTY;
}

int64_t service_log_get_recovery_ms(const struct vip_log *entry)
{
    return periods_get_last_start_ms(&entry->uptime.served);
}

/* ---------------------------------------------------------------- Observing */

static bool awaits_answer_of_backend(const struct api_call *call, int slot)
{
    const struct vip *vip = &call->table->vips[slot];

    for (int i = 0; i < call->table->services_end; i++) {
        const struct service *service = &call->table->services[i];

        FOR_FIRST(member, service->vips, service->n_vips) {
            if (*member == slot &&
                api_service_awaits_first_answer(service, api_get_service_report(call, vip->owner, i),
                                                vip->address.addr.family)) {
                return true;
            }
        }
    }
    return false;
}

/* A recorded outage ends only on evidence. A restarted owner has no results of checks at first. Silent
 * backends are the one fault that the table does not show, and only a client can refute it. */
static bool has_recovered(const struct api_call *call, int slot, const struct vip_log *entry)
{
    const struct table *table = call->table;

    FOR_BITS(check, table_checks_of(table, &table->vips[slot]) & table->required) {
        const struct check *results = &table->checks[check];

        if (!has_bit(results->passing | (results->failing & results->recovered), table->vips[slot].owner)) {
            return false;
        }
    }
    bool may_be_silent = entry->fault == CONDITION_NONE || entry->fault == CONDITION_BACKENDS_SILENT;
    return !may_be_silent || !awaits_answer_of_backend(call, slot);
}

static struct observation judge_vip(const struct api_call *call, const struct served_scan *scan, int slot,
                                    const struct vip_log *entry)
{
    struct observation seen = {.state = LOGGED_FAULTY, .is_known = true};

    switch (api_judge_served(call, scan, slot).state) {
    case SERVED_YES:
    case SERVED_PAUSED: /* Planned work leaves no outage in the history. */
        seen.state = LOGGED_SERVED;
        break;
    case SERVED_RECOVERING:
        seen.state = has_recovered(call, slot, entry) ? LOGGED_SERVED : LOGGED_FAULTY;
        break;
    case SERVED_UNREACHABLE:
        seen.state = call->table->vips[slot].silence == 0 ? LOGGED_SERVED : LOGGED_FAULTY;
        seen.fault.kind = CONDITION_VIP_UNREACHABLE;
        break;
    case SERVED_FAULTY:
        (void)api_find_serving_fault(call, slot, &seen.fault);
        break;
    case SERVED_STARTING:
        seen.fault.kind = CONDITION_UNITS_STARTING;
        break;
    case SERVED_UNHELD:
    case SERVED_MOVING:
        seen.state = LOGGED_NOTHING;
        break;
    case SERVED_DISABLED:
    case SERVED_UNKNOWN:
        return (struct observation){.state = LOGGED_NOTHING};
    }
    return seen;
}

/* Returns when a change last gave the service a new backend, or 0 if the recent history lacks that. */
static int64_t find_new_backend_ms(const struct table *table, const struct service *service)
{
    uint64_t index = 0;

    FOR_FIRST(backend, service->backends, service->n_backends) {
        index = MAX(index, backend->added);
    }
    FOR_ENTRIES_BEFORE(entry, table, table->n_history, RECENT_HISTORY_ENTRIES) {
        if (entry->index == index && index != service->created) {
            return entry->at_ms;
        }
    }
    return 0;
}

/* A new backend that fails with its first verdict has never worked, so the fault is as old as the change. */
static int64_t find_age_of_backends_fault_ms(const struct api_call *call, const struct condition *fault)
{
    const struct service *service = &call->table->services[table_service_by_name(call->table, fault->detail)];
    const struct check_spec *check = &service->check;
    int64_t first_verdict_ms = (int64_t)check->fall * check->every_ms + BACKEND_VERDICT_DELAY_MS;
    int64_t age_ms = call->view->wall_ms - find_new_backend_ms(call->table, service);

    if (age_ms >= 0 && age_ms <= first_verdict_ms) {
        return age_ms;
    }
    return serving_get_lag_of_condition(call->table, fault).failure_ms;
}

/* Returns when the VIP's service has resumed. New backends cannot have served before they were added. */
static int64_t find_fault_end_ms(const struct api_call *call, int slot, const struct vip_log *entry)
{
    const struct table *table = call->table;
    int64_t end_ms = call->view->wall_ms - entry->recovery_lag_ms;

    if (entry->fault != CONDITION_BACKENDS_FAIL) {
        return end_ms;
    }
    FOR_FIRST(service, table->services, table->services_end) {
        FOR_FIRST(member, service->vips, service->n_vips) {
            if (*member == slot) {
                end_ms = MAX(end_ms, find_new_backend_ms(table, service));
            }
        }
    }
    return MIN(end_ms, call->view->wall_ms);
}

/* Returns how long ago the evidence ended that a faulty VIP works on its holder. */
static int64_t find_fault_age_ms(const struct api_call *call, int slot, const struct condition *fault)
{
    const struct table *table = call->table;

    if (fault->kind == CONDITION_VIP_UNREACHABLE) {
        return core_estimate_unreachable_ms(call->core, slot, call->now);
    }
    if (fault->kind == CONDITION_BACKENDS_FAIL) {
        return find_age_of_backends_fault_ms(call, fault);
    }
    if (fault->kind != CONDITION_BACKENDS_SILENT) {
        return serving_get_lag_of_condition(table, fault).failure_ms;
    }
    int service = table_service_by_name(table, fault->detail);
    return call->view->wall_ms -
           api_find_service_silence_ms(&table->services[service],
                                       api_get_service_report(call, fault->node, service),
                                       table->vips[slot].address.addr.family);
}

/* Returns since when a VIP that is not served has been faulty, on its holder or on the node that it has just
 * left. */
static int64_t find_fault_start_ms(const struct api_call *call, int slot, const struct observation *seen)
{
    const struct vip *vip = &call->table->vips[slot];
    int64_t now_ms = call->view->wall_ms;

    if (vip->reason == REASON_HEALTH && vip->prev != SLOT_NONE && now_ms < vip->moved_ms + RECENT_MS) {
        return now_ms - serving_get_lag_on_node(call->table, vip, vip->prev).failure_ms;
    }
    if (seen->state != LOGGED_FAULTY) {
        return now_ms;
    }
    int64_t start_ms = now_ms - find_fault_age_ms(call, slot, &seen->fault);
    if (vip->unserved_since_ms != 0 && api_has_quorum(call->view)) {
        start_ms = MIN(start_ms, vip->unserved_since_ms);
    }
    return MIN(MAX(start_ms, vip->moved_ms), now_ms);
}

/* Evidence comes late, so a change of the state also corrects the recent past. */
static void log_change(const struct api_call *call, int slot, const struct observation *seen,
                       struct vip_log *entry)
{
    struct uptime *uptime = &entry->uptime;
    int64_t now_ms = call->view->wall_ms;

    if (seen->state == LOGGED_SERVED) {
        bool has_stayed = entry->holder == api_get_holder(call->view, slot);
        const struct period service = {has_stayed ? find_fault_end_ms(call, slot, entry) : now_ms,
                                       now_ms + 1};

        periods_remove(&uptime->faulty, service);
        periods_add(&uptime->served, service);
        return;
    }
    const struct period fault = {find_fault_start_ms(call, slot, seen), now_ms};
    periods_remove(&uptime->served, fault);
    periods_add(&uptime->faulty, fault);
    if (entry->state == LOGGED_SERVED && entry->holder != SLOT_NONE) {
        uint64_t silence_ms = MIN(core_get_silence_ms(call->core, entry->holder, call->now),
                                  core_get_failover_ms(call->core) + PAUSE_MIN_MS);

        periods_remove(&uptime->served, (struct period){now_ms - (int64_t)silence_ms, now_ms});
    }
}

static void note_interruption(const struct api_call *call, const struct observation *seen,
                              struct vip_log *entry)
{
    int64_t now_ms = call->view->wall_ms;

    if (seen->state == LOGGED_SERVED || !seen->is_known) {
        entry->interrupted_ms = 0;
        entry->faulty_ms = 0;
    } else if (entry->interrupted_ms == 0) {
        entry->interrupted_ms = now_ms;
    }
    if (seen->state == LOGGED_FAULTY && entry->faulty_ms == 0) {
        entry->faulty_ms = now_ms;
    }
    if (seen->state != LOGGED_FAULTY) {
        entry->recovery_lag_ms = 0;
    } else if (seen->fault.kind != CONDITION_NONE) {
        entry->fault = seen->fault.kind;
        entry->recovery_lag_ms = serving_get_lag_of_condition(call->table, &seen->fault).recovery_ms;
    }
}

/* A VIP that leaves a node for a dead port soon after its arrival has not been served there. That also holds
 * for a VIP that stays with such a port. */
static void log_time_without_server(const struct api_call *call, int slot, const struct observation *seen,
                                    struct vip_log *entry)
{
    const struct vip *vip = &call->table->vips[slot];
    bool has_fled = vip->reason == REASON_HEALTH && vip->cause.kind == CONDITION_PORT_DEAD;
    int64_t found_ms = vip->moved_ms != entry->fled_ms && has_fled ? vip->moved_ms : 0;

    if (found_ms == 0 && seen->fault.kind == CONDITION_PORT_DEAD && entry->state != LOGGED_FAULTY) {
        found_ms = call->view->wall_ms;
    }
    if (entry->fled_ms != 0 && found_ms != 0 && found_ms < entry->fled_ms + DEAD_PORT_FOUND_MS) {
        const struct period fault = {entry->fled_ms, found_ms};

        periods_remove(&entry->uptime.served, fault);
        periods_add(&entry->uptime.faulty, fault);
    }
    entry->fled_ms = has_fled ? vip->moved_ms : 0;
}

/* When a quorum returns, the table may still have a fault that the VIP's holder has seen end. */
static bool is_recorded_fault_outdated(const struct service_log *log, const struct api_call *call, int slot)
{
    int64_t since_ms = call->table->vips[slot].unserved_since_ms;
    int64_t return_ms = periods_get_last_start_ms(&log->watched.served);

    if (since_ms == 0 || since_ms >= return_ms || call->view->wall_ms >= return_ms + OUTDATED_TABLE_MS) {
        return false;
    }
    return periods_get_end_ms(&log->vips[slot].uptime.served) >= return_ms - RECENT_MS;
}

/* A planned move leaves the VIP on its previous owner for a while. */
static int find_holder(const struct api_call *call, int slot, const struct observation *seen,
                       const struct vip_log *entry)
{
    int holder = api_get_holder(call->view, slot);

    if (holder != entry->holder && entry->state == LOGGED_SERVED && seen->state == LOGGED_SERVED &&
        core_answers_on_previous_owner(call->core, slot, call->now)) {
        return entry->holder;
    }
    return holder;
}

/* One node counts each new holder: that node itself, or the leader for one that gets no heartbeats. */
static void count_time_without_holder(struct service_log *log, const struct api_call *call,
                                      const struct vip_log *entry, int holder)
{
    const struct table *table = call->table;
    bool is_counted_here = has_bit(table->voters, holder) ? table->nodes[holder].id == call->daemon->id
                                                          : core_is_leader(call->core);
    int64_t held_ms =
        MAX(periods_get_end_ms(&entry->uptime.served), periods_get_end_ms(&entry->uptime.faulty));

    if (is_counted_here && entry->was_held && held_ms != 0) {
        histogram_add_sample(&log->unheld, (uint64_t)MAX(call->view->wall_ms - held_ms, 0) * 1000);
    }
}

/* `lasted` is the time since the last observation, in which the states are taken to have lasted. */
static void observe_vip(struct service_log *log, const struct api_call *call, const struct served_scan *scan,
                        int slot, struct period lasted)
{
    const struct vip *vip = &call->table->vips[slot];
    struct vip_log *entry = claim_entry(log, call->table, slot);
    struct observation seen = judge_vip(call, scan, slot, entry);

    periods_add(&entry->uptime.served, (struct period){0, log->settled_until_ms});
    if (entry->state != LOGGED_NOTHING) {
        periods_add(entry->state == LOGGED_SERVED ? &entry->uptime.served : &entry->uptime.faulty, lasted);
    }
    if (seen.state == LOGGED_FAULTY && is_recorded_fault_outdated(log, call, slot)) {
        seen.state = LOGGED_SERVED;
        periods_add(&entry->uptime.served,
                    (struct period){periods_get_end_ms(&entry->uptime.served), call->view->wall_ms});
    }
    int holder = find_holder(call, slot, &seen, entry);
    bool has_unseen_failover = entry->state == LOGGED_SERVED && seen.state == LOGGED_SERVED &&
                               holder != entry->holder && vip->moved_ms >= lasted.from_ms &&
                               reason_is_fault(vip->reason);
    if (has_unseen_failover) {
        log_change(call, slot, &(struct observation){.state = LOGGED_NOTHING}, entry);
        entry->state = LOGGED_NOTHING;
    }
    if (seen.state != LOGGED_NOTHING && (entry->state == LOGGED_NOTHING || holder != entry->holder)) {
        count_time_without_holder(log, call, entry, holder);
    }
    if (seen.state == LOGGED_NOTHING && (entry->state != LOGGED_NOTHING || holder != entry->holder)) {
        log->moving_ms = call->view->wall_ms;
    }
    if (seen.state != entry->state) {
        log_change(call, slot, &seen, entry);
        log->n_changes++;
    }
    log_time_without_server(call, slot, &seen, entry);
    note_interruption(call, &seen, entry);
    if (seen.state == LOGGED_SERVED && vip->unserved_since_ms == 0) {
        entry->fault = CONDITION_NONE;
    } else if (seen.is_known) {
        log->unsettled_ms = call->view->wall_ms;
    }
    entry->state = seen.state;
    entry->holder = holder;
    entry->was_held |= seen.state != LOGGED_NOTHING;
}

static void observe(struct service_log *log, const struct api_view *view, struct period lasted)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(view, &arena);
    const struct table *table = view->table;
    int self = table_node_by_id(table, view->daemon->id);
    bool is_voter = self != SLOT_NONE && has_bit(table->voters, self);
    bool was_watching = periods_get_end_ms(&log->watched.served) > lasted.from_ms;
    struct served_scan scan;

    if (!is_voter) {
        log->settled_until_ms = 0; /* Such a node has not seen the other nodes' VIPs. */
    }
    periods_add(&log->watched.served, (struct period){0, log->settled_until_ms});
    if (!api_has_quorum(view)) {
        log->unsettled_ms = view->wall_ms;
    } else if (is_voter) {
        periods_add(&log->watched.served, was_watching ? lasted : (struct period){0});
        periods_add(&log->watched.served, (struct period){view->wall_ms, view->wall_ms + 1});
    }
    api_begin_served_scan(&call, &scan);
    for (int slot = 0; slot < MAX(table->vips_end, log->vips_end); slot++) {
        if (vip_is_there(&table->vips[slot]) && table->vips[slot].settings.enabled) {
            observe_vip(log, &call, &scan, slot, lasted);
        } else if (log->vips[slot].addr.family != 0) {
            log->vips[slot] = (struct vip_log){0};
        }
    }
    log->settled_until_ms = 0;
    log->observed_ms = view->wall_ms;
    log->observed_index = table->applied;
}

static void shift_time(int64_t *time_ms, int64_t by_ms)
{
    *time_ms += *time_ms != 0 ? by_ms : 0;
}

static void follow_clock_step(struct service_log *log, const struct table *table, int64_t step_ms)
{
    /* The table's times do not move, so the outages that it has would look like new ones. */
    FOR_VIPS(slot, vip, table) {
        struct periods *served = &log->vips[slot].uptime.served;

        periods_remove(served,
                       (struct period){INT64_MIN, MIN(vip->held_ms, periods_get_last_start_ms(served))});
    }
    FOR_FIRST(entry, log->vips, log->vips_end) {
        periods_shift(&entry->uptime.served, step_ms);
        periods_shift(&entry->uptime.faulty, step_ms);
        shift_time(&entry->interrupted_ms, step_ms);
        shift_time(&entry->faulty_ms, step_ms);
    }
    periods_shift(&log->watched.served, step_ms);
    shift_time(&log->unsettled_ms, step_ms);
    shift_time(&log->observed_ms, step_ms);
    shift_time(&log->polled_ms, step_ms);
}

static bool is_quiet(const struct service_log *log, const struct api_view *view)
{
    if (view->wall_ms < log->unsettled_ms + QUIET_AFTER_MS || view->table->applied != log->observed_index) {
        return false;
    }
    return api_has_quorum(view) && core_are_owners_steady(view->core, view->now);
}

uint32_t service_log_get_interval_ms(const struct service_log *log, const struct table *table)
{
    bool is_moving =
        table->applied != log->observed_index || llabs(log->polled_ms - log->moving_ms) < RECENT_MS;

    return is_moving ? SERVICE_LOG_MOVE_INTERVAL_MS : SERVICE_LOG_INTERVAL_MS;
}

bool service_log_poll(struct service_log *log, const struct api_view *view)
{
    int64_t elapsed_ms = (int64_t)((view->now - log->polled_at) / MS);
    int64_t step_ms = view->wall_ms - log->polled_ms - elapsed_ms;

    if (log->polled_at != 0 && llabs(step_ms) >= CLOCK_STEP_MIN_MS) {
        follow_clock_step(log, view->table, step_ms);
    }
    bool has_paused = elapsed_ms > core_get_failover_ms(view->core) + PAUSE_MIN_MS;
    const struct period lasted = {log->observed_ms, has_paused ? log->polled_ms : view->wall_ms};
    int64_t interval_ms =
        view->table->vips_end / OBSERVED_VIPS_PER_MS + (is_quiet(log, view) ? QUIET_INTERVAL_MS : 0);

    log->polled_at = view->now;
    log->polled_ms = view->wall_ms;
    if (!has_paused && view->wall_ms < log->observed_ms + interval_ms) {
        return false;
    }
    observe(log, view, lasted);
    return true;
}

/* ---------------------------------------------------------------- Other logs */

void service_log_extend(struct service_log *log, int64_t earliest_ms, int64_t until_ms)
{
    int64_t end_ms = MAX(periods_get_end_ms(&log->watched.served), log->settled_until_ms);

    FOR_FIRST(entry, log->vips, log->vips_end) {
        end_ms = MAX(end_ms, periods_get_end_ms(&entry->uptime.served));
    }
    if (end_ms < earliest_ms || end_ms == 0) {
        return;
    }
    const struct period extension = {end_ms - 1, until_ms};
    FOR_FIRST(entry, log->vips, log->vips_end) {
        if (periods_get_end_ms(&entry->uptime.served) >= extension.from_ms) {
            periods_add(&entry->uptime.served, extension);
        }
    }
    if (log->settled_until_ms != 0) {
        log->settled_until_ms = MAX(log->settled_until_ms, until_ms);
    }
}

const struct value *service_log_encode(const struct service_log *log, const struct table *table,
                                       struct value_arena *arena, int64_t now_ms)
{
    struct uptime_writer writer;

    uptime_writer_init(&writer, arena, now_ms);
    uptime_writer_add(&writer, WATCHED_NAME, &log->watched);
    FOR_VIPS(slot, vip, table) {
        uptime_writer_add(&writer, vip->name, &service_log_get(log, table, slot)->uptime);
    }
    return value_failed(arena) ? NULL : writer.root;
}

struct merge
{
    struct service_log *log;
    const struct table *table;
    struct periods watched;
};

static void merge_group(void *ud, const struct uptime *uptime, const struct value *names)
{
    const struct merge *merge = ud;
    struct periods served = uptime->served;

    periods_remove_all(&served, &merge->watched);
    FOR_ITEMS(item, names) {
        const char *name = value_as_string(item, WATCHED_NAME);
        int slot = table_vip_by_name(merge->table, name);

        if (streq(name, WATCHED_NAME)) {
            periods_add_all(&merge->log->watched.served, &uptime->served);
        } else if (slot != SLOT_NONE) {
            struct vip_log *entry = claim_entry(merge->log, merge->table, slot);

            periods_add_all(&entry->uptime.served, &served);
            periods_add_all(&entry->uptime.faulty, &uptime->faulty);
        }
    }
}

/* A node that was cut off believes that it has served. So its log does not count where a quorum has watched.
 */
void service_log_merge(struct service_log *log, const struct table *table, const struct value *other,
                       int64_t now_ms)
{
    struct merge merge = {.log = log, .table = table};

    FOR_FIRST(period, log->watched.served.items, log->watched.served.n) {
        /* Before the first observation, all periods are those of an earlier process. */
        bool is_open = log->observed_ms != 0 && period->until_ms > log->observed_ms;

        periods_add(&merge.watched, (struct period){period->from_ms + WATCH_MARGIN_MS,
                                                    is_open ? now_ms : period->until_ms - WATCH_MARGIN_MS});
    }
    uptime_value_read(other, now_ms, merge_group, &merge);
    log->n_changes++;
}
