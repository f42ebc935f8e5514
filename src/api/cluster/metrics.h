#ifndef VIPD_API_METRICS_H
#define VIPD_API_METRICS_H

/* What a node has counted since its daemon was started, for "metrics". Each thing that happens is counted by one node, so sums over all
 * nodes count it once: docs/monitoring.md says by which. */

#include "base/histogram.h"
#include "table/table.h"

#define API_SLOW_SYNC_MS 100 /* `status` names disks whose syncs take this long. */

/* Why the kernel dropped a packet of a service. */
enum api_drop
{
    API_DROP_NO_BACKEND = 0,
    API_DROP_NO_PORT,
    API_DROP_NOT_ALLOWED,
    API_DROP_UNKNOWN,
    API_DROP_UNREADABLE,
    API_DROPS_N
};

struct api_check_count
{
    char name[NAME_SIZE]; /* of the check that it is about: slots are used again */
    uint64_t runs, failures, changes;
};

struct api_metrics
{
    uint64_t moves[REASONS_N];
    struct
    {
        uint64_t id; /* of the node in that slot */
        uint64_t n;
    } fences[NODES_MAX];
    uint64_t elections, leases_lost;
    uint64_t announcements, announcements_failed;
    struct api_check_count checks[CHECKS_MAX];
    struct histogram delays; /* of the event loop */
    struct histogram work;   /* its processor time between two waits */
    uint64_t work_longest_us;
    struct histogram syncs; /* of the disk with the data directory */
    uint32_t sync_ms;       /* the shortest of the last three */
    uint16_t disk_error;    /* the errno of the last test write, or 0 */
    uint64_t packets, flows, flows_moved, flows_forgotten; /* of services; the table was full for the last ones */
    uint64_t flows_known, flows_open;                      /* ... now */
    uint64_t flows_max;
    uint64_t dropped[API_DROPS_N];
};

/* Counts what the history got from event number `before` on; `decided`: this node, `self`, was the leader that proposed it. */
void api_metrics_history(struct api_metrics *metrics, const struct table *table, uint64_t before, int self, bool decided);

/* The count of the check in that slot, which begins anew with another one. */
struct api_check_count *api_metrics_check(struct api_metrics *metrics, const struct table *table, int check);

#endif
