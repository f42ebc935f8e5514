#ifndef VIPD_IO_BALANCE_H
#define VIPD_IO_BALANCE_H

/* The kernel's part of services: programs at the tc ingress and egress of interfaces, behind the fence, that send the packets of a
 * service's VIP to its backends and their answers back. They act only for VIPs that the fence's set says are held here, only while
 * the fence's lease runs, and only on frames that are addressed to this host.
 *
 * Order of a start:
 *
 *     balance_open          takes over the flows of an earlier run, whose programs stay in force
 *     balance_set           every service of the table
 *     balance_attach        for every interface, behind the fence: takes the earlier programs' place in one step
 *     balance_hold          before a VIP's address is added, and before it is removed
 *
 * Everything acts on the network namespace of the calling thread. Errors are told by fence_error(). Not thread-safe, but what has to do with interfaces, and
 * balance_count(), may run in another thread than the rest. */

#include "io/fence/fence.h"
#include "wire/flows.h"

#define BALANCE_SERVICES_MAX 256
#define BALANCE_BACKENDS_MAX 32 /* of one service */

struct balance;

/* Where a VIP is; as enum place_state of map.h. */
enum balance_state
{
    BALANCE_ELSEWHERE = 0,
    BALANCE_HERE,    /* this node may hold it now */
    BALANCE_BETWEEN, /* it may be on an interface, but this node may not hold it yet, or any more: its services' packets are dropped */
    BALANCE_ALONG,   /* another node has it, and this one forwards connections of its services in mode direct all the same */
};

struct balance_vip
{
    struct addr addr;
    enum balance_state state;
    unsigned ifindex; /* the interface that carries it, or would; 0 = unknown */
    int owner;        /* place in the nodes of balance_nodes() of who holds it, or is to; -1: nobody, or this node */
    int before;       /* ... of who may still have it, or has just let go of it; -1: nobody, or this node */
    struct addr own;  /* of this host, on the VIP's link if it has one there; 0.0.0.0: it has none */
    struct addr beside; /* BALANCE_ALONG: of who holds it, on that link: what else comes for the VIP is passed on to there */
    uint32_t ends_s;  /* CLOCK_BOOTTIME: it goes to nobody, so its connections are reset until then, also when it has left; 0: it does not */
    uint32_t since_s; /* CLOCK_BOOTTIME: when another node that had it began to tell of all its flows; older ones that it did not tell of are over */
};

struct balance_backend
{
    struct endpoint at; /* port 0: the one that the client asked for */
    uint16_t weight;    /* 1.. */
    uint8_t place;      /* placement/slots.h */
    bool takes;         /* new flows; one at least of each address family should, or that family's packets are dropped */
    bool keeps;         /* the flows that it has; else they go to others, which reset them if they are TCP */
    struct addr own;    /* of this host, on the link to it; 0.0.0.0: unknown. For mode direct */
    bool node;          /* a node of the cluster, with a lease, that runs this, too: where it can be, it sees the client's address */
};

struct balance_service
{
    uint16_t id; /* its slot in the table, below BALANCE_SERVICES_MAX */
    bool udp;    /* else TCP */
    bool direct; /* backends have the VIP, too, and answer clients themselves */
    bool sticky; /* the client's address alone chooses the backend */
    uint64_t seed;
    uint64_t clients; /* by which they get their slots; 0: the same */
    const struct balance_vip *vips;
    const uint16_t *ports;
    const struct prefix *allow; /* clients; none: all */
    const struct balance_backend *backends; /* those of a VIP's address family are for that VIP */
    unsigned n_vips, n_ports, n_allow, n_backends;
};

/* The kernel's tables that outlive a run: descriptors, -1 for none. */
enum balance_table
{
    BALANCE_FLOWS = 0,
    BALANCE_REPLIES,
    BALANCE_TOTALS,
    BALANCE_TABLES_N
};
struct balance_tables
{
    int fds[BALANCE_TABLES_N];
    int cgroups; /* the root of the host's control groups, by which its own processes are served */
};

/* Those of an earlier run's programs, found on the interfaces, for which it takes CAP_SYS_ADMIN: who has not got it finds none. */
void balance_inherit(struct balance_tables *ret);
void balance_forget(struct balance_tables *tables); /* closes them */

/* Takes a tenth of a second, most of it for memory: not for the event loop. Loads the programs, which share the fence's set of VIPs and its lease: the fence must outlive it. Flows go on in the tables of an earlier
 * run, as far as they have the shape of this version's; the descriptors stay the caller's, NULL: none. Errors: -EPERM, -EOPNOTSUPP (the kernel
 * is too old: Linux 6.1 is needed), -ENOMEM, -errno. */
NODISCARD int balance_open(struct balance **ret, const struct fence *fence, const struct balance_tables *earlier);

/* To be kept for the next run; the descriptors are this one's. */
void balance_tables(const struct balance *balance, struct balance_tables *ret);

/* Whether connections of this host's own processes outlive a move of their VIP. It needs Linux 5.14 and version 2 of control groups. */
bool balance_serves_host(const struct balance *balance);

/* Lets go of it. With `remove`: takes the programs off every interface; returns what failed, -errno. Without: they stay in force
 * until the lease's end, and the next run takes over the flows. NULL is fine. */
int balance_close(struct balance *balance, bool remove);

/* Takes the programs of any run off every interface of this network namespace (uninstall). */
NODISCARD int balance_remove_all(void);

/* Puts the programs on both sides of dev, behind the fence, which must be there already. Where another's filter is between the two, they come
 * before the fence: attach that again. Cheap when they are there: call it on every link event. A port of a bridge or bond has none: they are on that one. 0; -ENODEV, -errno. */
NODISCARD int balance_attach(struct balance *balance, const char *dev);
/* Whether the programs of this run are on both sides of dev, right behind the fence: 0, FENCE_ABSENT, FENCE_BEHIND, -ENODEV, -errno. */
NODISCARD int balance_check(const struct balance *balance, const char *dev);

/* Once a second: open connections of this host's own processes find IPv6 VIPs that have come here. */
void balance_renew(struct balance *balance);

/* When a VIP has come here, balance_has_arrivals(): open connections of clients behind this host, whose address netfilter translates, go on. Waits for
 * the kernel's list of connections: not for the event loop. -errno. */
bool balance_has_arrivals(const struct balance *balance);
NODISCARD int balance_adopt(struct balance *balance);

/* A node of the cluster, this one included: what it sends on as the owner of a VIP is known by its interfaces' MAC addresses. */
struct balance_node
{
    const struct addr *addrs;      /* its own */
    const uint8_t (*macs)[MAC_SIZE];
    unsigned n_addrs, n_macs;
};

/* At most NODES_MAX, one that is not there has neither. Before balance_set(), which depends on it. Outcomes as there. */
NODISCARD int balance_nodes(struct balance *balance, const struct balance_node *nodes, size_t n);

/* An address of this host that is no VIP, with the length of its subnet: clients that have not spoken since a VIP came here are found by them. */
struct subnet
{
    struct prefix address;
    unsigned ifindex;
};

#define BALANCE_SUBNETS_MAX 2048
NODISCARD int balance_subnets(struct balance *balance, const struct subnet *subnets, size_t n);

/* What was set and is not any more goes after so many seconds: clients are asked once a second, by what both ends of their connections are reset. */
#define BALANCE_ENDS_S 5

/* Replaces all services by these, and writes the difference only; flows that are open stay where they are, as far as their backend
 * keeps them. A VIP's port can have one service of a protocol: the first one given has it. -EINVAL, -ENOSPC, -ENOMEM, -errno: then the
 * services are in between, and are to be set again. */
NODISCARD int balance_set(struct balance *balance, const struct balance_service *services, size_t n);

/* Whether there are such: the sooner balance_count() is called, the sooner both ends hear of it. */
bool balance_ends(const struct balance *balance);

/* Another state of one VIP, at once; of one that no service has, nothing. -errno. */
NODISCARD int balance_hold(struct balance *balance, const struct addr *vip, enum balance_state state);
/* Returns the interface of a VIP that has services, or 0. */
unsigned balance_vip_ifindex(const struct balance *balance, const struct addr *vip);
/* A VIP that is here goes to another node: BALANCE_BETWEEN, and for a second, as long as the lease runs, what still comes for it here is passed on
 * to who has it by then. The caller first deletes the VIP's neighbour entry on balance_vip_ifindex(), which may name an earlier owner. -errno. */
NODISCARD int balance_leave(struct balance *balance, const struct addr *vip);

/* A TCP connection from `own`, an address and port of this host, to a backend is going to reach it as the VIP and its port: so a health check
 * finds whether a backend in mode direct has the VIP. Before the first packet. -EADDRINUSE: another port, please; -errno. */
NODISCARD int balance_probe(struct balance *balance, const struct endpoint *own, const struct endpoint *backend, const struct endpoint *vip);

/* The flows of one backend on this node. Counters begin with the kernel's maps, which outlive the daemon's run. */
struct balance_count
{
    uint16_t service; /* these three say which: as they were set */
    struct endpoint at;
    uint64_t seed;
    bool drains;    /* likewise: its clients are asked soon (struct balance_silent) */
    uint32_t open;  /* TCP connections that are not closed, and what was heard of within the last two minutes of UDP */
    uint32_t unanswered; /* of the open TCP connections: the client has waited for seconds, and not heard of the backend yet */
    uint32_t awaiting;   /* open TCP connections without an answer, also those whose client has just sent a SYN */
    uint64_t total; /* new ones ever */
    uint64_t packets, bytes; /* that clients sent to it through this node */
};

/* Of a connection whose backend answers the client directly, this host sees the client alone, which says nothing more when the backend has reset
 * the connection. So balance_count() asks clients that are silent, as a server with keepalive does, and what they answer is seen here. These did
 * not answer several times, or cannot go on: balance_end() takes them. */
#define BALANCE_SILENT_MAX 1024
struct balance_silent
{
    struct flow_copy flows[BALANCE_SILENT_MAX];
    size_t n;
    size_t ending; /* connections that are to be reset, and are not yet */
};

/* Fills in all of that. Reads the whole flow table, which takes 35 ms for 100,000 flows: not for the event loop. silent: NULL: nobody is asked.
 * ret_known: entries of the table, of which there can be BALANCE_FLOWS_MAX (map.h). Where room is scarce, clients with more than their share of it
 * give way to others until the next call. -ENOMEM, -errno. */
NODISCARD int balance_count(struct balance *balance, struct balance_count *backends, size_t n, struct balance_silent *silent,
                            size_t *ret_known);

/* ---- flows on other nodes */

typedef void balance_flow(void *ud, const struct flow_copy *flow);

/* Each flow that has begun or ended since the last call, but for no longer than given: 1: there may be more. -errno. */
NODISCARD int balance_news(struct balance *balance, balance_flow *each, void *ud, uint32_t within_us);
/* Each open flow, as balance_count() finds them: not for the event loop. -ENOMEM, -errno. */
NODISCARD int balance_each(const struct balance *balance, balance_flow *each, void *ud);
/* Flows that another node has told of: they go on here when the VIP arrives. At most FLOWS_MAX; of unknown backends: nothing. -errno. */
NODISCARD int balance_learn(struct balance *balance, const struct flow_copy *flows, size_t n);
/* n flows of VIPs that are here, which ended as the nodes of their backends say: this one does not see their answers; or as balance_count() says. Leaves
 * those in `flows` that were open. -errno. */
NODISCARD int balance_end(struct balance *balance, struct flow_copy *flows, size_t *n);

#define BALANCE_ROOM 131072 /* flows that a node knows; more, and those that were idle for longest are forgotten */

struct balance_stats
{
    uint64_t packets;       /* sent to backends, or back */
    uint64_t flows;         /* new ones */
    uint64_t moved;         /* flows that their backend did not keep */
    uint64_t no_backend;    /* packets dropped: no backend takes flows */
    uint64_t no_port;       /* ...: too many connections of this VIP to one port of a backend */
    uint64_t not_allowed;   /* ...: the client is not in the service's allow list */
    uint64_t unknown;       /* ...: from a backend, of a flow that is not known here */
    uint64_t unreadable;    /* ...: cut short, or nothing that can be sent on */
};
NODISCARD int balance_stats(const struct balance *balance, struct balance_stats *ret);

#endif
