#ifndef VIPD_BASE_SEVERITY_H
#define VIPD_BASE_SEVERITY_H

/* The severities of events and alerts. */

#include <stdint.h>

enum severity : uint32_t
{
    SEVERITY_INFO = 0, /* The event was requested by a user. */
    SEVERITY_WARNING,  /* Something failed, but the cluster kept working. */
    SEVERITY_CRITICAL, /* A VIP is not being served. */
};

#endif
