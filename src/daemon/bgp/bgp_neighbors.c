/* Chooses this node's BGP neighbors; see bgp_neighbors.h. */

#include "daemon/bgp/bgp_neighbors.h"

#include <string.h>

/* A default gateway stays a neighbor this long after its route has gone. A DHCP client or `netplan apply`
 * removes the route for a moment, and the session survives that. */
#define GATEWAY_GRACE_MS 5000

/* ---------------------------------------------------------------- Using the default gateways as neighbors */

static bool includes_all_gateways(const struct bgp_gateways *all, const struct bgp_gateways *some)
{
    FOR_FIRST(wanted, some->hops, some->n) {
        bool is_included = false;
        FOR_FIRST(hop, all->hops, all->n) {
            if (addr_equal(&hop->addr, &wanted->addr) && streq(hop->dev, wanted->dev)) {
                is_included = true;
            }
        }
        if (!is_included) {
            return false;
        }
    }
    return true;
}

static void update_gateways(struct bgp_gateways *used, const struct context *context,
                            const struct gateways *of_host)
{
    struct bgp_gateways current = {.n = MIN((unsigned)of_host->n, countof(used->hops))};
    uint64_t now_ms = daemon_now_ms();

    for (unsigned i = 0; i < current.n; i++) {
        current.hops[i].addr = of_host->hops[i].via;
        TEXT_COPY(current.hops[i].dev,
                  mirror_name(netlink_mirror(context->netlink), of_host->hops[i].ifindex));
    }
    if (!includes_all_gateways(&current, used)) {
        if (used->missing_since_ms == 0) {
            used->missing_since_ms = now_ms;
        }
        if (now_ms < used->missing_since_ms + GATEWAY_GRACE_MS) {
            return;
        }
    }
    *used = current;
}

static void append_gateways(struct bgp_neighbors *neighbors, const struct bgp_gateways *gateways,
                            unsigned first_index)
{
    for (unsigned i = 0; i < gateways->n; i++) {
        struct bgp_neighbor *neighbor = &neighbors->list[neighbors->n];

        *neighbor = (struct bgp_neighbor){
            .session = {.index = first_index + i, .addr = gateways->hops[i].addr}, .is_gateway = true};
        TEXT_COPY(neighbor->dev, gateways->hops[i].dev);
        neighbors->n++;
    }
}

static void list_gateways(struct bgp_neighbors *neighbors, const struct context *context,
                          const struct host *host)
{
    update_gateways(&neighbors->gateways4, context, host_get_gateways(host, 4));
    update_gateways(&neighbors->gateways6, context, host_get_gateways(host, 6));
    neighbors->n = 0;
    append_gateways(neighbors, &neighbors->gateways4, 0);

    /* BIRD resets a session whose name changes, so the names of IPv6 sessions do not depend on IPv4.
     * Sessions without extensions have consecutive names, which an upgrade must not change. */
    append_gateways(neighbors, &neighbors->gateways6,
                    context->table->settings.bgp_lacks_extensions ? neighbors->n : NEIGHBORS_MAX / 2);
}

/* ------------------------------------------ Using the routers in the node configuration file as neighbors */

/* Sets the interface by which the kernel reaches a multihop router. Without a route, the previous one stays:
 * the session outlives a short loss of the route, and reports a long one. */
static void look_up_multihop_interface(struct bgp_neighbor *neighbor, const struct context *context)
{
    struct route_packet packet = {.from = neighbor->session.source, .to = neighbor->session.addr};

    packet.from.family = packet.to.family;
    if (requester_run_request(context->requester, route_look_up_next_hop, &packet, sizeof packet) == 0) {
        TEXT_COPY(neighbor->dev, mirror_name(netlink_mirror(context->netlink), packet.hop.ifindex));
    }
    if (neighbor->dev[0] == '\0') {
        neighbor->obstacle = "the node lacks a route to the router, or the source address";
    }
}

static void find_link_local_interface(struct bgp_neighbor *neighbor, const struct context *context,
                                      const char *name)
{
    const struct mirror_link *link = netlink_link(context->netlink, name);

    if (!link) {
        TEXT_COPY(neighbor->dev, name);
        neighbor->obstacle = "the node has no such interface";
        return;
    }
    TEXT_COPY(neighbor->dev, link->name); /* BIRD does not know alternative names. */
}

static void find_subnet_interface(struct bgp_neighbor *neighbor, const struct report *report)
{
    neighbor->dev[0] = '\0';
    FOR_FIRST(link, report->links, report->n_links) {
        if (link_carries(link, &neighbor->session.addr)) {
            TEXT_COPY(neighbor->dev, link->name);
        }
    }
    if (neighbor->dev[0] == '\0') {
        neighbor->obstacle = "the router is in no local subnet, and 'multihop' is not set";
    }
}

static void list_named_routers(struct bgp_neighbors *neighbors, const struct context *context,
                               const struct report *report)
{
    const struct config_bgp *own = &context->config->bgp;

    neighbors->n = own->n;
    for (unsigned i = 0; i < own->n; i++) {
        const struct config_neighbor *named = &own->neighbors[i];
        struct bgp_neighbor *neighbor = &neighbors->list[i];

        neighbor->obstacle = NULL;
        neighbor->session = (struct bird_neighbor){.index = i,
                                                   .addr = named->addr,
                                                   .source = named->source,
                                                   .as = named->as,
                                                   .multihop_ttl = (uint8_t)named->multihop_ttl,
                                                   .families = named->families};
        if (named->multihop_ttl != 0) {
            look_up_multihop_interface(neighbor, context);
        } else if (named->dev[0] != '\0') {
            find_link_local_interface(neighbor, context, named->dev);
        } else {
            find_subnet_interface(neighbor, report);
        }
    }
}

/* ---------------------------------------------------------------- Options of the sessions */

/* Returns the node's own address on the neighbor's interface that fits the router's address: one in the same
 * subnet, or else the first with the same family and scope. The result has no family if there is none. */
static struct addr find_source_address(const struct bgp_neighbor *neighbor, const struct context *context)
{
    const struct addr *router = &neighbor->session.addr;
    int ifindex = (int)netlink_index(context->netlink, neighbor->dev);
    struct addr first = {0};

    FOR_ADDRESSES(own, netlink_mirror(context->netlink)) {
        if (own->marked || own->temporary || own->ifindex != ifindex || own->addr.family != router->family ||
            addr_is_link_local(&own->addr) != addr_is_link_local(router)) {
            continue;
        }
        if (prefix_contains(&(struct prefix){.addr = own->addr, .len = own->len}, router)) {
            return own->addr;
        }
        if (first.family == 0) {
            first = own->addr;
        }
    }
    return first;
}

static bool has_ipv4_router(const struct bgp_neighbors *neighbors)
{
    FOR_FIRST(neighbor, neighbors->list, neighbors->n) {
        if (neighbor->session.addr.family == 4) {
            return true;
        }
    }
    return false;
}

/* Fills in the options of the neighbor's BGP session that are not set yet, such as its address families. If
 * `is_unnumbered` is true, a session over link-local IPv6 addresses carries IPv4 routes too. */
static void fill_in_session_options(struct bgp_neighbor *neighbor, const struct context *context,
                                    bool is_unnumbered)
{
    struct bird_neighbor *session = &neighbor->session;
    bool is_link_local = addr_is_link_local(&session->addr);

    if (session->families == 0) {
        session->families = link_family_bit(session->addr.family);
        if (is_link_local && is_unnumbered) {
            session->families |= LINK_IPV4;
        }
    }
    if (is_link_local) {
        TEXT_COPY(session->dev, neighbor->dev);
    }
    neighbor->source = session->source;
    if (neighbor->source.family == 0) {
        neighbor->source = find_source_address(neighbor, context);
    }
    session->bfd = context->table->settings.bgp_bfd;

    /* BIRD rejects its whole file if a multihop session has BFD and no source address. */
    if (session->bfd && session->multihop_ttl != 0) {
        session->source = neighbor->source;
        session->bfd = session->source.family != 0;
    }
}

void bgp_neighbors_update(struct bgp_neighbors *neighbors, const struct context *context,
                          const struct host *host, const struct report *report)
{
    if (context->config->bgp.n > 0) {
        list_named_routers(neighbors, context, report);
    } else {
        list_gateways(neighbors, context, host);
    }

    bool is_unnumbered = !has_ipv4_router(neighbors) && !context->table->settings.bgp_lacks_extensions;
    FOR_FIRST(neighbor, neighbors->list, neighbors->n) {
        fill_in_session_options(neighbor, context, is_unnumbered);
    }
}
