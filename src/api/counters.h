#ifndef VIPD_API_COUNTERS_H
#define VIPD_API_COUNTERS_H

/*
 * The counters that the "metrics" operation reports. They start at 0 whenever the daemon starts.
 *
 * Exactly one node counts each event, so a sum over all nodes counts the event once.
 * docs/operate/monitoring.md says which node that is.
 */

#include "base/histogram.h"
#include "table/table.h"

/* The reasons for which the kernel drops a packet of a service. */
enum api_drop
{
    API_DROP_NO_BACKEND = 0,
    API_DROP_NO_PORT,
    API_DROP_NOT_ALLOWED,
    API_DROP_UNKNOWN,
    API_DROP_UNREADABLE,
    API_DROPS_N
};

/* The counters of one health check on this node. */
struct api_check_counters
{
    char name[NAME_SIZE]; /* the check's name, used to detect that another check now has this index */
    uint64_t runs;
    uint64_t failures;
    uint64_t changes; /* transitions between passing and failing */
};

struct api_metrics
{
    uint64_t moves[REASONS_N]; /* VIP moves to this node, or from it to no owner, by reason */

    /* This array counts, by node slot, how often this node has fenced another node while it was the
     * leader. */
    struct
    {
        uint64_t id; /* the id of the node to which this count belongs */
        uint64_t n;
    } fences[NODES_MAX];

    uint64_t elections; /* elections that this node has won */
    uint64_t leases_lost;
    uint64_t announcements; /* gratuitous ARP packets and neighbour advertisements for VIPs */
    uint64_t announcements_failed;
    struct api_check_counters checks[CHECKS_MAX];

    struct histogram not_serving; /* outages of held VIPs that this node has recorded as the leader */

    struct histogram delays; /* lateness of the event loop's timers */
    struct histogram work;   /* CPU time of each iteration of the event loop */
    uint64_t work_longest_us;

    struct histogram syncs; /* durations of syncs to the data directory */
    uint32_t sync_ms;       /* the shortest duration of the last three disk syncs */
    uint16_t disk_error;    /* the errno of the last test write to the disk, or 0 */

    uint64_t packets;              /* packets of services that this node has forwarded */
    uint64_t flows;                /* flows of services that began on this node */
    uint64_t flows_moved;          /* flows that did not stay with their backend */
    uint64_t flows_forgotten;      /* flows that were evicted because the flow table was full */
    uint64_t flows_known;          /* current number of entries in the flow table */
    uint64_t flows_open;           /* current number of open flows */
    uint64_t flows_max;            /* capacity of the flow table */
    uint64_t dropped[API_DROPS_N]; /* dropped packets of services, by reason */
};

#endif
