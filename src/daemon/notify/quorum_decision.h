#ifndef VIPD_DAEMON_NOTIFY_QUORUM_DECISION_H
#define VIPD_DAEMON_NOTIFY_QUORUM_DECISION_H

/* Decides what a node says to a receiver about its quorum (docs/design/notifications.md). */

#include "table/table.h"

/* What a node knows about its quorum, and about the VIPs that may be down. All fields are zero at first. */
struct quorum_loss
{
    uint64_t quorum_ms; /* since when the node has had a quorum, or 0 */
    bool is_confirmed;  /* The loss has lasted long enough, and the members below are current. */
    uint64_t doubted[VIPS_MAX / 64];
    uint64_t ever_doubted[VIPS_MAX / 64];
    uint32_t n_ever_doubted;
    uint32_t n_reported; /* This follows `n_ever_doubted`, but changes at most once in an interval. */
    uint64_t reported_ms;
    uint64_t served_ms; /* since when `doubted` has been empty, or 0 */
};

/* The messages that may have reached a receiver, and have not been resolved. */
struct quorum_messages
{
    bool has_warned;
    bool has_paged;
};

enum quorum_action
{
    QUORUM_SEND_NOTHING = 0, /* What has been delivered stands, and anything else is withdrawn. */
    QUORUM_SEND_WARNING,
    QUORUM_SEND_PAGE,
    QUORUM_SEND_RESOLUTION,
};

/* Confirms the loss, and records the VIPs that may be down at `now_ms`. */
void quorum_loss_confirm(struct quorum_loss *loss, const uint64_t vips[VIPS_MAX / 64], uint64_t now_ms);

/* Returns the message that the receiver should have as its last one. */
enum quorum_action quorum_decide(const struct quorum_loss *loss, struct quorum_messages open,
                                 enum severity min_severity, uint64_t now_ms);

/* A new leader has paged for the VIPs that are down within this time. */
constexpr uint32_t BRIEF_QUORUM_MS = 8000;

#endif
