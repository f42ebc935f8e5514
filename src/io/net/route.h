#ifndef VIPD_IO_ROUTE_H
#define VIPD_IO_ROUTE_H

/* Reading the kernel's routes. Each call has a socket of its own and waits for the kernel. */

#include <stdbool.h>

#include "base/addr.h"
#include "base/err.h"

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
/* Whether it is one of the host: what comes and goes with a VIP does not count. */
bool route_is_default(const struct route *route);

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

/* Whether the kernel takes packets from `from` to its own IPv4 address `to` that come by that interface. It does not (-EINVAL or -EXDEV)
 * where the way back is by another one and rp_filter is strict. 0 or -errno. */
NODISCARD int route_takes(const struct addr *from, const struct addr *to, int ifindex);

/* The next hop of what the host sends from its own address `from` to `to`. 0 or -errno: there is no way. */
NODISCARD int route_next_hop(const struct addr *from, const struct addr *to, struct next_hop *ret);

#define ROUTE_THERE 1 /* what was to be added was there already */

#endif
