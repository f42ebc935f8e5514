#ifndef VIPD_IO_FENCE_EBPF_PRIVATE_H
#define VIPD_IO_FENCE_EBPF_PRIVATE_H

/* What the files of the fence share: fence.c loads and times, place.c puts it on interfaces, vips.c keeps
 * the set. libbpf is theirs alone. */

#include "io/fence/ebpf/hints.h"
#include "io/fence/ebpf/programs.h"

struct fence_bpf;

struct fence
{
    struct fence_bpf *skeleton;
    uint64_t *lease, *lifetime, *echoes, *hint_words; /* the kernel's memory */
    struct hints *hints;
    int lock_fd;
    int vips_fd, expiring_fd, kernel_has_fd, vip_links_fd, interfaces_fd, kept_fd, withheld_fd, ports_fd, watched_fd, learnt_ports_fd, new_ports_fd, alerts_fd;
    struct port_rules port_rules; /* what the map `ports` has */
    _Atomic bool vips_set; /* The thread that attaches the programs reads this flag. */
    bool sealed; /* lease 0 for good */
    const struct hook_ops *hook_ops;
    struct program programs[2][FENCE_SIDES_N]; /* [bare][side] */
};

/* Makes the programs look at `watched` and `vip_links` again, after a change of either. */
static inline void fence_invalidate_ports(const struct fence *fence)
{
    (void)__atomic_add_fetch(&fence->lease[FENCE_LEASE_WATCH_CHANGES], 1, __ATOMIC_RELEASE);
}

#endif
