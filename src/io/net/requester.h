#ifndef VIPD_IO_REQUESTER_H
#define VIPD_IO_REQUESTER_H

/* Requests to the kernel that wait for its lock of the network configuration (rtnl). Whoever holds that may have the least priority of all, so
 * a thread makes the requests, one after the other, and the loop waits for it only for a moment. What takes longer goes on without the loop,
 * and the next requests are refused until it is over (docs/design/process.md). Called from the loop only. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "base/err.h"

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

/* work(job) in the thread. 0: it is done. REQUESTER_LATE: late(ud, job) will be called from the loop when it is. REQUESTER_BUSY. With requester NULL the
 * caller does it himself. */
NODISCARD int requester_run(struct requester *requester, void (*work)(void *job), void (*late)(void *ud, void *job), void *ud, void *job);

/* Likewise request(arg) with a copy of `arg`, which is changed as the request changes it. What that returns, REQUESTER_LATE or REQUESTER_BUSY. */
NODISCARD int requester_ask(struct requester *requester, int (*request)(void *arg), void *arg, size_t size);

#endif
