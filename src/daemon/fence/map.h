#ifndef VIPD_DAEMON_FENCE_MAP_H
#define VIPD_DAEMON_FENCE_MAP_H

/* Keeps the packet fence's map of addresses equal to the table's VIPs (docs/reference/safety.md, rule N5).
 * Without a fence, the module only tracks the addresses. An error while the map is written ends the daemon.
 */

#include "daemon/context.h"
#include "daemon/fence/packet_fence.h"
#include "daemon/own_report.h"

struct fence_map;

struct fence_map *fence_map_new(const struct context *context, const struct own_report *own_report,
                                const struct packet_fence *fence);
void fence_map_free(struct fence_map *map);

/* Adds the addresses that an earlier process left in the kernel to the map, whether or not they are VIPs. */
void fence_map_add_adopted(struct fence_map *map, const struct addr *addrs, uint32_t n);

/*
 * Returns the stray addresses: those that are not VIPs, but stay in the fence's map because they are still
 * on an interface.
 */
const struct addr *fence_map_strays(const struct fence_map *map, uint32_t *ret_n);

/* Removes those stray addresses from the map that the kernel no longer has. */
void fence_map_prune_strays(struct fence_map *map);

/* Returns a number that changes whenever the map gains or loses the address of a VIP. */
uint64_t fence_map_get_addresses_version(const struct fence_map *map);

/* Returns the number of IPv6 VIPs in the map. */
uint32_t fence_map_count_ipv6(const struct fence_map *map);

/* Makes the map follow `stored` until the next fence_map_table_changed(). The map frees that table. */
void fence_map_use_stored_table(struct fence_map *map, struct table *stored);

/* Returns the table of fence_map_use_stored_table() while the map follows it, and otherwise NULL. */
const struct table *fence_map_get_stored_table(const struct fence_map *map);

/* Writes the table's VIPs into the map. Returns whether any of them is new. */
bool fence_map_table_changed(struct fence_map *map);

/*
 * Marks in the fence's map which VIPs this host may use as a source address: the VIPs that it owns, while
 * their interfaces are up. This must happen before a VIP is announced.
 */
void fence_map_update_senders(struct fence_map *map);

/* Follows the host's forwarding sysctls, bridge ports and loopback addresses. Call it every second. */
void fence_map_poll_interfaces(struct fence_map *map);

/* Updates the map after the interface of a link-local VIP has appeared, disappeared or been replaced. */
void fence_map_follow_interfaces(struct fence_map *map);

/* Records in the fence's map that the VIP's address is about to be added to an interface. */
void fence_map_prepare_address(struct fence_map *map, int slot);

/* Records that the VIP is about to get an interim route, which does not expire as an address does. */
void fence_map_prepare_interim_route(struct fence_map *map, int slot);

/* Updates the map after this daemon or another program has added or removed the address. */
void fence_map_address_changed(struct fence_map *map, const struct addr *addr);

/*
 * Call this when an address is on no interface any more. The fence then stops this host from sending from
 * that address, unless the node still owns the VIP.
 */
void fence_map_address_gone(struct fence_map *map, const struct addr *addr);

/* While `is_closed` returns true for a VIP with the attribute `ports`, none of its ports is open. Call
 * fence_map_rewrite_ports() when that ends. */
void fence_map_set_port_gate(struct fence_map *map, bool (*is_closed)(void *ud, const struct addr *vip),
                             void *ud);
void fence_map_rewrite_ports(struct fence_map *map);

#endif
