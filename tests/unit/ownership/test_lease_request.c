/* Tests which delays a node measures (delay.c), which lease it requests for them (lease_request.c), and what
 * voters grant (pace.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/lease/lease_request.h"
#include "table/stored/defaults.h"
#include "table/timing.h"
#include "table/vip/vip_texts.h"

#define MESSAGE_SIZE 192

#define FAST_INTERVAL_MS 20
#define DEFAULT_INTERVAL_MS 100
#define WAN_INTERVAL_MS 500

#define SHORT_PROMISE_MS 60
#define FAST_PROMISE_MS 125
#define PATIENT_PROMISE_MS 516
#define CEILING_MS 3000
#define DAY (86400000ull * MS)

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
    /* The leader's scan of VIPs with units has such a slack. */
    int slot = bed_vip(bed, 0);
    assert_true(
        table_set_vip_strings(bed->table, slot, &(struct vip_texts){.unit = "app.service"}, VIP_SET_UNIT));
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

/* ---------------------------------------------------------------- A lease for each node */

/* Lets a voter ack the last heartbeat, and report a silence of this node. */
static void ack(struct bed *bed, int voter, uint32_t silence_ms)
{
    struct answer answer = bed_answer_of(bed, voter);

    answer.lease_us =
        (uint32_t)(pace_lease_for_promise(bed->core, core_get_promise_ms(bed->core, 0) * MS) / 1000);
    answer.silence_ms = silence_ms;
    bed_answer(bed, &answer);
}

static void run_until_next_heartbeat(struct bed *bed)
{
    for (uint64_t seq = bed->core->beat.seq; bed->core->beat.seq == seq;) {
        bed_rest(bed);
        bed->now = MAX(bed->now, bed->core->deadline);
        bed_step(bed, (struct event){.type = EV_TIMER});
    }
}

/* Runs the node while the given set of voters replies at once. */
static void run_for(struct bed *bed, unsigned ms, uint64_t voters)
{
    for (time_ns end = bed->now + ms * MS; bed->now < end;) {
        run_until_next_heartbeat(bed);
        FOR_BITS(voter, voters) {
            bed_heard(bed, voter);
            ack(bed, voter, 0);
        }
    }
}

#define BOTH_VOTERS 6u

static uint32_t get_promise_after(struct bed *bed, unsigned ms)
{
    run_for(bed, ms, BOTH_VOTERS);
    return core_get_promise_ms(bed->core, 0);
}

static uint32_t get_promise_after_stall(struct bed *bed, time_ns length)
{
    bed->now = bed->core->deadline + length;
    bed_step(bed, (struct event){.type = EV_TIMER});
    return get_promise_after(bed, 200);
}

static void test_an_owner_gets_a_short_lease_after_ten_seconds(void **state)
{
    struct bed *bed = *state;

    assert_int_equal(get_promise_after(bed, 9000), FAST_PROMISE_MS);
    assert_int_equal(get_promise_after(bed, 1000), SHORT_PROMISE_MS);
    bed->has_exact_fence = false;
    assert_int_equal(get_promise_after(bed, 100), FAST_PROMISE_MS);
}

static void test_an_upgraded_cluster_keeps_the_lease_of_fast(void **state)
{
    struct bed *bed = *state;

    defaults_fill_missing(&bed->table->settings, 6);
    assert_int_equal(get_promise_after(bed, 11000), FAST_PROMISE_MS);
}

static void test_the_owner_of_a_unit_gets_half_a_second(void **state)
{
    struct bed *bed = *state;

    assert_true(
        table_set_vip_strings(bed->table, 0, &(struct vip_texts){.unit = "app.service"}, VIP_SET_UNIT));
    lease_request_table_changed(bed->core);
    assert_in_range(get_promise_after(bed, 11000), 500, 520);
}

static void test_a_pause_is_remembered_for_days_and_a_short_delay_for_a_minute(void **state)
{
    struct bed *bed = *state;

    run_for(bed, 10000, BOTH_VOTERS);
    assert_int_equal(get_promise_after_stall(bed, 20 * MS), 70);
    assert_int_equal(get_promise_after(bed, 55000), 70);
    assert_int_equal(get_promise_after(bed, 25000), SHORT_PROMISE_MS);

    assert_in_range(get_promise_after_stall(bed, 700 * MS), 1080, 1200);
    assert_int_equal(core_get_limiting_delay(bed->core, 0).cause, DELAY_LOOP);
    /* No lease could bridge a stall of days, so it only lets the time pass. */
    assert_in_range(get_promise_after_stall(bed, 2 * DAY), 1080, 1200);
    assert_in_range(get_promise_after_stall(bed, 200 * MS), 1080, 1200);
    assert_in_range(get_promise_after_stall(bed, DAY - 1000 * MS), 1080, 1200);
    assert_in_range(get_promise_after_stall(bed, DAY), 330, 400);
    assert_int_equal(get_promise_after_stall(bed, 3 * DAY), SHORT_PROMISE_MS);
}

static void set_stateless(struct bed *bed, int vip, bool is_stateless)
{
    bed->table->vips[vip].settings.stateless = is_stateless;
    lease_request_table_changed(bed->core);
    pace_update_relaxing(bed->core, bed->now);
}

static void test_the_owner_of_an_exclusive_vip_is_patient(void **state)
{
    struct bed *bed = *state;

    assert_int_equal(get_promise_after(bed, 1), PATIENT_PROMISE_MS);
    assert_int_equal(get_promise_after(bed, 11000), PATIENT_PROMISE_MS);

    int second = bed_vip(bed, 1);
    bed_move(bed, second, 0);
    bed_applied(bed);
    set_stateless(bed, second, true);
    assert_int_equal(get_promise_after(bed, 100), PATIENT_PROMISE_MS);
}

static void test_a_patient_lease_outlasts_a_first_pause(void **state)
{
    struct bed *bed = *state;

    run_for(bed, 100, BOTH_VOTERS);
    run_for(bed, 300, 0);
    assert_true(core_is_leased(bed->core, bed->now));

    run_for(bed, 100, BOTH_VOTERS);
    bed->now = bed->core->deadline + 300 * MS;
    bed_step(bed, (struct event){.type = EV_TIMER});
    assert_true(core_is_leased(bed->core, bed->now));
}

static void test_a_node_without_vips_is_patient_if_it_may_get_an_exclusive_one(void **state)
{
    struct bed *bed = *state;

    bed_move(bed, 0, 1);
    bed_applied(bed);
    assert_int_equal(get_promise_after(bed, 100), PATIENT_PROMISE_MS);
    set_stateless(bed, 0, true);
    assert_int_equal(get_promise_after(bed, 100), FAST_PROMISE_MS);
}

static void test_only_a_real_time_owner_of_stateless_vips_gets_a_short_lease(void **state)
{
    struct bed *bed = *state;

    bed_move(bed, bed_vip(bed, 1), 1); /* Another node's exclusive VIP does not count. */
    bed_applied(bed);
    set_stateless(bed, 0, true);
    assert_int_equal(get_promise_after(bed, 11000), SHORT_PROMISE_MS);
    bed->is_realtime = false;
    assert_int_equal(get_promise_after(bed, 100), FAST_PROMISE_MS);
}

static void test_the_owner_of_stateless_vips_forgets_a_pause_after_a_minute(void **state)
{
    struct bed *bed = *state;

    set_stateless(bed, 0, true);
    run_for(bed, 10000, BOTH_VOTERS);
    assert_in_range(get_promise_after_stall(bed, 700 * MS), 1080, 1200);
    assert_in_range(get_promise_after(bed, 55000), 1080, 1200);
    assert_int_equal(get_promise_after(bed, 25000), SHORT_PROMISE_MS);

    /* The pause counts again as soon as a move would reset connections. */
    bed->has_exact_fence = false;
    assert_in_range(get_promise_after(bed, 100), 1080, 1200);
    bed->has_exact_fence = true;
    set_stateless(bed, 0, false);
    assert_in_range(get_promise_after(bed, 100), 1080, 1200);
}

static void test_the_owner_of_stateless_vips_keeps_a_short_lease_through_brief_stalls(void **state)
{
    struct bed *bed = *state;

    set_stateless(bed, 0, true);
    run_for(bed, 10000, BOTH_VOTERS);
    assert_int_equal(get_promise_after_stall(bed, 40 * MS), 80);

    /* The same stall does not end that lease. */
    bed->now = bed->core->deadline + 40 * MS;
    assert_true(core_is_leased(bed->core, bed->now));

    assert_in_range(get_promise_after_stall(bed, 50 * MS), FAST_PROMISE_MS, 160);
}

static void test_both_nodes_of_a_pair_are_patient(void **state)
{
    struct bed *bed = *state;

    bed_move(bed, bed_vip(bed, 1), 1);
    set_stateless(bed, 0, true);
    assert_false(timing_needs_patient_lease(bed->table, 0));
    bed->table->voters = 3;
    assert_true(timing_needs_patient_lease(bed->table, 0));
}

static void test_late_replies_count_only_if_a_majority_needs_them(void **state)
{
    struct bed *bed = *state;

    run_for(bed, 10000, BOTH_VOTERS);
    run_for(bed, 700, 1u << 1);
    assert_int_equal(get_promise_after(bed, 100), SHORT_PROMISE_MS);

    run_until_next_heartbeat(bed);
    struct answer late = bed_answer_of(bed, 1);
    run_for(bed, 700, 0);
    bed_answer(bed, &late);
    assert_in_range(get_promise_after(bed, 100), 1080, 1200);
    assert_int_equal(core_get_limiting_delay(bed->core, 0).cause, DELAY_NETWORK);
}

/* Node c is off, so this node depends on b. The daemon of b restarts, and then stands still for a while. */
static void test_the_stall_of_a_starting_voter_lengthens_no_other_lease(void **state)
{
    struct bed *bed = *state;

    assert_int_equal(get_promise_after(bed, 10000), SHORT_PROMISE_MS);
    bed->seq[1] = 0;
    for (int i = 0; i < 6; i++) {
        struct heartbeat beat = bed_beat(bed, 1);

        run_for(bed, i == 3 ? 400 : 1, 0);
        ack(bed, 1, 0);
        beat.run++;
        bed_hear(bed, &beat);
    }
    assert_in_range(get_promise_after(bed, 200), SHORT_PROMISE_MS, FAST_PROMISE_MS);
}

static void test_a_single_network_outage_lengthens_no_lease(void **state)
{
    struct bed *bed = *state;

    run_for(bed, 10000, BOTH_VOTERS);
    run_for(bed, 1000, 0);
    assert_int_equal(get_promise_after(bed, 200), SHORT_PROMISE_MS);
}

static void test_a_pause_that_only_the_voters_see_reaches_the_node(void **state)
{
    struct bed *bed = *state;

    run_for(bed, 10000, BOTH_VOTERS);
    run_for(bed, 700, 1u << 1);
    bed_heard(bed, 2);
    assert_in_range(bed->answer.silence_ms, 680, 720);

    run_until_next_heartbeat(bed);
    ack(bed, 1, 700);
    assert_int_equal(get_promise_after(bed, 100), SHORT_PROMISE_MS);
    run_until_next_heartbeat(bed);
    ack(bed, 1, 700);
    ack(bed, 2, 700);
    assert_in_range(get_promise_after(bed, 100), 1080, 1200);
}

static void test_an_unanswered_heartbeat_is_repeated_early(void **state)
{
    struct bed *bed = *state;

    run_for(bed, 10000, BOTH_VOTERS);
    run_until_next_heartbeat(bed);
    time_ns sent = bed->now;
    run_until_next_heartbeat(bed);
    assert_int_equal(bed->now - sent, FAST_INTERVAL_MS / 4 * MS);
}

/* Lets node b send a heartbeat that requests a short lease. */
static void receive_short_lease_heartbeat(struct bed *bed, unsigned after_ms)
{
    struct heartbeat beat = bed_beat(bed, 1);

    beat.timeout_ms = 1;
    bed->now += after_ms * MS;
    bed_hear(bed, &beat);
}

static void assert_heartbeat_carries_ack(const struct bed *bed)
{
    const struct action *sent = bed_find(bed, ACT_HEARTBEAT);

    assert_non_null(sent);
    assert_int_equal(sent->heartbeat.ack.seq, bed->seq[1]);
    assert_int_equal(bed_count(bed, ACT_ANSWER), 0);
}

static void test_a_heartbeat_that_is_nearly_due_carries_the_ack_for_a_short_lease(void **state)
{
    struct bed *bed = *state;

    run_for(bed, 1000, BOTH_VOTERS);
    receive_short_lease_heartbeat(bed, FAST_INTERVAL_MS - 2);
    assert_heartbeat_carries_ack(bed);
    /* This node owns a VIP, so its next heartbeat must not be late. */
    assert_int_equal(bed->core->deadline - bed->now, FAST_INTERVAL_MS * MS);

    receive_short_lease_heartbeat(bed, FAST_INTERVAL_MS / 4);
    assert_int_equal(bed_count(bed, ACT_ANSWER), 1);
    assert_int_equal(bed_count(bed, ACT_HEARTBEAT), 0);
}

static void test_a_voter_without_vips_follows_the_heartbeats_of_a_short_lease(void **state)
{
    struct bed *bed = *state;

    run_for(bed, 1000, BOTH_VOTERS);
    receive_short_lease_heartbeat(bed, 1);
    assert_heartbeat_carries_ack(bed);
    assert_int_equal(bed->core->deadline - bed->now, 5 * FAST_INTERVAL_MS / 4 * MS);

    /* A repeated heartbeat must not cause heartbeats to all voters. */
    receive_short_lease_heartbeat(bed, FAST_INTERVAL_MS / 4);
    assert_int_equal(bed_count(bed, ACT_HEARTBEAT), 0);

    /* If the other node falls silent, the voter returns to its own interval. */
    run_until_next_heartbeat(bed);
    ack(bed, 2, 0);
    time_ns sent = bed->now;
    run_until_next_heartbeat(bed);
    assert_int_equal(bed->now - sent, FAST_INTERVAL_MS * MS);
}

/* Lets node b send a heartbeat one interval after its last. Returns whether the ack is a datagram of its own.
 */
static bool is_acked_separately(struct bed *bed, uint64_t held, uint64_t missing)
{
    struct heartbeat beat = bed_beat(bed, 1);

    beat.timeout_ms = 1;
    beat.held = held;
    beat.missing = missing;
    bed->now += FAST_INTERVAL_MS * MS;
    bed_hear(bed, &beat);
    return bed_count(bed, ACT_ANSWER) == 1;
}

static void test_a_finished_move_causes_no_separate_acks(void **state)
{
    struct bed *bed = *state;
    int vip = bed_vip(bed, 0);

    bed_move(bed, vip, 2);
    bed_move(bed, vip, 1);
    bed_applied(bed);
    run_for(bed, 1000, BOTH_VOTERS);
    bed_heard(bed, 2);
    uint64_t moved = bed->table->vips[vip].moved;

    assert_true(is_acked_separately(bed, moved - 1, 0));
    assert_int_equal(bed->answer.n_released, 1);
    assert_false(is_acked_separately(bed, moved, 0));
    /* Node b does not hear the previous owner, so it depends on the relayed reports. */
    assert_true(is_acked_separately(bed, moved, 1U << 2));
}

static uint64_t get_promise_for_request_ms(struct bed *bed, uint32_t timeout_ms)
{
    struct heartbeat beat = bed_beat(bed, 1);

    beat.timeout_ms = timeout_ms;
    bed_hear(bed, &beat);
    return pace_get_promise_length(bed->core, 1, bed->now) / MS;
}

static void test_voters_grant_requests_only_within_the_bounds(void **state)
{
    struct bed *bed = *state;

    assert_int_equal(get_promise_for_request_ms(bed, 0), FAST_PROMISE_MS);
    assert_int_equal(get_promise_for_request_ms(bed, 1), SHORT_PROMISE_MS);
    assert_in_range(get_promise_for_request_ms(bed, UINT32_MAX), CEILING_MS - 2, CEILING_MS);
}

static void test_a_restart_needs_no_log_entry(void **state)
{
    struct bed *bed = *state;

    core_announce_restart(bed->core, bed->now);
    assert_int_equal(pace_get_promise_length(bed->core, 0, bed->now), CEILING_MS * MS);
    assert_false(bed->table->timing_change.open);
}

static void test_the_base_timing_ignores_a_stored_slower_step(void **state)
{
    struct table *table = ((struct bed *)*state)->table;

    table->timing = *timing_find_profile("wan");
    assert_int_equal(timing_get_base(table)->interval_ms, FAST_INTERVAL_MS);
}

static void test_a_proposed_base_timing_does_not_undo_an_administrators_change(void **state)
{
    struct bed *bed = *state;
    struct command tune = {.type = COMMAND_TUNE, .format = FORMAT_LAST, .tune.timing = bed->table->timing};
    struct command fixed = {
        .type = COMMAND_SETTINGS, .format = FORMAT_LAST, .settings = table_settings_default()};

    fixed.settings.range = (struct timing_range){0};
    fixed.settings.timing = *timing_find_profile("default");
    bed_commit(bed, &fixed);
    assert_int_equal(timing_get_longest_promise_ms(bed->table), CEILING_MS);
    tune.tune.index = bed->table->timing_change.index;
    assert_int_equal(bed_apply(bed, &tune), OUTCOME_STALE);
}

static void test_timing_steps_are_valid_ordered_and_named(void **state)
{
    char why[MESSAGE_SIZE];

    (void)state;
    for (int i = 0; i < TIMING_STEPS_N; i++) {
        const struct timing *step = timing_get_step(i);
        assert_true(timing_is_valid(step, why));
        assert_int_equal(timing_parse_step_name(timing_get_step_name(step->interval_ms)), step->interval_ms);
        assert_true(i == 0 || timing_get_max_tolerated_delay_ms(step) >
                                  timing_get_max_tolerated_delay_ms(timing_get_step(i - 1)));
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

    *state = bed;
    return 0;
}

static int set_up_automatic_timing(void **state)
{
    struct bed *bed = bed_open_up(3);

    bed->has_exact_fence = true;
    bed->table->timing = *timing_find_profile("fast");
    bed->table->settings.min_lease = MIN_LEASE_AUTO;
    bed->table->settings.range = timing_range_default();
    *state = bed;
    return 0;
}

static int set_up_owner(void **state)
{
    set_up_automatic_timing(state);
    struct bed *bed = *state;

    bed_move(bed, bed_vip(bed, 0), 0);
    bed_applied(bed);
    run_for(bed, 100, BOTH_VOTERS);
    bed_kernel(bed, 0, true);
    return 0;
}

static int set_up_patient_owner(void **state)
{
    set_up_owner(state);
    struct bed *bed = *state;

    bed->is_realtime = true;
    bed->table->settings.min_lease = table_settings_default().min_lease;
    lease_request_table_changed(bed->core);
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
        cmocka_unit_test_setup_teardown(test_stalls_of_peers_and_of_the_event_loop_are_measured,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_timer_postponed_within_its_slack_is_no_stall,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_an_owner_gets_a_short_lease_after_ten_seconds, set_up_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_an_upgraded_cluster_keeps_the_lease_of_fast, set_up_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_the_owner_of_a_unit_gets_half_a_second, set_up_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_pause_is_remembered_for_days_and_a_short_delay_for_a_minute,
                                        set_up_owner, tear_down_core),
        cmocka_unit_test_setup_teardown(test_the_owner_of_an_exclusive_vip_is_patient, set_up_patient_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_patient_lease_outlasts_a_first_pause, set_up_patient_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_node_without_vips_is_patient_if_it_may_get_an_exclusive_one,
                                        set_up_patient_owner, tear_down_core),
        cmocka_unit_test_setup_teardown(test_only_a_real_time_owner_of_stateless_vips_gets_a_short_lease,
                                        set_up_patient_owner, tear_down_core),
        cmocka_unit_test_setup_teardown(
            test_the_owner_of_stateless_vips_keeps_a_short_lease_through_brief_stalls, set_up_patient_owner,
            tear_down_core),
        cmocka_unit_test_setup_teardown(test_the_owner_of_stateless_vips_forgets_a_pause_after_a_minute,
                                        set_up_patient_owner, tear_down_core),
        cmocka_unit_test_setup_teardown(test_both_nodes_of_a_pair_are_patient, set_up_patient_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_late_replies_count_only_if_a_majority_needs_them, set_up_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_the_stall_of_a_starting_voter_lengthens_no_other_lease,
                                        set_up_owner, tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_single_network_outage_lengthens_no_lease, set_up_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_pause_that_only_the_voters_see_reaches_the_node, set_up_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_an_unanswered_heartbeat_is_repeated_early, set_up_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_heartbeat_that_is_nearly_due_carries_the_ack_for_a_short_lease,
                                        set_up_owner, tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_voter_without_vips_follows_the_heartbeats_of_a_short_lease,
                                        set_up_automatic_timing, tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_finished_move_causes_no_separate_acks, set_up_automatic_timing,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_voters_grant_requests_only_within_the_bounds, set_up_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_restart_needs_no_log_entry, set_up_owner, tear_down_core),
        cmocka_unit_test_setup_teardown(test_the_base_timing_ignores_a_stored_slower_step, set_up_owner,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_a_proposed_base_timing_does_not_undo_an_administrators_change,
                                        set_up_owner, tear_down_core),
        cmocka_unit_test(test_timing_steps_are_valid_ordered_and_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
