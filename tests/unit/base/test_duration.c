/* Tests the parsing and formatting of durations in base/duration.c. */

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

static void test_durations_are_formatted_exactly_and_roughly(void **state)
{
    static const struct
    {
        uint64_t ms;
        enum duration_unit max_unit;
        const char *exactly;
        const char *roughly;
    } cases[] = {
        {0, DURATION_DAYS, "0s", "0s"},
        {1500, DURATION_DAYS, "1500ms", "1s"},
        {60000, DURATION_DAYS, "60s", "60s"},
        {119999, DURATION_DAYS, "119999ms", "119s"},
        {120000, DURATION_DAYS, "2m", "2m"},
        {120000, DURATION_SECONDS, "120s", "120s"},
        {3600000, DURATION_DAYS, "1h", "60m"},
        {7200000, DURATION_MINUTES, "120m", "120m"},
        {86400000, DURATION_DAYS, "1d", "24h"},
        {172800000, DURATION_DAYS, "2d", "2d"},
        {172800000, DURATION_HOURS, "48h", "48h"},
    };
    char text[DURATION_TEXT_SIZE];

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_string_equal(duration_format(cases[i].ms, cases[i].max_unit, text), cases[i].exactly);
        assert_string_equal(duration_format_roughly(cases[i].ms, cases[i].max_unit, text), cases[i].roughly);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_common_duration_notations_are_parsed),
        cmocka_unit_test(test_invalid_durations_are_rejected),
        cmocka_unit_test(test_durations_are_formatted_exactly_and_roughly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
