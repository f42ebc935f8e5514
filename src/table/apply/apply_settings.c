/*
 * This file applies the commands that change the cluster's settings and its timing, which is the heartbeat
 * interval, the timeouts and the length of leases. During a timing change, some nodes still use the previous
 * timing; see docs/design/leases.md.
 */

#include "base/rule.h"
#include "table/apply/apply.h"
#include "table/stored/defaults.h"
#include "table/detail.h"
#include "table/format.h"
#include "table/timing.h"

/* Starts a change to a new timing, and records it in the history. `node` is the node whose delay caused
 * the change, or SLOT_NONE. */
static void start_timing_change(const struct apply *apply, const struct timing *timing, int node)
{
    struct table *table = apply->table;
    struct timing_change *change = &table->timing_change;
    char text[TIMING_TEXT_SIZE];

    change->lenient = timing_merge_conservatively(timing, change->open ? &change->lenient : &table->timing);
    change->index = apply->index;
    change->open = true;
    change->is_for_restart = false;
    table->timing = *timing;
    if (table->format >= HISTORY_DETAILS_FORMAT &&
        timing_equal(timing, timing_get_step(timing_find_step_for_interval(timing->interval_ms)))) {
        TEXT_COPY(text, timing_get_step_name(timing->interval_ms));
    } else {
        timing_format(timing, text);
    }
    apply_add_history_event(apply, HISTORY_TIMING, REASON_NEW, SLOT_NONE, node, text);
}

/* Keeps a ceiling that has been lowered in the table until the promises made under it have expired (L7). */
static void keep_earlier_ceiling(const struct apply *apply, uint32_t ceiling_ms)
{
    struct timing_change *change = &apply->table->timing_change;

    change->lenient = timing_get_effective(apply->table);
    change->ceiling_ms = MAX(change->ceiling_ms, ceiling_ms);
    change->index = apply->index;
    change->open = true;
    change->is_for_restart = false;
}

/* Stores validated settings, and starts a timing change if they contain a new timing. Returns whether any
 * setting other than that timing has changed. */
bool apply_store_settings(const struct apply *apply, const struct settings *settings)
{
    struct table *table = apply->table;
    struct settings next = *settings;

    next.timing = table->timing;
    defaults_fill_missing(&next, apply->command->format);
    if (apply->command->format < table->format) {
        /* The command was proposed just before the switch of the format, and must not undo it. */
        defaults_copy_missing(&next, &table->settings, apply->command->format);
        retired_values_fill_missing(&next.retired, table->format);
    }
    bool other_settings_changed = !settings_equal(&table->settings, &next);
    if (next.range.fastest_ms != table->settings.range.fastest_ms ||
        next.range.slowest_ms != table->settings.range.slowest_ms) {
        table->tuned = (struct tuned){0};
    }
    uint32_t earlier_ceiling_ms = timing_get_ceiling_ms(table);
    table->settings = next;
    if (timing_get_ceiling_ms(table) < earlier_ceiling_ms && RULE(L7_CEILING)) {
        keep_earlier_ceiling(apply, earlier_ceiling_ms);
    }
    bool has_fixed_timing = !timing_is_auto(settings) && settings->timing.interval_ms != 0;
    if (table->format >= TIMING_CHANGE_FORMAT && has_fixed_timing &&
        !timing_equal(&table->timing, &settings->timing)) {
        table->settings.timing = settings->timing;
        start_timing_change(apply, &settings->timing, SLOT_NONE);
    }
    return other_settings_changed;
}

void apply_settings(const struct apply *apply)
{
    const struct settings *settings = &apply->command->settings;

    if (!check_settings(apply, settings)) {
        return;
    }
    if (apply_store_settings(apply, settings)) {
        apply_add_simple_history_event(apply, HISTORY_SETTINGS, "settings");
        apply_mark_new_revision(apply);
    } else if (apply->table->timing_change.index == apply->index) {
        apply_mark_new_revision(apply);
    }
}

/* Applies the timing that the leader has proposed for `timing: auto`. */
void apply_auto_timing_change(const struct apply *apply)
{
    struct table *table = apply->table;
    const struct timing_range *range = &table->settings.range;
    const struct timing *timing = &apply->command->tune.timing;

    if (!timing_is_auto(&table->settings) || table->timing_change.index != apply->command->tune.index ||
        timing->interval_ms < range->fastest_ms || timing->interval_ms > range->slowest_ms) {
        refuse(apply, OUTCOME_STALE, "the timing was changed in the meantime");
        return;
    }
    if (!check_timing(apply, timing)) {
        return;
    }
    bool is_slowed_by_delay = timing->interval_ms > table->timing.interval_ms &&
                              apply->command->tune.tuned.delay.cause != DELAY_NONE;
    table->tuned = apply->command->tune.tuned;
    table->settings.timing = *timing;
    start_timing_change(apply, timing, is_slowed_by_delay ? table->tuned.delay.node : SLOT_NONE);
    apply_mark_table_changed(apply);
}

/*
 * Allows the voters to promise a longer lease to a daemon that is about to restart. This is recorded in the
 * table like a timing change, because a voter that itself restarts must know that it may have made such a
 * promise.
 */
void apply_restart_announcement(const struct apply *apply)
{
    struct timing_change *change = &apply->table->timing_change;
    struct timing lenient = timing_get_effective(apply->table);

    lenient.promise_ms = MAX(lenient.promise_ms, apply->command->restart.promise_ms);
    if (!check_timing(apply, &lenient)) {
        return;
    }
    if (!change->open) {
        change->is_for_restart = true;
    }
    change->lenient = lenient;
    change->index = apply->index;
    change->open = true;
    apply_mark_table_changed(apply);
}

/* Ends a timing change, once every node uses the new timing. */
void apply_end_of_timing_change(const struct apply *apply)
{
    struct timing_change *change = &apply->table->timing_change;

    if (!change->open || change->index != apply->command->timing_done.index) {
        refuse(apply, OUTCOME_STALE, "the timing was changed again");
        return;
    }
    change->open = false;
    change->is_for_restart = false;
    change->lenient = (struct timing){0};
    change->ceiling_ms = 0;
    apply_mark_table_changed(apply);
}
