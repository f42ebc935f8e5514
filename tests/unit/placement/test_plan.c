/* The planner: each step of its ladder. */

#include "plan_bed.h"
#include "table/vip/vip_texts.h"

/* ------------------------------------------------------------------ the ladder, step by step */

static void new_vips_are_spread(void **state)
{
    cluster(3);
    for (int i = 0; i < 7; i++) {
        vip_at(SLOT_NONE);
    }
    assert_int_equal(plan(), 7);
    for (uint32_t i = 0; i < 7; i++) {
        assert_move(i, (int)i, (int)i % 3, REASON_NEW);
    }
}

static void nothing_moves_without_need(void **state)
{
    cluster(3);
    vip_at(0);
    vip_at(0);
    vip_at(2);
    assert_int_equal(plan(), 1); /* b has none, a has two */
    assert_int_equal(moves[0].to, 1);
    assert_string_equal(reason_text(moves[0].reason), "rebalance");
    apply(1);
    assert_int_equal(plan(), 0);
    vip_at(2);
    assert_int_equal(plan(), 0); /* 1 1 2 is even enough */
}

static void a_crash_moves_only_what_it_must(void **state)
{
    cluster(3);
    for (int i = 0; i < 9; i++) {
        vip_at(i % 3);
    }
    input.excluded = 1 << 1; /* the leader is about to fence b */
    assert_int_equal(plan(), 3);
    assert_move(0, 1, 0, REASON_CRASH);
    assert_move(1, 4, 2, REASON_CRASH);
    assert_move(2, 7, 0, REASON_CRASH);
    input.excluded = 0;
    table.nodes[1].status = NODE_FENCED;
    assert_int_equal(plan(), 3);
    assert_move(2, 7, 0, REASON_CRASH);
}

static void a_node_that_returns_gets_its_share(void **state)
{
    cluster(3);
    for (int i = 0; i < 9; i++) {
        vip_at(i % 2);
    }
    assert_int_equal(plan(), 3);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(moves[i].to, 2);
        assert_string_equal(reason_text(moves[i].reason), "rebalance");
    }
    input.usable = 3; /* but not before it is heard */
    assert_int_equal(plan(), 0);
}

/* Unless that is asked for, only what moves anyway is placed so that the loads become even. */
static void evened_out_only_when_asked(void **state)
{
    cluster(3);
    input.rebalance = false;
    for (int i = 0; i < 6; i++) {
        vip_at(0);
    }
    assert_int_equal(plan(), 0);
    vip_at(SLOT_NONE);
    vip_at(SLOT_NONE);
    vip_at(SLOT_NONE);
    assert_int_equal(plan(), 3);
    assert_move(0, 6, 1, REASON_NEW);
    assert_move(1, 7, 2, REASON_NEW);
    assert_move(2, 8, 1, REASON_NEW);
    apply(3);
    input.drained = 1 << 1;
    assert_int_equal(plan(), 2); /* a has six, c one */
    assert_move(0, 6, 2, REASON_DRAIN);
    assert_move(1, 8, 2, REASON_DRAIN);
    input.drained = 0;
    input.rebalance = true;
    assert_int_equal(plan(), 3);
    /* groups, too */
    input.rebalance = false;
    strcpy(table.groups[0].name, "g");
    table.vips[0].group = table.vips[1].group = 0;
    assert_int_equal(plan(), 0);
}

/* Never is never: others make the loads even. */
static void never_moved_for_evenness(void **state)
{
    cluster(2);
    for (int i = 0; i < 4; i++) {
        vip_at(0)->settings.failback = i < 2 ? OWN_FAILBACK_NEVER : 0;
    }
    assert_int_equal(plan(), 2);
    assert_true(moves[0].vip == 2 && moves[1].vip == 3);
    table.vips[2].settings.failback = table.vips[3].settings.failback = OWN_FAILBACK_NEVER;
    assert_int_equal(plan(), 0);
}

/* A node where an interface that the VIP tracks is down, missing or not reported yet is no place for it. */
static void a_tracked_interface(void **state)
{
    struct plan_candidate candidates[NODES_MAX];

    cluster(3);
    table_set_vip_strings(&table, (int)(vip_at(0) - table.vips), &(struct vip_texts){.track = "uplink"}, VIP_SET_TRACK);
    for (int i = 0; i < 2; i++) {
        strcpy(table.nodes[i].tracked[0].name, "uplink");
        table.nodes[i].tracked[0].up = true;
        table.nodes[i].n_tracked = 1;
    }
    assert_int_equal(plan(), 0);
    table.nodes[0].tracked[0].up = false;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_HEALTH);
    assert_int_equal(plan_explain(&input, &scratch, 0, candidates), 3);
    assert_true(candidates[0].step == CONDITION_TRACKED_INTERFACE_DOWN && candidates[2].step == CONDITION_TRACKED_INTERFACE_UNKNOWN);
    table.nodes[1].tracked[0].up = false;
    assert_int_equal(plan(), 0); /* nowhere is it any better */
    table.nodes[0].n_tracked = 0; /* the owner's is not known: it stays */
    table.nodes[1].tracked[0].up = true;
    assert_int_equal(plan(), 0);
}

static void drain_and_leave(void **state)
{
    cluster(3);
    vip_at(0);
    vip_at(1);
    vip_at(2);
    table.nodes[0].draining = true;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_DRAIN);
    table.nodes[0].draining = false;
    table.nodes[0].leaving = true;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_DRAIN);
    table.nodes[0].leaving = false;
    input.drained = 1; /* vipctl plan --drain a */
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_DRAIN);
}

static void nowhere_to_go_keeps_the_owner(void **state)
{
    cluster(2);
    vip_at(0)->settings.nodes = 1;
    table.nodes[0].draining = true;
    assert_int_equal(plan(), 0);
    table.nodes[0].status = NODE_FENCED;
    assert_int_equal(plan(), 0);
    table.vips[0].settings.enabled = false;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, SLOT_NONE, REASON_DISABLED);
    unsettled[0] = 1;
    input.unsettled = unsettled;
    assert_int_equal(plan(), 0);
}

static void a_link_that_is_down_or_gone(void **state)
{
    cluster(3);
    vip_at(0);
    table.nodes[0].links[0].up = false;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_HEALTH);
    table.nodes[0].n_links = 0;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_HEALTH);
    table.nodes[1].witness = true;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 2, REASON_HEALTH);
    table.nodes[2].links[0].up = false;
    assert_int_equal(plan(), 0);
}

/* A VIP that names its interface needs no address there; but where some have one of its network, it is no good elsewhere. */
static void a_named_link_without_the_network(void **state)
{
    cluster(3);
    strcpy(vip_at(0)->settings.dev, "eth0");
    table.nodes[0].links[0].n_prefixes = 0;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_HEALTH);
    table.vips[0].settings.nodes = 1;
    assert_int_equal(plan(), 0);
    table.vips[0].settings.nodes = 0;
    table.nodes[1].links[0].n_prefixes = table.nodes[2].links[0].n_prefixes = 0;
    assert_int_equal(plan(), 0);
    input.excluded = 1;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_CRASH);
}

static void outside_its_set_of_nodes(void **state)
{
    cluster(3);
    vip_at(0)->settings.nodes = 1 << 2;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 2, REASON_PREFER);
}

static void unsettled_vips_stay_and_count(void **state)
{
    cluster(2);
    vip_at(0);
    vip_at(0);
    vip_at(0);
    vip_at(0);
    unsettled[0] = 7;
    input.unsettled = unsettled;
    assert_int_equal(plan(), 1);
    assert_move(0, 3, 1, REASON_REBALANCE);
    unsettled[0] = 15;
    assert_int_equal(plan(), 0);
    table.nodes[0].status = NODE_FENCED;
    assert_int_equal(plan(), 0);
}

static void preference_counts_when_placed_anew(void **state)
{
    cluster(3);
    for (int i = 0; i < 2; i++) {
        struct vip *vip = vip_at(SLOT_NONE);

        vip->settings.n_prefers = 2;
        vip->settings.prefers[0] = (struct prefer){.node = 1, .weight = 50};
        vip->settings.prefers[1] = (struct prefer){.node = 2, .weight = 100};
    }
    assert_int_equal(plan(), 2);
    assert_move(0, 0, 2, REASON_NEW);
    assert_move(1, 1, 2, REASON_NEW);
    apply(2);
    assert_int_equal(plan(), 0); /* both stay, although a and b have none */
    table.nodes[2].status = NODE_FENCED;
    assert_int_equal(plan(), 2);
    assert_move(0, 0, 1, REASON_CRASH);
    assert_move(1, 1, 1, REASON_CRASH);
    apply(2);
    table.nodes[2].status = NODE_ADMITTED;
    /* No failback; evenness may draw a VIP to a node that it prefers more, never to one that it prefers less. */
    assert_int_equal(plan(), 1);
    assert_int_equal(moves[0].to, 2);
    assert_string_equal(reason_text(moves[0].reason), "rebalance");
}

static void pinned_by_hand(void **state)
{
    cluster(3);
    vip_at(0);
    vip_at(1);
    vip_at(2);
    table.vips[0].settings.pinned = 1;
    assert_int_equal(plan(), 2); /* b gets v0; something goes to a */
    assert_move(0, 0, 1, REASON_MANUAL);
    assert_move(1, 1, 0, REASON_REBALANCE);
    apply(2);
    assert_int_equal(plan(), 0);
    table.nodes[1].status = NODE_FENCED;
    assert_int_equal(plan(), 1);
    assert_int_equal(moves[0].vip, 0);
    assert_string_equal(reason_text(moves[0].reason), "crash");
    apply(1);
    table.nodes[1].status = NODE_ADMITTED;
    input.usable = 5;
    assert_int_equal(plan(), 0); /* the pin waits until b can be given VIPs */
    input.usable = 7;
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 1, REASON_MANUAL);
}

static void apart_from(void **state)
{
    cluster(3);
    vip_at(SLOT_NONE);
    vip_at(SLOT_NONE)->settings.nodes = 3;
    vip_at(SLOT_NONE)->settings.nodes = 3;
    apart(0, 2); /* given to the first, holds for the last as well */
    assert_int_equal(plan(), 3);
    assert_int_not_equal(owner_after(3, 0), owner_after(3, 2));
    table.vips[0].owner = table.vips[1].owner = table.vips[2].owner = 1; /* the rule came later */
    uint32_t n = plan();
    assert_int_not_equal(owner_after(n, 0), owner_after(n, 2));
    assert_int_equal(owner_after(n, 2), 0); /* the one with the higher slot gives way */
    input.usable = 2; /* nowhere else: it stays */
    assert_int_equal(plan(), 0);
    table.nodes[1].status = NODE_FENCED; /* and with one node left, one of the two is not held */
    input.usable = 1;
    n = plan();
    assert_int_equal(owner_after(n, 0), 0);
    assert_int_equal(owner_after(n, 2), 1);
}

/* v1 may only be on c, which is gone, so it stays on b: v0 is not put next to it, although b has fewer VIPs. */
static void apart_from_one_that_is_stuck(void **state)
{
    cluster(3);
    vip_at(SLOT_NONE);
    vip_at(1)->settings.nodes = 4;
    vip_at(0)->settings.pinned = 0;
    vip_at(0)->settings.pinned = 0;
    table.nodes[2].status = NODE_FENCED;
    apart(0, 1);
    assert_int_equal(plan(), 1);
    assert_move(0, 0, 0, REASON_NEW);
}

static void those_that_end_an_outage_come_first(void **state)
{
    cluster(3);
    vip_at(0);
    vip_at(0);
    vip_at(0);
    vip_at(1);
    vip_at(SLOT_NONE);
    table.nodes[0].draining = true;
    table.nodes[1].status = NODE_FENCED;
    assert_int_equal(plan(), 5);
    for (uint32_t i = 0; i < 5; i++) {
        assert_int_equal(moves[i].vip, i);
    }
    assert_int_equal(plan_moves(&input, &scratch, moves, 3), 3);
    assert_move(0, 0, 2, REASON_DRAIN);
    assert_move(1, 3, 2, REASON_CRASH);
    assert_move(2, 4, 2, REASON_NEW);
    assert_int_equal(plan_moves(&input, &scratch, moves, 1), 1);
    assert_move(0, 3, 2, REASON_CRASH);
    assert_int_equal(plan_moves(&input, &scratch, moves, 0), 0);
}

/* a has three of {a, b}, b one of {b, c}, c none: even takes a detour over b. */
static void evenness_by_a_detour(void **state)
{
    cluster(3);
    for (int i = 0; i < 2; i++) {
        vip_at(0)->settings.nodes = 3;
    }
    vip_at(1)->settings.nodes = 6;
    assert_int_equal(plan(), 2);
    assert_move(0, 0, 1, REASON_REBALANCE);
    assert_move(1, 2, 2, REASON_REBALANCE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_vips_are_spread),
        cmocka_unit_test(nothing_moves_without_need),
        cmocka_unit_test(a_crash_moves_only_what_it_must),
        cmocka_unit_test(a_node_that_returns_gets_its_share),
        cmocka_unit_test(evened_out_only_when_asked),
        cmocka_unit_test(never_moved_for_evenness),
        cmocka_unit_test(a_tracked_interface),
        cmocka_unit_test(drain_and_leave),
        cmocka_unit_test(nowhere_to_go_keeps_the_owner),
        cmocka_unit_test(a_link_that_is_down_or_gone),
        cmocka_unit_test(a_named_link_without_the_network),
        cmocka_unit_test(outside_its_set_of_nodes),
        cmocka_unit_test(unsettled_vips_stay_and_count),
        cmocka_unit_test(preference_counts_when_placed_anew),
        cmocka_unit_test(pinned_by_hand),
        cmocka_unit_test(apart_from),
        cmocka_unit_test(apart_from_one_that_is_stuck),
        cmocka_unit_test(those_that_end_an_outage_come_first),
        cmocka_unit_test(evenness_by_a_detour),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
