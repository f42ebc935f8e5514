/*
 * Tests ownership/lease/disk.c. When the leader predicts whether a majority would remain after the loss of a
 * node, it must not count voters that cannot write to their disks.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "core_bed.h"

#define NODE_B 1
#define NODE_C 2
#define WHY_SIZE 192

static int set_up_leader(void **state)
{
    struct bed *bed = bed_open_up(3);

    bed_lead(bed);
    bed_heard(bed, NODE_B);
    bed_heard(bed, NODE_C);
    bed_acked(bed, NODE_B);
    *state = bed;
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

static void receive_disk_state_from_node_c(struct bed *bed, uint32_t writing_ms, uint32_t sync_ms,
                                           uint16_t error)
{
    struct heartbeat beat = bed_beat(bed, NODE_C);

    beat.writing_ms = writing_ms;
    beat.sync_ms = sync_ms;
    beat.disk_error = error;
    bed_hear(bed, &beat);
}

static bool cluster_survives_loss_of_node_b(const struct bed *bed)
{
    return standing_find_survivors(bed->core, 1ull << NODE_B, bed->now).has_quorum;
}

static void test_voter_with_a_dead_disk_does_not_count_towards_the_majority(void **state)
{
    struct bed *bed = *state;

    receive_disk_state_from_node_c(bed, 5000, 0, 0);
    assert_true(cluster_survives_loss_of_node_b(bed));
    receive_disk_state_from_node_c(bed, 12900, 0, 0);
    assert_false(cluster_survives_loss_of_node_b(bed));
}

static void test_slow_disk_counts_as_dead_only_after_several_sync_times(void **state)
{
    struct bed *bed = *state;

    receive_disk_state_from_node_c(bed, 12900, 5000, 0);
    assert_true(cluster_survives_loss_of_node_b(bed));
    receive_disk_state_from_node_c(bed, 25000, 5000, 0);
    assert_false(cluster_survives_loss_of_node_b(bed));
}

static void test_maintenance_is_unsafe_while_another_voter_cannot_write(void **state)
{
    static struct plan_scratch scratch;
    static struct move moves[VIPS_MAX];
    struct bed *bed = *state;
    char why[WHY_SIZE];

    assert_false(core_maintenance_unsafe(bed->core, NODE_B, bed->now, &scratch, moves, why));

    receive_disk_state_from_node_c(bed, 0, 0, EROFS);
    assert_false(cluster_survives_loss_of_node_b(bed));
    assert_true(core_maintenance_unsafe(bed->core, NODE_B, bed->now, &scratch, moves, why));
    assert_string_equal(why, "without b the cluster would have no quorum: c cannot write to its disk");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_voter_with_a_dead_disk_does_not_count_towards_the_majority,
                                        set_up_leader, tear_down_core),
        cmocka_unit_test_setup_teardown(test_slow_disk_counts_as_dead_only_after_several_sync_times,
                                        set_up_leader, tear_down_core),
        cmocka_unit_test_setup_teardown(test_maintenance_is_unsafe_while_another_voter_cannot_write,
                                        set_up_leader, tear_down_core),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
