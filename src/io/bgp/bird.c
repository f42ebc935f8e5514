/* Happy path: BIRD greets, is asked for its sessions, and answers a line for each.
 *
 * Failure modes: no BIRD, or it ends: told() hears so at once, and the next question connects anew; a line longer than the buffer, or an answer
 * that does not come to its end: the connection is closed, as if BIRD had ended. */

#include "io/bgp/bird.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINE_MAX_BYTES 1024
#define PATIENCE 6 /* questions that wait for an answer: a busy host may keep BIRD waiting, whose sessions last three seconds at least */

struct bird
{
    uv_loop_t *loop;
    char path[BIRD_PATH_SIZE];
    bird_told *told;
    void *ud;
    struct connection *connection; /* NULL: there is none */
};

/* Outlives its struct bird until the loop has closed it. */
struct connection
{
    struct bird *bird; /* NULL: it is being closed */
    uv_pipe_t pipe;
    uv_connect_t connect;
    bool connected, anew;
    unsigned waits; /* for the end of an answer, since so many questions */
    struct bird_session sessions[NEIGHBORS_MAX];
    size_t n;
    char line[LINE_MAX_BYTES];
};

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void drop(struct connection *connection)
{
    struct bird *bird = connection->bird;
    if (bird) {
        bird->connection = NULL;
        connection->bird = NULL;
        uv_close((uv_handle_t *)&connection->pipe, on_closed);
    }
}

static void fail(struct connection *connection)
{
    struct bird *bird = connection->bird;
    drop(connection);
    if (bird) {
        bird->told(bird->ud, NULL);
    }
}

/* "0000 " and others with a blank behind the number end an answer: 0001 greets, 0003 follows `configure`. */
static void take_line(struct connection *connection, const char *line)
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

static void on_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
    struct connection *connection = handle->data;
    (void)suggested;
    *ret = uv_buf_init(connection->line + connection->n, (unsigned)(sizeof connection->line - connection->n)); /* full: UV_ENOBUFS follows */
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct connection *connection = stream->data;
    (void)buf;
    if (n < 0) {
        fail(connection);
        return;
    }
    connection->n += (size_t)n;
    char *end;
    while (connection->bird && (end = memchr(connection->line, '\n', connection->n)) != NULL) {
        size_t used = (size_t)(end - connection->line) + 1;
        *end = '\0';
        take_line(connection, connection->line);
        connection->n -= used;
        memmove(connection->line, connection->line + used, connection->n);
    }
}

/* What does not fit into the socket's buffer at once is never sent: BIRD does not read. */
static void ask(struct connection *connection)
{
    if (connection->waits > 0 && connection->waits++ < PATIENCE) {
        return;
    }
    char question[64];
    int n = snprintf(question, sizeof question, "%sshow protocols \"neighbor*\"\n", connection->anew ? "configure\n" : "");
    uv_buf_t buf = uv_buf_init(question, (unsigned)n);
    if (connection->waits || uv_try_write((uv_stream_t *)&connection->pipe, &buf, 1) != n) {
        fail(connection); /* the last answer has not come in all that time */
        return;
    }
    connection->anew = false;
    connection->waits = 1;
    memset(connection->sessions, 0, sizeof connection->sessions);
}

static void on_connected(uv_connect_t *connect, int status)
{
    struct connection *connection = connect->data;
    if (!connection->bird) {
        return;
    }
    if (status < 0 || uv_read_start((uv_stream_t *)&connection->pipe, on_buffer, on_read) < 0) {
        fail(connection);
        return;
    }
    connection->connected = true;
    ask(connection);
}

int bird_open(struct bird **ret, uv_loop_t *loop, const char *path, bird_told *told, void *ud)
{
    struct bird *bird = strlen(path) < BIRD_PATH_SIZE ? calloc(1, sizeof *bird) : NULL;
    if (!bird) {
        return strlen(path) < BIRD_PATH_SIZE ? -ENOMEM : -ENAMETOOLONG;
    }
    *bird = (struct bird){.loop = loop, .told = told, .ud = ud};
    snprintf(bird->path, sizeof bird->path, "%s", path);
    *ret = bird;
    return 0;
}

void bird_ask(struct bird *bird, bool anew)
{
    struct connection *connection = bird->connection;
    if (connection) {
        connection->anew = connection->anew || anew;
        if (connection->connected) {
            ask(connection);
        }
        return;
    }
    connection = calloc(1, sizeof *connection);
    if (!connection) {
        return; /* the next question may have more luck */
    }
    connection->bird = bird;
    connection->anew = anew;
    connection->pipe.data = connection->connect.data = connection;
    (void)uv_pipe_init(bird->loop, &connection->pipe, 0); /* cannot fail */
    bird->connection = connection;
    uv_pipe_connect(&connection->connect, &connection->pipe, bird->path, on_connected);
}

void bird_close(struct bird *bird)
{
    if (bird && bird->connection) {
        drop(bird->connection);
    }
    free(bird);
}
