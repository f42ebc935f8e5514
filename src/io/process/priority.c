#include "io/process/priority.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdint.h>
#include <sys/resource.h>
#include <time.h>

#include "base/clock.h"

#define REALTIME_PRIORITY 1

static _Thread_local volatile int64_t stopped_ms; /* 0 = it did not have to */
static bool was_raised;
static bool returns; /* once ordinary, it can be a real-time process again */

/* Another policy, and whether children have it stays as it is. */
static int set_policy(int policy, int priority)
{
    struct sched_param param = {.sched_priority = priority};
    int now = sched_getscheduler(0);
    if (now < 0) {
        return -1;
    }
    return sched_setscheduler(0, policy | (now & SCHED_RESET_ON_FORK), &param);
}

/* The kernel raises the soft limit with each signal. */
static bool limit_time(rlim_t ms)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_RTTIME, &limit) < 0 || limit.rlim_max <= 2 * PRIORITY_BUSY_MS * 1000) {
        return false; /* at the hard limit the kernel kills */
    }
    limit.rlim_cur = ms * 1000;
    return setrlimit(RLIMIT_RTTIME, &limit) == 0;
}

static long count_sleeps(void)
{
    struct rusage usage = {0};
    (void)getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_nvcsw;
}

/* Rests in place of leaving the real-time priority. A spinning thread gets about half of a processor, in slices that are short
 * enough for its heartbeats. The limit applies to all threads, so it is lowered only while one of them spins. */
static void rest_instead(void)
{
    static _Thread_local long n_sleeps_after_rest = -1;
    static _Thread_local int n_rests_in_a_row;
    const struct timespec rest = {.tv_nsec = PRIORITY_REST_MS * 1000000};

    if (count_sleeps() != n_sleeps_after_rest) {
        n_rests_in_a_row = 0;
    }
    if (n_rests_in_a_row < PRIORITY_SPIN_RESTS) {
        n_rests_in_a_row++;
    }
    (void)nanosleep(&rest, NULL);
    (void)limit_time(n_rests_in_a_row == PRIORITY_SPIN_RESTS ? PRIORITY_SLICE_MS : PRIORITY_BUSY_MS);
    n_sleeps_after_rest = count_sleeps();
}

/* The kernel sends it to the thread that is meant. The nice value has been there all the while. */
static void on_busy(int signal)
{
    int error = errno;
    (void)signal;
    if (returns) {
        stopped_ms = (int64_t)clock_ms();
        (void)set_policy(SCHED_OTHER, 0);
    } else {
        rest_instead();
    }
    errno = error;
}

/* Raising the limit takes CAP_SYS_RESOURCE, which root in a container does not have. */
static bool allow_again(void)
{
    struct rlimit limit = {.rlim_cur = REALTIME_PRIORITY, .rlim_max = REALTIME_PRIORITY};
    (void)setrlimit(RLIMIT_RTPRIO, &limit);
    return getrlimit(RLIMIT_RTPRIO, &limit) == 0 && limit.rlim_cur >= REALTIME_PRIORITY;
}

void priority_raise(void)
{
    errno = 0;
    int now = getpriority(PRIO_PROCESS, 0);
    if (errno == 0 && now > PRIORITY_NICE) {
        (void)setpriority(PRIO_PROCESS, 0, PRIORITY_NICE);
    }
    struct sigaction busy = {.sa_handler = on_busy, .sa_flags = SA_RESTART};
    if (sigaction(SIGXCPU, &busy, NULL) == 0 && limit_time(PRIORITY_BUSY_MS)) {
        returns = allow_again();
        (void)set_policy(SCHED_RR, REALTIME_PRIORITY);
    }
    was_raised = priority_is_realtime();
}

bool priority_was_raised(void)
{
    return was_raised;
}

void priority_again(void)
{
    if (stopped_ms && (int64_t)clock_ms() - stopped_ms >= PRIORITY_PAUSE_MS && limit_time(PRIORITY_BUSY_MS)) {
        stopped_ms = 0;
        (void)set_policy(SCHED_RR, REALTIME_PRIORITY);
    }
}

static _Thread_local bool lowered;

void priority_lower(void)
{
    lowered = false;
    if (returns && priority_is_realtime()) {
        lowered = set_policy(SCHED_OTHER, 0) == 0;
    }
}

void priority_restore(void)
{
    if (lowered) {
        lowered = false;
        (void)set_policy(SCHED_RR, REALTIME_PRIORITY);
    }
}

bool priority_is_realtime(void)
{
    return (sched_getscheduler(0) & ~SCHED_RESET_ON_FORK) == SCHED_RR;
}

void priority_keep(void)
{
    struct sched_param param;
    int policy = sched_getscheduler(0);
    if (policy >= 0 && sched_getparam(0, &param) == 0) {
        (void)sched_setscheduler(0, policy | SCHED_RESET_ON_FORK, &param); /* it takes nothing but the flag */
    }
}

void priority_leave(void)
{
    struct sched_param param = {.sched_priority = 0};
    (void)sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &param);
}

void priority_breathe(void)
{
    static _Thread_local int64_t rested_ms;
    if ((int64_t)clock_ms() - rested_ms > PRIORITY_TURN_MS) {
        struct timespec rest = {.tv_nsec = PRIORITY_TURN_MS * 1000000};
        (void)nanosleep(&rest, NULL);
        rested_ms = (int64_t)clock_ms();
    }
}
