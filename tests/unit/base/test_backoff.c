/* Tests the delays of base/backoff.c, and when its count of consecutive failures is reset. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/backoff.h"

static const struct backoff RULE = {.free = 2, .window_ms = 500, .first_ms = 300, .max_delay_ms = 1000};

static void test_delay_is_zero_for_the_first_failures_then_doubles_up_to_the_maximum(void **state)
{
    static const uint32_t DELAYS_MS[] = {0, 0, 0, 300, 600, 1000, 1000};

    for (uint32_t n = 0; n < sizeof DELAYS_MS / sizeof *DELAYS_MS; n++) {
        assert_int_equal(backoff_delay_ms(RULE, n), DELAYS_MS[n]);
    }
    for (uint32_t n = 40; n <= UINT16_MAX; n++) {
        assert_int_equal(backoff_delay_ms((struct backoff){.first_ms = 1, .max_delay_ms = UINT32_MAX}, n),
                         UINT32_MAX);
        assert_int_equal(
            backoff_delay_ms((struct backoff){.first_ms = 1u << 31, .max_delay_ms = UINT32_MAX}, n),
            UINT32_MAX);
        assert_int_equal(backoff_delay_ms((struct backoff){.max_delay_ms = 1000}, n), 0);
    }
}

static void test_time_until_failure_count_resets_starts_when_the_delay_ends(void **state)
{
    assert_int_equal(backoff_count_failure(RULE, 0, UINT64_MAX), 1);
    assert_int_equal(backoff_count_failure(RULE, 1, 500), 2);
    assert_int_equal(backoff_count_failure(RULE, 1, 501), 1);
    assert_int_equal(backoff_count_failure(RULE, 5, 1500), 6);
    assert_int_equal(backoff_count_failure(RULE, 5, 1501), 1);
    assert_int_equal(backoff_count_failure(RULE, UINT16_MAX, 0), UINT16_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_delay_is_zero_for_the_first_failures_then_doubles_up_to_the_maximum),
        cmocka_unit_test(test_time_until_failure_count_resets_starts_when_the_delay_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
