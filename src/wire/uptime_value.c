/* Converts the uptimes of VIPs to and from a value. See uptime_value.h. */

#include "wire/uptime_value.h"

/* No sum or difference of a few such times overflows. */
#define TIME_MAX_MS (INT64_C(1) << 53)

static struct value *make_periods(struct value_arena *arena, const struct periods *set)
{
    struct value *times = value_array(arena);

    FOR_FIRST(period, set->items, set->n) {
        value_push(arena, times, value_int(arena, period->from_ms));
        value_push(arena, times, value_int(arena, period->until_ms));
    }
    return times;
}

static bool is_same_uptime(const struct uptime *a, const struct uptime *b)
{
    return periods_equal(&a->served, &b->served) && periods_equal(&a->faulty, &b->faulty);
}

void uptime_writer_init(struct uptime_writer *writer, struct value_arena *arena, int64_t now_ms)
{
    *writer = (struct uptime_writer){.arena = arena, .groups = value_array(arena)};
    writer->root = value_row(arena, "now_ms %jd, groups %p", now_ms, writer->groups);
}

/* Returns the array of names for the VIPs with this uptime. */
static struct value *find_or_add_group(struct uptime_writer *writer, const struct uptime *uptime)
{
    struct value_arena *arena = writer->arena;

    FOR_FIRST(group, writer->recent, MIN(writer->n_groups, UPTIME_RECENT_GROUPS)) {
        if (is_same_uptime(group->uptime, uptime)) {
            return group->names;
        }
    }
    struct value *names = value_array(arena);
    value_push(arena, writer->groups,
               value_row(arena, "served %p, faulty %p, vips %p", make_periods(arena, &uptime->served),
                         make_periods(arena, &uptime->faulty), names));
    writer->recent[writer->n_groups % UPTIME_RECENT_GROUPS] = (struct uptime_group){uptime, names};
    writer->n_groups++;
    return names;
}

void uptime_writer_add(struct uptime_writer *writer, const char *name, const struct uptime *uptime)
{
    value_push(writer->arena, find_or_add_group(writer, uptime), value_string(writer->arena, name));
}

/* Returns -1 unless the value is a plausible Unix time. */
static int64_t read_time_ms(const struct value *value)
{
    int64_t time_ms = value_as_int(value, -1);

    return time_ms >= 0 && time_ms <= TIME_MAX_MS ? time_ms : -1;
}

static bool read_periods(const struct value *times, int64_t shift_ms, struct periods *ret)
{
    if (!value_is(times, VALUE_ARRAY) || times->n % 2 != 0 || times->n > 2 * PERIODS_MAX) {
        return false;
    }
    for (const struct value *from = value_first(times); from != NULL; from = from->next->next) {
        int64_t from_ms = read_time_ms(from);
        int64_t until_ms = read_time_ms(from->next);

        if (from_ms < 0 || until_ms < 0) {
            return false;
        }
        periods_add(ret, (struct period){MAX(from_ms + shift_ms, 0), until_ms + shift_ms});
    }
    return true;
}

void uptime_value_read(const struct value *root, int64_t now_ms, uptime_callback *callback, void *ud)
{
    int64_t written_ms = read_time_ms(value_get(root, "now_ms"));

    if (written_ms < 0) {
        return;
    }
    int64_t shift_ms = now_ms != 0 ? now_ms - written_ms : 0;
    FOR_ITEMS(group, value_get(root, "groups")) {
        struct uptime uptime = {0};
        const struct value *names = value_get(group, "vips");

        if (read_periods(value_get(group, "served"), shift_ms, &uptime.served) &&
            read_periods(value_get(group, "faulty"), shift_ms, &uptime.faulty) &&
            value_is(names, VALUE_ARRAY)) {
            callback(ud, &uptime, names);
        }
    }
}
