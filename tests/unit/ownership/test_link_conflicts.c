/*
 * Tests that a stateless VIP is announced after two holders have met (stateless_scan.c). Some clients have
 * cached the MAC address of the node that gives way.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"

#define VIP 0
#define OTHER_VIP 1
#define NODE_A 0
#define NODE_B 1
#define STEP_MS 10
#define STEPS_MAX 1000
#define HALF_A_SECOND_IN_STEPS 50
#define CONTACT_IN_STEPS 12
#define BOTH_VIPS (1u << VIP | 1u << OTHER_VIP)
#define PAUSE_MS 1500

/* Returns the bitmap of the VIPs that the core's last step has announced. */
static uint64_t list_announced_vips(const struct bed *bed)
{
    uint64_t vips = 0;

    FOR_FIRST(action, bed->actions->list, bed->actions->n) {
        if (action->type == ACT_ANNOUNCE) {
            vips |= UINT64_C(1) << action->vip;
        }
    }
    return vips;
}

/* Returns the bitmap of the VIPs that are announced meanwhile. */
static uint64_t advance_clock(struct bed *bed, int n_steps)
{
    uint64_t vips = 0;

    for (int i = 0; i < n_steps; i++) {
        bed->now += STEP_MS * MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        vips |= list_announced_vips(bed);
    }
    return vips;
}

/* Returns the bitmap of the VIPs that are announced meanwhile. */
static uint64_t wait_for_beacon(struct bed *bed)
{
    uint64_t vips = 0;

    for (int i = 0; bed_count(bed, ACT_BEACON) == 0; i++) {
        assert_true(i < STEPS_MAX);
        vips |= advance_clock(bed, 1);
    }
    return vips;
}

/* Node a has no quorum, and takes both VIPs of a group by the link's decision. */
static void hold_group_by_link(struct bed *bed, int owner)
{
    for (int vip = VIP; vip <= OTHER_VIP; vip++) {
        bed->table->vips[bed_vip(bed, vip)].settings.stateless = true;
        bed_move(bed, vip, owner);
        bed->table->vips[vip].settings.pinned = SLOT_NONE;
        bed->table->vips[vip].group = 0;
    }
    bed_applied(bed);
    for (int i = 0; !core_holds_by_link(bed->core, VIP) || !core_holds_by_link(bed->core, OTHER_VIP); i++) {
        assert_true(i < STEPS_MAX);
        (void)advance_clock(bed, 1);
    }
    bed_kernel(bed, VIP, true);
    bed_kernel(bed, OTHER_VIP, true);
    bed_rest(bed);
}

static void receive_frame_of_b(struct bed *bed, bool is_reply)
{
    struct event event = {.type = EV_FOREIGN,
                          .foreign = {.addr = bed->table->vips[VIP].address.addr, .is_reply = is_reply}};

    memcpy(event.foreign.mac, bed->table->nodes[NODE_B].links[0].mac, MAC_SIZE);
    bed_step(bed, event);
}

static void receive_claim_of_b(struct bed *bed)
{
    receive_frame_of_b(bed, false);
}

static void receive_beacon_of_b(struct bed *bed, bool is_holding)
{
    const struct beacon beacon = {.report.held = {.n_bytes = is_holding, .bytes = {BOTH_VIPS}},
                                  .applied = bed->table->applied,
                                  .is_bid = true};
    struct event event = {.type = EV_BEACON,
                          .beacon = {.target = bed->table->vips[VIP].address.addr, .content = &beacon}};

    memcpy(event.beacon.mac, bed->table->nodes[NODE_B].links[0].mac, MAC_SIZE);
    bed_step(bed, event);
}

static void test_a_holder_yields_silently_to_the_announcement_of_a_better_node(void **state)
{
    struct bed *bed = *state;

    hold_group_by_link(bed, NODE_B);
    receive_claim_of_b(bed);
    assert_int_equal(advance_clock(bed, CONTACT_IN_STEPS), 0);
    assert_false(core_holds_any_by_link(bed->core));
}

/* A virtual switch may reply for a node that is off. */
static void test_the_arp_reply_of_a_better_node_displaces_nobody(void **state)
{
    struct bed *bed = *state;

    hold_group_by_link(bed, NODE_B);
    receive_frame_of_b(bed, true);
    assert_int_equal(advance_clock(bed, 3 * HALF_A_SECOND_IN_STEPS), 0);
    assert_true(core_holds_by_link(bed->core, VIP));
}

/* The better node must learn of this one, or it would leave this node's clients with outdated caches. */
static void test_a_holder_reports_itself_to_a_better_node_and_waits_for_its_announcement(void **state)
{
    struct bed *bed = *state;

    hold_group_by_link(bed, NODE_B);
    receive_beacon_of_b(bed, true);
    assert_int_equal(wait_for_beacon(bed), 0);
    assert_int_equal(bed_find(bed, ACT_BEACON)->beacon.content.report.held.bytes[0], BOTH_VIPS);
    assert_int_equal(advance_clock(bed, CONTACT_IN_STEPS), 0);
    assert_true(core_holds_by_link(bed->core, VIP));
    receive_claim_of_b(bed);
    (void)advance_clock(bed, 1);
    assert_false(core_holds_any_by_link(bed->core));
}

static void test_two_holders_of_a_virtual_mac_address_notice_each_other(void **state)
{
    struct bed *bed = *state;

    hold_group_by_link(bed, NODE_B);
    bed->table->vips[VIP].settings.vmac = 1;
    receive_beacon_of_b(bed, true);
    assert_int_equal(advance_clock(bed, 2 * HALF_A_SECOND_IN_STEPS + CONTACT_IN_STEPS), 0);
    assert_false(core_holds_any_by_link(bed->core));
}

static void test_a_failing_holder_keeps_the_vips_until_the_bidder_has_them(void **state)
{
    struct bed *bed = *state;

    hold_group_by_link(bed, NODE_A);
    bed_step(bed, (struct event){.type = EV_ISOLATION, .is_isolated = true});
    receive_beacon_of_b(bed, false);
    (void)advance_clock(bed, 3 * HALF_A_SECOND_IN_STEPS);
    assert_true(core_holds_by_link(bed->core, VIP));
    receive_claim_of_b(bed);
    (void)advance_clock(bed, CONTACT_IN_STEPS);
    assert_false(core_holds_any_by_link(bed->core));
}

static void test_the_remaining_holder_announces_the_whole_group_twice(void **state)
{
    struct bed *bed = *state;

    hold_group_by_link(bed, NODE_A);
    receive_beacon_of_b(bed, true);
    assert_int_equal(advance_clock(bed, HALF_A_SECOND_IN_STEPS), BOTH_VIPS);
    assert_int_equal(advance_clock(bed, 2 * HALF_A_SECOND_IN_STEPS), BOTH_VIPS);
    assert_int_equal(advance_clock(bed, STEPS_MAX), 0);
}

/* The other node has taken the VIPs during the pause, and its clients would lose their connections. */
static void test_a_holder_that_has_been_paused_leaves_the_vips_to_a_worse_node(void **state)
{
    struct bed *bed = *state;

    hold_group_by_link(bed, NODE_A);
    receive_beacon_of_b(bed, false); /* Without a successor, the VIPs would outlast the pause. */
    (void)advance_clock(bed, CONTACT_IN_STEPS);
    bed->now += PAUSE_MS * MS;
    assert_int_equal(advance_clock(bed, 1), 0);
    assert_false(core_holds_by_link(bed->core, VIP));
    receive_claim_of_b(bed);
    assert_int_equal(list_announced_vips(bed), 0);
    assert_int_equal(advance_clock(bed, HALF_A_SECOND_IN_STEPS), 0);
    assert_false(core_holds_by_link(bed->core, VIP));
    assert_false(core_holds_by_link(bed->core, OTHER_VIP));
}

static void receive_claim_of_stranger(struct bed *bed)
{
    struct event event = {.type = EV_FOREIGN,
                          .foreign = {.addr = bed->table->vips[VIP].address.addr, .mac = {2, 9, 9, 9, 9, 9}}};

    bed->table->vips[VIP].settings.no_probe = false;
    bed_step(bed, event);
}

static void test_a_stray_packet_of_a_stranger_is_corrected(void **state)
{
    struct bed *bed = *state;

    hold_group_by_link(bed, NODE_A);
    receive_claim_of_stranger(bed);
    assert_true(has_bit(advance_clock(bed, HALF_A_SECOND_IN_STEPS), VIP));
    assert_true(core_holds_by_link(bed->core, VIP));
}

static void test_a_holder_yields_silently_to_a_stranger_while_it_answers(void **state)
{
    struct bed *bed = *state;

    hold_group_by_link(bed, NODE_A);
    (void)advance_clock(bed, HALF_A_SECOND_IN_STEPS);
    receive_claim_of_stranger(bed);
    uint64_t announced = wait_for_beacon(bed);
    receive_claim_of_stranger(bed);
    announced |= advance_clock(bed, CONTACT_IN_STEPS);
    assert_false(core_holds_by_link(bed->core, VIP));
    assert_int_equal(announced, 0);
    (void)advance_clock(bed, STEPS_MAX);
    assert_true(core_holds_by_link(bed->core, VIP));
}

/* Runs for 1.5 s in which b reports that it holds both VIPs by the link's decision. Returns whether this
 * node announces any. */
static bool hear_b_hold_vips(struct bed *bed, uint64_t applied, bool can_serve)
{
    static const struct slot_set BOTH = {.n_bytes = 1, .bytes = {BOTH_VIPS}};
    unsigned n_announcements = 0;

    for (int i = 0; i < 3 * HALF_A_SECOND_IN_STEPS; i++) {
        struct heartbeat beat = bed_beat(bed, NODE_B);

        beat.applied = applied;
        beat.lease_ms = 0;
        beat.link_holdings = BOTH.bytes[0];
        beat.stateless = (struct stateless_report){.is_complete = true, .held = BOTH};
        if (!can_serve) {
            beat.stateless.unfit = BOTH;
        }
        bed->now += STEP_MS * MS;
        bed_hear(bed, &beat);
        n_announcements += bed_count(bed, ACT_ANNOUNCE);
    }
    return n_announcements > 0;
}

static void test_between_nodes_that_hear_each_other_only_the_winner_announces(void **state)
{
    static const struct
    {
        const char *name;
        int owner;
        int lead_of_b; /* by how many entries its table is newer */
        bool can_b_serve;
        bool does_a_win;
    } CASES[] = {
        {"The owner wins.", NODE_A, 0, true, true},
        {"The other node is the owner.", NODE_B, 0, true, false},
        {"The owner cannot serve.", NODE_B, 0, false, true},
        {"The other node's newer table may name another owner.", NODE_A, 1, true, false},
        {"The other node's older table may name another owner.", NODE_B, -1, true, true},
    };

    FOR_ALL(row, CASES) {
        struct bed *bed = bed_open_up(3);

        hold_group_by_link(bed, row->owner);
        uint64_t applied = bed->table->applied + (uint64_t)row->lead_of_b;
        bool has_announced = hear_b_hold_vips(bed, applied, row->can_b_serve);
        bool is_holding = core_holds_by_link(bed->core, VIP);
        bed_close(bed);
        if (has_announced != row->does_a_win || is_holding != row->does_a_win) {
            fail_msg("%s This node announces: %d, holds: %d", row->name, has_announced, is_holding);
        }
    }
}

static int set_up_core(void **state)
{
    struct bed *bed = bed_open_up(3);

    *state = bed;
    return 0;
}

/* The links may share a port that limits ARP. */
static void test_the_links_of_a_lone_holder_take_turns(void **state)
{
    constexpr int LINKS_N = 8;
    constexpr int COUNTED_S = 4;
    struct bed *bed = *state;
    struct report report = bed_report(NODE_A, true);
    int n_beacons[LINKS_N] = {};

    report.n_links = LINKS_N;
    for (int i = 0; i < LINKS_N; i++) {
        report.links[i] = report.links[0];
        report.links[i].name[3] = (char)('0' + i);
        report.links[i].prefixes[0].addr.bytes[2] = (uint8_t)i;
        report.links[i].prefixes[0].len = 24;
        bed->table->nodes[NODE_A].links[i] = report.links[i];
        bed->table->vips[bed_vip(bed, 200 * i)].settings.stateless = true;
    }
    bed->table->nodes[NODE_A].n_links = LINKS_N;
    bed_applied(bed);
    bed_step(bed, (struct event){.type = EV_LINKS, .report = &report});
    (void)advance_clock(bed, STEPS_MAX);
    for (int step = 0; step < COUNTED_S * 1000 / STEP_MS; step++) {
        (void)advance_clock(bed, 1);
        assert_in_range(bed_count(bed, ACT_BEACON), 0, 1);
        if (bed_count(bed, ACT_BEACON) == 1) {
            n_beacons[bed_find(bed, ACT_BEACON)->beacon.vip]++;
        }
    }
    FOR_ALL(n, n_beacons) {
        assert_int_equal(*n, 4 * COUNTED_S / LINKS_N);
    }
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

#define CORE_TEST(test) cmocka_unit_test_setup_teardown(test, set_up_core, tear_down_core)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CORE_TEST(test_a_holder_yields_silently_to_the_announcement_of_a_better_node),
        CORE_TEST(test_the_arp_reply_of_a_better_node_displaces_nobody),
        CORE_TEST(test_a_holder_reports_itself_to_a_better_node_and_waits_for_its_announcement),
        CORE_TEST(test_two_holders_of_a_virtual_mac_address_notice_each_other),
        CORE_TEST(test_a_failing_holder_keeps_the_vips_until_the_bidder_has_them),
        CORE_TEST(test_the_remaining_holder_announces_the_whole_group_twice),
        CORE_TEST(test_a_holder_that_has_been_paused_leaves_the_vips_to_a_worse_node),
        CORE_TEST(test_a_stray_packet_of_a_stranger_is_corrected),
        CORE_TEST(test_a_holder_yields_silently_to_a_stranger_while_it_answers),
        CORE_TEST(test_the_links_of_a_lone_holder_take_turns),
        cmocka_unit_test(test_between_nodes_that_hear_each_other_only_the_winner_announces),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
