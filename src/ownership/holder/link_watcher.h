#ifndef VIPD_OWNERSHIP_HOLDER_LINK_WATCHER_H
#define VIPD_OWNERSHIP_HOLDER_LINK_WATCHER_H

/* Classifies each frame that another host sends about a VIP, and decides which rules judge it
 * (docs/design/link-watcher.md). */

#include "ownership/core_state.h"

enum frame_kind
{
    FRAME_CLAIM,  /* The sender has the address. It announces that, or answers a probe. */
    FRAME_PROBE,  /* The sender asks for the address before it takes it. */
    FRAME_ROUTER, /* The sender uses the VIP's virtual MAC address, whatever its IP address is. */
};

enum frame_sender
{
    SENDER_MEMBER,
    SENDER_VIRTUAL_MAC, /* The VIP's virtual MAC address does not show which host uses it. */
    SENDER_PROXY,       /* This host also answers for addresses that nobody has. */
    SENDER_STRANGER,
};

/* An EV_FOREIGN, as the rules see it. */
struct link_frame
{
    unsigned vip; /* the slot */
    enum frame_kind kind;
    enum frame_sender sender;
    int member; /* the slot of a SENDER_MEMBER, or else SLOT_NONE */
    const uint8_t *mac;
    bool is_reply; /* The claim answers a request, and is no announcement. */
    time_ns now;
};

/* Handles EV_FOREIGN. */
void link_watcher_handle_frame(struct core *core, const struct event *event, struct actions *actions);

/* Handles EV_PROBE. */
void link_watcher_handle_result(struct core *core, const struct event *event, struct actions *actions);

#endif
