/* Tests when the holder of a stateless VIP outlasts a pause of its daemon (successor.c, continuation.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/holder/successor.h"

#define VIP 0
#define PEER 1
#define ONE_SECOND_IN_BEATS 10
#define PAUSE_NS (700 * MS)

static void advance_one_interval(struct bed *bed)
{
    bed_at(bed, (bed->now - bed->start) / MS + bed->table->timing.interval_ms);
    bed_rest(bed);
}

static void run_beside_peer(struct bed *bed, bool can_peer_serve)
{
    for (int i = 0; i < ONE_SECOND_IN_BEATS; i++) {
        struct heartbeat beat = bed_beat(bed, PEER);

        beat.stateless.is_complete = true;
        beat.stateless.unfit = (struct slot_set){.n_bytes = can_peer_serve ? 0 : 1, .bytes = {1u << VIP}};
        advance_one_interval(bed);
        bed_hear(bed, &beat);
        bed_acked(bed, PEER);
    }
}

static void receive_frame_of_peer(struct bed *bed)
{
    successor_record_frame(bed->core, PEER, bed->now);
}

static void test_a_node_whose_server_has_failed_is_no_successor(void **state)
{
    struct bed *bed = *state;

    assert_false(core_outlasts_hang(bed->core, VIP));
    run_beside_peer(bed, false);
    assert_true(core_outlasts_hang(bed->core, VIP));
    run_beside_peer(bed, true);
    assert_false(core_outlasts_hang(bed->core, VIP));
}

/* Runs this node for a second without the other node's heartbeats, and lets it keep its lease. */
static void run_without_heartbeats(struct bed *bed)
{
    for (int i = 0; i < ONE_SECOND_IN_BEATS; i++) {
        advance_one_interval(bed);
        bed_acked(bed, PEER);
    }
}

static void test_only_a_frame_after_the_last_heartbeat_shows_that_a_node_runs(void **state)
{
    struct bed *bed = *state;

    receive_frame_of_peer(bed);
    run_without_heartbeats(bed);
    assert_true(core_outlasts_hang(bed->core, VIP));
    receive_frame_of_peer(bed);
    run_without_heartbeats(bed);
    assert_false(core_outlasts_hang(bed->core, VIP));
}

static bool is_address_removed_after_pause(struct bed *bed)
{
    bed->now += PAUSE_NS;
    bed_step(bed, (struct event){.type = EV_TIMER});
    return bed_count(bed, ACT_ADDR_DEL) > 0;
}

static void test_the_last_holder_keeps_its_address_after_a_pause(void **state)
{
    struct bed *bed = *state;

    run_without_heartbeats(bed);
    assert_false(is_address_removed_after_pause(bed));
    assert_true(core_holds_by_link(bed->core, VIP));
}

static void test_a_holder_with_a_successor_removes_its_address_after_a_pause(void **state)
{
    assert_true(is_address_removed_after_pause(*state));
}

static int set_up_holder_in_pair(void **state)
{
    struct bed *bed = bed_open_up(2);

    bed->has_exact_fence = true;
    bed->table->vips[bed_vip(bed, VIP)].settings.stateless = true;
    bed_move(bed, VIP, 0);
    bed_applied(bed);
    run_beside_peer(bed, true);
    bed_kernel(bed, VIP, true);
    run_beside_peer(bed, true);
    *state = bed;
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

#define HOLDER_TEST(name) cmocka_unit_test_setup_teardown(name, set_up_holder_in_pair, tear_down_core)

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOLDER_TEST(test_a_node_whose_server_has_failed_is_no_successor),
        HOLDER_TEST(test_only_a_frame_after_the_last_heartbeat_shows_that_a_node_runs),
        HOLDER_TEST(test_the_last_holder_keeps_its_address_after_a_pause),
        HOLDER_TEST(test_a_holder_with_a_successor_removes_its_address_after_a_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
