/* Tests when the datagrams to a member carry DSCP CS6 (daemon/cluster/marking.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/cluster/marking.h"

static void test_mark_needs_a_reply(void **state)
{
    struct marking marking = {0};

    assert_true(marking_take_due_probe(&marking, 0));
    assert_false(marking.has_worked);
    assert_false(marking_take_due_probe(&marking, MARKING_RETRY_MS - 1));
    assert_true(marking_take_due_probe(&marking, MARKING_RETRY_MS));
    marking_record_reply(&marking, MARKING_RETRY_MS);
    assert_true(marking.has_worked);
    assert_false(marking_take_due_probe(&marking, MARKING_RETRY_MS + MARKING_RECHECK_MS - 1));
}

static void test_mark_outlasts_a_pause_but_not_lost_probes(void **state)
{
    struct marking marking = {0};
    uint64_t now_ms = 3600000;

    marking_record_reply(&marking, 0);
    for (int n_lost = 0; n_lost < 300; n_lost++) {
        assert_true(marking_take_due_probe(&marking, now_ms));
        assert_int_equal(marking.has_worked, n_lost < MARKING_LOST_PROBES);
        now_ms += MARKING_RETRY_MS;
    }
    marking_record_reply(&marking, now_ms);
    assert_true(marking.has_worked);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mark_needs_a_reply),
        cmocka_unit_test(test_mark_outlasts_a_pause_but_not_lost_probes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
