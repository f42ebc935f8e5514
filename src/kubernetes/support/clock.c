/* The clocks. See clock.h. */

#include "kubernetes/support/clock.h"

#include <stdio.h>
#include <time.h>

static struct timespec read_clock(clockid_t clock)
{
    struct timespec now = {0};

    (void)clock_gettime(clock, &now); /* It cannot fail for these clocks. */
    return now;
}

uint64_t clock_now_ms(void)
{
    struct timespec now = read_clock(CLOCK_BOOTTIME);

    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

int64_t clock_wall_ms(void)
{
    struct timespec now = read_clock(CLOCK_REALTIME);

    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void clock_sleep_ms(unsigned ms)
{
    const struct timespec duration = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};

    (void)nanosleep(&duration, NULL); /* Callers sleep in loops. */
}

const char *clock_format_timestamp(char ret[CLOCK_TIMESTAMP_SIZE])
{
    struct timespec now = read_clock(CLOCK_REALTIME);
    struct tm parts = {0};

    gmtime_r(&now.tv_sec, &parts);
    size_t len = strftime(ret, CLOCK_TIMESTAMP_SIZE, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(ret + len, CLOCK_TIMESTAMP_SIZE - len, ".%06ldZ", now.tv_nsec / 1000);
    return ret;
}
