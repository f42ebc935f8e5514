#ifndef VIPD_IO_FENCE_TCX_H
#define VIPD_IO_FENCE_TCX_H

/* Attaches programs to the tcx hook of an interface (Linux 6.6). The programs at this hook run in order,
 * before all tc filters, until one returns a verdict; the remaining programs and all filters are then
 * skipped.
 *
 * A program that is attached without a BPF link stays when its process ends. Detaching it needs its
 * descriptor, so this module keeps a registry of vipd's programs, including those of previous runs of the
 * daemon.
 *
 * All functions act on the network namespace of the calling thread. Only one thread may use them at a time.
 */

#include "io/fence/hook.h"

#define TCX_MAX 64 /* the kernel's limit of programs on one side of an interface */

/*
 * The kinds of vipd's eBPF programs: the packet fence and the load balancer. A program's kind is derived
 * from its name.
 */
enum tcx_kind
{
    TCX_FENCE = 0,
    TCX_SERVICES,
};

struct tcx_list
{
    uint32_t ids[TCX_MAX]; /* program ids in the order of execution */
    unsigned n;
};

/* Lists the programs on one side of an interface. Returns 0, -EOPNOTSUPP if the kernel has no tcx hook, or
 * another negative errno. */
NODISCARD int tcx_list_programs(int ifindex, enum fence_side side, struct tcx_list *ret);

/* Attaches the program `fd` directly after the program with the id `after`, or first if `after` is 0. A
 * registered program of the same kind in that position is replaced atomically, and others of that kind are
 * detached. Returns 0, -ENOENT if `after` is not attached, -ERANGE if the hook is full, or another negative
 * errno. */
NODISCARD int tcx_attach_program(int ifindex, enum fence_side side, int fd, uint32_t after);

/* Detaches all registered programs of a kind. Returns 0, even if there are none, or a negative errno. */
NODISCARD int tcx_detach_programs(int ifindex, enum fence_side side, enum tcx_kind kind);

/*
 * Adds an eBPF program that an earlier daemon process attached to the registry, so that it can be replaced
 * or detached. A program that is not vipd's is ignored. The caller still owns `fd`.
 */
void tcx_register_program(int fd);

/* Registers all of vipd's programs at the tcx hooks of this network namespace. Without CAP_SYS_ADMIN it finds
 * none. */
void tcx_register_attached_programs(void);

/*
 * Gets the descriptors of at most `max` eBPF programs that this daemon process has attached, the newest
 * first, so that they can be kept across a restart of the daemon. Returns the number of descriptors. The
 * registry still owns them.
 */
unsigned tcx_get_own_programs(int *ret_fds, unsigned max);

/* Returns whether a program with this id and kind is registered. */
bool tcx_is_registered(uint32_t id, enum tcx_kind kind);

#endif
