/*
 * Implements the thread that runs vipctl commands for the web server.
 *
 * A command writes its output to cli->out, which is a memory stream here. It also prints errors to `stderr`.
 * Those messages are redundant, because the JSON output contains the error too. This module therefore points
 * glibc's variable `stderr` to /dev/null, and no other code in this process can use `stderr` once the thread
 * has started.
 */

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "web/command_thread.h"
#include "base/clock.h"
#include "web/health.h"
#include "web/vips.h"

#define JSON_ERROR_PREFIX "{\"error\": "
#define JSON_LOCAL_MARK "\"local\": true"

struct command_thread
{
    int result_fd;  /* eventfd that is signalled when a result is ready */
    struct cli cli; /* state of the vipctl commands, used only by the command thread */

    /* The lock protects all fields below it. */
    pthread_mutex_t lock;
    pthread_cond_t command_submitted;
    bool has_command; /* A command was submitted, and its result is not collected yet. */
    bool has_result;
    struct route route;
    struct command_result result;
};

uint64_t command_get_monotonic_time_us(void)
{
    return clock_ns(CLOCK_MONOTONIC) / 1000;
}

static const struct command *find_read_only_command(const char *name)
{
    FOR_FIRST(command, commands, commands_n) {
        if (streq(command->words, name) && !command->changes) {
            return command;
        }
    }
    return NULL;
}

/* Fills in *cli as the parser of the command line would. The parser itself is bypassed, so that no string
 * from an HTTP request can be interpreted as an option. `args` provides the storage for cli->args. */
static void prepare_cli_for_http_route(struct cli *cli, const struct route *route,
                                       const char *args[ROUTE_ARGS_MAX + 1])
{
    bool is_prometheus_format = streq(route->command, "metrics") && streq(route->options, ROUTE_PLAIN_TEXT);

    cli->command = find_read_only_command(route->command);
    cli->format = is_prometheus_format ? FORMAT_TABLE : FORMAT_JSON;
    /*
     * dry_run ensures that HTTP clients change nothing and see no more than a read-only user, even if root
     * runs this server.
     */
    cli->options = (struct vipd_options){.timeout_ms = COMMAND_TIMEOUT_MS, .dry_run = true};
    cli->local = false;
    cli->quiet = false;
    cli->depth = 0;
    cli->levels[0] = (struct level){0};

    for (int i = 0; i < route->n_args; i++) {
        args[i] = route->args[i];
    }
    cli->args = args;
    cli->n_args = route->n_args;

    cli->n_given = 0;
    if (cli->command == NULL) {
        return;
    }
    FOR_FIRST(given, route->given, route->n_options) {
        const struct option_spec *option = arguments_spec(cli->command, given->name, strlen(given->name), 0);
        if (option != NULL) {
            cli->given[cli->n_given++] = (struct given){option, given->value};
        }
    }
}

/* Runs the vipctl command of an HTTP route, with its output going to cli->out. Returns the exit code. */
static int run_route_command(struct cli *cli, const struct route *route)
{
    const char *args[ROUTE_ARGS_MAX + 1] = {NULL};
    int exit_code;

    prepare_cli_for_http_route(cli, route, args);
    if (streq(route->command, HEALTH_COMMAND)) {
        exit_code = health_print_summary(cli);
    } else if (cli->command == NULL) {
        exit_code = VIPD_NOT_FOUND;
    } else if (cli->command->run == run_vip_list) {
        exit_code = vips_print_list_in_pages(cli);
    } else {
        exit_code = cli->command->run(cli);
    }
    cli->args = NULL;
    return exit_code;
}

static struct command_result run_command_and_capture_output(struct cli *cli, const struct route *route)
{
    struct command_result result = {.started_us = command_get_monotonic_time_us()};
    FILE *out = open_memstream(&result.output, &result.output_len);

    if (out == NULL) {
        return (struct command_result){
            .exit_code = VIPD_FAILED, .started_us = result.started_us, .finished_us = result.started_us};
    }
    cli->out = out;
    result.exit_code = run_route_command(cli, route);
    if (fclose(out) != 0) {
        free(result.output);
        result.output = NULL;
        result.output_len = 0;
        result.exit_code = VIPD_FAILED;
    }
    result.is_error =
        result.output_len == 0 || strncmp(result.output, JSON_ERROR_PREFIX, strlen(JSON_ERROR_PREFIX)) == 0;
    result.is_local = !result.is_error && (cli->local || strstr(result.output, JSON_LOCAL_MARK) != NULL);
    if (result.is_error) {
        /* The connection to the daemon may be broken, so the next command opens a new one. */
        vipd_client_close(cli->client);
        cli->client = NULL;
    }
    result.finished_us = command_get_monotonic_time_us();
    return result;
}

static void *run_command_thread_loop(void *context)
{
    struct command_thread *thread = context;
    const uint64_t increment = 1;

    pthread_mutex_lock(&thread->lock);
    for (;;) {
        while (!thread->has_command || thread->has_result) {
            pthread_cond_wait(&thread->command_submitted, &thread->lock);
        }
        struct route route = thread->route;
        pthread_mutex_unlock(&thread->lock);

        struct command_result result = run_command_and_capture_output(&thread->cli, &route);

        pthread_mutex_lock(&thread->lock);
        thread->result = result;
        thread->has_result = true;
        /* This write cannot fail, because the eventfd's counter is reset for each result and so never
         * overflows. */
        (void)!write(thread->result_fd, &increment, sizeof increment);
    }
    return NULL;
}

int command_thread_open(const char *socket, struct command_thread **ret)
{
    struct command_thread *thread = calloc(1, sizeof *thread);
    pthread_t id;

    if (thread == NULL) {
        return -ENOMEM;
    }
    FILE *dev_null = fopen("/dev/null", "we");
    if (dev_null == NULL) {
        free(thread);
        return -ENOMEM;
    }
    stderr = dev_null;

    thread->cli.socket = socket;
    thread->result_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (thread->result_fd < 0) {
        free(thread);
        return -EMFILE;
    }
    pthread_mutex_init(&thread->lock, NULL);
    pthread_cond_init(&thread->command_submitted, NULL);
    int err = pthread_create(&id, NULL, run_command_thread_loop, thread);
    if (err != 0) {
        close(thread->result_fd);
        free(thread);
        return -err;
    }
    pthread_detach(id);
    *ret = thread;
    return 0;
}

int command_thread_get_fd(const struct command_thread *thread)
{
    return thread->result_fd;
}

void command_thread_submit_command(struct command_thread *thread, const struct route *route)
{
    pthread_mutex_lock(&thread->lock);
    thread->route = *route;
    thread->has_command = true;
    pthread_cond_signal(&thread->command_submitted);
    pthread_mutex_unlock(&thread->lock);
}

bool command_thread_collect_result(struct command_thread *thread, struct command_result *ret)
{
    uint64_t counter;

    /* This read only resets the eventfd. It fails with EAGAIN if no result is ready. */
    (void)!read(thread->result_fd, &counter, sizeof counter);
    pthread_mutex_lock(&thread->lock);
    bool has_result = thread->has_result;
    if (has_result) {
        *ret = thread->result;
        thread->has_command = false;
        thread->has_result = false;
    }
    pthread_mutex_unlock(&thread->lock);
    return has_result;
}
