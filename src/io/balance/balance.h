#ifndef VIPD_IO_BALANCE_H
#define VIPD_IO_BALANCE_H

/*
 * The load balancer's data plane: eBPF programs at the tc ingress and egress of interfaces. They run after
 * the packet fence, the eBPF program that enforces this node's lease on its VIPs. They forward the packets
 * for a service's VIP to its backends, and the replies back. They act only on frames addressed to this host,
 * only for VIPs that the packet fence lists as held here, and only until the lease expires.
 *
 * At startup, call balance_open(). It adopts the flows of the previous daemon process, whose eBPF programs
 * keep running meanwhile. Then call balance_set_services() with all services. Then call balance_attach() for
 * every interface, which replaces the previous programs atomically. Call balance_set_vip_state() before a
 * VIP's address is added and before it is removed.
 *
 * All functions act on the network namespace of the calling thread, and fence_error() describes the last
 * error. The module is not thread-safe, except that the functions for interfaces and
 * balance_count_and_probe_flows() may run on another thread than the rest. See docs/design/services.md.
 */

#include "io/fence/ebpf/fence.h"
#include "table/vip/port_range.h"
#include "wire/flows.h"

#define BALANCE_SERVICES_MAX 256
#define BALANCE_BACKENDS_MAX 32 /* backends per service */

struct balance;

/* The state of a VIP on this node. The values equal those of enum place_state in map.h. */
enum balance_state
{
    BALANCE_ELSEWHERE = 0, /* This node does not have the VIP. */
    BALANCE_HERE,          /* This node may hold the VIP now. */
    /* The address may be on an interface, but this node may not hold it yet, or any more. Packets for its
     * services are dropped. */
    BALANCE_IN_TRANSITION,
    /*
     * Another node holds the VIP, but this node also forwards the connections of those services of the VIP
     * that are in mode direct (direct server return).
     */
    BALANCE_CO_FORWARDING,
};

struct balance_vip
{
    struct addr addr;
    enum balance_state state;
    unsigned ifindex; /* interface that carries or would carry the VIP; 0 if unknown */
    /* The index, in the array of balance_set_nodes(), of the node that holds the VIP or is about to. It is -1
     * if there is none or if it is this node. */
    int owner;
    /*
     * The index of the VIP's previous owner, which may still hold the VIP. It is -1 if there is none or if
     * it is this node.
     */
    int before;
    /* This host's own address, on the VIP's link if it has one there; 0.0.0.0 if it has none. */
    struct addr own;
    /* In state BALANCE_CO_FORWARDING, the owner's address on the VIP's link. Packets that this node does not
     * forward itself are passed to that address. */
    struct addr beside;
    /*
     * If the VIP leaves this node and no other node takes it over, its connections are reset until this time
     * (CLOCK_BOOTTIME), even after its address is removed. Otherwise the value is 0.
     */
    uint32_t ends_s;
    /*
     * The time (CLOCK_BOOTTIME) at which the VIP's owner began a full synchronisation of its flows to this
     * node. A flow that was last seen before that time was missing from the synchronisation, and so counts as
     * ended.
     */
    uint32_t since_s;
};

struct balance_backend
{
    struct endpoint at; /* Port 0 means the port to which the client has connected. */
    uint16_t weight;    /* at least 1 */
    uint8_t place;      /* index in the service's array of backends (pool); see placement/slots.h */
    /* The backend accepts new flows. If no backend of an address family does, that family's packets are
     * dropped. */
    bool takes;
    /* The backend keeps its existing flows. Otherwise they go to other backends, which reset TCP connections.
     */
    bool keeps;
    bool is_working;  /* The backend is not known to have failed, although it may be drained or removed. */
    bool is_on_trial; /* The backend accepts no new flows, except by balance_offer_trial(). */
    /* For mode direct: this host's address on the link to the backend; 0.0.0.0 if unknown. */
    struct addr own;
    /*
     * The backend is a node of the cluster that has a lease and runs the load balancer's eBPF programs.
     * Where possible, such a backend sees the client's address as the source of the packets.
     */
    bool node;
    /* The backend sees the addresses of clients, and routes its replies through the VIP's owner. A client in
     * the backend's subnet, whose prefix length is `subnet_len`, appears as the VIP instead. */
    bool dnat;
    uint8_t subnet_len;
};

struct balance_service
{
    uint16_t id; /* the service's index in the replicated state, below BALANCE_SERVICES_MAX */
    bool udp;    /* false for TCP */
    bool direct; /* The backends have the VIP too, and reply to clients directly. */
    bool sticky; /* A client's open flows select the backend, or else its address without its port. */
    bool refuse; /* A TCP client gets a RST if no backend of its address family accepts new flows. */
    /* Other nodes probe a VIP's reachability at this TCP port. A wide range leaves these probes to the host.
     */
    uint16_t probe_port;
    uint64_t seed;
    uint64_t clients; /* seed of the client hash that selects a backend; 0 to use `seed` */
    const struct balance_vip *vips;
    const struct port_range *ports;
    const struct prefix *allow;             /* allowed clients; an empty list allows all */
    const struct balance_backend *backends; /* A VIP uses the backends of its own address family. */
    unsigned n_vips, n_ports, n_allow, n_backends;
};

/* The BPF maps that are handed from one run of the daemon to the next. */
enum balance_table
{
    BALANCE_FLOWS = 0,
    BALANCE_REPLIES,
    BALANCE_TOTALS,
    BALANCE_TABLES_N
};
struct balance_tables
{
    int fds[BALANCE_TABLES_N]; /* descriptors of the maps; -1 for a missing map */
    int cgroups;               /* descriptor of the cgroup root, needed to serve this host's own processes */
};

/*
 * Finds the BPF maps of the previous daemon process through its eBPF programs, which are still attached to
 * the interfaces. Also opens the cgroup root. Without CAP_SYS_ADMIN it finds no maps. The caller owns the
 * descriptors.
 */
void balance_inherit_maps(struct balance_tables *ret);
/* Closes the descriptors of the maps in `tables`, but not that of the cgroup root. */
void balance_close_inherited_maps(struct balance_tables *tables);

/*
 * Loads the load balancer's eBPF programs. They share the packet fence's set of VIPs and its lease, so
 * `fence` must outlive the result. `earlier` holds the BPF maps of the previous daemon process, or is NULL.
 * If these maps have this version's layout, they are reused and their flows continue. Their descriptors
 * remain the caller's.
 *
 * Returns 0, -EPERM, -EOPNOTSUPP if the kernel is older than Linux 6.1, -ENOMEM or another negative errno.
 * It takes about 100 ms, mostly to allocate the maps, so do not call it on the event loop.
 */
[[nodiscard]] int balance_open(struct balance **ret, const struct fence *fence,
                               const struct balance_tables *earlier);

/* Gets the descriptors of the maps to keep for the next run of the daemon. `balance` still owns them. */
void balance_get_persistent_map_fds(const struct balance *balance, struct balance_tables *ret);

/* Returns whether connections of this host's own processes survive a move of their VIP. That needs Linux 5.14
 * and cgroup v2. */
bool balance_serves_local_clients(const struct balance *balance);

/* Frees `balance`, which may be NULL. With `remove` it detaches the programs from every interface. Otherwise
 * they keep running until the lease ends, and the next daemon adopts the flows. Returns 0, or a negative
 * errno if detaching failed. */
int balance_close(struct balance *balance, bool remove);

/*
 * Attaches the eBPF programs to the ingress and egress of `dev`, after the packet fence, which must already
 * be attached. If a tc filter of other software is between the fence and the programs, the programs are put
 * before the fence, and the caller must attach the fence again. A port of a bridge or bond gets no programs,
 * because its master has them. The call is cheap if the programs are in place, so make it on every link
 * event.
 *
 * Returns 0, -ENODEV or another negative errno.
 */
[[nodiscard]] int balance_attach(struct balance *balance, const char *dev);
/* Checks that this daemon's programs directly follow the packet fence at the ingress and egress of `dev`.
 * Returns 0 if they do, else FENCE_ABSENT, FENCE_BEHIND, -ENODEV or another negative errno. */
[[nodiscard]] int balance_check_attached(const struct balance *balance, const char *dev);

/* Returns whether a VIP has moved here since the last balance_adopt_masqueraded_flows(). */
bool balance_has_arrived_vips(const struct balance *balance);
/* Takes over the open connections of masqueraded clients behind this host, such as containers, to VIPs that
 * have just moved here. Returns 0 or a negative errno. It waits for a conntrack dump, so do not call it on
 * the event loop. */
[[nodiscard]] int balance_adopt_masqueraded_flows(struct balance *balance);

/* A node of the cluster, possibly this one. The packets that it forwards as a VIP's owner are recognised by
 * the MAC addresses of its interfaces. */
struct balance_node
{
    const struct addr *addrs; /* the node's own addresses */
    const uint8_t (*macs)[MAC_SIZE];
    unsigned n_addrs, n_macs;
};

/* Sets the nodes of the cluster, at most NODES_MAX. An unused entry has no addresses and no MAC addresses.
 * Call it before balance_set_services(), which depends on the nodes. Returns the same results as
 * balance_set_services(). */
[[nodiscard]] int balance_set_nodes(struct balance *balance, const struct balance_node *nodes, size_t n);

/*
 * An address of this host that is not a VIP, with its prefix length. The subnets are used to find the
 * outgoing interface for a client that has sent no packet since its VIP moved here.
 */
struct subnet
{
    struct prefix address;
    unsigned ifindex;
    bool is_shared; /* Other nodes are in this subnet too. Only mode dnat and backends on this host need this.
                     */
};

#define BALANCE_SUBNETS_MAX 2048
/* Sets this host's subnets, and reads the MTUs of their interfaces. Returns 0 or a negative errno. */
[[nodiscard]] int balance_set_subnets(struct balance *balance, const struct subnet *subnets, size_t n);

/* One next hop of a route of this host. */
struct balance_route
{
    struct prefix to;
    /* The route may apply to a VIP's packets, or not. An example is a route in another table than the main
     * one. */
    bool is_conditional;
    unsigned ifindex;
    uint32_t metric;
    uint32_t table; /* 0 for a route that a VIP will bring */
};

#define BALANCE_ROUTES_MAX 4096
struct balance_routes
{
    size_t n;
    bool has_overflowed;
    struct balance_route of[BALANCE_ROUTES_MAX];
};

/* Appends a route to the list. Returns false if the list has overflowed. */
bool balance_add_route(struct balance_routes *routes, const struct balance_route *route);
/* Appends the kernel's routes to the list, and sorts it. Returns 0 or a negative errno. It may wait for the
 * kernel's rtnl lock, so do not call it on the event loop. */
[[nodiscard]] int balance_read_routes(struct balance_routes *routes);

struct balance_vip_interface
{
    struct addr addr;
    unsigned ifindex;
};

/* Returns a routing table whose routes make the replies from one of the VIPs use its interface in vain,
 * because no rule selects the table. Stores that VIP in `ret_vip`. Returns 0 if it finds none. Do not call it
 * on the event loop. */
uint32_t balance_find_unselected_table(const struct balance_routes *routes,
                                       const struct balance_vip_interface *vips, size_t n_vips,
                                       struct addr *ret_vip);

/* Makes replies follow the routes that balance_read_routes() has read. Without routes, or after an overflow,
 * a reply leaves through the interface on which its client's packets arrive. Returns 0 or a negative errno.
 */
[[nodiscard]] int balance_set_routes(struct balance *balance, const struct balance_routes *routes);

/* Begins to receive the packets that must be fragmented. Returns a descriptor that is readable while one is
 * waiting, or a negative errno. `balance` still owns the descriptor. */
[[nodiscard]] int balance_open_oversized_packets(const struct balance *balance);
/* Fragments the waiting packets, for about `within_us` at most. Only the event loop may call it. */
void balance_fragment_oversized_packets(const struct balance *balance, uint32_t within_us);

/*
 * A removed VIP, port or backend stays in the BPF maps for this long. Meanwhile its clients get a TCP
 * keepalive probe once a second. Their replies reveal the sequence numbers that are needed to reset both
 * ends of their connections.
 */
#define BALANCE_RESET_GRACE_S 5

/* Replaces all services, and writes only the difference to the maps. An open flow stays with its backend if
 * that backend keeps flows. The ports of services with the same VIP and protocol must not overlap, except
 * that PORT_RANGE_ALL gets the ports that no other service has.
 *
 * Returns 0, -EINVAL, -ENOSPC, -ENOMEM or another negative errno. After an error the maps are partly updated,
 * and the caller must set the services again. */
[[nodiscard]] int balance_set_services(struct balance *balance, const struct balance_service *services,
                                       size_t n);

/* Returns whether connections of a removed VIP, port or backend are being reset. If so, call
 * balance_count_and_probe_flows() soon, because it triggers the resets. */
bool balance_has_pending_resets(const struct balance *balance);

/* Changes the state of one VIP immediately. A VIP without services is ignored. Returns 0 or a negative errno.
 */
[[nodiscard]] int balance_set_vip_state(struct balance *balance, const struct addr *vip,
                                        enum balance_state state);
/* Returns the interface of a VIP that has services, or 0. */
unsigned balance_get_vip_ifindex(const struct balance *balance, const struct addr *vip);
/*
 * Begins a planned move of a VIP from this node to another. The state becomes BALANCE_IN_TRANSITION. For one
 * second, unless the lease expires sooner, packets that still arrive for the VIP are passed to its new
 * owner. The caller must first delete the VIP's neighbour entry on the interface balance_get_vip_ifindex(),
 * because that entry may have the MAC address of an earlier owner. Returns 0 or a negative errno.
 */
[[nodiscard]] int balance_hand_over_vip(struct balance *balance, const struct addr *vip);

/* Arranges that a TCP connection from `own`, an address and port of this host, to `backend` arrives there
 * addressed to `vip`. A health check uses this to test that a backend in mode direct has the VIP. Call it
 * before the first packet is sent. Returns 0, -EADDRINUSE if the caller must try another port, or another
 * negative errno. */
[[nodiscard]] int balance_redirect_health_check(struct balance *balance, const struct endpoint *own,
                                                const struct endpoint *backend, const struct endpoint *vip);

/* Sends the next new TCP connection of its service and address family to a backend that `is_on_trial`. `seed`
 * is that of the service. Returns 0 or a negative errno. */
[[nodiscard]] int balance_offer_trial(struct balance *balance, const struct endpoint *at, uint64_t seed);

/* The evidence that a backend answers nobody. The times are those of CLOCK_BOOTTIME. */
struct balance_silence
{
    uint32_t answered_s;    /* when the backend last established a TCP connection, or 0 */
    uint32_t n_connections; /* the later connections that it should have answered, and has not */
    uint32_t first_s;       /* the time of the oldest of these */
    bool lacks_route;       /* For one of these, the backend has not replied to the route probes either. */
    bool is_conclusive;     /* A firewall that rightly blocks certain clients does not explain these. */
    uint32_t replied_s;     /* when the backend last replied to a flow's first request, or 0 */
    uint32_t n_requests;    /* the first requests of flows since then */
    uint32_t request_s;     /* the time of the oldest of these */
};

/*
 * The statistics of one backend on this node. The counters start when the BPF maps are created, and so
 * survive a restart of the daemon.
 */
struct balance_count
{
    /* The caller sets `service`, `at` and `seed`, as in balance_set_services(), to identify the backend. */
    uint16_t service;
    struct endpoint at;
    uint64_t seed;
    bool drains;        /* Set by the caller: the backend drains, so its idle clients are probed sooner. */
    uint16_t main_port; /* Set by the caller: the VIP's port at which every backend must answer, or 0 */
    uint32_t excused_until_s; /* Set by the caller: older connections do not count in `silence`. */
    struct balance_silence silence;
    uint32_t open;       /* TCP connections that are not closed, and UDP flows seen in the last two minutes */
    uint32_t unanswered; /* open TCP connections whose client has waited for seconds without any reply */
    bool lacks_route;    /* In mode dnat, the backend's packets for some client do not come to this node. */
    uint64_t total;      /* number of flows that were ever started */
    uint64_t packets, bytes; /* traffic from clients to the backend through this node */
};

/*
 * If a backend replies to clients directly, this host does not see it reset a connection. So
 * balance_count_and_probe_flows() sends TCP keepalive probes to idle clients. It lists two kinds of flow in
 * struct balance_dead_flows: those whose clients ignored several probes, and those that must be reset. The
 * caller passes them to balance_end_flows().
 */
#define BALANCE_DEAD_FLOWS_MAX 1024
struct balance_dead_flows
{
    struct flow_copy flows[BALANCE_DEAD_FLOWS_MAX];
    size_t n;
    size_t ending; /* number of connections that still have to be reset */
};

/*
 * Fills in the statistics of `n` backends. Unless `silent` is NULL, it also sends keepalive probes to idle
 * clients and lists the dead flows in `silent`. If source ports or entries of the flow map are scarce, it
 * marks the clients that use more than their fair share; until the next call, other clients take precedence
 * over these. `ret_known` receives the number of entries in the flow map.
 *
 * Returns 0, -ENOMEM or another negative errno. It reads the whole flow map, which takes 35 ms for 100,000
 * flows, so do not call it on the event loop.
 */
[[nodiscard]] int balance_count_and_probe_flows(struct balance *balance, struct balance_count *backends,
                                                size_t n, struct balance_dead_flows *silent,
                                                size_t *ret_known);

/* The following functions synchronise flows with other nodes. */

typedef void balance_flow_callback(void *ud, const struct flow_copy *flow);

/* Calls `each` for every flow that has begun or ended since the last call, for at most `within_us`. Returns
 * 0, 1 if the time ran out and more events may be waiting, or a negative errno. */
[[nodiscard]] int balance_poll_flow_events(struct balance *balance, balance_flow_callback *each, void *ud,
                                           uint32_t within_us);
/* Calls `each` for every open flow. Returns 0, -ENOMEM or another negative errno. It reads the whole flow
 * map, so do not call it on the event loop. */
[[nodiscard]] int balance_export_open_flows(const struct balance *balance, balance_flow_callback *each,
                                            void *ud);
/* Stores at most FLOWS_MAX flows received from another node, so that they continue here if their VIP moves
 * here. Flows of unknown backends are ignored. Returns 0 or a negative errno. */
[[nodiscard]] int balance_import_flows(struct balance *balance, const struct flow_copy *flows, size_t n);
/*
 * Marks `*n` flows of VIPs held here as ended. The flows were either found dead by
 * balance_count_and_probe_flows(), or reported by the node of their backend, because this node does not see
 * that backend's replies. On return, `flows` and `*n` contain only the flows that were open before the call.
 * Returns 0 or a negative errno.
 */
[[nodiscard]] int balance_end_flows(struct balance *balance, struct flow_copy *flows, size_t *n);

/* A node remembers this many flows. Beyond that it evicts those that have been idle longest. */
#define BALANCE_FLOW_CAPACITY 131072

struct balance_stats
{
    uint64_t packets;     /* packets forwarded to backends or back to clients */
    uint64_t flows;       /* new flows */
    uint64_t moved;       /* flows that could not stay with their backend */
    uint64_t no_backend;  /* packets dropped because no backend accepts flows */
    uint64_t no_port;     /* packets dropped because no source port to the backend was free */
    uint64_t not_allowed; /* packets dropped because the client is not in the allow list */
    uint64_t unknown;     /* packets dropped because they belong to no known flow */
    uint64_t unreadable;  /* packets dropped because they were truncated or could not be forwarded */
};
/* Reads the counters of the programs. Returns 0 or a negative errno. */
[[nodiscard]] int balance_read_stats(const struct balance *balance, struct balance_stats *ret);

#endif
