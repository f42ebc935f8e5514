#ifndef VIPD_TABLE_CONDITION_KIND_H
#define VIPD_TABLE_CONDITION_KIND_H

/* Lists the kinds of condition (table/condition.h). The row of a kind in condition_types.c says what it
 * means. */

#include <stdint.h>

#include "table/enum_count.h"
#include "table/format.h"

/* Moves and the history store these numbers, so a new kind must be appended. */
enum condition_kind : uint8_t
{
    CONDITION_NONE = 0,

    /* A node is out of service. */
    CONDITION_HOLD_DOWN,
    CONDITION_CONNECTION_REJECTED,
    CONDITION_SHUT_DOWN,
    CONDITION_UDP_BLOCKED,
    CONDITION_HEARTBEAT_TIMEOUT, /* The node is down or fenced. */
    CONDITION_WITNESS,
    CONDITION_FENCED,
    CONDITION_NOT_ADMITTED,
    CONDITION_REMOVING,
    CONDITION_MAINTENANCE,
    CONDITION_DRAINED,
    CONDITION_SHUTTING_DOWN,
    CONDITION_NO_REPLIES, /* The leader receives heartbeats that show no lease. */

    /* A node does not count as a voter or as a holder. */
    CONDITION_ABSENT, /* The node is silent, cleared or shutting down. */
    CONDITION_NO_MAJORITY,
    CONDITION_CLOCK_SLEWED,
    CONDITION_DISK_UNWRITABLE,
    CONDITION_LEADER_UNREACHABLE,

    /* A node reports a fault of its host (table/node_fault.h). */
    CONDITION_NO_PACKET_FENCE,
    CONDITION_CANNOT_FORWARD_SERVICES,

    /* A node gets no VIPs. */
    CONDITION_INTERFACES_DOWN,
    CONDITION_STUCK,
    CONDITION_DISK_STALLED,
    CONDITION_DOWN,
    CONDITION_LEASE_EXPIRED,
    CONDITION_LEASE_NOT_RENEWED,
    CONDITION_NO_LEASE, /* The node is not in core_usable(), for any reason. */
    CONDITION_INTERFACES_UNKNOWN,
    CONDITION_SLOWS_TIMING,

    /* A node has not returned from its maintenance. */
    CONDITION_NOT_RESTARTED,
    CONDITION_NOT_REBOOTED,
    CONDITION_CATCHING_UP,
    CONDITION_REPORT_PENDING,
    CONDITION_ROLE_NOT_UNIQUE,
    CONDITION_BACKEND_PENDING,

    /* A VIP would not work on a node. */
    CONDITION_NO_INTERFACE,
    CONDITION_IPV6_DISABLED,
    CONDITION_INTERFACE_DOWN,
    CONDITION_NO_BGP_ROUTER,
    CONDITION_TRACKED_INTERFACE_DOWN,
    CONDITION_TRACKED_INTERFACE_UNKNOWN,
    CONDITION_CHECK_FAILS,
    CONDITION_CHECK_UNKNOWN,
    CONDITION_ROLE_LOST,
    CONDITION_DEAD_LINK,
    CONDITION_LINK_UNTESTED,
    CONDITION_UNHEALTHY, /* A fault has moved the VIP, but it is not known which. */

    /* A VIP has failed on a node. */
    CONDITION_ADDRESS_REFUSED,
    CONDITION_ATTACHED_ADDRESS_REFUSED, /* The kernel refuses a VIP that has an attach program. */
    CONDITION_ATTACH_FAILED,
    CONDITION_UNIT_FAILED,
    CONDITION_VIP_UNREACHABLE,

    /* Another host has a VIP's address. The detail is its MAC address. */
    CONDITION_VMAC_TAKEN,
    CONDITION_VMAC_DEFENDED,
    CONDITION_ADDRESS_TAKEN,
    CONDITION_ADDRESS_TAKEN_FIRST, /* See table/vip/first_probe.h. */
    CONDITION_EVERY_ADDRESS_TAKEN,
    CONDITION_ADDRESS_YIELDED,
    CONDITION_ADDRESS_DEFENDED,

    /* A VIP has no owner, or this node cannot know its state. */
    CONDITION_NO_QUORUM,
    CONDITION_OWNER_UNHEARD,
    CONDITION_OWNER_UNHEARD_WITHOUT_QUORUM,
    CONDITION_NO_NODE_PASSES_CHECKS,
    CONDITION_NO_ELIGIBLE_NODE,

    /* A VIP's move has not finished. */
    CONDITION_CHOOSING_NODE,
    CONDITION_AWAITING_CLIENTS, /* A planned move is on trial, because no client has had an answer yet. */
    CONDITION_AWAITING_UNIT_STOP,
    CONDITION_AWAITING_RELEASE,
    CONDITION_AWAITING_HOOK,
    CONDITION_ATTACHING,
    CONDITION_TAKING,
    CONDITION_UNITS_STARTING,
    CONDITION_AWAITING_PROVIDER,
    CONDITION_AWAITING_DRY_RUN,

    /* A rule of the placement decides against a node. */
    CONDITION_NOT_IN_NODES,
    CONDITION_APART,
    CONDITION_PINNED_ELSEWHERE,
    CONDITION_RETURNING_ELSEWHERE,
    CONDITION_GROUP_ELSEWHERE,
    CONDITION_GROUP_INELIGIBLE,
    CONDITION_LESS_PREFERRED,
    CONDITION_NO_REASON_TO_MOVE,
    CONDITION_MORE_VIPS,
    CONDITION_TIE,
    CONDITION_LAST_RESORT, /* The node is chosen although a required check fails. */

    CONDITION_BACKENDS_FAIL,    /* All backends of one of a VIP's services fail. */
    CONDITION_RIVAL_ANSWERS,    /* A VIP's owner has just started, and another host answers for the VIP. */
    CONDITION_BACKENDS_DRAINED, /* All backends of one of a VIP's services are drained. */
    CONDITION_BACKENDS_SILENT,  /* No reply of any of them comes back through the VIP's owner. */
    CONDITION_CLIENTS_REFUSED,  /* A VIP's server has refused a client, and then failed a run of a check. */
    CONDITION_ROLE_BARRED,      /* A node may be a stale primary (table/role_bar.h). */
    CONDITION_LINK_FLAPPING,    /* A node's interface for a VIP goes down again and again. */
    CONDITION_PORT_DEAD,        /* A VIP's server has stopped, and its clients are refused. */
    CONDITION_GATEWAY_LOST, /* A node's gateways have stopped replying, and those of another node have not. */
    CONDITION_CLIENTS_UNANSWERED, /* After a planned move, the clients get no answer on the new owner. */
    CONDITION_ROLE_GIVEN_UP,      /* A VIP's owner says that it is a replica, as in a switchover. */
};
#define CONDITION_KINDS_N 97
ASSERT_ENUM_COUNT(condition_kind, CONDITION_KINDS_N);

/* The condition that has caused a move or an event. */
struct stored_cause
{
    enum condition_kind kind; /* CONDITION_NONE if no fault was the cause, and in older formats */
    uint8_t check;            /* one more than the slot of the check that has failed; 0 = none */
};

#endif
