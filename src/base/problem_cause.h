#ifndef VIPD_BASE_PROBLEM_CAUSE_H
#define VIPD_BASE_PROBLEM_CAUSE_H

/* The stable codes in the key `cause` of findings and of BGP sessions. Scripts rely on them. */

#include <stdbool.h>
#include <stdint.h>

#include "base/severity.h"

enum problem_cause
{
    PROBLEM_OK,
    PROBLEM_NOT_STARTED,
    PROBLEM_NO_QUORUM,
    PROBLEM_NOT_ACKNOWLEDGED,
    PROBLEM_UDP_BLOCKED,
    PROBLEM_CLUSTER_LINK_DOWN,
    PROBLEM_NO_LEADER,
    PROBLEM_ELECTION_WAITS_FOR_DISK,
    PROBLEM_LEADER_UNREACHABLE,
    PROBLEM_CATCHING_UP,
    PROBLEM_NODE_DOWN,
    PROBLEM_NODE_STOPPED,
    PROBLEM_NODE_REJECTED,
    PROBLEM_NODE_HOLD_DOWN,
    PROBLEM_NODE_CANNOT_RECEIVE,
    PROBLEM_NODE_DRAINED,
    PROBLEM_NODE_LINKS_DOWN,
    PROBLEM_PATH_BROKEN,
    PROBLEM_DISK_STALLED,
    PROBLEM_DISK_ERROR,
    PROBLEM_DISK_SLOW,
    PROBLEM_CLOCK_SLEWED,
    PROBLEM_ADDRESS_CONFLICT,
    PROBLEM_CHECK_FAILING,
    PROBLEM_CHECK_CIRCULAR,
    PROBLEM_ROLE_MISSING,
    PROBLEM_ROLE_DUPLICATED,
    PROBLEM_VIP_UNHELD,
    PROBLEM_VIP_NOT_SERVING,
    PROBLEM_VIP_MOVE_OVERDUE,
    PROBLEM_SERVED_WITHOUT_QUORUM,
    PROBLEM_VIP_NOT_YET_EXCLUSIVE,
    PROBLEM_LONG_LEASE_WAIT,
    PROBLEM_VIP_FLAPPING,
    PROBLEM_VIP_UNREACHABLE,
    PROBLEM_VIP_PARTLY_REACHABLE,
    PROBLEM_LINK_ISOLATED,
    PROBLEM_ADDRESS_REFUSED,
    PROBLEM_ROUTE_REJECTED,
    PROBLEM_MAINTENANCE_INTERRUPTED,
    PROBLEM_MIXED_VERSIONS,
    PROBLEM_VIP_NEVER_ANSWERED,
    PROBLEM_GROUP_SPLIT,
    PROBLEM_TWO_VOTERS,
    PROBLEM_NO_ARBITER,
    PROBLEM_ARBITER_UNTRIED,
    PROBLEM_HEARTBEAT_NETWORK,
    PROBLEM_NO_REDUNDANCY,
    PROBLEM_TIMING_TOO_FAST,
    PROBLEM_BGP_NO_ROUTER,
    PROBLEM_BIRD_NOT_RUNNING,
    PROBLEM_BIRD_CONFIG_REJECTED,
    PROBLEM_BIRD_ROUTES_MISSING,
    PROBLEM_BFD_PORT_IN_USE,
    PROBLEM_BFD_DOWN,
    PROBLEM_BGP_LOCAL_AS_REJECTED,
    PROBLEM_BGP_ROUTER_AS_MISMATCH,
    PROBLEM_BGP_CONNECTION_REFUSED,
    PROBLEM_BGP_NO_RESPONSE,
    PROBLEM_BGP_SESSION_DOWN,
    PROBLEM_BGP_SESSION_FAULT,
    PROBLEM_BGP_FAMILY_REFUSED,
    PROBLEM_BGP_ROUTE_REFUSED,
    PROBLEM_BGP_VIP_IN_SUBNET,
    PROBLEM_UNIT_DOWN,
    PROBLEM_UNIT_FAILED_ELSEWHERE,
    PROBLEM_PROVIDER_FAILED,
    PROBLEM_BACKEND_FAILING,
    PROBLEM_BACKENDS_DRAINED,
    PROBLEM_BACKENDS_FAILING,
    PROBLEM_BACKEND_ROLE_DUPLICATED,
    PROBLEM_BACKEND_UNRESPONSIVE,
    PROBLEM_BACKEND_ROUTE_MISSING,
    PROBLEM_FLOW_TABLE_FULL,
    PROBLEM_NOTIFICATION_FAILING,
    PROBLEM_NOTIFICATION_LOST,
    PROBLEM_KEY_FILE_STALE,
    PROBLEM_LISTEN_ADDRESS,
    PROBLEM_INTERFACE_UNUSABLE,
    PROBLEM_ADDRESS_ADDED_EXTERNALLY,
    PROBLEM_VIP_PACKETS_DROPPED,
    PROBLEM_PORTS_NOT_CLOSED,
    PROBLEM_RULE_MISSING,
    PROBLEM_SERVICES_UNAVAILABLE,
    PROBLEM_TOO_MANY_ROUTES,
    PROBLEM_ROUTING_TABLE_UNSELECTED,
    PROBLEM_TUNNEL_NOT_BALANCED,
    PROBLEM_PUBLISHED_PORT_ALONE,
    PROBLEM_PUBLISHED_PORT_PROXIED,
    PROBLEM_PACKET_FENCE,
    PROBLEM_DISK_FULL,
    PROBLEM_KEY_ROTATION_UNFINISHED,
    PROBLEM_RESET_UNSUPPORTED,
    PROBLEM_KEEPING_UNSUPPORTED,
    PROBLEM_ARP_LIMITED,
    PROBLEM_HOOK_FAILING,
    PROBLEM_SECRET_EXPOSED,
    PROBLEM_UNIT_MISCONFIGURED,
    PROBLEM_ARBITER_UNUSABLE,
    PROBLEM_HEARTBEATS_OFF_GATEWAY_LINK,
    PROBLEM_TAKEOVER_UNRECORDED,
    PROBLEM_OTHER,
};
#define PROBLEM_CAUSES_N (PROBLEM_OTHER + 1)

/* The alert for the causes that have no name of their own. It has the label `cause`. */
#define ALERT_NAME_PROBLEM "VipdProblem"
#define ALERT_NAME_NODE_DOWN "VipdNodeDown"
#define ALERT_NAME_VIP_DOWN "VipdVipDown"

enum alert_source
{
    ALERT_SOURCE_MISSING = 0, /* The cause has no row, which is a bug. */
    ALERT_SOURCE_NONE,        /* The cause is silent. */
    ALERT_SOURCE_PROBLEM,     /* Each problem is an alert. */
    ALERT_SOURCE_OUTAGE,      /* Each VIP that has an outage has an alert. */
    ALERT_SOURCE_NODE_ITSELF, /* No leader can report the cause, so a node without a quorum does. */
};

struct alert_rule
{
    enum alert_source source;
    enum severity severity;
    const char *name;
    uint32_t delay_s; /* The problem must last this long. */
    /* These templates have the placeholders {node}, {subject} and {backend}. Without `begins`, the summary is
     * the problem's detail. */
    const char *begins;
    const char *ends;
};

struct problem_cause_row
{
    const char *word;
    const char *category; /* the key `check` of its findings, or NULL if `status` does not list the cause */
    struct alert_rule alert;
};

const struct problem_cause_row *problem_cause_get_row(enum problem_cause cause);

/* Returns the word for `cause` in JSON, for example "node-down". */
const char *problem_cause_to_string(enum problem_cause cause);

/* Returns the cause whose word is `word`, or PROBLEM_OTHER. */
enum problem_cause problem_cause_from_string(const char *word);

#endif
