/* Commands write to `cli->out`, which is the answer's memory here, and complain to `stderr`, a variable in glibc. That is discarded, because the answer
 * contains the error. So no other code in this process may use it while the thread runs. */

#include <pthread.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "web/command_thread.h"
#include "web/health.h"
#include "web/vips.h"

struct command_thread
{
    pthread_mutex_t lock;
    pthread_cond_t wanted;
    int fd;
    bool at_work, answered;
    struct route route;
    struct asked asked;
    struct cli cli; /* the thread's */
};

uint64_t command_now_us(void)
{
    struct timespec now = { .tv_sec = 0 };

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static const struct command *command_of(const char *words)
{
    FOR_FIRST(command, commands, commands_n) {
        if (streq(command->words, words) && !command->changes) {
            return command;
        }
    }
    return NULL;
}

/* As the reader of arguments would have filled it in; no text of a request is ever read as an option. */
static int run(struct cli *cli, const struct route *route)
{
    const char *args[ROUTE_ARGS_MAX + 1] = { NULL };
    bool health = streq(route->command, HEALTH_COMMAND);

    cli->command = health ? NULL : command_of(route->command);
    cli->args = args;
    cli->n_args = route->n_args;
    cli->n_given = 0;
    cli->format = streq(route->command, "metrics") && streq(route->options, ROUTE_TEXT) ? FORMAT_TABLE : FORMAT_JSON;
    cli->options = (struct vipd_options){ .timeout_ms = COMMAND_TIMEOUT_MS, .dry_run = true }; /* whoever runs the page, its visitors change nothing, and see no more than readers */
    cli->local = cli->quiet = false;
    cli->depth = 0;
    cli->levels[0] = (struct level){ 0 };
    for (int i = 0; i < route->n_args; i++) {
        args[i] = route->args[i];
    }
    for (int i = 0; i < route->n_options && cli->command != NULL; i++) {
        const struct option_spec *option = arguments_spec(cli->command, route->given[i].name, strlen(route->given[i].name), 0);
        if (option != NULL) {
            cli->given[cli->n_given++] = (struct given){ option, route->given[i].value };
        }
    }
    int (*work)(struct cli *) = health ? health_run : cli->command == NULL ? NULL : cli->command->run == run_vip_list ? vips_run : cli->command->run;
    int r = work == NULL ? VIPD_NOT_FOUND : work(cli);
    cli->args = NULL;
    return r;
}

static struct asked ask(struct command_thread *thread, const struct route *route)
{
    struct asked asked = { .begun_us = command_now_us() };
    FILE *to = open_memstream(&asked.text, &asked.len);

    if (to == NULL) {
        return (struct asked){ .code = VIPD_FAILED, .begun_us = asked.begun_us, .ended_us = asked.begun_us };
    }
    thread->cli.out = to;
    asked.code = run(&thread->cli, route);
    if (fclose(to) != 0) {
        free(asked.text);
        asked.text = NULL;
        asked.len = 0;
        asked.code = VIPD_FAILED;
    }
    static const char refusal[] = "{\"error\": ";
    asked.refused = asked.len == 0 || strncmp(asked.text, refusal, sizeof refusal - 1) == 0;
    if (asked.refused) { /* the next one begins with a new connection */
        vipd_client_close(thread->cli.client);
        thread->cli.client = NULL;
    }
    asked.ended_us = command_now_us();
    return asked;
}

static void *go(void *context)
{
    struct command_thread *thread = context;

    pthread_mutex_lock(&thread->lock);
    for (;;) {
        while (!thread->at_work || thread->answered) {
            pthread_cond_wait(&thread->wanted, &thread->lock);
        }
        struct route route = thread->route;
        pthread_mutex_unlock(&thread->lock);
        struct asked asked = ask(thread, &route);
        pthread_mutex_lock(&thread->lock);
        thread->asked = asked;
        thread->answered = true;
        (void)!write(thread->fd, &(uint64_t){ 1 }, sizeof(uint64_t));
    }
    return NULL;
}

int command_thread_open(const char *socket, struct command_thread **ret)
{
    struct command_thread *thread = calloc(1, sizeof *thread);
    FILE *nowhere = fopen("/dev/null", "we");
    pthread_t id = 0;

    if (thread == NULL || nowhere == NULL) {
        free(thread);
        if (nowhere != NULL) {
            fclose(nowhere);
        }
        return -ENOMEM;
    }
    thread->cli.socket = socket;
    thread->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    pthread_mutex_init(&thread->lock, NULL);
    pthread_cond_init(&thread->wanted, NULL);
    stderr = nowhere;
    int r = thread->fd < 0 ? EMFILE : pthread_create(&id, NULL, go, thread);
    if (r == 0) {
        pthread_detach(id);
        *ret = thread;
    }
    return -r;
}

int command_thread_fd(const struct command_thread *thread)
{
    return thread->fd;
}

void command_thread_ask(struct command_thread *thread, const struct route *route)
{
    pthread_mutex_lock(&thread->lock);
    thread->route = *route;
    thread->at_work = true;
    pthread_cond_signal(&thread->wanted);
    pthread_mutex_unlock(&thread->lock);
}

bool command_thread_take(struct command_thread *thread, struct asked *ret)
{
    uint64_t n;

    (void)!read(thread->fd, &n, sizeof n);
    pthread_mutex_lock(&thread->lock);
    bool answered = thread->answered;
    if (answered) {
        *ret = thread->asked;
        thread->at_work = thread->answered = false;
    }
    pthread_mutex_unlock(&thread->lock);
    return answered;
}
