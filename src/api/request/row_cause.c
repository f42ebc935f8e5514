/* Converts the enums of row_cause.h to the strings that the rows of a reply carry in the key `cause`. */

#include "api/request/row_cause.h"

#include <stddef.h>

const char *api_backend_cause_to_string(enum backend_cause cause)
{
    switch (cause) {
    case BACKEND_CAUSE_NONE:
        break;
    case BACKEND_CAUSE_CHECK_FAILS:
        /** The backend fails its health check. */
        return "check-fails";
    case BACKEND_CAUSE_LAST_CHECK_FAILED:
        /** The latest check failed, but not often enough in a row to mark the backend down. */
        return "last-check-failed";
    case BACKEND_CAUSE_CHECK_PASSES:
        /** The backend passes its health check (only in `explain service`). */
        return "check-passes";
    case BACKEND_CAUSE_NOT_CHECKED:
        /** The backend has no health check result yet. */
        return "not-checked";
    case BACKEND_CAUSE_AWAITING_CHECK:
        /** The backend is not used until its health check passes. */
        return "awaiting-check";
    case BACKEND_CAUSE_ALL_FAILED:
        /** All backends fail their health check, so all are used. */
        return "all-failed";
    case BACKEND_CAUSE_DRAINED:
        /** The backend is drained. */
        return "drained";
    case BACKEND_CAUSE_BACKUP:
        /** The backend is a backup, and another backend is up. */
        return "backup";
    case BACKEND_CAUSE_NO_REPORT:
        /** The VIP's owner has not reported on the backend yet. */
        return "no-report";
    case BACKEND_CAUSE_NODE_NOT_READY:
        /** The node on which the backend runs has not set up the service yet. */
        return "node-not-ready";
    case BACKEND_CAUSE_UNANSWERED:
        /** The backend passes its health check, but leaves connections of clients unanswered. */
        return "unanswered";
    case BACKEND_CAUSE_ROLE_BARRED:
        /** The backend is a former primary, or passes a role check beside the primary, so it may be a [stale
         * primary](../repair/bars.md). */
        return "role-barred";
    }
    return NULL;
}

const char *api_service_cause_to_string(enum service_cause cause)
{
    switch (cause) {
    case SERVICE_CAUSE_NONE:
        break;
    case SERVICE_CAUSE_NO_VIP_OF_FAMILY:
        /** The service has no VIP of the client's address family. */
        return "no-vip-of-family";
    case SERVICE_CAUSE_VIP_UNHELD:
        /** No node holds the service's VIP. */
        return "vip-unheld";
    case SERVICE_CAUSE_OWNER_CANNOT_FORWARD:
        /** The owner of the service's VIP cannot forward services. */
        return "cannot-forward-services";
    case SERVICE_CAUSE_CLIENT_NOT_ALLOWED:
        /** The client is not in the service's `allow` list. */
        return "client-not-allowed";
    case SERVICE_CAUSE_ALL_FAILED:
        /** No backend passes its health check, and the service refuses clients. */
        return "all-failed";
    case SERVICE_CAUSE_ALL_DRAINED:
        /** All backends are drained. */
        return "all-drained";
    }
    return NULL;
}

const char *api_timing_cause_to_string(enum timing_cause cause)
{
    switch (cause) {
    case TIMING_CAUSE_NONE:
        break;
    case TIMING_CAUSE_SLOWED_BY_PAUSE:
        /** A node has a longer lease until at least three days after its last pause, or only for a minute if
         * its VIPs are all stateless. */
        return "slowed-by-pause";
    case TIMING_CAUSE_SLOWED_BY_DELAY:
        /** A node has a longer lease until a minute after its last delay. */
        return "slowed-by-delay";
    case TIMING_CAUSE_RECENT_PAUSE:
        /** A node remembers a pause, but cannot get a longer lease. Either `timing.slowest`
         * forbids it, or a rolling upgrade is unfinished. */
        return "recent-pause";
    case TIMING_CAUSE_FASTEST_ALLOWED:
        /** Each node has the shortest lease that `timing.fastest` and `min-lease` allow for it. */
        return "fastest-allowed";
    case TIMING_CAUSE_DELAY_TOO_LONG:
        /** A node's delay within the last minute was too long for any lease that `timing.slowest` allows. */
        return "delay-too-long";
    case TIMING_CAUSE_SPEEDING_UP:
        /** Leases may become shorter, once a daemon has run for ten seconds or a rolling upgrade ends. */
        return "speeding-up";
    case TIMING_CAUSE_AWAITING_NODES:
        /** The nodes in `awaits` have not received the new timing yet. */
        return "awaiting-nodes";
    case TIMING_CAUSE_AWAITING_LEASES:
        /** All nodes use the new timing, but leases granted under the old timing have not expired yet. */
        return "awaiting-leases";
    }
    return NULL;
}

const char *api_wait_cause_to_string(enum wait_cause cause)
{
    switch (cause) {
    case WAIT_CAUSE_NONE:
        break;
    case WAIT_CAUSE_NO_QUORUM:
        /** The cluster has no quorum. */
        return "no-quorum";
    case WAIT_CAUSE_NOT_APPLIED:
        /** The node that answered has not applied the change yet. */
        return "not-applied";
    case WAIT_CAUSE_VIP_PENDING:
        /** A VIP has not reached the requested state yet. */
        return "vip-pending";
    case WAIT_CAUSE_NODE_PENDING:
        /** The node has not reached the requested state yet. */
        return "node-pending";
    case WAIT_CAUSE_SERVICE_PENDING:
        /** The service has not reached the requested state yet. */
        return "service-pending";
    case WAIT_CAUSE_MAINTENANCE_PENDING:
        /** The maintenance is still working on its current node. */
        return "maintenance-pending";
    case WAIT_CAUSE_REBALANCING:
        /** The VIPs are still being rebalanced. */
        return "rebalancing";
    case WAIT_CAUSE_PROVIDER_MOVE_FAILED:
        /** The program of `--attach` failed to move a VIP, or did not confirm the move. */
        return "provider-move-failed";
    case WAIT_CAUSE_UNIT_MOVE_FAILED:
        /** A VIP stays on its node, because its unit or one of its ports fails on the target of the move. */
        return "unit-move-failed";
    case WAIT_CAUSE_NOT_SERVED:
        /** A VIP or service that was served before the change is not, or has not been checked since. */
        return "not-served";
    case WAIT_CAUSE_WATCHING:
        /** The cluster is still watching or undoing a document that was applied with `--undo`. */
        return "watching";
    case WAIT_CAUSE_UNDONE:
        /** That document has been rolled back. */
        return "undone";
    }
    return NULL;
}
