#ifndef VIPD_TABLE_LONG_LEASE_H
#define VIPD_TABLE_LONG_LEASE_H

/* The long leases that a leader of vipd 0.9 or earlier has granted. Under them, an owner of such a version
 * keeps its VIPs for minutes without acks (docs/design/leases.md, "Long leases of vipd 0.9"). The formats
 * from RETIRED_SETTINGS_FORMAT on have none. */

#include <stdint.h>

#define LONG_LEASE_MAX_MS 1800000

enum long_lease_phase
{
    LONG_LEASE_NONE = 0,
    LONG_LEASE_GRANTED,   /* Older voters promise long leases, and older owners use them. */
    LONG_LEASE_WITHDRAWN, /* Nodes that have not applied the withdrawal may still use a long lease. */
};

struct long_lease
{
    enum long_lease_phase phase;
    uint64_t index;         /* the log index at which the phase began */
    uint64_t granted_index; /* the log index at which LONG_LEASE_GRANTED last began */
    uint32_t lease_ms;      /* the value of the setting `long-lease` at granted_index */
};

/* The arguments of COMMAND_LONG_LEASE, which advances the long leases to their next phase: granted,
 * withdrawn, and then none again. */
struct long_lease_command
{
    uint64_t index; /* the log index at which the current phase began (rule L0) */
};

#endif
