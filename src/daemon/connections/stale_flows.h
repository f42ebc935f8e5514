#ifndef VIPD_DAEMON_CONNECTIONS_STALE_FLOWS_H
#define VIPD_DAEMON_CONNECTIONS_STALE_FLOWS_H

/* Removes what binds the flows of this host and its containers to the former place of a VIP that has moved:
 * the conntrack entries of UDP flows, and the routes that IPv6 sockets have cached. */

#include "io/net/mirror.h"
#include "table/service/service.h"

enum vip_movement
{
    MOVEMENT_NONE,
    MOVEMENT_ARRIVED,  /* This host has begun to hold the VIP. */
    MOVEMENT_DEPARTED, /* The VIP has gone to another node. */
};

struct moved_vip
{
    struct addr addr;
    uint16_t slot;
    enum vip_movement movement;
    bool has_service;
};

/* The load balancer carries a service's flows to the next owner, and needs their conntrack entries for that.
 */
struct udp_service
{
    uint8_t n_vips;
    uint8_t n_ports;
    uint16_t vips[SERVICE_VIPS_MAX];
    struct port_range ports[SERVICE_PORTS_MAX];
};

struct stale_flows_input
{
    uint32_t n_vips;
    uint32_t n_host_addrs;
    uint32_t n_services;
    struct moved_vip vips[VIPS_MAX]; /* all VIPs, because their subnets are not those of containers */
    struct addr host_addrs[MIRROR_ADDRESSES_MAX];
    struct udp_service services[SERVICES_MAX];
};

/* Deletes the entries, and may reorder the input. Returns 0 or -errno. Only a worker may call it. */
[[nodiscard]] int stale_flows_delete(struct stale_flows_input *input);

/* Invalidates the cached routes to the IPv6 VIPs that have arrived. The same rules apply. */
[[nodiscard]] int stale_flows_reroute(struct stale_flows_input *input);

#endif
