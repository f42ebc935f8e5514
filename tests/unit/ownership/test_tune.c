/*
 * Tests ownership/leader/tune.c and delay.c: which delays the nodes measure, and which timing (the profile of
 * heartbeat and lease times) the leader chooses for those delays.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/leader/tune.h"
#include "table/timing.h"

#define MESSAGE_SIZE 192

#define FAST_INTERVAL_MS 20
#define DEFAULT_INTERVAL_MS 100
#define WAN_INTERVAL_MS 500

/*
 * Lets tune_choose_timing() choose a timing, and makes that the current one in `input`. Returns the new
 * heartbeat interval, or 0 if the timing is unchanged.
 */
static uint32_t choose_interval_ms(struct tune_input *input, uint32_t delay_ms, uint64_t calm_ms)
{
    struct timing timing;

    input->delay = delay_ms == 0 ? (struct delay){0} : (struct delay){delay_ms, DELAY_LOOP, 2, 1};
    input->calm_ms = calm_ms;
    if (!tune_choose_timing(input, &timing, &input->tuned)) {
        return 0;
    }
    input->timing = timing;
    return timing.interval_ms;
}

static struct tune_input make_tune_input(const char *profile)
{
    return (struct tune_input){.range = timing_range_default(),
                               .timing = *timing_find_profile(profile),
                               .timing_age_ms = TUNE_STEP_MIN_MS};
}

static void test_timing_slows_down_at_once_and_speeds_up_in_steps(void **state)
{
    struct tune_input input = make_tune_input("default");

    (void)state;
    assert_int_equal(choose_interval_ms(&input, 0, TUNE_STEP_MIN_MS - 1), 0);
    /*
     * A short time without delays is enough to choose a faster timing, because no timing has proved too fast
     * yet.
     */
    assert_int_equal(choose_interval_ms(&input, 0, TUNE_STEP_MIN_MS), 50);
    assert_int_equal(choose_interval_ms(&input, 0, TUNE_STEP_MIN_MS), FAST_INTERVAL_MS);
    /* The timing is already the fastest of the range. */
    assert_int_equal(choose_interval_ms(&input, 0, 100ull * TUNE_CALM_MS), 0);
    assert_int_equal(choose_interval_ms(&input, 400, 0), WAN_INTERVAL_MS);
    assert_int_equal(input.tuned.delay.ms, 400);
    assert_int_equal(input.tuned.delay.node, 2);
    assert_int_equal(choose_interval_ms(&input, 400, TUNE_CALM_MS), 0);
    assert_int_equal(choose_interval_ms(&input, 2900, 0), 0); /* There is no slower timing. */
    assert_int_equal(choose_interval_ms(&input, 0, TUNE_CALM_MS - 1), 0);
    assert_int_equal(choose_interval_ms(&input, 0, TUNE_CALM_MS), 200);
    /* The delay is still recorded as the reason why the timing is not faster. */
    assert_int_equal(input.tuned.delay.ms, 400);
}

static void test_timing_stays_within_the_configured_range(void **state)
{
    struct tune_input input = make_tune_input("wan");

    (void)state;
    input.range = (struct timing_range){5, DEFAULT_INTERVAL_MS};
    assert_int_equal(choose_interval_ms(&input, 0, 0), DEFAULT_INTERVAL_MS);
    assert_int_equal(choose_interval_ms(&input, 2000, 0), 0);
    for (uint32_t interval = 50; interval >= 5; interval = interval == 50 ? 20 : interval / 2) {
        assert_int_equal(choose_interval_ms(&input, 0, TUNE_CALM_MS), interval);
    }
    /*
     * An administrator had set this timing, which is not one of the predefined steps of the automatic
     * timing.
     */
    input.timing = (struct timing){100, 1200, 1500, 20, 1300};
    assert_int_equal(choose_interval_ms(&input, 0, 0), DEFAULT_INTERVAL_MS);
    assert_int_equal(input.timing.suspect_ms, 400);
}

/* A host stalls for 200 ms every two minutes, for a day. The timing must not keep changing back and forth. */
static void test_timing_does_not_oscillate_with_periodic_stalls(void **state)
{
    struct tune_input input = make_tune_input("default");
    uint64_t since = 0;
    uint64_t calm = 0;
    unsigned changes = 0;
    unsigned late = 0;

    (void)state;
    for (uint64_t s = 1; s < 86400; s++) {
        bool hiccup = s % 120 < 30; /* A stall is remembered for 30 seconds. */
        uint32_t faster = timing_get_safe_delay_ms(
            timing_get_step(timing_find_step_for_interval(input.timing.interval_ms) - 1));
        if (s % 120 == 0 && timing_get_safe_delay_ms(&input.timing) < 200) {
            late++;
        }
        calm = hiccup && faster < 200 ? s : calm;
        input.timing_age_ms = (s - since) * 1000;
        if (choose_interval_ms(&input, hiccup ? 200 : 0, (s - calm) * 1000) != 0) {
            changes++;
            since = s;
        }
    }
    assert_in_range(changes, 1, 60);
    /* Only a few of the 720 stalls may happen while the timing is too fast for them. */
    assert_in_range(late, 0, 40);
}

/* Commits everything that the leader has proposed so far. */
static void commit_proposals(struct bed *bed)
{
    while (bed->proposals > 0) {
        bed->proposals = 0;
        (void)bed_apply(bed, &bed->command);
        bed_proposed(bed, bed->table->applied);
        bed_applied(bed);
    }
}

static void enable_auto_timing(struct bed *bed)
{
    struct command command = {.type = COMMAND_SETTINGS, .format = 2, .settings = bed->table->settings};

    command.settings.timing = (struct timing){0};
    command.settings.range = timing_range_default();
    bed_commit(bed, &command);
    bed_applied(bed);
}

static struct delay get_longest_delay(struct bed *bed)
{
    struct delay delay;

    core_get_longest_delay(bed->core, bed->now, &delay);
    return delay;
}

static void run_timer_events_and_heartbeats(struct bed *bed, unsigned beats)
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

static void test_stalls_of_peers_and_of_the_event_loop_are_measured(void **state)
{
    struct bed *bed = *state;

    run_timer_events_and_heartbeats(bed, 50);
    assert_true(bed->core->agent.running);
    assert_in_range(get_longest_delay(bed).ms, 0, 20);

    bed_heard(bed, 2);
    /*
     * Node c sends no heartbeat for 300 ms. Its sequence numbers have no gap, so no heartbeat was lost: the
     * node has stalled.
     */
    for (int i = 0; i < 15; i++) {
        run_timer_events_and_heartbeats(bed, 1);
        bed_heard(bed, 1);
        if (i % 5 == 0) {
            bed->seq[2]--;
        }
    }
    bed->seq[2] = bed->core->hearing[2].last.seq;
    bed->now += 10 * MS;
    time_ns silent = bed->now - bed->core->hearing[2].heard;
    bed_heard(bed, 2);
    run_timer_events_and_heartbeats(bed, 10);
    assert_true(silent > 100 * MS || get_longest_delay(bed).cause != DELAY_SILENCE);

    /* This node stalls. That is the longest delay, and must not be attributed to a peer. */
    bed->now = bed->core->deadline + 350 * MS;
    bed_step(bed, (struct event){.type = EV_TIMER});
    bed_heard(bed, 2);
    run_timer_events_and_heartbeats(bed, 10);
    assert_int_equal(get_longest_delay(bed).cause, DELAY_LOOP);
    assert_int_equal(get_longest_delay(bed).node, 0);
    assert_in_range(get_longest_delay(bed).ms, 350, 360);
}

/* The daemon postpones its timer as far as the state machine allows. Such a wait must not slow the timing. */
static void test_a_timer_postponed_within_its_slack_is_no_stall(void **state)
{
    struct bed *bed = *state;
    unsigned n_postponed = 0;

    bed_lead(bed);
    run_timer_events_and_heartbeats(bed, 20);
    for (int i = 0; i < 100; i++) {
        if (bed->actions->latest > bed->actions->deadline) {
            n_postponed++;
        }
        bed->now = MAX(bed->now, bed->actions->latest);
        bed_step(bed, (struct event){.type = EV_TIMER});
        bed_acked(bed, 1);
        bed_acked(bed, 2);
        bed_heard(bed, 1);
        bed_heard(bed, 2);
        commit_proposals(bed);
        assert_int_not_equal(get_longest_delay(bed).cause, DELAY_LOOP);
    }
    assert_true(n_postponed > 0);
}

static void stall_event_loop(struct bed *bed, time_ns how_long)
{
    bed->now = bed->core->deadline + how_long;
    bed_step(bed, (struct event){.type = EV_TIMER});
    run_timer_events_and_heartbeats(bed, 10);
}

static void test_a_single_long_stall_is_remembered_for_days(void **state)
{
    struct bed *bed = *state;

    run_timer_events_and_heartbeats(bed, 20);
    enable_auto_timing(bed);
    stall_event_loop(bed, 30000 * MS);
    assert_in_range(get_longest_delay(bed).ms, 30000, 30020);
    assert_int_equal(core_get_longest_pause(bed->core, bed->now).cause, DELAY_LOOP);
    assert_true(bed->core->delays.pause_until > bed->now + 2 * 86400000ull * MS);

    run_timer_events_and_heartbeats(bed, 4000);
    assert_in_range(get_longest_delay(bed).ms, 0, 100);
    assert_in_range(core_get_longest_pause(bed->core, bed->now).ms, 30000, 30020);

    bed->core->delays.pause_until = bed->now;
    run_timer_events_and_heartbeats(bed, 20);
    assert_int_equal(core_get_longest_pause(bed->core, bed->now).cause, DELAY_NONE);
}

static void test_a_remembered_long_stall_slows_the_timing(void **state)
{
    struct bed *bed = *state;

    bed_lead(bed);
    run_timer_events_and_heartbeats(bed, 20);
    enable_auto_timing(bed);
    run_timer_events_and_heartbeats(bed, 5);
    commit_proposals(bed);
    struct heartbeat beat = bed_beat(bed, 2);
    beat.pause = (struct delay){.ms = 1500, .cause = DELAY_SILENCE, .node = 1};
    bed_hear(bed, &beat);
    assert_int_equal(bed->command.type, COMMAND_TUNE);
    assert_int_equal(bed->command.tune.timing.interval_ms, WAN_INTERVAL_MS);
}

static void test_leader_changes_the_timing_only_while_it_is_auto(void **state)
{
    struct bed *bed = *state;

    bed_lead(bed);
    run_timer_events_and_heartbeats(bed, 20);
    enable_auto_timing(bed);
    run_timer_events_and_heartbeats(bed, 5);
    commit_proposals(bed);
    struct heartbeat beat = bed_beat(bed, 2);
    beat.own_delay = (struct delay){700, DELAY_LOOP, 2, 1};
    bed_hear(bed, &beat);
    assert_int_equal(bed->proposals, 1);
    assert_int_equal(bed->command.type, COMMAND_TUNE);
    assert_int_equal(bed->command.tune.timing.interval_ms, WAN_INTERVAL_MS);
    assert_int_equal(bed->command.tune.tuned.delay.node, 2);
    struct command tune = bed->command;
    uint64_t revision = bed->table->revision;
    bed_commit(bed, &tune);
    assert_int_equal(bed->table->timing.interval_ms, WAN_INTERVAL_MS);
    /* The cluster document is unchanged, as it still has `timing: auto`. */
    assert_int_equal(bed->table->revision, revision);
    /* The same command is stale when it is applied again (rule L0). */
    assert_int_equal(bed_apply(bed, &tune), OUTCOME_STALE);

    struct command hand = {.type = COMMAND_SETTINGS, .format = 2, .settings = bed->table->settings};
    hand.settings.range = (struct timing_range){0, 0};
    hand.settings.timing = *timing_find_profile("default");
    bed_commit(bed, &hand);
    tune.tune.index = bed->table->timing_change.index;
    /* The leader may not change a timing that an administrator has set. */
    assert_int_equal(bed_apply(bed, &tune), OUTCOME_STALE);
    assert_int_equal(bed->table->timing.interval_ms, DEFAULT_INTERVAL_MS);
    assert_int_equal(bed->table->tuned.delay.cause, DELAY_NONE);
}

/*
 * Reports one delay of `late_ms` to the leader, and runs the cluster until the automatic timing has reached
 * the given heartbeat interval. Returns how many milliseconds that took.
 */
static uint64_t measure_ms_until_heartbeat_interval(struct bed *bed, uint32_t interval_ms, uint32_t late_ms)
{
    time_ns begin = bed->now;
    struct heartbeat beat = bed_beat(bed, 2);

    beat.own_delay = late_ms == 0 ? (struct delay){0} : (struct delay){late_ms, DELAY_LOOP, 2, 1};
    bed_hear(bed, &beat);
    commit_proposals(bed);
    while (bed->table->timing.interval_ms != interval_ms && bed->now < begin + 10ull * TUNE_CALM_MS * MS) {
        run_timer_events_and_heartbeats(bed, 1);
        commit_proposals(bed);
    }
    return (bed->now - begin) / MS;
}

static void test_one_period_without_delays_allows_several_speedups(void **state)
{
    struct bed *bed = *state;

    bed_lead(bed);
    run_timer_events_and_heartbeats(bed, 20);
    enable_auto_timing(bed);
    assert_in_range(measure_ms_until_heartbeat_interval(bed, FAST_INTERVAL_MS, 0), 2 * TUNE_STEP_MIN_MS,
                    3 * TUNE_STEP_MIN_MS);
    /* The delays of a host grow step by step. */
    assert_in_range(measure_ms_until_heartbeat_interval(bed, DEFAULT_INTERVAL_MS, 100), 0, 100);
    assert_in_range(measure_ms_until_heartbeat_interval(bed, 200, 200), 0, 100);
    assert_in_range(measure_ms_until_heartbeat_interval(bed, WAN_INTERVAL_MS, 400), 0, 100);
    assert_in_range(measure_ms_until_heartbeat_interval(bed, FAST_INTERVAL_MS, 0),
                    TUNE_CALM_MS + 3 * TUNE_STEP_MIN_MS, TUNE_CALM_MS + 4 * TUNE_STEP_MIN_MS);
    assert_in_range(measure_ms_until_heartbeat_interval(bed, WAN_INTERVAL_MS, 400), 0, 100);
    assert_in_range(measure_ms_until_heartbeat_interval(bed, FAST_INTERVAL_MS, 0), 2 * TUNE_CALM_MS,
                    2 * TUNE_CALM_MS + 4 * TUNE_STEP_MIN_MS);
}

static void test_timing_steps_are_valid_ordered_and_named(void **state)
{
    char why[MESSAGE_SIZE];

    (void)state;
    for (int i = 0; i < TIMING_STEPS_N; i++) {
        const struct timing *step = timing_get_step(i);
        assert_true(timing_is_valid(step, why));
        assert_int_equal(timing_parse_step_name(timing_get_step_name(step->interval_ms)), step->interval_ms);
        assert_true(i == 0 ||
                    timing_get_safe_delay_ms(step) > timing_get_safe_delay_ms(timing_get_step(i - 1)));
        assert_non_null(strstr(TIMING_STEP_NAMES, timing_get_step_name(step->interval_ms)));
    }
    assert_int_equal(timing_parse_step_name("20ms"), FAST_INTERVAL_MS);
    assert_int_equal(timing_parse_step_name("30ms"), 0);
    assert_false(timing_range_is_valid(&(struct timing_range){DEFAULT_INTERVAL_MS, FAST_INTERVAL_MS}, why));
    assert_non_null(strstr(why, "fastest is default"));
    assert_false(timing_range_is_valid(&(struct timing_range){0, FAST_INTERVAL_MS}, why));
    assert_false(timing_range_is_valid(&(struct timing_range){21, WAN_INTERVAL_MS}, why));
    assert_true(timing_range_is_valid(&(struct timing_range){FAST_INTERVAL_MS, FAST_INTERVAL_MS}, why));
}

static int set_up_three_voters(void **state)
{
    struct bed *bed = bed_open_up(3);

    bed->table->format = 2;
    *state = bed;
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_timing_slows_down_at_once_and_speeds_up_in_steps),
        cmocka_unit_test(test_timing_stays_within_the_configured_range),
        cmocka_unit_test(test_timing_does_not_oscillate_with_periodic_stalls),
        cmocka_unit_test_setup_teardown(test_stalls_of_peers_and_of_the_event_loop_are_measured,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_timer_postponed_within_its_slack_is_no_stall,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_single_long_stall_is_remembered_for_days, set_up_three_voters,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_remembered_long_stall_slows_the_timing, set_up_three_voters,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_leader_changes_the_timing_only_while_it_is_auto,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_one_period_without_delays_allows_several_speedups,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test(test_timing_steps_are_valid_ordered_and_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
