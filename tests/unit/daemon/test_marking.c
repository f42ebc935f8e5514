/* Tests when the datagrams to a member carry DSCP CS6 (daemon/cluster/marking.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/cluster/marking.h"
#include "table/format.h"

static void test_older_members_get_no_probes_and_what_they_send(void **state)
{
    for (uint32_t format = FORMAT_FIRST; format <= 7; format++) {
        struct marking marking = {0};

        assert_false(marking_take_due_probe(&marking, format, 0));
        assert_int_equal(marking_is_on(&marking, format), format == 7);
    }
}

static void test_mark_needs_a_reply(void **state)
{
    struct marking marking = {0};

    assert_true(marking_take_due_probe(&marking, FORMAT_LAST, 0));
    assert_false(marking_is_on(&marking, FORMAT_LAST));
    assert_false(marking_take_due_probe(&marking, FORMAT_LAST, MARKING_RETRY_MS - 1));
    assert_true(marking_take_due_probe(&marking, FORMAT_LAST, MARKING_RETRY_MS));
    marking_record_reply(&marking, MARKING_RETRY_MS);
    assert_true(marking_is_on(&marking, FORMAT_LAST));
    assert_false(marking_take_due_probe(&marking, FORMAT_LAST, MARKING_RETRY_MS + MARKING_RECHECK_MS - 1));
}

static void test_mark_outlasts_a_pause_but_not_lost_probes(void **state)
{
    struct marking marking = {0};
    uint64_t now_ms = 3600000;

    marking_record_reply(&marking, 0);
    for (int n_lost = 0; n_lost < 300; n_lost++) {
        assert_true(marking_take_due_probe(&marking, FORMAT_LAST, now_ms));
        assert_int_equal(marking_is_on(&marking, FORMAT_LAST), n_lost < MARKING_LOST_PROBES);
        now_ms += MARKING_RETRY_MS;
    }
    marking_record_reply(&marking, now_ms);
    assert_true(marking_is_on(&marking, FORMAT_LAST));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_older_members_get_no_probes_and_what_they_send),
        cmocka_unit_test(test_mark_needs_a_reply),
        cmocka_unit_test(test_mark_outlasts_a_pause_but_not_lost_probes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
