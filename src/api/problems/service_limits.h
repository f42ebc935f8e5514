#ifndef VIPD_API_PROBLEMS_SERVICE_LIMITS_H
#define VIPD_API_PROBLEMS_SERVICE_LIMITS_H

/* Names the setups of this host in which a service delivers less than the kernel's own NAT would
 * (docs/design/services.md). They are notes, because they affect only some clients. */

#include "base/addr.h"
#include "table/limits.h"

struct api_call;

/* A backend on this host whose port netfilter translates. */
struct published_backend
{
    char service[NAME_SIZE]; /* empty if there is no such backend */
    struct endpoint at;
};

struct service_limits
{
    uint32_t exceeded_routes_max; /* the limit if the host has more routes than that, and otherwise 0 */

    /* A routing table that leads through this VIP's interface, but that no rule selects for the VIP, or 0. */
    uint32_t unselected_table;
    struct addr unselected_vip;

    char tunnel[NAME_SIZE]; /* an interface without an Ethernet header, or "" */

    struct published_backend only_backend; /* Its service has no backend on another host. */
    struct published_backend proxied;      /* A process listens at its port too. */
};

/* Adds a note for each limit that applies to this host. */
void api_diagnose_service_limits(const struct api_call *call);

#endif
