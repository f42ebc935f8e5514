/* Happy path: BIRD greets, is asked for its sessions, and answers a line for each.
 *
 * Failure modes: no BIRD, or it ends: told() hears so at once, and the next question connects anew; a line longer than the buffer, or an answer
 * that does not come to its end: the connection is closed, as if BIRD had ended. */

#include "io/bgp/bird.h"

#include <sys/un.h>

#include "io/net/sockaddr.h"
#include "io/process/handles.h"

#define LINE_MAX_BYTES 1024
#define PATIENCE 6 /* questions that wait for an answer: a busy host may keep BIRD waiting, whose sessions last three seconds at least */

struct bird_connection
{
    struct handles handles;
    uv_poll_t poll;
    struct bird *bird;
    bool anew;
    unsigned waits; /* for the end of an answer, since so many questions */
    struct bird_session sessions[NEIGHBORS_MAX];
    size_t n;
    char line[LINE_MAX_BYTES];
};

void bird_close(struct bird *bird)
{
    handles_close(bird->connection);
    bird->connection = NULL;
}

static void fail(struct bird *bird)
{
    bird_close(bird);
    bird->told(bird->ud, NULL);
}

/* "0000 " and others with a blank behind the number end an answer: 0001 greets, 0003 follows `configure`. */
static void take_line(struct bird_connection *connection, const char *line)
{
    struct bird_session session;
    int i = bird_read_session(line, &session);

    if (i >= 0) {
        connection->sessions[i] = session;
    }
    if (strncmp(line, "0000 ", 5) == 0 || strncmp(line, "8003 ", 5) == 0) {
        connection->waits = 0;
        connection->bird->told(connection->bird->ud, connection->sessions);
    }
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct bird_connection *connection = poll->data;
    ssize_t n = read(connection->handles.fd, connection->line + connection->n, sizeof connection->line - connection->n);

    if (n == 0 || (n < 0 && errno != EAGAIN)) {
        fail(connection->bird);
    }
    connection->n += (size_t)MAX(n, 0);
    for (char *end; !connection->handles.closed && (end = memchr(connection->line, '\n', connection->n));) {
        *end++ = '\0';
        take_line(connection, connection->line);
        connection->n -= (size_t)(end - connection->line);
        memmove(connection->line, end, connection->n);
    }
}

/* A socket of this host takes or refuses a connection at once. */
static int connect_to(struct bird *bird)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct bird_connection *connection = bird->connection = HANDLES_NEW(struct bird_connection, bird->loop, NULL);
    int err = connection ? handles_poll(connection, &connection->poll, socket_open(AF_UNIX, SOCK_STREAM, 0), on_readable) : -ENOMEM;

    if (err) {
        return err;
    }
    connection->bird = bird;
    TEXT_COPY(at.sun_path, bird->path);
    return connect(connection->handles.fd, (struct sockaddr *)&at, sizeof at);
}

/* What does not fit into the socket's buffer at once is never sent: BIRD does not read. */
void bird_ask(struct bird *bird, bool anew)
{
    char question[64];

    if (!bird->connection && connect_to(bird) < 0) {
        fail(bird);
        return;
    }
    struct bird_connection *connection = bird->connection;
    connection->anew |= anew;
    if (connection->waits > 0 && connection->waits++ < PATIENCE) {
        return;
    }
    int n = TEXT_PRINT(question, "%sshow protocols \"neighbor*\"\n", connection->anew ? "configure\n" : "");
    if (connection->waits || send(connection->handles.fd, question, (size_t)n, MSG_NOSIGNAL) != n) {
        fail(bird); /* the last answer has not come in all that time */
        return;
    }
    connection->anew = false;
    connection->waits = 1;
    memset(connection->sessions, 0, sizeof connection->sessions);
}
