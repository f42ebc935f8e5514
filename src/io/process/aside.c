#include "io/process/aside.h"
#include "io/process/handles.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "io/process/priority.h"

#define RESULT 3
#define REAP_MS 10 /* it may not have been given the processor for its last steps */

struct aside
{
    struct handles handles;
    uv_pipe_t pipe;
    uv_timer_t reap;
    pid_t pid;
    uint8_t *bytes;
    size_t n, size, max;
    const struct aside_ops *ops;
    void *ud;
};

/* Connections that the parent closes have to end, so the child has none of them. */
static _Noreturn void become(pid_t parent, int fd, const struct aside_ops *ops, void *ud)
{
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent || (fd != RESULT && dup2(fd, RESULT) < 0)) {
        _exit(1);
    }
    (void)close_range(RESULT + 1, ~0u, 0);
    (void)signal(SIGALRM, SIG_DFL);
    (void)alarm(ASIDE_S);
    priority_leave();
    if (!ops->hurried) {
        (void)setpriority(PRIO_PROCESS, 0, 0);
    }
    ops->work(ud, RESULT);
    _exit(0);
}

static void release(void *self)
{
    struct aside *aside = self;

    if (aside->bytes) {
        explicit_bzero(aside->bytes, aside->n); /* it may have a key */
    }
    free(aside->bytes);
}

static void on_reap(uv_timer_t *timer)
{
    struct aside *aside = timer->data;

    if (waitpid(aside->pid, NULL, WNOHANG) != 0) {
        handles_close(aside);
    }
}

static void finish(struct aside *aside)
{
    (void)uv_read_stop((uv_stream_t *)&aside->pipe);
    uv_timer_start(&aside->reap, on_reap, 0, REAP_MS);
}

static void on_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
    struct aside *aside = handle->data;
    size_t size = MIN(aside->size ? 2 * aside->size : suggested, aside->max);
    uint8_t *more = aside->n == aside->size && size > aside->n ? realloc(aside->bytes, size) : NULL;

    if (more) {
        aside->bytes = more;
        aside->size = size;
    }
    *ret = uv_buf_init((char *)aside->bytes + aside->n, (unsigned)(aside->size - aside->n)); /* none: UV_ENOBUFS follows */
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct aside *aside = stream->data;

    if (n >= 0) {
        aside->n += (size_t)n;
        return;
    }
    (n == UV_EOF ? finish : aside_abandon)(aside);
    aside->ops->done(aside->ud, aside->bytes, n == UV_EOF ? aside->n : 0);
}

int aside_start(struct aside **ret, uv_loop_t *loop, size_t max, const struct aside_ops *ops, void *ud)
{
    struct aside *aside = HANDLES_NEW(struct aside, loop, release);
    int fds[2] = {-1, -1};
    pid_t parent = getpid();

    if (!aside) {
        return -ENOMEM;
    }
    aside->ops = ops;
    aside->ud = ud;
    aside->max = max;
    handles_timer(aside, &aside->reap);
    int err = handles_pipe(aside, &aside->pipe, pipe2(fds, O_CLOEXEC) < 0 ? -errno : fds[0]);
    err = err ? err : uv_read_start((uv_stream_t *)&aside->pipe, on_buffer, on_read);
    if (!err && (aside->pid = fork()) == 0) {
        become(parent, fds[1], ops, ud);
    }
    err = aside->pid < 0 ? -errno : err;
    fd_close(&fds[1]);
    return handles_opened(aside, err, ret);
}

void aside_abandon(struct aside *aside)
{
    if (aside) {
        kill(aside->pid, SIGKILL);
        finish(aside);
    }
}
