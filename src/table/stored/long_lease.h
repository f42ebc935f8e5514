#ifndef VIPD_TABLE_STORED_LONG_LEASE_H
#define VIPD_TABLE_STORED_LONG_LEASE_H

/* The formats before RETIRED_SETTINGS_FORMAT store the phase of long leases, which this version does not
 * have. Their entries are still applied, because later entries name the index of the table's last change. */

#include <stdint.h>

#define LONG_LEASE_MAX_MS 1800000

enum long_lease_phase : uint32_t
{
    LONG_LEASE_NONE = 0,
    LONG_LEASE_GRANTED,
    LONG_LEASE_WITHDRAWN,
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
