#ifndef VIPD_TABLE_LONG_LEASE_H
#define VIPD_TABLE_LONG_LEASE_H

/* Long leases: while no further voter may fail, an owner keeps its VIPs for minutes without acks
 * (docs/design/leases.md, "Long leases"). */

#include <stdint.h>

#define LONG_LEASE_FORMAT 6
#define LONG_LEASE_DEFAULT_MS 180000
#define LONG_LEASE_MAX_MS 1800000

enum long_lease_phase
{
    LONG_LEASE_NONE = 0,
    LONG_LEASE_GRANTED,   /* Voters make long promises, and owners use them. */
    LONG_LEASE_WITHDRAWN, /* A node that has not applied this yet may still use a long promise. */
};

struct long_lease
{
    enum long_lease_phase phase;
    uint64_t index;         /* the log index at which the phase began */
    uint64_t granted_index; /* the log index at which LONG_LEASE_GRANTED last began */
    uint32_t lease_ms;      /* the setting `long-lease` at that time */
};

/* A COMMAND_LONG_LEASE begins the next phase. */
struct long_lease_command
{
    uint64_t index; /* the beginning of the phase that ends (rule L0) */
};

struct settings;

/* Sets the default in settings that were read from a format without `long-lease`. */
void long_lease_fill_default(struct settings *settings, uint32_t format);

#endif
