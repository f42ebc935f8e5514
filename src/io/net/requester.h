#ifndef VIPD_IO_REQUESTER_H
#define VIPD_IO_REQUESTER_H

/* Requests to the kernel that wait for its lock of the network configuration (rtnl). Whoever holds that may have the least priority of all, so
 * a thread makes the requests, one after the other, and the loop waits for it only for a moment. What takes longer goes on without the loop,
 * and the next requests are refused until it is over (docs/design/process.md). Called from the loop only. */

#include <uv.h>

#include "base/base.h"

/* Besides what a request itself returns: */
#define REQUESTER_LATE (-EINPROGRESS) /* it is under way, and will be carried out */
#define REQUESTER_BUSY (-EALREADY)    /* an earlier one is under way: nothing was asked for */

struct requester;

/* freed(ud): a request that was late is over after so many ms, and the next ones are taken again. -errno. */
NODISCARD int requester_open(struct requester **ret, uv_loop_t *loop, void (*freed)(void *ud, uint64_t ms), void *ud);

/* Waits for the request under way. NULL is fine. */
void requester_close(struct requester *requester);

/* Whether a request is late. */
bool requester_is_late(const struct requester *requester);

/* For how long the loop waits for one request; -1, as at first: as long as it takes. NULL is fine. */
void requester_set_patience(struct requester *requester, int ms);

/* Waits for the request under way, if any; then late() and freed() have been called. NULL is fine. */
void requester_settle(struct requester *requester);

/* request(arg) in the thread, with a copy of `arg`, which is then changed as the request changed that. Returns what it returns, REQUESTER_LATE or
 * REQUESTER_BUSY. With requester NULL the caller does it himself. */
NODISCARD int requester_ask(struct requester *requester, int (*request)(void *arg), void *arg, size_t size);
/* After REQUESTER_LATE: when that request is over, late() gets the copy and the result, in the loop. */
void requester_follow(struct requester *requester, void (*late)(void *ud, void *arg, int result), void *ud);

/* Whether the result is one of these two. */
static inline bool requester_is_unanswered(int result)
{
    return result == REQUESTER_LATE || result == REQUESTER_BUSY;
}

#endif
