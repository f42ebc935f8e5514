/* Tests ownership/lease/restart.c: a node that has announced its restart gets a grace period and a longer
 * lease. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "table/timing.h"

#define NODE_B 1
#define NODE_C 2

static int set_up_three_voters(void **state)
{
    *state = bed_open_up(3);
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

static void receive_restart_announcement(struct bed *bed)
{
    struct heartbeat beat = bed_beat(bed, NODE_C);

    beat.restarts = true;
    bed_hear(bed, &beat);
}

static void receive_heartbeat_after_restart(struct bed *bed, uint32_t lease_ms)
{
    struct heartbeat beat = bed_beat(bed, NODE_C);

    beat.run++;
    beat.lease_ms = lease_ms;
    bed_hear(bed, &beat);
}

static void test_vips_of_a_restarting_node_are_shown_as_held_under_its_earlier_lease(void **state)
{
    static const struct
    {
        const char *story;
        bool was_held;
        uint32_t n_adopted;
        uint64_t away_ms;
        bool is_held;
    } CASES[] = {
        {"The new process has adopted the VIP.", true, 1, 100, true},
        {"It has found no address.", true, 0, 100, false},
        {"The old process had not taken this VIP yet.", false, 1, 100, false},
        {"The old lease has ended.", true, 1, 2000, false},
    };

    FOR_ALL(row, CASES) {
        struct bed *bed = bed_open_up(3);
        char why[192];

        bed_move(bed, bed_vip(bed, 0), NODE_C);
        bed_applied(bed);
        struct heartbeat beat = bed_beat(bed, NODE_C);
        beat.restarts = true;
        beat.held = row->was_held ? beat.held : 0;
        bed_hear(bed, &beat);
        bed_at(bed, (bed->now - bed->start) / MS + row->away_ms);
        beat = bed_beat(bed, NODE_C);
        beat.run++;
        beat.lease_ms = 0;
        beat.held = 0;
        beat.n_held = row->n_adopted;
        bed_hear(bed, &beat);
        if ((core_vip_state(bed->core, 0, bed->now, why) == VIP_HELD) != row->is_held) {
            fail_msg("%s", row->story);
        }
        bed_close(bed);
    }
}

static void test_node_that_does_not_return_counts_as_unresponsive_after_the_grace_period(void **state)
{
    struct bed *bed = *state;

    receive_restart_announcement(bed);
    bed_at(bed, 1999);
    assert_false(core_silent(bed->core, NODE_C, bed->now));
    bed_at(bed, 2001);
    assert_true(core_silent(bed->core, NODE_C, bed->now));
}

static void test_grace_period_ends_when_the_restarted_node_has_a_lease(void **state)
{
    struct bed *bed = *state;

    receive_restart_announcement(bed);
    receive_heartbeat_after_restart(bed, 0);
    bed_at(bed, 500);
    assert_false(core_silent(bed->core, NODE_C, bed->now));

    receive_heartbeat_after_restart(bed, 400);
    bed_at(bed, 1000);
    assert_true(core_silent(bed->core, NODE_C, bed->now));
}

static void test_restart_announcement_counts_as_delivered_once_the_leader_has_acked_it(void **state)
{
    struct bed *bed = *state;

    bed_role(bed, RAFT_ROLE_FOLLOWER, 2, NODE_C + 1);
    bed_acked(bed, NODE_C);
    bed_at(bed, 10);
    core_announce_restart(bed->core, bed->now);
    bed_at(bed, 20);
    assert_true(bed->core->beat.told.restarts);
    assert_false(core_restart_is_known(bed->core, bed->now));

    bed_acked(bed, NODE_B);
    assert_false(core_restart_is_known(bed->core, bed->now));
    bed_acked(bed, NODE_C);
    assert_true(core_restart_is_known(bed->core, bed->now));
}

/*
 * Delivers a heartbeat from `node`, and returns the length in milliseconds of the lease that the voter under
 * test grants in its reply.
 */
static uint32_t send_heartbeat_and_get_lease_ms(struct bed *bed, int node, bool restarts)
{
    struct heartbeat beat = bed_beat(bed, node);

    beat.restarts = restarts;
    beat.lease_ms = 0; /* A node without a lease gets its reply at once. */
    beat.applied = 0;
    bed_hear(bed, &beat);
    const struct action *reply = bed_find(bed, ACT_ANSWER);
    assert_non_null(reply);
    return reply->answer->lease_us / 1000;
}

static void commit_restart_entry(struct bed *bed)
{
    struct command command = {.type = COMMAND_RESTART, .format = FORMAT_LAST, .restart.promise_ms = 2000};

    bed_commit(bed, &command);
    bed_applied(bed);
}

static void test_longer_lease_needs_log_entry_and_restart_announcement(void **state)
{
    struct bed *bed = *state;
    uint32_t usual_ms = send_heartbeat_and_get_lease_ms(bed, NODE_B, false);

    assert_int_equal(send_heartbeat_and_get_lease_ms(bed, NODE_C, true), usual_ms);
    commit_restart_entry(bed);
    assert_in_range(send_heartbeat_and_get_lease_ms(bed, NODE_C, true), 1900, 2000);
    assert_int_equal(send_heartbeat_and_get_lease_ms(bed, NODE_B, false), usual_ms);
}

static void test_longer_leases_for_a_restart_are_granted_only_during_the_grace_period(void **state)
{
    struct bed *bed = *state;
    uint32_t usual_ms = send_heartbeat_and_get_lease_ms(bed, NODE_B, false);

    commit_restart_entry(bed);
    assert_int_equal(pace_get_longest_promise(bed->core), 2000 * MS);
    bed_at(bed, 2001);
    assert_int_equal(send_heartbeat_and_get_lease_ms(bed, NODE_C, true), usual_ms);
}

/* Lets all nodes announce the VIP in `slot` by BGP, and forward its service. */
static void make_vip_anycast(struct table *table, int slot)
{
    table->vips[slot].settings.bgp = true;
    table->vips[slot].settings.every_node = true;
    TEXT_COPY(table->services[0].name, "shop");
    table->services[0].vips[0] = (uint16_t)slot;
    table->services[0].n_vips = 1;
    table->services_end = 1;
    FOR_EACH_NODE(node, member, table) {
        table->nodes[node].links[0].bgp = LINK_IPV4;
    }
}

static void test_node_that_only_forwards_for_a_vip_waits_for_the_longer_lease(void **state)
{
    struct bed *bed = *state;
    int slot = bed_vip(bed, 0);

    bed_move(bed, slot, NODE_B);
    bed_applied(bed);
    bed_acked(bed, NODE_B);
    assert_true(core_is_leased(bed->core, bed->now));
    assert_true(core_restart_has_longer_lease(bed->core, bed->now)); /* This node serves no client. */

    make_vip_anycast(bed->table, slot);
    assert_false(core_restart_has_longer_lease(bed->core, bed->now));
}

/* Gives this node a lease, with automatic timing. Node c has been silent for a second. */
static void run_beside_dead_node(struct bed *bed)
{
    bed->table->settings.range = timing_range_default();
    bed_at(bed, 4000);
    bed_heard(bed, NODE_B);
    bed_acked(bed, NODE_B);
    assert_true(core_is_leased(bed->core, bed->now));
}

static void test_voter_that_is_needed_for_the_quorum_leaves_the_longest_promise_behind(void **state)
{
    struct bed *bed = *state;

    run_beside_dead_node(bed);
    bed_at(bed, 4010);
    core_announce_restart(bed->core, bed->now);
    assert_false(core_restart_has_longer_lease(bed->core, bed->now));

    assert_in_range(send_heartbeat_and_get_lease_ms(bed, NODE_B, false), 2900,
                    timing_get_ceiling_ms(bed->table));
    assert_true(core_restart_has_longer_lease(bed->core, bed->now));
}

static void test_voter_that_is_not_needed_for_the_quorum_waits_for_nobody(void **state)
{
    struct bed *bed = *state;

    run_beside_dead_node(bed);
    bed_heard(bed, NODE_C);
    bed_at(bed, 4010);
    core_announce_restart(bed->core, bed->now);
    assert_true(core_restart_has_longer_lease(bed->core, bed->now));
}

static void test_fixed_timing_needs_the_log_entry_for_a_restarting_voters_promises(void **state)
{
    struct bed *bed = *state;
    uint32_t usual_ms = send_heartbeat_and_get_lease_ms(bed, NODE_B, false);

    core_announce_restart(bed->core, bed->now);
    assert_int_equal(send_heartbeat_and_get_lease_ms(bed, NODE_B, false), usual_ms);
    commit_restart_entry(bed);
    assert_in_range(send_heartbeat_and_get_lease_ms(bed, NODE_B, false), 1900, 2000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_vips_of_a_restarting_node_are_shown_as_held_under_its_earlier_lease),
        cmocka_unit_test_setup_teardown(
            test_node_that_does_not_return_counts_as_unresponsive_after_the_grace_period, set_up_three_voters,
            tear_down_core),
        cmocka_unit_test_setup_teardown(test_grace_period_ends_when_the_restarted_node_has_a_lease,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(
            test_restart_announcement_counts_as_delivered_once_the_leader_has_acked_it, set_up_three_voters,
            tear_down_core),
        cmocka_unit_test_setup_teardown(test_longer_lease_needs_log_entry_and_restart_announcement,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(
            test_longer_leases_for_a_restart_are_granted_only_during_the_grace_period, set_up_three_voters,
            tear_down_core),
        cmocka_unit_test_setup_teardown(test_node_that_only_forwards_for_a_vip_waits_for_the_longer_lease,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(
            test_voter_that_is_needed_for_the_quorum_leaves_the_longest_promise_behind, set_up_three_voters,
            tear_down_core),
        cmocka_unit_test_setup_teardown(test_voter_that_is_not_needed_for_the_quorum_waits_for_nobody,
                                        set_up_three_voters, tear_down_core),
        cmocka_unit_test_setup_teardown(
            test_fixed_timing_needs_the_log_entry_for_a_restarting_voters_promises, set_up_three_voters,
            tear_down_core),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
