/* Tests when the planner moves a VIP away from a server that has stopped listening. */

#include "plan_bed.h"

enum
{
    NODE_A,
    NODE_B,
    NODE_C,
};

static struct stopped_servers stopped[NODES_MAX];
static uint64_t doubts[NODES_MAX];

/* Makes a cluster whose nodes all pass one check. The server of node A has just stopped listening. */
static void make_cluster(int n_nodes)
{
    cluster(n_nodes);
    table.format = FORMAT_LAST;
    table.settings.drain_timeout_ms = 30000;
    table.checks[0] = (struct check){.spec = check_spec_default(), .changed = 1, .passing = input.usable};
    strcpy(table.checks[0].spec.name, "server");
    table.checks_index = 1;
    table_index(&table);
    memset(stopped, 0, sizeof stopped);
    memset(doubts, 0, sizeof doubts);
    stopped[NODE_A] = (struct stopped_servers){.checks = 1, .index = 1000};
    input.rebalance = false;
    input.stopped = stopped;
    input.doubts = doubts;
}

static struct vip *add_vip(int owner)
{
    struct vip *vip = vip_at(owner);

    vip->settings.stateless = true;
    vip->settings.checks = 1;
    return vip;
}

static void a_group_leaves_together_with_the_cause(void **state)
{
    make_cluster(3);
    add_vip(NODE_A)->settings.pinned = NODE_A;
    add_vip(NODE_A)->settings.checks = 0;
    group("front", 2, 0, 1);
    doubts[NODE_B] = 1;
    assert_int_equal(plan(), 2);
    for (uint32_t i = 0; i < 2; i++) {
        assert_move(i, (int)i, NODE_C, REASON_HEALTH);
        assert_int_equal(moves[i].cause.kind, CONDITION_CLIENTS_REFUSED);
        assert_int_equal(moves[i].cause.check, 1);
    }
}

static void other_vips_stay(void **state)
{
    make_cluster(2);
    add_vip(NODE_A)->settings.stateless = false;
    add_vip(NODE_A)->settings.checks = 0;
    add_vip(NODE_A)->moved = stopped[NODE_A].index + 1;
    add_vip(NODE_A);
    assert_int_equal(plan(), 1);
    assert_move(0, 3, NODE_B, REASON_HEALTH);
}

static void a_vip_stays_without_a_better_node(void **state)
{
    make_cluster(2);
    add_vip(NODE_A);
    table.checks[0].spec.release = true;
    assert_int_equal(plan(), 1);
    doubts[NODE_B] = 1;
    assert_int_equal(plan(), 0);
    doubts[NODE_B] = 0;
    stopped[NODE_B] = stopped[NODE_A];
    assert_int_equal(plan(), 0);
    stopped[NODE_B].checks = 0;
    table.nodes[NODE_B].draining = true;
    assert_int_equal(plan(), 0);
}

static void a_weighted_check_moves_a_vip_only_to_a_node_that_does_not_fail_it(void **state)
{
    make_cluster(2);
    table.checks[0].spec.weight = 2;
    table_index(&table);
    add_vip(NODE_A);
    assert_int_equal(plan(), 1);
    assert_int_equal(moves[0].cause.kind, CONDITION_CLIENTS_REFUSED);
    table.checks[0].passing = 1u << NODE_A;
    table.checks[0].failing = 1u << NODE_B;
    assert_int_equal(plan(), 0);
}

static void a_vip_returns_to_the_node_that_it_has_left_early_despite_a_doubt(void **state)
{
    make_cluster(2);
    struct vip *vip = add_vip(NODE_A);
    vip->prev = NODE_B;
    doubts[NODE_B] = 1;
    assert_int_equal(plan(), 0);
    vip->reason = REASON_HEALTH;
    vip->cause.kind = CONDITION_CLIENTS_REFUSED;
    assert_int_equal(plan(), 1);
    stopped[NODE_B] = stopped[NODE_A];
    assert_int_equal(plan(), 0);
}

static void an_early_move_displaces_no_vip(void **state)
{
    make_cluster(2);
    add_vip(NODE_A);
    vip_at(NODE_B);
    apart(1, 0);
    assert_int_equal(plan(), 0);
}

static void nothing_draws_a_vip_to_the_stopped_server(void **state)
{
    make_cluster(2);
    table.settings.failback_ms = 1;
    input.rebalance = true;
    for (int i = 0; i < 4; i++) {
        add_vip(NODE_B);
    }
    table.vips[0].settings.n_prefers = 1;
    table.vips[0].settings.prefers[0] = (struct prefer){.node = NODE_A, .weight = 100};
    assert_int_equal(plan(), 0);
    stopped[NODE_A].checks = 0;
    assert_int_equal(plan(), 2);
}

static void a_failover_takes_the_stopped_server_as_its_last_choice(void **state)
{
    make_cluster(3);
    add_vip(NODE_B);
    input.excluded = 1u << NODE_B;
    assert_int_equal(owner_after(plan(), 0), NODE_C);
    input.excluded |= 1u << NODE_C;
    assert_int_equal(owner_after(plan(), 0), NODE_A);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_leaves_together_with_the_cause),
        cmocka_unit_test(other_vips_stay),
        cmocka_unit_test(a_vip_stays_without_a_better_node),
        cmocka_unit_test(a_weighted_check_moves_a_vip_only_to_a_node_that_does_not_fail_it),
        cmocka_unit_test(a_vip_returns_to_the_node_that_it_has_left_early_despite_a_doubt),
        cmocka_unit_test(an_early_move_displaces_no_vip),
        cmocka_unit_test(nothing_draws_a_vip_to_the_stopped_server),
        cmocka_unit_test(a_failover_takes_the_stopped_server_as_its_last_choice),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
