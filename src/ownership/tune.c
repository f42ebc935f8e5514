/* `timing: auto`: the leader chooses the fastest timing that these hosts and this network bear (docs/design/auto-timing.md). It is changed
 * through the log, as by hand, with what keeps that safe (pace.c). */

#include "ownership/tune.h"

#include "ownership/core_private.h"

#define TUNE_AWAY (2000 * MS) /* who has not looked for so long knows of no calm */

static uint32_t needed_calm(const struct tuned *tuned)
{
    return tuned->calm_ms != 0 ? tuned->calm_ms : TUNE_FIRST_MS;
}

/* How long the next calm has to be, now that a timing proved to be too fast. */
static uint32_t next_calm(const struct tune_input *input)
{
    uint32_t calm = needed_calm(&input->tuned);

    if (input->tuned.calm_ms == 0 || input->stood_ms >= (uint64_t)calm * TUNE_STOOD) {
        return TUNE_CALM_MS;
    }
    if (input->slowed) {
        return calm; /* it was no attempt that failed: delays grow step by step */
    }
    return calm > TUNE_CALM_MAX_MS / 2 ? TUNE_CALM_MAX_MS : 2 * calm;
}

bool tune_decide(const struct tune_input *input, struct timing *ret_timing, struct tuned *ret_tuned)
{
    int first = timing_step_of(input->range.fastest_ms), last = timing_step_of(input->range.slowest_ms);
    int now = timing_step_of(input->timing.interval_ms), to = now < first ? first : MIN(now, last);
    struct tuned tuned = input->tuned;

    if (input->delay.ms > timing_bears_ms(timing_step(to)) && to < last) {
        while (to < last && input->delay.ms > timing_bears_ms(timing_step(to))) {
            to++;
        }
        tuned.delay = input->delay;
        tuned.delay.times = 0;
        tuned.calm_ms = next_calm(input);
    } else if (to == now && to > first && input->calm_ms >= needed_calm(&tuned) && input->stood_ms >= TUNE_FIRST_MS &&
               input->delay.ms <= timing_bears_ms(timing_step(to - 1))) {
        to--;
        tuned.delay = to == first ? (struct delay){0} : tuned.delay;
    }
    if (timing_equal(timing_step(to), &input->timing)) {
        return false;
    }
    *ret_timing = *timing_step(to);
    *ret_tuned = tuned;
    return true;
}

bool tune_lead(struct core *core, time_ns now, struct actions *actions)
{
    const struct table *table = core->table;
    struct tune_input input = {.range = table->settings.range, .timing = table->timing, .tuned = table->tuned};
    struct timing timing;
    struct tuned tuned;
    int step = timing_step_of(table->timing.interval_ms);

    if (!timing_is_auto(&table->settings)) {
        return false;
    }
    bool was_away = core->tune.looked == 0 || now > core->tune.looked + TUNE_AWAY;
    if (core->tune.index != table->timing_change.index || was_away) {
        core->tune.index = table->timing_change.index;
        core->tune.since = now;
        core->tune.slowed = !was_away && step > core->tune.step;
        core->tune.step = step;
    }
    core->tune.looked = now;
    core_delay(core, now, &input.delay);
    struct delay pause = core_pause(core, now);
    if (pause.ms > input.delay.ms) {
        input.delay = pause;
    }
    for (int i = 0; i < TIMING_STEPS_N; i++) {
        if (was_away || input.delay.ms > timing_bears_ms(timing_step(i))) {
            core->tune.calm[i] = now;
        }
    }
    input.slowed = core->tune.slowed;
    input.stood_ms = (now - core->tune.since) / MS;
    input.calm_ms = step > 0 ? (now - core->tune.calm[step - 1]) / MS : 0;
    if (!tune_decide(&input, &timing, &tuned)) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_TUNE);
    command->tune.index = table->timing_change.index;
    command->tune.timing = timing;
    command->tune.tuned = tuned;
    leader_propose(core, actions);
    return true;
}
