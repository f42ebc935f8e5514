#ifndef VIPD_TABLE_LONG_LEASE_H
#define VIPD_TABLE_LONG_LEASE_H

/* The table's state of long leases. While one more failure of a voter would end the majority, an owner gets a
 * lease that lets it keep its VIPs for minutes without acks (docs/design/leases.md, "Long leases"). */

#include <stdint.h>

#define LONG_LEASE_DEFAULT_MS 180000
#define LONG_LEASE_MAX_MS 1800000

enum long_lease_phase
{
    LONG_LEASE_NONE = 0,
    LONG_LEASE_GRANTED,   /* Voters promise long leases, and owners use them. */
    LONG_LEASE_WITHDRAWN, /* Nodes that have not applied the withdrawal may still use a long lease. */
};

struct long_lease
{
    enum long_lease_phase phase;
    uint64_t index;         /* the log index at which the phase began */
    uint64_t granted_index; /* the log index at which LONG_LEASE_GRANTED last began */
    uint32_t lease_ms;      /* the value of the setting `long-lease` at granted_index */
};

/* Returns how long a voter's long promise lasts, and so how long a failover may wait for it. */
static inline uint64_t long_lease_get_promise_ms(const struct long_lease *state)
{
    return (uint64_t)state->lease_ms * 7 / 4;
}

/* The arguments of COMMAND_LONG_LEASE, which advances the long leases to their next phase: granted,
 * withdrawn, and then none again. */
struct long_lease_command
{
    uint64_t index; /* the log index at which the current phase began (rule L0) */
};

#endif
