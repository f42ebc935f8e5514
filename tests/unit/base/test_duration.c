/* Tests the parser of durations in base/duration.c. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/duration.h"

static void test_common_duration_notations_are_parsed(void **state)
{
    static const struct
    {
        const char *text;
        uint64_t ms;
    } cases[] = {
        {"1.5s", 1500},
        {"2 min", 120000},
        {"1h30m", 5400000},
        {"500 msec", 500},
        {" 1 h 30 min ", 5400000},
        {"0.29s", 290},
        {"1S", 1000},
        {"3 days", 259200000},
        {"0s", 0},
        {"0.001s", 1},
        {"36500d", UINT64_C(3153600000000)},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t ms = 77;
        assert_true(duration_parse_ms(cases[i].text, &ms));
        assert_int_equal(ms, cases[i].ms);
    }
}

static void test_invalid_durations_are_rejected(void **state)
{
    static const char *const invalid[] = {"",
                                          " ",
                                          "10",
                                          "1.s",
                                          ".5s",
                                          "0.5ms",
                                          "1,5s",
                                          "5M",
                                          "1h30",
                                          "s",
                                          "-1s",
                                          "1 fortnight",
                                          "1s!",
                                          "36501d",
                                          "1000000000s",
                                          "999999999d999999999d",
                                          "1.0000000001s",
                                          "1.5.5s",
                                          "1e3s",
                                          "1 s s"};

    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        uint64_t ms = 77;
        assert_false(duration_parse_ms(invalid[i], &ms));
        assert_int_equal(ms, 77);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_common_duration_notations_are_parsed),
        cmocka_unit_test(test_invalid_durations_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
