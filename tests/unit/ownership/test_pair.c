/* Tests the rules of a pair (ownership/pair/pair.h) that the simulator seldom reaches. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/pair/pair.h"
#include "table/arbiter.h"

#define NODE_B 1

static int set_up_pair_with_gateway(void **state)
{
    struct bed *bed = bed_open_up(2);
    struct command command = {
        .type = COMMAND_PAIR,
        .format = FORMAT_LAST,
        .pair.terms = {.arbiter = PAIR_GATEWAY_ARBITER,
                       .gateway = {.family = 4, .bytes = {10, 0, 0, 254}},
                       .promise_ms = 1000},
    };

    bed_commit(bed, &command);
    bed_applied(bed);
    *state = bed;
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

static bool is_heartbeat_acked(struct bed *bed, uint64_t applied)
{
    struct heartbeat beat = bed_beat(bed, NODE_B);

    beat.applied = applied;
    bed_hear(bed, &beat);
    assert_non_null(bed_find(bed, ACT_ANSWER));
    return bed->answer.acked;
}

static void test_other_node_gets_no_ack_until_it_has_applied_the_takeover(void **state)
{
    static const struct server AFTER_TAKEOVER[] = {{.id = 1, .voter = true}, {.id = 2}};
    struct bed *bed = *state;
    uint64_t before = bed->table->applied;

    assert_true(is_heartbeat_acked(bed, before));
    bed_step(bed, (struct event){.type = EV_ARBITER, .arbiter = {bed->table->pair.number, true}});
    assert_false(is_heartbeat_acked(bed, before));

    table_configure(bed->table, before + 1, AFTER_TAKEOVER, countof(AFTER_TAKEOVER));
    bed_applied(bed);
    assert_false(is_heartbeat_acked(bed, before));
    assert_true(is_heartbeat_acked(bed, before + 1));
}

/* Advances the time in steps of 10 ms. If `has_gateway` is true, the gateway replies to each ARP probe of the
 * node. Returns the time at which the node takes over as the only voter, or 0. */
static uint64_t run_until_takeover(struct bed *bed, uint64_t from_ms, uint64_t until_ms, bool has_gateway)
{
    for (uint64_t ms = from_ms; ms < until_ms; ms += 10) {
        bed_at(bed, ms);
        if (bed_find(bed, ACT_TAKE_OVER) != NULL) {
            return ms;
        }
        if (has_gateway && bed_find(bed, ACT_SOLICIT) != NULL) {
            bed_step(bed, (struct event){.type = EV_PRESENCE, .presence.is_gateway = true});
        }
    }
    return 0;
}

static void get_lease_from_other_node(struct bed *bed)
{
    bed_at(bed, 100);
    bed_heard(bed, NODE_B);
    bed_acked(bed, NODE_B);
    assert_true(core_is_leased(bed->core, bed->now));
}

static void test_node_takes_over_one_promise_time_after_first_gateway_probe(void **state)
{
    get_lease_from_other_node(*state);
    assert_in_range(run_until_takeover(*state, 110, 2000, true), 250 + 1000, 250 + 1000 + 200);
}

static void test_unanswered_gateway_probe_restarts_the_wait_for_takeover(void **state)
{
    struct bed *bed = *state;

    get_lease_from_other_node(bed);
    assert_int_equal(run_until_takeover(bed, 110, 600, true), 0);
    assert_int_equal(run_until_takeover(bed, 600, 700, false), 0);
    assert_in_range(run_until_takeover(bed, 700, 3000, true), 850 + 1000, 850 + 1000 + 200);
}

static void test_node_whose_lease_has_ended_does_not_take_over(void **state)
{
    struct bed *bed = *state;

    get_lease_from_other_node(bed);
    assert_int_equal(run_until_takeover(bed, 110, 1100, false), 0);
    assert_int_equal(run_until_takeover(bed, 1100, 4000, true), 0);
    assert_false(core_is_leased(bed->core, bed->now));
}

static void test_reply_after_the_end_of_the_lease_does_not_revive_it(void **state)
{
    struct bed *bed = *state;

    get_lease_from_other_node(bed);
    assert_int_equal(run_until_takeover(bed, 110, 1060, false), 0);
    bed->now += 100 * MS;
    bed_step(bed, (struct event){.type = EV_PRESENCE, .presence.is_gateway = true});
    assert_int_equal(run_until_takeover(bed, 1200, 4000, true), 0);
    assert_false(core_is_leased(bed->core, bed->now));
}

/* Works like run_until_takeover(), but the other node's host replies to the probes too. */
static uint64_t run_beside_running_host(struct bed *bed, uint64_t from_ms, uint64_t until_ms)
{
    for (uint64_t ms = from_ms; ms < until_ms; ms += 10) {
        if (run_until_takeover(bed, ms, ms + 1, true) != 0) {
            return ms;
        }
        bed_step(bed, (struct event){.type = EV_PRESENCE});
    }
    return 0;
}

static void hear_of_restart(struct bed *bed)
{
    get_lease_from_other_node(bed);
    struct heartbeat beat = bed_beat(bed, NODE_B);
    beat.restarts = true;
    bed_hear(bed, &beat);
}

static void test_node_takes_over_from_a_running_host_whose_restart_has_failed(void **state)
{
    hear_of_restart(*state);
    assert_in_range(run_beside_running_host(*state, 110, 6000), 100 + 2000 + 1000, 100 + 2000 + 1000 + 400);
}

static void test_any_heartbeat_of_the_new_process_ends_the_restart(void **state)
{
    struct bed *bed = *state;

    hear_of_restart(bed);
    struct heartbeat beat = bed_beat(bed, NODE_B);
    beat.run++;
    beat.lease_ms = 0;
    bed_hear(bed, &beat);
    assert_int_equal(run_beside_running_host(bed, 110, 6000), 0);
    assert_true(core_is_leased(bed->core, bed->now));
}

static void announce_and_cancel_restart(struct bed *bed)
{
    get_lease_from_other_node(bed);
    core_announce_restart(bed->core, bed->now);
    assert_int_equal(run_beside_running_host(bed, 110, 300), 0);
    core_cancel_restart(bed->core);
    assert_int_equal(run_beside_running_host(bed, 300, 400), 0);
}

static void test_gateway_extends_no_lease_until_a_cancelled_restart_is_known(void **state)
{
    struct bed *bed = *state;

    announce_and_cancel_restart(bed);
    assert_int_equal(run_beside_running_host(bed, 400, 1200), 0);
    assert_false(core_is_leased(bed->core, bed->now));
}

static void test_gateway_extends_the_lease_once_a_cancelled_restart_is_known(void **state)
{
    struct bed *bed = *state;

    announce_and_cancel_restart(bed);
    bed_heard(bed, NODE_B);
    bed_acked(bed, NODE_B);
    assert_int_equal(run_beside_running_host(bed, 400, 6000), 0);
    assert_true(core_is_leased(bed->core, bed->now));
}

static void test_restart_of_other_node_does_not_count_as_network_delay(void **state)
{
    struct bed *bed = *state;

    get_lease_from_other_node(bed);
    assert_int_equal(run_until_takeover(bed, 110, 560, false), 0);
    struct heartbeat beat = bed_beat(bed, NODE_B);
    beat.run++;
    bed_hear(bed, &beat);
    bed_acked(bed, NODE_B);
    assert_true(bed->core->delays.own[0].ms < 100);
}

static void test_heartbeat_of_higher_epoch_ends_the_lease(void **state)
{
    struct bed *bed = *state;

    get_lease_from_other_node(bed);
    struct heartbeat beat = bed_beat(bed, NODE_B);
    beat.epoch = epoch_get_next(0, beat.from);
    bed_hear(bed, &beat);
    assert_false(core_is_leased(bed->core, bed->now));
    assert_int_equal(run_until_takeover(bed, 110, 2000, true), 0);
}

static void test_heartbeat_of_lower_epoch_gets_no_ack(void **state)
{
    struct bed *bed = *state;

    assert_true(is_heartbeat_acked(bed, bed->table->applied));
    bed->table->epoch.number = epoch_get_next(0, 1);
    assert_false(is_heartbeat_acked(bed, bed->table->applied));
    assert_int_equal(bed->answer.epoch, bed->table->epoch.number);
}

static void test_nobody_has_a_lease_while_a_member_is_awaited(void **state)
{
    struct bed *bed = *state;

    get_lease_from_other_node(bed);
    bed->table->epoch.awaited = 1ull << NODE_B;
    assert_false(is_heartbeat_acked(bed, bed->table->applied));
    assert_false(core_is_leased(bed->core, bed->now));
}

/* Makes this node the leader of a pair whose terms name the gateway because of `arbiter: auto`. */
/* Lets this node take over and change the configuration. Returns a heartbeat of the other node, which has
 * taken over under the same terms, and wins by its epoch. */
static struct heartbeat begin_split_brain(struct bed *bed)
{
    struct heartbeat beat = bed_beat(bed, NODE_B);

    bed->table->takeover.node = 1;
    bed->table->takeover.number = bed->table->pair.number;
    bed->table->takeover.index = bed->table->applied;
    (void)bed_vip(bed, 0);
    bed->table->revised_ms = 1;
    beat.takeover_number = bed->table->pair.number;
    beat.epoch = epoch_get_next(0, beat.from);
    beat.lease_ms = 100;
    return beat;
}

/* Runs for two heartbeat timeouts, and passes `beat` to the node until `beats_until_ms`. */
static bool yields_to(struct bed *bed, struct heartbeat beat, uint64_t beats_until_ms)
{
    for (uint64_t ms = 10; ms < 2 * (uint64_t)bed->table->timing.suspect_ms; ms += 10) {
        bed->now = bed->core->started + ms * MS;
        beat.seq++;
        if (ms <= beats_until_ms) {
            bed_hear(bed, &beat);
        } else {
            bed_step(bed, (struct event){.type = EV_TIMER});
        }
        if (bed_find(bed, ACT_YIELD) != NULL) {
            return true;
        }
    }
    return false;
}

static void test_loser_of_a_split_brain_yields_only_to_a_winner_that_goes_on(void **state)
{
    struct bed *bed = *state;

    assert_false(yields_to(bed, begin_split_brain(bed), 10));
}

static void test_loser_of_a_split_brain_yields(void **state)
{
    struct bed *bed = *state;

    assert_true(yields_to(bed, begin_split_brain(bed), UINT64_MAX));
}

static void test_takeovers_in_turn_are_no_split_brain(void **state)
{
    struct bed *bed = *state;

    get_lease_from_other_node(bed);
    struct heartbeat beat = begin_split_brain(bed);
    beat.run++;
    beat.is_returning = true;
    bed_hear(bed, &beat);
    assert_int_equal(bed->core->pair.split_brain_number, 0);

    beat.seq++;
    beat.is_returning = false;
    bed_hear(bed, &beat);
    assert_int_equal(bed->core->pair.split_brain_number, beat.takeover_number);
}

static void test_node_that_has_kept_running_is_in_a_split_brain_at_once(void **state)
{
    struct bed *bed = *state;
    struct heartbeat beat = bed_beat(bed, NODE_B);

    bed_hear(bed, &beat);
    beat = begin_split_brain(bed);
    bed->core->hearing[NODE_B].last = (struct heartbeat){0}; /* A takeover does this. */
    beat.is_returning = true;
    bed_hear(bed, &beat);
    assert_int_equal(bed->core->pair.split_brain_number, beat.takeover_number);
}

static void test_heartbeats_make_no_node_yield_that_has_the_later_change(void **state)
{
    struct bed *bed = *state;
    struct heartbeat beat = begin_split_brain(bed);

    bed->table->revised_ms = 2;
    beat.revised_ms = 1;
    assert_false(yields_to(bed, beat, UINT64_MAX));
}

static void test_within_one_epoch_the_lower_id_yields_to_a_later_change(void **state)
{
    struct bed *bed = *state;
    struct heartbeat beat = begin_split_brain(bed);

    beat.epoch = 0;
    beat.has_changes = true;
    beat.revised_ms = 2;
    assert_true(pair_has_changes_since_takeover(bed->core));
    assert_true(yields_to(bed, beat, UINT64_MAX));
}

static void test_loser_of_a_split_brain_wins_no_later_comparison(void **state)
{
    struct bed *bed = *state;
    const struct heartbeat beat = begin_split_brain(bed);
    const struct branch stalled_winner = {.epoch = 0, .takeover_node = 0};

    struct branch own = pair_describe_branch(bed->core, bed->table, 0, bed->now);
    assert_true(branch_wins(&own, &stalled_winner));
    bed_hear(bed, &beat);
    own = pair_describe_branch(bed->core, bed->table, 0, bed->now);
    assert_false(branch_wins(&own, &stalled_winner));
}

/* Lets the node lose a comparison every second. */
static void lose_for_now(struct bed *bed, unsigned n_times)
{
    for (unsigned i = 0; i < n_times; i++) {
        bed->now += 1000 * MS;
        bed_step(bed, (struct event){.type = EV_EPOCH, .epoch.news = EPOCH_LOSES_FOR_NOW});
    }
}

static void test_node_that_may_still_win_yields_only_after_a_series_of_defeats(void **state)
{
    struct bed *bed = *state;

    lose_for_now(bed, 10);
    bed->now += 60000 * MS;
    lose_for_now(bed, 15);
    assert_int_equal(bed->core->pair.yield_at, 0);
    lose_for_now(bed, 1);
    assert_int_not_equal(bed->core->pair.yield_at, 0);
}

static void lead_with_unset_arbiter(struct bed *bed)
{
    struct report report = bed_report(0, true);

    TEXT_COPY(bed->table->settings.arbiter, ARBITER_UNSET_STORED);
    bed->table->settings.pair_has_one_voter = false;
    FOR_BITS(node, bed->table->voters) {
        struct link *link = &bed->table->nodes[node].links[0];
        link->n_hops = 1;
        link->hops[0] = bed->table->pair.gateway;
    }
    report.links[0] = bed->table->nodes[0].links[0];
    bed_step(bed, (struct event){.type = EV_LINKS, .report = &report});
    get_lease_from_other_node(bed);
    bed_lead(bed);
}

/* Commits the leader's proposals, and returns whether one of them withdraws the terms. */
static bool withdraws_terms(struct bed *bed)
{
    bed->now += 30 * MS; /* The leader decides only now and then. */
    bed_heard(bed, NODE_B);
    for (int i = 0; i < 10 && bed->proposals > 0; i++) {
        bed->proposals = 0;
        if (bed->command.type == COMMAND_PAIR) {
            return bed->command.pair.action == PAIR_WITHDRAW_TERMS;
        }
        bed_commit(bed, &bed->command);
        bed_proposed(bed, bed->table->applied);
        bed_applied(bed);
    }
    return false;
}

static void test_gateway_that_nobody_has_chosen_is_withdrawn(void **state)
{
    struct bed *bed = *state;

    lead_with_unset_arbiter(bed);
    assert_true(withdraws_terms(bed));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_loser_of_a_split_brain_yields, set_up_pair_with_gateway,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_loser_of_a_split_brain_yields_only_to_a_winner_that_goes_on,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_heartbeats_make_no_node_yield_that_has_the_later_change,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_within_one_epoch_the_lower_id_yields_to_a_later_change,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_node_that_may_still_win_yields_only_after_a_series_of_defeats,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_loser_of_a_split_brain_wins_no_later_comparison,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_gateway_that_nobody_has_chosen_is_withdrawn,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_reply_after_the_end_of_the_lease_does_not_revive_it,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_nobody_has_a_lease_while_a_member_is_awaited,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_heartbeat_of_higher_epoch_ends_the_lease,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_heartbeat_of_lower_epoch_gets_no_ack, set_up_pair_with_gateway,
                                        tear_down_core),
        cmocka_unit_test_setup_teardown(test_other_node_gets_no_ack_until_it_has_applied_the_takeover,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_node_takes_over_one_promise_time_after_first_gateway_probe,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_unanswered_gateway_probe_restarts_the_wait_for_takeover,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_node_whose_lease_has_ended_does_not_take_over,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_node_takes_over_from_a_running_host_whose_restart_has_failed,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_any_heartbeat_of_the_new_process_ends_the_restart,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_gateway_extends_the_lease_once_a_cancelled_restart_is_known,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_gateway_extends_no_lease_until_a_cancelled_restart_is_known,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_restart_of_other_node_does_not_count_as_network_delay,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_node_that_has_kept_running_is_in_a_split_brain_at_once,
                                        set_up_pair_with_gateway, tear_down_core),
        cmocka_unit_test_setup_teardown(test_takeovers_in_turn_are_no_split_brain, set_up_pair_with_gateway,
                                        tear_down_core),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
