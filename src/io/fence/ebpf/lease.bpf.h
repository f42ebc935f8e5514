/* The BPF maps with the set of VIPs and the end of the lease. The packet fence and the load balancer both
 * declare them, and the loader makes them share one instance. Include this file after io/fence/ebpf/map.h. */

/* The set of all VIPs. The value, an enum fence_here, says whether the daemon has put the VIP on this host.
 */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, FENCE_VIPS_MAX);
    __type(key, struct fence_key);
    __type(value, __u8);
} vips SEC(".maps");

/* The lease, indexed by enum fence_lease. FENCE_LEASE_END is CLOCK_BOOTTIME in nanoseconds, and
 * FENCE_LEASE_CHANGES changes whenever the set of VIPs does. The daemon writes the values through mmap().
 * The section becomes a map of its own, which the programs read without a lookup. */
volatile __u64 lease[FENCE_LEASE_N] SEC(".data.lease");

/* The deadline is read before the clock, never after it: a late clock can only end it earlier. */
static __always_inline bool is_before_deadline(enum fence_lease key)
{
    __u64 until = lease[key];
    return bpf_ktime_get_boot_ns() < until;
}

/* Returns whether a stateless VIP passes without a lease, because the host holds it by the link's decision or
 * without a successor, and the deadline for such VIPs has not passed. `here` is the VIP's value in the set,
 * or NULL. */
static __always_inline bool is_open_by_link(const __u8 *here)
{
    if (!here) {
        return false;
    }
    if ((*here & FENCE_HERE_BY_LINK) && is_before_deadline(FENCE_LEASE_LINK_END)) {
        return true;
    }
    return (*here & FENCE_HERE_ALONE) && is_before_deadline(FENCE_LEASE_ALONE_END);
}
