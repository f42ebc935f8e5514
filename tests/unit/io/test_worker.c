/* Tests of io/process/worker: several jobs share one thread. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "io/process/worker.h"

#define TRACE_SIZE 8

/*
 * A job that appends its letter to work_trace when it runs, and to done_trace when its completion callback
 * runs.
 */
struct letter_job
{
    struct job job;
    char letter;
    bool waits_for_lock;
};

static uv_loop_t loop;
static struct worker *worker;
static uv_sem_t lock; /* This semaphore simulates a kernel lock that blocks a job. */
static char work_trace[TRACE_SIZE];
static char done_trace[TRACE_SIZE];
static struct letter_job job_a, job_b, job_c;

static void record_job_execution(void *data)
{
    const struct letter_job *job = data;

    if (job->waits_for_lock) {
        uv_sem_wait(&lock);
    }
    work_trace[strlen(work_trace)] = job->letter;
}

static void record_job_completion(void *ud)
{
    const struct letter_job *job = ud;

    done_trace[strlen(done_trace)] = job->letter;
}

static void queue_job_labelled_with_letter(struct letter_job *job, char letter, bool waits_for_lock)
{
    *job = (struct letter_job){
        .job = {.work = record_job_execution, .data = job, .done = record_job_completion, .ud = job},
        .letter = letter,
        .waits_for_lock = waits_for_lock};
    worker_queue(worker, &job->job);
}

/* Queues three jobs, of which the first blocks until the test posts `lock`. */
static int start_blocked_worker(void **state)
{
    memset(work_trace, 0, sizeof work_trace);
    memset(done_trace, 0, sizeof done_trace);
    assert_int_equal(uv_sem_init(&lock, 0), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(worker_start(&worker, &loop), 0);
    queue_job_labelled_with_letter(&job_a, 'a', true);
    queue_job_labelled_with_letter(&job_b, 'b', false);
    queue_job_labelled_with_letter(&job_c, 'c', false);
    return 0;
}

static int stop_worker(void **state)
{
    worker_stop(worker);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    uv_sem_destroy(&lock);
    return 0;
}

static void test_jobs_run_in_the_order_of_queueing(void **state)
{
    assert_false(worker_await(worker, 0));
    assert_true(job_is_pending(&job_a.job) && job_is_pending(&job_c.job));
    uv_sem_post(&lock);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_false(job_is_pending(&job_a.job) || job_is_pending(&job_c.job));

    worker_queue(worker, &job_b.job);
    assert_true(worker_await(worker, -1));
    assert_string_equal(work_trace, "abcb");
    assert_string_equal(done_trace, "abcb");
}

static void test_cancelling_a_queued_job_does_not_wait(void **state)
{
    worker_cancel(worker, &job_b.job);
    assert_false(job_is_pending(&job_b.job));
    uv_sem_post(&lock);
    assert_true(worker_await(worker, -1));
    assert_string_equal(work_trace, "ac");
    assert_string_equal(done_trace, "ac");
}

static void test_cancelling_a_running_job_waits_and_skips_its_callback(void **state)
{
    uv_sem_post(&lock);
    worker_cancel(worker, &job_a.job);
    assert_int_equal(work_trace[0], 'a');
    assert_true(worker_await(worker, -1));
    assert_string_equal(work_trace, "abc");
    assert_string_equal(done_trace, "bc");
}

static void test_cancelled_job_can_be_queued_again(void **state)
{
    uv_sem_post(&lock);
    worker_cancel(worker, &job_a.job);
    uv_sem_post(&lock);
    worker_queue(worker, &job_a.job);
    assert_true(worker_await(worker, -1));
    assert_string_equal(done_trace, "bca");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_jobs_run_in_the_order_of_queueing, start_blocked_worker,
                                        stop_worker),
        cmocka_unit_test_setup_teardown(test_cancelling_a_queued_job_does_not_wait, start_blocked_worker,
                                        stop_worker),
        cmocka_unit_test_setup_teardown(test_cancelling_a_running_job_waits_and_skips_its_callback,
                                        start_blocked_worker, stop_worker),
        cmocka_unit_test_setup_teardown(test_cancelled_job_can_be_queued_again, start_blocked_worker,
                                        stop_worker),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
