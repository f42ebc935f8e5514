#ifndef VIPD_IO_FENCE_PROGRAMS_H
#define VIPD_IO_FENCE_PROGRAMS_H

/* What the fence and the programs of services both need of libbpf. Errors are told by fence_error(). */

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <net/if.h>

#include "base/heap.h"
#include "io/fence/fence.h"
#include "io/fence/tcx.h"

#define LO_IFINDEX 1  /* in every network namespace */
#define LOAD_TRIES 50 /* the kernel gives up when the thread is interrupted meanwhile: by a freezer, a debugger, or because the host is suspended */

/* The descriptor of a map of a struct fence or a struct balance. */
#define MAP_FD(owner, name) bpf_map__fd((owner)->skeleton->maps.name)

/* Sets fence_error() and returns r. */
PRINTF(2, 3) int fence_fail(int r, const char *format, ...);
/* Likewise if r is negative, with the words for that error behind the text. */
PRINTF(2, 3) int fence_if_failed(int r, const char *format, ...);

/* libbpf's first warning since fence_libbpf_listen(), or "". */
const char *fence_libbpf_text(void);
/* Returns whether that text is the reason for which the verifier has rejected a program. */
bool fence_verifier_has_rejected(void);
void fence_libbpf_listen(void);

struct fence_key fence_key_of(const struct addr *addr);
struct addr fence_key_addr(const struct fence_key *key);

NODISCARD int fence_program_id(const struct bpf_program *program, int *ret_fd, uint32_t *ret_id);
/* Adds up over all processors what a map has for a key, which is n counters. Nothing where it has no such key. */
NODISCARD int fence_sum(int fd, const void *key, uint64_t *sums, size_t n);

/* A tc filter comes, in place of the one with that handle if `filter` has a program; or goes, if it is there. */
NODISCARD int fence_filter_add(unsigned ifindex, enum fence_side side, const struct fence_filter *filter, int prog_fd);
NODISCARD int fence_filter_remove(unsigned ifindex, enum fence_side side, const struct fence_filter *filter);
/* The first handle that is free, at the first priority from `priority` on where nothing stands or only filters like ours. */
NODISCARD int fence_filter_choose(const char *dev, const struct fence_hook *hook, uint32_t handle, unsigned priority, struct fence_filter *ret);
/* The clsact qdisc of an interface: -EEXIST; it need not be there. */
NODISCARD int fence_qdisc_make(unsigned ifindex);
NODISCARD int fence_qdisc_remove(unsigned ifindex);

#endif
