/*
 * Tests how long node a keeps a VIP that a planned move has given to another node: for the next owner
 * to apply the move, for a before-release hook and for units (ownership/holder/release.c).
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/holder/release.h"
#include "table/vip/vip_texts.h"

#define NODE_A 0
#define NODE_B 1
#define NODE_C 2
#define VIPS_N 2 /* The VIPs are in the slots 0 and 1. */

static uint64_t c_applied; /* the applied index that node c reports; node b is always up to date */

/*
 * Advances the time by `ms`, with heartbeats from nodes b and c and acks from b. Returns how many address
 * removals the ownership state machine has requested meanwhile.
 */
static unsigned run_cluster_for_ms(struct bed *bed, uint64_t ms)
{
    unsigned n_removals = 0;

    for (uint64_t passed_ms = 0; passed_ms < ms; passed_ms += 50) {
        struct heartbeat beat = bed_beat(bed, NODE_C);
        beat.applied = beat.released = beat.held = c_applied;
        bed->now += 50 * MS;
        bed_hear(bed, &beat);
        n_removals += bed_count(bed, ACT_ADDR_DEL);
        bed_heard(bed, NODE_B);
        n_removals += bed_count(bed, ACT_ADDR_DEL);
        bed_acked(bed, NODE_B);
        n_removals += bed_count(bed, ACT_ADDR_DEL);
    }
    return n_removals;
}

static int set_up_node_with_two_vips(void **state)
{
    struct bed *bed = bed_open_up(3);

    for (int vip = 0; vip < VIPS_N; vip++) {
        bed_move(bed, bed_vip(bed, vip), NODE_A);
    }
    c_applied = bed->table->applied;
    bed_applied(bed);
    run_cluster_for_ms(bed, 200);
    for (int vip = 0; vip < VIPS_N; vip++) {
        bed_kernel(bed, vip, true);
        bed_rest(bed);
        assert_true(core_may_hold(bed->core, vip, bed->now));
    }
    *state = bed;
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

static void move_first_vip_to_node_c(struct bed *bed)
{
    bed_move(bed, 0, NODE_C);
    bed_applied(bed);
}

/* The load balancer passes packets on to the next owner only if it still forwards when the removal begins. */
static void test_vip_answers_until_its_removal_is_requested(void **state)
{
    struct bed *bed = *state;

    bed->table->vips[0].settings.no_reset = false;
    move_first_vip_to_node_c(bed);
    bed_heard(bed, NODE_C);
    assert_int_equal(bed_count(bed, ACT_RESET), 1);

    bed->now = bed->core->release.of[0].until; /* The daemon has paused, and the core has yet to run. */
    assert_true(core_still_has(bed->core, 0, bed->now));
    bed_heard(bed, NODE_C);
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL), 1);
    assert_false(core_still_has(bed->core, 0, bed->now));
}

static void test_vip_stays_until_next_owner_has_applied_the_move(void **state)
{
    struct bed *bed = *state;

    move_first_vip_to_node_c(bed);
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL) + run_cluster_for_ms(bed, 5000), 0);
    assert_true(core_may_hold(bed->core, 0, bed->now));
    assert_true(bed->core->beat.told.hands_over);
    assert_true(bed->core->beat.told.released < bed->table->vips[0].moved);

    c_applied = bed->table->applied;
    assert_true(run_cluster_for_ms(bed, 50) > 0);
    assert_false(core_may_hold(bed->core, 0, bed->now));
}

static void test_wait_for_next_owner_times_out(void **state)
{
    struct bed *bed = *state;

    move_first_vip_to_node_c(bed);
    assert_int_equal(run_cluster_for_ms(bed, HANDOVER_MAX / MS - 100), 0);
    assert_true(run_cluster_for_ms(bed, 200) > 0);
}

static void test_waiting_vip_is_removed_when_the_lease_ends(void **state)
{
    struct bed *bed = *state;

    move_first_vip_to_node_c(bed);
    bed->now = bed->core->lease.end;
    assert_false(core_may_hold(bed->core, 0, bed->now));
    bed_step(bed, (struct event){.type = EV_TIMER});
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL), VIPS_N);
}

static void add_systemd_unit_to_first_vip(struct bed *bed)
{
    assert_true(
        table_set_vip_strings(bed->table, 0, &(struct vip_texts){.unit = "app.service"}, VIP_SET_UNIT));
    assert_true(core_may_run_units(bed->core, 0, bed->now));
}

static void move_first_vip_to_node_b(struct bed *bed)
{
    bed_move(bed, 0, NODE_B);
    bed_applied(bed);
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL), 0);
}

static void report_units_stopped(struct bed *bed)
{
    bed_step(bed, (struct event){.type = EV_UNITS, .units = {.vip = 0, .have_stopped = true}});
}

static void test_vip_stays_until_its_units_have_stopped(void **state)
{
    struct bed *bed = *state;

    add_systemd_unit_to_first_vip(bed);
    move_first_vip_to_node_b(bed);
    assert_int_equal(run_cluster_for_ms(bed, 60000), 0);
    assert_false(core_may_run_units(bed->core, 0, bed->now));
    assert_true(core_may_hold(bed->core, 0, bed->now));
    assert_true(bed->core->beat.told.hands_over);

    report_units_stopped(bed);
    assert_true(bed_count(bed, ACT_ADDR_DEL) + run_cluster_for_ms(bed, 300) > 0);
    assert_false(core_may_hold(bed->core, 0, bed->now));
}

static void test_release_is_not_reported_while_units_run_without_the_address(void **state)
{
    struct bed *bed = *state;

    add_systemd_unit_to_first_vip(bed);
    move_first_vip_to_node_b(bed);
    bed_kernel(bed, 0, false);
    bed_rest(bed);
    run_cluster_for_ms(bed, 5000);
    assert_true(bed->core->beat.told.released < bed->table->vips[0].moved);
    assert_true(bed->core->beat.told.hands_over);

    report_units_stopped(bed);
    run_cluster_for_ms(bed, 200);
    assert_true(bed->core->beat.told.released >= bed->table->vips[0].moved);
    assert_false(bed->core->beat.told.hands_over);
}

static void test_units_may_not_run_after_the_lease(void **state)
{
    struct bed *bed = *state;
    time_ns lease_end = core_get_lease_end(bed->core, bed->now);

    add_systemd_unit_to_first_vip(bed);
    assert_true(core_may_run_units(bed->core, 0, lease_end - 1));
    assert_false(core_may_run_units(bed->core, 0, lease_end));
}

static void test_units_stop_after_the_hook_which_gets_its_whole_timeout(void **state)
{
    struct bed *bed = *state;
    const struct hook hooks[HOOK_POINTS_N] = {
        [HOOK_BEFORE_RELEASE] = {.program = "flush", .timeout_ms = 20000}};

    add_systemd_unit_to_first_vip(bed);
    table_set_vip_hooks(bed->table, 0, hooks);
    move_first_vip_to_node_b(bed);
    assert_int_equal(run_cluster_for_ms(bed, 19900), 0);
    assert_true(core_may_run_units(bed->core, 0, bed->now));
    assert_int_equal(run_cluster_for_ms(bed, 300), 0);
    assert_false(core_may_run_units(bed->core, 0, bed->now));
}

static void assert_second_vip_is_released_alone(struct bed *bed)
{
    assert_true(run_cluster_for_ms(bed, 50) > 0);
    assert_false(core_vip_settled(bed->core, 1, bed->now));
    bed_kernel(bed, 1, false);
    bed_rest(bed);
    assert_int_equal(run_cluster_for_ms(bed, 1000), 0);
    assert_true(core_vip_settled(bed->core, 1, bed->now));
    assert_false(core_vip_settled(bed->core, 0, bed->now));
    assert_true(core_may_hold(bed->core, 0, bed->now));
}

static void test_other_vip_is_released_while_units_stop(void **state)
{
    struct bed *bed = *state;

    add_systemd_unit_to_first_vip(bed);
    move_first_vip_to_node_b(bed);
    bed_move(bed, 1, NODE_B);
    assert_second_vip_is_released_alone(bed);
}

static void test_failover_does_not_end_another_wait_for_next_owner(void **state)
{
    struct bed *bed = *state;

    move_first_vip_to_node_c(bed);
    bed_move(bed, 1, NODE_B);
    bed->table->vips[1].reason = REASON_HEALTH;
    assert_second_vip_is_released_alone(bed);
}

static void test_group_waits_for_the_units_of_one_vip(void **state)
{
    struct bed *bed = *state;

    bed->table->vips[0].group = 0;
    bed->table->vips[1].group = 0;
    add_systemd_unit_to_first_vip(bed);
    move_first_vip_to_node_b(bed);
    bed_move(bed, 1, NODE_B);
    assert_int_equal(run_cluster_for_ms(bed, 5000), 0);
    assert_true(core_may_hold(bed->core, 1, bed->now));
    assert_false(core_vip_settled(bed->core, 1, bed->now));

    report_units_stopped(bed);
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL), VIPS_N);
}

static void test_later_vip_keeps_answering_while_the_exceptions_are_full(void **state)
{
    struct bed *bed = *state;

    const int end = VIPS_N + RELEASE_EXCEPTIONS_MAX;
    for (int vip = VIPS_N; vip < end; vip++) {
        bed_move(bed, bed_vip(bed, vip), NODE_A);
        bed_applied(bed);
        bed_kernel(bed, vip, true);
        bed_rest(bed);
    }
    add_systemd_unit_to_first_vip(bed);
    move_first_vip_to_node_b(bed);
    for (int vip = VIPS_N; vip < end; vip++) {
        bed_move(bed, vip, NODE_C);
    }
    bed_move(bed, 1, NODE_B);
    assert_int_equal(run_cluster_for_ms(bed, 1000), 0);
    assert_true(core_may_hold(bed->core, 1, bed->now));
    assert_false(core_vip_settled(bed->core, end - 1, bed->now));

    report_units_stopped(bed);
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL), VIPS_N);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_vip_answers_until_its_removal_is_requested,
                                        set_up_node_with_two_vips, tear_down_core),
        cmocka_unit_test_setup_teardown(test_vip_stays_until_next_owner_has_applied_the_move,
                                        set_up_node_with_two_vips, tear_down_core),
        cmocka_unit_test_setup_teardown(test_wait_for_next_owner_times_out, set_up_node_with_two_vips,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_waiting_vip_is_removed_when_the_lease_ends,
                                        set_up_node_with_two_vips, tear_down_core),
        cmocka_unit_test_setup_teardown(test_vip_stays_until_its_units_have_stopped,
                                        set_up_node_with_two_vips, tear_down_core),
        cmocka_unit_test_setup_teardown(test_release_is_not_reported_while_units_run_without_the_address,
                                        set_up_node_with_two_vips, tear_down_core),
        cmocka_unit_test_setup_teardown(test_units_may_not_run_after_the_lease, set_up_node_with_two_vips,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_units_stop_after_the_hook_which_gets_its_whole_timeout,
                                        set_up_node_with_two_vips, tear_down_core),
        cmocka_unit_test_setup_teardown(test_other_vip_is_released_while_units_stop,
                                        set_up_node_with_two_vips, tear_down_core),
        cmocka_unit_test_setup_teardown(test_failover_does_not_end_another_wait_for_next_owner,
                                        set_up_node_with_two_vips, tear_down_core),
        cmocka_unit_test_setup_teardown(test_group_waits_for_the_units_of_one_vip, set_up_node_with_two_vips,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_later_vip_keeps_answering_while_the_exceptions_are_full,
                                        set_up_node_with_two_vips, tear_down_core),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
