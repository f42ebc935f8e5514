/* This table has a row for each cause of a problem. tests/layers/reference_tables.py writes the manual's
 * column from it. A released name or severity never changes. */

#include "api/notify/alert_rules.h"

#include "base/base.h"

/* clang-format off */
#define SILENT {ALERT_SOURCE_NONE}
#define WARNING(delay_s) {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, ALERT_NAME_PROBLEM, delay_s}
#define NAMED(severity, name, begins, ends) {ALERT_SOURCE_PROBLEM, severity, name, 0, true, begins, ends}
#define OUTAGE(name, begins) \
    {ALERT_SOURCE_OUTAGE, SEVERITY_CRITICAL, name, 0, true, begins, "the outage of VIP {subject} has ended"}
#define NO_QUORUM {ALERT_SOURCE_NODE_ITSELF, SEVERITY_CRITICAL, "VipdNoQuorum", 10, true}
#define NODE_FAILED \
    {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, ALERT_NAME_NODE_DOWN, 0, true, \
     "node {node} failed (heartbeat timeout)", "node {node} is back"}

static const struct alert_rule RULES[PROBLEM_CAUSES_N] = {
    /* Outages */
    [PROBLEM_VIP_UNHELD] = OUTAGE("VipdVipDown", "VIP {subject} is not held by any node"),
    [PROBLEM_VIP_MOVE_OVERDUE] = OUTAGE("VipdVipDown", "VIP {subject} is still moving, and is not held by any node"),
    [PROBLEM_LONG_LEASE_WAIT] = OUTAGE("VipdVipDown", "VIP {subject} is not held, and waits for a long lease to expire"),
    [PROBLEM_VIP_NOT_SERVING] = OUTAGE("VipdVipNotServing", "VIP {subject} is held, but is not serving its clients"),
    [PROBLEM_VIP_UNREACHABLE] = OUTAGE("VipdVipUnreached", "VIP {subject} is unreachable, although {node} holds it"),
    [PROBLEM_NO_QUORUM] = NO_QUORUM,
    [PROBLEM_NOT_ACKNOWLEDGED] = NO_QUORUM,

    /* Failed nodes */
    [PROBLEM_NODE_DOWN] = NODE_FAILED,
    [PROBLEM_NODE_REJECTED] = NODE_FAILED,
    [PROBLEM_NODE_HOLD_DOWN] = NODE_FAILED,
    [PROBLEM_NODE_CANNOT_RECEIVE] = NODE_FAILED,
    [PROBLEM_UDP_BLOCKED] = NODE_FAILED,
    [PROBLEM_NODE_STOPPED] = {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, "VipdNodeDown", 120, false,
        "node {node} was shut down, and has not returned", "node {node} is back"},

    /* Faults with an alert of their own */
    [PROBLEM_ADDRESS_CONFLICT] = NAMED(SEVERITY_CRITICAL, "VipdAddressConflict",
        NULL, "the address conflict on VIP {subject} is over"),
    [PROBLEM_ADDRESS_REFUSED] = NAMED(SEVERITY_WARNING, "VipdAddressRefused",
        "{node} cannot take the address of VIP {subject}",
        "{node} no longer refuses the address of VIP {subject}"),
    [PROBLEM_CHECK_FAILING] = NAMED(SEVERITY_WARNING, "VipdCheckFails",
        "check {subject} fails on {node}",
        "check {subject} no longer fails on {node}"),
    [PROBLEM_ROLE_MISSING] = NAMED(SEVERITY_WARNING, "VipdRoleMissing",
        "check {subject}: no node has the role",
        "check {subject}: a node has the role again"),
    [PROBLEM_ROLE_DUPLICATED] = NAMED(SEVERITY_CRITICAL, "VipdRoleSplit",
        "check {subject}: several nodes have the role that only one should have",
        "check {subject}: there are no longer several nodes with the role"),
    [PROBLEM_BACKEND_FAILING] = NAMED(SEVERITY_WARNING, "VipdBackendDown",
        "service {subject}: backend {backend} fails its check",
        "service {subject}: backend {backend} no longer fails its check"),
    [PROBLEM_BACKENDS_FAILING] = NAMED(SEVERITY_CRITICAL, "VipdServiceDown",
        "service {subject} is down: no backend passes its check",
        "service {subject} is no longer down"),
    [PROBLEM_BACKEND_ROLE_DUPLICATED] = NAMED(SEVERITY_CRITICAL, "VipdRoleSplit",
        "service {subject}: several backends have the role that only one should have",
        "service {subject}: there are no longer several backends with the role"),
    [PROBLEM_PACKET_FENCE] = NAMED(SEVERITY_WARNING, "VipdFenceRefused",
        "node {node} cannot load the packet fence: it votes, but holds no VIP",
        "node {node} no longer reports a packet fence error"),
    [PROBLEM_SERVICES_UNAVAILABLE] = NAMED(SEVERITY_WARNING, "VipdServicesRefused",
        "node {node} cannot forward services",
        "node {node} no longer reports an error in forwarding services"),

    /* Other problems, by the seconds for which they must last */
    [PROBLEM_SERVED_WITHOUT_QUORUM] = WARNING(10),
    [PROBLEM_DISK_ERROR] = WARNING(10),
    [PROBLEM_DISK_FULL] = WARNING(10),
    [PROBLEM_ARBITER_UNUSABLE] = WARNING(10),
    [PROBLEM_GATEWAY_UNSUITABLE] = WARNING(10),
    [PROBLEM_TAKEOVER_UNRECORDED] = WARNING(10),
    [PROBLEM_VIP_FLAPPING] = {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, ALERT_NAME_PROBLEM, 10, false,
        NULL, "no VIP is flapping any more"},
    [PROBLEM_FLOW_TABLE_FULL] = WARNING(10),
    [PROBLEM_NO_ARBITER] = {ALERT_SOURCE_PROBLEM, SEVERITY_WARNING, ALERT_NAME_PROBLEM, 30, false,
        "the pair cannot use its gateway as the arbiter, so it does not fail over",
        "the pair no longer waits for its gateway"},
    [PROBLEM_NODE_LINKS_DOWN] = WARNING(30),
    [PROBLEM_VIP_NOT_YET_EXCLUSIVE] = WARNING(30),
    [PROBLEM_PATH_BROKEN] = WARNING(30),
    [PROBLEM_DISK_STALLED] = WARNING(30),
    [PROBLEM_LINK_ISOLATED] = WARNING(30),
    [PROBLEM_VIP_PARTLY_REACHABLE] = WARNING(30),
    [PROBLEM_ROUTE_REJECTED] = WARNING(30),
    [PROBLEM_PROVIDER_FAILED] = WARNING(30),
    [PROBLEM_BACKEND_UNRESPONSIVE] = WARNING(30),
    [PROBLEM_BACKEND_ROUTE_MISSING] = WARNING(30),
    [PROBLEM_LISTEN_ADDRESS] = WARNING(30),
    [PROBLEM_INTERFACE_UNUSABLE] = WARNING(30),
    [PROBLEM_ADDRESS_ADDED_EXTERNALLY] = WARNING(30),
    [PROBLEM_VIP_PACKETS_DROPPED] = WARNING(30),
    [PROBLEM_PORTS_NOT_CLOSED] = WARNING(30),
    [PROBLEM_RULE_MISSING] = WARNING(30),
    [PROBLEM_HOOK_FAILING] = WARNING(30),
    [PROBLEM_TIMING_TOO_FAST] = WARNING(30),
    [PROBLEM_CLOCK_SLEWED] = WARNING(120),
    [PROBLEM_CHECK_CIRCULAR] = WARNING(120),
    [PROBLEM_GROUP_SPLIT] = WARNING(120),
    [PROBLEM_TWO_VOTERS] = WARNING(120),
    [PROBLEM_HEARTBEATS_OFF_GATEWAY_LINK] = WARNING(120),
    [PROBLEM_BGP_NO_ROUTER] = WARNING(120),
    [PROBLEM_BIRD_NOT_RUNNING] = WARNING(120),
    [PROBLEM_BIRD_CONFIG_REJECTED] = WARNING(120),
    [PROBLEM_BIRD_ROUTES_MISSING] = WARNING(120),
    [PROBLEM_BFD_PORT_IN_USE] = WARNING(120),
    [PROBLEM_BFD_DOWN] = WARNING(120),
    [PROBLEM_BGP_LOCAL_AS_REJECTED] = WARNING(120),
    [PROBLEM_BGP_ROUTER_AS_MISMATCH] = WARNING(120),
    [PROBLEM_BGP_CONNECTION_REFUSED] = WARNING(120),
    [PROBLEM_BGP_NO_RESPONSE] = WARNING(120),
    [PROBLEM_BGP_SESSION_DOWN] = WARNING(120),
    [PROBLEM_BGP_SESSION_FAULT] = WARNING(120),
    [PROBLEM_BGP_FAMILY_REFUSED] = WARNING(120),
    [PROBLEM_BGP_ROUTE_REFUSED] = WARNING(120),
    [PROBLEM_BGP_VIP_IN_SUBNET] = WARNING(120),
    [PROBLEM_UNIT_FAILED_ELSEWHERE] = WARNING(120),
    [PROBLEM_UNIT_MISCONFIGURED] = WARNING(120),
    [PROBLEM_RESET_UNSUPPORTED] = WARNING(120),
    [PROBLEM_SECRET_EXPOSED] = WARNING(120),
    [PROBLEM_OTHER] = WARNING(120),
    [PROBLEM_NODE_DRAINED] = WARNING(900),
    [PROBLEM_MAINTENANCE_INTERRUPTED] = WARNING(900),
    [PROBLEM_MIXED_VERSIONS] = WARNING(3600),
    [PROBLEM_KEY_ROTATION_UNFINISHED] = WARNING(3600),

    /* An outage, a lost quorum or an event already reports these causes. */
    [PROBLEM_UNIT_DOWN] = SILENT,
    [PROBLEM_BACKENDS_DRAINED] = SILENT,
    [PROBLEM_NOT_STARTED] = SILENT,
    [PROBLEM_CLUSTER_LINK_DOWN] = SILENT,
    [PROBLEM_NO_LEADER] = SILENT,
    [PROBLEM_ELECTION_WAITS_FOR_DISK] = SILENT,
    [PROBLEM_LEADER_UNREACHABLE] = SILENT,
    [PROBLEM_CATCHING_UP] = SILENT,
    [PROBLEM_NOTIFICATION_FAILING] = SILENT,
    [PROBLEM_NOTIFICATION_LOST] = SILENT,

    /* Only `vipctl doctor` shows these causes. */
    [PROBLEM_OK] = SILENT,
    [PROBLEM_DISK_SLOW] = SILENT,
    [PROBLEM_EARLIER_DEFAULT] = SILENT,
    [PROBLEM_TOO_MANY_ROUTES] = SILENT,
    [PROBLEM_ROUTING_TABLE_UNSELECTED] = SILENT,
    [PROBLEM_TUNNEL_NOT_BALANCED] = SILENT,
    [PROBLEM_PUBLISHED_PORT_ALONE] = SILENT,
    [PROBLEM_PUBLISHED_PORT_PROXIED] = SILENT,
    [PROBLEM_ARBITER_UNTRIED] = SILENT,
    [PROBLEM_HEARTBEAT_NETWORK] = SILENT,
    [PROBLEM_NO_REDUNDANCY] = SILENT,
    [PROBLEM_KEEPING_UNSUPPORTED] = SILENT,
    [PROBLEM_ARP_LIMITED] = SILENT,
    [PROBLEM_KEY_FILE_STALE] = SILENT,
};
/* clang-format on */

const struct alert_rule *alert_rules_get(enum problem_cause cause)
{
    return &RULES[cause];
}
