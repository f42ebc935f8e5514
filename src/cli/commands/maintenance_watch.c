/* Watching a rolling maintenance from here, with a runner of its own unless another one has a command at work.
 *
 * Two processes: the runner (runner.c), in a session of its own and without the terminal, runs the commands; this one shows how it goes
 * on, and may end at any time: by Ctrl-C, which asks the cluster for a pause (or has the runner ask, where nobody answers), by a
 * death of whatever kind, which asks for nothing. */

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/commands/maintenance.h"

#define LOOK_MS 250

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    interrupted = 1;
}

/* The runner, in a session of its own and without the terminal; its process id, or -errno. */
static pid_t start_runner(struct runner *runner, int *ret_output)
{
    pid_t pid = fork_with_pipe(ret_output);

    if (pid == 0) {
        int null = open("/dev/null", O_RDWR | O_CLOEXEC);
        signal(SIGTERM, SIG_DFL);
        signal(SIGINT, SIG_DFL);
        signal(SIGHUP, SIG_IGN);
        if (setsid() < 0) {
            _exit(1);
        }
        if (null < 0 || dup2(null, 0) < 0 || dup2(null, 1) < 0 || dup2(null, 2) < 0) {
            _exit(1);
        }
        runner->out = *ret_output;
        runner_go(runner);
        _exit(0);
    }
    return pid;
}

/* -------------------------------------------------------------------------------------------------------------- watching */

struct watch
{
    struct cli *cli;
    struct progress *progress;
    uint64_t run;    /* which maintenance */
    pid_t runner;    /* 0: it is another vipctl's */
    int output;      /* of its commands, or -1 */
    uint64_t due_ms; /* --timeout */
};

/* What goes on until it is over: the row, with the reply that it lives in. NULL: no answer now. */
static struct vipd_reply *fetch(struct watch *w)
{
    const struct vipd_options options = { .timeout_ms = 3000 };
    struct vipd_reply *reply = NULL;

    if (w->cli->client == NULL && vipd_client_open(w->cli->socket, &w->cli->client) < 0) {
        return NULL;
    }
    if (vipd_call(w->cli->client, "maintenance.show", NULL, &options, &reply) < 0) {
        vipd_client_close(w->cli->client);
        w->cli->client = NULL;
        return NULL;
    }
    if (vipd_reply_code(reply) != VIPD_DONE || vipd_reply_local(reply)) {
        vipd_reply_free(reply);
        return NULL;
    }
    return reply;
}

static void relay(struct watch *w)
{
    char bytes[4096];

    while (w->output >= 0) {
        ssize_t n = read(w->output, bytes, sizeof bytes);
        if (n > 0) {
            progress_output(w->progress, bytes, (size_t)n);
        } else if (n == 0) {
            close(w->output);
            w->output = -1;
        } else if (errno != EINTR) {
            return;
        }
    }
}

/* Its own runner is there still: a cluster that takes it for lost will hear of it. */
static bool reap_runner(struct watch *w)
{
    if (w->runner > 0 && waitpid(w->runner, NULL, WNOHANG) != 0) {
        w->runner = 0;
    }
    return w->runner > 0;
}

static bool is_over(struct watch *w, const struct vipd_value *row)
{
    const char *state = get_text(row, "state");

    if (get_uint(row, "run") != w->run || streq(state, "done") || streq(state, "stopped") ||
        streq(state, "aborted")) {
        return true;
    }
    return streq(state, "paused") && (get_bool(row, "held") || !reap_runner(w));
}

/* It would find out by itself, if the daemon is there still when it looks. None of its commands is at work in these states. */
static void end_runner(const struct watch *w, const struct vipd_value *row)
{
    const char *state = get_text(row, "state");

    if (w->runner > 0 && (streq(state, "done") || streq(state, "stopped"))) {
        kill(w->runner, SIGTERM);
    }
}

static int exit_of(const struct watch *w, const struct vipd_value *row)
{
    return get_uint(row, "run") == w->run && has_text(row, "state", "done")
               ? VIPD_DONE
               : VIPD_FAILED;
}

/* Has the runner request the pause, which it repeats until the cluster replies. */
static void pause_through_runner(struct watch *w)
{
    if (!reap_runner(w)) {
        return;
    }
    if (kill(w->runner, RUNNER_PAUSE) == 0) {
        fprintf(stderr, "        the maintenance will pause as soon as the cluster responds; a running command is not stopped\n");
    }
}

static int pause_it(struct watch *w)
{
    struct vipd_args *args = vipd_args_new();
    AUTO_REPLY struct vipd_reply *reply = NULL;

    args_int(args, "run", w->run);
    w->cli->options = (struct vipd_options){ 0 };
    int r = cli_call(w->cli, "maintenance.pause", args, &reply);
    if (r == 0) {
        const struct vipd_value *row = vipd_get(vipd_reply_result(reply), "maintenance");
        if (!is_json(w->cli)) {
            progress_show(w->progress, row);
            progress_verdict(w->cli, row);
        } else {
            print_map(w->cli, row, "runner");
        }
    } else if (r != VIPD_NOT_FOUND && r != VIPD_CONFLICT) {
        pause_through_runner(w);
    }
    return r != 0 ? r : VIPD_FAILED;
}

static void on_signals(void)
{
    struct sigaction action = { .sa_handler = on_signal };

    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

static int watch(struct watch *w)
{
    for (;;) {
        struct pollfd at = { .fd = w->output, .events = POLLIN };
        struct vipd_reply *reply = fetch(w);
        const struct vipd_value *row = reply != NULL ? vipd_reply_result(reply) : NULL;

        relay(w);
        progress_show(w->progress, row);
        if (row != NULL && is_over(w, row)) {
            int r = exit_of(w, row);
            end_runner(w, row);
            if (is_json(w->cli)) {
                print_map(w->cli, row, "runner");
            } else {
                progress_verdict(w->cli, row);
            }
            vipd_reply_free(reply);
            return r;
        }
        vipd_reply_free(reply);
        if (interrupted) {
            return pause_it(w);
        }
        if (now_ms() >= w->due_ms) {
            return complain(w->cli, ERROR_TIMEOUT, "follow it with vipctl maintenance status --watch, or pause it with vipctl maintenance pause",
                            "timed out; the maintenance continues");
        }
        (void)poll(&at, 1, LOOK_MS);
    }
}

int maintenance_go_on(struct cli *cli, const struct vipd_value *row, struct runner *runner)
{
    bool own = get_uint(row, "runner") == runner->id;
    struct watch w = { .cli = cli, .output = -1, .run = get_uint(row, "run") };

    runner->run = w.run;
    w.due_ms = cli->options.timeout_ms != 0 ? now_ms() + cli->options.timeout_ms : UINT64_MAX;
    on_signals();
    if (own) {
        w.runner = start_runner(runner, &w.output);
    }
    if (w.runner < 0) {
        return complain(cli, ERROR_FAILED, "try again with vipctl maintenance resume", "the commands cannot be run: %s",
                        strerror((int)-w.runner));
    }
    if (has_option(cli, "detach")) {
        if (is_json(cli)) {
            print_map(cli, row, "runner");
        } else {
            say(cli, "the maintenance continues in the background; follow it with vipctl maintenance status --watch\n");
        }
        return 0;
    }
    w.progress = progress_open(cli);
    int r = watch(&w);
    relay(&w);
    progress_close(w.progress);
    return r;
}
