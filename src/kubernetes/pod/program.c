/* Forks and executes. See program.h. */

#include "kubernetes/pod/program.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "base/backoff.h"
#include "base/buffer.h"
#include "base/heap.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/say.h"

#define FIRST_PASSED_FD 3
#define RUN_TIMEOUT_MS 20000
#define HEALTHY_RUN_MS 10000

/* These are the daemon's own priorities. */
#define NICE_VALUE (-15)
#define REALTIME_PRIORITY 1

static const struct backoff RESTARTS = {.first_ms = 100, .max_delay_ms = 5000};

/* The daemon reports it if the host refuses these priorities. */
void program_raise_priority(void)
{
    (void)setpriority(PRIO_PROCESS, 0, NICE_VALUE);
    (void)sched_setscheduler(0, SCHED_RR, &(struct sched_param){.sched_priority = REALTIME_PRIORITY});
}

static bool pass_descriptors(const struct descriptors *store)
{
    int moved[DESCRIPTORS_MAX];
    char names[FD_MESSAGE_TEXT_SIZE];

    /* A descriptor may have the number that another one is to get. */
    for (size_t i = 0; i < store->n; i++) {
        moved[i] = fcntl(store->fds[i], F_DUPFD_CLOEXEC, FIRST_PASSED_FD + DESCRIPTORS_MAX);
    }
    for (size_t i = 0; i < store->n; i++) {
        if (moved[i] < 0 || dup2(moved[i], FIRST_PASSED_FD + (int)i) < 0) {
            return false;
        }
    }
    return store->n == 0 || (setenv("LISTEN_PID", FORMAT_TEMP("%d", getpid()), 1) == 0 &&
                             setenv("LISTEN_FDS", FORMAT_TEMP("%zu", store->n), 1) == 0 &&
                             setenv("LISTEN_FDNAMES", descriptors_join_names(store, names), 1) == 0);
}

static bool act_as_service_manager(const struct service_manager *manager)
{
    return pass_descriptors(manager->descriptors) && setenv("VIPD_KEY_MANAGER", "the Helm chart", 1) == 0 &&
           setenv("NOTIFY_SOCKET", manager->notify_socket, 1) == 0 &&
           setenv("WATCHDOG_PID", FORMAT_TEMP("%d", getpid()), 1) == 0 &&
           setenv("WATCHDOG_USEC", FORMAT_TEMP("%" PRIu64, manager->watchdog_ms * 1000), 1) == 0;
}

[[noreturn]] static void execute_in_child(const char *const argv[], const struct service_manager *manager)
{
    sigset_t none;

    /* These calls cannot fail in a new process. */
    sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)setsid();
    if (manager == NULL) {
        (void)sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){0});
        (void)setpriority(PRIO_PROCESS, 0, 0);
    }
    if (manager == NULL || act_as_service_manager(manager)) {
        execvp(argv[0], (char *const *)argv);
    }
    say("cannot execute %s: %s", argv[0], strerror(errno));
    _exit(EXIT_NOT_EXECUTED);
}

bool program_is_due(const struct program *program)
{
    return program->pid == 0 && clock_boot_ms() >= program->next_start_ms;
}

void program_start(struct program *program, const char *const argv[], const struct service_manager *manager)
{
    pid_t pid = fork();

    if (pid == 0) {
        execute_in_child(argv, manager);
    }
    program->started_ms = clock_boot_ms();
    if (pid < 0) {
        say("cannot start %s: %s", argv[0], strerror(errno));
        program_record_exit(program);
        return;
    }
    program->pid = pid;
}

void program_signal(const struct program *program, int signal)
{
    if (program->pid != 0) {
        (void)kill(program->pid, signal); /* The process exists until the supervisor reaps it. */
    }
}

void program_record_exit(struct program *program)
{
    uint64_t now_ms = clock_boot_ms();

    if (program->pid != 0) {
        (void)kill(-program->pid, SIGKILL); /* Normally its process group is empty. */
    }
    program->pid = 0;
    program->n_failures = now_ms > program->started_ms + HEALTHY_RUN_MS ? 1 : program->n_failures + 1;
    program->next_start_ms = now_ms + backoff_delay_ms(RESTARTS, program->n_failures);
}

const char *program_describe_end(int wait_status, char ret[PROGRAM_END_SIZE])
{
    if (WIFSIGNALED(wait_status)) {
        return text_format(ret, PROGRAM_END_SIZE, "signal %d", WTERMSIG(wait_status));
    }
    return text_format(ret, PROGRAM_END_SIZE, "exit status %d", WEXITSTATUS(wait_status));
}

/* Returns false if the output does not end in time. */
static bool read_output(int fd, struct buffer *output)
{
    uint64_t deadline_ms = clock_boot_ms() + RUN_TIMEOUT_MS;

    for (uint64_t now_ms = clock_boot_ms(); now_ms < deadline_ms; now_ms = clock_boot_ms()) {
        struct pollfd readable = {.fd = fd, .events = POLLIN};
        char bytes[256];

        if (poll(&readable, 1, (int)(deadline_ms - now_ms)) <= 0) {
            continue;
        }
        ssize_t len = read(fd, bytes, sizeof bytes);
        if (len <= 0) {
            return true;
        }
        buffer_append_bytes(output, bytes, (size_t)len);
    }
    return false;
}

bool program_run(const char *const argv[], char *ret_output, size_t size)
{
    struct buffer output = buffer_from_array(ret_output, size);
    int ends[2];
    int wait_status = -1;

    if (pipe2(ends, O_CLOEXEC) < 0) {
        buffer_append(&output, strerror(errno));
        return false;
    }
    AUTO_CLOSE int reader = ends[0];
    pid_t pid = fork();
    if (pid == 0) {
        if (dup2(ends[1], STDOUT_FILENO) < 0 || dup2(ends[1], STDERR_FILENO) < 0) {
            _exit(EXIT_NOT_EXECUTED);
        }
        execute_in_child(argv, NULL);
    }
    if (pid < 0) {
        buffer_append(&output, strerror(errno));
    }
    fd_close(&ends[1]);
    if (pid > 0 && !read_output(reader, &output)) {
        (void)kill(pid, SIGKILL); /* waitpid() reports it. */
    }
    return pid > 0 && waitpid(pid, &wait_status, 0) == pid && wait_status == 0;
}
