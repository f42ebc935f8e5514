/* ownership/tune.c and delay.c: which timing the leader chooses, and what it goes by. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/tune.h"
#include "table/timing.h"

#define FAST 20
#define DEFAULT 100
#define WAN 500

/* The interval that is chosen, 0 = the timing stays. What was decided is in force from then on. */
static uint32_t decide(struct tune_input *input, uint32_t delay_ms, uint64_t calm_ms)
{
    struct timing timing;

    input->delay = delay_ms == 0 ? (struct delay){0} : (struct delay){delay_ms, DELAY_LOOP, 2, 1};
    input->calm_ms = calm_ms;
    if (!tune_decide(input, &timing, &input->tuned)) {
        return 0;
    }
    input->timing = timing;
    return timing.interval_ms;
}

static struct tune_input begin(const char *profile)
{
    return (struct tune_input){.range = timing_range_default(), .timing = *timing_profile(profile), .stood_ms = TUNE_FIRST_MS};
}

static void test_slower_at_once_faster_by_steps(void **state)
{
    struct tune_input input = begin("default");

    (void)state;
    assert_int_equal(decide(&input, 0, TUNE_FIRST_MS - 1), 0);
    assert_int_equal(decide(&input, 0, TUNE_FIRST_MS), 50); /* none was too fast yet */
    assert_int_equal(decide(&input, 0, TUNE_FIRST_MS), FAST);
    assert_int_equal(decide(&input, 0, 100ull * TUNE_CALM_MS), 0); /* the bound */
    assert_int_equal(decide(&input, 400, 0), WAN);
    assert_int_equal(input.tuned.delay.ms, 400);
    assert_int_equal(input.tuned.delay.node, 2);
    assert_int_equal(decide(&input, 400, TUNE_CALM_MS), 0);
    assert_int_equal(decide(&input, 2900, 0), 0); /* nothing is slower */
    assert_int_equal(decide(&input, 0, TUNE_CALM_MS - 1), 0);
    assert_int_equal(decide(&input, 0, TUNE_CALM_MS), 200);
    assert_int_equal(input.tuned.delay.ms, 400); /* still why it is not faster */
}

static void test_within_the_bounds(void **state)
{
    struct tune_input input = begin("wan");

    (void)state;
    input.range = (struct timing_range){5, DEFAULT};
    assert_int_equal(decide(&input, 0, 0), DEFAULT);
    assert_int_equal(decide(&input, 2000, 0), 0);
    for (uint32_t interval = 50; interval >= 5; interval = interval == 50 ? 20 : interval / 2) {
        assert_int_equal(decide(&input, 0, TUNE_CALM_MS), interval);
    }
    input.timing = (struct timing){100, 1200, 1500, 20, 1300}; /* set by hand before */
    assert_int_equal(decide(&input, 0, 0), DEFAULT);
    assert_int_equal(input.timing.suspect_ms, 400);
}

/* A host stands still for 200 ms every two minutes, for a day: the timing does not go up and down for ever. */
static void test_it_does_not_oscillate(void **state)
{
    struct tune_input input = begin("default");
    uint64_t since = 0, calm = 0;
    unsigned changes = 0, late = 0;

    (void)state;
    for (uint64_t s = 1; s < 86400; s++) {
        bool hiccup = s % 120 < 30; /* for so long it is remembered */
        uint32_t faster = timing_bears_ms(timing_step(timing_step_of(input.timing.interval_ms) - 1));
        late += s % 120 == 0 && timing_bears_ms(&input.timing) < 200;
        calm = hiccup && faster < 200 ? s : calm;
        input.stood_ms = (s - since) * 1000;
        if (decide(&input, hiccup ? 200 : 0, (s - calm) * 1000) != 0) {
            changes++;
            since = s;
        }
    }
    assert_in_range(changes, 1, 60);
    assert_in_range(late, 0, 40); /* of 720 */
}

/* What the leader has proposed so far is committed. */
static void settle(struct bed *bed)
{
    while (bed->proposals > 0) {
        bed->proposals = 0;
        (void)bed_apply(bed, &bed->command);
        bed_proposed(bed, bed->table->applied);
        bed_applied(bed);
    }
}

static void set_auto(struct bed *bed)
{
    struct command command = {.type = COMMAND_SETTINGS, .format = 2, .settings = bed->table->settings};

    command.settings.timing = (struct timing){0};
    command.settings.range = timing_range_default();
    bed_commit(bed, &command);
    bed_applied(bed);
}

static struct delay longest(struct bed *bed)
{
    struct delay delay;

    core_delay(bed->core, bed->now, &delay);
    return delay;
}

static void serve(struct bed *bed, unsigned beats)
{
    for (unsigned i = 0; i < beats; i++) {
        bed->now = bed->core->deadline < bed->now + 20 * MS ? bed->core->deadline : bed->now + 20 * MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        bed_acked(bed, 1);
        bed_acked(bed, 2);
        if (i % 5 == 0) {
            bed_heard(bed, 1);
            bed_heard(bed, 2);
        }
    }
}

static void test_what_is_measured(void **state)
{
    struct bed *bed = *state;

    serve(bed, 50);
    assert_true(bed->core->agent.running);
    assert_in_range(longest(bed).ms, 0, 20);

    bed_heard(bed, 2);
    for (int i = 0; i < 15; i++) { /* node c is silent for 300 ms and has lost no heartbeat: it stood still */
        serve(bed, 1);
        bed_heard(bed, 1);
        bed->seq[2] -= i % 5 == 0;
    }
    bed->seq[2] = bed->core->hearing[2].last.seq;
    bed->now += 10 * MS;
    time_ns silent = bed->now - bed->core->hearing[2].heard;
    bed_heard(bed, 2);
    serve(bed, 10);
    assert_true(silent > 100 * MS || longest(bed).cause != DELAY_SILENCE);

    bed->now = bed->core->deadline + 350 * MS; /* this node stands still: that is longer, and nobody else's fault */
    bed_step(bed, (struct event){.type = EV_TIMER});
    bed_heard(bed, 2);
    serve(bed, 10);
    assert_int_equal(longest(bed).cause, DELAY_LOOP);
    assert_int_equal(longest(bed).node, 0);
    assert_in_range(longest(bed).ms, 350, 360);
}

static void stand_still(struct bed *bed, time_ns how_long)
{
    bed->now = bed->core->deadline + how_long;
    bed_step(bed, (struct event){.type = EV_TIMER});
    serve(bed, 10);
}

static void test_a_single_pause_is_remembered_for_days(void **state)
{
    struct bed *bed = *state;

    serve(bed, 20);
    set_auto(bed);
    stand_still(bed, 30000 * MS);
    assert_in_range(longest(bed).ms, 30000, 30020);
    assert_int_equal(core_pause(bed->core, bed->now).cause, DELAY_LOOP);
    assert_true(bed->core->delays.pause_until > bed->now + 2 * 86400000ull * MS);

    serve(bed, 4000);
    assert_in_range(longest(bed).ms, 0, 100);
    assert_in_range(core_pause(bed->core, bed->now).ms, 30000, 30020);

    bed->core->delays.pause_until = bed->now;
    serve(bed, 20);
    assert_int_equal(core_pause(bed->core, bed->now).cause, DELAY_NONE);
}

static void test_a_remembered_pause_slows_the_timing(void **state)
{
    struct bed *bed = *state;

    bed_lead(bed);
    serve(bed, 20);
    set_auto(bed);
    serve(bed, 5);
    settle(bed);
    struct heartbeat beat = bed_beat(bed, 2);
    beat.pause = (struct delay){.ms = 1500, .cause = DELAY_SILENCE, .node = 1};
    bed_hear(bed, &beat);
    assert_int_equal(bed->command.type, COMMAND_TUNE);
    assert_int_equal(bed->command.tune.timing.interval_ms, WAN);
}

static void test_the_leader_changes_it(void **state)
{
    struct bed *bed = *state;

    bed_lead(bed);
    serve(bed, 20);
    set_auto(bed);
    serve(bed, 5);
    settle(bed);
    struct heartbeat beat = bed_beat(bed, 2);
    beat.own_delay = (struct delay){700, DELAY_LOOP, 2, 1};
    bed_hear(bed, &beat);
    assert_int_equal(bed->proposals, 1);
    assert_int_equal(bed->command.type, COMMAND_TUNE);
    assert_int_equal(bed->command.tune.timing.interval_ms, WAN);
    assert_int_equal(bed->command.tune.tuned.delay.node, 2);
    struct command tune = bed->command;
    uint64_t revision = bed->table->revision;
    bed_commit(bed, &tune);
    assert_int_equal(bed->table->timing.interval_ms, WAN);
    assert_int_equal(bed->table->revision, revision); /* the document says `auto`, as before */
    assert_int_equal(bed_apply(bed, &tune), OUTCOME_STALE); /* L0 */

    struct command hand = {.type = COMMAND_SETTINGS, .format = 2, .settings = bed->table->settings};
    hand.settings.range = (struct timing_range){0, 0};
    hand.settings.timing = *timing_profile("default");
    bed_commit(bed, &hand);
    tune.tune.index = bed->table->timing_change.index;
    assert_int_equal(bed_apply(bed, &tune), OUTCOME_STALE); /* it is no longer the leader's */
    assert_int_equal(bed->table->timing.interval_ms, DEFAULT);
    assert_int_equal(bed->table->tuned.delay.cause, DELAY_NONE);
}

/* The leader serves until the timing has that interval, and hears of no delay but `late_ms` at first. How long that takes. */
static uint64_t ms_until(struct bed *bed, uint32_t interval_ms, uint32_t late_ms)
{
    time_ns begin = bed->now;
    struct heartbeat beat = bed_beat(bed, 2);

    beat.own_delay = late_ms == 0 ? (struct delay){0} : (struct delay){late_ms, DELAY_LOOP, 2, 1};
    bed_hear(bed, &beat);
    for (settle(bed); bed->table->timing.interval_ms != interval_ms && bed->now < begin + 10ull * TUNE_CALM_MS * MS; settle(bed)) {
        serve(bed, 1);
    }
    return (bed->now - begin) / MS;
}

static void test_one_calm_is_for_all_steps(void **state)
{
    struct bed *bed = *state;

    bed_lead(bed);
    serve(bed, 20);
    set_auto(bed);
    assert_in_range(ms_until(bed, FAST, 0), 2 * TUNE_FIRST_MS, 3 * TUNE_FIRST_MS);
    assert_in_range(ms_until(bed, DEFAULT, 100), 0, 100); /* a host gets slower and slower */
    assert_in_range(ms_until(bed, 200, 200), 0, 100);
    assert_in_range(ms_until(bed, WAN, 400), 0, 100);
    assert_in_range(ms_until(bed, FAST, 0), TUNE_CALM_MS + 3 * TUNE_FIRST_MS, TUNE_CALM_MS + 4 * TUNE_FIRST_MS);
    assert_in_range(ms_until(bed, WAN, 400), 0, 100);
    assert_in_range(ms_until(bed, FAST, 0), 2 * TUNE_CALM_MS, 2 * TUNE_CALM_MS + 4 * TUNE_FIRST_MS);
}

static void test_the_steps(void **state)
{
    char why[192];

    (void)state;
    for (int i = 0; i < TIMING_STEPS_N; i++) {
        const struct timing *step = timing_step(i);
        assert_true(timing_is_possible(step, why));
        assert_int_equal(timing_step_named(timing_step_name(step->interval_ms)), step->interval_ms);
        assert_true(i == 0 || timing_bears_ms(step) > timing_bears_ms(timing_step(i - 1)));
        assert_non_null(strstr(TIMING_STEP_NAMES, timing_step_name(step->interval_ms)));
    }
    assert_int_equal(timing_step_named("20ms"), FAST);
    assert_int_equal(timing_step_named("30ms"), 0);
    assert_false(timing_range_is_possible(&(struct timing_range){DEFAULT, FAST}, why));
    assert_non_null(strstr(why, "fastest is default"));
    assert_false(timing_range_is_possible(&(struct timing_range){0, FAST}, why));
    assert_false(timing_range_is_possible(&(struct timing_range){21, WAN}, why));
    assert_true(timing_range_is_possible(&(struct timing_range){FAST, FAST}, why));
}

static int setup(void **state)
{
    struct bed *bed = bed_open_up(3);

    bed->table->format = 2;
    *state = bed;
    return 0;
}

static int teardown(void **state)
{
    bed_close(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slower_at_once_faster_by_steps),
        cmocka_unit_test(test_within_the_bounds),
        cmocka_unit_test(test_it_does_not_oscillate),
        cmocka_unit_test_setup_teardown(test_what_is_measured, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_single_pause_is_remembered_for_days, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_remembered_pause_slows_the_timing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_leader_changes_it, setup, teardown),
        cmocka_unit_test_setup_teardown(test_one_calm_is_for_all_steps, setup, teardown),
        cmocka_unit_test(test_the_steps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
