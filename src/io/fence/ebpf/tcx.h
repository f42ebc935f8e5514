#ifndef VIPD_IO_FENCE_EBPF_TCX_H
#define VIPD_IO_FENCE_EBPF_TCX_H

/* Attaches programs to the tcx hook of an interface (Linux 6.6). The programs at this hook run in order,
 * before all tc filters, until one returns a verdict; the remaining programs and all filters are then
 * skipped.
 *
 * A program that is attached without a BPF link stays when its process ends. So this module keeps a
 * registry of vipd's programs, including those of previous runs of the daemon. A program whose descriptor
 * the registry has is replaced in one quick step. Every other change of a hook may wait for an RCU grace
 * period, which is several milliseconds, and holds the kernel's rtnl lock meanwhile.
 *
 * All functions act on the network namespace of the calling thread. Only one thread may use them at a time.
 */

#include "io/fence/ebpf/hook.h"

#define TCX_MAX 64 /* the kernel's limit of programs on one side of an interface */

/* A busy host needs about this long to replace a program without its descriptor, and an idle one a third of
 * it. */
#define TCX_SLOW_REPLACEMENT_MS 25

/*
 * The kinds of vipd's eBPF programs: the packet fence and the load balancer. A program's kind is derived
 * from its name.
 */
enum tcx_kind
{
    TCX_FENCE = 0,
    TCX_SERVICES,
};
#define TCX_KINDS_N (TCX_SERVICES + 1)

struct tcx_list
{
    uint32_t ids[TCX_MAX]; /* program ids in the order of execution */
    unsigned n;
    uint64_t revision; /* The kernel increments this number with every change of the hook. */
};

/* Returns whether the kernel has the tcx hook. */
bool tcx_is_supported(void);

/* Lists the programs on one side of an interface. Returns 0, -EOPNOTSUPP if the kernel has no tcx hook, or
 * another negative errno. */
[[nodiscard]] int tcx_list_programs(int ifindex, enum fence_side side, struct tcx_list *ret);

/* Returns the position of a program in a list, or -1 if it is not there. */
int tcx_find_position(const struct tcx_list *list, uint32_t id);

/* Returns whether a registered program of a kind is attached to one side of an interface. */
bool tcx_has_program(int ifindex, enum fence_side side, enum tcx_kind kind);

/* Attaches the program `fd` directly after the program with the id `after`, or first if `after` is 0. A
 * registered program of the same kind in that position is replaced without a gap, and others of that kind are
 * detached. Returns 0, -ENOENT if `after` is not attached, -ERANGE if the hook is full, or another negative
 * errno. */
[[nodiscard]] int tcx_attach_program(int ifindex, enum fence_side side, int fd, uint32_t after);

/*
 * Repeats on one interface the replacements that tcx_attach_program() has made on others, with one system
 * call for each side and one for each program. Returns true if this process's packet fence is then
 * first on both sides, and no program of an earlier process is left at the hook. Otherwise the caller must
 * attach the programs in the ordinary way.
 */
bool tcx_repeat_replacements(int ifindex);

/* Returns whether a packet fence of any run of the daemon is first on both sides of an interface. */
bool tcx_is_fence_first(int ifindex);

/* Returns the number of registered programs on both sides of an interface. */
unsigned tcx_count_programs(int ifindex);

/* Returns whether the kernel gives this process the descriptor of any program, which needs CAP_SYS_ADMIN. */
bool tcx_may_open_programs(void);

/* Detaches all registered programs of a kind. Returns 0, even if there are none, or a negative errno. */
[[nodiscard]] int tcx_detach_programs(int ifindex, enum fence_side side, enum tcx_kind kind);

/*
 * Adds an eBPF program that an earlier daemon process attached to the registry, so that it can be replaced
 * or detached. A program that is not vipd's is ignored. The caller still owns `fd`.
 */
void tcx_register_program(int fd);

/* Registers all of vipd's programs at the tcx hooks of this network namespace. Without CAP_SYS_ADMIN it finds
 * only those that are recorded (tcx_record.h), and gets no descriptors. */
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
