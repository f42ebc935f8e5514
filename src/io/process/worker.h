#ifndef VIPD_IO_PROCESS_WORKER_H
#define VIPD_IO_PROCESS_WORKER_H

/* A thread beside the loop, for calls that the kernel or a disk may hold up: whoever else changes the host's network has rtnetlink's lock meanwhile -
 * where containers come and go for tens and hundreds of milliseconds - and heartbeats cannot wait for that. Not libuv's pool: its threads begin with the
 * ordinary priority. Called from the loop only. */

#include "io/process/handles.h"

struct worker;

/* One unit of work. Its owner embeds it in a struct that holds the job's input and output. */
struct job
{
    void (*work)(void *data); /* runs on the worker's thread, and may touch nothing but `data` */
    void *data;
    void (*done)(void *ud); /* runs on the event loop afterwards; it may be NULL */
    void *ud;

    /* These belong to the worker. */
    struct job *next;
    bool is_pending;
    bool is_cancelled;
};

/* Its thread has the priority of the calling one. Without a job it does not keep the loop alive. -ENOMEM, -errno. */
[[nodiscard]] int worker_start(struct worker **ret, uv_loop_t *loop);
/* Waits for the job under way, whose done() is not called any more, and forgets the others; the memory is freed by the loop. NULL is fine. */
void worker_stop(struct worker *worker);

/* Appends a job that is not pending to the queue. The job stays the caller's, and must last until its done(). */
void worker_queue(struct worker *worker, struct job *job);
/* From work(), which goes on: done() is called for what it has done so far. False: it should end, as the worker is being stopped. */
bool worker_tell(struct worker *worker);
/* Returns whether the job is queued or running. Its data then belongs to the worker's thread. */
bool job_is_pending(const struct job *job);
/* Returns whether the worker has no job, so that worker_cancel() would not wait. */
bool worker_is_idle(const struct worker *worker);
/* Removes a queued job, or waits for a running one. Its done() is not called. A job that is not pending is ignored. */
void worker_cancel(struct worker *worker, struct job *job);
/* Waits up to `ms` for its jobs, -1: however long it takes. Whether all are over: then their done() has been called. */
bool worker_await(struct worker *worker, int ms);

#endif
