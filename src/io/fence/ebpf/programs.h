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

struct program_kind_info
{
    const char *title; /* what messages call the program */
    /* A daemon recognises the programs of earlier ones by the next two members. Do not change them. */
    const char *name_prefix;
    uint32_t handle_base; /* the first handle of its tc filters */
};

extern const struct program_kind_info PROGRAM_KINDS[OWN_PROGRAM_KINDS_N];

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

/* Returns the kind of the program that has this name in the kernel. */
enum program_kind program_classify_name(const char *name);

/* Describes a loaded program, which still owns the descriptor. Returns 0 or a negative errno. */
[[nodiscard]] int program_describe(const struct bpf_program *program, struct program *ret);

/* Adds the `n` counters that a per-CPU map has for `key`, of all CPUs, to `sums`. A missing key adds nothing.
 * Returns 0 or a negative errno. */
[[nodiscard]] int fence_sum_per_cpu_counters(int fd, const void *key, uint64_t *sums, size_t n);

#endif
