#ifndef VIPD_KUBERNETES_SUPPORT_CLOCK_H
#define VIPD_KUBERNETES_SUPPORT_CLOCK_H

/* Adds to base/clock.h what only the supervisor and the controller need. */

#include "base/clock.h"

/* Sleeps for that long, or until a signal arrives. */
void clock_sleep_ms(unsigned ms);

/* Writes the time of day as in RFC 3339, with microseconds. Returns `ret`. */
#define CLOCK_TIMESTAMP_SIZE 40
const char *clock_format_timestamp(char ret[CLOCK_TIMESTAMP_SIZE]);

#endif
