/* Tests the token bucket for ARP and neighbour discovery (io/net/arp_budget.h). */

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
        assert_int_equal(arp_budget_was_overdrawn(&budget, START_MS, 0), i > ARP_BUDGET_BURST);
        assert_int_equal(arp_budget_charge(&budget, START_MS), i < ARP_BUDGET_BURST);
    }
    assert_true(arp_budget_charge(&budget, START_MS + 100));
    assert_false(arp_budget_was_overdrawn(&budget, START_MS + 100, 99));
}

/* Returns how long `n_frames` frames take that wait for their turns. */
static uint64_t send_in_turn(uint32_t n_vips, uint32_t n_frames)
{
    struct arp_budget budget = {.n_vips = n_vips};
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_flood_is_noted_and_leaves_no_debt),
        cmocka_unit_test(test_turns_pass_a_strict_switch_and_reach_all_vips_in_20_s),
        cmocka_unit_test(test_urgent_frames_delay_a_turn_for_at_most_a_second),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
