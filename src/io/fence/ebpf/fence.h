#ifndef VIPD_IO_FENCE_H
#define VIPD_IO_FENCE_H

/* The kernel fence (docs/reference/safety.md, N5; docs/design/fence.md): programs at the ingress and egress of
 * interfaces, which let nothing of a VIP pass once the lease has ended, whatever has become of the daemon.
 *
 * Order of a start, so that there is no moment without a fence after a crash of an earlier run:
 *
 *     fence_open            the earlier run's programs, with its old lease, stay in force
 *     fence_vips_replace    every VIP of the table as far as it is known
 *     (remove addresses that the earlier run left and that the table does not name: N4)
 *     fence_attach          for every interface: takes the earlier program's place in one step, with the lease as last set
 *     fence_set_lease       whenever the lease changes
 *
 * A VIP is added to the fence before its address is added to an interface, and taken out only after the address is
 * gone.
 *
 * One at a time in a network namespace. Everything here acts on the network namespace of the calling thread. Not
 * thread-safe, but fence_set_lease and fence_lease may be called from any thread, and all that has to do with interfaces from
 * another one than what has to do with VIPs. Times are CLOCK_BOOTTIME. */

#include "base/addr.h"
#include "io/fence/ebpf/hook.h"
#include "io/fence/ebpf/map.h"
#include "io/fence/port_rules.h"

struct fence;

/* What the last call of the fence or of io/balance that did not return 0 has to say, for people: one or two lines, valid until the next call of this
 * thread. Never NULL. */
const char *fence_error(void);

/* Loads the programs and proves on one frame each that they pass while leased and drop afterwards by this process's own
 * CLOCK_BOOTTIME (a time namespace would shift it). Lease 0, no VIPs, nothing attached. Errors: -EPERM (a capability is
 * missing: CAP_BPF and CAP_NET_ADMIN are needed), -EOPNOTSUPP (the kernel is too old or built without it; the self-test
 * failed), -EADDRINUSE (another one is open in this network namespace), -ENOMEM, -errno. */
[[nodiscard]] int fence_open(struct fence **ret);

/* Lets go of it. With `remove` (orderly stop, the addresses are gone): takes ours off every interface, and returns what
 * failed, -errno. Without: all stays in force with the last lease stored; 0. NULL is fine. */
int fence_close(struct fence *fence, bool remove);

/* Returns the way in which this fence is attached. */
const struct hook_ops *fence_get_hook_ops(const struct fence *fence);

/* Tries to leave an interface without the fence, and removes the filters from one that has become a guest's port (interface_need.h). Returns true if the
 * interface neither needs nor has a fence or, with `is_starting`, if it can wait. Otherwise the caller must attach the fence. */
bool fence_try_exempt(const struct fence *fence, const char *dev, bool is_starting);

/* Attaches the fence to an interface with hook_attach(), and returns that function's error or else the result of fence_check(). Returns
 * -EINVAL if the VIPs have never been set, and -EOPNOTSUPP if fence_check_link_type() does. */
[[nodiscard]] int fence_attach(struct fence *fence, const char *dev);

/* Checks that this very fence runs first on both sides of an interface. Returns 0, an enum fence_outcome, -ENODEV or another negative errno. */
[[nodiscard]] int fence_check(const struct fence *fence, const char *dev);

/* Returns whether the fence of any daemon runs first on every interface that can have a fence and needs one. */
bool fence_is_attached_everywhere(void);

/* Tests whether a fence of either kind understands the interface's link type. Returns 0, -EOPNOTSUPP, -ENODEV or another negative errno. */
[[nodiscard]] int fence_check_link_type(const char *dev);

/* Calls each() for every interface, also after a failure; returns the first result that was not 0. */
int fence_each_link(int (*each)(const char *dev, unsigned ifindex, void *ud), void *ud);

/* For a node that does without a fence: the place of the one daemon of this network namespace, until *ret_fd is closed, so that
 * what an earlier run left is nobody's. -EADDRINUSE (another one has it, with or without a fence), -errno. */
[[nodiscard]] int fence_lock(int *ret_fd);

/* The set of all VIPs of the table, not only this node's: at most VIPS_MAX, in any order, repetitions are harmless;
 * family 4 or 6. Replacing writes the difference only. Adding what is there and deleting what is not is fine. -EINVAL
 * (not an address), -ENOSPC (full), -ENOMEM, -errno; after a failed replacement the set is in between: replace it
 * again. */
[[nodiscard]] int fence_vips_replace(struct fence *fence, const struct addr *vips, size_t n);
[[nodiscard]] int fence_vip_add(struct fence *fence, const struct addr *vip);
[[nodiscard]] int fence_vip_del(struct fence *fence, const struct addr *vip);

/* Whether n VIPs of the set, one at least, have their place on this host; what is new in the set has not. As one that has not, the host itself sends no
 * ARP and no neighbour advertisement, lease or not, whoever has put the address there. -ENOMEM, -errno. */
[[nodiscard]] int fence_vips_here(struct fence *fence, const struct addr *vips, size_t n, enum fence_here here);

/* How it stands with the addresses of n VIPs of the set, one at least, in this kernel; of what is new in the set it is not known. What this
 * kernel does not have it passes on to others, and for others, as any host does, lease or not. Before an address is added it is one that the
 * kernel has. -ENOMEM, -errno. */
[[nodiscard]] int fence_vips_kernel(struct fence *fence, const struct addr *vips, size_t n, enum fence_kernel state);

/* Sets the interfaces of n VIPs of the set, one at least. A packet that arrives there for a VIP that this kernel does not have never reaches
 * the host's stack. A new VIP has no interfaces. Returns 0 or -errno. */
[[nodiscard]] int fence_set_vip_links(struct fence *fence, const struct addr *vips, const struct fence_vip_links *links, size_t n);

/* Replaces the rules that close the ports of VIPs. The list must be sorted. Returns 0 or -errno. */
[[nodiscard]] int fence_replace_port_rules(struct fence *fence, const struct port_rules *rules);

/* These functions set and delete the properties of one of at most FENCE_LINKS_MAX interfaces. They return 0 or -errno. */
[[nodiscard]] int fence_set_link(struct fence *fence, uint32_t ifindex, const struct fence_link *link);
[[nodiscard]] int fence_delete_link(struct fence *fence, uint32_t ifindex);

/* Sets whether the load balancer runs after the fence, and so gets those packets first. Any thread may call this function. */
void fence_set_has_balancer(const struct fence *fence, bool has_balancer);

/* Returns the digest of a VIP for which a misdirected packet was dropped since the last call, or 0 if there was none. */
uint64_t fence_take_dropped_digest(struct fence *fence);

/* Returns the digest of an address. Two IPv6 addresses may have the same. */
uint64_t fence_digest_address(const struct addr *addr);

/* When those that expire are gone; it only grows. */
void fence_set_lifetime(struct fence *fence, uint64_t end_boottime_ns);
/* Does the same, but may set an earlier time than before. All addresses must have been renewed with a shorter lifetime. */
void fence_replace_lifetime(struct fence *fence, uint64_t end_boottime_ns);

/* The end of the lease, nanoseconds of CLOCK_BOOTTIME; 0 closes the gate. One store to memory: no system call, no
 * failure. It may go back. */
void fence_set_lease(struct fence *fence, uint64_t end_boottime_ns);
uint64_t fence_lease(const struct fence *fence);

/* Sets until when the VIPs with FENCE_HERE_BY_LINK pass without a lease, in the same way. */
void fence_set_link_deadline(struct fence *fence, uint64_t end_boottime_ns);
/* Does the same for the VIPs with FENCE_HERE_ALONE. */
void fence_set_alone_deadline(struct fence *fence, uint64_t end_boottime_ns);

/* The VIPs that the fence may give up after the daemon's deadline, once their addresses have expired. */
struct fence_expiring_vips
{
    const struct addr *items;
    size_t n;
    size_t n_stateless; /* These come first. Each of the others stays filtered until another program of this host announces it. */
};

/* Returns 0 or -errno. */
[[nodiscard]] int fence_replace_expiring_vips(struct fence *fence, const struct fence_expiring_vips *vips);
void fence_set_daemon_deadline(struct fence *fence, uint64_t end_boottime_ns);

/* Closes the gate for good: what sets the lease afterwards sets nothing. For a node that ends. */
void fence_seal(struct fence *fence);

/* For programs beside the fence that look at its set of VIPs and at its lease: descriptors of both maps (map.h), valid until fence_close(). */
void fence_share(const struct fence *fence, int *ret_vips_fd, int *ret_lease_fd);

/* Frames dropped since fence_open, by reason. */
struct fence_stats
{
    uint64_t arp_in;     /* ARP requests for a VIP */
    uint64_t nd_in;      /* neighbour solicitations for a VIP */
    uint64_t ip_in;      /* packets to a VIP */
    uint64_t arp_out;    /* ARP from a VIP */
    uint64_t nd_out;     /* neighbour advertisements of a VIP */
    uint64_t ip_out;     /* packets from a VIP */
    uint64_t unreadable; /* cut short, or with more tags or extension headers than any honest frame */
};
[[nodiscard]] int fence_stats(const struct fence *fence, struct fence_stats *ret);

/* Runs one of the programs on a frame that goes nowhere, `repeat` times (1..), by the kernel's own test facility.
 * `bare`: the program for links without a link-layer header. ret_ns: mean cost of a run. A dropped frame counts in
 * fence_stats. len 14..3000. */
[[nodiscard]] int fence_try(const struct fence *fence, enum fence_side side, bool bare, const void *frame, size_t len,
                        uint32_t repeat, bool *ret_dropped, uint32_t *ret_ns);

#endif
