/* Tests rule N7: what a node does and reports between applying its log and attaching its packet fence. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/holder/roll_call.h"

#define SELF 0
#define PEER 1
#define PEER_ID 2
#define VIP 0 /* the slot of the only VIP, which this node owns */

static int open_bed(void **state)
{
    struct bed *bed = bed_open(3);

    bed_move(bed, bed_vip(bed, VIP), SELF);
    bed->awaits_fence = true;
    *state = bed;
    return 0;
}

static int close_bed(void **state)
{
    bed_close(*state);
    return 0;
}

static void post_report(struct bed *bed, bool is_link_up)
{
    struct report report = bed_report(SELF, is_link_up);

    bed_step(bed, (struct event){.type = EV_LINKS, .report = &report});
}

/* Lets one heartbeat interval pass, and returns the last heartbeat that the node has sent. */
static struct heartbeat wait_for_heartbeat(struct bed *bed)
{
    bed_at(bed, (bed->now - bed->start) / MS + bed->table->timing.interval_ms);
    return bed->core->beat.told;
}

/* Makes the node catch up and get a lease. With `adopts_vip`, the previous process has left the address. */
static void start_node(struct bed *bed, bool adopts_vip)
{
    struct event caught_up = {.type = EV_DISK};

    caught_up.disk.caught_up = true;
    caught_up.disk.last_index = bed->table->applied;
    caught_up.disk.target = bed->table->applied;
    caught_up.disk.earlier = &bed->table->vips[VIP].address.addr;
    caught_up.disk.n_earlier = adopts_vip ? 1 : 0;
    post_report(bed, true);
    bed_step(bed, caught_up);
    (void)wait_for_heartbeat(bed);
    bed_acked(bed, PEER);
    assert_non_null(bed_find(bed, ACT_LEASE)); /* The fence gets its lease before it is attached. */
}

static void finish_attaching(struct bed *bed)
{
    bed->awaits_fence = false;
    post_report(bed, true);
}

static void test_address_is_added_only_after_the_fence_is_attached(void **state)
{
    struct bed *bed = *state;

    start_node(bed, false);
    assert_null(bed_find(bed, ACT_ADDR_ADD));
    struct heartbeat heartbeat = wait_for_heartbeat(bed);
    assert_true(heartbeat.waits);
    assert_int_equal(heartbeat.lease_ms, 0);

    finish_attaching(bed);
    assert_non_null(bed_find(bed, ACT_ADDR_ADD));
    heartbeat = wait_for_heartbeat(bed);
    assert_false(heartbeat.waits);
    assert_true(heartbeat.lease_ms > 0);
}

static void test_only_a_new_report_ends_the_wait(void **state)
{
    struct bed *bed = *state;

    start_node(bed, false);
    bed->awaits_fence = false;
    assert_int_equal(wait_for_heartbeat(bed).lease_ms, 0);

    post_report(bed, false); /* Attaching has failed on the interface. */
    assert_null(bed_find(bed, ACT_ADDR_ADD));
    assert_true(wait_for_heartbeat(bed).lease_ms > 0);
}

static void test_adopted_vip_stays_but_is_not_reported_as_held(void **state)
{
    struct bed *bed = *state;
    uint64_t move_index = bed->table->vips[VIP].moved;

    start_node(bed, true);
    assert_null(bed_find(bed, ACT_ADDR_DEL));
    assert_null(bed_find(bed, ACT_ANNOUNCE));
    struct heartbeat heartbeat = wait_for_heartbeat(bed);
    assert_false(core_holds(heartbeat.held, &heartbeat.lacks, VIP, move_index));
    assert_false(heartbeat.waits); /* The leader should fence the node once the previous lease is over. */

    finish_attaching(bed);
    assert_non_null(bed_find(bed, ACT_ANNOUNCE));
    heartbeat = wait_for_heartbeat(bed);
    assert_true(core_holds(heartbeat.held, &heartbeat.lacks, VIP, move_index));
}

static enum vip_state get_vip_state(const struct bed *bed)
{
    char why[192];

    return core_vip_state(bed->core, VIP, bed->now, why);
}

static void test_adopted_vip_is_shown_as_held_while_the_earlier_lease_can_last(void **state)
{
    struct bed *bed = *state;

    start_node(bed, true);
    assert_int_equal(get_vip_state(bed), VIP_HELD);

    bed_at(bed, bed->table->timing.promise_ms);
    assert_int_not_equal(get_vip_state(bed), VIP_HELD);
}

static void test_vip_without_an_adopted_address_is_not_shown_as_held(void **state)
{
    struct bed *bed = *state;

    start_node(bed, false);
    assert_int_not_equal(get_vip_state(bed), VIP_HELD);
}

/* The only voter leads after its restart, so no other node has recorded the announcement. */
static void test_node_with_an_inherited_lease_gets_time_until_that_expires(void **state)
{
    struct bed *bed = *state;
    const uint64_t lease_end_ms = 1500;

    roll_call_inherit_lease(bed->core, bed->start + lease_end_ms * MS);
    start_node(bed, true);
    assert_true(wait_for_heartbeat(bed).waits);

    bed_at(bed, lease_end_ms);
    assert_false(wait_for_heartbeat(bed).waits);
}

static void test_new_entries_and_releases_are_reported_only_after_attaching(void **state)
{
    struct bed *bed = *state;
    uint64_t index_at_start = bed->table->applied;

    start_node(bed, false);
    bed_move(bed, VIP, PEER);
    bed_applied(bed);
    struct heartbeat heartbeat = wait_for_heartbeat(bed);
    assert_int_equal(heartbeat.applied, index_at_start);
    assert_int_equal(heartbeat.released, 0);

    finish_attaching(bed);
    heartbeat = wait_for_heartbeat(bed);
    assert_int_equal(heartbeat.applied, bed->table->applied);
    assert_int_equal(heartbeat.released, bed->table->applied);
}

static void test_interfaces_are_reported_to_the_leader_only_after_attaching(void **state)
{
    struct bed *bed = *state;

    bed_links(bed, SELF, false); /* The table now differs from the node's report. */
    start_node(bed, false);
    bed_role(bed, RAFT_ROLE_FOLLOWER, 2, PEER_ID);
    post_report(bed, true);
    assert_null(bed_find(bed, ACT_REPORT));

    finish_attaching(bed);
    assert_non_null(bed_find(bed, ACT_REPORT));
}

static void test_node_acks_heartbeats_while_it_waits(void **state)
{
    struct bed *bed = *state;

    start_node(bed, true);
    bed_heard_urgently(bed, PEER);
    assert_non_null(bed_find(bed, ACT_ANSWER));
    assert_true(bed->answer.acked);
}

/* Lets the leader decide, and commits what it proposes. */
static void commit_decisions(struct bed *bed)
{
    bed_heard(bed, PEER);
    while (bed->proposals > 0) {
        bed->proposals = 0;
        bed->command.format = FORMAT_LAST;
        (void)bed_apply(bed, &bed->command);
        bed_proposed(bed, bed->table->applied);
        bed_applied(bed);
        bed_heard(bed, PEER);
    }
}

/* The previous process may have extended its lease alone, which the next terms would not allow for. */
static void test_a_leader_sets_new_terms_only_after_attaching(void **state)
{
    struct bed *bed = bed_open(2);
    struct command withdrawal = {
        .type = COMMAND_PAIR, .format = FORMAT_LAST, .pair.action = PAIR_WITHDRAW_TERMS};

    bed->table->settings.pair_has_one_voter = false;
    bed->awaits_fence = true;
    bed_caught_up(bed);
    bed_commit(bed, &withdrawal);
    bed_lead(bed);
    commit_decisions(bed);
    assert_int_equal(bed->table->pair.number, 0);

    finish_attaching(bed);
    commit_decisions(bed);
    assert_int_not_equal(bed->table->pair.number, 0);
    bed_close(bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_leader_sets_new_terms_only_after_attaching),
        cmocka_unit_test_setup_teardown(test_address_is_added_only_after_the_fence_is_attached, open_bed,
                                        close_bed),
        cmocka_unit_test_setup_teardown(test_only_a_new_report_ends_the_wait, open_bed, close_bed),
        cmocka_unit_test_setup_teardown(test_adopted_vip_stays_but_is_not_reported_as_held, open_bed,
                                        close_bed),
        cmocka_unit_test_setup_teardown(test_adopted_vip_is_shown_as_held_while_the_earlier_lease_can_last,
                                        open_bed, close_bed),
        cmocka_unit_test_setup_teardown(test_vip_without_an_adopted_address_is_not_shown_as_held, open_bed,
                                        close_bed),
        cmocka_unit_test_setup_teardown(test_node_with_an_inherited_lease_gets_time_until_that_expires,
                                        open_bed, close_bed),
        cmocka_unit_test_setup_teardown(test_new_entries_and_releases_are_reported_only_after_attaching,
                                        open_bed, close_bed),
        cmocka_unit_test_setup_teardown(test_interfaces_are_reported_to_the_leader_only_after_attaching,
                                        open_bed, close_bed),
        cmocka_unit_test_setup_teardown(test_node_acks_heartbeats_while_it_waits, open_bed, close_bed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
