#ifndef VIPD_TABLE_SERVICE_H
#define VIPD_TABLE_SERVICE_H

/* Services: the traffic to some ports of some VIPs is distributed over backends. The table has what users ask for; how a backend is
 * doing each node finds out for itself (struct service_health), and nothing of that is replicated. */

#include "base/addr.h"
#include "table/limits.h"

enum service_protocol
{
    SERVICE_TCP = 0,
    SERVICE_UDP,
};
#define SERVICE_PROTOCOLS_N 2

enum service_mode
{
    SERVICE_NAT = 0, /* backends see the VIP as the client */
    SERVICE_DIRECT,  /* backends have the VIP, too, and answer clients themselves; same link, same port */
};

/* What a backend's health check does. */
enum service_check_kind
{
    SERVICE_CHECK_PORT = 0, /* the service's own port: TCP accepts a connection; UDP does not refuse a datagram, and the host answers an echo */
    SERVICE_CHECK_TCP,      /* a connection is accepted */
    SERVICE_CHECK_HTTP,     /* the answer's status is 2xx or 3xx */
    SERVICE_CHECK_EXEC,     /* a program in the node's directory of checks ends with 0 */
};
#define SERVICE_CHECK_KINDS_N 4

struct service_check
{
    enum service_check_kind kind;
    char target[SERVICE_TARGET_SIZE]; /* http: the path; exec: the program; else empty */
    uint16_t port;                    /* that is asked; 0 = the one that the backend serves */
    uint32_t every_ms, timeout_ms;    /* as of other health checks (table/target.h) */
    uint8_t fall, rise;
};

struct backend
{
    struct endpoint at; /* port 0: the one that the client asked for; in direct mode it is that one always */
    uint16_t weight;    /* 1..BACKEND_WEIGHT_MAX */
    bool draining;      /* its flows stay, new ones go elsewhere */
    uint8_t place;      /* among those of its address family, below BACKENDS_MAX, as long as it is in the service: placement/slots.h */
    uint64_t added;     /* index of the entry that added it */
};
#define BACKEND_WEIGHT_DEFAULT 100
#define BACKEND_WEIGHT_MAX 1000

/* The whole of a service. VIPs, ports, allowed prefixes and backends are in ascending order, each of them once. */
struct service
{
    char name[NAME_SIZE]; /* empty = slot free */
    enum service_protocol protocol;
    enum service_mode mode;
    bool sticky;        /* the client's address alone chooses the backend, and not its port, too */
    bool keep;          /* connections of a failed backend are left alone, and UDP clients of one that is drained */
    uint8_t n_vips;     /* at least one */
    uint8_t n_ports;    /* at least one */
    uint8_t n_allow;    /* 0: every client */
    uint8_t n_backends; /* at least one */
    uint16_t vips[SERVICE_VIPS_MAX]; /* slots of the table's VIPs */
    uint16_t ports[SERVICE_PORTS_MAX];
    struct prefix allow[SERVICE_ALLOW_MAX]; /* clients that may; others' packets are dropped */
    struct service_check check;
    struct backend backends[BACKENDS_MAX]; /* those of the VIP's address family are used for it; each VIP has some */
    uint64_t seed;    /* of the choice of backends; it stays as long as the service */
    uint64_t created; /* index of the entry that made it */
    uint64_t changed; /* ... and that changed it last */
};

/* What one node's checks say of the backends, by their places in the service: bit i is backends[i]. Those in neither set are not
 * known yet. */
struct service_health
{
    uint32_t passing, failing;
    bool fresh; /* this node saw the service come: backends that came with it are used before they have been checked */
};

/* The backends that new flows go to: those that pass. If none does, all that are not draining, which *ret_all_failed (may be NULL)
 * says; 0: all are draining. */
uint32_t service_used(const struct service *service, const struct service_health *health, bool *ret_all_failed);

/* The backends whose flows stay with them; the flows of others move (UDP) or are reset (TCP). Those that are drained or taken out keep connections of TCP,
 * which end some day. */
uint32_t service_kept(const struct service *service, const struct service_health *health);

#endif
