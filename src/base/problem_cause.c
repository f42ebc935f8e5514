/* Converts the causes of findings to and from their words. */

#include "base/problem_cause.h"

#include "base/base.h"

static const struct
{
    const char *word;
    const char *reported_check; /* the category in which nodes report the problem to the leader, or NULL */
} CAUSES[] = {
    [PROBLEM_OK] = {"ok", NULL},
    [PROBLEM_NOT_STARTED] = {"not-started", NULL},
    [PROBLEM_NO_QUORUM] = {"no-quorum", NULL},
    [PROBLEM_NOT_ACKNOWLEDGED] = {"not-acknowledged", NULL},
    [PROBLEM_UDP_BLOCKED] = {"udp-blocked", NULL},
    [PROBLEM_CLUSTER_LINK_DOWN] = {"cluster-link-down", NULL},
    [PROBLEM_NO_LEADER] = {"no-leader", NULL},
    [PROBLEM_ELECTION_WAITS_FOR_DISK] = {"election-waits-for-disk", NULL},
    [PROBLEM_LEADER_UNREACHABLE] = {"leader-unreachable", NULL},
    [PROBLEM_CATCHING_UP] = {"catching-up", NULL},
    [PROBLEM_NODE_DOWN] = {"node-down", NULL},
    [PROBLEM_NODE_STOPPED] = {"node-stopped", NULL},
    [PROBLEM_NODE_REJECTED] = {"node-rejected", NULL},
    [PROBLEM_NODE_HOLD_DOWN] = {"node-hold-down", NULL},
    [PROBLEM_NODE_CANNOT_RECEIVE] = {"node-cannot-receive", NULL},
    [PROBLEM_NODE_DRAINED] = {"node-drained", NULL},
    [PROBLEM_NODE_LINKS_DOWN] = {"node-links-down", NULL},
    [PROBLEM_PATH_BROKEN] = {"path-broken", NULL},
    [PROBLEM_DISK_STALLED] = {"disk-stalled", NULL},
    [PROBLEM_DISK_ERROR] = {"disk-error", NULL},
    [PROBLEM_DISK_SLOW] = {"disk-slow", NULL},
    [PROBLEM_CLOCK_SLEWED] = {"clock-slewed", NULL},
    [PROBLEM_ADDRESS_CONFLICT] = {"address-conflict", NULL},
    [PROBLEM_CHECK_FAILING] = {"check-failing", NULL},
    [PROBLEM_CHECK_CIRCULAR] = {"check-circular", NULL},
    [PROBLEM_ROLE_MISSING] = {"role-missing", NULL},
    [PROBLEM_ROLE_DUPLICATED] = {"role-duplicated", NULL},
    [PROBLEM_VIP_UNHELD] = {"vip-unheld", NULL},
    [PROBLEM_VIP_NOT_SERVING] = {"vip-not-serving", NULL},
    [PROBLEM_LONG_LEASE_WAIT] = {"long-lease-wait", NULL},
    [PROBLEM_VIP_FLAPPING] = {"vip-flapping", NULL},
    [PROBLEM_VIP_UNREACHABLE] = {"vip-unreachable", NULL},
    [PROBLEM_VIP_PARTLY_REACHABLE] = {"vip-partly-reachable", NULL},
    [PROBLEM_LINK_ISOLATED] = {"link-isolated", NULL},
    [PROBLEM_ROUTE_REJECTED] = {"route-rejected", NULL},
    [PROBLEM_MAINTENANCE_INTERRUPTED] = {"maintenance-interrupted", NULL},
    [PROBLEM_MIXED_VERSIONS] = {"mixed-versions", NULL},
    [PROBLEM_EARLIER_DEFAULT] = {"earlier-default", NULL},
    [PROBLEM_GROUP_SPLIT] = {"group-split", NULL},
    [PROBLEM_TWO_VOTERS] = {"two-voters", NULL},
    [PROBLEM_NO_ARBITER] = {"no-arbiter", NULL},
    [PROBLEM_NO_REDUNDANCY] = {"no-redundancy", NULL},
    [PROBLEM_TIMING_TOO_FAST] = {"timing-too-fast", NULL},
    [PROBLEM_BGP_NO_ROUTER] = {"bgp-no-router", NULL},
    [PROBLEM_BIRD_NOT_RUNNING] = {"bird-not-running", NULL},
    [PROBLEM_BIRD_CONFIG_REJECTED] = {"bird-config-rejected", NULL},
    [PROBLEM_BIRD_ROUTES_MISSING] = {"bird-routes-missing", NULL},
    [PROBLEM_BFD_PORT_IN_USE] = {"bfd-port-in-use", NULL},
    [PROBLEM_BFD_DOWN] = {"bfd-down", NULL},
    [PROBLEM_BGP_LOCAL_AS_REJECTED] = {"bgp-local-as-rejected", NULL},
    [PROBLEM_BGP_ROUTER_AS_MISMATCH] = {"bgp-router-as-mismatch", NULL},
    [PROBLEM_BGP_CONNECTION_REFUSED] = {"bgp-connection-refused", NULL},
    [PROBLEM_BGP_NO_RESPONSE] = {"bgp-no-response", NULL},
    [PROBLEM_BGP_SESSION_DOWN] = {"bgp-session-down", NULL},
    [PROBLEM_BGP_SESSION_FAULT] = {"bgp-session-fault", NULL},
    [PROBLEM_BGP_FAMILY_REFUSED] = {"bgp-family-refused", NULL},
    [PROBLEM_BGP_ROUTE_REFUSED] = {"bgp-route-refused", NULL},
    [PROBLEM_BGP_VIP_IN_SUBNET] = {"bgp-vip-in-subnet", NULL},
    [PROBLEM_UNIT_DOWN] = {"unit-down", NULL},
    [PROBLEM_UNIT_FAILED_ELSEWHERE] = {"unit-failed-elsewhere", NULL},
    [PROBLEM_PROVIDER_FAILED] = {"provider-failed", NULL},
    [PROBLEM_BACKENDS_DRAINED] = {"backends-drained", NULL},
    [PROBLEM_BACKENDS_FAILING] = {"backends-failing", NULL},
    [PROBLEM_BACKEND_ROLE_DUPLICATED] = {"backend-role-duplicated", NULL},
    [PROBLEM_BACKEND_UNRESPONSIVE] = {"backend-unresponsive", NULL},
    [PROBLEM_FLOW_TABLE_FULL] = {"flow-table-full", NULL},
    [PROBLEM_NOTIFICATION_FAILING] = {"notification-failing", NULL},
    [PROBLEM_NOTIFICATION_LOST] = {"notification-lost", NULL},
    [PROBLEM_KEY_FILE_STALE] = {"key-file-stale", NULL},
    [PROBLEM_LISTEN_ADDRESS] = {"listen-address", "address"},
    [PROBLEM_INTERFACE_UNUSABLE] = {"interface-unusable", "interfaces"},
    [PROBLEM_ADDRESS_ADDED_EXTERNALLY] = {"address-added-externally", "intruder"},
    [PROBLEM_RULE_MISSING] = {"rule-missing", "rules"},
    [PROBLEM_SERVICES_UNAVAILABLE] = {"services-unavailable", "services"},
    [PROBLEM_PACKET_FENCE] = {"packet-fence", "fence"},
    [PROBLEM_DISK_FULL] = {"disk-full", "room"},
    [PROBLEM_KEY_ROTATION_UNFINISHED] = {"key-rotation-unfinished", "key"},
    [PROBLEM_RESET_UNSUPPORTED] = {"reset-unsupported", "connections"},
    [PROBLEM_HOOK_FAILING] = {"hook-failing", "hooks"},
    [PROBLEM_SECRET_EXPOSED] = {"secret-exposed", "secrets"},
    [PROBLEM_UNIT_MISCONFIGURED] = {"unit-misconfigured", "units"},
    [PROBLEM_ARBITER_UNUSABLE] = {"arbiter-unusable", "arbiter"},
    [PROBLEM_TAKEOVER_UNRECORDED] = {"takeover-unrecorded", "takeover"},
    [PROBLEM_OTHER] = {"other", NULL},
};
_Static_assert(LENGTH(CAUSES) == PROBLEM_CAUSES_N, "each cause has a word");

const char *problem_cause_to_string(enum problem_cause cause)
{
    return CAUSES[cause].word;
}

enum problem_cause problem_cause_from_string(const char *word)
{
    for (int i = 0; i < PROBLEM_CAUSES_N; i++) {
        if (streq(CAUSES[i].word, word)) {
            return (enum problem_cause)i;
        }
    }
    return PROBLEM_OTHER;
}

enum problem_cause problem_cause_from_reported_check(const char *check)
{
    for (int i = 0; i < PROBLEM_CAUSES_N; i++) {
        if (CAUSES[i].reported_check != NULL && streq(CAUSES[i].reported_check, check)) {
            return (enum problem_cause)i;
        }
    }
    return PROBLEM_OTHER;
}
