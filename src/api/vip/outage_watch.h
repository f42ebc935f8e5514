#ifndef VIPD_API_VIP_OUTAGE_WATCH_H
#define VIPD_API_VIP_OUTAGE_WATCH_H

/* The leader finds the outages in the merged log of service, and records them in the table. The history, the
 * metrics and the messages take their lengths from there. See docs/design/serving.md. */

#include "api/vip/service_log.h"

/* A gap in the service of a VIP. */
struct outage
{
    struct period period;
    bool has_lost_holder; /* For longer than a failover, no node is known to have held the VIP. */
    bool has_lacked_quorum;
    bool is_mostly_faulty; /* For most of the time, a node has held the VIP without serving it. */
};

/* This struct says where and how outage_find() searches. */
struct outage_search
{
    const struct periods *watched; /* the times with a quorum */
    struct period bounds;
    uint32_t failover_ms;   /* how long an ordinary failover may take */
    int64_t failed_over_ms; /* the time of a failover, whose gap counts however short it is, or 0 */
};

/* It begins zeroed. */
struct outage_watch
{
    time_ns led_since;              /* 0 unless this node is a leader with a quorum */
    time_ns reported_at[NODES_MAX]; /* The caller stores when it has merged each node's log. */
    union                           /* the VIPs of the last command */
    {
        uint16_t slots[VIPS_MAX];
        struct move items[VIPS_MAX];
    };
};

/* Returns the first gap after the VIP's first service, or an empty one. This function is pure. */
struct outage outage_find(const struct uptime *uptime, const struct outage_search *search);

/* Call it after each observation of the view's log, unless the last command is still under way. Returns
 * whether the leader is to propose *ret, which points into `watch`. */
bool outage_watch_find_command(struct outage_watch *watch, const struct api_view *view, struct command *ret);

#endif
