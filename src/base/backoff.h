#ifndef VIPD_BASE_BACKOFF_H
#define VIPD_BASE_BACKOFF_H

/* The one damping of whatever fails again and again: a node, a check, an interface, an address, a route, a program.
 *
 * After the first `free` failures in a row each is followed by a pause, which doubles from `first_ms` up to `most_ms`. A row ends when `window_ms` have
 * passed without a failure after the end of the pause. */

#include <stdint.h>

struct backoff
{
    uint32_t free, window_ms, first_ms, most_ms;
};

/* The pause after so many failures in a row. */
uint32_t backoff_ms(struct backoff rule, uint32_t failures);
/* How many there are in a row with one more, which comes `after_ms` after the pause has begun. */
uint16_t backoff_count(struct backoff rule, uint32_t failures, uint64_t after_ms);

#endif
