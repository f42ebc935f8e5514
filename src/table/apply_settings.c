/* Settings, and the timing, which changes while some nodes still go by the one before (docs/design/leases.md). */

#include "table/apply.h"
#include "table/detail.h"
#include "table/timing.h"

/* node: whose delay it is for; SLOT_NONE: nobody's */
static void change_timing(const struct apply *apply, const struct timing *timing, int node)
{
    struct table *table = apply->table;
    struct timing_change *change = &table->timing_change;
    char text[TIMING_TEXT_SIZE];

    change->lenient = timing_lenient(timing, change->open ? &change->lenient : &table->timing);
    change->index = apply->index;
    change->open = true;
    change->is_for_restart = false;
    table->timing = *timing;
    if (table->format >= 3 && timing_equal(timing, timing_step(timing_step_of(timing->interval_ms)))) {
        TEXT_COPY(text, timing_step_name(timing->interval_ms));
    } else {
        timing_text(timing, text);
    }
    apply_history(apply, HISTORY_TIMING, REASON_NEW, SLOT_NONE, node, text);
}

bool apply_settings_put(const struct apply *apply, const struct settings *settings)
{
    struct table *table = apply->table;
    struct settings next = *settings;

    next.timing = table->timing;
    bool others = !settings_equal(&table->settings, &next);
    if (next.range.fastest_ms != table->settings.range.fastest_ms || next.range.slowest_ms != table->settings.range.slowest_ms) {
        table->tuned = (struct tuned){0};
    }
    table->settings = next;
    if (table->format >= 2 && !timing_is_auto(settings) && settings->timing.interval_ms != 0 && !timing_equal(&table->timing, &settings->timing)) {
        table->settings.timing = settings->timing;
        change_timing(apply, &settings->timing, SLOT_NONE);
    }
    return others;
}

void apply_settings(const struct apply *apply)
{
    const struct settings *settings = &apply->command->settings;

    if (!check_settings(apply, settings)) {
        return;
    }
    if (apply_settings_put(apply, settings)) {
        apply_note(apply, HISTORY_SETTINGS, "settings");
        apply_revised(apply);
    } else if (apply->table->timing_change.index == apply->index) {
        apply_revised(apply);
    }
}

/* The leader's choice, where it has one. */
void apply_tune(const struct apply *apply)
{
    struct table *table = apply->table;
    const struct timing_range *range = &table->settings.range;
    const struct timing *timing = &apply->command->tune.timing;

    if (!timing_is_auto(&table->settings) || table->timing_change.index != apply->command->tune.index ||
        timing->interval_ms < range->fastest_ms || timing->interval_ms > range->slowest_ms) {
        refuse(apply, OUTCOME_STALE, "the timing was changed meanwhile");
        return;
    }
    if (!check_timing(apply, timing)) {
        return;
    }
    bool slower = timing->interval_ms > table->timing.interval_ms && apply->command->tune.tuned.delay.cause != DELAY_NONE;
    table->tuned = apply->command->tune.tuned;
    table->settings.timing = *timing;
    change_timing(apply, timing, slower ? table->tuned.delay.node : SLOT_NONE);
    apply_changed(apply);
}

/* A longer promise needs the same care as a change of the timing: a voter that is restarted must know that it may have made one. */
void apply_restart(const struct apply *apply)
{
    struct timing_change *change = &apply->table->timing_change;
    struct timing lenient = timing_in_transit(apply->table);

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
    apply_changed(apply);
}

void apply_timing_done(const struct apply *apply)
{
    struct timing_change *change = &apply->table->timing_change;

    if (!change->open || change->index != apply->command->timing_done.index) {
        refuse(apply, OUTCOME_STALE, "the timing was changed again");
        return;
    }
    change->open = false;
    change->is_for_restart = false;
    change->lenient = (struct timing){0};
    apply_changed(apply);
}
