#ifndef VIPD_DAEMON_REACH_PROBE_ENGINE_H
#define VIPD_DAEMON_REACH_PROBE_ENGINE_H

/* Sends the daemon's echo requests, SYNs and DNS queries, limits their rate, and says what came back
 * (docs/design/reachability.md). Its callers decide what follows from that. */

#include "daemon/context.h"
#include "io/net/port_probe.h"

enum probe_kind
{
    PROBE_ECHO,
    PROBE_SYN, /* a TCP handshake that is never completed, so that the server does not see it */
    PROBE_DNS, /* a query over UDP */
};

/* Each class has a limit of its own, so that none delays another. */
enum probe_class
{
    PROBE_CLASS_PORTS,   /* tests of the ports that clients use: 50 a second, and 50 at once */
    PROBE_CLASS_ROUTINE, /* VIPs that reply */
    PROBE_CLASS_SUSPECT, /* VIPs that have moved or are silent */
    PROBE_CLASS_OWN,     /* this node's VIPs, whose routers limit their replies */
    /* Probes of nodes, gateways and holders, on which a failover may wait, and those that accompany a probe
     * of another class. */
    PROBE_CLASS_HOSTS,
};

struct probe_request;

/* Receives the result of a probe, once, and never from within probe_engine_send(). It may send
 * probes. It is not called once the daemon closes. */
typedef void probe_result_fn(const struct probe_request *request, enum probe_result result);

struct probe_request
{
    enum probe_kind kind;
    enum probe_class class;
    struct endpoint to; /* An echo request has no port. */
    unsigned ifindex;   /* If it is 0, the routes choose the interface. */
    unsigned timeout_ms;
    probe_result_fn *on_result; /* It may be nullptr. */
    void *ud;
    uint64_t tag; /* It tells the probes of one `ud` apart. */

    /* Only an echo request has the remaining members, which are optional. */
    struct addr from;
    struct addr via; /* It goes to the MAC address of this neighbour, and so causes no ARP for `to`. */
    bool is_retry;   /* It asks vipd on the probed host to test its own firewall (io/net/echo.h). */
};

struct probe_engine;

struct probe_engine *probe_engine_new(const struct context *context);
void probe_engine_free(struct probe_engine *engine);

/* Returns whether the limit of that class permits a probe now. */
bool probe_engine_has_room(const struct probe_engine *engine, enum probe_class class);

/* Sends a probe. A SYN or a query leaves from one of this node's own addresses, and never from a VIP.
 * Returns false if the class has no room, and no result follows then. Any other failure has the result
 * PROBE_NOT_SENT, at the timeout. */
bool probe_engine_send(struct probe_engine *engine, const struct probe_request *request);

/* Returns whether the result shows that a host has the address. A firewall may answer a SYN in its name. */
static inline bool probe_is_answer(enum probe_result result)
{
    return result == PROBE_ANSWERED || result == PROBE_REFUSED;
}

#endif
