/* Tests when the automatic restarts of a systemd unit count as a failure (units/crash_loop.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "units/crash_loop.h"

static bool record_active(struct crash_loop *loop, uint32_t n_restarts, uint64_t now_ms)
{
    const struct systemd_unit_status status = {.activity = SYSTEMD_ACTIVE, .n_restarts = n_restarts};

    return crash_loop_record_status(loop, &status, now_ms);
}

static void test_restarts_count_from_the_last_start_or_stable_run(void **state)
{
    struct crash_loop loop = {0};

    assert_false(record_active(&loop, 40, 0));
    assert_false(record_active(&loop, 0, 1));
    assert_false(record_active(&loop, 2, 2));
    assert_false(record_active(&loop, 2, CRASH_LOOP_STABLE_MS + 2));
    assert_false(record_active(&loop, 4, CRASH_LOOP_STABLE_MS + 3));
    assert_true(record_active(&loop, 5, CRASH_LOOP_STABLE_MS + 4));
}

static void test_long_pause_is_a_failure_but_slow_start_is_none(void **state)
{
    const uint64_t hour_ms = 3600000;
    struct systemd_unit_status status = {.activity = SYSTEMD_ACTIVATING};
    struct crash_loop loop = {0};

    assert_false(crash_loop_record_status(&loop, &status, 0));
    assert_false(crash_loop_record_status(&loop, &status, hour_ms));
    status.awaits_restart = true;
    assert_false(crash_loop_record_status(&loop, &status, hour_ms + CRASH_LOOP_PAUSE_MAX_MS - 1));
    assert_true(crash_loop_record_status(&loop, &status, hour_ms + CRASH_LOOP_PAUSE_MAX_MS));
}

static bool record_pause(struct crash_loop *loop, uint32_t n_restarts, bool has_succeeded, uint64_t now_ms)
{
    const struct systemd_unit_status status = {.activity = SYSTEMD_ACTIVATING,
                                               .n_restarts = n_restarts,
                                               .awaits_restart = !has_succeeded,
                                               .awaits_next_run = has_succeeded};

    return crash_loop_record_status(loop, &status, now_ms);
}

static void test_successful_runs_are_no_crashes(void **state)
{
    const uint64_t hour_ms = 3600000;
    struct crash_loop loop = {0};

    assert_false(record_pause(&loop, 0, true, 0));
    assert_false(record_pause(&loop, 0, true, hour_ms));
    assert_false(record_active(&loop, 5, hour_ms + 1));
    assert_false(record_pause(&loop, 5, false, hour_ms + 2));
    assert_false(record_pause(&loop, 7, false, hour_ms + 3));
    assert_true(record_active(&loop, 8, hour_ms + 4));
}

static void test_successful_run_ends_a_series_of_crashes(void **state)
{
    struct crash_loop loop = {0};

    for (uint32_t n = 0; n < 10; n++) {
        assert_false(record_pause(&loop, n, n % 2 == 0, n));
    }
}

static void test_only_short_successful_runs_are_periodic(void **state)
{
    struct crash_loop loop = {0};

    assert_false(record_active(&loop, 0, 0));
    assert_false(record_active(&loop, 0, CRASH_LOOP_STABLE_MS));
    assert_false(record_pause(&loop, 0, true, CRASH_LOOP_STABLE_MS + 1));
    assert_false(record_active(&loop, 1, CRASH_LOOP_STABLE_MS + 2));
    assert_false(crash_loop_is_periodic(&loop));
    assert_false(record_pause(&loop, 1, true, CRASH_LOOP_STABLE_MS + 3));
    assert_true(crash_loop_is_periodic(&loop));
    assert_false(record_pause(&loop, 2, false, CRASH_LOOP_STABLE_MS + 4));
    assert_false(crash_loop_is_periodic(&loop));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_restarts_count_from_the_last_start_or_stable_run),
        cmocka_unit_test(test_long_pause_is_a_failure_but_slow_start_is_none),
        cmocka_unit_test(test_successful_runs_are_no_crashes),
        cmocka_unit_test(test_successful_run_ends_a_series_of_crashes),
        cmocka_unit_test(test_only_short_successful_runs_are_periodic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
