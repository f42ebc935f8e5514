/* Happy path: a pipe for both outputs, an order to the launcher, the output is read, the process exits, ended() is called and, once
 * every handle is closed, gone(). Failure modes: the time is up, or there is too much output: the group
 * is killed and ended() called at once, gone() when the process is; a grandchild keeps the pipe open: the process's exit
 * counts, and what was written until then; the program closes its outputs and goes on: its exit counts. */

#include "io/process/child.h"

#include "base/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct child
{
    struct launcher *launcher;
    uint32_t id; /* of the launcher; 0: there is no process */
    uv_pipe_t out;
    uv_timer_t timer;
    struct child_ops ops;
    void *ud;
    int open; /* handles, and the process */
    bool told, abandoned;
    size_t n_output;
    char output[CHILD_OUTPUT_KEPT + 1];
    char buffer[4096];
};

static void forget_one(struct child *child)
{
    if (--child->open > 0) {
        return;
    }
    if (!child->abandoned && child->ops.gone) {
        child->ops.gone(child->ud);
    }
    free(child);
}

static void on_closed(uv_handle_t *handle)
{
    forget_one(handle->data);
}

static void close_once(uv_handle_t *handle)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, on_closed);
    }
}

static void kill_group(const struct child *child)
{
    if (child->id != 0) {
        launcher_kill(child->launcher, child->id);
    }
}

static void trim(char *text)
{
    for (size_t n = strlen(text); n > 0 && text[n - 1] == ' '; n--) {
        text[n - 1] = '\0';
    }
}

/* The process counts until its exit is reported. */
static void tell(struct child *child, enum child_end end, int code)
{
    if (child->told) {
        return;
    }
    child->told = true;
    close_once((uv_handle_t *)&child->timer);
    close_once((uv_handle_t *)&child->out);
    if (!child->abandoned) {
        utf8_clean(child->output, ' '); /* its last character may have been cut */
        trim(child->output);
        struct child_result result = {.end = end, .code = code, .output = child->output};
        child->ops.ended(child->ud, &result);
    }
}

static void take_some(struct child *child)
{
    ssize_t n;
    int fd;
    if (uv_fileno((uv_handle_t *)&child->out, &fd) == 0 && (n = read(fd, child->buffer, sizeof(child->buffer))) > 0) {
        child->n_output += (size_t)n;
    }
}

static void keep(struct child *child, const char *bytes, size_t n)
{
    size_t used = strlen(child->output);
    for (size_t i = 0; i < n && used < CHILD_OUTPUT_KEPT; i++) {
        if (used > 0 || (unsigned char)bytes[i] > ' ') {
            child->output[used++] = bytes[i] != '\0' ? bytes[i] : ' ';
        }
    }
    child->output[used] = '\0';
}

static void on_report(void *ud, const struct launcher_report *report)
{
    struct child *child = ud;
    if (report->end == LAUNCHER_REFUSED) {
        keep(child, report->why, strlen(report->why));
        tell(child, CHILD_REFUSED, 0);
        return;
    }
    child->id = 0;
    if (!child->told) {
        size_t before = child->n_output;
        take_some(child); /* what it wrote just before; more than a page is not waited for */
        keep(child, child->buffer, child->n_output - before);
    }
    tell(child, report->end == LAUNCHER_EXITED ? CHILD_EXITED : CHILD_SIGNALLED, report->code);
    forget_one(child);
}

static void on_timer(uv_timer_t *timer)
{
    struct child *child = timer->data;
    kill_group(child);
    tell(child, CHILD_TIMED_OUT, SIGKILL);
}

static void on_buffer(uv_handle_t *handle, size_t size, uv_buf_t *ret)
{
    struct child *child = handle->data;
    (void)size;
    *ret = uv_buf_init(child->buffer, sizeof(child->buffer));
}

static void on_output(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct child *child = stream->data;
    if (n < 0) {
        (void)uv_read_stop(stream); /* its end; the exit tells the rest */
        return;
    }
    keep(child, buf->base, (size_t)n);
    child->n_output += (size_t)n;
    if (child->n_output > CHILD_OUTPUT_MAX) {
        kill_group(child);
        tell(child, CHILD_FLOODED, SIGKILL);
    }
}

#define PIPE_BYTES 4096 /* that every pipe holds at once */

static int open_large_input(const struct child_spec *spec)
{
    int fd = memfd_create("input", MFD_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    ssize_t n = write(fd, spec->input, spec->input_len);
    if (n != (ssize_t)spec->input_len || lseek(fd, 0, SEEK_SET) < 0) {
        int err = n < 0 ? -errno : -ENOSPC;
        close(fd);
        return err;
    }
    return fd;
}

/* Standard input: a pipe or a file that holds all of it, or nothing. Its descriptor, or -errno. */
static int open_input(const struct child_spec *spec)
{
    int fds[2];
    if (spec->input == NULL) {
        int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
        return fd < 0 ? -errno : fd;
    }
    if (spec->input_len > CHILD_INPUT_MAX) {
        return -EMSGSIZE;
    }
    if (spec->input_len > PIPE_BYTES) {
        return open_large_input(spec);
    }
    if (pipe2(fds, O_CLOEXEC) < 0) {
        return -errno;
    }
    ssize_t n = write(fds[1], spec->input, spec->input_len);
    int err = n < 0 ? -errno : 0;
    close(fds[1]);
    if (err < 0) {
        close(fds[0]);
    }
    return err < 0 ? err : fds[0];
}

static int order(struct child *child, const struct child_spec *spec, int input, int output)
{
    struct launcher_order launch = {
        .path = spec->path, .env = spec->env, .trusted = spec->trusted, .instead = spec->instead, .in = input, .out = output};
    int err = launcher_start(child->launcher, &launch, on_report, child, &child->id);
    child->open += err == 0;
    return err;
}

/* `out`: the reading end of its output, taken over. */
static int begin(struct child *child, const struct child_spec *spec, int input, int out, int output)
{
    uv_loop_t *loop = launcher_loop(child->launcher);
    child->out.data = child->timer.data = child;
    (void)uv_pipe_init(loop, &child->out, 0);
    (void)uv_timer_init(loop, &child->timer);
    child->open = 2;
    int err = uv_pipe_open(&child->out, out);
    if (err < 0) {
        close(out);
    } else {
        err = uv_read_start((uv_stream_t *)&child->out, on_buffer, on_output);
    }
    if (err == 0) {
        err = uv_timer_start(&child->timer, on_timer, spec->timeout_ms, 0);
    }
    if (err == 0) {
        err = order(child, spec, input, output);
    }
    if (err < 0) {
        child_abandon(child);
    }
    return err;
}

int child_start(struct child **ret, struct launcher *launcher, const struct child_spec *spec, const struct child_ops *ops, void *ud)
{
    int fds[2];
    struct child *child = calloc(1, sizeof(*child));
    if (child == NULL) {
        return -ENOMEM;
    }
    child->launcher = launcher;
    child->ops = *ops;
    child->ud = ud;
    int input = open_input(spec);
    if (input < 0 || pipe2(fds, O_CLOEXEC | O_NONBLOCK) < 0) {
        int err = input < 0 ? input : -errno;
        if (input >= 0) {
            close(input);
        }
        free(child);
        return err;
    }
    (void)fcntl(fds[1], F_SETFL, 0); /* a program expects an output that waits */
    int err = begin(child, spec, input, fds[0], fds[1]);
    close(input);
    close(fds[1]);
    if (err == 0) {
        *ret = child;
    }
    return err;
}

void child_abandon(struct child *child)
{
    if (child == NULL) {
        return;
    }
    child->abandoned = child->told = true;
    close_once((uv_handle_t *)&child->timer);
    close_once((uv_handle_t *)&child->out);
    kill_group(child); /* its exit frees the rest */
}
