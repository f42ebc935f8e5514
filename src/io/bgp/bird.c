/* A client of BIRD's control socket: sends `show protocols`, and collects one line for each BGP session.
 *
 * If BIRD is not running or exits, the callback is notified at once, and the next query reconnects. A line
 * that exceeds the buffer, or a reply that never ends, closes the connection as if BIRD had exited. */

#include "io/bgp/bird.h"

#include <errno.h>
#include <string.h>
#include <sys/un.h>

#include "io/net/sockaddr.h"
#include "io/process/handles.h"

#define LINE_BUFFER_BYTES 1024
#define COMMAND_BUFFER_BYTES 64

/*
 * BIRD counts as unresponsive if a query is still without a reply after this many further calls of
 * bird_query_sessions(). A busy host may delay BIRD, and its BGP sessions survive such a delay for at least
 * three seconds.
 */
#define UNANSWERED_QUERIES_MAX 6

/* These reply codes end the reply to `show protocols`. The greeting (0001) and the reply to `configure`
 * (0003) are ignored. */
#define CODE_OK "0000 "
#define CODE_NO_PROTOCOLS_MATCH "8003 "

struct bird_connection
{
    struct handles handles;
    uv_poll_t poll;
    struct bird *bird;
    bool reload_pending;   /* The next query is preceded by the command `configure`. */
    unsigned n_unanswered; /* calls of bird_query_sessions() since the last complete reply */
    struct bird_session sessions[NEIGHBORS_MAX];
    size_t buffered_bytes;
    char buffer[LINE_BUFFER_BYTES];
};

void bird_close(struct bird *bird)
{
    handles_close(bird->connection);
    bird->connection = NULL;
}

static void disconnect_and_report_failure(struct bird *bird)
{
    bird_close(bird);
    bird->told(bird->ud, NULL);
}

static bool has_reply_code(const char *line, const char *code)
{
    return strncmp(line, code, strlen(code)) == 0;
}

static void parse_bird_reply_line(struct bird_connection *connection, const char *line)
{
    struct bird_session session;
    int neighbor = bird_parse_session_line(line, &session);

    if (neighbor >= 0) {
        connection->sessions[neighbor] = session;
    }
    if (has_reply_code(line, CODE_OK) || has_reply_code(line, CODE_NO_PROTOCOLS_MATCH)) {
        connection->n_unanswered = 0;
        connection->bird->told(connection->bird->ud, connection->sessions);
    }
}

static void on_bird_socket_readable(uv_poll_t *poll, int status, int events)
{
    struct bird_connection *connection = poll->data;
    size_t free_bytes = sizeof connection->buffer - connection->buffered_bytes;
    ssize_t n_read =
        read(connection->handles.fd, connection->buffer + connection->buffered_bytes, free_bytes);

    if (n_read < 0 && errno == EAGAIN) {
        return;
    }
    if (n_read <= 0) { /* read() also returns 0 if an overlong line has filled the buffer. */
        disconnect_and_report_failure(connection->bird);
        return;
    }
    connection->buffered_bytes += (size_t)n_read;
    while (!connection->handles.closed) {
        char *newline = memchr(connection->buffer, '\n', connection->buffered_bytes);
        if (newline == NULL) {
            return;
        }
        *newline = '\0';
        parse_bird_reply_line(connection, connection->buffer);

        const char *next_line = newline + 1;
        connection->buffered_bytes -= (size_t)(next_line - connection->buffer);
        memmove(connection->buffer, next_line, connection->buffered_bytes);
    }
}

/* Connects to BIRD's control socket. connect() on a Unix socket succeeds or fails at once. Returns 0 or
 * -errno; after an error the caller closes bird->connection. */
static int connect_to_bird(struct bird *bird)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct bird_connection *connection = HANDLES_NEW(struct bird_connection, bird->loop, NULL);

    if (connection == NULL) {
        return -ENOMEM;
    }
    connection->bird = bird;
    bird->connection = connection;

    int fd = socket_open(AF_UNIX, SOCK_STREAM, 0);
    int err = handles_add_poll(connection, &connection->poll, fd, on_bird_socket_readable);
    if (err < 0) {
        return err;
    }
    TEXT_COPY(address.sun_path, bird->path);
    if (connect(fd, (struct sockaddr *)&address, sizeof address) < 0) {
        return -errno;
    }
    return 0;
}

/* Sends `show protocols`, after `configure` if a reload is pending. Returns whether the socket took the whole
 * command. A partial write is not continued, because a full socket means that BIRD does not read. */
static bool send_session_query(const struct bird_connection *connection)
{
    char command[COMMAND_BUFFER_BYTES];
    int len = TEXT_PRINT(command, "%sshow protocols \"neighbor*\"\n",
                         connection->reload_pending ? "configure\n" : "");

    return send(connection->handles.fd, command, (size_t)len, MSG_NOSIGNAL) == len;
}

void bird_query_sessions(struct bird *bird, bool reload_config)
{
    if (bird->connection == NULL && connect_to_bird(bird) < 0) {
        disconnect_and_report_failure(bird);
        return;
    }
    struct bird_connection *connection = bird->connection;
    if (reload_config) {
        connection->reload_pending = true;
    }
    if (connection->n_unanswered >= UNANSWERED_QUERIES_MAX) {
        disconnect_and_report_failure(bird);
        return;
    }
    if (connection->n_unanswered > 0) {
        connection->n_unanswered++;
        return;
    }
    if (!send_session_query(connection)) {
        disconnect_and_report_failure(bird);
        return;
    }
    connection->reload_pending = false;
    connection->n_unanswered = 1;
    memset(connection->sessions, 0, sizeof connection->sessions);
}
