#include "base/backoff.h"

#include "base/base.h"

uint32_t backoff_ms(struct backoff rule, uint32_t failures)
{
    return failures <= rule.free ? 0 : (uint32_t)MIN((uint64_t)rule.first_ms << MIN(failures - rule.free - 1, 32), rule.most_ms);
}

uint16_t backoff_count(struct backoff rule, uint32_t failures, uint64_t after_ms)
{
    return after_ms > (uint64_t)backoff_ms(rule, failures) + rule.window_ms ? 1 : (uint16_t)MIN(failures + 1, UINT16_MAX);
}
