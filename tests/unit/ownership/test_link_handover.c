/* Tests who gets a stateless VIP when its leased owner meets a node that serves it without a quorum
 * (stateless_decision.c, stateless_scan.c, moves.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/holder/stateless/stateless_decision.h"
#include "table/vip/stateless.h"

#define VIP 0
#define NODE_A 0
#define NODE_B 1
#define NODE_C 2
#define HALF_A_SECOND_IN_BEATS 5
#define HANDOVER_IN_BEATS 30

/* Runs node a, whose heartbeats the others ack, while c reports that it serves the VIP by the link's
 * decision. Returns the last node to which a has proposed to move the VIP, or SLOT_NONE. */
static int run_while_c_serves(struct bed *bed, int n_beats)
{
    int target = SLOT_NONE;

    for (int i = 0; i < n_beats; i++) {
        struct heartbeat beat = bed_beat(bed, NODE_C);

        beat.link_holdings = stateless_get_holdings_bit(VIP);
        bed_hear(bed, &beat);
        bed_heard(bed, NODE_B);
        bed_at(bed, (bed->now - bed->start) / MS + bed->table->timing.interval_ms);
        bed_acked(bed, NODE_B);
        bed_acked(bed, NODE_C);
        bed_rest(bed);
        if (bed->proposals == 0) {
            continue;
        }
        bed->proposals = 0;
        if (bed->command.type == COMMAND_MOVE) {
            target = (int)bed->command.move.moves[0].to;
        }
        (void)bed_apply(bed, &bed->command);
        bed_proposed(bed, bed->table->applied);
        bed_applied(bed);
    }
    return target;
}

static void test_the_leader_gives_the_vip_to_the_node_that_serves_it(void **state)
{
    struct bed *bed = *state;

    bed_lead(bed);
    assert_int_equal(run_while_c_serves(bed, HANDOVER_IN_BEATS), NODE_C);
}

static void test_the_move_to_the_serving_node_is_a_failover_although_the_owner_is_not_fenced(void **state)
{
    struct bed *bed = *state;

    bed_lead(bed);
    (void)run_while_c_serves(bed, HANDOVER_IN_BEATS);
    assert_int_equal(bed->table->nodes[NODE_A].status, NODE_ADMITTED);
    assert_int_equal(bed->table->vips[VIP].reason, REASON_CRASH);
}

static void test_an_owner_that_has_kept_the_vip_goes_before_a_node_that_was_cut_off(void **state)
{
    struct bed *bed = *state;

    for (int i = 1; i <= HALF_A_SECOND_IN_BEATS; i++) {
        bed_at(bed, (uint64_t)i * bed->table->timing.interval_ms);
        bed_acked(bed, NODE_B);
    }
    bed_kernel(bed, VIP, true);
    bed_lead(bed);
    assert_int_equal(run_while_c_serves(bed, HANDOVER_IN_BEATS), SLOT_NONE);
}

static void test_an_owner_waits_for_the_move_to_the_serving_node(void **state)
{
    struct bed *bed = *state;

    (void)run_while_c_serves(bed, HALF_A_SECOND_IN_BEATS);
    assert_true(link_decision_delays_vip(bed->core, VIP, bed->now));
    (void)run_while_c_serves(bed, HANDOVER_IN_BEATS);
    assert_false(link_decision_delays_vip(bed->core, VIP, bed->now));
}

static void test_the_owner_of_a_pinned_vip_does_not_wait(void **state)
{
    struct bed *bed = *state;

    bed->table->vips[VIP].settings.pinned = NODE_A;
    (void)run_while_c_serves(bed, HALF_A_SECOND_IN_BEATS);
    assert_false(link_decision_delays_vip(bed->core, VIP, bed->now));
}

static void run_with_lease(struct bed *bed, int n_beats)
{
    for (int i = 0; i < n_beats; i++) {
        bed_at(bed, (bed->now - bed->start) / MS + bed->table->timing.interval_ms);
        bed_acked(bed, NODE_B);
    }
}

static int get_stand_in(const struct bed *bed)
{
    return core_get_stand_in(bed->core, &bed->table->vips[VIP].address.addr, bed->now);
}

static void hear_c_on_link(struct bed *bed, bool is_drained)
{
    const struct beacon beacon = {
        .report = {.held = {.n_bytes = 1, .bytes = {1u << VIP}}, .is_drained = is_drained}};
    struct event event = {.type = EV_BEACON,
                          .beacon = {.target = bed->table->vips[VIP].address.addr, .content = &beacon}};

    memcpy(event.beacon.mac, bed->table->nodes[NODE_C].links[0].mac, MAC_SIZE);
    bed_step(bed, event);
}

/* Node a is drained, and c is cut off and has taken the VIP. */
static void give_way_to_c(struct bed *bed)
{
    bed_drain(bed, NODE_A, true);
    bed_fence(bed, NODE_C);
    bed_applied(bed);
    run_with_lease(bed, HALF_A_SECOND_IN_BEATS);
    bed_kernel(bed, VIP, true);
    assert_true(core_may_hold(bed->core, VIP, bed->now));

    for (int i = 0; i < 3; i++) {
        hear_c_on_link(bed, false);
        run_with_lease(bed, HALF_A_SECOND_IN_BEATS);
    }
    assert_int_equal(get_stand_in(bed), NODE_C);
    assert_false(core_may_hold(bed->core, VIP, bed->now));
    bed_kernel(bed, VIP, false);
}

static void test_an_owner_takes_the_vip_back_from_a_silent_stand_in(void **state)
{
    struct bed *bed = *state;

    give_way_to_c(bed);
    assert_int_equal(bed->core->beat.told.stand_in, NODE_C + 1);
    run_with_lease(bed, 2 * HANDOVER_IN_BEATS);
    assert_int_equal(bed->core->beat.told.stand_in, 0);
    assert_true(core_may_hold(bed->core, VIP, bed->now));
}

static void test_an_owner_takes_the_vip_back_from_a_node_that_is_as_unfit(void **state)
{
    struct bed *bed = *state;

    give_way_to_c(bed);
    hear_c_on_link(bed, true);
    run_with_lease(bed, 1);
    assert_true(core_may_hold(bed->core, VIP, bed->now));
}

static int set_up_owner_of_stateless_vip(void **state)
{
    struct bed *bed = bed_open_up(3);

    bed->table->vips[bed_vip(bed, VIP)].settings.stateless = true;
    bed_move(bed, VIP, NODE_A);
    bed->table->vips[VIP].settings.pinned = SLOT_NONE;
    bed_applied(bed);
    *state = bed;
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

#define OWNER_TEST(test) cmocka_unit_test_setup_teardown(test, set_up_owner_of_stateless_vip, tear_down_core)

int main(void)
{
    const struct CMUnitTest tests[] = {
        OWNER_TEST(test_the_leader_gives_the_vip_to_the_node_that_serves_it),
        OWNER_TEST(test_the_move_to_the_serving_node_is_a_failover_although_the_owner_is_not_fenced),
        OWNER_TEST(test_an_owner_that_has_kept_the_vip_goes_before_a_node_that_was_cut_off),
        OWNER_TEST(test_an_owner_waits_for_the_move_to_the_serving_node),
        OWNER_TEST(test_the_owner_of_a_pinned_vip_does_not_wait),
        OWNER_TEST(test_an_owner_takes_the_vip_back_from_a_silent_stand_in),
        OWNER_TEST(test_an_owner_takes_the_vip_back_from_a_node_that_is_as_unfit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
