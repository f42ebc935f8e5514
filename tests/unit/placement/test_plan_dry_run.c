/* Tests which planned moves wait for a dry run of an attach program on their target. */

#include "plan_bed.h"
#include "table/vip/provider.h"

enum
{
    NODE_A,
    NODE_B,
    NODE_C,
};

static uint32_t n_moves;

static int set_up(void **state)
{
    cluster(3);
    table.format = FORMAT_LAST;
    n_moves = 0;
    return 0;
}

/* Adds a VIP and a planned move of it. The VIPs' slots are in the order of the calls. */
static struct vip *add_moving_vip(int from, int to, const char *program)
{
    struct vip *vip = vip_at(from);

    TEXT_COPY(vip->settings.attach, program);
    moves[n_moves] = (struct move){.vip = (uint16_t)n_moves, .to = (int8_t)to, .reason = REASON_DRAIN};
    n_moves++;
    return vip;
}

/* Returns the set of the VIP slots whose moves do not wait. */
static uint64_t find_ready_moves(void)
{
    static struct move copy[VIPS_MAX];
    uint64_t slots = 0;

    memcpy(copy, moves, n_moves * sizeof moves[0]);
    uint32_t n_ready = plan_defer_moves_for_dry_runs(&table, &scratch, copy, n_moves);
    FOR_FIRST(move, copy, n_ready) {
        slots |= 1ull << move->vip;
    }
    return slots;
}

static void pass_dry_run(struct vip *vip, int node)
{
    vip->dry_run_node = (uint8_t)(node + 1);
    vip->has_dry_run_passed = true;
}

static void test_move_waits_until_the_dry_run_has_passed_on_its_target(void **state)
{
    struct vip *attached = add_moving_vip(NODE_A, NODE_B, "hcloud");

    (void)add_moving_vip(NODE_A, NODE_B, "");
    assert_int_equal(find_ready_moves(), 0x2);
    assert_int_equal(scratch.target[0], NODE_B);
    assert_int_equal(scratch.target[1], SLOT_NONE);
    pass_dry_run(attached, NODE_C);
    assert_int_equal(find_ready_moves(), 0x2);
    pass_dry_run(attached, NODE_B);
    assert_int_equal(find_ready_moves(), 0x3);
}

static void test_move_does_not_wait_if_the_vip_cannot_stay(void **state)
{
    struct vip *vip = add_moving_vip(NODE_A, NODE_B, "hcloud");

    moves[0].reason = REASON_CRASH;
    assert_int_equal(find_ready_moves(), 0x1);
    moves[0].reason = REASON_DRAIN;

    table.nodes[NODE_A].leaving = true;
    assert_int_equal(find_ready_moves(), 0x1);
    table.nodes[NODE_A].leaving = false;

    vip->refused = 1ull << NODE_B;
    assert_int_equal(find_ready_moves(), 0x1);
    assert_int_equal(scratch.target[0], SLOT_NONE);
}

static void test_group_waits_together_unless_one_move_is_urgent(void **state)
{
    add_moving_vip(NODE_A, NODE_B, "")->group = 0;
    add_moving_vip(NODE_A, NODE_B, "hcloud")->group = 0;
    assert_int_equal(find_ready_moves(), 0);
    moves[0].reason = REASON_HEALTH;
    assert_int_equal(find_ready_moves(), 0x3);
}

static void test_vip_does_not_join_a_waiting_vip_that_it_must_be_apart_from(void **state)
{
    struct vip *other = add_moving_vip(NODE_C, NODE_A, "");
    struct vip *attached = add_moving_vip(NODE_A, NODE_B, "hcloud");

    other->settings.apart[0] = 1;
    other->settings.n_apart = 1;
    assert_int_equal(find_ready_moves(), 0);
    pass_dry_run(attached, NODE_B);
    assert_int_equal(find_ready_moves(), 0x3);

    /* The rule also applies if only the waiting VIP has it. */
    other->settings.n_apart = 0;
    attached->settings.apart[0] = 0;
    attached->settings.n_apart = 1;
    attached->has_dry_run_passed = false;
    assert_int_equal(find_ready_moves(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_move_waits_until_the_dry_run_has_passed_on_its_target, set_up),
        cmocka_unit_test_setup(test_move_does_not_wait_if_the_vip_cannot_stay, set_up),
        cmocka_unit_test_setup(test_group_waits_together_unless_one_move_is_urgent, set_up),
        cmocka_unit_test_setup(test_vip_does_not_join_a_waiting_vip_that_it_must_be_apart_from, set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
