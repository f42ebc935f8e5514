/* A client of BIRD's control socket: sends the commands of one query, and collects their replies.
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
#define COMMAND_BUFFER_BYTES 96

struct bird_connection
{
    struct handles handles;
    uv_poll_t poll;
    struct bird *bird;
    bool reload_pending; /* The next query is preceded by the command `configure`. */
    bool awaits_reply;
    uint64_t queried_ms;        /* when the last query was sent, by the loop's clock */
    unsigned n_pending_replies; /* BIRD's greeting counts as a reply. */
    struct bird_status status;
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
    bird->on_status(bird->ud, NULL);
}

static void parse_bird_reply_line(struct bird_connection *connection, const char *line)
{
    bool ends_reply = bird_parse_reply_line(line, &connection->status);

    if (!ends_reply || connection->n_pending_replies == 0) {
        return;
    }
    connection->n_pending_replies--;
    if (connection->n_pending_replies == 0) {
        connection->awaits_reply = false;
        connection->bird->on_status(connection->bird->ud, &connection->status);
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
    connection->n_pending_replies = 1;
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

/* Sends the commands of a query, after `configure` if a reload is pending. Returns whether the socket took
 * all of them. A partial write is not continued, because a full socket means that BIRD does not read. */
static bool send_session_query(struct bird_connection *connection)
{
    char commands[COMMAND_BUFFER_BYTES];
    int len = TEXT_PRINT(commands, "%sshow bfd sessions\nshow protocols all \"neighbor*\"\n",
                         connection->reload_pending ? "configure\n" : "");

    connection->n_pending_replies += connection->reload_pending ? 3 : 2;
    return send(connection->handles.fd, commands, (size_t)len, MSG_NOSIGNAL) == len;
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
    if (connection->awaits_reply) {
        if (uv_now(bird->loop) >= connection->queried_ms + bird->reply_timeout_ms) {
            disconnect_and_report_failure(bird);
        }
        return;
    }
    if (!send_session_query(connection)) {
        disconnect_and_report_failure(bird);
        return;
    }
    connection->reload_pending = false;
    connection->awaits_reply = true;
    connection->queried_ms = uv_now(bird->loop);
    memset(&connection->status, 0, sizeof connection->status);
}
