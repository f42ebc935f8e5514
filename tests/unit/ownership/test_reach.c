/* Tests ownership/leader/reach.c: which nodes probe a VIP, and what the leader concludes from their results.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/standing/standing.h"
#include "table/timing.h"

#define NODES 5

static enum reach why;

static void receive_probe_result(struct bed *bed, int node, enum reach reach)
{
    struct heartbeat beat = bed_beat(bed, node);

    beat.n_reaches = 1;
    beat.reaches[0] = (struct reach_item){.vip = 0, .reach = (uint8_t)reach};
    bed_hear(bed, &beat);
}

/* Lets the owner report that it holds the VIP, and each other node send a first result. */
static void begin_probing(struct bed *bed, int owner)
{
    bed_heard(bed, owner);
    for (int node = 1; node < NODES; node++) {
        receive_probe_result(bed, node, REACH_UNKNOWN);
    }
}

/*
 * Sets up the ownership state machine of node a, with one VIP that node b holds. The nodes a, c, d and e are
 * able to probe that VIP.
 */
static int set_up_vip_on_node_b(void **state)
{
    struct bed *bed = bed_open_up(NODES);

    int vip = bed_vip(bed, 0);
    bed_move(bed, vip, 1);
    bed_applied(bed);
    assert_int_equal(vip, 0);
    begin_probing(bed, 1);
    *state = bed;
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

static void test_up_to_three_eligible_nodes_probe_a_vip(void **state)
{
    struct bed *bed = *state;

    assert_int_equal(reach_select_probers(bed->table, 0), 1 << 0 | 1 << 2 | 1 << 3);
    bed_links(bed, 2, false); /* A node whose interface is down does not probe. */
    assert_int_equal(reach_select_probers(bed->table, 0), 1 << 0 | 1 << 3 | 1 << 4);
    bed_fence(bed, 4); /* A fenced node does not probe. */
    assert_int_equal(reach_select_probers(bed->table, 0), 1 << 0 | 1 << 3);
}

static void test_one_reply_makes_a_vip_reachable(void **state)
{
    struct bed *bed = *state;

    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
    receive_probe_result(bed, 2, REACH_NO_NEIGHBOUR);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    assert_int_equal(why, REACH_NO_NEIGHBOUR);
    receive_probe_result(bed, 3, REACH_ANSWERED);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_YES);
    receive_probe_result(bed, 3, REACH_SILENT);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    receive_probe_result(bed, 2, REACH_UNKNOWN);
    receive_probe_result(bed, 3, REACH_UNKNOWN);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
}

static void test_prober_is_listed_as_failing_after_two_failures_while_others_succeed(void **state)
{
    struct bed *bed = *state;

    receive_probe_result(bed, 3, REACH_ANSWERED);
    receive_probe_result(bed, 2, REACH_OTHER_MAC);
    /* A single failed probe does not count. */
    assert_int_equal(core_get_failing_probers(bed->core, 0), 0);
    receive_probe_result(bed, 2, REACH_OTHER_MAC);
    assert_int_equal(core_get_failing_probers(bed->core, 0), 1 << 2);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_YES);
    receive_probe_result(bed, 3, REACH_SILENT);
    /* If no prober gets a reply, none of them is listed as a failing prober. */
    assert_int_equal(core_get_failing_probers(bed->core, 0), 0);
    receive_probe_result(bed, 3, REACH_ANSWERED);
    receive_probe_result(bed, 2, REACH_ANSWERED);
    assert_int_equal(core_get_failing_probers(bed->core, 0), 0);
}

static void test_filtered_probes_count_only_if_the_owner_reports_a_fault(void **state)
{
    struct bed *bed = *state;

    receive_probe_result(bed, 2, REACH_FILTERED);
    receive_probe_result(bed, 3, REACH_FILTERED);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
    /*
     * Probes that a firewall may have dropped count as failures once the owner reports a fault in its own
     * kernel.
     */
    receive_probe_result(bed, 1, REACH_NO_ROUTE);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    assert_int_equal(why, REACH_NO_ROUTE);
    receive_probe_result(bed, 1, REACH_DROPPED);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    assert_int_equal(why, REACH_DROPPED);
    receive_probe_result(bed, 1, REACH_MUTE);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    assert_int_equal(why, REACH_MUTE);
    /*
     * The owner's report that it is isolated does not count, because the probers have resolved its MAC
     * address.
     */
    receive_probe_result(bed, 1, REACH_ALONE);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
    receive_probe_result(bed, 1, REACH_UNKNOWN);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
}

/* This tests rule R1 of docs/reference/safety.md. Node b holds the VIP, and the nodes a, c and d probe it. */
static void test_vip_moves_only_if_probers_and_owner_agree(void **state)
{
    const uint64_t a = 1;
    const uint64_t c = 4;
    const uint64_t d = 8;
    const uint64_t all = a | c | d;
    const struct reach_words dead = {.askers = all, .failed = all, .own = REACH_ALONE};
    struct reach_words words = dead;

    assert_true(reach_vip_must_move(&words, all));
    assert_false(reach_vip_must_move(&words, 0)); /* No node could take the VIP. */
    /* Only node e could take the VIP, and nothing shows that e reaches the subnet. */
    assert_false(reach_vip_must_move(&words, 16));
    /*
     * The VIP stays, because its owner reaches other hosts. A firewall may be dropping the probes, or the
     * probers may all be cut off.
     */
    words.own = REACH_UNKNOWN;
    assert_false(reach_vip_must_move(&words, all));
    words = dead;
    /* One failing prober does not move the VIP, because the fault may be that prober's own. */
    words.failed = c;
    assert_false(reach_vip_must_move(&words, all));
    words.failed = a | c;
    assert_true(reach_vip_must_move(&words, all));
    words.answered = d;
    assert_false(reach_vip_must_move(&words, all));
    /* A single prober is enough if there is no other one. */
    words = (struct reach_words){.askers = c, .failed = c, .own = REACH_ALONE};
    assert_true(reach_vip_must_move(&words, all));
    words = (struct reach_words){.askers = all, .failed = all, .own = REACH_NO_ARP};
    assert_true(reach_vip_must_move(&words, all));
    /* Two probers get replies from the owner's own address, but not from the VIP. */
    words = (struct reach_words){.askers = all, .failed = all, .compared = a | c, .own = REACH_UNKNOWN};
    assert_true(reach_vip_must_move(&words, all));
    words.compared = a;
    assert_false(reach_vip_must_move(&words, all));
    words.compared = a | c;
    words.answered = d;
    assert_false(reach_vip_must_move(&words, all));
    /* The probes may have been dropped by a firewall, so their failure does not move the VIP. */
    words = (struct reach_words){.askers = all, .filtered = all, .own = REACH_ALONE};
    assert_false(reach_vip_must_move(&words, all));
    words.own = REACH_NO_ROUTE;
    assert_true(reach_vip_must_move(&words, all));
}

/* Node b has no route to clients beyond the subnet, while other nodes have one. */
static void test_missing_gateway_counts_only_if_other_nodes_have_one(void **state)
{
    struct bed *bed = *state;
    const uint64_t a = 1;
    const uint64_t c = 4;
    const uint64_t d = 8;
    const uint64_t all = a | c | d;
    struct reach_words words = {.askers = all, .answered = all, .far = a | c, .own = REACH_NO_GATEWAY};

    receive_probe_result(bed, 2, REACH_ANSWERED);
    /* If no node has a gateway, the network is meant to be that way. */
    receive_probe_result(bed, 1, REACH_NO_GATEWAY);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_YES);
    receive_probe_result(bed, 2, REACH_ANSWERED_FAR);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    assert_int_equal(why, REACH_NO_GATEWAY);
    receive_probe_result(bed, 1, REACH_UNKNOWN);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_YES);

    /*
     * A gateway that does not respond makes the VIP count as unreachable, but does not move it, because the
     * other nodes' gateway may not respond either.
     */
    receive_probe_result(bed, 1, REACH_GATEWAY_SILENT);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    assert_int_equal(why, REACH_GATEWAY_SILENT);
    receive_probe_result(bed, 1, REACH_UNKNOWN);

    assert_true(reach_vip_must_move(&words, all));
    /* The only node that could take the VIP has no gateway either. */
    assert_false(reach_vip_must_move(&words, d));
    words.far = a; /* A single prober with a gateway is not enough. */
    assert_false(reach_vip_must_move(&words, all));
    words.far = all;
    words.own = REACH_UNKNOWN;
    assert_false(reach_vip_must_move(&words, all));
    words.own = REACH_GATEWAY_SILENT;
    assert_false(reach_vip_must_move(&words, all));
}

/*
 * If a VIP stays unreachable, the leader records that in the table, and the planner then moves the VIP away
 * from its node.
 */
static void test_leader_moves_an_unreachable_vip(void **state)
{
    struct bed *bed = *state;
    struct outcome outcome;

    bed_lead(bed);
    for (uint64_t ms = 100; ms <= 6000 && bed->table->vips[0].unreached == 0; ms += 100) {
        for (int node = 1; node < NODES; node++) {
            receive_probe_result(bed, node, node == 1 ? REACH_ALONE : REACH_NO_NEIGHBOUR);
            bed_acked(bed, node);
        }
        bed_at(bed, ms);
        if (bed->proposals) {
            bed->proposals = 0;
            assert_true(bed->command.type != COMMAND_REACHED || ms > 2000);
            table_apply(bed->table, bed->table->applied + 1, &bed->command, &outcome);
            bed_proposed(bed, bed->table->applied);
            bed_applied(bed);
        }
    }
    assert_int_equal(bed->table->vips[0].silence, REACH_ALONE);
    assert_int_equal(bed->table->vips[0].unreached, 2);
    assert_int_equal(bed->command.type, COMMAND_MOVE);
    assert_int_equal(bed->command.move.moves[0].reason, REASON_HEALTH);
    assert_int_not_equal(bed->command.move.moves[0].to, 1);
}

/* The VIP prefers node b, but is never reachable there. It returns to b at growing intervals. */
static void test_failback_to_an_unreachable_node_backs_off(void **state)
{
    struct bed *bed = *state;
    struct outcome outcome;
    unsigned returns = 0;

    bed->table->timing = *timing_find_profile("wan");
    bed->table->settings.failback_ms = 1;
    bed->table->vips[0].settings.n_prefers = 1;
    bed->table->vips[0].settings.prefers[0] = (struct prefer){.node = 1, .weight = 100};
    bed_lead(bed);
    for (time_ns end = bed->now + 7200000 * MS; bed->now < end; bed->now += 500 * MS) {
        int8_t owner = bed->table->vips[0].owner;
        for (int node = 1; node < NODES; node++) {
            if (node == owner) {
                receive_probe_result(bed, node, owner == 1 ? REACH_ALONE : REACH_UNKNOWN);
            } else {
                receive_probe_result(bed, node, owner == 1 ? REACH_NO_NEIGHBOUR : REACH_ANSWERED);
            }
            bed_acked(bed, node);
        }
        for (int turns = 0; bed->proposals && turns < 5; turns++) {
            bed->proposals = 0;
            table_apply(bed->table, bed->table->applied + 1, &bed->command, &outcome);
            bed_proposed(bed, bed->table->applied);
            bed_applied(bed);
        }
        if (owner != 1 && bed->table->vips[0].owner == 1) {
            returns++;
        }
    }
    assert_in_range(returns, 2, 4); /* The VIP returns after 10, 20 and 40 minutes. */
}

/*
 * The probers report different reasons for the failure in turn, which must not cause further Raft log
 * entries.
 */
static void test_unreachable_vip_is_recorded_once_despite_changing_reasons(void **state)
{
    struct bed *bed = *state;
    struct outcome outcome;
    unsigned written = 0;

    bed_lead(bed);
    for (uint64_t ms = 100; ms <= 8000; ms += 100) {
        for (int node = 1; node < NODES; node++) {
            enum reach failure = ms / 500 % 2 ? REACH_SILENT : REACH_NO_NEIGHBOUR;
            receive_probe_result(bed, node, node == 1 ? REACH_UNKNOWN : failure);
            bed_acked(bed, node);
        }
        bed_at(bed, ms);
        if (bed->proposals) {
            bed->proposals = 0;
            if (bed->command.type == COMMAND_REACHED) {
                written++;
            }
            table_apply(bed->table, bed->table->applied + 1, &bed->command, &outcome);
            bed_proposed(bed, bed->table->applied);
            bed_applied(bed);
        }
    }
    assert_int_not_equal(bed->table->vips[0].silence, 0);
    assert_int_equal(written, 1);
}

/*
 * Runs the cluster from from_ms to until_ms. All heartbeats arrive, and the first heartbeat from the node
 * `failed` reports a failed probe. Returns how many COMMAND_REACHED entries the leader has proposed.
 */
static unsigned run_cluster_and_count_reachability_log_entries(struct bed *bed, uint64_t from_ms,
                                                               uint64_t until_ms, int failed)
{
    struct outcome outcome;
    unsigned n = 0;

    for (uint64_t ms = from_ms; ms <= until_ms; ms += 100) {
        for (int node = 1; node < NODES; node++) {
            if (ms == from_ms && node == failed) {
                receive_probe_result(bed, node, REACH_SILENT);
            } else {
                bed_heard(bed, node);
            }
            bed_acked(bed, node);
        }
        bed_at(bed, ms);
        if (bed->proposals) {
            bed->proposals = 0;
            if (bed->command.type == COMMAND_REACHED) {
                n++;
            }
            table_apply(bed->table, bed->table->applied + 1, &bed->command, &outcome);
            bed_proposed(bed, bed->table->applied);
            bed_applied(bed);
        }
    }
    return n;
}

/* A single failed probe is not recorded, because a reply may just be late on a busy host. */
static void test_unreachable_vip_is_recorded_after_one_prober_fails_twice(void **state)
{
    struct bed *bed = *state;

    bed_lead(bed);
    assert_int_equal(run_cluster_and_count_reachability_log_entries(bed, 100, 5000, 2), 0);
    /* A status query shows the failure although it is not recorded. */
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    /* A single failure of another prober is not recorded either. */
    assert_int_equal(run_cluster_and_count_reachability_log_entries(bed, 5100, 6000, 3), 0);
    assert_int_equal(run_cluster_and_count_reachability_log_entries(bed, 6100, 7000, 2), 1);
}

/*
 * The VIP does not reply to probes, but its owner replies at the owner's own address. This is ambiguous: a
 * firewall may be dropping only the probes, or all of the VIP's traffic.
 */
static void test_blocked_vip_is_unreachable_if_it_replied_on_its_previous_owner(void **state)
{
    struct bed *bed = *state;

    receive_probe_result(bed, 2, REACH_CLOSED);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
    receive_probe_result(bed, 2, REACH_ANSWERED);
    /*
     * The VIP has replied on its current owner before, so a new firewall rule there may be dropping just the
     * probes.
     */
    receive_probe_result(bed, 2, REACH_CLOSED);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
    bed_move(bed, 0, 3);
    bed_applied(bed);
    begin_probing(bed, 3);
    receive_probe_result(bed, 2, REACH_CLOSED);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    assert_int_equal(why, REACH_CLOSED);
}

static void test_move_discards_earlier_probe_results(void **state)
{
    struct bed *bed = *state;

    receive_probe_result(bed, 3, REACH_SILENT);
    struct heartbeat late = bed_beat(bed, 3);
    late.n_reaches = 1;
    late.reaches[0] = (struct reach_item){.vip = 0, .reach = REACH_SILENT};
    bed_move(bed, 0, 2);
    bed_applied(bed);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
    bed_hear(bed, &late); /* This result is from before the move. */
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
}

/* The owner takes the address late, for example because it waits for the end of an address conflict. */
static void test_only_a_node_that_hears_the_owner_knows_that_it_lacks_the_vip(void **state)
{
    struct bed *bed = *state;

    assert_false(standing_knows_that_owner_lacks_vip(bed->core, 0, bed->now));
    bed_move(bed, 0, 3);
    bed_applied(bed);
    assert_true(standing_knows_that_owner_lacks_vip(bed->core, 0, bed->now));
    /* A standby receives no heartbeats. Its probes must still count. */
    assert_false(standing_knows_that_owner_lacks_vip(bed->core, 0, bed->now + 60000 * MS));
    bed_heard(bed, 3);
    assert_false(standing_knows_that_owner_lacks_vip(bed->core, 0, bed->now));
}

static void test_probes_from_before_the_vip_was_held_do_not_count(void **state)
{
    struct bed *bed = *state;

    for (int n_early = 0; n_early < 3; n_early++) {
        int owner = 3 + n_early % 2;
        bed_move(bed, 0, owner);
        bed_applied(bed);
        for (int i = 0; i < n_early; i++) {
            receive_probe_result(bed, 2, REACH_NOT_PASSED);
        }
        bed_heard(bed, owner);
        assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
        receive_probe_result(bed, 2, REACH_NOT_PASSED); /* This probe may have been sent before. */
        assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_UNKNOWN);
        receive_probe_result(bed, 2, REACH_NOT_PASSED);
        assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_NO);
    }
}

/* This node's own probe result goes out with the next heartbeat, unless the VIP has moved since the probe. */
static void test_probe_result_is_sent_in_one_heartbeat(void **state)
{
    struct bed *bed = *state;
    struct asked_vip asked[2] = {
        {.moved = bed->table->vips[0].moved, .item = {.vip = 0, .reach = REACH_ANSWERED}},
        {.moved = bed->table->vips[0].moved - 1, .item = {.vip = 0, .reach = REACH_SILENT}}};

    bed_step(bed, (struct event){.type = EV_ASKED, .asked = {.list = asked, .n = 2}});
    bed_at(bed, 100);
    const struct action *action = bed_find(bed, ACT_HEARTBEAT);
    assert_non_null(action);
    assert_int_equal(action->heartbeat.n_reaches, 1);
    assert_int_equal(action->heartbeat.reaches[0].reach, REACH_ANSWERED);
    assert_int_equal(core_get_vip_reachability(bed->core, 0, &why), REACHED_YES);
    bed_at(bed, 200);
    assert_int_equal(bed_find(bed, ACT_HEARTBEAT)->heartbeat.n_reaches, 0);
}

static void test_probes_without_reply_are_classified(void **state)
{
    const struct
    {
        struct silence silence;
        enum reach reach;
    } all[] = {
        {{.answered = true, .unfound = true}, REACH_UNKNOWN}, /* The prober may be cut off. */
        {{.answered = true, .other_mac = true}, REACH_UNKNOWN},
        {{.others = true, .unfound = true}, REACH_NO_NEIGHBOUR},
        {{.others = true, .other_mac = true}, REACH_OTHER_MAC},
        {{.others = true, .answered = true}, REACH_SILENT},
        {{.others = true}, REACH_FILTERED},
        /* A prober that gets replies from the VIP's owner is not cut off. */
        {{.own = true, .unfound = true}, REACH_NOT_PASSED},
        {{.others = true, .own = true, .answered = true}, REACH_NOT_PASSED},
        {{.others = true, .own = true}, REACH_CLOSED},
        {{.others = true, .own = true, .other_mac = true}, REACH_OTHER_MAC},
    };

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        assert_int_equal(reach_classify_timeout(&all[i].silence), all[i].reach);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_up_to_three_eligible_nodes_probe_a_vip, set_up_vip_on_node_b,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_one_reply_makes_a_vip_reachable, set_up_vip_on_node_b,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(
            test_prober_is_listed_as_failing_after_two_failures_while_others_succeed, set_up_vip_on_node_b,
            tear_down_core),
        cmocka_unit_test_setup_teardown(test_filtered_probes_count_only_if_the_owner_reports_a_fault,
                                        set_up_vip_on_node_b, tear_down_core),
        cmocka_unit_test_setup_teardown(test_missing_gateway_counts_only_if_other_nodes_have_one,
                                        set_up_vip_on_node_b, tear_down_core),
        cmocka_unit_test_setup_teardown(test_only_a_node_that_hears_the_owner_knows_that_it_lacks_the_vip,
                                        set_up_vip_on_node_b, tear_down_core),
        cmocka_unit_test_setup_teardown(test_probes_from_before_the_vip_was_held_do_not_count,
                                        set_up_vip_on_node_b, tear_down_core),
        cmocka_unit_test(test_vip_moves_only_if_probers_and_owner_agree),
        cmocka_unit_test_setup_teardown(test_leader_moves_an_unreachable_vip, set_up_vip_on_node_b,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_failback_to_an_unreachable_node_backs_off, set_up_vip_on_node_b,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_unreachable_vip_is_recorded_once_despite_changing_reasons,
                                        set_up_vip_on_node_b, tear_down_core),
        cmocka_unit_test_setup_teardown(test_unreachable_vip_is_recorded_after_one_prober_fails_twice,
                                        set_up_vip_on_node_b, tear_down_core),
        cmocka_unit_test_setup_teardown(test_blocked_vip_is_unreachable_if_it_replied_on_its_previous_owner,
                                        set_up_vip_on_node_b, tear_down_core),
        cmocka_unit_test_setup_teardown(test_move_discards_earlier_probe_results, set_up_vip_on_node_b,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_probe_result_is_sent_in_one_heartbeat, set_up_vip_on_node_b,
                                        tear_down_core),
        cmocka_unit_test(test_probes_without_reply_are_classified),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
