/* Converts the enums of row_cause.h to the strings that the rows of a reply carry in the key `cause`. */

#include "api/request/row_cause.h"

#include <stddef.h>

const char *api_backend_cause_to_string(enum backend_cause cause)
{
    switch (cause) {
    case BACKEND_CAUSE_NONE:
        break;
    case BACKEND_CAUSE_CHECK_FAILS:
        return "check-fails";
    case BACKEND_CAUSE_LAST_CHECK_FAILED:
        return "last-check-failed";
    case BACKEND_CAUSE_CHECK_PASSES:
        return "check-passes";
    case BACKEND_CAUSE_NOT_CHECKED:
        return "not-checked";
    case BACKEND_CAUSE_AWAITING_CHECK:
        return "awaiting-check";
    case BACKEND_CAUSE_ALL_FAILED:
        return "all-failed";
    case BACKEND_CAUSE_DRAINED:
        return "drained";
    case BACKEND_CAUSE_BACKUP:
        return "backup";
    case BACKEND_CAUSE_NO_REPORT:
        return "no-report";
    case BACKEND_CAUSE_NODE_NOT_READY:
        return "node-not-ready";
    case BACKEND_CAUSE_UNANSWERED:
        return "unanswered";
    }
    return NULL;
}

const char *api_service_cause_to_string(enum service_cause cause)
{
    switch (cause) {
    case SERVICE_CAUSE_NONE:
        break;
    case SERVICE_CAUSE_NO_VIP_OF_FAMILY:
        return "no-vip-of-family";
    case SERVICE_CAUSE_VIP_UNHELD:
        return "vip-unheld";
    case SERVICE_CAUSE_CLIENT_NOT_ALLOWED:
        return "client-not-allowed";
    case SERVICE_CAUSE_ALL_FAILED:
        return "all-failed";
    case SERVICE_CAUSE_ALL_DRAINED:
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
        return "slowed-by-pause";
    case TIMING_CAUSE_SLOWED_BY_DELAY:
        return "slowed-by-delay";
    case TIMING_CAUSE_RECENT_PAUSE:
        return "recent-pause";
    case TIMING_CAUSE_FASTEST_ALLOWED:
        return "fastest-allowed";
    case TIMING_CAUSE_DELAY_TOO_LONG:
        return "delay-too-long";
    case TIMING_CAUSE_SPEEDING_UP:
        return "speeding-up";
    case TIMING_CAUSE_AWAITING_NODES:
        return "awaiting-nodes";
    case TIMING_CAUSE_AWAITING_LEASES:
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
        return "no-quorum";
    case WAIT_CAUSE_NOT_APPLIED:
        return "not-applied";
    case WAIT_CAUSE_VIP_PENDING:
        return "vip-pending";
    case WAIT_CAUSE_NODE_PENDING:
        return "node-pending";
    case WAIT_CAUSE_SERVICE_PENDING:
        return "service-pending";
    case WAIT_CAUSE_MAINTENANCE_PENDING:
        return "maintenance-pending";
    case WAIT_CAUSE_REBALANCING:
        return "rebalancing";
    case WAIT_CAUSE_PROVIDER_MOVE_FAILED:
        return "provider-move-failed";
    case WAIT_CAUSE_UNIT_MOVE_FAILED:
        return "unit-move-failed";
    }
    return NULL;
}
