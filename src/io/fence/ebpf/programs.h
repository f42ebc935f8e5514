#ifndef VIPD_IO_FENCE_EBPF_PROGRAMS_H
#define VIPD_IO_FENCE_EBPF_PROGRAMS_H

/* Helpers around libbpf that the packet fence and the load balancer share. After an error, fence_error()
 * describes it. */

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <net/if.h>

#include "base/heap.h"
#include "io/fence/ebpf/fence.h"
#include "io/fence/ebpf/tcx.h"

#define LO_IFINDEX 1 /* the index of `lo` in every network namespace */

/* The daemon recognises the load balancer of its previous run by this name and handle. Do not change them. */
#define BALANCE_PROGRAM_PREFIX "vipd_balance"
#define BALANCE_HANDLE_BASE 0x76697100u

/*
 * The maximum number of attempts to load an eBPF program. The kernel aborts the loading if the thread is
 * interrupted by the freezer, a debugger or a suspend.
 */
#define LOAD_TRIES 50

/* The descriptor of the BPF map `name` of a struct fence or a struct balance. */
#define MAP_FD(owner, name) bpf_map__fd((owner)->skeleton->maps.name)

/* Sets the message of fence_error() for the calling thread. Returns `err`. */
PRINTF(2, 3) int fence_set_error(int err, const char *format, ...);

/* If `err` is negative, sets the message of fence_error(), followed by strerror(-err). Returns `err`. */
PRINTF(2, 3) int fence_set_error_if_failed(int err, const char *format, ...);

/* Starts to capture libbpf's warnings on the calling thread, and forgets those captured before. */
void fence_capture_libbpf_warnings(void);

/* Returns the verifier's reason for a rejection, else libbpf's first warning since
 * fence_capture_libbpf_warnings(), else "". */
const char *fence_get_libbpf_warning(void);

/* Returns whether fence_get_libbpf_warning() is the reason for which the verifier has rejected a program. */
bool fence_verifier_has_rejected(void);

/* Converts an address to a key of the BPF maps. */
struct fence_key fence_key_from_addr(const struct addr *addr);

/* Converts a key of the BPF maps to an address. */
struct addr fence_key_to_addr(const struct fence_key *key);

/* Gets the descriptor and the kernel's id of a loaded program. Returns 0 or a negative errno. The program
 * still owns the descriptor. */
[[nodiscard]] int fence_get_program_id(const struct bpf_program *program, int *ret_fd, uint32_t *ret_id);

/* Adds the `n` counters that a per-CPU map has for `key`, of all CPUs, to `sums`. A missing key adds nothing.
 * Returns 0 or a negative errno. */
[[nodiscard]] int fence_sum_per_cpu_counters(int fd, const void *key, uint64_t *sums, size_t n);

/* Attaches a program as a tc filter. If filter->prog_id is set, it replaces the existing filter with that
 * handle. Returns 0 or a negative errno. */
[[nodiscard]] int fence_filter_add(unsigned ifindex, enum fence_side side, const struct fence_filter *filter,
                                   int prog_fd);

/* Removes a tc filter. Returns 0, even if the filter does not exist, or a negative errno. */
[[nodiscard]] int fence_filter_remove(unsigned ifindex, enum fence_side side,
                                      const struct fence_filter *filter);

/*
 * Chooses the handle and priority for a new tc filter. It takes the first free handle from `handle` on, and
 * the first priority from `priority` on that is empty or has only filters of the same type as vipd's.
 * Returns 0 or -ENOSPC.
 */
[[nodiscard]] int fence_filter_choose(const char *dev, const struct fence_hook *hook, uint32_t handle,
                                      unsigned priority, struct fence_filter *ret);

/* Creates the clsact qdisc of an interface. Returns 0, -EEXIST or another negative errno. */
[[nodiscard]] int fence_qdisc_create(unsigned ifindex);

/* Removes the clsact qdisc of an interface. Returns 0, even if there is none, or a negative errno. */
[[nodiscard]] int fence_qdisc_remove(unsigned ifindex);

#endif
