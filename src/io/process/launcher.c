/*
 * The daemon's side of the launcher: sends requests to start or kill external programs, and receives the
 * launcher's reports of how they ended.
 *
 * If the socket is full, a request to start a program fails, and a request to kill one is sent later. If the
 * launcher process dies, its programs die with it. They are then reported as killed, and a new launcher is
 * forked.
 */

#include "io/process/launcher_process.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>

#include "base/buffer.h"
#include "base/log.h"

/* The number of environment variables that every program gets: PATH and LANG. */
#define DEFAULT_ENV_VARIABLES 2
#define FREE_SLOT_ID 0
#define EXIT_WAIT_MS 1000
#define QUEUED_MESSAGE_BYTES 1024 /* The kernel doubles this for its own bookkeeping. */

/* The daemon's record of a program that the launcher runs. */
struct launched_program
{
    uint32_t id;       /* The id is FREE_SLOT_ID in an unused slot. */
    bool kill_pending; /* The request to kill the program has yet to be sent. */
    launcher_report_cb *on_report;
    void *ud;
};

struct launcher
{
    struct handles handles; /* handles.fd is the socket to the launcher process. */
    uv_poll_t poll;
    pid_t pid;
    pid_t unreaped_pid; /* a previous launcher process that has not been reaped yet, or 0 */
    struct rlimit open_files_limit;
    uint32_t last_id;
    int n_programs;
    struct launched_program programs[LAUNCHER_CHILDREN_MAX];
};

/* This copy of the newest launcher's process id is for the signal handler. It is 0 if there is none. */
static volatile sig_atomic_t running_launcher_pid;

static void on_launcher_socket_ready(uv_poll_t *poll, int status, int events);

void launcher_enlarge_socket(int socket, int n_messages)
{
    int size = n_messages * QUEUED_MESSAGE_BYTES;

    if (setsockopt(socket, SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof size) < 0) {
        /* Without the capability, as in a container, the kernel silently applies net.core.wmem_max. */
        (void)setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    }
}

/* Forks a launcher process. After a restart the new socket gets the descriptor number of the old one, so that
 * the poll handle stays valid. Returns the socket's descriptor or -errno. */
static int fork_launcher_process(struct launcher *launcher)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0) {
        return -errno;
    }
    AUTO_CLOSE int daemon_end = ends[0];
    AUTO_CLOSE int launcher_end = ends[1];

    launcher_enlarge_socket(daemon_end, 2 * LAUNCHER_CHILDREN_MAX); /* A program is started and killed. */
    launcher->pid = fork();
    running_launcher_pid = MAX(launcher->pid, 0);
    if (launcher->pid < 0) {
        return -errno;
    }
    if (launcher->pid == 0) {
        launcher_serve_requests(launcher_end, &launcher->open_files_limit);
    }
    if (launcher->handles.fd < 0) {
        return fd_take_ownership(&daemon_end);
    }
    int fd = dup3(daemon_end, launcher->handles.fd, O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static struct launched_program *find_program_by_id(struct launcher *launcher, uint32_t id)
{
    FOR_ALL(program, launcher->programs) {
        if (program->id == id) {
            return program;
        }
    }
    return NULL;
}

static void free_program_slot(struct launcher *launcher, struct launched_program *slot)
{
    memset(slot, 0, sizeof *slot);
    launcher->n_programs--;
    if (launcher->n_programs == 0) {
        uv_unref((uv_handle_t *)&launcher->poll);
    }
}

/*
 * Passes the launcher's report of a program's outcome to that program's callback. If the program has ended,
 * its table entry is freed first, because the callback may start another program.
 */
static void pass_program_outcome_to_callback(struct launcher *launcher, const struct launcher_report *report)
{
    if (report->id == FREE_SLOT_ID) {
        return;
    }
    struct launched_program *slot = find_program_by_id(launcher, report->id);
    if (slot == NULL) {
        return;
    }
    const struct launched_program program = *slot;
    switch (report->end) {
    case LAUNCHER_REFUSED:
        break;
    case LAUNCHER_EXITED:
    case LAUNCHER_SIGNALLED:
        free_program_slot(launcher, slot);
        break;
    }
    program.on_report(program.ud, report);
}

/* Replaces a launcher process that has failed, and reports all its programs as killed. */
static void restart_launcher_process(struct launcher *launcher)
{
    (void)uv_poll_stop(&launcher->poll);
    (void)kill(launcher->pid, SIGKILL);
    launcher->unreaped_pid = launcher->pid;

    int err = fork_launcher_process(launcher);
    if (err >= 0) {
        err = uv_poll_start(&launcher->poll, UV_READABLE, on_launcher_socket_ready);
    }
    log_write(LOG_LAUNCHER, "error=\"%s\"", err < 0 ? strerror(-err) : "none");

    FOR_ALL(program, launcher->programs) {
        if (program->id != FREE_SLOT_ID) {
            const struct launcher_report killed = {
                .id = program->id, .end = LAUNCHER_SIGNALLED, .code = SIGKILL};
            pass_program_outcome_to_callback(launcher, &killed);
        }
    }
}

/*
 * Sends the pending requests to kill programs. If the socket is full, the remaining requests are sent when
 * it becomes writable.
 */
static void send_pending_kill_requests(struct launcher *launcher)
{
    int events = UV_READABLE;

    FOR_ALL(program, launcher->programs) {
        if (!program->kill_pending) {
            continue;
        }
        ssize_t n_sent =
            send(launcher->handles.fd, &program->id, sizeof program->id, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n_sent < 0 && errno == EAGAIN) {
            events |= UV_WRITABLE;
            break;
        }
        program->kill_pending = false;
    }
    (void)uv_poll_start(&launcher->poll, events, on_launcher_socket_ready);
}

static void on_launcher_socket_ready(uv_poll_t *poll, int status, int events)
{
    struct launcher *launcher = poll->data;

    if ((events & UV_WRITABLE) != 0) {
        send_pending_kill_requests(launcher);
    }
    while (!launcher->handles.closed) {
        struct launcher_report report;
        ssize_t n_received = recv(launcher->handles.fd, &report, sizeof report, MSG_DONTWAIT);

        if (n_received < 0 && (errno == EAGAIN || errno == EINTR)) {
            return;
        }
        if (n_received != sizeof report) {
            restart_launcher_process(launcher);
            return;
        }
        report.why[sizeof report.why - 1] = '\0';
        pass_program_outcome_to_callback(launcher, &report);
    }
}

int launcher_open(struct launcher **ret, uv_loop_t *loop)
{
    struct launcher *launcher = HANDLES_NEW(struct launcher, loop, NULL);

    if (launcher == NULL) {
        return -ENOMEM;
    }
    /* getrlimit() cannot fail for a valid resource. */
    (void)getrlimit(RLIMIT_NOFILE, &launcher->open_files_limit);

    int fd = fork_launcher_process(launcher);
    int err = handles_add_poll(launcher, &launcher->poll, fd, on_launcher_socket_ready);
    if (err < 0) {
        handles_close(launcher);
        return err;
    }
    uv_unref((uv_handle_t *)&launcher->poll); /* An idle launcher does not keep the event loop alive. */
    *ret = launcher;
    return 0;
}

/* In a container with cgroup v1, systemd can miss the end of a process that outlives the daemon. It then
 * delays a restart for the whole of its stop timeout. */
static void end_and_reap_launcher_process(const struct launcher *launcher)
{
    struct pollfd hangup = {.fd = launcher->handles.fd};

    running_launcher_pid = 0;
    if (launcher->pid <= 0 || shutdown(launcher->handles.fd, SHUT_WR) < 0) {
        return;
    }
    if (poll(&hangup, 1, EXIT_WAIT_MS) > 0) {
        (void)waitpid(launcher->pid, NULL, 0); /* The process has closed its socket, so it is exiting. */
    }
}

static void kill_launcher_and_abort(int number)
{
    pid_t pid = running_launcher_pid;

    if (pid > 0 && kill(pid, SIGKILL) == 0) {
        (void)waitpid(pid, NULL, 0); /* The process aborts whatever the result is. */
    }
    (void)raise(number);
}

void launcher_end_before_abort(void)
{
    const struct sigaction action = {.sa_handler = kill_launcher_and_abort, .sa_flags = (int)SA_RESETHAND};

    (void)sigaction(SIGABRT, &action, NULL); /* The call cannot fail with a valid signal. */
}

void launcher_close(struct launcher *launcher)
{
    if (launcher != NULL) {
        end_and_reap_launcher_process(launcher);
    }
    handles_close(launcher);
}

/* Fills a request with the program's path and environment. Returns the size of the request in bytes, or 0 if
 * the strings do not fit. */
static size_t encode_start_request(struct launcher_request *request, const struct launcher_program *program)
{
    struct buffer strings = buffer_from_array(request->strings, sizeof request->strings);
    int n_variables = DEFAULT_ENV_VARIABLES;

    buffer_print(&strings,
                 "%s%cPATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin%cLANG=C.UTF-8",
                 program->path, '\0', '\0');
    if (program->env != NULL) {
        for (const char *const *variable = program->env; *variable != NULL; variable++) {
            buffer_print(&strings, "%c%s", '\0', *variable);
            n_variables++;
        }
    }
    if (strings.lost || n_variables > LAUNCHER_ENV_VARIABLES_MAX) {
        return 0;
    }
    request->trusted = program->trusted;
    request->is_helper = program->is_helper;
    request->instead = program->instead;
    request->purpose = program->purpose;
    request->only_if = program->only_if;
    return offsetof(struct launcher_request, strings) + strings.used + 1;
}

static void reap_previous_launcher(struct launcher *launcher)
{
    if (launcher->unreaped_pid > 0 && waitpid(launcher->unreaped_pid, NULL, WNOHANG) != 0) {
        launcher->unreaped_pid = 0;
    }
}

/* Sends a request to start a program, together with the program's descriptors. Returns 0 or -errno. */
static int send_start_request(const struct launcher *launcher, struct launcher_request *request, size_t size,
                              int stdin_fd, int output_fd)
{
    struct launcher_descriptors descriptors = {
        .header = {.cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = sizeof descriptors},
        .stdin_fd = stdin_fd,
        .output_fd = output_fd,
    };
    struct iovec vector = {.iov_base = request, .iov_len = size};
    const struct msghdr header = {
        .msg_iov = &vector,
        .msg_iovlen = 1,
        .msg_control = &descriptors,
        .msg_controllen = sizeof descriptors,
    };

    if (sendmsg(launcher->handles.fd, &header, MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
        return -errno;
    }
    return 0;
}

int launcher_start_program(struct launcher *launcher, const struct launcher_program *program, int stdin_fd,
                           int output_fd, launcher_report_cb *on_report, void *ud, uint32_t *ret_id)
{
    struct launcher_request request;
    size_t size = encode_start_request(&request, program);
    struct launched_program *slot = find_program_by_id(launcher, FREE_SLOT_ID);

    reap_previous_launcher(launcher);
    if (size == 0) {
        return -E2BIG;
    }
    if (slot == NULL) {
        return -EAGAIN;
    }
    launcher->last_id = launcher->last_id == UINT32_MAX ? 1 : launcher->last_id + 1;
    request.id = launcher->last_id;

    int err = send_start_request(launcher, &request, size, stdin_fd, output_fd);
    if (err < 0) {
        return err;
    }
    *slot = (struct launched_program){.id = request.id, .on_report = on_report, .ud = ud};
    if (launcher->n_programs == 0) {
        uv_ref((uv_handle_t *)&launcher->poll);
    }
    launcher->n_programs++;
    *ret_id = request.id;
    return 0;
}

void launcher_kill_program(struct launcher *launcher, uint32_t id)
{
    if (id == FREE_SLOT_ID) {
        return;
    }
    struct launched_program *program = find_program_by_id(launcher, id);
    if (program != NULL) {
        program->kill_pending = true;
        send_pending_kill_requests(launcher);
    }
}

int launcher_count_free_slots(const struct launcher *launcher)
{
    return LAUNCHER_CHILDREN_MAX - launcher->n_programs;
}

uv_loop_t *launcher_get_loop(const struct launcher *launcher)
{
    return launcher->handles.loop;
}
