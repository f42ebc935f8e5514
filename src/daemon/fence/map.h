#ifndef VIPD_DAEMON_FENCE_MAP_H
#define VIPD_DAEMON_FENCE_MAP_H

/* Loads the packet fence, and keeps its map of addresses equal to the table's VIPs (docs/safety.md, rule N5).
 *
 * The fence consists of eBPF programs or of nftables rules. With `fence: addresses` in the node's file, or if
 * the kernel refuses both, there is no fence, and the module only tracks the addresses. An error while the
 * map is written ends the daemon. */

#include "daemon/context.h"
#include "daemon/fence/nftables.h"
#include "daemon/own_report.h"
#include "io/fence/fence.h"

struct fence_map;

struct fence_map *fence_map_new(const struct context *context, struct own_report *own_report);
void fence_map_free(struct fence_map *map);

/*
 * Loads the packet fence without attaching it, so the fence of an earlier process stays in force. If the
 * kernel refuses the fence, and the node is a witness or already a cluster member (`is_member`), the node
 * records the fault and goes on without a fence.
 *
 * Returns 0, or a negative errno that has been logged: -EOPNOTSUPP if the host refuses the fence.
 */
NODISCARD int fence_map_open(struct fence_map *map, bool is_member);

/* Closes the fence. It stays attached if `has_addresses_left` says that addresses of VIPs remain. The eBPF
 * fence is closed by a job of WORKER_FENCE, which must end before fence_map_free(). */
void fence_map_close(struct fence_map *map, bool has_addresses_left);

/* Returns whether this node has a fence of either kind. */
bool fence_map_has_fence(const struct fence_map *map);

/* Returns the eBPF fence, which services need, or NULL if this node does not use it. */
struct fence *fence_map_fence(const struct fence_map *map);

/* Returns the nftables fence, or NULL if this node does not use it. */
struct nftables *fence_map_nftables(const struct fence_map *map);

/* Returns why a node with the nftables fence does not use eBPF. */
const char *fence_map_explain_nftables(const struct fence_map *map);

/* Returns whether this node is a witness without a fence. It then takes no part in the network of the VIPs,
 * and needs no capability. */
bool fence_map_is_unfenced_witness(const struct fence_map *map);

/* Sets the time of CLOCK_BOOTTIME at which the fence closes; 0 closes it at once. */
void fence_map_set_lease(struct fence_map *map, time_ns end);

/* Makes the packet fence block VIP traffic permanently, whatever lease is set later. It is called when the
 * daemon stops. */
void fence_map_seal(struct fence_map *map);

/* Returns whether this process has the lock that keeps other daemons out of the network namespace. */
bool fence_map_is_locked(const struct fence_map *map);

/* Returns whether an earlier process has left a fence of this process's kind on every interface that can have
 * one. With the eBPF fence, this function waits for the kernel's rtnl lock. */
NODISCARD bool fence_map_is_earlier_fence_on_all_links(const struct fence_map *map);

/*
 * Removes the packet fence of an earlier process if this process has no fence of that kind, because the old
 * fence would block this process's VIPs. The caller must first remove or adopt the earlier process's
 * addresses.
 */
void fence_map_remove_earlier_fence(struct fence_map *map);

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

/* Updates the map after this daemon or another program has added or removed the address. */
void fence_map_address_changed(struct fence_map *map, const struct addr *addr);

/*
 * Call this when an address is on no interface any more. The fence then stops this host from sending from
 * that address, unless the node still owns the VIP.
 */
void fence_map_address_gone(struct fence_map *map, const struct addr *addr);

#endif
