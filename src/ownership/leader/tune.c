/*
 * With `timing: auto`, the leader chooses the shortest heartbeat interval and timeouts that the hosts and
 * the network can sustain (docs/design/auto-timing.md). The change goes through the Raft log like a change
 * by an administrator, and the same rules keep it safe (pace.c).
 */

#include "ownership/leader/tune.h"

#include "ownership/leader/leader_private.h"

/*
 * If the leader has not checked the delays for this long, it may have missed some, and restarts its
 * measurement of the time without delays.
 */
#define CHECK_GAP_MAX_NS (2000 * MS)

/* Returns how long the cluster must run without an excessive delay before the next faster timing is tried. */
static uint32_t get_required_delay_free_ms(const struct tuned *tuned)
{
    return tuned->calm_ms != 0 ? tuned->calm_ms : TUNE_STEP_MIN_MS;
}

/* Returns the time without delays that a faster timing will require, now that the current timing has
 * proved too fast. */
static uint32_t compute_next_required_delay_free_ms(const struct tune_input *input)
{
    uint32_t calm = get_required_delay_free_ms(&input->tuned);

    if (input->tuned.calm_ms == 0 || input->timing_age_ms >= (uint64_t)calm * TUNE_PROVEN_FACTOR) {
        return TUNE_CALM_MS;
    }
    if (input->slowed) {
        /*
         * The required time without delays is not doubled, because the current timing was itself a slowdown
         * and not a failed attempt to speed up: the delays are growing step by step.
         */
        return calm;
    }
    return calm > TUNE_CALM_MAX_MS / 2 ? TUNE_CALM_MAX_MS : 2 * calm;
}

bool tune_choose_timing(const struct tune_input *input, struct timing *ret_timing, struct tuned *ret_tuned)
{
    int first = timing_find_step_for_interval(input->range.fastest_ms);
    int last = timing_find_step_for_interval(input->range.slowest_ms);
    int current = timing_find_step_for_interval(input->timing.interval_ms);
    int to = current < first ? first : MIN(current, last);
    struct tuned tuned = input->tuned;

    if (input->delay.ms > timing_get_safe_delay_ms(timing_get_step(to)) && to < last) {
        while (to < last && input->delay.ms > timing_get_safe_delay_ms(timing_get_step(to))) {
            to++;
        }
        tuned.delay = input->delay;
        tuned.delay.times = 0;
        tuned.calm_ms = compute_next_required_delay_free_ms(input);
    } else if (to == current && to > first && input->calm_ms >= get_required_delay_free_ms(&tuned) &&
               input->timing_age_ms >= TUNE_STEP_MIN_MS &&
               input->delay.ms <= timing_get_safe_delay_ms(timing_get_step(to - 1))) {
        to--;
        if (to == first) {
            tuned.delay = (struct delay){0};
        }
    }
    if (timing_equal(timing_get_step(to), &input->timing)) {
        return false;
    }
    *ret_timing = *timing_get_step(to);
    *ret_tuned = tuned;
    return true;
}

/* Proposes another timing if `timing: auto` is set and the reported delays call for it. Runs on the
 * leader. Returns whether it proposed a command. */
bool tune_propose_timing(struct core *core, time_ns now, struct actions *actions)
{
    const struct table *table = core->table;
    struct tune_input input = {
        .range = table->settings.range, .timing = table->timing, .tuned = table->tuned};
    struct timing timing;
    struct tuned tuned;
    int step = timing_find_step_for_interval(table->timing.interval_ms);

    if (!timing_is_auto(&table->settings)) {
        return false;
    }
    bool has_gap = core->tune.looked == 0 || now > core->tune.looked + CHECK_GAP_MAX_NS;
    if (core->tune.index != table->timing_change.index || has_gap) {
        core->tune.index = table->timing_change.index;
        core->tune.since = now;
        core->tune.slowed = !has_gap && step > core->tune.step;
        core->tune.step = step;
    }
    core->tune.looked = now;
    core_get_longest_delay(core, now, &input.delay);
    struct delay pause = core_get_longest_pause(core, now);
    if (pause.ms > input.delay.ms) {
        input.delay = pause;
    }
    for (int i = 0; i < TIMING_STEPS_N; i++) {
        if (has_gap || input.delay.ms > timing_get_safe_delay_ms(timing_get_step(i))) {
            core->tune.calm[i] = now;
        }
    }
    input.slowed = core->tune.slowed;
    input.timing_age_ms = (now - core->tune.since) / MS;
    input.calm_ms = step > 0 ? (now - core->tune.calm[step - 1]) / MS : 0;
    if (!tune_choose_timing(&input, &timing, &tuned)) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_TUNE);
    command->tune.index = table->timing_change.index;
    command->tune.timing = timing;
    command->tune.tuned = tuned;
    leader_propose(core, actions);
    return true;
}
