/* These tests cover how the planner keeps the VIPs of a group on one node. */

#include "plan_bed.h"

static void test_vips_of_a_group_move_together(void **state)
{
    cluster(3);
    for (int i = 0; i < 6; i++) {
        vip_at(SLOT_NONE);
    }
    group("web", 3, 0, 2, 4);
    assert_int_equal(plan(), 6);
    assert_move(0, 0, 0, REASON_NEW);
    assert_move(2, 2, 0, REASON_NEW);
    assert_move(4, 4, 0, REASON_NEW);
    apply(6);
    /* The loads are 3, 2 and 1; only splitting the group would make them more even. */
    assert_int_equal(plan(), 0);
    table.nodes[0].draining = true;
    /* The group goes to node c, which has fewer VIPs, and c's own VIP moves away to even out the loads. */
    assert_int_equal(plan(), 4);
    assert_move(0, 0, 2, REASON_DRAIN);
    assert_move(1, 2, 2, REASON_DRAIN);
    assert_move(2, 3, 1, REASON_REBALANCE);
    assert_move(3, 4, 2, REASON_DRAIN);
    table.nodes[0].draining = false;
    /* This is the effect of `vipctl vip move` on one VIP of the group. */
    table.vips[4].settings.pinned = 1;
    uint32_t n = plan();
    for (int i = 0; i < 6; i += 2) {
        assert_int_equal(owner_after(n, i), 1);
    }
    assert_move(0, 0, 1, REASON_MANUAL);
}

static void test_scattered_group_gathers_on_one_node(void **state)
{
    cluster(3);
    vip_at(0);
    vip_at(1);
    vip_at(1);
    group("web", 3, 0, 1, 2);
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_PREFER);
    table.groups[0].n_prefers = 2;
    table.groups[0].prefers[0] = (struct prefer){.node = 0, .weight = 1};
    table.groups[0].prefers[1] = (struct prefer){.node = 2, .weight = 2};
    /* The group gathers on node a, which has one of its VIPs, and not on c, which has none. */
    assert_int_equal(plan(), 2);
    assert_move(0, 1, 0, REASON_PREFER);
    assert_move(1, 2, 0, REASON_PREFER);
    unsettled[0] = 4;
    input.unsettled = unsettled;
    assert_int_equal(plan(), 1);
    assert_move(0, 1, 0, REASON_PREFER);
}

static void test_rebalancing_moves_whole_groups(void **state)
{
    cluster(2);
    for (int i = 0; i < 4; i++) {
        vip_at(0);
    }
    group("x", 2, 0, 1);
    group("y", 2, 2, 3);
    assert_int_equal(plan(), 2);
    assert_move(0, 0, 1, REASON_REBALANCE);
    assert_move(1, 1, 1, REASON_REBALANCE);
}

/* If no node can hold both VIPs of a group, each VIP goes to a node that can hold it. */
static void test_group_splits_if_no_node_can_hold_all_vips(void **state)
{
    cluster(2);
    vip_at(SLOT_NONE);
    vip_at(SLOT_NONE)->address = prefix_of("2001:db8::50/64");
    group("web", 2, 0, 1);
    table.nodes[0].links[1].up = false;
    table.nodes[1].links[0].up = false;
    assert_int_equal(plan(), 2);
    assert_move(0, 0, 0, REASON_NEW);
    assert_move(1, 1, 1, REASON_NEW);
    apply(2);
    assert_int_equal(plan(), 0);
    table.nodes[1].links[0].up = true;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_PREFER);
}

/* If every kernel rejects one VIP of a group, the group still stays together and does not move. */
static void test_vip_rejected_by_kernels_does_not_split_its_group(void **state)
{
    cluster(3);
    for (int i = 0; i < 3; i++) {
        vip_at(1);
    }
    group("web", 3, 0, 1, 2);
    table.vips[1].refused = 7;
    assert_int_equal(plan(), 0);
    table.nodes[1].status = NODE_FENCED;
    assert_int_equal(plan(), 3);
    for (int i = 0; i < 3; i++) {
        assert_move((uint32_t)i, i, 0, REASON_CRASH);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_vips_of_a_group_move_together),
        cmocka_unit_test(test_scattered_group_gathers_on_one_node),
        cmocka_unit_test(test_rebalancing_moves_whole_groups),
        cmocka_unit_test(test_group_splits_if_no_node_can_hold_all_vips),
        cmocka_unit_test(test_vip_rejected_by_kernels_does_not_split_its_group),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
