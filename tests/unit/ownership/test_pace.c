/*
 * Tests ownership/lease/pace.c and table/timing.c: a change of the timing, which is the profile of heartbeat
 * and lease times. During the change, some nodes use the new timing and others the previous one.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "table/timing.h"

#define MESSAGE_SIZE 192

#define FAST_LEASE_NS (125 * MS * 99 / 101 - 3 * MS)

static int set_up_three_voters(void **state)
{
    struct bed *bed = bed_open_up(3);

    *state = bed;
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

static void change_timing_profile(struct bed *bed, const char *profile)
{
    struct command command = {
        .type = COMMAND_SETTINGS, .format = bed->table->format, .settings = bed->table->settings};

    command.settings.timing = *timing_find_profile(profile);
    bed_commit(bed, &command);
    bed_applied(bed);
}

/* Delivers a heartbeat in which node b reports the given applied index. Returns the length of the lease
 * that the ack grants. */
static uint32_t send_heartbeat_and_get_lease_us(struct bed *bed, uint64_t applied)
{
    struct heartbeat beat = bed_urgent_beat(bed, 1);

    beat.applied = beat.released = beat.held = applied;
    bed_hear(bed, &beat);
    assert_true(bed->answer.acked);
    assert_true(bed->core->voter.promised[1] >= bed->now + bed->answer.lease_us * 1000ull);
    return bed->answer.lease_us;
}

static void test_ack_carries_the_lease_length_for_the_senders_timing(void **state)
{
    struct bed *bed = *state;
    uint64_t before = bed->table->applied;

    assert_in_range(send_heartbeat_and_get_lease_us(bed, before), 499800, 499802);
    change_timing_profile(bed, "fast");
    /* Node b has not applied the change, so it still gets the longer lease. */
    assert_in_range(send_heartbeat_and_get_lease_us(bed, before), 499000, 505000);
    assert_int_equal(send_heartbeat_and_get_lease_us(bed, bed->table->applied), FAST_LEASE_NS / 1000);
    bed_at(bed, (bed->now - bed->start) / MS + 520);
    /*
     * Once the previous timing's promise time has passed, node b gets the short lease even though it has not
     * applied the change.
     */
    assert_int_equal(send_heartbeat_and_get_lease_us(bed, before), FAST_LEASE_NS / 1000);
}

static void test_lease_lasts_as_long_as_the_acks_grant(void **state)
{
    struct bed *bed = *state;

    bed_step(bed, (struct event){.type = EV_TIMER});
    change_timing_profile(bed, "wan");
    struct answer answer = bed_answer_of(bed, 1);
    time_ns sent = bed->core->lease.sent[answer.seq % SEND_RING];
    answer.lease_us = 119000;
    bed_answer(bed, &answer);
    assert_int_equal(bed->core->lease.end, sent + 119 * MS);
}

static void test_heartbeats_keep_the_short_interval_just_after_a_timing_change(void **state)
{
    struct bed *bed = *state;

    change_timing_profile(bed, "wan");
    /* A node that has not applied the change would miss slower heartbeats. */
    assert_int_equal(core_interval(bed->core), 100 * MS);
    bed_at(bed, 6100);
    assert_true(bed->table->timing_change.open);
    /*
     * A member that is down keeps the timing change from completing, but the heartbeat interval grows to its
     * new value anyway.
     */
    assert_int_equal(core_interval(bed->core), 500 * MS);
}

static void test_vip_release_keeps_the_longer_timeout_just_after_a_timing_change(void **state)
{
    struct bed *bed = *state;

    change_timing_profile(bed, "fast");
    assert_true(pace_get_release_timeout(bed->core, 1, bed->now) >= 499 * MS);
    bed_at(bed, 520);
    assert_true(bed->table->timing_change.open);
    assert_int_equal(pace_get_release_timeout(bed->core, 1, bed->now), core_lease(bed->core));
}

static void test_restarted_voter_assumes_it_has_promised_the_longest_lease(void **state)
{
    struct bed *bed = *state;
    time_ns now = bed->now + 1000 * MS;

    change_timing_profile(bed, "wan");
    change_timing_profile(bed, "fast");
    core_init(memset(bed->core, 0, core_size()), 1, BED_RUN + 1, bed->table, now);
    bed->now = now;
    bed_caught_up(bed);
    for (int i = 0; i < 3; i++) {
        assert_true(bed->core->voter.promised[i] >= now + 3000 * MS);
    }
    /*
     * The restarted voter grants only the new, short lease, even to a node that has not applied the change.
     */
    assert_int_equal(send_heartbeat_and_get_lease_us(bed, 1), FAST_LEASE_NS / 1000);
}

static void test_timing_change_ends_after_all_members_have_applied_it(void **state)
{
    struct bed *bed = *state;
    struct command done = {.type = COMMAND_TIMING_DONE};

    bed_lead(bed);
    change_timing_profile(bed, "fast");
    uint64_t first = bed->table->timing_change.index;
    assert_int_equal(core_get_nodes_on_old_timing(bed->core), 6);
    bed_heard(bed, 1);
    assert_int_equal(core_get_nodes_on_old_timing(bed->core), 4);
    assert_false(pace_propose_end_of_change(bed->core, bed->now + 60000 * MS, bed->actions));
    bed_heard(bed, 2);
    assert_int_equal(core_get_nodes_on_old_timing(bed->core), 0);
    bed->actions->n = 0;
    assert_false(pace_propose_end_of_change(bed->core, bed->now, bed->actions));
    assert_false(pace_propose_end_of_change(bed->core, bed->now + 4 * 515 * MS - 1, bed->actions));
    assert_true(pace_propose_end_of_change(bed->core, bed->now + 4 * 515 * MS, bed->actions));
    assert_int_equal(bed->core->lead.command.timing_done.index, first);

    /*
     * A second timing change is committed before the command that completes the first one, so that command
     * is stale.
     */
    change_timing_profile(bed, "default");
    done.timing_done.index = first;
    assert_int_equal(bed_apply(bed, &done), OUTCOME_STALE);
    assert_true(bed->table->timing_change.open);
    done.timing_done.index = bed->table->timing_change.index;
    bed_commit(bed, &done);
    assert_false(bed->table->timing_change.open);
    assert_int_equal(core_get_nodes_on_old_timing(bed->core), 0);
}

static void test_timing_cannot_change_in_table_format_1(void **state)
{
    struct bed *bed = *state;

    bed->table->format = 1;
    change_timing_profile(bed, "wan");
    assert_int_equal(bed->table->timing.promise_ms, 515);
    assert_int_equal(bed->table->timing_change.index, 0);
}

static void test_invalid_timings_are_rejected_and_profiles_are_valid(void **state)
{
    static const struct
    {
        struct timing timing;
        const char *why;
    } invalid[] = {
        {{4, 80, 125, 3, 150}, "5ms"},
        {{20, 39, 125, 3, 150}, "40ms"},
        {{20, 80, 99, 3, 150}, "100ms"},
        {{20, 80, 125, 0, 150}, "margin"},
        {{20, 80, 125, 63, 150}, "margin"},
        {{20, 80, 125, 3, 80}, "80ms"},
        {{20, 80, 600001, 3, 150}, "10 minutes"},
    };
    char why[MESSAGE_SIZE];

    (void)state;
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        assert_false(timing_is_valid(&invalid[i].timing, why));
        assert_non_null(strstr(why, invalid[i].why));
    }
    for (int i = 0; i < TIMING_PROFILES_N; i++) {
        const struct timing *a = timing_find_profile(TIMING_PROFILES[i]);
        for (int k = 0; k < TIMING_PROFILES_N; k++) {
            struct timing both = timing_merge_conservatively(a, timing_find_profile(TIMING_PROFILES[k]));
            assert_true(timing_is_valid(&both, why));
            assert_true(both.interval_ms <= a->interval_ms && both.promise_ms >= a->promise_ms &&
                        both.suspect_ms >= a->suspect_ms);
        }
        timing_format(a, why);
        assert_string_equal(why, TIMING_PROFILES[i]);
    }
    assert_null(timing_find_profile("slow"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_ack_carries_the_lease_length_for_the_senders_timing,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_lease_lasts_as_long_as_the_acks_grant, set_up_three_voters,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_heartbeats_keep_the_short_interval_just_after_a_timing_change,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_vip_release_keeps_the_longer_timeout_just_after_a_timing_change,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_restarted_voter_assumes_it_has_promised_the_longest_lease,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_timing_change_ends_after_all_members_have_applied_it,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(test_timing_cannot_change_in_table_format_1, set_up_three_voters,
                                        tear_down_core),
        cmocka_unit_test(test_invalid_timings_are_rejected_and_profiles_are_valid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
