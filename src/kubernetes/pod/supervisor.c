/* The supervisor's loop: signals, child processes and the role file. See supervisor.h. */

#include "kubernetes/pod/supervisor.h"

#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "kubernetes/pod/keeper.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/say.h"

#define TICK_MS 100
#define PAUSE_MIN_MS 1000
#define CONTROLLER_STOP_MS 3000

struct supervisor
{
    struct environment environment;
    struct keeper keeper; /* It is not used with the host's own daemon. */
    struct program controller;
    int signal_fd;
    bool is_stopping;
    uint64_t controller_deadline_ms;
    int exit_status;
};

static bool runs_daemon(const struct supervisor *supervisor)
{
    return !supervisor->environment.uses_host_daemon;
}

static int open_signals(void)
{
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGHUP);
    if (sigprocmask(SIG_BLOCK, &signals, NULL) < 0) {
        return -1;
    }
    return signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void begin_stop(struct supervisor *supervisor)
{
    if (supervisor->is_stopping) {
        return;
    }
    supervisor->is_stopping = true;
    supervisor->controller_deadline_ms = clock_boot_ms() + CONTROLLER_STOP_MS;
    program_signal(&supervisor->controller, SIGTERM);
    keeper_shut_down(&supervisor->keeper);
}

static void receive_signals(struct supervisor *supervisor)
{
    struct signalfd_siginfo signal;

    while (read(supervisor->signal_fd, &signal, sizeof signal) == (ssize_t)sizeof signal) {
        if (signal.ssi_signo == SIGTERM || signal.ssi_signo == SIGINT) {
            begin_stop(supervisor);
        } else if (signal.ssi_signo == SIGHUP) {
            program_signal(&supervisor->keeper.service.program, SIGHUP);
        }
    }
}

static void reap_children(struct supervisor *supervisor)
{
    char end[PROGRAM_END_SIZE];
    int wait_status = 0;

    for (pid_t pid = waitpid(-1, &wait_status, WNOHANG); pid > 0; pid = waitpid(-1, &wait_status, WNOHANG)) {
        if (pid != supervisor->controller.pid) {
            keeper_record_exit(&supervisor->keeper, pid, wait_status);
            continue;
        }
        if (!supervisor->is_stopping) {
            say("the controller has ended with %s", program_describe_end(wait_status, end));
        }
        program_record_exit(&supervisor->controller);
    }
}

/* systemd deletes /run/vipd whenever the host's own daemon stops. */
static void stop_if_mount_is_stale(struct supervisor *supervisor)
{
    if (supervisor->is_stopping || supervisor->keeper.service.program.pid != 0) {
        return;
    }
    if (files_is_mount_stale(SOCKET_DIRECTORY) || files_is_mount_stale(HOST_DIRECTORY)) {
        say("a directory has been deleted on the host, so the container must be restarted");
        supervisor->exit_status = EXIT_FAILURE;
        begin_stop(supervisor);
    }
}

/* Returns the time for which the supervisor was kept from running, as in a paused virtual machine. */
static uint64_t await_event(const struct supervisor *supervisor)
{
    const struct keeper *keeper = &supervisor->keeper;
    struct pollfd fds[] = {
        {.fd = supervisor->signal_fd, .events = POLLIN},
        {.fd = keeper->service.notify_fd, .events = POLLIN},
        {.fd = keeper->handover.listen_fd, .events = POLLIN},
        {.fd = keeper->handover.peer_fd, .events = POLLIN},
    };
    uint64_t begun_ms = clock_boot_ms();

    (void)poll(fds, runs_daemon(supervisor) ? countof(fds) : 1, TICK_MS); /* Every source is read anyway. */
    uint64_t waited_ms = clock_boot_ms() - begun_ms;
    return waited_ms > PAUSE_MIN_MS ? waited_ms : 0;
}

static bool has_stopped(const struct supervisor *supervisor)
{
    bool awaits_controller =
        supervisor->controller.pid != 0 && clock_boot_ms() < supervisor->controller_deadline_ms;

    return keeper_has_stopped(&supervisor->keeper) && !awaits_controller;
}

static void advance(struct supervisor *supervisor, uint64_t paused_ms)
{
    const char *const controller_argv[] = {program_invocation_name, "control", NULL};

    receive_signals(supervisor);
    reap_children(supervisor);
    stop_if_mount_is_stale(supervisor);
    if (runs_daemon(supervisor)) {
        keeper_advance(&supervisor->keeper, paused_ms);
        files_write_flag(TRIAL_FILE, supervisor->keeper.state == KEEPER_ON_TRIAL);
    }
    files_write_role(runs_daemon(supervisor) ? keeper_get_role(&supervisor->keeper) : ROLE_CONTROLLER);
    if (!supervisor->is_stopping && program_is_due(&supervisor->controller)) {
        program_start(&supervisor->controller, controller_argv, NULL);
    }
}

int supervisor_run(void)
{
    static struct supervisor supervisor;

    umask(0077);
    if (!environment_read(&supervisor.environment)) {
        return EXIT_FAILURE;
    }
    supervisor.signal_fd = open_signals();
    if (supervisor.signal_fd < 0) {
        say("cannot receive signals: %s", strerror(errno));
        return EXIT_FAILURE;
    }
    files_remove(IDLE_FILE);
    if (runs_daemon(&supervisor) && !keeper_open(&supervisor.keeper, &supervisor.environment)) {
        return EXIT_FAILURE;
    }
    if (runs_daemon(&supervisor)) {
        program_raise_priority();
    }
    advance(&supervisor, 0);
    while (!has_stopped(&supervisor)) {
        advance(&supervisor, await_event(&supervisor));
    }
    keeper_close(&supervisor.keeper);
    return supervisor.exit_status;
}
