#ifndef VIPD_API_VIP_SERVED_H
#define VIPD_API_VIP_SERVED_H

/* The one predicate that says whether a VIP's clients are served. See docs/design/serving.md. */

#include "api/request/call.h"
#include "table/condition.h"

enum served_state
{
    SERVED_YES,
    SERVED_DISABLED,
    SERVED_UNKNOWN, /* This node cannot see the VIP's holder, usually because it has no quorum. */
    SERVED_UNHELD,
    SERVED_MOVING,
    SERVED_UNREACHABLE,
    SERVED_FAULTY,     /* The VIP is held, but its application or a service does not work. */
    SERVED_STARTING,   /* The VIP is held, and its units are starting. */
    SERVED_RECOVERING, /* The fault of a recorded outage is gone, but nothing shows yet that the VIP works. */
    SERVED_PAUSED,     /* The VIP is paused, and its server does not work. That is no outage. */
};

struct served
{
    enum served_state state;
    bool is_outage;   /* The VIP is not served, and no ordinary failover or move explains that. */
    int64_t since_ms; /* the Unix time since which it is not served, or 0 if that is unknown */
};

/* This struct makes it cheap to judge all VIPs. It is valid while the view is. */
struct served_scan
{
    uint64_t suspects[VIPS_MAX / 64]; /* The other VIPs have no fault of a check, a unit or a service. */
};

void api_begin_served_scan(const struct api_call *call, struct served_scan *ret);

/* Returns whether the VIP in `slot` is served, and if not, why. `scan` is NULL for a single VIP. */
struct served api_judge_served(const struct api_call *call, const struct served_scan *scan, int slot);

/* Returns whether the held VIP in `slot` has a fault that keeps it from serving. If so, *ret is the
 * condition, which VIEW_SERVING shows. */
bool api_find_serving_fault(const struct api_call *call, int slot, struct condition *ret);

/* Returns whether there are enabled VIPs, and all of them are stateless and served without a quorum. */
bool api_are_all_vips_served_without_quorum(const struct api_call *call);

#endif
