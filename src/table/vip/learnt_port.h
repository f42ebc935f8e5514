#ifndef VIPD_TABLE_VIP_LEARNT_PORT_H
#define VIPD_TABLE_VIP_LEARNT_PORT_H

/* The ports that clients use, as the table stores them and as nodes report them. readiness.h has the
 * functions. */

#include <stdint.h>

#include "table/limits.h"

constexpr unsigned PORT_UPDATES_MAX = 256; /* of one COMMAND_PORTS */

enum port_state : uint8_t
{
    PORT_UNKNOWN,
    PORT_WORKS,
    PORT_FAILS,
};

/* The evidence for a node's verdict. */
enum port_sign : uint8_t
{
    PORT_SIGN_NONE,
    /* With these signs, the port works. */
    PORT_SIGN_CLIENT_ANSWERED,
    PORT_SIGN_PROBE_ANSWERED,
    /* With these signs, it fails. */
    PORT_SIGN_WRONG_SOURCE,
    PORT_SIGN_PROBE_UNANSWERED,
    PORT_SIGN_NO_SOCKET,
    PORT_SIGN_CLIENTS_UNANSWERED,
};
constexpr unsigned PORT_SIGNS_N = 7;
constexpr unsigned PORT_SIGN_BITS = 3;

/* What a failure on the VIP's holder means for clients. */
enum port_impact : uint8_t
{
    PORT_IMPACT_NONE,
    PORT_IMPACT_CLIENTS_TRY, /* A stateless VIP leaves the node. */
    PORT_IMPACT_OUTAGE,      /* In addition, no other port serves clients, so the failure pages. */
};

/* These bits record what was seen while the port worked. */
enum port_fact : uint8_t
{
    PORT_FACT_PROBE_AT_VIP = 1,
    PORT_FACT_PROBE_AT_NODE = 2,
    PORT_FACT_SOCKET = 4,
    PORT_FACT_SOCKET_ON_STANDBY = 8,
    PORT_FACT_WILDCARD_SOCKET = 16, /* The holder's socket is bound to all addresses. */
    PORT_FACT_NAT_ROUTER =
        32, /* The holder translates connections from the VIP's subnet to other networks. */
};
constexpr uint8_t PORT_FACTS_ALL = 63;

struct learnt_port
{
    uint64_t sign_bits[PORT_SIGN_BITS]; /* Set i has the nodes whose sign has bit i. */
    uint16_t vip;                       /* slot */
    uint16_t number;
    bool is_udp;
    uint8_t facts; /* enum port_fact */
    /* These two describe a failure on the holder. Every move resets them. */
    enum port_impact impact;
    bool fails_since_arrival; /* The failure began before the move, or within ten seconds of it. */
};

/* The ports of all VIPs, ordered by VIP, number and protocol. Items beyond `n` are never touched. */
struct learnt_ports
{
    uint32_t n;
    struct learnt_port items[LEARNT_PORTS_TOTAL_MAX];
};

/* A node's verdict on one port. An update from the VIP's owner adds a port that the table lacks. */
struct port_update
{
    uint64_t moved; /* The update is ignored unless this is the VIP's `moved`. */
    uint16_t vip;   /* slot */
    uint16_t number;
    bool is_udp;
    enum port_sign sign;
    /* The owner's facts replace the stored ones. Any node can set PORT_FACT_SOCKET_ON_STANDBY, and none can
     * clear it. */
    uint8_t facts;
    /* The rest counts only from the owner, and the first two only with a sign of failure. */
    enum port_impact impact;
    bool fails_since_arrival;
    bool ends_trial;   /* The planner has had its time to undo the VIP's move, and has not done so. */
    bool is_forgotten; /* The port is removed. */
};

/* The arguments of COMMAND_PORTS. */
struct ports_command
{
    int8_t node; /* the slot of the reporting node */
    uint64_t id; /* its Raft id */
    uint32_t n_items;
    const struct port_update *items;
};

#endif
