#ifndef VIPD_IO_FENCE_EBPF_TCX_H
#define VIPD_IO_FENCE_EBPF_TCX_H

/* What the tcx hook (Linux 6.6) needs beyond hook.h. The programs at this hook run in order,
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

/* A busy host needs about this long to replace a program without its descriptor, and an idle one a third of
 * it. */
#define TCX_SLOW_REPLACEMENT_MS 25

/* Returns whether the kernel has the tcx hook. */
bool tcx_is_supported(void);

/* Lists the programs on one side of an interface, without setting fence_error(). Returns 0, -EOPNOTSUPP if
 * the kernel has no tcx hook, or another negative errno. */
[[nodiscard]] int tcx_list_programs(int ifindex, enum fence_side side, struct hook_list *ret);

/*
 * Repeats on one interface the replacements that hook_attach() has made on others, with one system
 * call for each side and one for each program. Returns true if this process's packet fence is then
 * first on both sides, and no program of an earlier process is left at the hook. Otherwise the caller must
 * attach the programs in the ordinary way.
 */
bool tcx_repeat_replacements(int ifindex);

/* Returns the number of registered programs on both sides of an interface. */
unsigned tcx_count_programs(int ifindex);

/* Returns whether the kernel gives this process the descriptor of any program, which needs CAP_SYS_ADMIN. */
bool tcx_may_open_programs(void);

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

#endif
