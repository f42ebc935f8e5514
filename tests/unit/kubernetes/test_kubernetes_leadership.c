/* Tests which outcomes of a renewal of the Lease end the controller's term. */

#include "kubernetes/control/leadership.h"
#include "kubernetes/support/clock.h"
#include "kubernetes_bed.h"

static void test_a_failed_renewal_ends_the_term_only_after_the_deadline(void **state)
{
    static const struct
    {
        enum lease_outcome outcome;
        bool was_acting;
        bool is_acting;
    } ROWS[] = {
        {LEASE_HELD, false, true},
        {LEASE_UNKNOWN, true, true},
        {LEASE_UNKNOWN, false, false},
        {LEASE_NOT_HELD, true, false},
    };
    const uint64_t later_ms = clock_boot_ms() + UINT32_MAX;

    FOR_ALL(row, ROWS) {
        struct leadership leadership = {.acting_until_ms = row->was_acting ? later_ms : 1};

        leadership_record_renewal(&leadership, row->outcome, later_ms);
        assert_int_equal(leadership_is_acting(&leadership), row->is_acting);
        assert_int_equal(leadership.n_interruptions, !row->is_acting);
        assert_true(row->outcome == LEASE_HELD || leadership.acting_until_ms <= later_ms);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_failed_renewal_ends_the_term_only_after_the_deadline),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
