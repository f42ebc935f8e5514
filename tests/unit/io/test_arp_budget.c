/* Tests the pacer of ARP and neighbour discovery (io/net/arp_budget.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/net/arp_budget.h"
#include "table/limits.h"

#define START_MS 100000

static void test_a_flood_is_noted_and_leaves_no_debt(void **state)
{
    struct arp_budget budget = {0};

    for (int i = 0; i < 1000; i++) {
        assert_int_equal(arp_budget_charge(&budget, START_MS), i < ARP_BUDGET_BURST);
    }
    assert_true(arp_budget_charge(&budget, START_MS + 100));
}

/* Returns how long `n_frames` frames take that wait for their turns. */
static uint64_t send_in_turn(uint32_t n_vips, uint32_t n_frames)
{
    struct arp_budget budget = {.n_announced_vips = n_vips};
    uint64_t now_ms = START_MS;

    for (uint32_t i = 0; i < n_frames; i++) {
        assert_true(arp_budget_charge(&budget, now_ms));
        now_ms = MAX(now_ms, arp_budget_get_next_turn_ms(&budget, now_ms));
    }
    return now_ms - START_MS;
}

static void test_turns_pass_a_strict_switch_and_reach_all_vips_in_20_s(void **state)
{
    assert_true(send_in_turn(30, 15) > 1000);
    assert_true(send_in_turn(200, 200) < 10000);
    assert_true(send_in_turn(VIPS_MAX, VIPS_MAX) < 20000);
}

static void test_urgent_frames_delay_a_turn_for_at_most_a_second(void **state)
{
    struct arp_budget budget = {0};

    for (uint64_t now_ms = START_MS; now_ms < START_MS + 5000; now_ms++) {
        (void)arp_budget_charge(&budget, now_ms);
    }
    assert_int_equal(arp_budget_get_next_turn_ms(&budget, START_MS + 4500), START_MS + 5500);
}

/* Sends as many frames of that priority as get a turn at that time, up to `n_max`. Returns their number. */
static int send_frames(struct arp_budget *budget, enum arp_priority priority, int n_max, uint64_t now_ms)
{
    int n_sent = 0;

    while (n_sent < n_max && arp_budget_ask_turn(budget, priority, now_ms)) {
        arp_budget_book(budget, priority, now_ms, 0);
        (void)arp_budget_charge(budget, now_ms);
        n_sent++;
    }
    return n_sent;
}

static void test_how_many_frames_go_at_once(void **state)
{
    enum
    {
        ALL = 100
    };
    static const struct
    {
        uint32_t rate;
        uint32_t n_vips;
        int n_urgent;
        bool is_reserved;
        enum arp_priority priority;
        int n_expected;
    } CASES[] = {
        {0, 8, 20, false, ARP_FIRST, ALL},  {0, 8, 10, true, ARP_FIRST, 3},   {0, 8, 2, false, ARP_REPEAT, 1},
        {0, 4, 20, false, ARP_FIRST, ALL},  {0, 9, 20, true, ARP_FIRST, ALL}, {5, 1, 20, true, ARP_FIRST, 1},
        {0, 8, 8, false, ARP_PROBE, 1},     {0, 8, 9, false, ARP_PROBE, 0},   {0, 1, 3, false, ARP_REPEAT, 6},
        {0, 8, 0, false, ARP_REPEAT, 3},    {0, 1, 0, true, ARP_REPEAT, 4},   {0, 9, 0, true, ARP_REPEAT, 4},
        {0, 9, 20, false, ARP_REPEAT, ALL}, {5, 9, 11, false, ARP_REPEAT, 0},
    };

    FOR_ALL(each, CASES) {
        struct arp_budget budget = {.rate = each->rate, .n_cluster_vips = each->n_vips};

        for (int i = 0; i < each->n_urgent; i++) {
            (void)arp_budget_charge(&budget, START_MS);
        }
        arp_budget_reserve(&budget, each->is_reserved ? START_MS + 1 : 0);
        assert_int_equal(send_frames(&budget, each->priority, ALL, START_MS), each->n_expected);
    }
}

static void test_repeats_wait_behind_a_probe_until_it_gives_up(void **state)
{
    struct arp_budget budget = {.n_cluster_vips = 2};

    assert_int_equal(send_frames(&budget, ARP_PROBE, 2, START_MS), 1);
    assert_false(arp_budget_ask_turn(&budget, ARP_REPEAT, START_MS));
    assert_true(arp_budget_ask_turn(&budget, ARP_FIRST, START_MS));
    assert_true(arp_budget_ask_turn(&budget, ARP_REPEAT, START_MS + 200));
}

/* The leader's patience with a probing owner rests on this. */
static void test_endless_urgent_frames_delay_a_probe_for_a_bounded_time(void **state)
{
    struct arp_budget budget = {.rate = 5, .n_cluster_vips = 8};
    uint64_t now_ms = START_MS;

    for (;;) {
        for (int i = 0; i < 20; i++) {
            (void)arp_budget_charge(&budget, now_ms);
        }
        if (arp_budget_ask_turn(&budget, ARP_PROBE, now_ms) || now_ms > START_MS + 5000) {
            break;
        }
        now_ms = arp_budget_get_retry_ms(&budget, ARP_PROBE, now_ms);
    }
    assert_int_equal(now_ms, START_MS + 1500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_flood_is_noted_and_leaves_no_debt),
        cmocka_unit_test(test_turns_pass_a_strict_switch_and_reach_all_vips_in_20_s),
        cmocka_unit_test(test_urgent_frames_delay_a_turn_for_at_most_a_second),
        cmocka_unit_test(test_how_many_frames_go_at_once),
        cmocka_unit_test(test_repeats_wait_behind_a_probe_until_it_gives_up),
        cmocka_unit_test(test_endless_urgent_frames_delay_a_probe_for_a_bounded_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
