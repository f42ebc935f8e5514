#ifndef VIPD_KUBERNETES_SUPPORT_CLOCK_H
#define VIPD_KUBERNETES_SUPPORT_CLOCK_H

/* The clocks of the supervisor and the controller. */

#include <stdint.h>

/* Returns the milliseconds of a clock that never jumps, and that goes on while the host is suspended. */
uint64_t clock_now_ms(void);

/* Returns the Unix time in milliseconds. */
int64_t clock_wall_ms(void);

/* Sleeps for that long, or until a signal arrives. */
void clock_sleep_ms(unsigned ms);

/* Writes the time of day as in RFC 3339, with microseconds. Returns `ret`. */
#define CLOCK_TIMESTAMP_SIZE 40
const char *clock_format_timestamp(char ret[CLOCK_TIMESTAMP_SIZE]);

#endif
