/* ownership/restart.c: a node that has announced its restart gets a grace period. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"

#define NODE_B 1
#define NODE_C 2

static int setup(void **state)
{
    *state = bed_open_up(3);
    return 0;
}

static int teardown(void **state)
{
    bed_close(*state);
    return 0;
}

static void receive_announcement(struct bed *bed)
{
    struct heartbeat beat = bed_beat(bed, NODE_C);

    beat.restarts = true;
    bed_hear(bed, &beat);
}

static void receive_from_new_run(struct bed *bed, uint32_t lease_ms)
{
    struct heartbeat beat = bed_beat(bed, NODE_C);

    beat.run++;
    beat.lease_ms = lease_ms;
    bed_hear(bed, &beat);
}

static void test_node_that_does_not_return_is_silent_after_the_grace_period(void **state)
{
    struct bed *bed = *state;

    receive_announcement(bed);
    bed_at(bed, 1999);
    assert_false(core_silent(bed->core, NODE_C, bed->now));
    bed_at(bed, 2001);
    assert_true(core_silent(bed->core, NODE_C, bed->now));
}

static void test_grace_period_ends_when_the_new_run_has_a_lease(void **state)
{
    struct bed *bed = *state;

    receive_announcement(bed);
    receive_from_new_run(bed, 0);
    bed_at(bed, 500);
    assert_false(core_silent(bed->core, NODE_C, bed->now));

    receive_from_new_run(bed, 400);
    bed_at(bed, 1000);
    assert_true(core_silent(bed->core, NODE_C, bed->now));
}

static void test_announcement_is_known_when_the_leader_has_acked_it(void **state)
{
    struct bed *bed = *state;

    bed_role(bed, RAFT_ROLE_FOLLOWER, 2, NODE_C + 1);
    bed_acked(bed, NODE_C);
    bed_at(bed, 10);
    core_announce_restart(bed->core, bed->now);
    bed_at(bed, 20);
    assert_true(bed->core->agent.told.restarts);
    assert_false(core_restart_is_known(bed->core, bed->now));

    bed_acked(bed, NODE_B);
    assert_false(core_restart_is_known(bed->core, bed->now));
    bed_acked(bed, NODE_C);
    assert_true(core_restart_is_known(bed->core, bed->now));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_node_that_does_not_return_is_silent_after_the_grace_period, setup, teardown),
        cmocka_unit_test_setup_teardown(test_grace_period_ends_when_the_new_run_has_a_lease, setup, teardown),
        cmocka_unit_test_setup_teardown(test_announcement_is_known_when_the_leader_has_acked_it, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
