/* Computes the delays of an exponential backoff. */

#include "base/backoff.h"

#include "base/base.h"

/*
 * The number of doublings is limited. After 32 of them, any delay exceeds the 32-bit `max_delay_ms`, and
 * more could overflow 64 bits.
 */
#define DOUBLINGS_MAX 32

uint32_t backoff_delay_ms(struct backoff rule, uint32_t failures)
{
    if (failures <= rule.free) {
        return 0;
    }

    uint32_t n_doublings = MIN(failures - rule.free - 1, DOUBLINGS_MAX);
    uint64_t delay_ms = (uint64_t)rule.first_ms << n_doublings;
    return (uint32_t)MIN(delay_ms, rule.max_delay_ms);
}

uint16_t backoff_count_failure(struct backoff rule, uint32_t failures, uint64_t after_ms)
{
    if (after_ms > (uint64_t)backoff_delay_ms(rule, failures) + rule.window_ms) {
        return 1;
    }
    return (uint16_t)MIN(failures + 1, UINT16_MAX);
}
