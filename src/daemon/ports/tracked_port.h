#ifndef VIPD_DAEMON_PORTS_TRACKED_PORT_H
#define VIPD_DAEMON_PORTS_TRACKED_PORT_H

/* Follows one port of a VIP from survey to survey, and turns what this node sees into a settled verdict
 * (docs/design/readiness.md). The functions are pure. A time is a daemon_now_ms(), or 0 for "never". */

#include "io/fence/ebpf/watched_map.h"
#include "io/net/port_probe.h"
#include "table/vip/readiness.h"

/* Any verdict but "works" counts only when it has lasted this long. */
constexpr uint64_t PORT_SETTLE_MS = 3000;
/* A port is learnt when it has had this many clients. */
constexpr uint64_t PORT_CLIENTS_MIN = 3;
/* A client's attempt or answer says something about its port for this long. */
constexpr uint64_t PORT_CLIENT_MEMORY_MS = 10ull * 60 * 1000;

/* The last probe of an endpoint that has a result. */
struct probe_record
{
    uint64_t asked_ms;
    uint64_t ended_ms;
    enum probe_result result;
};

/* The inodes of a port's sockets, or 0. */
struct port_sockets
{
    uint32_t for_vip; /* It is bound to the VIP, or to all addresses. */
    uint32_t at_node; /* It is bound to the node's own address. */
    bool is_wildcard;
};

enum port_role : uint8_t
{
    PORT_ROLE_STANDBY,
    PORT_ROLE_UNJUDGED, /* a standby whose server may start on arrival */
    PORT_ROLE_ARRIVING, /* the owner, while it lacks the address or starts hooks or units */
    PORT_ROLE_HOLDER,
};

/* What one survey has found for a port. */
struct port_sample
{
    uint64_t now_ms;
    uint64_t moved; /* the VIP's */
    enum port_role role;
    bool has_units;
    bool is_paused;
    uint8_t facts;                          /* as in the table */
    const struct fence_port_counts *counts; /* nullptr if this node cannot count clients */
    struct port_sockets sockets;
    struct probe_record at_node;
    struct probe_record at_other_vip; /* of the same port, at a VIP where that probe has been answered */
};

/* How soon the port needs a probe. */
enum probe_need : uint8_t
{
    PROBE_NEED_NONE,
    PROBE_NEED_ROUTINE,
    PROBE_NEED_REPEATED, /* The port fails, and its recovery should be noticed soon. */
    PROBE_NEED_URGENT,   /* The verdict is open. */
};

/* The signs that a change of the site can refute. */
enum port_source : uint8_t
{
    PORT_SOURCE_VIP_PROBE,
    PORT_SOURCE_NODE_PROBE,
    PORT_SOURCE_SOCKET,
    PORT_SOURCES_N,
};

/* What this node knows of a port since the VIP's last move. */
struct port_tenure
{
    uint64_t moved;
    bool has_seen_move; /* Otherwise the port or the daemon is younger than the move. */
    uint64_t began_ms;
    uint64_t ready_ms;  /* since when this node is the holder */
    uint64_t paused_ms; /* when the VIP was last paused */
    struct fence_port_counts counts;
    uint64_t served_ms;    /* A client has been answered here at this time or later. */
    uint64_t attempted_ms; /* when the last attempt was noticed */
    uint64_t waiting_ms;   /* since when attempts have had no answer */
    uint64_t doubt_ms;
    struct probe_record at_vip;
    uint8_t seen_facts;
    uint8_t refuted_facts;
    uint8_t n_overruled[PORT_SOURCES_N];   /* how often the port has worked although that sign had failed */
    uint64_t overruled_ms[PORT_SOURCES_N]; /* the time of the last such failure */

    enum port_state pending_state; /* what the signs have said since `pending_ms` */
    uint64_t pending_ms;
    uint64_t settled_ms; /* when that had lasted long enough */
    bool are_clients_trying;
    bool fails_since_arrival;
};

struct tracked_port
{
    bool has_probe; /* It is a TCP port, or that of a name server. */
    bool is_udp;
    enum port_role role;
    enum port_sign sign; /* the settled verdict */
    uint8_t facts;
    uint64_t sampled_ms;
    uint64_t answered_ms; /* when any node has last answered a client */
    struct port_sockets sockets;
    struct probe_record at_node;
    struct port_tenure tenure;

    /* These count the clients of one socket, until the port is learnt. */
    uint64_t socket_ms;
    uint64_t n_earlier_clients;

    /* This node's last failure as the holder. */
    enum port_sign remembered_sign;
    uint64_t remembered_until_ms;
    uint16_t n_failed_tenures;
};

void tracked_port_init(struct tracked_port *port, uint16_t number, bool is_udp);

/* Takes over what the table says of this node, as after a restart. */
void tracked_port_adopt(struct tracked_port *port, const struct learnt_port *learnt, int node,
                        const struct port_sample *sample);

void tracked_port_update(struct tracked_port *port, const struct port_sample *sample);

/* Returns whether a port that the table lacks has had enough clients. */
bool tracked_port_can_be_learnt(const struct tracked_port *port);

/* Returns whether the port may be learnt or change its verdict within seconds. */
bool tracked_port_is_open(const struct tracked_port *port, bool is_learnt);

/* Returns whether the signs show a failure that has yet to last long enough. */
bool tracked_port_begins_to_fail(const struct tracked_port *port);

/* Returns whether a planned move to this node must still wait for the verdict. */
bool tracked_port_is_on_trial(const struct tracked_port *port);

/* Returns whether the port has failed since the VIP's arrival for so long that the move is to stand. */
bool tracked_port_has_outlasted_trial(const struct tracked_port *port);

/* Returns whether the port does not seem to fail, and has answered a client lately. */
bool tracked_port_serves_clients(const struct tracked_port *port);

enum probe_need tracked_port_need_vip_probe(const struct tracked_port *port, bool is_learnt);
enum probe_need tracked_port_need_node_probe(const struct tracked_port *port);

#endif
