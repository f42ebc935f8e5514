/* One thread serves all connections. A request that needs the daemon is suspended until the command thread has an answer, so neither a slow
 * client nor a slow daemon delays other clients. */

#include <poll.h>

#define MHD_NO_DEPRECATION 1

#include "base/buffer.h"
#include "base/socket_address.h"
#include "vipd/client.h"
#include "web/answers.h"
#include "web/fingerprint.h"
#include "web/health.h"
#include "web/page.h"
#include "web/server.h"
#include "web/stream.h"

#define REFRESH_US 1000000u /* from one status to the next, while a page is open */
#define SECOND_US 1000000u

/* A connection, in one of two states: its next request arrives, or is answered. */
struct client
{
    int fd;
    uint64_t since_us;
    bool answering, follows; /* the events */
    struct client *next;
};

struct server
{
    const struct served *served;
    struct MHD_Daemon *daemon;
    struct answers *answers;
    struct streams *streams;
    struct client *clients;
    struct route status;
    uint64_t refreshed_us, swept_us;
    uint64_t changed_us; /* when the asking began that first saw the cluster as it is now */
    char fingerprint[FINGERPRINT_SIZE];
};

/* --------------------------------------------------------------------------------------------------------- answers */

static void header(struct MHD_Response *response, const char *name, const char *value)
{
    (void)MHD_add_response_header(response, name, value);
}

/* {"error": ..., "hint": ..., "code": N}, as vipctl has it. */
static enum MHD_Result refuse(struct MHD_Connection *connection, unsigned status, int code, const char *error, const char *hint,
                              const char *name, const char *value)
{
    char text[1024];
    int n = TEXT_PRINT(text, "{\"error\": \"%s\", \"hint\": \"%s\", \"code\": %d}\n", error, hint, code);
    struct MHD_Response *response = MHD_create_response_from_buffer((size_t)n, text, MHD_RESPMEM_MUST_COPY);

    if (response == NULL) {
        return MHD_NO;
    }
    header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
    header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    header(response, "X-Content-Type-Options", "nosniff");
    if (name != NULL) {
        header(response, name, value);
    }
    enum MHD_Result r = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return r;
}

static enum MHD_Result send_page(struct MHD_Connection *connection)
{
    struct MHD_Response *response = MHD_create_response_from_buffer(page_html_len, (void *)(uintptr_t)page_html, MHD_RESPMEM_PERSISTENT);

    if (response == NULL) {
        return MHD_NO;
    }
    header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "text/html; charset=utf-8");
    header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-cache");
    header(response, "Content-Security-Policy", page_policy());
    header(response, "X-Content-Type-Options", "nosniff");
    header(response, "X-Frame-Options", "DENY");
    header(response, "Referrer-Policy", "no-referrer");
    header(response, MHD_HTTP_HEADER_ETAG, page_tag()); /* an open page sees by it that there is another one */
    enum MHD_Result r = MHD_queue_response(connection, MHD_HTTP_OK, response);
    MHD_destroy_response(response);
    return r;
}

static enum MHD_Result send_paths(struct MHD_Connection *connection)
{
    char bytes[4096];
    const char *path, *command, *options;
    struct buffer text = buffer_of(bytes, sizeof bytes);

    for (unsigned i = 0; (path = route_path(i, &command, &options)) != NULL; i++) {
        buffer_print(&text, "%s\n{\"path\": \"%s\", \"command\": \"%s\", \"options\": \"%s\"}", i == 0 ? "[" : ",", path, command, options);
    }
    buffer_put(&text, "\n]\n");
    struct MHD_Response *response = MHD_create_response_from_buffer(text.used, bytes, MHD_RESPMEM_MUST_COPY);
    if (response == NULL) {
        return MHD_NO;
    }
    header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
    enum MHD_Result r = MHD_queue_response(connection, MHD_HTTP_OK, response);
    MHD_destroy_response(response);
    return r;
}

static enum MHD_Result send_events(struct server *server, struct MHD_Connection *connection, struct client *client)
{
    bool first = streams_count(server->streams) == 0;
    struct MHD_Response *response = streams_join(server->streams, connection);

    if (response == NULL) {
        return refuse(connection, MHD_HTTP_SERVICE_UNAVAILABLE, VIPD_FAILED, "too many pages are open", "close some of them", "Retry-After", "10");
    }
    header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "text/event-stream");
    header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    header(response, "X-Accel-Buffering", "no"); /* nginx would keep the events */
    enum MHD_Result r = MHD_queue_response(connection, MHD_HTTP_OK, response);
    MHD_destroy_response(response);
    client->follows = r == MHD_YES;
    server->refreshed_us = first ? 0 : server->refreshed_us;
    return r;
}

/* --------------------------------------------------------------------------------------------------------- requests */

struct query
{
    struct route *route;
    char unknown[64];
};

static enum MHD_Result on_option(void *context, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct query *query = context;

    if (!route_option(query->route, name, value != NULL ? value : "") && query->unknown[0] == '\0') {
        size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");
        TEXT_PRINT(query->unknown, "%.*s", n == 0 ? 4 : (int)n, n == 0 ? "that" : name);
        return MHD_NO;
    }
    return MHD_YES;
}

/* A page says "max-age=N": it takes what others were told, if it is no older and the cluster was no other then. */
static uint64_t since_of(const struct server *server, struct MHD_Connection *connection, uint64_t now_us)
{
    const char *control = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CACHE_CONTROL);
    const char *age = control == NULL ? NULL : strstr(control, "max-age=");
    uint64_t age_us = age == NULL ? 0 : strtoul(age + strlen("max-age="), NULL, 10) * SECOND_US;
    uint64_t oldest_us = age_us < now_us ? now_us - age_us : 0;

    return age_us == 0 || server->changed_us == 0 ? now_us : MAX(oldest_us, server->changed_us);
}

static enum MHD_Result ask(struct server *server, struct request *request, const struct route *route)
{
    request->since_us = since_of(server, request->connection, command_now_us());
    if (!answers_want(server->answers, request, route)) {
        return refuse(request->connection, MHD_HTTP_SERVICE_UNAVAILABLE, VIPD_FAILED, "too many different things are asked for at a time", "ask again",
                      "Retry-After", "1");
    }
    return request->waits ? MHD_YES : answers_queue(request);
}

static enum MHD_Result answer(struct server *server, struct request *request, const char *path)
{
    struct route route = { .command = "metrics", .options = ROUTE_TEXT };
    struct query query = { .route = &route };

    if (streq(path, "/metrics")) {
        return ask(server, request, &route);
    }
    if (streq(path, "/healthz")) {
        route.command = HEALTH_COMMAND;
        return ask(server, request, &route);
    }
    if (streq(path, "/api") || streq(path, "/api/")) {
        return send_paths(request->connection);
    }
    if (!route_find(path, &route)) {
        return refuse(request->connection, MHD_HTTP_NOT_FOUND, VIPD_NOT_FOUND, "there is no such path", "/api lists what can be asked; / is the page", NULL,
                      NULL);
    }
    (void)MHD_get_connection_values(request->connection, MHD_GET_ARGUMENT_KIND, on_option, &query);
    if (query.unknown[0] != '\0') {
        char error[128];
        TEXT_PRINT(error, "%.60s is not asked for so, or too long", query.unknown);
        return refuse(request->connection, MHD_HTTP_BAD_REQUEST, VIPD_USAGE, error, PHRASE(route.options[0] == '\0' ? "this path takes no options%s" : "it takes: %s", route.options), NULL, NULL);
    }
    return ask(server, request, &route);
}

/* A number for the address from which the request comes; of IPv6 for its network, as one host has all addresses of that. */
static uint64_t client_of(struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    struct endpoint from;
    uint64_t network = 0;

    if (info != NULL && sockaddr_to(info->client_addr, &from)) {
        memcpy(&network, from.addr.bytes, from.addr.family == 4 ? 4 : sizeof network);
    }
    return network;
}

/* Whether the request may look; otherwise its answer is in *ret. */
static bool let_in(struct server *server, struct MHD_Connection *connection, enum MHD_Result *ret)
{
    const struct served *served = server->served;
    const char *host = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_HOST);
    bool by_name = settings_is_loopback(&served->settings->listen) && !served->settings->behind_proxy && served->certificate == NULL;

    if (by_name && !access_host(host)) {
        *ret = refuse(connection, MHD_HTTP_MISDIRECTED_REQUEST, VIPD_UNSAFE, "this page is at localhost, and was asked for by another name",
                      "use http://localhost and its port; vipctl web --behind-proxy when a proxy passes its own name on", NULL, NULL);
        return false;
    }
    if (served->users == NULL) {
        return true;
    }
    char *password = NULL, *name = MHD_basic_auth_get_username_password(connection, &password);
    enum access access = users_check(served->users, client_of(connection), MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION), name,
                                     password, command_now_us());
    MHD_free(name);
    MHD_free(password);
    if (access == ACCESS_LATER) {
        *ret = refuse(connection, MHD_HTTP_TOO_MANY_REQUESTS, VIPD_FAILED, "passwords were wrong just now", "try again in a second", "Retry-After", "1");
    } else if (access == ACCESS_REFUSED) {
        *ret = refuse(connection, MHD_HTTP_UNAUTHORIZED, VIPD_FAILED, "a name and a password are needed", "they are in the file of --passwords",
                      MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Basic realm=\"vipd\", charset=\"UTF-8\"");
    }
    return access == ACCESS_GRANTED;
}

static enum MHD_Result on_request(void *context, struct MHD_Connection *connection, const char *path, const char *method, const char *version,
                                  const char *data, size_t *data_size, void **of_request)
{
    struct server *server = context;
    struct request *request = *of_request;
    enum MHD_Result r = MHD_NO;

    if (request != NULL) {
        return request->answer != NULL ? answers_queue(request) : answer(server, request, path);
    }
    struct client *client = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    client->answering = true;
    client->since_us = command_now_us();
    if (!let_in(server, connection, &r)) {
        return r;
    }
    if (!streq(method, MHD_HTTP_METHOD_GET) && !streq(method, MHD_HTTP_METHOD_HEAD)) {
        return refuse(connection, MHD_HTTP_METHOD_NOT_ALLOWED, VIPD_USAGE, "this only shows, and changes nothing", "use GET, or vipctl for changes",
                      MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    }
    if (streq(path, "/")) {
        return send_page(connection);
    }
    if (streq(path, "/events")) {
        return send_events(server, connection, client);
    }
    request = calloc(1, sizeof *request);
    if (request == NULL) {
        return MHD_NO;
    }
    request->connection = connection;
    *of_request = request; /* called again when all of the request is there */
    return MHD_YES;
}

static void on_completed(void *context, struct MHD_Connection *connection, void **of_request, enum MHD_RequestTerminationCode code)
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct client *client = info == NULL ? NULL : info->socket_context;

    if (client != NULL) {
        client->answering = client->follows = false;
        client->since_us = command_now_us();
    }
    if (*of_request != NULL) {
        answers_leave(*of_request);
        free(*of_request);
        *of_request = NULL;
    }
}

/* ----------------------------------------------------------------------------------------------------- connections */

static void on_connection(void *context, struct MHD_Connection *connection, void **of_client, enum MHD_ConnectionNotificationCode code)
{
    struct server *server = context;

    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        struct client *client = calloc(1, sizeof *client);
        if (client == NULL) {
            abort();
        }
        *client = (struct client){ .fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
                                   .since_us = command_now_us(), .next = server->clients };
        *of_client = server->clients = client;
        return;
    }
    struct client *client = *of_client, **at = &server->clients;
    while (*at != client) {
        at = &(*at)->next;
    }
    *at = client->next;
    free(client);
    *of_client = NULL;
}

/* Who sends a request, or takes an answer, too slowly is cut off: the library's own timeout is for who does nothing at all. */
static void sweep(struct server *server, uint64_t now_us)
{
    for (struct client *client = server->clients; client != NULL; client = client->next) {
        uint64_t max_us = (client->answering ? RESPONSE_S_MAX : REQUEST_S_MAX) * (uint64_t)SECOND_US;
        if (!client->follows && client->since_us + max_us < now_us) {
            (void)shutdown(client->fd, SHUT_RDWR);
        }
    }
}

/* ------------------------------------------------------------------------------------------------------------ status */

/* Each page gets the status, and asks for the rest when the id is another one. */
static void on_status(void *context, const struct asked *asked)
{
    struct server *server = context;
    char fingerprint[FINGERPRINT_SIZE];
    size_t len = asked->text == NULL ? 0 : strcspn(asked->text, "\n");

    fingerprint_of(asked->text == NULL ? "" : asked->text, fingerprint);
    if (!streq(fingerprint, server->fingerprint)) {
        memcpy(server->fingerprint, fingerprint, sizeof fingerprint);
        server->changed_us = asked->begun_us;
    }
    if (streams_count(server->streams) > 0 && len > 0) {
        streams_send(server->streams, asked->refused ? "away" : "status", fingerprint, asked->text, len);
    }
}

static int refresh(struct server *server, uint64_t now_us)
{
    if (streams_count(server->streams) == 0) {
        server->changed_us = 0;
        return -1;
    }
    if (now_us >= server->refreshed_us + REFRESH_US) {
        server->refreshed_us = now_us;
        answers_watch(server->answers, &server->status);
    }
    return (int)((server->refreshed_us + REFRESH_US - now_us) / 1000) + 1;
}

/* -------------------------------------------------------------------------------------------------------------- loop */

static int sooner(int a, int b)
{
    return a < 0 ? b : b < 0 || a < b ? a : b;
}

static int go(struct server *server)
{
    const union MHD_DaemonInfo *info = MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD);
    struct pollfd fds[] = { { info->epoll_fd, POLLIN, 0 }, { answers_fd(server->answers), POLLIN, 0 } };

    for (;;) {
        MHD_UNSIGNED_LONG_LONG own_ms;
        answers_take(server->answers);
        if (MHD_run(server->daemon) != MHD_YES) {
            return -EIO;
        }
        uint64_t now_us = command_now_us();
        if (now_us > server->swept_us + SECOND_US) {
            server->swept_us = now_us;
            sweep(server, now_us);
        }
        int wait_ms = refresh(server, now_us);
        wait_ms = sooner(wait_ms, answers_ask(server->answers));
        wait_ms = sooner(wait_ms, server->clients != NULL ? 1000 : -1);
        if (MHD_get_timeout(server->daemon, &own_ms) == MHD_YES) {
            wait_ms = sooner(wait_ms, own_ms > 1000 ? 1000 : (int)own_ms);
        }
        if (poll(fds, 2, wait_ms) < 0 && errno != EINTR) {
            return -errno;
        }
    }
}

int server_run(const struct served *served)
{
    struct server server = { .served = served, .streams = streams_open() };
    bool tls = served->certificate != NULL;
    struct MHD_OptionItem secure[] = { { MHD_OPTION_HTTPS_MEM_CERT, 0, (void *)(uintptr_t)served->certificate },
                                       { MHD_OPTION_HTTPS_MEM_KEY, 0, (void *)(uintptr_t)served->key },
                                       { MHD_OPTION_END, 0, NULL } };
    struct MHD_OptionItem none[] = { { MHD_OPTION_END, 0, NULL } };

    (void)route_find("/api/status", &server.status);
    int r = server.streams == NULL ? -ENOMEM : answers_open(served->settings->socket, on_status, &server, &server.answers);
    if (r < 0) {
        return r;
    }
    server.daemon = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | (tls ? MHD_USE_TLS : 0), 0, NULL, NULL, on_request, &server, MHD_OPTION_LISTEN_SOCKET, served->fd,
        MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_WEB_MAX, MHD_OPTION_PER_IP_CONNECTION_LIMIT,
        served->settings->behind_proxy ? CONNECTIONS_WEB_MAX : CONNECTIONS_CLIENT_MAX, MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)REQUEST_BYTES_MAX,
        MHD_OPTION_CONNECTION_TIMEOUT, REQUEST_S_MAX, MHD_OPTION_NOTIFY_COMPLETED, on_completed, &server, MHD_OPTION_NOTIFY_CONNECTION, on_connection, &server,
        MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1, MHD_OPTION_ARRAY, tls ? secure : none, MHD_OPTION_END);
    return server.daemon == NULL ? -EINVAL : go(&server);
}
