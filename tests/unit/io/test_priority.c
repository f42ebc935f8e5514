/* The daemon comes before those who compute, its children do not. Each test in a child: a priority is not given back. */

#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/process/priority.h"
#include "skip.h"

static int nice_now(void)
{
    return getpriority(PRIO_PROCESS, 0);
}

/* The nice value that a child of this process sees. */
static int nice_of_child(void)
{
    int status;
    pid_t child = fork();
    if (child == 0) {
        _exit(nice_now() + 20);
    }
    waitpid(child, &status, 0);
    return WEXITSTATUS(status) - 20;
}

static void in_child(int (*test)(void))
{
    int status;
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        _exit(test());
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

static bool child_is_realtime(void)
{
    int status;
    pid_t child = fork();
    if (child == 0) {
        _exit(priority_is_realtime());
    }
    waitpid(child, &status, 0);
    return WEXITSTATUS(status) != 0;
}

static int raised(void)
{
    priority_raise();
    return nice_now() == PRIORITY_NICE && nice_of_child() == PRIORITY_NICE && priority_is_realtime() && child_is_realtime() ? 0 : 1;
}

static int kept(void)
{
    priority_raise();
    priority_keep();
    return nice_now() == PRIORITY_NICE && nice_of_child() == 0 && priority_is_realtime() && !child_is_realtime() ? 0 : 1;
}

static int64_t monotonic_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int64_t processor_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static long count_sleeps(void)
{
    struct rusage usage;
    getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_nvcsw;
}

/* Computes for `ms` of processor time, and returns how often the thread slept meanwhile. */
static long compute(int64_t ms)
{
    long before = count_sleeps();
    for (int64_t began = processor_ms(); processor_ms() - began < ms;) {
    }
    return count_sleeps() - before;
}

/* A thread that could not become a real-time thread again rests instead: seldom at first, often once it spins, and seldom again after it
 * has slept. With 100 ticks a second, the kernel lets a slice last for up to 20 ms. */
static int resting(void)
{
    const int64_t slice_max_ms = 25;

    (void)compute(PRIORITY_BUSY_MS * (PRIORITY_SPIN_RESTS + 1));
    if (compute(PRIORITY_BUSY_MS) < PRIORITY_BUSY_MS / slice_max_ms) {
        return 7;
    }
    usleep(1000);
    if (compute(PRIORITY_BUSY_MS / 2) > 2) {
        return 8;
    }
    return priority_is_realtime() ? 0 : 9;
}

/* It goes on with its nice value, has to wait, and is what it was when it rests again: as often as it happens, and though
 * the privileges have gone. */
static int busy(void)
{
    struct rlimit realtime;
    priority_raise();
    priority_keep();
    if (getrlimit(RLIMIT_RTPRIO, &realtime) < 0 || setuid(65534) < 0) {
        return 1;
    }
    if (realtime.rlim_cur == 0) {
        return resting();
    }
    for (int i = 0; i < 2; i++) {
        int64_t began = monotonic_ms();
        while (priority_is_realtime()) {
            if (monotonic_ms() - began > 100 * PRIORITY_BUSY_MS) {
                return 2;
            }
        }
        int64_t stopped = monotonic_ms();
        if (stopped - began < PRIORITY_BUSY_MS / 2 || nice_now() != PRIORITY_NICE || child_is_realtime()) {
            return 3;
        }
        while (!priority_is_realtime()) {
            priority_again();
            if (monotonic_ms() - stopped > 100 * PRIORITY_PAUSE_MS) {
                return 4;
            }
        }
        if (monotonic_ms() - stopped < PRIORITY_PAUSE_MS) {
            return 5;
        }
    }
    return 0;
}

static int above(void)
{
    if (setpriority(PRIO_PROCESS, 0, -20) < 0) {
        return 1;
    }
    priority_raise();
    return nice_now() == -20 ? 0 : 1;
}

static int refused(void)
{
    int before = nice_now();
    if (setuid(65534) < 0) {
        return 1;
    }
    priority_raise();
    priority_keep();
    return nice_now() == before ? 0 : 1;
}

static void test_raised(void **state)
{
    in_child(raised);
}

static void test_kept(void **state)
{
    in_child(kept);
}

static void test_busy(void **state)
{
    in_child(busy);
}

static void test_above(void **state)
{
    in_child(above);
}

static void test_refused(void **state)
{
    in_child(refused);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_raised),
        cmocka_unit_test(test_kept),
        cmocka_unit_test(test_busy),
        cmocka_unit_test(test_above),
        cmocka_unit_test(test_refused),
    };
    if (getuid() != 0) {
        print_message("skipped: needs root\n");
        return EXIT_SKIPPED;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
