#ifndef VIPD_DAEMON_SERVICES_H
#define VIPD_DAEMON_SERVICES_H

/* Services on this node: their programs in the kernel (services.c), their flows (flows.c, copies.c), and their backends (backends.c). */

#include <stdatomic.h>

#include "daemon/daemon.h"
#include "io/balance/balance.h"

struct served_vip
{
    int slot;
    struct addr addr;
    enum balance_state state;
    bool shared; /* other nodes forward, too: all tell each other of flows */
};

/* The flows of this node on their way to another one, as datagrams, and the other way round. */
struct flows_copied
{
    uint32_t copy;      /* its number; 0: none has begun */
    uint32_t sent;      /* datagrams */
    uint32_t answered;  /* of them, the node has read these or missed them */
    uint32_t confirmed; /* these and all before came */
    bool ready, told, known; /* it answers; it was sent all; it has them */
    uint64_t began_ms, asked_ms;
    uint32_t heard, got; /* likewise, from there: the copy's number, and what came */
    uint32_t since_s;    /* ... and when it began */
};

/* A VIP that is to leave as soon as its next owner has the flows, or, if it is disabled, both ends of its connections know; or at `by_ms`. */
struct leaving
{
    uint16_t vip;
    int to; /* SLOT_NONE: it is disabled */
    uint32_t sent;
    uint64_t moved, since_ms, by_ms;
    uint32_t within_ms; /* for its hook */
};

struct services
{
    struct balance *balance, *opened; /* NULL: there are no services. opened: by the worker, not yet in use */
    bool opening;
    char why[192]; /* it could not be opened */
    struct timer timer;
    bool has_forgotten_owner[VIPS_MAX]; /* by slot: its neighbour entry was deleted after the VIP last arrived */
    bool refused;   /* it cannot be loaded here */
    bool looked;    /* at what an earlier run left */
    bool wanted;    /* there were services when it was looked last */
    uint64_t ends_ms; /* there are none any more, and their connections have until then; 0: there are some */
    uint64_t table; /* what it was made of */
    bool is_stale;  /* the health of a backend has changed since */
    struct served_vip vips[SERVICES_MAX * SERVICE_VIPS_MAX];
    int n_vips;
    uint32_t since_s[VIPS_MAX], ends_s[VIPS_MAX]; /* balance_vip */
    unsigned n_backends;
    char trouble[192]; /* why they do not work here, or not all; "": they do */

    /* flows for other nodes */
    struct timer news_timer;
    uint64_t heirs; /* nodes that may hold one of the VIPs, this one aside */
    struct flow_copy batch[FLOWS_MAX];
    size_t n_batch;
    struct flows_copied copies[NODES_MAX];
    struct leaving leaving[SERVICES_MAX * SERVICE_VIPS_MAX];
    int n_leaving;
    struct flow_copy *all; /* a complete copy on its way, to these */
    size_t sent_all;
    atomic_size_t n_all; /* grows while the worker makes it */
    uint64_t all_to;

    char adopted[192]; /* flows.c: what failed; "": nothing */

    /* the worker's, while it counts the flows */
    struct balance_count counts[SERVICES_MAX * BACKENDS_MAX];
    size_t n_counts, n_flows;
    struct balance_silent silent;
    struct balance_stats stats;
    int counted;
    uint64_t count_took_ms, count_after_ms, count_began_ms;
    uint64_t ends_rest_ms; /* between two counts, while connections are ended */
    bool ends;
    uint64_t none_ends_ms; /* when the last count began that found no connection to be reset */
    uint64_t count_of; /* the table's index when it began */
};

/* ------------------------------------------------------------------ services.c */

/* Before privileges are given up: whose tables of flows this run goes on with. */
void services_inherit(void);
daemon_fn services_open;
daemon_fn services_begin; /* once there is a fence */
daemon_fn services_close; /* before the fence goes */
/* The table is known: they are there before this node holds anything. */
daemon_fn services_caught_up;
/* After each turn of the pump. */
daemon_fn services_poll;
/* Where the VIPs are now: before the core acts on a change of the table. */
daemon_fn services_look;
/* The address is about to be removed: from here on nothing is sent on for it. */
void services_leave(struct daemon *d, const struct addr *addr);
/* Notes that the VIP's address is about to be added. */
void services_arrive(struct daemon *d, int slot);
/* Of a call to io/balance: an error is told when it is news, and the next round writes all again. */
void services_check(struct services *s, int result);
/* This host's own address in the subnet in which `addr` is; NULL: it has none there. */
const struct addr *services_own_beside(const struct daemon *d, const struct addr *addr);

/* ------------------------------------------------------------------ flows.c */

#define FLOWS_TURN_US 1000  /* heartbeats wait behind it */
#define FLOWS_LEAVE_US 20000 /* when a VIP leaves: the kernel keeps no more than can be read in that time */
/* The other nodes, of what has begun and ended until now; true: there may be more, as clients are faster than this node. */
bool flows_tell(struct daemon *d, uint32_t within_us);
daemon_fn flows_count; /* beside the loop */
daemon_fn flows_end;   /* there are connections to be reset: it counts soon */
/* Sends what fits into one datagram to each of the nodes; how many flows that were. */
size_t flows_send(struct daemon *d, uint64_t nodes, const struct flow_copy *flows, size_t n);

/* After VIPs may have come here. */
daemon_fn transit_look;
/* Flows that another node tells of. */
void flows_learn(struct daemon *d, int node, struct flow_copy *flows, size_t n);

/* ------------------------------------------------------------------ copies.c */

daemon_fn copies_soon; /* there may be something to send */
void copies_stop(struct services *s);
/* How many of its datagrams came to that node; or its question about that. */
void copies_heard(struct daemon *d, int node, const struct flows_mark *mark);
/* That node is connected, maybe after a restart: it may lack them all. */
void copies_reached(struct daemon *d, uint64_t id);
/* ACT_HOOK before a release: the hook waits until the VIP's next owner has the flows of its services. */
void copies_hold(struct daemon *d, const struct action *action);

/* ------------------------------------------------------------------ backends.c
 * How the backends are doing, as this node's own checks find. Nothing of it goes into the log; the leader is told, for those who ask it. */

daemon_fn backends_open, backends_close;
daemon_fn backends_poll; /* after each turn of the pump */

/* There is a new leader (0), or this node that may lead is connected anew: what it was told before it may not know, so it is told at once. */
void backends_tell_anew(struct daemon *d, uint64_t leader);

/* By the service's slot in the table, of its backends as the table has them now. */
struct service_health backends_health(const struct daemon *d, int service);

/* From the data path, each second or so for every backend. `index`: the table's when counting began. */
void backends_counted(struct daemon *d, const struct balance_count *count, uint64_t index);

/* A request "service.report" of another node. */
void backends_reported(struct daemon *d, uint64_t from, const struct control_request *request);

/* For the answers to clients. */
struct api_services backends_describe(const struct daemon *d);

#endif
