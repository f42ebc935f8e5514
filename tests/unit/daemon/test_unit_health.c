/* Tests how the runs of owner checks decide the health of units (daemon/programs/unit_health.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/programs/unit_health.h"

static const struct check_spec SPEC = {.every_ms = 1000, .fall = 3, .rise = 2};

/* Records a success for each '+' of `runs`, and a failure for each '-'. */
static enum unit_verdict record_runs(struct unit_health *health, int check, const char *runs, uint64_t now_ms)
{
    for (const char *run = runs; *run != '\0'; run++) {
        unit_health_record_run(health, check, &SPEC, *run == '+', now_ms);
    }
    return unit_health_get_verdict(health);
}

static void test_only_consecutive_runs_count_and_all_checks_must_pass(void **state)
{
    struct unit_health health = {.checks = 3};

    assert_int_equal(record_runs(&health, 0, "++", 0), UNIT_VERDICT_STARTING);
    assert_int_equal(record_runs(&health, 1, "+-+", 0), UNIT_VERDICT_STARTING);
    assert_int_equal(record_runs(&health, 1, "+--+--", 0), UNIT_VERDICT_HEALTHY);
    assert_int_equal(record_runs(&health, 1, "-", 0), UNIT_VERDICT_BROKEN);
    assert_int_equal(record_runs(&health, 1, "++", 0), UNIT_VERDICT_BROKEN);
}

static void test_slow_application_fails_and_recovers(void **state)
{
    struct unit_health health = {.checks = 1, .since_ms = 1};

    assert_int_equal(record_runs(&health, 0, "-----", UNIT_HEALTH_START_MS), UNIT_VERDICT_STARTING);
    assert_int_equal(record_runs(&health, 0, "-+", UNIT_HEALTH_START_MS + 1), UNIT_VERDICT_NEVER_PASSED);
    assert_int_equal(record_runs(&health, 0, "+", UNIT_HEALTH_START_MS + 2), UNIT_VERDICT_HEALTHY);
}

static void test_long_interval_extends_the_start_and_a_failure_is_reported_once(void **state)
{
    const struct check_spec spec = {.every_ms = 20000, .fall = 3, .rise = 2};
    struct unit_health health = {.checks = 1};

    assert_false(unit_health_record_run(&health, 0, &spec, false, 59999));
    assert_true(unit_health_record_run(&health, 0, &spec, false, 60000));
    assert_false(unit_health_record_run(&health, 0, &spec, false, 60001));
}

static void test_application_that_never_passes_is_restarted(void **state)
{
    struct unit_health health = {.checks = 1};

    assert_int_equal(record_runs(&health, 0, "-", 39999), UNIT_VERDICT_NEVER_PASSED);
    assert_int_equal(record_runs(&health, 0, "-", 40000), UNIT_VERDICT_BROKEN);

    health = (struct unit_health){.checks = 1, .n_failed_starts = 2};
    assert_int_equal(record_runs(&health, 0, "-", 129999), UNIT_VERDICT_NEVER_PASSED);
    assert_int_equal(record_runs(&health, 0, "-", 130000), UNIT_VERDICT_BROKEN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_consecutive_runs_count_and_all_checks_must_pass),
        cmocka_unit_test(test_slow_application_fails_and_recovers),
        cmocka_unit_test(test_long_interval_extends_the_start_and_a_failure_is_reported_once),
        cmocka_unit_test(test_application_that_never_passes_is_restarted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
