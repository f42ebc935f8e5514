#ifndef VIPD_IO_ROUTE_H
#define VIPD_IO_ROUTE_H

/* Reads the kernel's routes and policy routing rules. Each call opens its own netlink socket and blocks until
 * the kernel has replied. */

#include "io/net/sockaddr.h"
#include "table/vip/route.h"

/* The routing protocol number of the subnet routes that vipd adds for VIPs. `ip route` shows `proto 118`. */
#define ROUTE_MARK 0x76

/* The metric of a VIP's subnet route. It is so high that the host's own routes to the same subnet win. */
#define ROUTE_METRIC 0x76000000

/*
 * A dump stops after this many routes or rules, because the host may be a router with a full Internet table.
 * Such a router has an address in each of its subnets, so vipd still finds the subnets if it misses their
 * routes.
 */
#define ROUTE_DUMP_MESSAGES_MAX 4096

#define ROUTE_TABLE_MAIN 254

#define GATEWAYS_MAX 8       /* next hops of one default route */
#define ROUTE_SUBNETS_MAX 64 /* on-link subnets in a struct route_list */
#define ROUTE_HOPS_MAX 32    /* distinct next hops in a struct route_list */

/* One next hop of a unicast route. */
struct route
{
    struct prefix subnet; /* the route's destination */
    uint8_t protocol;
    int hop; /* the position in a multipath route, counted from 1, or 0 if the route has a single next hop */
    int ifindex;
    bool direct;     /* The destination is on-link, so the hop has no gateway. */
    struct addr via; /* The address has family 0 if there is no gateway of the route's own family. */
};

struct next_hop
{
    int ifindex;
    struct addr via; /* the gateway, or an address of family 0 if the destination is on-link */
    bool everywhere; /* A default route uses this next hop. Only route_read_subnets_and_gateways() sets the
                        field. */
};

/* The on-link subnets and the gateways of the main table. Two lists are compared with memcmp(). */
struct route_list
{
    int n; /* entries in `routes` */
    int n_hops;
    struct
    {
        int ifindex;
        struct prefix subnet;
    } routes[ROUTE_SUBNETS_MAX];
    struct next_hop hops[ROUTE_HOPS_MAX]; /* next hops with a gateway, without duplicates */
};

/* Handles one next hop of a route. Returns false to stop the dump. */
typedef bool route_cb(void *ud, const struct route *route);

/* Calls `cb` for each next hop of the unicast routes in `table` whose protocol number is `mark`. If `mark` is
 * 0, the first ROUTE_DUMP_MESSAGES_MAX routes of any protocol are read. Returns 0 or -errno. */
[[nodiscard]] int route_for_each_hop(uint8_t family, uint32_t table, uint8_t mark, route_cb *cb, void *ud);

/* Reads the on-link subnets and all gateways of the main table, up to the capacity of the list. Host routes,
 * default routes, and routes to link-local or multicast addresses do not count as subnets. Returns 0 or
 * -errno. */
[[nodiscard]] int route_read_subnets_and_gateways(struct route_list *ret);

/* The input and output of route_read_default_gateways(). */
struct gateways
{
    uint8_t family; /* input: the address family, 4 or 6 */
    int ifindex;    /* input: the interface whose gateways are wanted, or 0 for all interfaces */
    int n;          /* output: the number of entries in `hops` */
    struct next_hop hops[GATEWAYS_MAX];
};

/* Finds the first default route that has gateways, and stores them in `gateways`, which points to a struct
 * gateways. Returns 0 or -errno. The function has the signature of a callback of requester_run_request(). */
[[nodiscard]] int route_read_default_gateways(void *gateways);

/* Reads what route_read_subnets_and_gateways() reads, and the default gateways of both families on all
 * interfaces, with a single dump for each family. Returns 0 or -errno. */
[[nodiscard]] int route_read_main_table(struct route_list *ret_list, struct gateways *ret_ipv4,
                                        struct gateways *ret_ipv6);

/* The packet whose route is looked up. Only `to` is required. */
struct route_query
{
    struct addr from; /* An IPv4 source must be local, unless the packet is incoming. */
    struct addr to;
    int incoming_ifindex;
    int outgoing_ifindex;
};

struct found_route
{
    bool exists;
    bool is_local;
    bool has_gateway;
    struct addr gateway; /* The address has family 0 if there is no gateway of the route's own family. */
    int ifindex;
    uint32_t table;
};

struct nl_sock;

/* Looks up a route as `ip route get` does, which needs no rtnl lock. If `sock` is null, the call opens its
 * own. Returns 0, or -errno and a zeroed result. Each type of route that rejects packets has its own error.
 */
int route_look_up(struct nl_sock *sock, const struct route_query *query, struct found_route *ret);

/* The input and output of route_look_up_next_hop(): an outgoing packet with a local source, or an incoming
 * IPv4 packet. */
struct route_packet
{
    struct addr from;
    struct addr to;
    int incoming_ifindex; /* the index of the incoming interface, or 0 for an outgoing packet */
    struct next_hop hop;  /* output: the next hop that the kernel chooses */
};

/* Looks up the next hop of `packet`, which points to a struct route_packet, as `ip route get` does.
 *
 * Returns 0, or -errno if there is no route. The error is -EINVAL or -EXDEV for an incoming packet that a
 * strict rp_filter would drop. The function has the signature of a callback of requester_run_request(). */
[[nodiscard]] int route_look_up_next_hop(void *packet);

/* Returns whether the kernel has the local route for an address of that interface, or false if the lookup
 * fails. A work queue adds the route of an IPv6 address some time after the address itself. */
bool route_is_local(const struct addr *addr, int ifindex);

/* Looks up the routing table of the VRF `name`. Returns 0, -ENODEV if there is no such VRF, or another
 * -errno. */
[[nodiscard]] int route_find_vrf_table(const char *name, uint32_t *ret);

/* ------------------------------------------------------------------ the host's policy routing rules
 *
 * A host with two uplinks has rules for its own addresses: `ip rule add from ADDRESS table TABLE`. A VIP in
 * the subnet of such an address needs the same rule, so vipd copies the rule for the VIP. */

#define HOST_RULES_MAX 16        /* rules of the host that vipd can copy for VIPs */
#define HOST_RULES_SKIPPED_MAX 4 /* rules of the host that are recorded although vipd does not copy them */

/* A rule of the host that sends the packets from one source address to a separate table. */
struct host_rule
{
    struct vip_rule rule;
    int32_t ifindex; /* the interface of the table's first default route or gateway, or 0 if there is none */
};

/* The host's rules for single source addresses. Two of these structs are compared with memcmp(). */
struct host_rules
{
    int32_t n; /* entries in `of` */

    /*
     * The interface of the main table's first default route: [0] for IPv4 and [1] for IPv6. It is 0 if there
     * is no such route.
     */
    int32_t main[2];

    struct host_rule of[HOST_RULES_MAX]; /* the rules that vipd copies for VIPs */
    int32_t n_left;                      /* entries in `left` */

    /* vipd does not copy these rules, because they have further selectors or exceed HOST_RULES_MAX. */
    struct host_rule left[HOST_RULES_SKIPPED_MAX];
};

/* Reads the host's rules for single source addresses, without the rules that vipd added. At most
 * ROUTE_DUMP_MESSAGES_MAX rules of each address family are examined. Returns 0 or -errno. */
[[nodiscard]] int host_rules_read(struct host_rules *ret);

#endif
