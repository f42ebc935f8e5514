/* The launcher process: forks one child for each request of the daemon, and reports how each child ends. The
 * process exits when the daemon closes the socket. */

#include "io/process/launcher_process.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buffer.h"
#include "io/process/priority.h"
#include "io/process/privilege.h"
#include "io/process/program.h"

#define DAEMON_SOCKET_FD 3
#define SETTINGS_VARIABLE "VIPD_SETTINGS="
#define EXIT_NOT_STARTED 127 /* A shell uses the same exit status for a command that it cannot run. */
#define OOM_SCORE_TEXT_SIZE 16
#define FREE_SLOT_ID 0

struct running_program
{
    uint32_t id; /* The id is FREE_SLOT_ID in an unused slot. */
    pid_t pid;
};

static struct running_program running_programs[LAUNCHER_CHILDREN_MAX];

static void send_report_to_daemon(const struct launcher_report *report)
{
    /* An error is ignored: if the daemon is gone, the launcher exits at its next read of the socket. */
    (void)!send(DAEMON_SOCKET_FD, report, sizeof *report, MSG_NOSIGNAL);
}

/* ------------------------------------------------ Preparing a new child process and executing its program */

/* Resets a negative OOM score, which protects the daemon and must not protect its programs. The process is
 * made dumpable meanwhile, because the files in /proc/self of a non-dumpable process belong to root. */
static void reset_oom_score(void)
{
    char score[OOM_SCORE_TEXT_SIZE] = "";
    int was_dumpable = prctl(PR_GET_DUMPABLE, 0, 0, 0, 0);

    (void)prctl(PR_SET_DUMPABLE, 1, 0, 0, 0);
    int fd = open("/proc/self/oom_score_adj", O_RDWR | O_CLOEXEC);
    if (fd >= 0) {
        if (read(fd, score, sizeof score - 1) > 0 && score[0] == '-') {
            (void)!write(fd, "0", 1); /* If the write fails, the program runs with the daemon's OOM score. */
        }
        close(fd);
    }
    (void)prctl(PR_SET_DUMPABLE, was_dumpable, 0, 0, 0);
}

static void reset_signal_handling(void)
{
    const struct sigaction default_action = {.sa_handler = SIG_DFL};
    sigset_t no_signals;

    for (int number = 1; number < NSIG; number++) {
        /* The call fails for signals that cannot be caught. */
        (void)sigaction(number, &default_action, NULL);
    }
    sigemptyset(&no_signals);
    (void)sigprocmask(SIG_SETMASK, &no_signals, NULL);
}

static bool redirect_standard_descriptors(const struct launcher_descriptors *descriptors)
{
    if (dup2(descriptors->stdin_fd, STDIN_FILENO) < 0) {
        return false;
    }
    if (dup2(descriptors->output_fd, STDOUT_FILENO) < 0) {
        return false;
    }
    return dup2(descriptors->output_fd, STDERR_FILENO) >= 0;
}

[[noreturn]] static void report_start_failure_and_exit(uint32_t id, const char *message)
{
    struct launcher_report report = {.id = id, .end = LAUNCHER_REFUSED};

    TEXT_COPY(report.why, message);
    send_report_to_daemon(&report);
    _exit(EXIT_NOT_STARTED);
}

/* Returns a message for the errno of execve(). strerror() alone would mislead: ENOENT also occurs if the
 * script exists and its interpreter does not. */
static const char *describe_exec_error(const char *path, int err)
{
    if (err == ENOENT && access(path, F_OK) == 0) {
        return "the interpreter in its #! line does not exist; check for Windows line endings";
    }
    if (err == ENOEXEC) {
        return "neither a program for this machine nor a script with a #! line (such as #!/bin/sh)";
    }
    return strerror(err);
}

/* Fills the NULL-terminated array `ret_env` with the variables that follow the path in a request of `size`
 * bytes. */
static void parse_request_environment(struct launcher_request *request, size_t size,
                                      char *ret_env[LAUNCHER_ENV_VARIABLES_MAX + 1])
{
    const char *end = (const char *)request + size;
    char *variable = request->strings + strlen(request->strings) + 1;
    int n_variables = 0;

    while (variable < end && n_variables < LAUNCHER_ENV_VARIABLES_MAX) {
        ret_env[n_variables] = variable;
        n_variables++;
        variable += strlen(variable) + 1;
    }
    ret_env[n_variables] = NULL;
}

/* Writes the variable that names the settings of an included program. Exits if they are unsafe or missing. */
static void make_settings_variable(const struct launcher_request *request, char *ret, size_t size)
{
    char message[LAUNCHER_MESSAGE_SIZE];
    const char *path = ret + strlen(SETTINGS_VARIABLE);

    text_format(ret, size, SETTINGS_VARIABLE "%s.conf", request->strings);
    /* A role program changes nothing, so it needs no file that permits it. */
    if (request->purpose == PURPOSE_ROLE && program_is_missing(path)) {
        text_format(ret, size, SETTINGS_VARIABLE "/dev/null");
        return;
    }
    if (program_verify_settings(path, message, sizeof message) < 0) {
        report_start_failure_and_exit(request->id, message);
    }
}

[[noreturn]] static void exec_requested_program(struct launcher_request *request, size_t size,
                                                const struct launcher_descriptors *descriptors)
{
    char helper_path[PATH_MAX];
    char *path = request->is_helper ? helper_path : request->strings;
    char settings[sizeof SETTINGS_VARIABLE + PATH_MAX];
    char *env[LAUNCHER_ENV_VARIABLES_MAX + 2];
    int n_own_variables = 0;
    char message[LAUNCHER_MESSAGE_SIZE];

    (void)setsid();
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    reset_oom_score();
    reset_signal_handling();
    if (!redirect_standard_descriptors(descriptors)) {
        report_start_failure_and_exit(request->id, strerror(errno));
    }
    if (chdir("/") < 0) {
        report_start_failure_and_exit(request->id, strerror(errno));
    }
    if (request->is_helper) {
        program_find_helper(request->strings, helper_path);
    }
    if (request->instead != NULL) {
        _exit(request->instead(path));
    }
    if (program_find_included(request->strings, request->purpose, helper_path)) {
        /* An included program is as trustworthy as the daemon, with which it was installed. */
        path = helper_path;
        make_settings_variable(request, settings, sizeof settings);
        env[0] = settings;
        n_own_variables = 1;
    } else if (request->trusted && program_verify_trusted(path, message, sizeof message) < 0) {
        report_start_failure_and_exit(request->id, message);
    }
    if (request->only_if != NULL && !request->only_if(path)) {
        _exit(0);
    }
    parse_request_environment(request, size, env + n_own_variables);
    char *args[] = {path, NULL};
    (void)execve(path, args, env);
    TEXT_PRINT(message, "%.150s: %s", path, describe_exec_error(path, errno));
    report_start_failure_and_exit(request->id, message);
}

/* ------------------------------------------ Forking, killing and reaping children in the launcher process */

static struct running_program *find_running_program(uint32_t id)
{
    FOR_ALL(program, running_programs) {
        if (program->id == id) {
            return program;
        }
    }
    return NULL;
}

/* Kills a child's process group. The child is also killed directly, because it may not have called setsid()
 * yet. */
static void kill_process_and_group(pid_t pid)
{
    (void)kill(-pid, SIGKILL);
    (void)kill(pid, SIGKILL);
}

/*
 * Reports to the daemon that no child could be forked. As after a failed exec, it sends LAUNCHER_REFUSED
 * followed by LAUNCHER_EXITED.
 */
static void report_fork_failure(uint32_t id, int err)
{
    struct launcher_report report = {.id = id, .end = LAUNCHER_REFUSED, .code = err};

    TEXT_COPY(report.why, strerror(err));
    send_report_to_daemon(&report);
    report.end = LAUNCHER_EXITED;
    report.code = EXIT_NOT_STARTED;
    send_report_to_daemon(&report);
}

static void fork_requested_program(struct launcher_request *request, size_t size,
                                   const struct launcher_descriptors *descriptors)
{
    struct running_program *slot = find_running_program(FREE_SLOT_ID);

    if (slot == NULL) {
        report_fork_failure(request->id, EAGAIN);
        return;
    }
    /*
     * fork() is avoided here, because it would run libuv's atfork handler, which closes descriptor numbers
     * that the launcher has reused.
     */
    pid_t pid = _Fork();
    if (pid < 0) {
        report_fork_failure(request->id, errno);
        return;
    }
    if (pid == 0) {
        exec_requested_program(request, size, descriptors);
    }
    *slot = (struct running_program){.id = request->id, .pid = pid};
}

/* Receives and executes one request of the daemon. Returns false if the daemon has closed the socket. */
static bool serve_next_request(void)
{
    static struct launcher_request request;
    struct launcher_descriptors descriptors = {.stdin_fd = -1};
    struct iovec vector = {.iov_base = &request, .iov_len = sizeof request};
    struct msghdr header = {
        .msg_iov = &vector,
        .msg_iovlen = 1,
        .msg_control = &descriptors,
        .msg_controllen = sizeof descriptors,
    };
    ssize_t size = recvmsg(DAEMON_SOCKET_FD, &header, MSG_CMSG_CLOEXEC);

    if (size < 0) {
        return errno == EINTR;
    }
    if (size == 0) {
        return false;
    }
    if (header.msg_controllen == sizeof descriptors && descriptors.header.cmsg_len == sizeof descriptors) {
        fork_requested_program(&request, (size_t)size, &descriptors);
        close(descriptors.stdin_fd);
        close(descriptors.output_fd);
    } else if (size == sizeof request.id && request.id != FREE_SLOT_ID) {
        const struct running_program *program = find_running_program(request.id);
        if (program != NULL) {
            kill_process_and_group(program->pid);
        }
    }
    return true;
}

/*
 * Frees the table entry of a child that has ended, and sends its exit status or signal to the daemon.
 * `status` is from waitpid().
 */
static void report_child_exit(pid_t pid, int status)
{
    FOR_ALL(program, running_programs) {
        if (program->id == FREE_SLOT_ID || program->pid != pid) {
            continue;
        }
        struct launcher_report report = {
            .id = program->id, .end = LAUNCHER_EXITED, .code = WEXITSTATUS(status)};
        if (WIFSIGNALED(status)) {
            report.end = LAUNCHER_SIGNALLED;
            report.code = WTERMSIG(status);
        }
        program->id = FREE_SLOT_ID;
        send_report_to_daemon(&report);
    }
}

/* Reaps all children that have ended. The rest of a child's process group is killed before the child is
 * reaped, because the kernel cannot reuse the group's id until then. */
static void reap_exited_children(void)
{
    for (;;) {
        siginfo_t info = {.si_pid = 0};
        int status = 0;

        if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) < 0 || info.si_pid <= 0) {
            return;
        }
        (void)kill(-info.si_pid, SIGKILL);
        (void)waitpid(info.si_pid, &status, 0);
        report_child_exit(info.si_pid, status);
    }
}

/* Blocks all signals, because signals for the daemon may also reach the launcher, which must exit only when
 * its socket is closed. Returns a signalfd for SIGCHLD. */
static int block_signals_and_open_signalfd(void)
{
    sigset_t all_signals;
    sigset_t child_signal;

    sigfillset(&all_signals);
    (void)sigprocmask(SIG_SETMASK, &all_signals, NULL);
    sigemptyset(&child_signal);
    sigaddset(&child_signal, SIGCHLD);
    return signalfd(-1, &child_signal, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void drain_signalfd(int fd)
{
    struct signalfd_siginfo info;
    ssize_t n_read;

    do {
        n_read = read(fd, &info, sizeof info);
    } while (n_read > 0);
}

/* Moves `socket` to DAEMON_SOCKET_FD, points the standard descriptors to /dev/null, and closes all others. */
static void close_inherited_descriptors(int socket)
{
    (void)dup2(socket, DAEMON_SOCKET_FD);
    (void)fcntl(DAEMON_SOCKET_FD, F_SETFD, FD_CLOEXEC);
    (void)close_range(DAEMON_SOCKET_FD + 1, ~0u, 0);

    int null_fd = open("/dev/null", O_RDWR);
    if (null_fd < 0) {
        return;
    }
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        (void)dup2(null_fd, fd);
    }
    /*
     * If a standard descriptor was closed, open() has reused its number for /dev/null, and it must stay
     * open.
     */
    if (null_fd > DAEMON_SOCKET_FD) {
        close(null_fd);
    }
}

/* Undoes the daemon's real-time scheduling and its changes of resource limits, which programs must not
 * inherit. */
static void reset_scheduling_and_limits(const struct rlimit *open_files_limit)
{
    const struct rlimit no_realtime_priority = {0, 0};
    struct rlimit realtime_cpu;

    priority_leave();
    (void)setrlimit(RLIMIT_NOFILE, open_files_limit);
    (void)setrlimit(RLIMIT_RTPRIO, &no_realtime_priority);
    if (getrlimit(RLIMIT_RTTIME, &realtime_cpu) == 0) {
        realtime_cpu.rlim_cur = realtime_cpu.rlim_max;
        (void)setrlimit(RLIMIT_RTTIME, &realtime_cpu);
    }
}

void launcher_serve_requests(int socket, const struct rlimit *open_files_limit)
{
    (void)setsid();
    (void)prctl(PR_SET_NAME, "vipd-launcher");
    close_inherited_descriptors(socket);
    reset_scheduling_and_limits(open_files_limit);
    if (privilege_leave() < 0) {
        _exit(1);
    }

    int signal_fd = block_signals_and_open_signalfd();
    struct pollfd fds[] = {{.fd = DAEMON_SOCKET_FD, .events = POLLIN}, {.fd = signal_fd, .events = POLLIN}};
    bool is_connected = true;
    while (is_connected) {
        (void)poll(fds, countof(fds), -1);
        drain_signalfd(signal_fd);
        reap_exited_children();
        if (fds[0].revents != 0) {
            is_connected = serve_next_request();
        }
    }

    FOR_ALL(program, running_programs) {
        if (program->id != FREE_SLOT_ID) {
            kill_process_and_group(program->pid);
        }
    }
    _exit(0);
}
