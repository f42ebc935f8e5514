/* A few threads that each answer one HTTP request at a time. See metrics_server.h. */

#include "kubernetes/control/metrics_server.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>

#include "base/socket_address.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define THREADS_N 8
#define LISTEN_BACKLOG 64
#define RETRY_MS 1000
#define REQUEST_SIZE 8192
#define REQUEST_TIMEOUT_MS 2000
#define RESPONSE_TIMEOUT_MS 10000
#define COMMAND_TIMEOUT_MS 10000
#define CACHE_MS 1000 /* However many clients ask, the daemon is asked once in this time. */

struct server
{
    struct endpoint endpoint;
    struct leadership *leadership;

    pthread_mutex_t lock; /* It protects the following members. */
    int listen_fd;
    char *daemon_metrics; /* NULL if the command has failed */
    uint64_t next_command_ms;
};

static bool await_descriptor(int fd, short events, uint64_t deadline_ms)
{
    struct pollfd wanted = {.fd = fd, .events = events};
    uint64_t now_ms = clock_now_ms();

    return now_ms < deadline_ms && poll(&wanted, 1, (int)(deadline_ms - now_ms)) > 0;
}

/* ---------------------------------------------------------------- The metrics */

/* Returns all that arrives before the end of the file, or NULL. The caller frees it. */
static char *read_to_end(int fd, uint64_t deadline_ms)
{
    char *text = NULL;
    size_t len = 0;
    FILE *out = must_exist(open_memstream(&text, &len));
    ssize_t n_read = 1;

    while (n_read > 0 && await_descriptor(fd, POLLIN, deadline_ms)) {
        char bytes[REQUEST_SIZE];

        n_read = read(fd, bytes, sizeof bytes);
        fwrite(bytes, 1, (size_t)MAX(n_read, 0), out);
    }
    if (fclose(out) != 0 || n_read != 0) {
        free(text);
        return NULL;
    }
    return text;
}

/* Returns the process id, or -1 after logging the error. */
static pid_t spawn_command(int output_fd)
{
    char *const argv[] = {(char[]){"vipctl"}, (char[]){"metrics"}, NULL};
    posix_spawn_file_actions_t actions;
    pid_t pid = -1;

    posix_spawn_file_actions_init(&actions);
    int err = posix_spawn_file_actions_adddup2(&actions, output_fd, STDOUT_FILENO);
    if (err == 0) {
        err = posix_spawnp(&pid, argv[0], &actions, NULL, argv, environ);
    }
    posix_spawn_file_actions_destroy(&actions);
    if (err != 0) {
        say("cannot run vipctl metrics: %s", strerror(err));
        return -1;
    }
    return pid;
}

/* Without a daemon, the command fails, but still prints `vipd_up 0`. So its exit status does not matter. */
static char *run_command(void)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0) {
        return NULL;
    }
    AUTO_CLOSE int reader = ends[0];
    pid_t pid = spawn_command(ends[1]);
    fd_close(&ends[1]);
    if (pid < 0) {
        return NULL;
    }
    char *text = read_to_end(reader, clock_now_ms() + COMMAND_TIMEOUT_MS);
    (void)kill(pid, SIGKILL); /* It has normally ended. */
    (void)waitpid(pid, NULL, 0);
    return text;
}

/* Returns all metrics, or NULL. The caller frees them. */
static char *collect_metrics(struct server *server)
{
    AUTO_FREE char *own = leadership_copy_metrics(server->leadership);
    char *all = NULL;

    pthread_mutex_lock(&server->lock);
    if (clock_now_ms() >= server->next_command_ms) {
        free(server->daemon_metrics);
        server->daemon_metrics = run_command();
        server->next_command_ms = clock_now_ms() + CACHE_MS;
    }
    if (server->daemon_metrics != NULL) {
        all = must_format("%s%s", server->daemon_metrics, own);
    }
    pthread_mutex_unlock(&server->lock);
    return all;
}

/* ---------------------------------------------------------------- HTTP */

/* Returns false if the request's header is too long or too slow. */
static bool receive_request(int fd, char ret[REQUEST_SIZE])
{
    uint64_t deadline_ms = clock_now_ms() + REQUEST_TIMEOUT_MS;
    size_t len = 0;

    while (len < REQUEST_SIZE - 1 && await_descriptor(fd, POLLIN, deadline_ms)) {
        ssize_t n_read = read(fd, ret + len, REQUEST_SIZE - 1 - len);

        if (n_read <= 0) {
            return false;
        }
        len += (size_t)n_read;
        ret[len] = '\0';
        if (strstr(ret, "\r\n\r\n") != NULL) {
            return true;
        }
    }
    return false;
}

static void send_response(int fd, const char *status, const char *body)
{
    AUTO_FREE char *response =
        must_format("HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
                    "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
                    status, strlen(body), body);
    uint64_t deadline_ms = clock_now_ms() + RESPONSE_TIMEOUT_MS;
    size_t len = strlen(response);

    for (size_t n_sent = 0; n_sent < len && await_descriptor(fd, POLLOUT, deadline_ms);) {
        ssize_t n_written = send(fd, response + n_sent, len - n_sent, MSG_NOSIGNAL);

        if (n_written < 0) {
            return;
        }
        n_sent += (size_t)n_written;
    }
}

static bool asks_for_metrics(const char *request)
{
    static const char START[] = "GET /metrics";
    size_t len = strlen(START);

    return strncmp(request, START, len) == 0 && (request[len] == ' ' || request[len] == '?');
}

static void answer_client(struct server *server, int fd)
{
    char request[REQUEST_SIZE];

    if (!receive_request(fd, request)) {
        return;
    }
    if (!asks_for_metrics(request)) {
        send_response(fd, "404 Not Found", "This server has only GET /metrics.\n");
        return;
    }
    AUTO_FREE char *metrics = collect_metrics(server);
    if (metrics == NULL) {
        send_response(fd, "503 Service Unavailable", "vipctl metrics has failed.\n");
        return;
    }
    send_response(fd, "200 OK", metrics);
}

/* ---------------------------------------------------------------- The threads */

/* The old and the new pod of an update share the port. Returns the socket, or -1 after logging the error. */
static int open_port(const struct endpoint *endpoint)
{
    struct sockaddr_storage address;
    socklen_t len = sockaddr_from_endpoint(endpoint, &address);
    AUTO_CLOSE int fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const int on = 1;

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) != 0 ||
        bind(fd, (const struct sockaddr *)&address, len) != 0 || listen(fd, LISTEN_BACKLOG) != 0) {
        say("cannot serve the metrics on %s: %s", ENDPOINT_TEXT(endpoint), strerror(errno));
        return -1;
    }
    return fd_take_ownership(&fd);
}

static int await_port(struct server *server)
{
    pthread_mutex_lock(&server->lock);
    while (server->listen_fd < 0) {
        server->listen_fd = open_port(&server->endpoint);
        if (server->listen_fd < 0) {
            clock_sleep_ms(RETRY_MS);
        }
    }
    int fd = server->listen_fd;
    pthread_mutex_unlock(&server->lock);
    return fd;
}

static _Noreturn void *serve_clients(void *ud)
{
    struct server *server = ud;
    int listen_fd = await_port(server);

    for (;;) {
        AUTO_CLOSE int fd = accept4(listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

        if (fd >= 0) {
            answer_client(server, fd);
        } else {
            clock_sleep_ms(RETRY_MS);
        }
    }
}

bool metrics_server_start(const struct endpoint *endpoint, struct leadership *leadership)
{
    static struct server server = {.lock = PTHREAD_MUTEX_INITIALIZER, .listen_fd = -1};

    server.endpoint = *endpoint;
    server.leadership = leadership;
    for (int i = 0; i < THREADS_N; i++) {
        pthread_t thread;
        int err = pthread_create(&thread, NULL, serve_clients, &server);

        if (err != 0) {
            say("cannot start a thread for the metrics: %s", strerror(err));
            return false;
        }
    }
    return true;
}
