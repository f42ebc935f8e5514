/* Notes what the clients of this node's VIPs get without a quorum. See uptime_log.h. */

#include "daemon/uptime/uptime_log.h"

#include <stdlib.h>

#include "api/vip/own_service.h"
#include "daemon/context.h"
#include "wire/uptime_value.h"

struct entry
{
    char name[NAME_SIZE]; /* A slot may be given to another VIP. */
    struct own_service last;
    uint64_t round; /* the round in which `last` was observed */
    struct uptime uptime;
};

struct uptime_log
{
    uint64_t round; /* It counts the observations. */
    int64_t observed_ms;
    int64_t served_since_ms; /* the argument of the observation that is under way */
    int entries_end;
    struct entry entries[VIPS_MAX]; /* by slot */
};

struct uptime_log *uptime_log_new(void)
{
    return daemon_alloc(sizeof(struct uptime_log));
}

void uptime_log_free(struct uptime_log *log)
{
    free(log);
}

static struct entry *get_entry(struct uptime_log *log, const struct table *table, int slot)
{
    struct entry *entry = &log->entries[slot];

    if (!streq(entry->name, table->vips[slot].name)) {
        *entry = (struct entry){0};
        TEXT_COPY(entry->name, table->vips[slot].name);
    }
    log->entries_end = MAX(log->entries_end, slot + 1);
    return entry;
}

/* Returns since when the VIP has been in its present state, as far as the log does not have that yet. */
static int64_t find_state_start_ms(const struct uptime_log *log, struct own_service last,
                                   struct own_service present, int64_t now_ms)
{
    if (last.state == OWN_SERVICE_NONE) {
        return now_ms - present.lag.failure_ms;
    }
    if (last.state == present.state) {
        return log->observed_ms;
    }
    return MIN(now_ms - present.lag.failure_ms - last.lag.recovery_ms, log->observed_ms);
}

static void observe_vip(void *ud, const struct api_view *view, int slot, struct own_service service)
{
    struct uptime_log *log = ud;
    struct entry *entry = get_entry(log, view->table, slot);
    struct uptime *uptime = &entry->uptime;
    const struct own_service last = entry->round + 1 == log->round ? entry->last : (struct own_service){0};
    struct period period = {find_state_start_ms(log, last, service, view->wall_ms), view->wall_ms};

    if (service.state == OWN_SERVICE_FAULTY) {
        periods_remove(&uptime->served, period);
        periods_add(&uptime->faulty, period);
    } else {
        bool is_owner = view->table->vips[slot].owner == table_node_by_id(view->table, view->daemon->id);

        if (log->served_since_ms != 0 && is_owner) {
            period.from_ms = log->served_since_ms;
        }
        periods_remove(&uptime->faulty, period);
        periods_add(&uptime->served, period);
    }
    entry->last = service;
    entry->round = log->round;
}

void uptime_log_observe(struct uptime_log *log, const struct api_view *view, int64_t served_since_ms)
{
    log->round++;
    log->served_since_ms = served_since_ms;
    api_judge_own_vips(view, observe_vip, log);
    log->observed_ms = view->wall_ms;
}

void uptime_log_observe_nothing(struct uptime_log *log)
{
    log->round++;
}

void uptime_log_extend(struct uptime_log *log, int64_t earliest_ms, int64_t now_ms)
{
    int64_t end_ms = 0;

    FOR_FIRST(entry, log->entries, log->entries_end) {
        end_ms = MAX(end_ms, uptime_get_end_ms(&entry->uptime));
    }
    FOR_FIRST(entry, log->entries, log->entries_end) {
        if (end_ms >= earliest_ms && periods_get_end_ms(&entry->uptime.served) == end_ms) {
            periods_add(&entry->uptime.served, (struct period){end_ms, now_ms});
        }
    }
}

void uptime_log_interrupt(struct uptime_log *log)
{
    FOR_FIRST(entry, log->entries, log->entries_end) {
        entry->uptime.is_still_faulty = entry->round == log->round && entry->last.state == OWN_SERVICE_FAULTY;
    }
    log->round++;
}

const struct value *uptime_log_make_value(const struct uptime_log *log, struct value_arena *arena,
                                          int64_t now_ms)
{
    struct uptime_writer writer;

    uptime_writer_init(&writer, arena, now_ms);
    FOR_FIRST(entry, log->entries, log->entries_end) {
        if (!uptime_is_empty(&entry->uptime)) {
            uptime_writer_add(&writer, entry->name, &entry->uptime);
        }
    }
    return writer.n_groups > 0 && !value_failed(arena) ? writer.root : NULL;
}

struct restoration
{
    struct uptime_log *log;
    const struct table *table;
};

static void restore_group(void *ud, const struct uptime *uptime, const struct value *names)
{
    const struct restoration *restoration = ud;

    FOR_ITEMS(name, names) {
        int slot = table_vip_by_name(restoration->table, value_as_string(name, ""));

        if (slot != SLOT_NONE) {
            struct entry *entry = get_entry(restoration->log, restoration->table, slot);

            periods_add_all(&entry->uptime.served, &uptime->served);
            periods_add_all(&entry->uptime.faulty, &uptime->faulty);
        }
    }
}

void uptime_log_restore(struct uptime_log *log, const struct table *table, const struct value *stored)
{
    uptime_value_read(stored, 0, restore_group, &(struct restoration){log, table});
}
