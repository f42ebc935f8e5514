#ifndef VIPD_IO_WORKER_H
#define VIPD_IO_WORKER_H

/* A thread beside the loop, with one job at a time, for calls that the kernel may hold up: whoever else changes the host's
 * network has rtnetlink's lock meanwhile - where containers come and go for tens and hundreds of milliseconds - and
 * heartbeats cannot wait for that. Not libuv's pool: its threads begin with the ordinary priority.
 * Called from the loop only. */

#include <stdbool.h>

#include <uv.h>

#include "base/err.h"

struct worker;

/* Its thread has the priority of the calling one. Without a job it does not keep the loop alive. -ENOMEM, -errno. */
NODISCARD int worker_start(struct worker **ret, uv_loop_t *loop);

/* Waits for the job under way, whose done() is not called any more; the memory is freed by the loop. NULL is fine. */
void worker_stop(struct worker *worker);

/* Whether done() of the last job has been called, or is being. */
bool worker_is_free(const struct worker *worker);

/* work() in the thread, then done(), which may be NULL, in the loop. Only when it is free. */
void worker_run(struct worker *worker, void (*work)(void *ud), void (*done)(void *ud), void *ud);

/* Waits up to `ms` for the job under way, -1: however long it takes. Whether it is over: then done() has been called. */
bool worker_await(struct worker *worker, int ms);

#endif
