#ifndef VIPD_BASE_BACKOFF_H
#define VIPD_BASE_BACKOFF_H

/* Exponential backoff for everything that can fail repeatedly: nodes, checks, interfaces, addresses, routes
 * and programs. The caller keeps the count of consecutive failures. */

#include <stdint.h>

/* The parameters of an exponential backoff. */
struct backoff
{
    uint32_t free;         /* number of consecutive failures that cause no delay */
    uint32_t window_ms;    /* The count is reset if no failure occurs this long after a delay has ended. */
    uint32_t first_ms;     /* first delay; each further failure doubles the delay */
    uint32_t max_delay_ms; /* maximum delay */
};

/* Returns the delay that follows the given number of consecutive failures. */
uint32_t backoff_delay_ms(struct backoff rule, uint32_t failures);

/*
 * Counts a new failure that occurs `after_ms` after the start of the previous delay. Returns the new number
 * of consecutive failures. That is 1 if the previous delay and then `window_ms` have passed without a
 * failure.
 */
uint16_t backoff_count_failure(struct backoff rule, uint32_t failures, uint64_t after_ms);

#endif
