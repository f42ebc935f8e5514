#ifndef VIPD_IO_ROUTE_H
#define VIPD_IO_ROUTE_H

/* Reading the kernel's routes and rules. Each call has a socket of its own and waits for the kernel. */

#include "io/net/sockaddr.h"
#include "table/route.h"

#define ROUTE_MARK 0x76        /* `proto 118` of those that VIPs brought */
#define ROUTE_METRIC 0x76000000 /* behind every route that somebody else sets for the same subnet */
#define ROUTES_READ_MAX 4096   /* a router with a full table has its own addresses, too */
#define ROUTE_TABLE_MAIN 254

#define GATEWAYS_MAX 8
#define ROUTE_LIST_MAX 64       /* on-link routes that give an interface a subnet */
#define ROUTE_HOPS_MAX 32

/* One next hop of a unicast route. */
struct route
{
    struct prefix subnet;
    uint8_t protocol;
    int hop; /* 0: the route has no other; else 1, 2, ... */
    int ifindex;
    bool direct;     /* to neighbours, without a gateway */
    struct addr via; /* family 0: there is none, or it is of the other family */
};

struct next_hop
{
    int ifindex;
    struct addr via; /* family 0: it is sent to the host itself */
    bool everywhere; /* in a route_list: a default route has it */
};

struct route_list /* compared as bytes */
{
    int n, n_hops;
    struct
    {
        int ifindex;
        struct prefix subnet;
    } routes[ROUTE_LIST_MAX];
    struct next_hop hops[ROUTE_HOPS_MAX]; /* each once */
};

/* False: no more are wanted. */
typedef bool route_cb(void *ud, const struct route *route);
/* Calls cb for each hop of the table's routes with that protocol or, with 0, of its first ROUTES_READ_MAX. -errno. */
NODISCARD int route_each(uint8_t family, uint32_t table, uint8_t mark, route_cb *cb, void *ud);
/* The host's on-link routes to subnets, not to single hosts, of link-local or multicast addresses, or to everything; and the next hops of all
 * others, as far as there is room. -errno. */
NODISCARD int route_read_list(struct route_list *ret);

struct gateways
{
    uint8_t family;
    int ifindex; /* those by this interface; 0: by any */
    int n;
    struct next_hop hops[GATEWAYS_MAX];
};

/* Fills a struct gateways with those of the first default route that has any. 0 or -errno. For requester_ask(). */
NODISCARD int route_gateways(void *gateways);

/* A packet that this host sends from an address of its own; or, of IPv4, one for it that comes by an interface. */
struct route_packet
{
    struct addr from, to;
    int comes_by;
    struct next_hop hop;
};

/* Fills in the next hop of a struct route_packet. 0, or -errno: there is no way. The kernel refuses one that comes (-EINVAL or -EXDEV) where the way back
 * is by another interface and rp_filter is strict. For requester_ask(). */
NODISCARD int route_follow(void *packet);

/* The table of a VRF: 0, -ENODEV where there is no VRF of that name, or another -errno. */
NODISCARD int vrf_table(const char *name, uint32_t *ret);

/* ------------------------------------------------------------------
 * The host's rules of policy routing for its own addresses (`ip rule add from ADDRESS table TABLE`), as on hosts with two uplinks. A VIP in
 * the subnet of such an address needs the same rule. */

#define HOST_RULES_MAX 16 /* rules with an own address on one host that VIPs follow */
#define HOST_RULES_LEFT_MAX 4

struct host_rule
{
    struct vip_rule rule; /* from one address, to a table */
    int32_t ifindex;      /* by which that table leads to the first gateway; 0: it has none */
};

/* Two of them are compared as bytes. */
struct host_rules
{
    int32_t n;
    int32_t main[2]; /* the interface of the main table's first default route, of IPv4 and IPv6; 0: there is none */
    struct host_rule of[HOST_RULES_MAX];
    int32_t n_left; /* that VIPs do not follow: they ask for more than the address, or there was no room; the first of them */
    struct host_rule left[HOST_RULES_LEFT_MAX];
};

/* As the host has them now, without those that VIPs brought; of the first ROUTES_READ_MAX. -errno. */
NODISCARD int host_rules_read(struct host_rules *ret);

#endif
