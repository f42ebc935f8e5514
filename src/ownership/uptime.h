#ifndef VIPD_OWNERSHIP_UPTIME_H
#define VIPD_OWNERSHIP_UPTIME_H

/* A node without a quorum notes what the clients of its VIPs get, and reports that to the next leader. See
 * docs/design/serving.md. */

#include "base/base.h"
#include "base/periods.h"

/* The times are Unix times. In the remaining time, the node has not held the VIP, or has had a quorum. */
struct uptime
{
    struct periods served;
    struct periods faulty; /* The node has held the VIP, but has not served its clients. */
    bool is_still_faulty;  /* The last fault has lasted until the quorum returned. */
};

/* One node's report about some VIPs with the same uptime. */
struct uptime_report
{
    struct uptime uptime;
    struct period without_quorum; /* the last time in which the leader itself has had no quorum */
    const uint16_t *vips;         /* slots */
    unsigned n_vips;
};

static inline bool uptime_is_empty(const struct uptime *uptime)
{
    return uptime->served.n == 0 && uptime->faulty.n == 0;
}

/* Returns the end of the last period, or 0 if there is none. */
static inline int64_t uptime_get_end_ms(const struct uptime *uptime)
{
    return MAX(periods_get_end_ms(&uptime->served), periods_get_end_ms(&uptime->faulty));
}

#endif
