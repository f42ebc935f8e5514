/* Tests that the history stores which VIPs had an outage (table/outage_members.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "table/apply/apply_outage.h"
#include "table/history.h"
#include "table/outage_members.h"

constexpr int N_VIPS = 10000;

static struct table *table;

static int set_up(void **state)
{
    table = calloc(1, sizeof *table);
    assert_non_null(table);
    table->format = FORMAT_LAST;
    table->vips_end = N_VIPS;
    for (int slot = 0; slot < N_VIPS; slot++) {
        table->vips[slot].used = true;
        snprintf(table->vips[slot].name, NAME_SIZE, "customer-%d", slot);
    }
    return 0;
}

static int tear_down(void **state)
{
    free(table);
    return 0;
}

/* Records an outage of the first VIP, and of each `step`-th after it. */
static const struct history *record_outage(int step)
{
    const struct command command = {0};
    const struct apply apply = {.table = table, .command = &command};
    struct past_outage outage = {.until_ms = 5000};

    for (int slot = 0; slot < N_VIPS; slot += step) {
        bitset_assign(outage.vips, slot, true);
        outage.n_vips++;
    }
    return apply_record_outage(&apply, &outage, REASON_CRASH);
}

static void assert_members(const struct history *entry, int step)
{
    struct outage_members members = {.entry = entry};

    for (int slot = 0; slot < N_VIPS; slot += step) {
        assert_true(outage_members_read_next(table, &members));
        assert_string_equal(members.name, table->vips[slot].name);
    }
    assert_false(outage_members_read_next(table, &members));
}

static void test_an_outage_has_exactly_its_members(void **state)
{
    static const int STEPS[] = {1, 7, 5000, N_VIPS};

    FOR_ALL(step, STEPS) {
        const struct history *entry = record_outage(*step);

        assert_members(entry, *step);
        assert_int_equal(outage_has_member(table, entry, "customer-1"), *step == 1);
        assert_false(outage_has_member(table, entry, "customer-"));
    }
    assert_true(history_validate_and_renumber(table));
}

static void test_an_outage_of_many_vips_is_one_small_event(void **state)
{
    const struct history *entry = record_outage(1);

    assert_int_equal(table->n_events, 1);
    assert_in_range(entry->names_len, 1, 4 * N_VIPS);
}

static void test_members_wrap_around_the_ring_until_they_are_overwritten(void **state)
{
    const struct history *first = record_outage(1);

    while (table->n_history_names <= HISTORY_NAMES_BYTES) {
        assert_members(record_outage(1), 1);
    }
    assert_false(outage_has_member(table, first, "customer-0"));
    assert_true(history_validate_and_renumber(table));
}

static void test_an_outage_of_an_earlier_format_has_at_most_one_member(void **state)
{
    table->format = OUTAGE_MEMBERS_FORMAT - 1;
    assert_false(outage_has_member(table, record_outage(2), "customer-0"));
    assert_members(record_outage(N_VIPS), N_VIPS);
    assert_int_equal(table->n_history_names, 0);
}

static void test_damaged_members_are_invalid(void **state)
{
    const struct history *entry = record_outage(5000);
    const uint32_t offsets[] = {0, entry->names_len - 1};

    FOR_ALL(offset, offsets) {
        table->history_names[*offset] ^= 1;
        assert_false(history_validate_and_renumber(table));
        table->history_names[*offset] ^= 1;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_outage_has_exactly_its_members, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_outage_of_many_vips_is_one_small_event, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_members_wrap_around_the_ring_until_they_are_overwritten, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_an_outage_of_an_earlier_format_has_at_most_one_member, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_damaged_members_are_invalid, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
