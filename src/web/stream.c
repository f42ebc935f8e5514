#include "base/base.h"

#include "web/stream.h"

#define BLOCK_BYTES 4096

struct event
{
    int shares;
    size_t len;
    char text[];
};

struct stream
{
    struct streams *streams;
    struct MHD_Connection *connection;
    struct event *event; /* being sent; NULL: it waits for one */
    size_t sent;
    uint64_t seen;       /* number of the latest event that was begun */
    bool suspended;
    struct stream *next;
};

struct streams
{
    int n;
    uint64_t number; /* of the latest event */
    struct event *latest;
    struct stream *first;
};

static void leave(struct event *event)
{
    if (event != NULL && --event->shares == 0) {
        free(event);
    }
}

struct streams *streams_open(void)
{
    return calloc(1, sizeof(struct streams));
}

int streams_count(const struct streams *streams)
{
    return streams->n;
}

static ssize_t read_stream(void *context, uint64_t at, char *buf, size_t max)
{
    struct stream *stream = context;
    struct streams *streams = stream->streams;

    if (stream->event == NULL && streams->latest != NULL && streams->number != stream->seen) {
        stream->event = streams->latest;
        stream->event->shares++;
        stream->seen = streams->number;
        stream->sent = 0;
    }
    if (stream->event == NULL) {
        stream->suspended = true;
        MHD_suspend_connection(stream->connection);
        return 0;
    }
    size_t left = stream->event->len - stream->sent, n = MIN(left, max);
    memcpy(buf, stream->event->text + stream->sent, n);
    stream->sent += n;
    if (stream->sent == stream->event->len) {
        leave(stream->event);
        stream->event = NULL;
    }
    return (ssize_t)n;
}

static void free_stream(void *context)
{
    struct stream *stream = context, **at = &stream->streams->first;

    while (*at != stream) {
        at = &(*at)->next;
    }
    *at = stream->next;
    stream->streams->n--;
    leave(stream->event);
    free(stream);
}

struct MHD_Response *streams_join(struct streams *streams, struct MHD_Connection *connection)
{
    struct stream *stream = streams->n == STREAMS_MAX ? NULL : calloc(1, sizeof *stream);

    if (stream == NULL) {
        return NULL;
    }
    if (streams->n == 0) { /* it is as old as the last page that was closed */
        leave(streams->latest);
        streams->latest = NULL;
    }
    *stream = (struct stream){ .streams = streams, .connection = connection, .next = streams->first };
    streams->first = stream;
    streams->n++;
    struct MHD_Response *response = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK_BYTES, read_stream, stream, free_stream);
    if (response == NULL) {
        free_stream(stream);
    }
    return response;
}

static void resume(struct streams *streams)
{
    for (struct stream *stream = streams->first; stream != NULL; stream = stream->next) {
        if (stream->suspended) {
            stream->suspended = false;
            MHD_resume_connection(stream->connection);
        }
    }
}

void streams_send(struct streams *streams, const char *event, const char *id, const char *data, size_t len)
{
    size_t size = sizeof(struct event) + strlen(event) + strlen(id) + len + 64;
    struct event *latest = malloc(size);

    if (latest == NULL) {
        return;
    }
    latest->shares = 1;
    latest->len = (size_t)snprintf(latest->text, size - sizeof *latest, "event: %s\nid: %s\ndata: %.*s\n\n", event, id, (int)len, data);
    leave(streams->latest);
    streams->latest = latest;
    streams->number++;
    resume(streams);
}
