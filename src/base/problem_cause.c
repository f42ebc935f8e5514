/* Converts the causes of findings to and from their words. */

#include "base/problem_cause.h"

#include "base/base.h"

static const char *const CAUSES[] = {
    [PROBLEM_OK] = "ok",
    [PROBLEM_NOT_STARTED] = "not-started",
    [PROBLEM_NO_QUORUM] = "no-quorum",
    [PROBLEM_NOT_ACKNOWLEDGED] = "not-acknowledged",
    [PROBLEM_UDP_BLOCKED] = "udp-blocked",
    [PROBLEM_CLUSTER_LINK_DOWN] = "cluster-link-down",
    [PROBLEM_NO_LEADER] = "no-leader",
    [PROBLEM_ELECTION_WAITS_FOR_DISK] = "election-waits-for-disk",
    [PROBLEM_LEADER_UNREACHABLE] = "leader-unreachable",
    [PROBLEM_CATCHING_UP] = "catching-up",
    [PROBLEM_NODE_DOWN] = "node-down",
    [PROBLEM_NODE_STOPPED] = "node-stopped",
    [PROBLEM_NODE_REJECTED] = "node-rejected",
    [PROBLEM_NODE_HOLD_DOWN] = "node-hold-down",
    [PROBLEM_NODE_CANNOT_RECEIVE] = "node-cannot-receive",
    [PROBLEM_NODE_DRAINED] = "node-drained",
    [PROBLEM_NODE_LINKS_DOWN] = "node-links-down",
    [PROBLEM_PATH_BROKEN] = "path-broken",
    [PROBLEM_DISK_STALLED] = "disk-stalled",
    [PROBLEM_DISK_ERROR] = "disk-error",
    [PROBLEM_DISK_SLOW] = "disk-slow",
    [PROBLEM_CLOCK_SLEWED] = "clock-slewed",
    [PROBLEM_ADDRESS_CONFLICT] = "address-conflict",
    [PROBLEM_CHECK_FAILING] = "check-failing",
    [PROBLEM_CHECK_CIRCULAR] = "check-circular",
    [PROBLEM_ROLE_MISSING] = "role-missing",
    [PROBLEM_ROLE_DUPLICATED] = "role-duplicated",
    [PROBLEM_VIP_UNHELD] = "vip-unheld",
    [PROBLEM_VIP_NOT_SERVING] = "vip-not-serving",
    [PROBLEM_LONG_LEASE_WAIT] = "long-lease-wait",
    [PROBLEM_VIP_FLAPPING] = "vip-flapping",
    [PROBLEM_VIP_UNREACHABLE] = "vip-unreachable",
    [PROBLEM_VIP_PARTLY_REACHABLE] = "vip-partly-reachable",
    [PROBLEM_LINK_ISOLATED] = "link-isolated",
    [PROBLEM_ROUTE_REJECTED] = "route-rejected",
    [PROBLEM_MAINTENANCE_INTERRUPTED] = "maintenance-interrupted",
    [PROBLEM_MIXED_VERSIONS] = "mixed-versions",
    [PROBLEM_EARLIER_DEFAULT] = "earlier-default",
    [PROBLEM_GROUP_SPLIT] = "group-split",
    [PROBLEM_TWO_VOTERS] = "two-voters",
    [PROBLEM_NO_ARBITER] = "no-arbiter",
    [PROBLEM_ARBITER_UNTRIED] = "arbiter-untried",
    [PROBLEM_HEARTBEAT_NETWORK] = "heartbeat-network",
    [PROBLEM_NO_REDUNDANCY] = "no-redundancy",
    [PROBLEM_TIMING_TOO_FAST] = "timing-too-fast",
    [PROBLEM_BGP_NO_ROUTER] = "bgp-no-router",
    [PROBLEM_BIRD_NOT_RUNNING] = "bird-not-running",
    [PROBLEM_BIRD_CONFIG_REJECTED] = "bird-config-rejected",
    [PROBLEM_BIRD_ROUTES_MISSING] = "bird-routes-missing",
    [PROBLEM_BFD_PORT_IN_USE] = "bfd-port-in-use",
    [PROBLEM_BFD_DOWN] = "bfd-down",
    [PROBLEM_BGP_LOCAL_AS_REJECTED] = "bgp-local-as-rejected",
    [PROBLEM_BGP_ROUTER_AS_MISMATCH] = "bgp-router-as-mismatch",
    [PROBLEM_BGP_CONNECTION_REFUSED] = "bgp-connection-refused",
    [PROBLEM_BGP_NO_RESPONSE] = "bgp-no-response",
    [PROBLEM_BGP_SESSION_DOWN] = "bgp-session-down",
    [PROBLEM_BGP_SESSION_FAULT] = "bgp-session-fault",
    [PROBLEM_BGP_FAMILY_REFUSED] = "bgp-family-refused",
    [PROBLEM_BGP_ROUTE_REFUSED] = "bgp-route-refused",
    [PROBLEM_BGP_VIP_IN_SUBNET] = "bgp-vip-in-subnet",
    [PROBLEM_UNIT_DOWN] = "unit-down",
    [PROBLEM_UNIT_FAILED_ELSEWHERE] = "unit-failed-elsewhere",
    [PROBLEM_PROVIDER_FAILED] = "provider-failed",
    [PROBLEM_BACKENDS_DRAINED] = "backends-drained",
    [PROBLEM_BACKENDS_FAILING] = "backends-failing",
    [PROBLEM_BACKEND_ROLE_DUPLICATED] = "backend-role-duplicated",
    [PROBLEM_BACKEND_UNRESPONSIVE] = "backend-unresponsive",
    [PROBLEM_BACKEND_ROUTE_MISSING] = "backend-route-missing",
    [PROBLEM_FLOW_TABLE_FULL] = "flow-table-full",
    [PROBLEM_NOTIFICATION_FAILING] = "notification-failing",
    [PROBLEM_NOTIFICATION_LOST] = "notification-lost",
    [PROBLEM_KEY_FILE_STALE] = "key-file-stale",
    [PROBLEM_LISTEN_ADDRESS] = "listen-address",
    [PROBLEM_INTERFACE_UNUSABLE] = "interface-unusable",
    [PROBLEM_ADDRESS_ADDED_EXTERNALLY] = "address-added-externally",
    [PROBLEM_RULE_MISSING] = "rule-missing",
    [PROBLEM_SERVICES_UNAVAILABLE] = "services-unavailable",
    [PROBLEM_PACKET_FENCE] = "packet-fence",
    [PROBLEM_DISK_FULL] = "disk-full",
    [PROBLEM_KEY_ROTATION_UNFINISHED] = "key-rotation-unfinished",
    [PROBLEM_RESET_UNSUPPORTED] = "reset-unsupported",
    [PROBLEM_HOOK_FAILING] = "hook-failing",
    [PROBLEM_SECRET_EXPOSED] = "secret-exposed",
    [PROBLEM_UNIT_MISCONFIGURED] = "unit-misconfigured",
    [PROBLEM_ARBITER_UNUSABLE] = "arbiter-unusable",
    [PROBLEM_TAKEOVER_UNRECORDED] = "takeover-unrecorded",
    [PROBLEM_OTHER] = "other",
};
_Static_assert(LENGTH(CAUSES) == PROBLEM_CAUSES_N, "each cause has a word");

const char *problem_cause_to_string(enum problem_cause cause)
{
    return CAUSES[cause];
}

enum problem_cause problem_cause_from_string(const char *word)
{
    for (int i = 0; i < PROBLEM_CAUSES_N; i++) {
        if (streq(CAUSES[i], word)) {
            return (enum problem_cause)i;
        }
    }
    return PROBLEM_OTHER;
}
