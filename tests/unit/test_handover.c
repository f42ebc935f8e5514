/* ownership/handover.c: how long node a keeps a VIP that a planned move has given to another node. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"

#define NODE_A 0
#define NODE_B 1
#define NODE_C 2
#define VIPS_N 2 /* in slots 0 and 1 */

static uint64_t c_applied; /* what node c reports; node b is always up to date */

/* Lets time pass in which b and c are heard and ack. Returns the number of requested removals of addresses. */
static unsigned run_for(struct bed *bed, uint64_t ms)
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

static int setup(void **state)
{
    struct bed *bed = bed_open_up(3);

    bed->table->format = HANDOVER_FORMAT;
    for (int vip = 0; vip < VIPS_N; vip++) {
        bed_move(bed, bed_vip(bed, vip), NODE_A);
    }
    c_applied = bed->table->applied;
    bed_applied(bed);
    run_for(bed, 200);
    for (int vip = 0; vip < VIPS_N; vip++) {
        bed_kernel(bed, vip, true);
        bed_rest(bed);
        assert_true(core_may_hold(bed->core, vip, bed->now));
    }
    *state = bed;
    return 0;
}

static int teardown(void **state)
{
    bed_close(*state);
    return 0;
}

static void move_to_c(struct bed *bed)
{
    bed_move(bed, 0, NODE_C);
    bed_applied(bed);
}

static void test_vip_stays_until_next_owner_has_applied_the_move(void **state)
{
    struct bed *bed = *state;

    move_to_c(bed);
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL) + run_for(bed, 5000), 0);
    assert_true(core_may_hold(bed->core, 0, bed->now));
    assert_true(bed->core->agent.told.hands_over);
    assert_true(bed->core->agent.told.released < bed->table->vips[0].moved);

    c_applied = bed->table->applied;
    assert_true(run_for(bed, 50) > 0);
    assert_false(core_may_hold(bed->core, 0, bed->now));
}

static void test_wait_has_a_limit(void **state)
{
    struct bed *bed = *state;

    move_to_c(bed);
    assert_int_equal(run_for(bed, HANDOVER_MAX / MS - 100), 0);
    assert_true(run_for(bed, 200) > 0);
}

static void test_later_planned_move_waits_too(void **state)
{
    struct bed *bed = *state;

    move_to_c(bed);
    bed_move(bed, 1, NODE_B);
    assert_int_equal(run_for(bed, 1000), 0);
}

static void test_move_after_a_fault_ends_the_wait(void **state)
{
    struct bed *bed = *state;

    move_to_c(bed);
    bed_move(bed, 1, NODE_B);
    bed->table->vips[1].reason = REASON_HEALTH;
    bed_applied(bed);
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL), VIPS_N);
}

static void test_vip_goes_when_the_lease_ends(void **state)
{
    struct bed *bed = *state;

    move_to_c(bed);
    bed->now = bed->core->agent.lease_end;
    assert_false(core_may_hold(bed->core, 0, bed->now));
    bed_step(bed, (struct event){.type = EV_TIMER});
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL), VIPS_N);
}

static void test_no_wait_in_a_cluster_with_an_older_node(void **state)
{
    struct bed *bed = *state;

    bed->table->format = HANDOVER_FORMAT - 1;
    move_to_c(bed);
    assert_int_equal(bed_count(bed, ACT_ADDR_DEL), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_vip_stays_until_next_owner_has_applied_the_move, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wait_has_a_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(test_later_planned_move_waits_too, setup, teardown),
        cmocka_unit_test_setup_teardown(test_move_after_a_fault_ends_the_wait, setup, teardown),
        cmocka_unit_test_setup_teardown(test_vip_goes_when_the_lease_ends, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_wait_in_a_cluster_with_an_older_node, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
