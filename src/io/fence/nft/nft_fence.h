#ifndef VIPD_IO_FENCE_NFT_NFT_FENCE_H
#define VIPD_IO_FENCE_NFT_NFT_FENCE_H

/*
 * The packet fence for hosts that refuse eBPF: tables of nftables that let nothing of a VIP pass once the
 * lease has ended (docs/reference/safety.md, rule N5; docs/design/nftables.md). It covers all interfaces.
 *
 * A start has this order, so that there is no moment without a fence after a crash of an earlier run:
 *
 *     nft_fence_open             creates empty tables; those of the earlier run stay in force
 *     nft_fence_replace_vips     and the other setters only record what they are given
 *     nft_fence_activate         fills the tables; from now on the setters change them at once
 *     nft_fence_delete_earlier
 *
 * The caller must have the namespace's lock (fence_lock()). A function returns 0, or a negative errno that
 * fence_error() describes. Times are those of CLOCK_BOOTTIME. The functions marked "slow" may wait for
 * another program that changes the ruleset. One thread at a time may call the slow functions and
 * nft_fence_has_earlier(), and one thread at a time all others.
 */

#include "base/addr.h"
#include "io/fence/ebpf/map.h"
#include "io/fence/port_rules.h"

struct nft_fence;

struct nft_fence_options
{
    int inherited_fd; /* the result of nft_fence_get_owner_fd() in an earlier process, or -1 */
    bool uses_spare;  /* Create spare tables even if the kernel (Linux 6.9 or later) needs none. */
};

/* Creates the nftables tables, and tests that they pass packets with a lease and drop them without one. The
 * error is -EOPNOTSUPP if the host lacks something. The call is slow: it may wait for another program that
 * changes the ruleset. */
[[nodiscard]] int nft_fence_open(const struct nft_fence_options *options, struct nft_fence **ret);

/* Frees the fence, which may be NULL. With `deletes_tables`, it deletes the tables of this and all earlier
 * daemon processes. Otherwise they stay in force with the last lease. The call is slow: it may wait for
 * another program that changes the ruleset. */
int nft_fence_close(struct nft_fence *fence, bool deletes_tables);

/* Returns the socket that owns the tables. While any process has it open, `nft flush ruleset` spares them.
 * The fence still owns the descriptor. */
int nft_fence_get_owner_fd(const struct nft_fence *fence);

/* Returns whether the fence of an earlier run is in force. */
[[nodiscard]] bool nft_fence_has_earlier(const struct nft_fence *fence);

/* Writes the lease and the VIPs into the tables. It may be called again, to fill new spare tables. */
[[nodiscard]] int nft_fence_activate(struct nft_fence *fence);

/* Deletes the tables of earlier daemon processes. The call is slow: it may wait for another program that
 * changes the ruleset. */
[[nodiscard]] int nft_fence_delete_previous_daemon_tables(const struct nft_fence *fence);

/* Sets all VIPs of the cluster, at most FENCE_VIPS_MAX. The zone of a link-local address is the index of its
 * interface. A new VIP is FENCE_HERE_NOT. */
[[nodiscard]] int nft_fence_replace_vips(struct nft_fence *fence, const struct addr *vips, size_t n);

/* Sets the VIPs that are not filtered once the daemon is gone, none of which is link-local. They need not
 * be VIPs of the fence yet. */
[[nodiscard]] int nft_fence_replace_stateless_vips(struct nft_fence *fence, const struct addr *vips,
                                                   size_t n);

/* Sets for how long after the last nft_fence_refresh_lease() the daemon does not yet count as gone. The time
 * is rounded up, to at least eight seconds. */
[[nodiscard]] int nft_fence_set_silence(struct nft_fence *fence, uint64_t duration_ms);

/* Sets whether this host may answer for some of the VIPs. */
[[nodiscard]] int nft_fence_set_here(struct nft_fence *fence, const struct addr *vips, size_t n,
                                     enum fence_here here);

/* Sets the interfaces of some of the VIPs, none of which is link-local. A packet that arrives there for a VIP
 * that the host does not have is dropped if its destination is translated. A new VIP has no interfaces. */
[[nodiscard]] int nft_fence_set_vip_links(struct nft_fence *fence, const struct addr *vips,
                                          const struct fence_vip_links *links, size_t n);

/* Returns whether such a packet was dropped in the last two seconds. */
bool nft_fence_has_dropped_packets(const struct nft_fence *fence);

/* Replaces the rules that close the ports of VIPs. The list must be sorted. Rules with a peer are ignored,
 * because they serve only the load balancer. */
[[nodiscard]] int nft_fence_replace_port_rules(struct nft_fence *fence, const struct port_rules *rules);

/* Sets the end of the lease; with 0 the fence drops all traffic of VIPs. If the lease becomes shorter, the
 * function waits until that is in force. It does not wait for a longer lease, because a lost renewal can only
 * make the fence drop packets early. */
[[nodiscard]] int nft_fence_set_lease(struct nft_fence *fence, uint64_t end_ns);

/* Writes the lease again, and confirms that the tables execute commands. Call it every second: the tables
 * hold at most four minutes of a lease. */
[[nodiscard]] int nft_fence_refresh_lease(struct nft_fence *fence);

/* Returns whether a command could not be sent, as happens while `lo` is down. The tables then keep their last
 * lease, and the setters only record what they are given. nft_fence_activate() and nft_fence_refresh_lease()
 * must not be called until nft_fence_resume() has succeeded. */
bool nft_fence_is_suspended(const struct nft_fence *fence);

/* Tries to end the suspension, and brings the tables up to date. */
[[nodiscard]] int nft_fence_resume(struct nft_fence *fence);

/* Returns whether the tables may pass packets after the lease's end, because shortening it has failed. */
bool nft_fence_outlasts_lease(const struct nft_fence *fence);

/* Makes the fence drop all traffic of VIPs for good. Later leases are ignored. */
[[nodiscard]] int nft_fence_seal(struct nft_fence *fence);

/* Returns whether a spare table has been deleted, or has missed a command. The caller then calls
 * nft_fence_recreate_spare_tables() and nft_fence_activate(). */
bool nft_fence_is_spare_table_stale(const struct nft_fence *fence);

/* Replaces the spare tables by empty ones. The call is slow: it may wait for another program that changes the
 * ruleset. */
[[nodiscard]] int nft_fence_recreate_spare_tables(const struct nft_fence *fence);

#endif
