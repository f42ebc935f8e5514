/* io/process/worker: the jobs of several parts share one thread. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/process/worker.h"

static uv_loop_t loop;
static struct worker *worker;
static uv_sem_t lock;       /* as the kernel's: slow() waits for it */
static char worked[8], done[8]; /* the letters of the jobs, in their order */
static char a = 'a', b = 'b', c = 'c';

static void note(char *list, const char *letter)
{
    list[strlen(list)] = *letter;
}

static void quick(void *ud)
{
    note(worked, ud);
}

static void slow(void *ud)
{
    uv_sem_wait(&lock);
    quick(ud);
}

static void other(void *ud)
{
    quick(ud);
}

static void on_done(void *ud)
{
    note(done, ud);
}

static int open_all(void **state)
{
    memset(worked, 0, sizeof worked);
    memset(done, 0, sizeof done);
    assert_int_equal(uv_sem_init(&lock, 0), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(worker_start(&worker, &loop), 0);
    worker_run(worker, slow, on_done, &a);
    worker_run(worker, quick, on_done, &b);
    worker_run(worker, other, on_done, &c);
    return 0;
}

static int close_all(void **state)
{
    worker_stop(worker);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    uv_sem_destroy(&lock);
    return 0;
}

static void jobs_are_done_in_their_order(void **state)
{
    assert_false(worker_await(worker, 0));
    assert_true(worker_has(worker, slow) && worker_has(worker, other));
    uv_sem_post(&lock);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_false(worker_has(worker, slow) || worker_has(worker, other));
    worker_run(worker, quick, on_done, &a);
    assert_true(worker_await(worker, -1));
    assert_string_equal(worked, "abca");
    assert_string_equal(done, "abca");
}

/* Nobody waits for the job of another part then. */
static void a_job_that_waits_is_dropped(void **state)
{
    worker_forget(worker, &b);
    assert_false(worker_has(worker, quick));
    uv_sem_post(&lock);
    assert_true(worker_await(worker, -1));
    assert_string_equal(worked, "ac");
    assert_string_equal(done, "ac");
}

static void a_job_under_way_is_waited_for_and_not_reported(void **state)
{
    struct job more = {.work = other, .done = on_done, .ud = &a};

    worker_queue(worker, &more);
    uv_sem_post(&lock);
    worker_forget(worker, &a);
    assert_int_equal(worked[0], 'a');
    assert_true(worker_await(worker, -1));
    assert_string_equal(worked, "abc");
    assert_string_equal(done, "bc");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(jobs_are_done_in_their_order, open_all, close_all),
        cmocka_unit_test_setup_teardown(a_job_that_waits_is_dropped, open_all, close_all),
        cmocka_unit_test_setup_teardown(a_job_under_way_is_waited_for_and_not_reported, open_all, close_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
