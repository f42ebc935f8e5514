/* Converts the enums of row_cause.h to the strings that the rows of a reply carry in the key `cause`. */

#include "api/request/row_cause.h"

#include <stddef.h>

const char *api_vip_cause_to_string(enum vip_cause cause)
{
    switch (cause) {
    case VIP_CAUSE_NONE:
        break;
    case VIP_CAUSE_NO_QUORUM:
        return "no-quorum";
    case VIP_CAUSE_OWNER_UNREACHABLE:
        return "owner-unreachable";
    case VIP_CAUSE_OWNER_FENCED:
        return "owner-fenced";
    case VIP_CAUSE_TRACKED_INTERFACE_DOWN:
        return "tracked-interface-down";
    case VIP_CAUSE_NO_NODE_PASSES_CHECKS:
        return "no-node-passes-checks";
    case VIP_CAUSE_NO_ELIGIBLE_NODE:
        return "no-eligible-node";
    case VIP_CAUSE_VMAC_CONFLICT:
        return "vmac-conflict";
    case VIP_CAUSE_ADDRESS_CONFLICT:
        return "address-conflict";
    case VIP_CAUSE_ADDRESS_REFUSED:
        return "address-refused";
    case VIP_CAUSE_ATTACH_FAILED:
        return "attach-failed";
    case VIP_CAUSE_NO_PACKET_FENCE:
        return "no-packet-fence";
    case VIP_CAUSE_NO_BGP_ROUTER:
        return "no-bgp-router";
    case VIP_CAUSE_NO_INTERFACE:
        return "no-interface";
    case VIP_CAUSE_CLOCK_SLEWED:
        return "clock-slewed";
    case VIP_CAUSE_CHOOSING_NODE:
        return "choosing-node";
    case VIP_CAUSE_MOVING:
        return "moving";
    case VIP_CAUSE_ATTACHING:
        return "attaching";
    case VIP_CAUSE_ANNOUNCED:
        return "announced";
    case VIP_CAUSE_UNREACHABLE:
        return "unreachable";
    case VIP_CAUSE_UNREACHABLE_ROUTE_REFUSED:
        return "unreachable-route-refused";
    case VIP_CAUSE_UNREACHABLE_NO_NEIGHBOUR:
        return "unreachable-no-neighbour";
    case VIP_CAUSE_UNREACHABLE_NO_RETURN_ROUTE:
        return "unreachable-no-return-route";
    case VIP_CAUSE_UNREACHABLE_DEAD_LINK:
        return "unreachable-dead-link";
    case VIP_CAUSE_UNREACHABLE_ARP_DISABLED:
        return "unreachable-arp-disabled";
    case VIP_CAUSE_UNREACHABLE_RP_FILTER:
        return "unreachable-rp-filter";
    case VIP_CAUSE_UNREACHABLE_OUTPUT_FIREWALL:
        return "unreachable-output-firewall";
    case VIP_CAUSE_UNREACHABLE_OTHER_MAC:
        return "unreachable-other-mac";
    case VIP_CAUSE_UNREACHABLE_OWNER_SILENT:
        return "unreachable-owner-silent";
    case VIP_CAUSE_UNREACHABLE_NOT_FORWARDED:
        return "unreachable-not-forwarded";
    case VIP_CAUSE_UNREACHABLE_INPUT_FIREWALL:
        return "unreachable-input-firewall";
    case VIP_CAUSE_UNREACHABLE_NO_GATEWAY:
        return "unreachable-no-gateway";
    case VIP_CAUSE_UNREACHABLE_GATEWAY_SILENT:
        return "unreachable-gateway-silent";
    }
    return NULL;
}

const char *api_node_cause_to_string(enum node_cause cause)
{
    switch (cause) {
    case NODE_CAUSE_NONE:
        break;
    case NODE_CAUSE_NO_QUORUM:
        return "no-quorum";
    case NODE_CAUSE_HOLD_DOWN:
        return "hold-down";
    case NODE_CAUSE_CONNECTION_REJECTED:
        return "connection-rejected";
    case NODE_CAUSE_SHUT_DOWN:
        return "shut-down";
    case NODE_CAUSE_HEARTBEAT_TIMEOUT:
        return "heartbeat-timeout";
    case NODE_CAUSE_SHUTTING_DOWN:
        return "shutting-down";
    case NODE_CAUSE_MAINTENANCE:
        return "maintenance";
    case NODE_CAUSE_DRAINED:
        return "drained";
    case NODE_CAUSE_NO_LEASE:
        return "no-lease";
    case NODE_CAUSE_NO_PACKET_FENCE:
        return "no-packet-fence";
    case NODE_CAUSE_INTERFACES_DOWN:
        return "interfaces-down";
    case NODE_CAUSE_DISK_STALLED:
        return "disk-stalled";
    }
    return NULL;
}

const char *api_event_cause_to_string(enum event_cause cause)
{
    switch (cause) {
    case EVENT_CAUSE_NONE:
        break;
    case EVENT_CAUSE_NODE_FAILED:
        return "node-failed";
    case EVENT_CAUSE_INTERFACE_FAILED:
        return "interface-failed";
    case EVENT_CAUSE_BGP_SESSION_LOST:
        return "bgp-session-lost";
    case EVENT_CAUSE_NO_PACKET_FENCE:
        return "no-packet-fence";
    case EVENT_CAUSE_CHECK_FAILED:
        return "check-failed";
    case EVENT_CAUSE_ROLE_LOST:
        return "role-lost";
    case EVENT_CAUSE_CANNOT_FORWARD_SERVICES:
        return "cannot-forward-services";
    case EVENT_CAUSE_ADDRESS_REFUSED:
        return "address-refused";
    case EVENT_CAUSE_ATTACH_FAILED:
        return "attach-failed";
    case EVENT_CAUSE_UNIT_FAILED:
        return "unit-failed";
    case EVENT_CAUSE_VIP_UNREACHABLE:
        return "vip-unreachable";
    case EVENT_CAUSE_UNHEALTHY:
        return "unhealthy";
    case EVENT_CAUSE_DRAINED:
        return "drained";
    case EVENT_CAUSE_PLACED:
        return "placed";
    case EVENT_CAUSE_MANUAL:
        return "manual";
    case EVENT_CAUSE_DISABLED:
        return "disabled";
    case EVENT_CAUSE_DELETED:
        return "deleted";
    case EVENT_CAUSE_REBALANCE:
        return "rebalance";
    case EVENT_CAUSE_PREFERRED:
        return "preferred";
    case EVENT_CAUSE_RETURNED:
        return "returned";
    case EVENT_CAUSE_HEARTBEAT_TIMEOUT:
        return "heartbeat-timeout";
    case EVENT_CAUSE_SHUT_DOWN:
        return "shut-down";
    case EVENT_CAUSE_NO_QUORUM:
        return "no-quorum";
    case EVENT_CAUSE_NOT_SERVING:
        return "not-serving";
    case EVENT_CAUSE_NO_HOLDER:
        return "no-holder";
    }
    return NULL;
}

const char *api_requirement_cause_to_string(enum requirement_cause cause)
{
    switch (cause) {
    case REQUIREMENT_CAUSE_NONE:
        break;
    case REQUIREMENT_CAUSE_WITNESS:
        return "witness";
    case REQUIREMENT_CAUSE_HOLD_DOWN:
        return "hold-down";
    case REQUIREMENT_CAUSE_FENCED:
        return "fenced";
    case REQUIREMENT_CAUSE_NOT_ADMITTED:
        return "not-admitted";
    case REQUIREMENT_CAUSE_REMOVING:
        return "removing";
    case REQUIREMENT_CAUSE_MAINTENANCE:
        return "maintenance";
    case REQUIREMENT_CAUSE_DRAINED:
        return "drained";
    case REQUIREMENT_CAUSE_SHUTTING_DOWN:
        return "shutting-down";
    case REQUIREMENT_CAUSE_IMPAIRED:
        return "impaired";
    case REQUIREMENT_CAUSE_STUCK:
        return "stuck";
    case REQUIREMENT_CAUSE_DISK_STALLED:
        return "disk-stalled";
    case REQUIREMENT_CAUSE_HEARTBEAT_TIMEOUT:
        return "heartbeat-timeout";
    case REQUIREMENT_CAUSE_NO_LEASE:
        return "no-lease";
    case REQUIREMENT_CAUSE_INTERFACES_UNKNOWN:
        return "interfaces-unknown";
    case REQUIREMENT_CAUSE_NO_PACKET_FENCE:
        return "no-packet-fence";
    case REQUIREMENT_CAUSE_CANNOT_FORWARD_SERVICES:
        return "cannot-forward-services";
    case REQUIREMENT_CAUSE_TRACKED_INTERFACE_DOWN:
        return "tracked-interface-down";
    case REQUIREMENT_CAUSE_NO_INTERFACE:
        return "no-interface";
    case REQUIREMENT_CAUSE_INTERFACE_DOWN:
        return "interface-down";
    case REQUIREMENT_CAUSE_DEAD_LINK:
        return "dead-link";
    case REQUIREMENT_CAUSE_NO_BGP_ROUTER:
        return "no-bgp-router";
    case REQUIREMENT_CAUSE_CHECK_UNKNOWN:
        return "check-unknown";
    case REQUIREMENT_CAUSE_CHECK_FAILS:
        return "check-fails";
    case REQUIREMENT_CAUSE_SLOWS_TIMING:
        return "slows-timing";
    }
    return NULL;
}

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
    }
    return NULL;
}
