#ifndef VIPD_IO_REQUESTER_H
#define VIPD_IO_REQUESTER_H

/* The requester is a thread that makes the event loop's requests that need the kernel's rtnl lock.
 *
 * The holder of that lock may have the lowest priority on the host, so the loop waits for a request only up
 * to a short timeout. A request that exceeds the timeout is "late": it continues without the loop, and
 * further requests are rejected until it completes. Only the event loop may call these functions.
 * See docs/design/process.md. */

#include <uv.h>

#include "base/base.h"

/* The request exceeded the timeout. The requester's thread still carries it out. */
#define REQUESTER_LATE (-EINPROGRESS)

/* The request was not started, because an earlier request is still running. */
#define REQUESTER_BUSY (-EALREADY)

struct requester;

/*
 * Starts the requester's thread. Whenever a request completes after its timeout, the event loop calls
 * `on_idle` with the duration of that request. Returns 0 or -errno.
 */
[[nodiscard]] int requester_open(struct requester **ret, uv_loop_t *loop,
                                 void (*on_idle)(void *ud, uint64_t duration_ms), void *ud);

/* Waits for the running request, stops the thread and frees the requester, which may be NULL. */
void requester_close(struct requester *requester);

/* Returns whether a request has exceeded the timeout and is still running. `requester` may be NULL. */
bool requester_has_overdue_request(const struct requester *requester);

/* Sets how long the loop waits for one request. The default of -1 means no limit. `requester` may be NULL. */
void requester_set_timeout(struct requester *requester, int timeout_ms);

/* Blocks until the running request, if any, has completed and its callbacks have been called.
 * `requester` may be NULL. */
void requester_wait_until_idle(struct requester *requester);

/* Removes the timeout, and blocks like requester_wait_until_idle(), so that no later request is late or
 * rejected. Returns the previous timeout, for requester_set_timeout(). `requester` may be NULL. */
int requester_suspend_timeout(struct requester *requester);

/* Runs request() in the requester's thread on a copy of the `size` bytes at `arg`. If the request completes
 * in time, the modified copy is written back to `arg`. If `requester` is NULL, request(arg) runs directly.
 *
 * Returns the result of request(), REQUESTER_LATE, REQUESTER_BUSY or -ENOMEM. */
[[nodiscard]] int requester_run_request(struct requester *requester, int (*request)(void *arg), void *arg,
                                        size_t size);

/* Registers a callback for the request that has just returned REQUESTER_LATE. When that request completes,
 * the loop calls `on_late_result` with the request's copy of its argument and with its result. */
void requester_set_late_callback(struct requester *requester,
                                 void (*on_late_result)(void *ud, void *arg, int result), void *ud);

/* Returns whether a result of requester_run_request() is REQUESTER_LATE or REQUESTER_BUSY. */
static inline bool requester_is_overdue_or_busy(int result)
{
    return result == REQUESTER_LATE || result == REQUESTER_BUSY;
}

#endif
