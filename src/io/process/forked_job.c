/* Runs a computation in a forked child, and collects the child's output from a pipe. */

#include "io/process/forked_job.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/process/handles.h"
#include "io/process/priority.h"

#define RESULT_FD 3 /* the child's descriptor of the pipe */

/*
 * After the output has ended, waitpid() is polled at this interval, because the child may not have been
 * scheduled to exit yet.
 */
#define REAP_INTERVAL_MS 10

struct forked_job
{
    struct handles handles;
    uv_pipe_t pipe;
    uv_timer_t reap_timer;
    pid_t pid;
    uint8_t *output;
    size_t output_bytes;
    size_t capacity_bytes;
    size_t max_bytes;
    const struct forked_job_ops *ops;
    void *ud;
};

[[noreturn]] static void run_job_in_child(pid_t parent, int fd, const struct forked_job_ops *ops, void *ud)
{
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) {
        _exit(1);
    }
    if (fd != RESULT_FD && dup2(fd, RESULT_FD) < 0) {
        _exit(1);
    }
    /* The child closes its inherited sockets, or a connection that the parent closes would stay open. */
    (void)close_range(RESULT_FD + 1, ~0u, 0);
    (void)signal(SIGALRM, SIG_DFL);
    (void)alarm(FORKED_JOB_TIMEOUT_S);
    priority_leave();
    if (!ops->hurried) {
        (void)setpriority(PRIO_PROCESS, 0, 0);
    }
    ops->work(ud, RESULT_FD);
    _exit(0);
}

static void free_job_output(void *self)
{
    struct forked_job *job = self;

    if (job->output != NULL) {
        explicit_bzero(job->output, job->output_bytes); /* The output may contain a secret key. */
    }
    free(job->output);
}

static void on_reap_timer(uv_timer_t *timer)
{
    struct forked_job *job = timer->data;

    if (waitpid(job->pid, NULL, WNOHANG) != 0) {
        handles_close(job);
    }
}

static void stop_reading_and_reap_child(struct forked_job *job)
{
    (void)uv_read_stop((uv_stream_t *)&job->pipe);
    uv_timer_start(&job->reap_timer, on_reap_timer, 0, REAP_INTERVAL_MS);
}

/*
 * Doubles the output buffer, up to the job's size limit. If the allocation fails, the buffer stays as it is.
 */
static void grow_output_buffer(struct forked_job *job, size_t initial_bytes)
{
    size_t wanted_bytes = job->capacity_bytes > 0 ? 2 * job->capacity_bytes : initial_bytes;
    size_t capacity_bytes = MIN(wanted_bytes, job->max_bytes);

    if (capacity_bytes <= job->output_bytes) {
        return;
    }
    uint8_t *grown = realloc(job->output, capacity_bytes);
    if (grown != NULL) {
        job->output = grown;
        job->capacity_bytes = capacity_bytes;
    }
}

/* Gives libuv the free part of the output buffer. If that part is empty, libuv reports UV_ENOBUFS. */
static void allocate_read_buffer(uv_handle_t *handle, size_t suggested_bytes, uv_buf_t *ret)
{
    struct forked_job *job = handle->data;

    if (job->output_bytes == job->capacity_bytes) {
        grow_output_buffer(job, suggested_bytes);
    }
    *ret = uv_buf_init((char *)job->output + job->output_bytes,
                       (unsigned)(job->capacity_bytes - job->output_bytes));
}

static void on_child_output(uv_stream_t *stream, ssize_t n_read, const uv_buf_t *buf)
{
    struct forked_job *job = stream->data;

    if (n_read >= 0) {
        job->output_bytes += (size_t)n_read;
    } else if (n_read == UV_EOF) {
        stop_reading_and_reap_child(job);
        job->ops->done(job->ud, job->output, job->output_bytes);
    } else {
        forked_job_abandon(job);
        job->ops->done(job->ud, job->output, 0);
    }
}

/* Creates the pipe for the job's output, and forks the child. Returns 0 or -errno. */
static int fork_child_with_pipe(struct forked_job *job)
{
    const pid_t parent = getpid();
    int fds[2];

    if (pipe2(fds, O_CLOEXEC) < 0) {
        return -errno;
    }
    AUTO_CLOSE int write_fd = fds[1];
    int err = handles_add_pipe(job, &job->pipe, fds[0]);
    if (err < 0) {
        return err;
    }
    err = uv_read_start((uv_stream_t *)&job->pipe, allocate_read_buffer, on_child_output);
    if (err < 0) {
        return err;
    }
    job->pid = fork();
    if (job->pid < 0) {
        return -errno;
    }
    if (job->pid == 0) {
        run_job_in_child(parent, write_fd, job->ops, job->ud);
    }
    return 0;
}

int forked_job_start(struct forked_job **ret, uv_loop_t *loop, size_t max_bytes,
                     const struct forked_job_ops *ops, void *ud)
{
    struct forked_job *job = HANDLES_NEW(struct forked_job, loop, free_job_output);

    if (job == NULL) {
        return -ENOMEM;
    }
    job->ops = ops;
    job->ud = ud;
    job->max_bytes = max_bytes;
    handles_add_timer(job, &job->reap_timer);

    int err = fork_child_with_pipe(job);
    if (err < 0) {
        handles_close(job);
        return err;
    }
    *ret = job;
    return 0;
}

void forked_job_abandon(struct forked_job *job)
{
    if (job != NULL) {
        kill(job->pid, SIGKILL);
        stop_reading_and_reap_child(job);
    }
}
