#ifndef VIPD_DAEMON_VIP_HOST_H
#define VIPD_DAEMON_VIP_HOST_H

/* The host's own routes, rules and sysctls, as far as they affect VIPs.
 *
 * The module keeps a copy of the routes and rules, which a worker thread refreshes. It changes two things on
 * the host: it makes the kernel ignore the routes of an interface without carrier, and it keeps a host that
 * has only link-local IPv6 addresses from using a VIP as its source address. */

#include "daemon/context.h"
#include "daemon/fence/map.h"
#include "io/net/route.h"

struct host;

struct host_ops
{
    /* The host's policy routing rules or gateways have changed. VIPs have copies of both. */
    void (*rules_changed)(void *ud);
};

struct host *host_new(const struct context *context, const struct fence_map *map, const struct host_ops *ops,
                      void *ud);
void host_free(struct host *host);

/* Reads the routes and rules for the first time, before the event loop runs. Returns 0 or a negative
 * errno. */
[[nodiscard]] int host_open(struct host *host);

/* Stops the module's jobs. It restores the host's sysctls, unless they are to stay for the next process. */
void host_close(struct host *host, bool keeps_sysctls);

/* Has a worker thread read the routes and rules again. */
void host_refresh_routes(struct host *host);

/* Schedules an update of the routes that keep the host from using a VIP as its IPv6 source address. Call it
 * after the VIPs or the host's addresses have changed. */
void host_schedule_source_update(struct host *host);

/* Updates the sysctl ignore_routes_with_linkdown after the host's interfaces have changed. */
void host_update_linkdown_sysctls(struct host *host, const struct link *links, int n_links);

/* Returns the host's policy routing rules as they were last read. */
const struct host_rules *host_get_rules(const struct host *host);

/* Returns the gateways of the host's first default route of the address family 4 or 6. */
const struct gateways *host_get_gateways(const struct host *host, int family);

/* The remaining functions predict what the kernel would do with packets of a VIP. They send nothing. */

/* Returns whether the kernel has a route from the address `from` to the host `to`. */
bool host_has_route(const struct addr *from, const struct addr *to);

/*
 * Returns a documentation address (RFC 5737, RFC 3849) of the same family as `addr`. It stands for a remote
 * client in route lookups, because only a default route covers it.
 */
const struct addr *host_get_sample_remote_address(const struct addr *addr);

/*
 * Returns whether the VIP's replies to its subnet leave by an interface in another network, for example by a
 * container bridge with the same prefix. `neighbour` is the address in the subnet that is tested; a host
 * route for that address alone does not count.
 */
bool host_misroutes_subnet(const struct context *context, const struct node *self, const struct addr *vip,
                           const struct addr *neighbour);

/* Returns whether the sysctl arp_ignore lets the kernel answer ARP requests for the VIP on that interface. */
bool host_answers_arp(const struct context *context, const char *dev, const struct addr *vip,
                      bool has_own_address_in_subnet);

/*
 * Returns whether rp_filter accepts a packet for the VIP that arrives on that interface. Returns
 * `if_unknown` if the kernel does not answer the route lookup in time.
 */
bool host_accepts_packet(const struct context *context, const char *dev, const struct addr *from,
                         const struct addr *vip, bool if_unknown);

#endif
