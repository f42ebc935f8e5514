#ifndef VIPD_API_REQUEST_ROW_CAUSE_H
#define VIPD_API_REQUEST_ROW_CAUSE_H

/* Defines the stable codes that rows carry in the key `cause`, next to a message for people. Scripts rely on
 * the codes, so they must never be renamed. docs/causes.md describes each of them. */

#include "ownership/view/vip_cause.h"

/* Identifies why a node is not simply up. */
enum node_cause
{
    NODE_CAUSE_NONE = 0,
    NODE_CAUSE_NO_QUORUM,
    NODE_CAUSE_HOLD_DOWN,
    NODE_CAUSE_CONNECTION_REJECTED,
    NODE_CAUSE_SHUT_DOWN,
    NODE_CAUSE_HEARTBEAT_TIMEOUT,
    NODE_CAUSE_SHUTTING_DOWN,
    NODE_CAUSE_MAINTENANCE,
    NODE_CAUSE_DRAINED,
    NODE_CAUSE_NO_LEASE,
    NODE_CAUSE_NO_PACKET_FENCE,
    NODE_CAUSE_INTERFACES_DOWN,
    NODE_CAUSE_DISK_STALLED,
};

/* Identifies why an event happened, or why a VIP moved. */
enum event_cause
{
    EVENT_CAUSE_NONE = 0,
    EVENT_CAUSE_NODE_FAILED,
    EVENT_CAUSE_INTERFACE_FAILED,
    EVENT_CAUSE_BGP_SESSION_LOST,
    EVENT_CAUSE_NO_PACKET_FENCE,
    EVENT_CAUSE_CHECK_FAILED,
    EVENT_CAUSE_ROLE_LOST,
    EVENT_CAUSE_CANNOT_FORWARD_SERVICES,
    EVENT_CAUSE_ADDRESS_REFUSED,
    EVENT_CAUSE_ATTACH_FAILED,
    EVENT_CAUSE_UNIT_FAILED,
    EVENT_CAUSE_VIP_UNREACHABLE,
    EVENT_CAUSE_UNHEALTHY,
    EVENT_CAUSE_DRAINED,
    EVENT_CAUSE_PLACED,
    EVENT_CAUSE_MANUAL,
    EVENT_CAUSE_DISABLED,
    EVENT_CAUSE_DELETED,
    EVENT_CAUSE_REBALANCE,
    EVENT_CAUSE_PREFERRED,
    EVENT_CAUSE_RETURNED,
    EVENT_CAUSE_HEARTBEAT_TIMEOUT,
    EVENT_CAUSE_SHUT_DOWN,
    EVENT_CAUSE_NO_QUORUM,
    EVENT_CAUSE_NO_HOLDER,
    EVENT_CAUSE_NOT_SERVING,
};

/* Identifies a reason why a node may be unable to hold VIPs. Each line of `explain node` tests for one such
 * reason. */
enum requirement_cause
{
    REQUIREMENT_CAUSE_NONE = 0,
    REQUIREMENT_CAUSE_WITNESS,
    REQUIREMENT_CAUSE_HOLD_DOWN,
    REQUIREMENT_CAUSE_FENCED,
    REQUIREMENT_CAUSE_NOT_ADMITTED,
    REQUIREMENT_CAUSE_REMOVING,
    REQUIREMENT_CAUSE_MAINTENANCE,
    REQUIREMENT_CAUSE_DRAINED,
    REQUIREMENT_CAUSE_SHUTTING_DOWN,
    REQUIREMENT_CAUSE_IMPAIRED,
    REQUIREMENT_CAUSE_STUCK,
    REQUIREMENT_CAUSE_DISK_STALLED,
    REQUIREMENT_CAUSE_HEARTBEAT_TIMEOUT,
    REQUIREMENT_CAUSE_NO_LEASE,
    REQUIREMENT_CAUSE_INTERFACES_UNKNOWN,
    REQUIREMENT_CAUSE_NO_PACKET_FENCE,
    REQUIREMENT_CAUSE_CANNOT_FORWARD_SERVICES,
    REQUIREMENT_CAUSE_TRACKED_INTERFACE_DOWN,
    REQUIREMENT_CAUSE_NO_INTERFACE,
    REQUIREMENT_CAUSE_INTERFACE_DOWN,
    REQUIREMENT_CAUSE_DEAD_LINK,
    REQUIREMENT_CAUSE_NO_BGP_ROUTER,
    REQUIREMENT_CAUSE_CHECK_UNKNOWN,
    REQUIREMENT_CAUSE_CHECK_FAILS,
    REQUIREMENT_CAUSE_SLOWS_TIMING,
};

/* Identifies the state of a service's backend. */
enum backend_cause
{
    BACKEND_CAUSE_NONE = 0,
    BACKEND_CAUSE_CHECK_FAILS,
    BACKEND_CAUSE_LAST_CHECK_FAILED,
    BACKEND_CAUSE_CHECK_PASSES,
    BACKEND_CAUSE_NOT_CHECKED,
    BACKEND_CAUSE_AWAITING_CHECK,
    BACKEND_CAUSE_ALL_FAILED,
    BACKEND_CAUSE_DRAINED,
    BACKEND_CAUSE_BACKUP,
    BACKEND_CAUSE_NO_REPORT,
    BACKEND_CAUSE_NODE_NOT_READY,
    BACKEND_CAUSE_UNANSWERED,
};

/* Identifies why a client of a service gets no backend. */
enum service_cause
{
    SERVICE_CAUSE_NONE = 0,
    SERVICE_CAUSE_NO_VIP_OF_FAMILY,
    SERVICE_CAUSE_VIP_UNHELD,
    SERVICE_CAUSE_CLIENT_NOT_ALLOWED,
    SERVICE_CAUSE_ALL_FAILED,
    SERVICE_CAUSE_ALL_DRAINED,
};

/* Identifies why the automatic timing is as it is, or what a change of the timing is waiting for. */
enum timing_cause
{
    TIMING_CAUSE_NONE = 0,
    TIMING_CAUSE_SLOWED_BY_PAUSE,
    TIMING_CAUSE_SLOWED_BY_DELAY,
    TIMING_CAUSE_RECENT_PAUSE,
    TIMING_CAUSE_FASTEST_ALLOWED,
    TIMING_CAUSE_DELAY_TOO_LONG,
    TIMING_CAUSE_SPEEDING_UP,
    TIMING_CAUSE_AWAITING_NODES,
    TIMING_CAUSE_AWAITING_LEASES,
};

/* Identifies why a committed change has not taken effect yet. */
enum wait_cause
{
    WAIT_CAUSE_NONE = 0,
    WAIT_CAUSE_NO_QUORUM,
    WAIT_CAUSE_NOT_APPLIED,
    WAIT_CAUSE_VIP_PENDING,
    WAIT_CAUSE_NODE_PENDING,
    WAIT_CAUSE_SERVICE_PENDING,
    WAIT_CAUSE_MAINTENANCE_PENDING,
    WAIT_CAUSE_REBALANCING,
    WAIT_CAUSE_PROVIDER_MOVE_FAILED,
};

/* Each of these functions returns the static code for `cause`, or NULL if there is no cause. */
const char *api_vip_cause_to_string(enum vip_cause cause);
const char *api_node_cause_to_string(enum node_cause cause);
const char *api_event_cause_to_string(enum event_cause cause);
const char *api_requirement_cause_to_string(enum requirement_cause cause);
const char *api_backend_cause_to_string(enum backend_cause cause);
const char *api_service_cause_to_string(enum service_cause cause);
const char *api_timing_cause_to_string(enum timing_cause cause);
const char *api_wait_cause_to_string(enum wait_cause cause);

#endif
