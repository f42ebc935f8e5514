/* Decides which message a node without a quorum sends. See quorum_decision.h. */

#include "daemon/notify/quorum_decision.h"

#include <assert.h>
#include <string.h>

#define RECOVERY_MS 5000u /* A page is resolved without a quorum when no VIP has been in doubt this long. */

void doubted_vips_begin_loss(struct doubted_vips *doubted, bool is_page_open)
{
    doubted->served_ms = 0;
    doubted->has_updates = false;
    if (!is_page_open) {
        memset(doubted->ever, 0, sizeof doubted->ever);
        doubted->n_ever = 0;
    }
}

void doubted_vips_update(struct doubted_vips *doubted, const uint64_t vips[VIPS_MAX / 64], uint64_t now_ms)
{
    bool has_any = false;

    for (size_t i = 0; i < LENGTH(doubted->current); i++) {
        doubted->current[i] = vips[i];
        doubted->n_ever += (uint32_t)__builtin_popcountll(vips[i] & ~doubted->ever[i]);
        doubted->ever[i] |= vips[i];
        has_any |= vips[i] != 0;
    }
    doubted->has_updates = true;
    if (has_any) {
        doubted->served_ms = 0;
    } else if (doubted->served_ms == 0) {
        doubted->served_ms = now_ms;
    }
}

/* The next outage could not page while the page for this one is open. */
static bool is_page_outdated(const struct doubted_vips *doubted, const struct quorum_receiver *receiver,
                             uint64_t now_ms)
{
    if (!receiver->has_paged) {
        return false;
    }
    return doubted->served_ms != 0 && now_ms >= doubted->served_ms + RECOVERY_MS;
}

enum quorum_action quorum_decide(const struct doubted_vips *doubted, const struct quorum_receiver *receiver,
                                 uint64_t now_ms)
{
    assert(doubted->has_updates);
    if (is_page_outdated(doubted, receiver, now_ms)) {
        return QUORUM_SEND_RESOLUTION;
    }
    if (doubted->served_ms != 0) {
        bool is_wanted = receiver->min_severity <= SEVERITY_WARNING;

        return is_wanted && receiver->delivered == SEVERITY_INFO ? QUORUM_SEND_WARNING : QUORUM_SEND_NOTHING;
    }
    /* A page follows a warning, and is updated if a further VIP stops being served. */
    bool has_news = receiver->delivered != SEVERITY_CRITICAL || doubted->n_ever > receiver->n_doubted;
    return has_news ? QUORUM_SEND_PAGE : QUORUM_SEND_NOTHING;
}
