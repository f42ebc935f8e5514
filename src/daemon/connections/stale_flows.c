/*
 * Netfilter chooses a flow's NAT for its first packet, when the VIP was still elsewhere, and a UDP client
 * that keeps sending keeps that choice alive. Entries of other hosts' flows stay, because conntrackd may
 * share them with the VIP's other router (docs/design/release.md).
 */

#include "daemon/connections/stale_flows.h"

#include <errno.h>
#include <stdlib.h>

#include "base/heap.h"
#include "io/net/conntrack.h"
#include "io/net/route.h"
#include "io/net/route_cache.h"

#define IPV6_SUBNET_BITS 64

/* The search for the stale entries of one address family. */
struct search
{
    const struct stale_flows_input *input;
    int err;
    uint32_t n_routes;
    struct route *routes; /* default routes, and on-link routes that contain no VIP */
};

static int compare_addrs(const void *a, const void *b)
{
    return addr_compare(a, b);
}

static int compare_vips(const void *a, const void *b)
{
    return addr_compare(&((const struct moved_vip *)a)->addr, &((const struct moved_vip *)b)->addr);
}

static bool contains_vip(const struct stale_flows_input *input, const struct prefix *subnet)
{
    FOR_FIRST(vip, input->vips, input->n_vips) {
        if (prefix_contains(subnet, &vip->addr)) {
            return true;
        }
    }
    return false;
}

static bool collect_route(void *ud, const struct route *route)
{
    struct search *search = ud;

    if (route->subnet.len != 0 && (!route->direct || contains_vip(search->input, &route->subnet))) {
        return true;
    }
    if (!HEAP_GROW(search->routes, search->n_routes)) {
        search->err = -ENOMEM;
        return false;
    }
    search->routes[search->n_routes++] = *route;
    return true;
}

static bool has_default_route(const struct search *search, int ifindex)
{
    FOR_FIRST(route, search->routes, search->n_routes) {
        if (route->subnet.len == 0 && route->ifindex == ifindex) {
            return true;
        }
    }
    return false;
}

/* Returns whether the address is this host's, or is in an attached subnet that has no VIP and is no uplink.
 */
static bool is_host_or_container(const struct search *search, const struct addr *addr)
{
    const struct stale_flows_input *input = search->input;

    if (bsearch(addr, input->host_addrs, input->n_host_addrs, sizeof *addr, compare_addrs) != NULL) {
        return true;
    }
    FOR_FIRST(route, search->routes, search->n_routes) {
        if (prefix_contains(&route->subnet, addr) && !has_default_route(search, route->ifindex)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the entry's NAT may have been chosen for the VIP's previous location. */
static bool may_predate_move(enum vip_movement movement, const struct parsed_tuple *original,
                             const struct parsed_tuple *reply)
{
    bool has_dnat = !endpoint_equal(&original->destination, &reply->source);
    bool has_snat = !endpoint_equal(&original->source, &reply->destination);

    switch (movement) {
    case MOVEMENT_NONE:
        return false;
    case MOVEMENT_ARRIVED:
        return !has_dnat;
    case MOVEMENT_DEPARTED:
        return has_dnat || !has_snat;
    }
    return false;
}

static bool has_port(const struct udp_service *service, uint16_t port)
{
    FOR_FIRST(range, service->ports, service->n_ports) {
        if (port >= range->first && port <= range->last) {
            return true;
        }
    }
    return false;
}

static bool is_port_of_service(const struct stale_flows_input *input, const struct moved_vip *vip,
                               uint16_t port)
{
    FOR_FIRST(service, input->services, input->n_services) {
        FOR_FIRST(slot, service->vips, service->n_vips) {
            if (*slot == vip->slot && has_port(service, port)) {
                return true;
            }
        }
    }
    return false;
}

static bool is_stale(void *ud, const struct parsed_tuple *original, const struct parsed_tuple *reply)
{
    const struct search *search = ud;
    const struct moved_vip key = {.addr = original->destination.addr};
    const struct moved_vip *vip =
        bsearch(&key, search->input->vips, search->input->n_vips, sizeof key, compare_vips);

    if (vip == NULL || !may_predate_move(vip->movement, original, reply)) {
        return false;
    }
    /* A program on the VIP's holder sends from the VIP itself. */
    bool is_local = addr_equal(&original->source.addr, &vip->addr) ||
                    is_host_or_container(search, &original->source.addr);
    return is_local && !is_port_of_service(search->input, vip, original->destination.port);
}

static bool has_moved_vip(const struct stale_flows_input *input, uint8_t family)
{
    FOR_FIRST(vip, input->vips, input->n_vips) {
        if (vip->addr.family == family && vip->movement != MOVEMENT_NONE) {
            return true;
        }
    }
    return false;
}

static int delete_flows_of_family(const struct stale_flows_input *input, uint8_t family)
{
    struct search search = {.input = input};

    if (!has_moved_vip(input, family)) {
        return 0;
    }
    int err = route_for_each_hop(family, ROUTE_TABLE_MAIN, 0, collect_route, &search);
    if (err == 0) {
        err = search.err;
    }
    if (err == 0) {
        err = conntrack_delete_udp_flows(family, is_stale, &search);
    }
    free(search.routes);
    return err;
}

int stale_flows_delete(struct stale_flows_input *input)
{
    if (conntrack_is_empty()) {
        return 0;
    }
    qsort(input->vips, input->n_vips, sizeof input->vips[0], compare_vips);
    qsort(input->host_addrs, input->n_host_addrs, sizeof input->host_addrs[0], compare_addrs);

    int ipv4_err = delete_flows_of_family(input, 4);
    int ipv6_err = delete_flows_of_family(input, 6);
    return ipv4_err < 0 ? ipv4_err : ipv6_err;
}

/* The VIPs of a subnet share their route, so one request serves thousands of them. The few VIPs of services
 * get a request each, because their local connections must outlive the move even if each has a host route. */
int stale_flows_reroute(struct stale_flows_input *input)
{
    struct prefix done = {.len = IPV6_SUBNET_BITS};

    if (!has_moved_vip(input, 6)) {
        return 0;
    }
    qsort(input->vips, input->n_vips, sizeof input->vips[0], compare_vips);
    FOR_FIRST(vip, input->vips, input->n_vips) {
        if (vip->addr.family != 6 || vip->movement != MOVEMENT_ARRIVED ||
            (!vip->has_service && prefix_contains(&done, &vip->addr))) {
            continue;
        }
        done.addr = vip->addr;
        int err = route_cache_invalidate_ipv6(&vip->addr);
        if (err < 0) {
            return err;
        }
    }
    return 0;
}
