/* Tests of jobs that run in a forked child with a snapshot of the parent's memory. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/process/forked_job.h"

static int shared_value; /* The parent changes this value after the fork. */
static size_t result_len;
static int result;
static unsigned n_done_calls;

static void write_shared_value(void *ud, int fd)
{
    (void)!write(fd, ud, sizeof shared_value);
}

static void write_endless_output(void *ud, int fd)
{
    while (write(fd, ud, sizeof shared_value) > 0) {
    }
}

static void on_job_done(void *ud, const void *bytes, size_t len)
{
    assert_ptr_equal(ud, &shared_value);
    n_done_calls++;
    result_len = len;
    if (len == sizeof result) {
        memcpy(&result, bytes, len);
    }
}

static void run_forked_job(void (*work)(void *ud, int fd), bool abandoned)
{
    const struct forked_job_ops ops = {.work = work, .done = on_job_done};
    struct forked_job *aside;
    uv_loop_t loop;

    n_done_calls = 0;
    shared_value = 7;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(forked_job_start(&aside, &loop, 4096, &ops, &shared_value), 0);
    shared_value = 8;
    if (abandoned) {
        forked_job_abandon(aside);
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0); /* uv_loop_close() fails if a handle of the job is left. */
}

static void test_child_sees_memory_as_of_the_fork(void **state)
{
    run_forked_job(write_shared_value, false);
    assert_true(n_done_calls == 1 && result_len == sizeof result && result == 7);
}

static void test_oversized_output_gives_empty_result(void **state)
{
    run_forked_job(write_endless_output, false);
    assert_true(n_done_calls == 1 && result_len == 0);
}

static void test_abandoned_job_does_not_run_its_completion_callback(void **state)
{
    run_forked_job(write_endless_output, true);
    assert_int_equal(n_done_calls, 0);
    forked_job_abandon(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_child_sees_memory_as_of_the_fork),
        cmocka_unit_test(test_oversized_output_gives_empty_result),
        cmocka_unit_test(test_abandoned_job_does_not_run_its_completion_callback),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
