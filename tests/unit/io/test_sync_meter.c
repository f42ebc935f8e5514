/* Tests io/store/sync_meter.c: how it estimates a disk's sync time, and when it schedules a test write. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "io/store/sync_meter.h"

#define START_MS 1000000

static struct sync_meter make_meter_with_equal_samples(uint64_t sync_ms)
{
    struct sync_meter meter = {0};

    for (int i = 0; i < SYNC_METER_SAMPLES; i++) {
        sync_meter_record(&meter, sync_ms * 1000, 0, START_MS);
    }
    return meter;
}

static void test_one_slow_sync_triggers_a_retest_and_does_not_raise_the_estimate(void **state)
{
    struct sync_meter meter = make_meter_with_equal_samples(2);

    sync_meter_record(&meter, 900000, 0, START_MS);
    assert_int_equal(sync_meter_get_sync_ms(&meter), 2);
    assert_false(sync_meter_is_test_write_due(&meter, START_MS + 900));
    assert_true(sync_meter_is_test_write_due(&meter, START_MS + 2000));

    sync_meter_record(&meter, 3000, 0, START_MS);
    assert_false(sync_meter_is_test_write_due(&meter, START_MS + 2000));
}

static void test_one_fast_sync_lowers_the_estimate_at_once(void **state)
{
    struct sync_meter meter = make_meter_with_equal_samples(300);

    assert_int_equal(sync_meter_get_sync_ms(&meter), 300);
    sync_meter_record(&meter, 1000, 0, START_MS);
    assert_int_equal(sync_meter_get_sync_ms(&meter), 1);
}

static void test_a_slow_disk_is_tested_less_often_but_within_a_minute(void **state)
{
    struct sync_meter fast = make_meter_with_equal_samples(1);
    struct sync_meter slow = make_meter_with_equal_samples(5000);

    assert_false(sync_meter_is_test_write_due(&fast, START_MS + 9999));
    assert_true(sync_meter_is_test_write_due(&fast, START_MS + 10000));
    assert_false(sync_meter_is_test_write_due(&slow, START_MS + 30000));
    assert_true(sync_meter_is_test_write_due(&slow, START_MS + 45000));
}

static void test_a_failed_write_is_retried_and_does_not_change_the_estimate(void **state)
{
    struct sync_meter meter = make_meter_with_equal_samples(300);

    sync_meter_record(&meter, 10, EROFS, START_MS);
    assert_int_equal(meter.error, EROFS);
    assert_int_equal(sync_meter_get_sync_ms(&meter), 300);
    assert_true(sync_meter_is_test_write_due(&meter, START_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_slow_sync_triggers_a_retest_and_does_not_raise_the_estimate),
        cmocka_unit_test(test_one_fast_sync_lowers_the_estimate_at_once),
        cmocka_unit_test(test_a_slow_disk_is_tested_less_often_but_within_a_minute),
        cmocka_unit_test(test_a_failed_write_is_retried_and_does_not_change_the_estimate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
