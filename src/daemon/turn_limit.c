/* Estimates how long a release build would have needed for a turn. See turn_limit.h. */

#include "daemon/turn_limit.h"

#include <stdint.h>
#include <sys/resource.h>

#define TURN_MAX_US 400000 /* A lease of half a second bridges such a stall. */
/* Sanitizers and the lack of optimisation slow vipd's own code by this factor, but not the kernel. */
#define DEBUG_SLOWDOWN 20

static int64_t to_microseconds(struct timeval time)
{
    return (int64_t)time.tv_sec * 1000000 + time.tv_usec;
}

bool turn_limit_end_turn(void)
{
    static _Thread_local int64_t total_us;
    int64_t previous_us = total_us;
    struct rusage usage = {0};

    (void)getrusage(RUSAGE_THREAD, &usage); /* It cannot fail with these arguments. */
    total_us = to_microseconds(usage.ru_stime) + to_microseconds(usage.ru_utime) / DEBUG_SLOWDOWN;
    return total_us - previous_us <= TURN_MAX_US;
}
