/* These tests cover how the planner splits a large plan into batches, and which moves go first. */

#include "plan_bed.h"

static void test_drain_moves_vips_in_batches(void **state)
{
    cluster(3);
    for (int i = 0; i < 2 * PORTION + 2; i++) {
        vip_at(0);
    }
    table.nodes[0].draining = true;
    n_left = plan();
    assert_int_equal(portion(), PORTION);
    assert_int_equal(portion(), PORTION);
    assert_int_equal(n_left, 2);
    assert_int_equal(portion(), 2);
    assert_int_equal(portion(), 0);
    assert_int_equal(plan(), 0);
}

/* VIPs without an owner, or whose owner is fenced, all move in the first batch. Then come moves caused by
 * failed health checks, then manual moves, and finally moves that only rebalance. */
static void test_ownerless_vips_all_move_in_first_batch(void **state)
{
    enum
    {
        N_OWNERLESS = 2 * PORTION
    };

    cluster(4);
    for (int i = 0; i < N_OWNERLESS; i++) {
        vip_at(i % 2 == 0 ? 3 : SLOT_NONE);
    }
    for (int i = 0; i < PORTION + 2; i++) {
        vip_at(0);
    }
    table.nodes[3].status = NODE_FENCED;
    table.nodes[0].draining = true;
    n_left = plan();
    moves[n_left - 1].reason = REASON_MANUAL;
    moves[n_left - 2].reason = REASON_HEALTH;
    moves[N_OWNERLESS].reason = REASON_REBALANCE;
    assert_int_equal(portion(), N_OWNERLESS + PORTION);
    assert_int_equal(now[N_OWNERLESS + PORTION - 1].reason, REASON_MANUAL);
    assert_int_equal(now[N_OWNERLESS + PORTION - 2].reason, REASON_HEALTH);
    assert_int_equal(n_left, 2);
    assert_int_equal(moves[0].reason, REASON_REBALANCE);
}

static void test_group_is_not_split_across_batches(void **state)
{
    int last = PORTION + 1;

    cluster(2);
    for (int i = 0; i <= last; i++) {
        vip_at(0);
    }
    group("web", 2, 3, last);
    table.nodes[0].draining = true;
    n_left = plan();
    assert_int_equal(portion(), PORTION);
    assert_int_equal(table.vips[3].owner, 1);
    assert_int_equal(table.vips[last].owner, 1);
    /* A group that is larger than a batch still moves as a whole. */
    for (int i = 0; i <= last; i++) {
        table.vips[i].owner = 0;
        table.vips[i].group = 0;
    }
    n_left = plan();
    assert_int_equal(portion(), last + 1);
}

/*
 * The first VIP moves to the node of the last VIP, but an apart-from rule forbids the two to share a node.
 * The last VIP must therefore leave in the same batch.
 */
static void test_displaced_vip_moves_in_same_batch(void **state)
{
    int last = PORTION + 1;

    /* The result must be the same whichever of the two VIPs has the apart-from rule. */
    for (int last_has_rule = 0; last_has_rule <= 1; last_has_rule++) {
        cluster(3);
        for (int i = 0; i < last; i++) {
            vip_at(0)->settings.nodes = 3;
        }
        vip_at(1);
        apart(last_has_rule ? last : 0, last_has_rule ? 0 : last);
        table.nodes[0].draining = true;
        n_left = plan();
        assert_int_equal(n_left, last + 1);
        assert_int_equal(portion(), PORTION + 1);
        assert_int_equal(table.vips[0].owner, 1);
        assert_int_equal(table.vips[last].owner, 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_drain_moves_vips_in_batches),
        cmocka_unit_test(test_ownerless_vips_all_move_in_first_batch),
        cmocka_unit_test(test_group_is_not_split_across_batches),
        cmocka_unit_test(test_displaced_vip_moves_in_same_batch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
