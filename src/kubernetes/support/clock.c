/* Sleeps, and formats the time. See clock.h. */

#include "kubernetes/support/clock.h"

#include <stdio.h>
#include <time.h>

void clock_sleep_ms(unsigned ms)
{
    const struct timespec duration = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};

    (void)nanosleep(&duration, NULL); /* Callers sleep in loops. */
}

const char *clock_format_timestamp(char ret[CLOCK_TIMESTAMP_SIZE])
{
    struct timespec now = {0};
    struct tm parts = {0};

    (void)clock_gettime(CLOCK_REALTIME, &now); /* It cannot fail for this clock. */
    gmtime_r(&now.tv_sec, &parts);
    size_t len = strftime(ret, CLOCK_TIMESTAMP_SIZE, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(ret + len, CLOCK_TIMESTAMP_SIZE - len, ".%06ldZ", now.tv_nsec / 1000);
    return ret;
}
