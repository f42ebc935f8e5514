#ifndef VIPD_IO_FENCE_TCX_H
#define VIPD_IO_FENCE_TCX_H

/* The tcx hook of an interface (Linux 6.6). Its programs run before all tc filters, one after the other, until one of them decides: one that accepts a
 * packet spares it the others and every filter. A program that is put there without a link stays when its process ends. Only who has a descriptor of
 * it can take it away, so those of earlier runs have to be known.
 *
 * Everything acts on the network namespace of the calling thread, and is for one thread at a time. */

#include "io/fence/hook.h"

#define TCX_MAX 64 /* programs at one side of an interface: the kernel's limit */

/* Programs of this product, by their names. */
enum tcx_kind
{
    TCX_FENCE = 0,
    TCX_SERVICES,
};

struct tcx_list
{
    uint32_t ids[TCX_MAX]; /* in the order in which they run */
    unsigned n;
};

/* 0; -EOPNOTSUPP: the kernel has no such hook; -errno. */
NODISCARD int tcx_read(int ifindex, enum fence_side side, struct tcx_list *ret);

/* Puts a program right behind the one with the id `after`, or first (0). One of the same kind of an earlier run that stands there is replaced in one step
 * for every packet; others of that kind leave. -ENOENT: `after` is not there; -ERANGE: the hook is full; -errno. */
NODISCARD int tcx_put(int ifindex, enum fence_side side, int fd, uint32_t after);

/* Takes away all of a kind that are known. 0 also when there are none; -errno. */
NODISCARD int tcx_take(int ifindex, enum fence_side side, enum tcx_kind kind);

/* A program of an earlier run; who gives it keeps the descriptor. What is none of this product is ignored. */
void tcx_know(int fd);
/* Finds all of them at the hooks of this network namespace, for which it takes CAP_SYS_ADMIN: who has not got it finds none. */
void tcx_inherit(void);
/* Those that this run has put somewhere, for who keeps them for the next one; the newest ones, and how many they are. */
unsigned tcx_own(int *ret_fds, unsigned max);
bool tcx_knows(uint32_t id, enum tcx_kind kind);

#endif
