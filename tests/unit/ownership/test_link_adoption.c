/* Tests how a restarted daemon without a leader decides on the addresses that it finds (rules N4 and S3). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"

constexpr int NODE_B = 1;
constexpr int VIP = 0;

struct outcome_of_start
{
    unsigned n_bids_before_holding;
    bool has_removed_address;
    bool is_holding;
};

static void receive_beacon_of_holder(struct bed *bed)
{
    const struct beacon beacon = {.report.held = {.n_bytes = 1, .bytes = {1}},
                                  .applied = bed->table->applied};
    struct event event = {.type = EV_BEACON,
                          .beacon = {.target = bed->table->vips[VIP].address.addr, .content = &beacon}};

    memcpy(event.beacon.mac, bed->table->nodes[NODE_B].links[0].mac, MAC_SIZE);
    bed_step(bed, event);
}

/* Runs node a for a second, before its own packet fence is attached. Node b owns the VIP. */
static struct outcome_of_start start_with_address(bool is_stateless, bool does_holder_answer)
{
    struct bed *bed = bed_open(3);
    struct report report = bed_report(0, true);
    struct outcome_of_start outcome = {};

    bed_move(bed, bed_vip(bed, VIP), NODE_B);
    bed->table->vips[VIP].settings.stateless = is_stateless;
    bed->awaits_fence = true;
    core_use_stored_table(bed->core, bed->table, &bed->table->vips[VIP].address.addr, 1, bed->now);
    bed_step(bed, (struct event){.type = EV_LINKS, .report = &report});
    for (int ms = 0; ms < 1000; ms += 10) {
        bool has_bid = bed_count(bed, ACT_BEACON) > 0;

        outcome.n_bids_before_holding += has_bid && !core_holds_by_link(bed->core, VIP);
        outcome.has_removed_address |= bed_count(bed, ACT_ADDR_DEL) > 0;
        if (has_bid && does_holder_answer) {
            receive_beacon_of_holder(bed);
        } else {
            bed->now += 10 * MS;
            bed_step(bed, (struct event){.type = EV_TIMER});
        }
    }
    outcome.is_holding = core_holds_by_link(bed->core, VIP);
    bed_close(bed);
    return outcome;
}

static void test_address_stays_if_two_bids_find_no_holder(void **state)
{
    struct outcome_of_start outcome = start_with_address(true, false);

    assert_true(outcome.is_holding);
    assert_false(outcome.has_removed_address);
    assert_int_equal(outcome.n_bids_before_holding, 2);
}

static void test_address_goes_if_another_node_has_taken_the_vip(void **state)
{
    struct outcome_of_start outcome = start_with_address(true, true);

    assert_false(outcome.is_holding);
    assert_true(outcome.has_removed_address);
}

static void test_exclusive_address_goes(void **state)
{
    struct outcome_of_start outcome = start_with_address(false, false);

    assert_false(outcome.is_holding);
    assert_true(outcome.has_removed_address);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_address_stays_if_two_bids_find_no_holder),
        cmocka_unit_test(test_address_goes_if_another_node_has_taken_the_vip),
        cmocka_unit_test(test_exclusive_address_goes),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
