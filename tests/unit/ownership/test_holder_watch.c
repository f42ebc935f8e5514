/* Tests how a node probes a holder of many stateless VIPs whose heartbeats it does not receive
 * (holder_watch.c, link_probes.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"

#define N_VIPS 30
#define ALL_VIPS ((UINT64_C(1) << N_VIPS) - 1)
#define OWNER 1
#define THIRD 2
#define STEP_MS 10
#define FRAMES_PER_S_MAX 7

/* The other hosts on the link. */
struct link_model
{
    int holder;
    uint64_t held;       /* the VIPs for which it answers */
    unsigned loss_every; /* Every so many frames, one is lost. 0 loses none. */
    unsigned n_frames;
};

static void answer_probe(struct bed *bed, struct link_model *link, unsigned vip)
{
    struct event event = {.type = EV_FOREIGN, .foreign.addr = bed->table->vips[vip].address.addr};

    link->n_frames++;
    if (!has_bit(link->held, (int)vip) || (link->loss_every != 0 && link->n_frames % link->loss_every == 0)) {
        return;
    }
    memcpy(event.foreign.mac, bed->table->nodes[link->holder].links[0].mac, MAC_SIZE);
    bed_step(bed, event);
}

/* Returns the set of VIPs that this node has held meanwhile. */
static uint64_t run_for_ms(struct bed *bed, struct link_model *link, int duration_ms)
{
    uint64_t taken = 0;

    for (int ms = 0; ms < duration_ms; ms += STEP_MS) {
        uint64_t probed = 0;

        bed->now += STEP_MS * MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        FOR_FIRST(action, bed->actions->list, bed->actions->n) {
            if (action->type == ACT_PROBE) {
                assert_int_equal(action->probe.n_frames, 1);
                probed |= UINT64_C(1) << action->probe.vip;
            }
        }
        FOR_BITS(vip, probed) {
            answer_probe(bed, link, (unsigned)vip);
        }
        taken |= bed->core->link.granted[0];
    }
    return taken;
}

/* This node goes first for half of the VIPs, and has a later turn for the others. */
static void test_one_round_in_each_turn_frees_all_vips_of_a_failed_owner(void **state)
{
    struct link_model link = {0};

    assert_int_equal(run_for_ms(*state, &link, 1300), ALL_VIPS);
    assert_int_equal(link.n_frames, 2 * PROBES_N);
}

static void test_the_probes_for_second_holders_wait_for_the_announcements(void **state)
{
    struct link_model link = {0};

    assert_int_equal(run_for_ms(*state, &link, 1300), ALL_VIPS);
    link.n_frames = 0;
    (void)run_for_ms(*state, &link, 4000);
    assert_int_equal(link.n_frames, 0);
    (void)run_for_ms(*state, &link, 3000);
    assert_true(link.n_frames > 0);
}

static void test_no_vip_is_taken_from_a_holder_that_answers_behind_a_lossy_switch(void **state)
{
    struct link_model link = {.holder = OWNER, .held = ALL_VIPS, .loss_every = 2};

    assert_int_equal(run_for_ms(*state, &link, 20000), 0);
    assert_true(link.n_frames <= 20 * FRAMES_PER_S_MAX);
}

static void test_a_node_that_has_replaced_the_owner_is_watched_instead(void **state)
{
    struct link_model link = {.holder = THIRD, .held = ALL_VIPS};

    assert_int_equal(run_for_ms(*state, &link, 3000), 0);
    link.held = 0;
    assert_int_equal(run_for_ms(*state, &link, 1500), ALL_VIPS);
}

static void test_a_vip_that_the_holder_has_given_up_is_taken_alone(void **state)
{
    const uint64_t given_up = UINT64_C(1) << 7;
    struct link_model link = {.holder = OWNER, .held = ALL_VIPS};

    assert_int_equal(run_for_ms(*state, &link, 10000), 0);
    link.held &= ~given_up;
    assert_int_equal(run_for_ms(*state, &link, 12000), given_up);
}

static int set_up_lone_node(void **state)
{
    struct bed *bed = bed_open_up(3);

    bed->table->settings.announce_rate = 5;
    for (int vip = 0; vip < N_VIPS; vip++) {
        bed->table->vips[bed_vip(bed, vip)].settings.stateless = true;
        bed_move(bed, vip, OWNER);
    }
    bed_applied(bed);
    *state = bed;
    return 0;
}

static int tear_down_node(void **state)
{
    bed_close(*state);
    return 0;
}

#define NODE_TEST(test) cmocka_unit_test_setup_teardown(test, set_up_lone_node, tear_down_node)

int main(void)
{
    const struct CMUnitTest tests[] = {
        NODE_TEST(test_one_round_in_each_turn_frees_all_vips_of_a_failed_owner),
        NODE_TEST(test_the_probes_for_second_holders_wait_for_the_announcements),
        NODE_TEST(test_no_vip_is_taken_from_a_holder_that_answers_behind_a_lossy_switch),
        NODE_TEST(test_a_node_that_has_replaced_the_owner_is_watched_instead),
        NODE_TEST(test_a_vip_that_the_holder_has_given_up_is_taken_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
