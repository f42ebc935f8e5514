/* Decides which message a node sends about its quorum. See quorum_decision.h. */

#include "daemon/notify/quorum_decision.h"

constexpr uint32_t RECOVERY_MS = 5000;         /* A page ends when no VIP has been in doubt this long. */
constexpr uint32_t UPDATE_INTERVAL_MS = 10000; /* VIPs that fail in this time after a page share an update. */

void quorum_loss_confirm(struct quorum_loss *loss, const uint64_t vips[VIPS_MAX / 64], uint64_t now_ms)
{
    bool has_any = false;

    for (size_t i = 0; i < countof(loss->doubted); i++) {
        loss->doubted[i] = vips[i];
        loss->n_ever_doubted += (uint32_t)__builtin_popcountll(vips[i] & ~loss->ever_doubted[i]);
        loss->ever_doubted[i] |= vips[i];
        has_any |= vips[i] != 0;
    }
    if (loss->n_reported < loss->n_ever_doubted &&
        (loss->n_reported == 0 || now_ms >= loss->reported_ms + UPDATE_INTERVAL_MS)) {
        loss->n_reported = loss->n_ever_doubted;
        loss->reported_ms = now_ms;
    }
    if (has_any) {
        loss->served_ms = 0;
    } else if (loss->served_ms == 0 || !loss->is_confirmed) {
        loss->served_ms = now_ms;
    }
    loss->is_confirmed = true;
}

enum quorum_action quorum_decide(const struct quorum_loss *loss, struct quorum_messages open,
                                 enum severity min_severity, uint64_t now_ms)
{
    if (loss->quorum_ms != 0) {
        bool has_ended = open.has_paged ? now_ms >= loss->quorum_ms + BRIEF_QUORUM_MS : open.has_warned;
        return has_ended ? QUORUM_SEND_RESOLUTION : QUORUM_SEND_NOTHING;
    }
    if (!loss->is_confirmed) {
        return QUORUM_SEND_NOTHING;
    }
    if (loss->served_ms == 0) {
        return QUORUM_SEND_PAGE;
    }
    if (open.has_paged) { /* The next outage could not page while this page is open. */
        return now_ms >= loss->served_ms + RECOVERY_MS ? QUORUM_SEND_RESOLUTION : QUORUM_SEND_NOTHING;
    }
    return min_severity <= SEVERITY_WARNING ? QUORUM_SEND_WARNING : QUORUM_SEND_NOTHING;
}
