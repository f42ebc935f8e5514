/* Answers one HTTP request at a time, in a thread of libmicrohttpd. See metrics_server.h. */

#include "kubernetes/control/metrics_server.h"

#include <fcntl.h>
#include <microhttpd.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>

#include "base/socket_address.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

#define LISTEN_BACKLOG 64
#define METRICS_CLIENTS_MAX 128u
#define CONNECTIONS_PER_ADDRESS_MAX 16u
#define RETRY_MS 1000
#define COMMAND_TIMEOUT_MS 10000
#define IDLE_TIMEOUT_S 15u /* A connection also counts as idle while the command runs. */
#define CACHE_MS 1000      /* However many clients ask, the daemon is asked once in this time. */

struct server
{
    struct endpoint endpoint;
    struct leadership *leadership;
    char *daemon_metrics; /* NULL if the command has failed */
    uint64_t next_command_ms;
};

static bool await_input(int fd, uint64_t deadline_ms)
{
    struct pollfd wanted = {.fd = fd, .events = POLLIN};
    uint64_t now_ms = clock_boot_ms();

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

    while (n_read > 0 && await_input(fd, deadline_ms)) {
        char bytes[BUFSIZ];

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
    char *text = read_to_end(reader, clock_boot_ms() + COMMAND_TIMEOUT_MS);
    (void)kill(pid, SIGKILL); /* It has normally ended. */
    (void)waitpid(pid, NULL, 0);
    return text;
}

/* Returns all metrics, or NULL. The caller frees them. */
static char *collect_metrics(struct server *server)
{
    if (clock_boot_ms() >= server->next_command_ms) {
        free(server->daemon_metrics);
        server->daemon_metrics = run_command();
        server->next_command_ms = clock_boot_ms() + CACHE_MS;
    }
    if (server->daemon_metrics == NULL) {
        return NULL;
    }
    AUTO_FREE char *own = leadership_copy_metrics(server->leadership);
    return must_format("%s%s", server->daemon_metrics, own);
}

/* ---------------------------------------------------------------- HTTP */

static enum MHD_Result send_response(struct MHD_Connection *connection, unsigned status, const char *body)
{
    struct MHD_Response *response =
        must_exist(MHD_create_response_from_buffer(strlen(body), (void *)body, MHD_RESPMEM_MUST_COPY));

    enum MHD_Result result = MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
                                                     "text/plain; version=0.0.4; charset=utf-8");
    if (result == MHD_YES) {
        result = MHD_queue_response(connection, status, response);
    }
    MHD_destroy_response(response);
    return result;
}

/* libmicrohttpd calls this when a request's header is complete. It closes the connection after such an early
 * response. */
static enum MHD_Result answer_request(void *server, struct MHD_Connection *connection, const char *path,
                                      const char *method, const char *version, const char *body,
                                      size_t *body_size, // NOLINT(readability-non-const-parameter)
                                      void **request_data)
{
    if (!streq(method, MHD_HTTP_METHOD_GET) || !streq(path, "/metrics")) {
        return send_response(connection, MHD_HTTP_NOT_FOUND, "This server has only GET /metrics.\n");
    }
    AUTO_FREE char *metrics = collect_metrics(server);
    if (metrics == NULL) {
        return send_response(connection, MHD_HTTP_SERVICE_UNAVAILABLE, "vipctl metrics has failed.\n");
    }
    return send_response(connection, MHD_HTTP_OK, metrics);
}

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

/* Waits until the port is free, and then leaves it to libmicrohttpd. */
static void *start_serving(void *ud)
{
    struct server *server = ud;
    int fd = open_port(&server->endpoint);

    while (fd < 0) {
        clock_sleep_ms(RETRY_MS);
        fd = open_port(&server->endpoint);
    }
    /* clang-format off */
    struct MHD_Daemon *http = MHD_start_daemon(MHD_USE_AUTO_INTERNAL_THREAD, 0, NULL, NULL, answer_request, server,
                                               MHD_OPTION_LISTEN_SOCKET, fd,
                                               MHD_OPTION_CONNECTION_LIMIT, METRICS_CLIENTS_MAX,
                                               MHD_OPTION_PER_IP_CONNECTION_LIMIT, CONNECTIONS_PER_ADDRESS_MAX,
                                               MHD_OPTION_CONNECTION_TIMEOUT, IDLE_TIMEOUT_S,
                                               MHD_OPTION_END);
    /* clang-format on */
    if (http == NULL) {
        say("cannot start the HTTP server for the metrics");
        _exit(EXIT_FAILURE); /* The supervisor starts a new controller. */
    }
    return NULL;
}

bool metrics_server_start(const struct endpoint *endpoint, struct leadership *leadership)
{
    static struct server server;
    pthread_t thread;

    server = (struct server){.endpoint = *endpoint, .leadership = leadership};
    int err = pthread_create(&thread, NULL, start_serving, &server);
    if (err != 0) {
        say("cannot start a thread for the metrics: %s", strerror(err));
        return false;
    }
    pthread_detach(thread);
    return true;
}
