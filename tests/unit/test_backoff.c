/* base/backoff: the pauses of a row of failures, and where the row ends. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/backoff.h"

static const struct backoff RULE = {.free = 2, .window_ms = 500, .first_ms = 300, .most_ms = 1000};

static void pauses_double_after_the_free_failures_up_to_the_longest(void **state)
{
    static const uint32_t PAUSES[] = {0, 0, 0, 300, 600, 1000, 1000};

    for (uint32_t n = 0; n < sizeof PAUSES / sizeof *PAUSES; n++) {
        assert_int_equal(backoff_ms(RULE, n), PAUSES[n]);
    }
    for (uint32_t n = 40; n <= UINT16_MAX; n++) {
        assert_int_equal(backoff_ms((struct backoff){.first_ms = 1, .most_ms = UINT32_MAX}, n), UINT32_MAX);
        assert_int_equal(backoff_ms((struct backoff){.first_ms = 1u << 31, .most_ms = UINT32_MAX}, n), UINT32_MAX);
        assert_int_equal(backoff_ms((struct backoff){.most_ms = 1000}, n), 0);
    }
}

static void the_window_begins_when_the_pause_ends(void **state)
{
    assert_int_equal(backoff_count(RULE, 0, UINT64_MAX), 1);
    assert_int_equal(backoff_count(RULE, 1, 500), 2);
    assert_int_equal(backoff_count(RULE, 1, 501), 1);
    assert_int_equal(backoff_count(RULE, 5, 1500), 6);
    assert_int_equal(backoff_count(RULE, 5, 1501), 1);
    assert_int_equal(backoff_count(RULE, UINT16_MAX, 0), UINT16_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pauses_double_after_the_free_failures_up_to_the_longest),
        cmocka_unit_test(the_window_begins_when_the_pause_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
