/* Tests which verdict follows from a series of trials of the gateway, and when the trials are full ones. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/pair/gateway_verdict.h"

#define FULL GATEWAY_FULL_TRIAL_ROUNDS
#define SHORT GATEWAY_SHORT_TRIAL_ROUNDS
#define PASSES GATEWAY_FAULT_NONE
#define SILENT GATEWAY_FAULT_SILENT
#define LIMITED GATEWAY_FAULT_RATE_LIMIT
#define ISOLATED GATEWAY_FAULT_PEER_SILENT

struct trial_row
{
    unsigned n_rounds; /* that the trial is expected to have */
    enum gateway_fault fault;
    enum gateway_fault verdict; /* afterwards */
};

/* Runs the trials after a first one that has passed. */
static void run_trials(const struct trial_row *rows, size_t n_rows)
{
    struct gateway_verdict verdict = {0};
    uint64_t now_ms =
        gateway_verdict_add_trial(&verdict, &(struct gateway_replies){.n_rounds = FULL}, PASSES, 0);

    FOR_FIRST(row, rows, n_rows) {
        assert_int_equal(gateway_verdict_plan_rounds(&verdict, now_ms), row->n_rounds);
        now_ms += gateway_verdict_add_trial(&verdict, &(struct gateway_replies){.n_rounds = row->n_rounds},
                                            row->fault, now_ms);
        assert_int_equal(verdict.fault, row->verdict);
    }
}

static void test_one_failed_trial_changes_nothing(void **state)
{
    static const struct trial_row ROWS[] = {
        {SHORT, ISOLATED, PASSES}, {FULL, PASSES, PASSES}, {SHORT, PASSES, PASSES}};

    run_trials(ROWS, LENGTH(ROWS));
}

static void test_rebooted_gateway_passes_with_a_short_trial(void **state)
{
    static const struct trial_row ROWS[] = {
        {SHORT, SILENT, PASSES}, {FULL, SILENT, SILENT}, {SHORT, SILENT, SILENT}, {SHORT, PASSES, PASSES}};

    run_trials(ROWS, LENGTH(ROWS));
}

static void test_return_during_a_trial_is_no_rate_limit(void **state)
{
    static const struct trial_row ROWS[] = {
        {SHORT, SILENT, PASSES}, {FULL, LIMITED, PASSES}, {FULL, PASSES, PASSES}};

    run_trials(ROWS, LENGTH(ROWS));
}

static void test_only_a_full_trial_ends_a_rate_limit(void **state)
{
    static const struct trial_row ROWS[] = {{SHORT, LIMITED, PASSES},
                                            {FULL, LIMITED, LIMITED},
                                            {SHORT, PASSES, LIMITED},
                                            {SHORT, PASSES, LIMITED},
                                            {FULL, PASSES, PASSES}};

    run_trials(ROWS, LENGTH(ROWS));
}

static void test_changing_faults_fail_in_the_end(void **state)
{
    static const struct trial_row ROWS[] = {
        {SHORT, SILENT, PASSES}, {FULL, LIMITED, PASSES}, {FULL, SILENT, PASSES}, {FULL, LIMITED, LIMITED}};

    run_trials(ROWS, LENGTH(ROWS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_failed_trial_changes_nothing),
        cmocka_unit_test(test_rebooted_gateway_passes_with_a_short_trial),
        cmocka_unit_test(test_return_during_a_trial_is_no_rate_limit),
        cmocka_unit_test(test_only_a_full_trial_ends_a_rate_limit),
        cmocka_unit_test(test_changing_faults_fail_in_the_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
