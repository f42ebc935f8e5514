/*
 * Tests the requester, which runs kernel requests on a separate thread. A slow request must not block the
 * event loop.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/net/requester.h"

static uv_loop_t loop;
static struct requester *requester;
static uv_sem_t rtnl_lock; /* The semaphore simulates the kernel's rtnl lock. */
static int n_late_results;
static int n_idle_calls;

static int increment_argument(void *arg)
{
    int *value = arg;
    *value += 1;
    return *value;
}

static int wait_for_lock_and_increment_argument(void *arg)
{
    uv_sem_wait(&rtnl_lock);
    return increment_argument(arg);
}

static void on_result_after_timeout(void *ud, void *arg, int result)
{
    assert_int_equal(result, 8);
    assert_ptr_equal(ud, &n_late_results);
    assert_int_equal(*(int *)arg, 8);
    assert_int_equal(n_idle_calls, 0);
    n_late_results++;
}

static void on_requester_idle(void *ud, uint64_t ms)
{
    assert_ptr_equal(ud, &loop);
    n_idle_calls++;
}

static int open_loop_and_requester(void **state)
{
    n_late_results = 0;
    n_idle_calls = 0;
    assert_int_equal(uv_sem_init(&rtnl_lock, 0), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(requester_open(&requester, &loop, on_requester_idle, &loop), 0);
    return 0;
}

static int close_requester_and_loop(void **state)
{
    requester_close(requester);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    uv_sem_destroy(&rtnl_lock);
    return 0;
}

static void test_request_within_timeout_returns_result_and_updated_argument(void **state)
{
    int value = 7;
    requester_set_timeout(requester, 60000);
    assert_int_equal(requester_run_request(requester, increment_argument, &value, sizeof value), 8);
    assert_int_equal(value, 8);
    assert_false(requester_has_overdue_request(requester));

    /* Without a requester, the request runs in the calling thread. */
    assert_int_equal(requester_run_request(NULL, increment_argument, &value, sizeof value), 9);
    assert_int_equal(n_idle_calls, 0);
}

static void test_timed_out_request_blocks_others_until_it_completes(void **state)
{
    int value = 7;
    int other = 1;

    requester_set_timeout(requester, 1);
    assert_int_equal(
        requester_run_request(requester, wait_for_lock_and_increment_argument, &value, sizeof value),
        REQUESTER_LATE);
    requester_set_late_callback(requester, on_result_after_timeout, &n_late_results);
    assert_true(requester_has_overdue_request(requester));
    assert_int_equal(requester_run_request(requester, increment_argument, &other, sizeof other),
                     REQUESTER_BUSY);
    assert_int_equal(other, 1);
    uv_sem_post(&rtnl_lock);
    while (n_idle_calls == 0) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(n_late_results, 1);
    assert_false(requester_has_overdue_request(requester));
    requester_set_timeout(requester, -1);
    assert_int_equal(requester_run_request(requester, increment_argument, &other, sizeof other), 2);
}

static void test_waiting_for_idle_completes_a_timed_out_request(void **state)
{
    int value = 7;
    requester_set_timeout(requester, 1);
    assert_int_equal(
        requester_run_request(requester, wait_for_lock_and_increment_argument, &value, sizeof value),
        REQUESTER_LATE);
    requester_set_late_callback(requester, on_result_after_timeout, &n_late_results);
    uv_sem_post(&rtnl_lock);
    requester_wait_until_idle(requester);
    assert_int_equal(n_late_results, 1);
    assert_int_equal(n_idle_calls, 1);
}

static void test_timed_out_request_leaves_callers_argument_unchanged(void **state)
{
    int value = 7;
    requester_set_timeout(requester, 1);
    assert_int_equal(
        requester_run_request(requester, wait_for_lock_and_increment_argument, &value, sizeof value),
        REQUESTER_LATE);
    uv_sem_post(&rtnl_lock);
    requester_wait_until_idle(requester);
    assert_int_equal(value, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_request_within_timeout_returns_result_and_updated_argument,
                                        open_loop_and_requester, close_requester_and_loop),
        cmocka_unit_test_setup_teardown(test_timed_out_request_blocks_others_until_it_completes,
                                        open_loop_and_requester, close_requester_and_loop),
        cmocka_unit_test_setup_teardown(test_waiting_for_idle_completes_a_timed_out_request,
                                        open_loop_and_requester, close_requester_and_loop),
        cmocka_unit_test_setup_teardown(test_timed_out_request_leaves_callers_argument_unchanged,
                                        open_loop_and_requester, close_requester_and_loop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
