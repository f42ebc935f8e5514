#include "daemon/backoff.h"

#include "base/log.h"

#define FIRST_MS 10
#define MOST_MS 10000
#define TOLD_MS 1000     /* a pause from which on it is no chance */
#define FORGOTTEN 10     /* pauses without a removal */

static uint64_t now_ms(void)
{
    return daemon_now() / MS;
}

bool backoff_is_due(const struct backoff *backoff, uint64_t *ret_wait_ms)
{
    uint64_t now = now_ms(), left = backoff->at_ms > now ? backoff->at_ms - now : 0;
    if (left > 0 && left < *ret_wait_ms) {
        *ret_wait_ms = left;
    }
    return left == 0;
}

void backoff_note(struct backoff *backoff, const char *what)
{
    uint64_t now = now_ms();
    uint32_t before = now > backoff->at_ms + (uint64_t)FORGOTTEN * backoff->pause_ms ? 0 : backoff->pause_ms;
    backoff->pause_ms = before == 0 ? FIRST_MS : 2 * before < MOST_MS ? 2 * before : MOST_MS;
    backoff->at_ms = now + backoff->pause_ms;
    if (before < TOLD_MS && backoff->pause_ms >= TOLD_MS) {
        log_write(LOG_NETLINK, "what=\"something removes a route or rule of a VIP again and again; it is put back less and less often\" %s", what);
    }
}
