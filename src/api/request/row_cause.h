#ifndef VIPD_API_REQUEST_ROW_CAUSE_H
#define VIPD_API_REQUEST_ROW_CAUSE_H

/* Defines the stable codes that rows carry in the key `cause`, next to a message for people. Scripts rely on
 * the codes, so they must never be renamed. docs/reference/causes.md describes each of them. The codes of
 * nodes and VIPs are in table/condition_types.c. */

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
    BACKEND_CAUSE_ROLE_BARRED,
};

/* Identifies why a client of a service gets no backend. */
enum service_cause
{
    SERVICE_CAUSE_NONE = 0,
    SERVICE_CAUSE_NO_VIP_OF_FAMILY,
    SERVICE_CAUSE_VIP_UNHELD,
    SERVICE_CAUSE_OWNER_CANNOT_FORWARD,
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
    WAIT_CAUSE_UNIT_MOVE_FAILED,
    WAIT_CAUSE_NOT_SERVED,
    WAIT_CAUSE_WATCHING,
    WAIT_CAUSE_UNDONE,
};

/* Each of these functions returns the static code for `cause`, or NULL if there is no cause. */
const char *api_backend_cause_to_string(enum backend_cause cause);
const char *api_service_cause_to_string(enum service_cause cause);
const char *api_timing_cause_to_string(enum timing_cause cause);
const char *api_wait_cause_to_string(enum wait_cause cause);

#endif
