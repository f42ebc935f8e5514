/* Happy path: a pipe for both outputs, an order to the launcher, the output is read, the process exits, ended() is called and, once
 * every handle is closed, gone(). Failure modes: the time is up, or there is too much output: the group
 * is killed and ended() called at once, gone() when the process is; a grandchild keeps the pipe open: the process's exit
 * counts, and what was written until then; the program closes its outputs and goes on: its exit counts. */

#include "io/process/child.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/utf8.h"

#define PIPE_BYTES 4096 /* that every pipe holds at once */

struct child
{
    struct handles handles; /* closed: ended() was called, or never will be. The process holds it until its exit is reported */
    struct launcher *launcher;
    uint32_t id; /* of the launcher; 0: there is no process */
    uv_poll_t out;
    uv_timer_t timer;
    struct child_ops ops; /* none, when it is abandoned */
    void *ud;
    int fork_errno;
    size_t n_output;
    char output[CHILD_OUTPUT_KEPT + 1];
};

/* ------------------------------------------------------------------ its end */

static void release(void *self)
{
    const struct child *child = self;

    if (child->ops.gone) {
        child->ops.gone(child->ud);
    }
}

static void tell(struct child *child, enum child_end end, int code)
{
    char why[CHILD_WHY_SIZE];

    if (child->handles.closed) {
        return;
    }
    handles_close(child);
    utf8_replace_controls(child->output, ' '); /* its last character may have been cut */
    for (size_t n = strlen(child->output); n > 0 && child->output[n - 1] == ' '; n--) {
        child->output[n - 1] = '\0';
    }
    const char *colon = child->output[0] ? ": " : "";
    switch (end) {
    case CHILD_EXITED:
        TEXT_PRINT(why, "exit %d%s%s", code, colon, child->output);
        break;
    case CHILD_SIGNALLED:
        TEXT_PRINT(why, "killed by signal %d%s%s", code, colon, child->output);
        break;
    case CHILD_TIMED_OUT:
        TEXT_PRINT(why, "timed out and was killed%s%s", colon, child->output);
        break;
    case CHILD_FLOODED:
        TEXT_PRINT(why, "more than %d bytes of output, killed", CHILD_OUTPUT_MAX);
        break;
    case CHILD_REFUSED:
        TEXT_COPY(why, child->output);
    }
    child->ops.ended(child->ud, &(struct child_result){.end = end, .code = code, .fork_errno = child->fork_errno, .passed = end == CHILD_EXITED && code == 0, .output = child->output, .why = why});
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

/* A page of its output at most; false: that is at its end. */
static bool take_output(struct child *child)
{
    char page[PIPE_BYTES];
    ssize_t n = read(child->handles.fd, page, sizeof page);

    keep(child, page, (size_t)MAX(n, 0));
    child->n_output += (size_t)MAX(n, 0);
    return n != 0;
}

static void handle_process_exit(struct child *child, enum child_end end, int code)
{
    child->id = 0;
    (void)take_output(child); /* what it wrote just before; more is not waited for */
    tell(child, end, code);
    handles_release_ref(child);
}

static void on_report(void *ud, const struct launcher_report *report)
{
    struct child *child = ud;

    switch (report->end) {
    case LAUNCHER_REFUSED:
        keep(child, report->why, strlen(report->why));
        child->fork_errno = report->code;
        tell(child, CHILD_REFUSED, 0);
        break;
    case LAUNCHER_EXITED:
        handle_process_exit(child, CHILD_EXITED, report->code);
        break;
    case LAUNCHER_SIGNALLED:
        handle_process_exit(child, CHILD_SIGNALLED, report->code);
        break;
    }
}

void child_time_out(struct child *child)
{
    launcher_kill_program(child->launcher, child->id);
    tell(child, CHILD_TIMED_OUT, SIGKILL);
}

static void on_timer(uv_timer_t *timer)
{
    child_time_out(timer->data);
}

static void on_output(uv_poll_t *poll, int status, int events)
{
    struct child *child = poll->data;

    if (!take_output(child)) {
        (void)uv_poll_stop(poll); /* the exit tells the rest */
    } else if (child->n_output > CHILD_OUTPUT_MAX) {
        launcher_kill_program(child->launcher, child->id);
        tell(child, CHILD_FLOODED, SIGKILL);
    }
}

void child_abandon(struct child *child)
{
    if (child) {
        child->ops = (struct child_ops){0};
        launcher_kill_program(child->launcher, child->id); /* its exit frees the rest */
        handles_close(child);
    }
}

/* ------------------------------------------------------------------ its start */

/* Standard input: a pipe or a file that holds all of it. Its descriptor, or -errno. */
static int open_input(const struct child_spec *spec)
{
    int ends[2] = {-1, -1};

    if (spec->input_fd) {
        int copy = fcntl(*spec->input_fd, F_DUPFD_CLOEXEC, 0);
        return copy < 0 ? -errno : copy;
    }
    if (spec->input_len > CHILD_INPUT_MAX) {
        return -EMSGSIZE;
    }
    bool uses_file = spec->input_len > PIPE_BYTES;
    if (uses_file) {
        ends[0] = memfd_create("input", MFD_CLOEXEC);
        if (ends[0] < 0) {
            return -errno;
        }
    } else if (pipe2(ends, O_CLOEXEC) < 0) {
        return -errno;
    }
    AUTO_CLOSE int in = ends[0];
    AUTO_CLOSE int out = ends[1];
    ssize_t n = 0;
    if (uses_file) {
        n = pwrite(in, spec->input, spec->input_len, 0);
    } else if (spec->input) {
        n = write(out, spec->input, spec->input_len);
    }
    if (n < 0) {
        return -errno;
    }
    if (n != (ssize_t)spec->input_len) {
        return -ENOSPC;
    }
    return fd_take_ownership(&in);
}

/* Connects the program's input and output, and passes the program to the launcher. Returns 0 or -errno. */
static int launch_program(struct child *child, struct launcher *launcher, const struct child_spec *spec)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0) {
        return -errno;
    }
    AUTO_CLOSE int out = ends[1];
    int err = handles_add_poll(child, &child->out, ends[0], on_output); /* This makes only the read end non-blocking. */
    if (err < 0) {
        return err;
    }
    AUTO_CLOSE int in = open_input(spec);
    if (in < 0) {
        return in;
    }
    return launcher_start_program(launcher, &spec->program, in, out, on_report, child, &child->id);
}

int child_start(struct child **ret, struct launcher *launcher, const struct child_spec *spec, const struct child_ops *ops, void *ud)
{
    struct child *child = HANDLES_NEW(struct child, launcher_get_loop(launcher), release);

    if (!child) {
        return -ENOMEM;
    }
    int err = launch_program(child, launcher, spec);
    if (err < 0) {
        handles_close(child);
        return err;
    }
    child->launcher = launcher;
    child->ops = *ops;
    child->ud = ud;
    handles_add_ref(child);
    handles_add_timer(child, &child->timer);
    if (spec->timeout_ms != CHILD_NO_TIMEOUT) {
        uv_timer_start(&child->timer, on_timer, spec->timeout_ms, 0);
    }
    *ret = child;
    return 0;
}
