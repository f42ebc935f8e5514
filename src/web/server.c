/* Implements the HTTP server with libmicrohttpd.
 *
 * One thread serves all connections. A request that needs the daemon is suspended until the command thread
 * has its result, so neither a slow client nor a slow daemon delays other clients. */

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define MHD_NO_DEPRECATION 1

#include "base/buffer.h"
#include "base/socket_address.h"
#include "vipd/client.h"
#include "web/response_cache.h"
#include "web/fingerprint.h"
#include "web/health.h"
#include "web/page.h"
#include "web/server.h"
#include "web/stream.h"

#define US_PER_SECOND 1000000u
#define STATUS_INTERVAL_US 1000000u /* interval of the status events while a browser has the page open */
#define SLOW_CLIENT_SCAN_INTERVAL_US 1000000u
#define POLL_TIMEOUT_MAX_MS 1000 /* longest sleep of the server's loop while it has connections */
#define NO_TIMEOUT (-1)
#define ERROR_BODY_SIZE 1024
#define PATH_LIST_SIZE 4096

/* The state of one TCP connection, for enforcing REQUEST_S_MAX and RESPONSE_S_MAX. */
struct http_client
{
    int fd;
    bool is_responding;        /* false while the server waits for the client's next request */
    uint64_t phase_started_us; /* time at which is_responding last changed */
    bool is_event_stream;      /* The response is the event stream, which has no time limit. */
    struct http_client *next;
};

struct http_server
{
    const struct server_resources *resources;
    struct MHD_Daemon *daemon;
    struct response_cache *cache;
    struct streams *streams;
    struct http_client *clients;
    struct route status_route;
    uint64_t last_status_request_us;
    uint64_t last_slow_client_scan_us;
    char fingerprint[FINGERPRINT_SIZE]; /* fingerprint of the latest status */
    /*
     * This is the start time of the status command that first returned the current fingerprint. It is 0
     * while no browser has the page open, because the status is not polled then.
     */
    uint64_t last_change_us;
};

/* An error response. Its JSON body has the keys that vipctl prints for an error. The strings are not escaped.
 */
struct http_error
{
    unsigned status;
    enum error_cause cause;
    const char *error;
    const char *hint;
    const char *header_name; /* name of an additional response header, or NULL */
    const char *header_value;
};

/* Adds a header to a response. This fails only for lack of memory, and the response is then sent without the
 * header. */
static void add_response_header(struct MHD_Response *response, const char *name, const char *value)
{
    (void)MHD_add_response_header(response, name, value);
}

static enum MHD_Result queue_and_release_response(struct MHD_Connection *connection, unsigned status,
                                                  struct MHD_Response *response)
{
    enum MHD_Result result = MHD_queue_response(connection, status, response);

    MHD_destroy_response(response);
    return result;
}

static enum MHD_Result send_error_response(struct MHD_Connection *connection, const struct http_error *error)
{
    char body[ERROR_BODY_SIZE];
    int len = TEXT_PRINT(body, "{\"error\": \"%s\", \"cause\": \"%s\", \"hint\": \"%s\", \"code\": %d}\n",
                         error->error, error_cause_get_word(error->cause), error->hint,
                         error_cause_get_exit_code(error->cause));
    struct MHD_Response *response = MHD_create_response_from_buffer((size_t)len, body, MHD_RESPMEM_MUST_COPY);

    if (response == NULL) {
        return MHD_NO;
    }
    add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
    add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    add_response_header(response, "X-Content-Type-Options", "nosniff");
    if (error->header_name != NULL) {
        add_response_header(response, error->header_name, error->header_value);
    }
    return queue_and_release_response(connection, error->status, response);
}

static enum MHD_Result send_html_page(struct MHD_Connection *connection)
{
    struct MHD_Response *response =
        MHD_create_response_from_buffer(page_html_len, (void *)(uintptr_t)page_html, MHD_RESPMEM_PERSISTENT);

    if (response == NULL) {
        return MHD_NO;
    }
    add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "text/html; charset=utf-8");
    add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-cache");
    add_response_header(response, "Content-Security-Policy", page_get_security_policy());
    add_response_header(response, "X-Content-Type-Options", "nosniff");
    add_response_header(response, "X-Frame-Options", "DENY");
    add_response_header(response, "Referrer-Policy", "no-referrer");
    /* An open page compares the ETag to detect that the server was upgraded, and then reloads itself. */
    add_response_header(response, MHD_HTTP_HEADER_ETAG, page_get_etag());
    return queue_and_release_response(connection, MHD_HTTP_OK, response);
}

static enum MHD_Result send_api_path_list(struct MHD_Connection *connection)
{
    char bytes[PATH_LIST_SIZE];
    struct buffer body = buffer_from_array(bytes, sizeof bytes);

    for (unsigned i = 0;; i++) {
        const char *command;
        const char *options;
        const char *path = route_get_api_path_at_index(i, &command, &options);
        if (path == NULL) {
            break;
        }
        buffer_print(&body, "%s\n{\"path\": \"%s\", \"command\": \"%s\", \"options\": \"%s\"}",
                     i == 0 ? "[" : ",", path, command, options);
    }
    buffer_append(&body, "\n]\n");
    struct MHD_Response *response = MHD_create_response_from_buffer(body.used, bytes, MHD_RESPMEM_MUST_COPY);
    if (response == NULL) {
        return MHD_NO;
    }
    add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
    return queue_and_release_response(connection, MHD_HTTP_OK, response);
}

static enum MHD_Result start_event_stream(struct http_server *server, struct MHD_Connection *connection,
                                          struct http_client *client)
{
    static const struct http_error TOO_MANY_STREAMS = {
        .status = MHD_HTTP_SERVICE_UNAVAILABLE,
        .cause = ERROR_BUSY,
        .error = "too many pages are open",
        .hint = "close some of them",
        .header_name = "Retry-After",
        .header_value = "10",
    };
    struct MHD_Response *response = streams_subscribe_connection(server->streams, connection);

    if (response == NULL) {
        return send_error_response(connection, &TOO_MANY_STREAMS);
    }
    add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "text/event-stream");
    add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    /* Without this header, nginx buffers the events. */
    add_response_header(response, "X-Accel-Buffering", "no");
    enum MHD_Result result = queue_and_release_response(connection, MHD_HTTP_OK, response);
    client->is_event_stream = result == MHD_YES;
    server->last_status_request_us = 0; /* The new stream gets a status at once. */
    return result;
}

/* The context of on_query_parameter(), which copies the query parameters of a request to its route. */
struct query_parser
{
    struct route *route;
    char rejected_name[64]; /* name of the first rejected parameter; empty if all were accepted */
};

static enum MHD_Result on_query_parameter(void *context, enum MHD_ValueKind kind, const char *name,
                                          const char *value)
{
    struct query_parser *parser = context;

    if (route_add_query_parameter(parser->route, name, value != NULL ? value : "")) {
        return MHD_YES;
    }
    /*
     * The name appears unescaped in a JSON string, so only its leading letters, digits, '-' and '_' are
     * kept.
     */
    size_t safe_len = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");
    if (safe_len == 0) {
        TEXT_COPY(parser->rejected_name, "that");
    } else {
        TEXT_PRINT(parser->rejected_name, "%.*s", (int)safe_len, name);
    }
    return MHD_NO;
}

static const char *get_request_header(struct MHD_Connection *connection, const char *name)
{
    return MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
}

/* Returns the earliest start time of a command whose cached output may be sent for this request. With the
 * header "Cache-Control: max-age=N", the output may be N seconds old, provided that the cluster has not
 * changed since then. */
static uint64_t compute_oldest_acceptable_cache_time(const struct http_server *server,
                                                     struct MHD_Connection *connection, uint64_t now_us)
{
    const char *cache_control = get_request_header(connection, MHD_HTTP_HEADER_CACHE_CONTROL);

    if (cache_control == NULL || server->last_change_us == 0) {
        return now_us;
    }
    const char *max_age = strstr(cache_control, "max-age=");
    if (max_age == NULL) {
        return now_us;
    }
    uint64_t max_age_us = strtoul(max_age + strlen("max-age="), NULL, 10) * US_PER_SECOND;
    if (max_age_us == 0) {
        return now_us;
    }
    uint64_t oldest_us = max_age_us < now_us ? now_us - max_age_us : 0;
    return MAX(oldest_us, server->last_change_us);
}

/* Sends the cached output of the route's command, or suspends the request until the command has run. */
static enum MHD_Result respond_with_command_output(struct http_server *server, struct http_request *request,
                                                   const struct route *route)
{
    static const struct http_error CACHE_FULL = {
        .status = MHD_HTTP_SERVICE_UNAVAILABLE,
        .cause = ERROR_BUSY,
        .error = "too many different requests are in progress",
        .hint = "try again",
        .header_name = "Retry-After",
        .header_value = "1",
    };

    request->not_before_us =
        compute_oldest_acceptable_cache_time(server, request->connection, command_get_monotonic_time_us());
    if (!response_cache_attach_request(server->cache, request, route)) {
        return send_error_response(request->connection, &CACHE_FULL);
    }
    if (request->is_suspended) {
        return MHD_YES;
    }
    return response_cache_queue_response(request);
}

static enum MHD_Result reject_query_parameter(struct MHD_Connection *connection, const char *name,
                                              const struct route *route)
{
    const struct http_error error = {
        .status = MHD_HTTP_BAD_REQUEST,
        .cause = ERROR_INVALID_ARGUMENT,
        .error = FORMAT_TEMP("%.60s is not a valid parameter here, or is too long", name),
        .hint = route->options[0] == '\0' ? "this path takes no options"
                                          : FORMAT_TEMP("accepted: %s", route->options),
    };

    return send_error_response(connection, &error);
}

/* Responds to a completely received request for /metrics, /healthz or a path of the API. */
static enum MHD_Result dispatch_api_request(struct http_server *server, struct http_request *request,
                                            const char *path)
{
    static const struct route METRICS_ROUTE = {.command = "metrics", .options = ROUTE_PLAIN_TEXT};
    static const struct route HEALTH_ROUTE = {.command = HEALTH_COMMAND, .options = ROUTE_PLAIN_TEXT};
    static const struct http_error UNKNOWN_PATH = {
        .status = MHD_HTTP_NOT_FOUND,
        .cause = ERROR_NOT_FOUND,
        .error = "there is no such path",
        .hint = "/api lists the available paths; / is the status page",
    };
    struct route route;
    struct query_parser parser = {.route = &route};

    if (streq(path, "/metrics")) {
        return respond_with_command_output(server, request, &METRICS_ROUTE);
    }
    if (streq(path, "/healthz")) {
        return respond_with_command_output(server, request, &HEALTH_ROUTE);
    }
    if (streq(path, "/api") || streq(path, "/api/")) {
        return send_api_path_list(request->connection);
    }
    if (!web_route_find(path, &route)) {
        return send_error_response(request->connection, &UNKNOWN_PATH);
    }
    (void)MHD_get_connection_values(request->connection, MHD_GET_ARGUMENT_KIND, on_query_parameter, &parser);
    if (parser.rejected_name[0] != '\0') {
        return reject_query_parameter(request->connection, parser.rejected_name, &route);
    }
    return respond_with_command_output(server, request, &route);
}

/* Returns a number that identifies the client for the password lockout: its IPv4 address, or the /64 prefix
 * of its IPv6 address, because one host can use every address of that prefix. */
static uint64_t get_client_lockout_id(struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    struct endpoint peer;
    uint64_t id = 0;

    if (info != NULL && sockaddr_to_endpoint(info->client_addr, &peer)) {
        memcpy(&id, peer.addr.bytes, peer.addr.family == 4 ? 4 : sizeof id);
    }
    return id;
}

static enum access_result check_basic_authentication(struct users *users, struct MHD_Connection *connection)
{
    char *password = NULL;
    char *name = MHD_basic_auth_get_username_password(connection, &password);
    const char *header = get_request_header(connection, MHD_HTTP_HEADER_AUTHORIZATION);
    enum access_result result = users_authenticate(users, get_client_lockout_id(connection), header, name,
                                                   password, command_get_monotonic_time_us());

    MHD_free(name);
    MHD_free(password);
    return result;
}

/* Checks the Host header and the password of a request. Returns NULL if the request is allowed, or else the
 * error to send. */
static const struct http_error *authorize_request(const struct server_resources *resources,
                                                  struct MHD_Connection *connection)
{
    static const struct http_error WRONG_HOST = {
        .status = MHD_HTTP_MISDIRECTED_REQUEST,
        .cause = ERROR_WRONG_HOST,
        .error = "this page is served only as localhost, but the request used another host name",
        .hint = "use http://localhost:PORT, or vipctl web --behind-proxy if a proxy forwards its own "
                "host name",
    };
    static const struct http_error LOCKED_OUT = {
        .status = MHD_HTTP_TOO_MANY_REQUESTS,
        .cause = ERROR_BUSY,
        .error = "too many recent logins have failed",
        .hint = "try again in a second",
        .header_name = "Retry-After",
        .header_value = "1",
    };
    static const struct http_error PASSWORD_REQUIRED = {
        .status = MHD_HTTP_UNAUTHORIZED,
        .cause = ERROR_PASSWORD_REQUIRED,
        .error = "a user name and a password are required",
        .hint = "use an account from the file given with --passwords",
        .header_name = MHD_HTTP_HEADER_WWW_AUTHENTICATE,
        .header_value = "Basic realm=\"vipd\", charset=\"UTF-8\"",
    };
    const struct web_settings *settings = resources->settings;
    bool checks_host = settings_is_loopback_address(&settings->listen) && !settings->behind_proxy &&
                       resources->certificate_pem == NULL;

    if (checks_host && !access_allows_host_header(get_request_header(connection, MHD_HTTP_HEADER_HOST))) {
        return &WRONG_HOST;
    }
    if (resources->users == NULL) {
        return NULL;
    }
    switch (check_basic_authentication(resources->users, connection)) {
    case ACCESS_GRANTED:
        return NULL;
    case ACCESS_LOCKED_OUT:
        return &LOCKED_OUT;
    case ACCESS_DENIED:
        break;
    }
    return &PASSWORD_REQUIRED;
}

/* Handles a request whose headers have just arrived. It either responds at once, or stores a new struct
 * http_request in *request_context; libmicrohttpd then calls on_http_request() again when the whole request
 * has arrived. */
static enum MHD_Result handle_request_headers(struct http_server *server, struct MHD_Connection *connection,
                                              const char *path, const char *method, void **request_context)
{
    static const struct http_error WRONG_METHOD = {
        .status = MHD_HTTP_METHOD_NOT_ALLOWED,
        .cause = ERROR_INVALID_ARGUMENT,
        .error = "this interface is read-only",
        .hint = "use GET, or vipctl for changes",
        .header_name = MHD_HTTP_HEADER_ALLOW,
        .header_value = "GET, HEAD",
    };
    struct http_client *client =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;

    client->is_responding = true;
    client->phase_started_us = command_get_monotonic_time_us();
    const struct http_error *rejection = authorize_request(server->resources, connection);
    if (rejection != NULL) {
        return send_error_response(connection, rejection);
    }
    if (!streq(method, MHD_HTTP_METHOD_GET) && !streq(method, MHD_HTTP_METHOD_HEAD)) {
        return send_error_response(connection, &WRONG_METHOD);
    }
    if (streq(path, "/")) {
        return send_html_page(connection);
    }
    if (streq(path, "/events")) {
        return start_event_stream(server, connection, client);
    }
    struct http_request *request = calloc(1, sizeof *request);
    if (request == NULL) {
        return MHD_NO;
    }
    request->connection = connection;
    *request_context = request;
    return MHD_YES;
}

/* libmicrohttpd calls this function up to three times for a request: when its headers have arrived, when it
 * is complete, and when its suspended connection is resumed. */
static enum MHD_Result on_http_request(void *context, struct MHD_Connection *connection, const char *path,
                                       const char *method, const char *version, const char *data,
                                       size_t *data_size, void **request_context)
{
    struct http_server *server = context;
    struct http_request *request = *request_context;

    if (request == NULL) {
        return handle_request_headers(server, connection, path, method, request_context);
    }
    if (request->entry == NULL) {
        return dispatch_api_request(server, request, path);
    }
    return response_cache_queue_response(request);
}

static void on_http_request_completed(void *context, struct MHD_Connection *connection,
                                      void **request_context, enum MHD_RequestTerminationCode code)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct http_client *client = info == NULL ? NULL : info->socket_context;
    struct http_request *request = *request_context;

    if (client != NULL) {
        client->is_responding = false;
        client->is_event_stream = false;
        client->phase_started_us = command_get_monotonic_time_us();
    }
    if (request != NULL) {
        response_cache_detach_request(request);
        free(request);
        *request_context = NULL;
    }
}

static struct http_client *add_http_client(struct http_server *server, struct MHD_Connection *connection)
{
    struct http_client *client = calloc(1, sizeof *client);

    if (client == NULL) {
        abort();
    }
    client->fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    client->phase_started_us = command_get_monotonic_time_us();
    client->next = server->clients;
    server->clients = client;
    return client;
}

static void remove_http_client(struct http_server *server, struct http_client *client)
{
    struct http_client **link = &server->clients;

    while (*link != client) {
        link = &(*link)->next;
    }
    *link = client->next;
    free(client);
}

static void on_connection_opened_or_closed(void *context, struct MHD_Connection *connection,
                                           void **socket_context, enum MHD_ConnectionNotificationCode code)
{
    struct http_server *server = context;

    switch (code) {
    case MHD_CONNECTION_NOTIFY_STARTED:
        *socket_context = add_http_client(server, connection);
        break;
    case MHD_CONNECTION_NOTIFY_CLOSED:
        remove_http_client(server, *socket_context);
        *socket_context = NULL;
        break;
    }
}

/* Disconnects clients that send their request or read their response too slowly. The timeout of libmicrohttpd
 * is not enough, because it closes only connections that are completely idle. */
static void disconnect_slow_clients(struct http_server *server, uint64_t now_us)
{
    for (struct http_client *client = server->clients; client != NULL; client = client->next) {
        uint64_t limit_s = client->is_responding ? RESPONSE_S_MAX : REQUEST_S_MAX;
        if (!client->is_event_stream && client->phase_started_us + limit_s * US_PER_SECOND < now_us) {
            /* shutdown() fails only if the client has already disconnected. */
            (void)shutdown(client->fd, SHUT_RDWR);
        }
    }
}

/*
 * Sends a new cluster status to all event streams. The event's id is the status fingerprint; the page in the
 * browser reloads its other data when the id changes.
 */
static void broadcast_status_to_event_streams(void *context, const struct command_result *result)
{
    struct http_server *server = context;
    const char *status = result->output != NULL ? result->output : "";
    size_t len = strcspn(status, "\n");
    char fingerprint[FINGERPRINT_SIZE];

    fingerprint_compute_for_status(status, fingerprint);
    if (!streq(fingerprint, server->fingerprint)) {
        memcpy(server->fingerprint, fingerprint, sizeof fingerprint);
        server->last_change_us = result->started_us;
    }
    if (streams_get_subscriber_count(server->streams) > 0 && len > 0) {
        streams_broadcast_event(server->streams, result->is_error ? "away" : "status", fingerprint, status,
                                len);
    }
}

/*
 * Requests the cluster status from the daemon once per STATUS_INTERVAL_US while an event stream is open.
 * Returns the milliseconds until the next request is due, or NO_TIMEOUT if no stream is open.
 */
static int request_status_if_due(struct http_server *server, uint64_t now_us)
{
    if (streams_get_subscriber_count(server->streams) == 0) {
        server->last_change_us = 0;
        return NO_TIMEOUT;
    }
    if (now_us >= server->last_status_request_us + STATUS_INTERVAL_US) {
        server->last_status_request_us = now_us;
        response_cache_watch_and_refresh_route(server->cache, &server->status_route);
    }
    return (int)((server->last_status_request_us + STATUS_INTERVAL_US - now_us) / 1000) + 1;
}

/* Returns the shorter of two poll() timeouts, where a negative value means no timeout. */
static int choose_shorter_timeout(int a_ms, int b_ms)
{
    if (a_ms < 0) {
        return b_ms;
    }
    if (b_ms < 0) {
        return a_ms;
    }
    return MIN(a_ms, b_ms);
}

static int run_server_loop(struct http_server *server)
{
    const union MHD_DaemonInfo *info = MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD);
    struct pollfd fds[] = {
        {.fd = info->epoll_fd, .events = POLLIN},
        {.fd = response_cache_get_fd(server->cache), .events = POLLIN},
    };

    for (;;) {
        response_cache_collect_result(server->cache, server->fingerprint);
        if (MHD_run(server->daemon) != MHD_YES) {
            return -EIO;
        }
        uint64_t now_us = command_get_monotonic_time_us();
        if (now_us > server->last_slow_client_scan_us + SLOW_CLIENT_SCAN_INTERVAL_US) {
            server->last_slow_client_scan_us = now_us;
            disconnect_slow_clients(server, now_us);
        }

        int status_timeout_ms = request_status_if_due(server, now_us);
        int cache_timeout_ms = response_cache_start_next_command(server->cache);
        int timeout_ms = choose_shorter_timeout(status_timeout_ms, cache_timeout_ms);
        if (server->clients != NULL) {
            timeout_ms = choose_shorter_timeout(timeout_ms, POLL_TIMEOUT_MAX_MS);
        }
        MHD_UNSIGNED_LONG_LONG library_timeout_ms;
        if (MHD_get_timeout(server->daemon, &library_timeout_ms) == MHD_YES) {
            timeout_ms =
                choose_shorter_timeout(timeout_ms, (int)MIN(library_timeout_ms, POLL_TIMEOUT_MAX_MS));
        }
        if (poll(fds, countof(fds), timeout_ms) < 0 && errno != EINTR) {
            return -errno;
        }
    }
}

/* RFC 8996 forbids TLS 1.0 and 1.1, which GnuTLS enables by default. */
#define TLS_PRIORITIES "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1"

static struct MHD_Daemon *start_libmicrohttpd(struct http_server *server)
{
    const struct server_resources *resources = server->resources;
    bool uses_tls = resources->certificate_pem != NULL;
    unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | (uses_tls ? MHD_USE_TLS : 0);
    /* Behind a proxy, all connections come from the proxy's address, so only the total limit applies. */
    unsigned per_address_limit =
        resources->settings->behind_proxy ? CONNECTIONS_WEB_MAX : CONNECTIONS_CLIENT_MAX;
    struct MHD_OptionItem tls_options[] = {
        {MHD_OPTION_HTTPS_MEM_CERT, 0, (void *)(uintptr_t)resources->certificate_pem},
        {MHD_OPTION_HTTPS_MEM_KEY, 0, (void *)(uintptr_t)resources->key_pem},
        {MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)(uintptr_t)TLS_PRIORITIES},
        {MHD_OPTION_END, 0, NULL},
    };
    struct MHD_OptionItem no_options[] = {{MHD_OPTION_END, 0, NULL}};

    /* clang-format off */
    return MHD_start_daemon(flags, 0, NULL, NULL, on_http_request, server,
                            MHD_OPTION_LISTEN_SOCKET, resources->listen_fd,
                            MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_WEB_MAX,
                            MHD_OPTION_PER_IP_CONNECTION_LIMIT, per_address_limit,
                            MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)REQUEST_BYTES_MAX,
                            MHD_OPTION_CONNECTION_TIMEOUT, REQUEST_S_MAX,
                            MHD_OPTION_NOTIFY_COMPLETED, on_http_request_completed, server,
                            MHD_OPTION_NOTIFY_CONNECTION, on_connection_opened_or_closed, server,
                            MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1,
                            MHD_OPTION_ARRAY, uses_tls ? tls_options : no_options,
                            MHD_OPTION_END);
    /* clang-format on */
}

int server_run(const struct server_resources *resources)
{
    struct http_server server = {.resources = resources, .streams = streams_create_empty_list()};

    if (server.streams == NULL) {
        return -ENOMEM;
    }
    /* web_route_find() cannot fail, because /api/status is a built-in path. */
    (void)web_route_find("/api/status", &server.status_route);
    int err = response_cache_open(resources->settings->socket, broadcast_status_to_event_streams, &server,
                                  &server.cache);
    if (err < 0) {
        return err;
    }
    server.daemon = start_libmicrohttpd(&server);
    if (server.daemon == NULL) {
        return -EINVAL;
    }
    return run_server_loop(&server);
}
