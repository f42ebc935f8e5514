#ifndef VIPD_IO_ASIDE_H
#define VIPD_IO_ASIDE_H

/* Long calculations with the present data of this process: a child process, which has a copy of its memory, does them and returns the result
 * as bytes. The loop does not wait for it. */

#include <uv.h>

#include "base/base.h"

struct aside;

struct aside_ops
{
    /* In the child, without the process' other descriptors and as no real-time process: writes the result to fd. It must not touch the
     * loop, a lock or the log. */
    void (*work)(void *ud, int fd);
    /* What the child had written when it ended, valid during the call: not all of it, where that took more than ASIDE_S; nothing, where it was more than
     * `max`. */
    void (*done)(void *ud, const void *bytes, size_t len);
    bool hurried; /* the child keeps the nice value of this process */
};

#define ASIDE_S 60

/* -errno: it was not begun. */
NODISCARD int aside_start(struct aside **ret, uv_loop_t *loop, size_t max, const struct aside_ops *ops, void *ud);
/* Ends it; done() is not called. NULL is fine. */
void aside_abandon(struct aside *aside);

#endif
