/* One process, one child for each order, until the socket's other end is closed. */

#include "io/process/launcher_process.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include "io/process/priority.h"
#include "io/process/privilege.h"
#include "io/process/program.h"

#define SOCKET 3

struct running
{
    uint32_t id; /* 0 = free */
    pid_t pid;
};

static struct running running[LAUNCHER_CHILDREN_MAX];

static void report(const struct launcher_report *what)
{
    (void)!send(SOCKET, what, sizeof *what, MSG_NOSIGNAL);
}

/* ------------------------------------------------------------------ the new process */

/* The daemon is to be the last one that the kernel kills for want of memory; its programs are not. Somebody else's process may not
 * write here, and one that cannot be dumped is somebody else's. */
static void have_default_oom_score(void)
{
    char now[16] = "";
    int dumpable = prctl(PR_GET_DUMPABLE, 0, 0, 0, 0);
    (void)prctl(PR_SET_DUMPABLE, 1, 0, 0, 0);
    int fd = open("/proc/self/oom_score_adj", O_RDWR | O_CLOEXEC);
    if (fd >= 0) {
        if (read(fd, now, sizeof now - 1) > 0 && now[0] == '-') {
            (void)!write(fd, "0", 1);
        }
        close(fd);
    }
    (void)prctl(PR_SET_DUMPABLE, dumpable, 0, 0, 0);
}

static void have_default_signals(void)
{
    sigset_t none;
    struct sigaction action = {.sa_handler = SIG_DFL};
    for (int i = 1; i < NSIG; i++) {
        (void)sigaction(i, &action, NULL); /* refused for those that have no other */
    }
    sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
}

static _Noreturn void refuse(uint32_t id, const char *why)
{
    struct launcher_report what = {.id = id, .end = LAUNCHER_REFUSED};
    TEXT_COPY(what.why, why);
    report(&what);
    _exit(127);
}

/* The kernel's words are about the file, which is there, and not about what it names. */
static const char *why_not(const char *path, int err)
{
    if (err == ENOENT && access(path, F_OK) == 0) {
        return "what its first line names (#!) is not there; a line end of Windows would be part of that name";
    }
    return err == ENOEXEC ? "neither a program of this machine nor a script whose first line names what runs it (#!/bin/sh)" : strerror(err);
}

static _Noreturn void become(struct launcher_message *message, const char *end, const struct launcher_rights *fds)
{
    char *args[] = {message->text, NULL}, *env[LAUNCHER_WORDS_MAX + 1], why[LAUNCHER_WHY_SIZE];
    int n = 0;
    (void)setsid();
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    have_default_oom_score();
    have_default_signals();
    if (dup2(fds->in, 0) < 0 || dup2(fds->out, 1) < 0 || dup2(fds->out, 2) < 0 || chdir("/") < 0) {
        refuse(message->id, strerror(errno));
    }
    if (message->instead != NULL) {
        _exit(message->instead(message->text));
    }
    if (message->trusted && program_trusted(message->text, why, sizeof why) < 0) {
        refuse(message->id, why);
    }
    for (char *at = message->text + strlen(message->text) + 1; at < end && n < LAUNCHER_WORDS_MAX; at += strlen(at) + 1) {
        env[n++] = at;
    }
    env[n] = NULL;
    (void)execve(message->text, args, env);
    TEXT_PRINT(why, "%.150s: %s", message->text, why_not(message->text, errno));
    refuse(message->id, why);
}

/* ------------------------------------------------------------------ the launcher */

static struct running *find(uint32_t id)
{
    for (int i = 0; i < LAUNCHER_CHILDREN_MAX; i++) {
        if (running[i].id == id) {
            return &running[i];
        }
    }
    return NULL;
}

/* It may not have reached its setsid() yet. */
static void kill_all(pid_t pid)
{
    (void)kill(-pid, SIGKILL);
    (void)kill(pid, SIGKILL);
}

static void start(struct launcher_message *message, size_t size, const struct launcher_rights *fds)
{
    struct running *at = find(0);
    struct launcher_report what = {.id = message->id, .end = LAUNCHER_REFUSED};
    pid_t pid = at == NULL ? -1 : _Fork(); /* fork() runs a handler of libuv, which closes the numbers of descriptors that were the daemon's */
    if (pid == 0) {
        become(message, (const char *)message + size, fds);
    }
    if (pid > 0) {
        *at = (struct running){.id = message->id, .pid = pid};
        return;
    }
    TEXT_COPY(what.why, at == NULL ? "too many programs" : strerror(errno));
    report(&what);
    what.end = LAUNCHER_EXITED;
    what.code = 127;
    report(&what);
}

/* False: there is nobody who would order anything. */
static bool serve_one(void)
{
    static struct launcher_message message;
    struct launcher_rights rights = {.in = -1};
    struct iovec iov = {.iov_base = &message, .iov_len = sizeof message};
    struct msghdr header = {.msg_iov = &iov, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof rights};
    ssize_t n = recvmsg(SOCKET, &header, MSG_CMSG_CLOEXEC);
    if (n <= 0) {
        return n < 0 && errno == EINTR;
    }
    if (header.msg_controllen == sizeof rights && rights.header.cmsg_len == sizeof rights) {
        start(&message, (size_t)n, &rights);
        close(rights.in);
        close(rights.out);
    } else if (n == sizeof message.id && message.id != 0 && find(message.id) != NULL) {
        kill_all(find(message.id)->pid);
    }
    return true;
}

/* What is left of a group dies with its first process, while the number of that one still belongs to it. */
static void reap(void)
{
    siginfo_t info = {.si_pid = 0};
    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid > 0) {
        pid_t pid = info.si_pid;
        int status = 0;
        (void)kill(-pid, SIGKILL);
        (void)waitpid(pid, &status, 0);
        for (int i = 0; i < LAUNCHER_CHILDREN_MAX; i++) {
            if (running[i].id != 0 && running[i].pid == pid) {
                struct launcher_report what = {.id = running[i].id, .end = WIFSIGNALED(status) ? LAUNCHER_SIGNALLED : LAUNCHER_EXITED};
                what.code = WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status);
                running[i].id = 0;
                report(&what);
            }
        }
        info.si_pid = 0;
    }
}

/* The signals that are meant for the daemon reach the launcher, too: its end is that of the socket. */
static int block_signals(void)
{
    sigset_t all, child;
    sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, NULL);
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    return signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void leave_everything(int socket, const struct rlimit *files)
{
    const struct rlimit none = {0, 0};
    struct rlimit busy;
    (void)setsid();
    (void)prctl(PR_SET_NAME, "vipd-launcher");
    (void)dup2(socket, SOCKET);
    (void)fcntl(SOCKET, F_SETFD, FD_CLOEXEC);
    (void)close_range(SOCKET + 1, ~0u, 0);
    int null = open("/dev/null", O_RDWR); /* one of the three, if that was closed */
    for (int i = 0; i < SOCKET && null >= 0; i++) {
        (void)dup2(null, i);
    }
    if (null > SOCKET) {
        close(null);
    }
    priority_leave();
    (void)setrlimit(RLIMIT_NOFILE, files);
    (void)setrlimit(RLIMIT_RTPRIO, &none);
    if (getrlimit(RLIMIT_RTTIME, &busy) == 0) {
        busy.rlim_cur = busy.rlim_max;
        (void)setrlimit(RLIMIT_RTTIME, &busy);
    }
}

void launcher_serve(int socket, const struct rlimit *files)
{
    leave_everything(socket, files);
    if (privilege_leave() < 0) {
        _exit(1);
    }
    struct pollfd ready[] = {{.fd = SOCKET, .events = POLLIN}, {.fd = block_signals(), .events = POLLIN}};
    for (bool goes_on = true; goes_on;) {
        struct signalfd_siginfo signal;
        (void)poll(ready, 2, -1);
        while (read(ready[1].fd, &signal, sizeof signal) > 0) {
        }
        reap();
        if (ready[0].revents != 0) {
            goes_on = serve_one();
        }
    }
    for (int i = 0; i < LAUNCHER_CHILDREN_MAX; i++) {
        if (running[i].id != 0) {
            kill_all(running[i].pid);
        }
    }
    _exit(0);
}
