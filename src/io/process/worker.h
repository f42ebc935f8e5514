#ifndef VIPD_IO_PROCESS_WORKER_H
#define VIPD_IO_PROCESS_WORKER_H

/* A thread beside the loop, for calls that the kernel or a disk may hold up: whoever else changes the host's network has rtnetlink's lock meanwhile -
 * where containers come and go for tens and hundreds of milliseconds - and heartbeats cannot wait for that. Not libuv's pool: its threads begin with the
 * ordinary priority. Called from the loop only. */

#include "io/process/handles.h"

#define WORKER_KINDS 8

struct worker;

/* work(ud) in the thread, then done(ud), which may be NULL, in the loop. */
struct job
{
    void (*work)(void *ud);
    void (*done)(void *ud);
    void *ud;
    struct job *next;
};

/* Its thread has the priority of the calling one. Without a job it does not keep the loop alive. -ENOMEM, -errno. */
NODISCARD int worker_start(struct worker **ret, uv_loop_t *loop);
/* Waits for the job under way, whose done() is not called any more, and forgets the others; the memory is freed by the loop. NULL is fine. */
void worker_stop(struct worker *worker);

/* Behind those that it has. The job stays the caller's, and must last until its done(). */
void worker_queue(struct worker *worker, struct job *job);
/* Likewise, for up to WORKER_KINDS functions `work`, of which it must not have this one. */
void worker_run(struct worker *worker, void (*work)(void *ud), void (*done)(void *ud), void *ud);
/* From work(), which goes on: done() is called for what it has done so far. False: it should end, as the worker is being stopped. */
bool worker_tell(struct worker *worker);
/* Whether it has a job with that function that is not over. */
bool worker_has(const struct worker *worker, void (*work)(void *ud));
/* Drops the jobs with that `ud`, and waits for one that is under way; done() is not called. NULL is fine. */
void worker_forget(struct worker *worker, const void *ud);
/* Waits up to `ms` for its jobs, -1: however long it takes. Whether all are over: then their done() has been called. */
bool worker_await(struct worker *worker, int ms);

#endif
