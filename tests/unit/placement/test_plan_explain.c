/* These tests cover the planner's explanations of why a VIP is not placed on a node. */

#include "plan_bed.h"
#include "table/vip/vip_texts.h"

/* Returns the reason that plan_explain() gives for placing, or not placing, a VIP on a node. */
static enum condition_kind explain_placement(int vip, int node)
{
    struct plan_candidate ret[NODES_MAX];
    int n = plan_explain(&input, &scratch, vip, ret);

    for (int i = 0; i < n; i++) {
        if (ret[i].node == node) {
            return ret[i].step;
        }
    }
    fail_msg("node %d is not among the candidates", node);
    return CONDITION_NONE;
}

#define assert_step(vip, node, step)                                                                         \
    assert_string_equal(condition_get_message(explain_placement(vip, node), VIEW_PLACEMENT),                 \
                        condition_get_message(step, VIEW_PLACEMENT))

/*
 * A VIP whose address a node's kernel rejects moves to the next node, until every node's kernel has rejected
 * it. After that all nodes are equally bad for this VIP, so rebalancing moves it in preference to other
 * VIPs.
 */
static void test_vip_moves_on_until_every_kernel_rejects_it(void **state)
{
    cluster(3);
    vip_at(0);
    vip_at(1);
    vip_at(2);
    struct vip *rejected_vip = vip_at(0);

    rejected_vip->refused = 1;
    assert_int_equal(plan(), 1);
    assert_move(0, 3, 1, REASON_HEALTH);
    rejected_vip->owner = 1;
    rejected_vip->refused = 3;
    assert_int_equal(plan(), 1);
    assert_move(0, 3, 2, REASON_HEALTH);
    assert_int_equal(explain_placement(3, 0), CONDITION_ADDRESS_REFUSED);
    rejected_vip->owner = 2;
    rejected_vip->refused = 7;
    assert_int_equal(plan(), 0);
    input.drained = 4; /* A VIP that every kernel rejects does not block a drain. */
    assert_int_equal(plan(), 2);
    assert_int_equal(plan_stranded(&input, moves, 2, unsettled), 0);
    input.drained = 0;
    table.vips[0].owner = 2; /* The three nodes now have 0, 1 and 3 VIPs. */
    assert_int_equal(plan(), 1);
    assert_move(0, 3, 0, REASON_REBALANCE);
}

static void test_explanation_names_reason_for_each_node(void **state)
{
    struct plan_candidate ret[NODES_MAX];

    cluster(10);
    vip_at(SLOT_NONE);
    vip_at(8);
    table.nodes[0].status = NODE_FENCED;
    table.nodes[1].witness = true;
    table.nodes[2].draining = true;
    table.vips[0].settings.nodes = 0x3f7;
    table.nodes[4].n_links = 0;
    table.nodes[5].links[0].up = false;
    input.usable &= ~(1ull << 6);
    apart(0, 1);
    assert_step(0, 0, CONDITION_NOT_ADMITTED);
    assert_step(0, 1, CONDITION_WITNESS);
    assert_step(0, 2, CONDITION_DRAINED);
    assert_step(0, 3, CONDITION_NOT_IN_NODES);
    assert_step(0, 4, CONDITION_NO_INTERFACE);
    assert_step(0, 5, CONDITION_INTERFACE_DOWN);
    assert_step(0, 6, CONDITION_NO_LEASE);
    assert_step(0, 8, CONDITION_APART);
    assert_step(0, 7, CONDITION_NONE);
    assert_step(0, 9, CONDITION_TIE);
    vip_at(9);
    assert_step(0, 9, CONDITION_MORE_VIPS);
    table.vips[0].settings.prefers[0] = (struct prefer){.node = 9, .weight = 5};
    table.vips[0].settings.n_prefers = 1;
    assert_step(0, 9, CONDITION_NONE);
    assert_step(0, 7, CONDITION_LESS_PREFERRED);
    table.vips[0].owner = 7;
    assert_step(0, 7, CONDITION_NONE);
    assert_step(0, 9, CONDITION_NO_REASON_TO_MOVE);
    table.vips[0].settings.pinned = 9;
    assert_step(0, 9, CONDITION_NONE);
    assert_step(0, 7, CONDITION_PINNED_ELSEWHERE);
    assert_int_equal(plan_explain(&input, &scratch, 0, ret), 10);
    assert_int_equal(ret[9].node, 9);
    assert_int_equal(ret[9].weight, 5);
    assert_int_equal(ret[9].load, 1); /* The plan moves VIP 2 away from node 9. */
    table.vips[0].settings.enabled = false;
    assert_int_equal(plan_explain(&input, &scratch, 0, ret), 0);
    assert_int_equal(plan_explain(&input, &scratch, 5000, ret), 0);
    assert_int_equal(plan_explain(&input, &scratch, -1, ret), 0);
}

static void test_explanation_names_group_constraints(void **state)
{
    cluster(3);
    vip_at(1);
    vip_at(1);
    vip_at(SLOT_NONE);
    group("web", 3, 0, 1, 2);
    assert_step(2, 1, CONDITION_NONE);
    assert_step(2, 0, CONDITION_GROUP_ELSEWHERE);
    assert_step(0, 0, CONDITION_NO_REASON_TO_MOVE);
    table.vips[1].settings.nodes = 2;
    assert_step(2, 0, CONDITION_GROUP_INELIGIBLE);
}

/* Asserts the reason that plan_barred() gives for allowing or forbidding a manual move, and which other VIP
 * it names as blocking the move. */
static void assert_manual_move_reason_and_blocking_vip(int vip, int node, enum condition_kind step,
                                                       int blocking_vip)
{
    int ret = SLOT_NONE;

    assert_string_equal(condition_get_message(plan_barred(&input, &scratch, vip, node, &ret), VIEW_PLACEMENT),
                        condition_get_message(step, VIEW_PLACEMENT));
    assert_int_equal(ret, blocking_vip);
}

/*
 * Asserts the result of plan_barred() for a manual move. Also asserts that pinning the VIP to the node moves
 * it there if and only if plan_barred() allows the move.
 */
static void assert_pinned_move_result(int vip, int node, enum condition_kind step, int blocking_vip)
{
    assert_manual_move_reason_and_blocking_vip(vip, node, step, blocking_vip);
    table.vips[vip].settings.pinned = (int8_t)node;
    assert_int_equal(owner_after(plan(), vip) == node, step == CONDITION_NONE);
    table.vips[vip].settings.pinned = SLOT_NONE;
}

static void test_manual_move_to_ineligible_node_is_rejected(void **state)
{
    cluster(4);
    input.rebalance = false;
    vip_at(0);
    assert_pinned_move_result(0, 0, CONDITION_NONE, 0);
    assert_pinned_move_result(0, 1, CONDITION_NONE, 0);
    table_set_vip_strings(&table, 0, &(struct vip_texts){.track = "eth1"}, VIP_SET_TRACK);
    for (int i = 0; i < 4; i++) {
        table.nodes[i].n_tracked = 1;
        strcpy(table.nodes[i].tracked[0].name, "eth1");
        table.nodes[i].tracked[0].up = i != 1;
    }
    assert_pinned_move_result(0, 1, CONDITION_TRACKED_INTERFACE_DOWN, 0);
    table.nodes[2].draining = true;
    assert_pinned_move_result(0, 2, CONDITION_DRAINED, 0);
    input.usable &= ~8ull;
    assert_pinned_move_result(0, 3, CONDITION_NO_LEASE, 0);
    assert_manual_move_reason_and_blocking_vip(0, 40, CONDITION_NOT_ADMITTED, 0);
    table.vips[0].unreached = 8; /* A manual move may retry a node on which the VIP was unreachable. */
    input.usable |= 8;
    assert_manual_move_reason_and_blocking_vip(0, 3, CONDITION_NONE, 0);
}

static void test_manual_move_respects_other_vips_of_group(void **state)
{
    cluster(3);
    input.rebalance = false;
    for (int i = 0; i < 4; i++) {
        vip_at(i == 3 ? 1 : 0);
    }
    group("web", 3, 0, 1, 2);
    assert_pinned_move_result(0, 1, CONDITION_NONE, 0);
    table.vips[1].settings.nodes = 5;
    assert_pinned_move_result(0, 1, CONDITION_NOT_IN_NODES, 1);
    assert_pinned_move_result(0, 2, CONDITION_NONE, 0);
    table.vips[1].settings.nodes = 0;
    apart(2, 3);
    assert_pinned_move_result(0, 1, CONDITION_APART, 0);
    /* No node can hold the whole group, so its VIPs are placed separately. */
    table.vips[2].settings.nodes = 1;
    table.vips[1].settings.nodes = 4;
    table.vips[1].owner = 2;
    assert_pinned_move_result(0, 1, CONDITION_NONE, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_vip_moves_on_until_every_kernel_rejects_it),
        cmocka_unit_test(test_explanation_names_reason_for_each_node),
        cmocka_unit_test(test_explanation_names_group_constraints),
        cmocka_unit_test(test_manual_move_to_ineligible_node_is_rejected),
        cmocka_unit_test(test_manual_move_respects_other_vips_of_group),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
