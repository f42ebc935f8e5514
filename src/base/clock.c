/* Reads the kernel's clocks. */

#include "base/clock.h"

#define NS_PER_MS 1000000

uint64_t clock_ns(clockid_t id)
{
    struct timespec now = {0};

    (void)clock_gettime(id, &now); /* It fails only for a clock that the kernel lacks. */
    return (uint64_t)now.tv_sec * 1000 * NS_PER_MS + (uint64_t)now.tv_nsec;
}

uint64_t clock_ms(void)
{
    return clock_ns(CLOCK_MONOTONIC) / NS_PER_MS;
}

uint64_t clock_boot_ms(void)
{
    return clock_ns(CLOCK_BOOTTIME) / NS_PER_MS;
}

int64_t clock_wall_ms(void)
{
    return (int64_t)(clock_ns(CLOCK_REALTIME) / NS_PER_MS);
}
