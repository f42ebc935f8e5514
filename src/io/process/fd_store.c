/* The daemon's side of base/fd_store_protocol.h. See fd_store.h. */

#include "io/process/fd_store.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/un.h>
#include <sys/wait.h>

#include "base/buffer.h"
#include "base/descriptors.h"
#include "base/fd_store_protocol.h"
#include "base/file.h"
#include "base/heap.h"
#include "base/log.h"
#include "io/process/manager.h"
#include "io/process/priority.h"
#include "io/process/privilege.h"
#include "io/process/program.h"

#define HELPER_PROGRAM "vipd-fdstore"
#define HELPER_PROCESS_NAME "fdstore"
#define REPLY_TIMEOUT_MS 1000
#define PID_TEXT_SIZE 16

static const struct sockaddr_un ADDRESS = {.sun_family = AF_UNIX, .sun_path = "\0" FD_STORE_SOCKET_NAME};
#define ADDRESS_SIZE (offsetof(struct sockaddr_un, sun_path) + sizeof FD_STORE_SOCKET_NAME)

/* This copy of the helper's descriptors lets the daemon replace a helper that has been killed. */
static struct descriptors stored;
static bool uses_helper;
static int helper_fd = -1;
static pid_t helper_pid;

/* ------------------------------------------------------------------------ The previous daemon's helper */

void fd_store_inherit(void)
{
    CLEANUP(fd_message_clear) struct fd_message message = {0};

    if (manager_is_present()) {
        return;
    }
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&ADDRESS, ADDRESS_SIZE) < 0) {
        return;
    }
    struct pollfd reply = {.fd = fd, .events = POLLIN};
    if (!fd_store_is_same_user(fd) || poll(&reply, 1, REPLY_TIMEOUT_MS) <= 0) {
        return;
    }
    if (fd_message_receive(fd, &message) > 0) {
        descriptors_take_from_message(&stored, message.text, &message);
    }
}

int fd_store_get_inherited(const char *name)
{
    for (size_t i = 0; i < stored.n; i++) {
        if (streq(stored.names[i], name)) {
            return fcntl(stored.fds[i], F_DUPFD_CLOEXEC, 0);
        }
    }
    return manager_kept(name);
}

/* -------------------------------------------------------------------------------- This daemon's helper */

/* A container ends with its first process, and a first process with only one child ends with that child. */
static bool is_main_process_of_container(void)
{
    char children[PID_TEXT_SIZE] = "";

    if (getppid() != 1) {
        return getpid() == 1;
    }
    return file_read("/proc/1/task/1/children", children, sizeof children - 1) < 0 ||
           streq(children, FORMAT_TEMP("%d ", getpid()));
}

/* systemd ends the other processes of a unit when its main process has exited. */
static bool is_main_process_of_unit(void)
{
    const char *pid = getenv("SYSTEMD_EXEC_PID");

    return pid != NULL && streq(pid, FORMAT_TEMP("%d", getpid()));
}

/* Leaves the process only the helper's sockets, and /dev/null for its output. */
static bool arrange_descriptors(int daemon_fd, int listener_fd)
{
    int null_fd = open("/dev/null", O_WRONLY);

    if (null_fd < 0 || dup2(null_fd, STDOUT_FILENO) < 0 || dup2(null_fd, STDERR_FILENO) < 0) {
        return false;
    }
    if (dup2(daemon_fd, FD_STORE_DAEMON_FD) < 0 || dup2(listener_fd, FD_STORE_LISTENER_FD) < 0) {
        return false;
    }
    (void)close_range(FD_STORE_LISTENER_FD + 1, ~0u, 0); /* Before Linux 5.9, exec closes vipd's own. */
    return fcntl(FD_STORE_LISTENER_FD, F_SETFD, 0) == 0;
}

[[noreturn]] static void execute_helper(const char *path, int daemon_fd, int listener_fd)
{
    static char *const ARGUMENTS[] = {HELPER_PROCESS_NAME, NULL};
    static char *const ENVIRONMENT[] = {NULL};
    sigset_t no_signals;

    /* The helper needs SIGALRM, and must not get the signals for the daemon's process group. */
    sigemptyset(&no_signals);
    (void)sigprocmask(SIG_SETMASK, &no_signals, NULL);
    (void)signal(SIGALRM, SIG_DFL);
    (void)setsid();
    priority_leave();
    if (arrange_descriptors(daemon_fd, listener_fd) && privilege_leave() == 0) {
        (void)execve(path, ARGUMENTS, ENVIRONMENT);
    }
    _exit(EXIT_FAILURE);
}

static int fork_helper(void)
{
    char path[PATH_MAX];
    int ends[2];

    program_find_helper(HELPER_PROGRAM, path);
    if (access(path, X_OK) < 0) {
        return -errno;
    }
    AUTO_CLOSE int listener_fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (listener_fd < 0 || bind(listener_fd, (const struct sockaddr *)&ADDRESS, ADDRESS_SIZE) < 0 ||
        listen(listener_fd, SOMAXCONN) < 0) {
        return -errno;
    }
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0) {
        return -errno;
    }
    AUTO_CLOSE int own_end = ends[0];
    AUTO_CLOSE int helper_end = ends[1];
    pid_t pid = fork();
    if (pid < 0) {
        return -errno;
    }
    if (pid == 0) {
        execute_helper(path, helper_end, listener_fd);
    }
    helper_pid = pid;
    helper_fd = fd_take_ownership(&own_end);
    return 0;
}

static void send_to_helper(const char *name, int fd)
{
    const struct descriptors attached = {.fds = {fd}, .n = fd >= 0 ? 1 : 0};

    if (helper_fd >= 0 && fd_message_send(helper_fd, name, &attached) < 0) {
        fd_close(&helper_fd); /* The helper lacks a descriptor, so it counts as dead. */
    }
}

/* Logs an error. */
static void start_helper(void)
{
    int err = fork_helper();

    if (err < 0) {
        log_write(LOG_FDSTORE_FAILED, "error=\"%s\"", strerror(-err));
        return;
    }
    for (size_t i = 0; i < stored.n; i++) {
        send_to_helper(stored.names[i], stored.fds[i]);
    }
}

static bool is_helper_running(void)
{
    struct pollfd hangup = {.fd = helper_fd};

    return helper_fd >= 0 && poll(&hangup, 1, 0) == 0;
}

void fd_store_open(bool is_needed)
{
    uses_helper =
        is_needed && !manager_is_present() && !is_main_process_of_container() && !is_main_process_of_unit();
    if (!uses_helper) {
        descriptors_clear(&stored);
        return;
    }
    /* It gets the inherited descriptors, because this process may end before it has replaced the programs. */
    start_helper();
}

void fd_store_end_helper(void)
{
    if (helper_pid > 0 && kill(helper_pid, SIGKILL) == 0) {
        (void)waitpid(helper_pid, NULL, 0); /* The exit status does not matter. */
    }
    helper_pid = 0;
    fd_close(&helper_fd);
}

bool fd_store_prepare_restart(void)
{
    if (!uses_helper) {
        return manager_is_present();
    }
    if (!is_helper_running()) {
        fd_store_end_helper();
        start_helper();
    }
    return is_helper_running();
}

void fd_store_set(const char *name, int fd)
{
    if (!uses_helper) {
        manager_forget(name);
        if (fd >= 0) {
            manager_keep(name, fd);
        }
        return;
    }
    descriptors_remove(&stored, name);
    int copy = fd >= 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    if (copy >= 0) {
        descriptors_add(&stored, name, copy);
    }
    send_to_helper(name, fd);
}
