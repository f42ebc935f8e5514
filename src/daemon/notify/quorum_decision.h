#ifndef VIPD_DAEMON_NOTIFY_QUORUM_DECISION_H
#define VIPD_DAEMON_NOTIFY_QUORUM_DECISION_H

/* Decides which message a node without a quorum sends to a receiver. The functions are pure
 * (docs/design/notifications.md). */

#include "base/severity.h"
#include "table/table.h"

/* The VIPs that may be down, as far as this node knows. All fields are zero at first. */
struct doubted_vips
{
    uint64_t current[VIPS_MAX / 64];
    uint64_t ever[VIPS_MAX / 64]; /* those that have been in `current` since the last reset */
    uint32_t n_ever;              /* the size of `ever` */
    bool has_updates;             /* There has been an update during this loss. */
    uint64_t served_ms;           /* since when `current` has been empty, or 0 */
};

/* What a receiver wants, and what it has been sent. */
struct quorum_receiver
{
    enum severity min_severity;
    bool has_paged;          /* A page of this node may have arrived, and has not been resolved. */
    enum severity delivered; /* that of this node's last message about this loss, or SEVERITY_INFO */
    uint32_t n_doubted;      /* the value of `n_ever` at that message */
};

enum quorum_action
{
    QUORUM_SEND_NOTHING = 0,
    QUORUM_SEND_WARNING,
    QUORUM_SEND_PAGE,
    QUORUM_SEND_RESOLUTION,
};

/* Begins a new loss of the quorum. An open page about the previous loss has named the VIPs of that one, so
 * they are no news. */
void doubted_vips_begin_loss(struct doubted_vips *doubted, bool is_page_open);

/* Records the VIPs that may be down at `now_ms`. */
void doubted_vips_update(struct doubted_vips *doubted, const uint64_t vips[VIPS_MAX / 64], uint64_t now_ms);

/* Returns what the receiver is to be sent. `doubted` must have had an update during this loss. */
enum quorum_action quorum_decide(const struct doubted_vips *doubted, const struct quorum_receiver *receiver,
                                 uint64_t now_ms);

#endif
