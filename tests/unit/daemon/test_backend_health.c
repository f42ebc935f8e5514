/*
 * Tests daemon/services/backend_health: how the results of health checks determine whether a backend is up
 * or down.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "daemon/services/backend_health.h"

#define N_PORTS 3
#define INTERVAL_MS 1000
#define ICMP_RATELIMIT_MS 1000
#define WEEK_MS (7ULL * 24 * 3600 * 1000)

static const struct check_spec CHECK = {.kind = CHECK_PORT, .fall = 3, .rise = 2};

/*
 * Records the result of one health check of the backend at `port`, which is one of several UDP ports of the
 * same host.
 */
static void add_udp_health_check_result(struct backend_health ports[N_PORTS], int port, bool is_refused)
{
    struct backend_result result = {.outcome = is_refused ? CHECK_FAILED : CHECK_PASSED,
                                    .detail = is_refused ? "connection refused" : "",
                                    .now_ms = 1,
                                    .passes_by_silence = true};

    for (int other = 0; other < N_PORTS; other++) {
        if (other != port && backend_health_was_refused(&ports[other])) {
            result.n_other_refused_ports++;
        }
    }
    (void)backend_health_add_result(&ports[port], &CHECK, &result);
}

/*
 * A UDP check passes if it gets no ICMP error. The host sends only one such error per second, so most checks
 * of its dead ports get no response.
 */
static void test_dead_udp_ports_of_one_host_stay_failed(void **state)
{
    struct backend_health ports[N_PORTS] = {0};

    for (int port = 0; port < N_PORTS; port++) {
        for (int run = 0; run < CHECK.fall; run++) {
            add_udp_health_check_result(ports, port, true);
        }
        assert_int_equal(ports[port].damping.verdict, DAMPING_FAILS);
    }
    /* Ports 1 and 2 take turns at getting the ICMP error. */
    for (int round = 0; round < 25; round++) {
        for (int port = 0; port < N_PORTS; port++) {
            add_udp_health_check_result(ports, port, port == 1 + round % 2);
            assert_int_equal(ports[port].damping.verdict, DAMPING_FAILS);
        }
    }
    /* All servers listen again. */
    for (int round = 0; round < 30; round++) {
        for (int port = 0; port < N_PORTS; port++) {
            add_udp_health_check_result(ports, port, false);
        }
    }
    for (int port = 0; port < N_PORTS; port++) {
        assert_int_equal(ports[port].damping.verdict, DAMPING_PASSES);
    }
}

/* The host limits its ICMP errors as Linux does, and the checks run at their real intervals. */
static void test_dead_udp_ports_stay_failed_for_a_week(void **state)
{
    struct backend_health ports[N_PORTS] = {0};
    uint64_t due_ms[N_PORTS] = {0};
    uint64_t next_error_ms = 0;
    unsigned seed = 1;

    for (int port = 0; port < N_PORTS; port++) {
        ports[port].damping.verdict = DAMPING_FAILS;
    }
    while (next_error_ms < WEEK_MS) {
        int port = 0;
        for (int other = 1; other < N_PORTS; other++) {
            if (due_ms[other] < due_ms[port]) {
                port = other;
            }
        }
        bool is_refused = due_ms[port] >= next_error_ms;
        if (is_refused) {
            next_error_ms += ICMP_RATELIMIT_MS;
        }
        add_udp_health_check_result(ports, port, is_refused);
        assert_int_equal(ports[port].damping.verdict, DAMPING_FAILS);
        due_ms[port] += backend_health_add_jitter(INTERVAL_MS, (uint64_t)rand_r(&seed));
    }
}

static void test_new_backend_is_up_after_one_passed_check(void **state)
{
    struct backend_health health = {0};

    assert_true(backend_health_add_result(&health, &CHECK,
                                          &(struct backend_result){.outcome = CHECK_PASSED, .detail = ""}));
    assert_int_equal(health.damping.verdict, DAMPING_PASSES);
}

static void test_check_that_is_not_run_keeps_the_verdict(void **state)
{
    const struct backend_result not_run = {.outcome = CHECK_NOT_RUN, .detail = ""};
    struct backend_health health = {.damping.verdict = DAMPING_PASSES};

    for (int run = 0; run < 2 * CHECK.fall; run++) {
        assert_false(backend_health_add_result(&health, &CHECK, &not_run));
    }
    assert_int_equal(health.counters.failures, 0);
}

/* Returns the verdict after the third quick failure and recovery. */
static enum damping_verdict flap(const struct check_spec *check, bool is_last_resort)
{
    struct backend_health health = {.damping.verdict = DAMPING_PASSES};
    struct backend_result result = {.detail = ""};

    for (int round = 0; round <= DAMPING_FREE; round++) {
        for (int run = 0; run < check->fall + check->rise; run++) {
            result.outcome = run < check->fall ? CHECK_FAILED : CHECK_PASSED;
            result.now_ms += INTERVAL_MS;
            result.is_last_resort = is_last_resort && health.damping.verdict == DAMPING_FAILS;
            (void)backend_health_add_result(&health, check, &result);
        }
    }
    return health.damping.verdict;
}

static void test_last_resort_has_no_hold_down_unless_it_has_a_role(void **state)
{
    struct check_spec role = CHECK;

    role.role = true;
    assert_int_equal(flap(&CHECK, false), DAMPING_FAILS);
    assert_int_equal(flap(&CHECK, true), DAMPING_PASSES);
    assert_int_equal(flap(&role, true), DAMPING_FAILS);
}

static void test_a_refuted_check_fails_no_backend_until_its_clients_stop(void **state)
{
    struct backend_health health = {};
    struct backend_result result = {.outcome = CHECK_PASSED, .detail = "", .now_ms = 1};

    assert_true(backend_health_add_result(&health, &CHECK, &result));
    result.outcome = CHECK_FAILED;
    result.is_refuted = true;
    for (int run = 0; run < 2 * CHECK.fall; run++) {
        assert_false(backend_health_add_result(&health, &CHECK, &result));
    }
    assert_true(health.n_refuted_runs >= REFUTED_RUNS_MIN);

    result.is_refuted = false;
    for (int run = 1; run <= CHECK.fall; run++) {
        assert_int_equal(backend_health_add_result(&health, &CHECK, &result), run == CHECK.fall);
    }
    assert_int_equal(health.damping.verdict, DAMPING_FAILS);
    assert_int_equal(health.n_refuted_runs, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_refuted_check_fails_no_backend_until_its_clients_stop),
        cmocka_unit_test(test_dead_udp_ports_of_one_host_stay_failed),
        cmocka_unit_test(test_dead_udp_ports_stay_failed_for_a_week),
        cmocka_unit_test(test_check_that_is_not_run_keeps_the_verdict),
        cmocka_unit_test(test_last_resort_has_no_hold_down_unless_it_has_a_role),
        cmocka_unit_test(test_new_backend_is_up_after_one_passed_check),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
