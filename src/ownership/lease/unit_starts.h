#ifndef VIPD_OWNERSHIP_LEASE_UNIT_STARTS_H
#define VIPD_OWNERSHIP_LEASE_UNIT_STARTS_H

/* Remembers since when each node has been reporting that the units of a VIP are starting. Every node that
 * receives the heartbeats does this, so the times outlast a change of the leader. */

#include "ownership/core.h"

struct unit_start_times
{
    uint64_t run;             /* the process of the node that has made the reports */
    time_ns unlisted_since;   /* 0 unless more VIPs are starting than `vips` can list */
    struct lacks vips;        /* the VIPs of the last report */
    time_ns since[LACKS_MAX]; /* for each of these VIPs */
};

/* Updates `times` with a node's report. The arguments are those members of its heartbeat. */
void unit_starts_note_report(struct unit_start_times *times, uint64_t run, bool starts_units,
                             const struct lacks *pending, time_ns now);

/* Returns since when the owner of the VIP in `slot` has been starting its units, or 0 if it is not. */
time_ns unit_starts_get_time(const struct core *core, int slot);

#endif
