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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_restarts_count_from_the_last_start_or_stable_run),
        cmocka_unit_test(test_long_pause_is_a_failure_but_slow_start_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
