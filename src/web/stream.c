/* Implements the streams of server-sent events. All streams share one reference-counted copy of each event.
 */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base.h"

#include "web/stream.h"

#define SEND_BLOCK_BYTES 4096
#define EVENT_FRAMING_BYTES 64 /* upper bound for the field names, the newlines and the NUL of an event */

/* One event in the format of text/event-stream. */
struct stream_event
{
    int n_references;
    size_t len;
    char text[];
};

/* The event stream of one connection. */
struct event_stream
{
    struct streams *streams;
    struct MHD_Connection *connection;
    struct stream_event
        *event;            /* the event that is being sent; NULL while the stream waits for a new event */
    size_t n_bytes_sent;   /* bytes of the current event that are already sent */
    uint64_t event_number; /* number of the last event that this stream has started to send */
    bool is_suspended;
    struct event_stream *next;
};

struct streams
{
    int count;
    struct stream_event *latest_event;
    uint64_t latest_event_number;
    struct event_stream *first;
};

static void release_event_reference(struct stream_event *event)
{
    if (event == NULL) {
        return;
    }
    event->n_references--;
    if (event->n_references == 0) {
        free(event);
    }
}

struct streams *streams_create_empty_list(void)
{
    return calloc(1, sizeof(struct streams));
}

int streams_get_subscriber_count(const struct streams *streams)
{
    return streams->count;
}

/* libmicrohttpd calls this function to get the next bytes of a stream. If there is no new event, the
 * connection is suspended. */
static ssize_t read_next_stream_bytes(void *context, uint64_t position, char *buf, size_t capacity)
{
    struct event_stream *stream = context;
    struct streams *streams = stream->streams;

    if (stream->event == NULL && streams->latest_event_number != stream->event_number) {
        stream->event = streams->latest_event;
        stream->event->n_references++;
        stream->event_number = streams->latest_event_number;
        stream->n_bytes_sent = 0;
    }
    if (stream->event == NULL) {
        stream->is_suspended = true;
        MHD_suspend_connection(stream->connection);
        return 0;
    }
    size_t len = MIN(stream->event->len - stream->n_bytes_sent, capacity);
    memcpy(buf, stream->event->text + stream->n_bytes_sent, len);
    stream->n_bytes_sent += len;
    if (stream->n_bytes_sent == stream->event->len) {
        release_event_reference(stream->event);
        stream->event = NULL;
    }
    return (ssize_t)len;
}

static void free_event_stream(void *context)
{
    struct event_stream *stream = context;
    struct event_stream **link = &stream->streams->first;

    while (*link != stream) {
        link = &(*link)->next;
    }
    *link = stream->next;
    stream->streams->count--;
    release_event_reference(stream->event);
    free(stream);
}

struct MHD_Response *streams_subscribe_connection(struct streams *streams, struct MHD_Connection *connection)
{
    if (streams->count == STREAMS_MAX) {
        return NULL;
    }
    struct event_stream *stream = calloc(1, sizeof *stream);
    if (stream == NULL) {
        return NULL;
    }
    /* The stream begins with the next event, because the stored one may be old. */
    *stream = (struct event_stream){.streams = streams,
                                    .connection = connection,
                                    .event_number = streams->latest_event_number,
                                    .next = streams->first};
    streams->first = stream;
    streams->count++;
    struct MHD_Response *response = MHD_create_response_from_callback(
        MHD_SIZE_UNKNOWN, SEND_BLOCK_BYTES, read_next_stream_bytes, stream, free_event_stream);
    if (response == NULL) {
        free_event_stream(stream);
    }
    return response;
}

static void resume_suspended_streams(struct streams *streams)
{
    for (struct event_stream *stream = streams->first; stream != NULL; stream = stream->next) {
        if (stream->is_suspended) {
            stream->is_suspended = false;
            MHD_resume_connection(stream->connection);
        }
    }
}

void streams_broadcast_event(struct streams *streams, const char *type, const char *id, const char *data,
                             size_t len)
{
    size_t text_size = strlen(type) + strlen(id) + len + EVENT_FRAMING_BYTES;
    struct stream_event *event = malloc(sizeof *event + text_size);

    if (event == NULL) {
        return;
    }
    event->n_references = 1;
    event->len = (size_t)snprintf(event->text, text_size, "event: %s\nid: %s\ndata: %.*s\n\n", type, id,
                                  (int)len, data);
    release_event_reference(streams->latest_event);
    streams->latest_event = event;
    streams->latest_event_number++;
    resume_suspended_streams(streams);
}
