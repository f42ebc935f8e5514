#ifndef VIPD_IO_PROCESS_FORKED_JOB_H
#define VIPD_IO_PROCESS_FORKED_JOB_H

/* Runs a long computation in a forked child, so that the event loop does not wait for it. The child has a
 * copy-on-write snapshot of the daemon's memory, and returns its result as bytes through a pipe. Only the
 * event loop may call these functions. */

#include <uv.h>

#include "base/base.h"

/* The forked child is killed after this time. */
#define FORKED_JOB_TIMEOUT_S 60

struct forked_job;

struct forked_job_ops
{
    /* Runs in the child, and writes the result to `fd`. The child has normal scheduling and none of the
     * daemon's sockets or files. The function must not use the event loop, a lock or the log. */
    void (*work)(void *ud, int fd);

    /* Receives the child's output on the event loop. `bytes` is valid only during the call. The output is
     * incomplete after FORKED_JOB_TIMEOUT_S, and `len` is 0 if the output exceeded its size limit. */
    void (*done)(void *ud, const void *bytes, size_t len);

    bool hurried; /* The child keeps the daemon's nice value instead of resetting it to 0. */
};

/* Forks a child that runs ops->work() and whose output must be shorter than `max_bytes`. The job frees itself
 * after ops->done(). Returns 0, or -errno if no child was started. */
[[nodiscard]] int forked_job_start(struct forked_job **ret, uv_loop_t *loop, size_t max_bytes,
                                   const struct forked_job_ops *ops, void *ud);

/* Kills the child and frees the job, without calling ops->done(). `job` may be NULL. */
void forked_job_abandon(struct forked_job *job);

#endif
