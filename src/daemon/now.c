/* The clocks and the dice of the daemon. */

#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

#include "daemon/daemon.h"

static time_ns clock_of(clockid_t id)
{
    struct timespec ts;
    clock_gettime(id, &ts);
    return (uint64_t)ts.tv_sec * 1000000000ull + (uint64_t)ts.tv_nsec;
}

time_ns daemon_now(void)
{
    return clock_of(CLOCK_BOOTTIME);
}

uint64_t daemon_now_ms(void)
{
    return daemon_now() / MS;
}

time_ns daemon_worked(void)
{
    return clock_of(CLOCK_THREAD_CPUTIME_ID);
}

int64_t daemon_wall_ms(void)
{
    return (int64_t)(clock_of(CLOCK_REALTIME) / 1000000);
}

uint64_t daemon_random(void)
{
    uint64_t value = 0;
    while (!value) {
        if (getrandom(&value, sizeof value, 0) != sizeof value) {
            abort();
        }
    }
    return value;
}
