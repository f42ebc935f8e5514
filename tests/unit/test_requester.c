/* io/net/requester: a request that takes long does not keep the loop. */

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/net/requester.h"

static uv_loop_t loop;
static struct requester *requester;
static uv_sem_t lock; /* as the kernel's: the request waits for it */
static int late, freed;

static int ask(void *arg)
{
    int *value = arg;
    *value += 1;
    return *value;
}

static int wait_for_lock(void *arg)
{
    uv_sem_wait(&lock);
    return ask(arg);
}

static void on_late(void *ud, void *job, int result)
{
    assert_int_equal(result, 8);
    assert_ptr_equal(ud, &late);
    assert_int_equal(*(int *)job, 8);
    assert_int_equal(freed, 0);
    late++;
}

static void on_freed(void *ud, uint64_t ms)
{
    assert_ptr_equal(ud, &loop);
    freed++;
}

static int open_all(void **state)
{
    late = freed = 0;
    assert_int_equal(uv_sem_init(&lock, 0), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(requester_open(&requester, &loop, on_freed, &loop), 0);
    return 0;
}

static int close_all(void **state)
{
    requester_close(requester);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    uv_sem_destroy(&lock);
    return 0;
}

static void one_that_is_answered(void **state)
{
    int value = 7;
    requester_set_patience(requester, 60000);
    assert_int_equal(requester_ask(requester, ask, &value, sizeof value), 8);
    assert_int_equal(value, 8);
    assert_false(requester_is_late(requester));
    assert_int_equal(requester_ask(NULL, ask, &value, sizeof value), 9); /* by the caller */
    assert_int_equal(freed, 0);
}

static void one_that_is_late(void **state)
{
    int value = 7, other = 1;
    requester_set_patience(requester, 1);
    assert_int_equal(requester_ask(requester, wait_for_lock, &value, sizeof value), REQUESTER_LATE);
    requester_follow(requester, on_late, &late);
    assert_true(requester_is_late(requester));
    assert_int_equal(requester_ask(requester, ask, &other, sizeof other), REQUESTER_BUSY);
    assert_int_equal(other, 1);
    uv_sem_post(&lock);
    while (freed == 0) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(late, 1);
    assert_false(requester_is_late(requester));
    requester_set_patience(requester, -1);
    assert_int_equal(requester_ask(requester, ask, &other, sizeof other), 2);
}

static void the_end_waits_for_it(void **state)
{
    int value = 7;
    requester_set_patience(requester, 1);
    assert_int_equal(requester_ask(requester, wait_for_lock, &value, sizeof value), REQUESTER_LATE);
    requester_follow(requester, on_late, &late);
    uv_sem_post(&lock);
    requester_settle(requester);
    assert_int_equal(late, 1);
    assert_int_equal(freed, 1);
}

static void its_copy_is_its_own(void **state)
{
    int value = 7;
    requester_set_patience(requester, 1);
    assert_int_equal(requester_ask(requester, wait_for_lock, &value, sizeof value), REQUESTER_LATE);
    uv_sem_post(&lock);
    requester_settle(requester);
    assert_int_equal(value, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_that_is_answered, open_all, close_all),
        cmocka_unit_test_setup_teardown(one_that_is_late, open_all, close_all),
        cmocka_unit_test_setup_teardown(the_end_waits_for_it, open_all, close_all),
        cmocka_unit_test_setup_teardown(its_copy_is_its_own, open_all, close_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
