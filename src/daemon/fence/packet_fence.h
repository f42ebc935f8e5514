#ifndef VIPD_DAEMON_FENCE_PACKET_FENCE_H
#define VIPD_DAEMON_FENCE_PACKET_FENCE_H

/* Chooses the node's packet fence, and gives it the lease (docs/reference/safety.md, rule N5). map.h gives it
 * the VIPs.
 *
 * The fence consists of eBPF programs or of nftables rules. With `fence: addresses` in the node's file, or if
 * the kernel refuses both, there is no fence. Only the event loop may call these functions. */

#include "daemon/fence/attachment.h"
#include "daemon/fence/backend.h"
#include "daemon/own_report.h"

struct packet_fence;

struct packet_fence *packet_fence_new(const struct context *context, struct own_report *own_report,
                                      struct attachment *attachment, const struct fence_listener *listener);
void packet_fence_free(struct packet_fence *fence);

/*
 * Loads the packet fence without attaching it, so the fence of an earlier process stays in force. If the
 * kernel refuses the fence, and the node is a witness or already a cluster member (`is_member`), the node
 * records the fault and goes on without a fence.
 *
 * Returns 0, or a negative errno that has been logged: -EOPNOTSUPP if the host refuses the fence.
 */
[[nodiscard]] int packet_fence_open(struct packet_fence *fence, bool is_member);

/* Closes the fence. It stays attached if `has_addresses_left` says that addresses of VIPs remain. The eBPF
 * fence is closed by a job of WORKER_FENCE, which must end before packet_fence_free(). */
void packet_fence_close(struct packet_fence *fence, bool has_addresses_left);

/* Returns whether this node has a fence of either kind. */
bool packet_fence_exists(const struct packet_fence *fence);

/* Returns the eBPF fence, which services need, or NULL if this node does not use it. */
struct fence *packet_fence_get_ebpf(const struct packet_fence *fence);

/* Returns whether this node is a witness without a fence. It then takes no part in the network of the VIPs,
 * and needs no capability. */
bool packet_fence_is_unfenced_witness(const struct packet_fence *fence);

/* Sets the time of CLOCK_BOOTTIME at which the fence closes; 0 closes it at once. */
void packet_fence_set_lease(struct packet_fence *fence, time_ns end);

/* Sets until when the stateless VIPs that this node holds by the link's decision pass without a lease. Only
 * the eBPF fence has that deadline. With the other kinds, the lifetimes of the addresses are the limit. */
void packet_fence_set_link_deadline(struct packet_fence *fence, time_ns end);

/* Makes the packet fence block VIP traffic permanently, whatever lease is set later. It is called when the
 * daemon stops. */
void packet_fence_seal(struct packet_fence *fence);

/* Returns whether this process has the lock that keeps other daemons out of the network namespace. */
bool packet_fence_is_locked(const struct packet_fence *fence);

/* Returns whether an earlier process has left a fence of this process's kind on every interface that can have
 * one. With the eBPF fence, this function waits for the kernel's rtnl lock. */
[[nodiscard]] bool packet_fence_has_earlier(const struct packet_fence *fence);

/*
 * Removes the packet fence of an earlier process if this process has no fence of that kind, because the old
 * fence would block this process's VIPs. The caller must first remove or adopt the earlier process's
 * addresses.
 */
void packet_fence_remove_earlier(struct packet_fence *fence);

/* Starts a check of whether an earlier process's fence is still in force on every interface. If it is not,
 * listener->earlier_fence_incomplete() is called. After packet_fence_attach() this function does nothing. */
void packet_fence_check_earlier(struct packet_fence *fence);

/* Replaces the fence of an earlier process, and then calls listener->attached(), possibly before it returns.
 * The fence must already have the table's VIPs. A call before the node has applied its log is not reported to
 * the listener, and must be repeated afterwards. */
void packet_fence_attach(struct packet_fence *fence);

/* Returns whether listener->attached() has been called. */
bool packet_fence_is_attached(const struct packet_fence *fence);

/* Returns whether the fence permits VIPs on the interface. That is always so with `fence: addresses`, and
 * never while the fence has a fault. */
bool packet_fence_covers_interface(const struct packet_fence *fence, const char *dev);

/* Returns whether the kernel has refused the fence, or the fence does not work at present. */
bool packet_fence_has_fault(const struct packet_fence *fence);

/* Returns "kernel", "nftables" or "addresses", or "none" while the fence has a fault. */
const char *packet_fence_get_kind(const struct packet_fence *fence);

/* Returns why the eBPF fence does not enforce the end of the lease everywhere, or NULL if it does. */
const char *packet_fence_explain_kind(const struct packet_fence *fence);

/* Returns the error that the last check or repair of the fence has found, or "". */
const char *packet_fence_get_last_error(const struct packet_fence *fence);

/* Sets the VIPs that the fence stops filtering once the daemon and their addresses are gone. Returns 0, or a
 * negative errno that fence_error() describes. */
[[nodiscard]] int packet_fence_replace_expiring_vips(const struct packet_fence *fence,
                                                     const struct fence_expiring_vips *vips);

/* Tells the fence after which time the addresses that are added or renewed now will have expired. */
void packet_fence_set_address_lifetime(const struct packet_fence *fence, uint64_t lifetime_ms);

/* Asks the fence whether it has dropped misdirected packets. Call it every second. */
void packet_fence_poll_drops(struct packet_fence *fence);

/* Returns the VIP whose misdirected packets the fence keeps dropping, or NULL. The address has the family 0
 * if the fence does not know the VIP. */
const struct addr *packet_fence_get_dropped_vip(const struct packet_fence *fence);

/* Returns the current backend, which is never NULL. It changes when the fence is opened or closed. */
struct fence_backend *packet_fence_get_backend(const struct packet_fence *fence);

#endif
