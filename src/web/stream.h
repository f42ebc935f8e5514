#ifndef VIPD_WEB_STREAM_H
#define VIPD_WEB_STREAM_H

/*
 * The streams of server-sent events, through which the web page in each browser receives the cluster's
 * status. Only the latest event is kept, so a slow client skips events instead of building up a backlog. All
 * functions run on the server's thread.
 */

#include <stddef.h>

#include <microhttpd.h>

#define STREAMS_MAX 128

struct streams;

/* Creates an empty set of event streams, which lives until the process exits. Returns NULL if there is no
 * memory. */
struct streams *streams_create_empty_list(void);

/* Returns the number of open event streams. */
int streams_get_subscriber_count(const struct streams *streams);

/* Opens an event stream for a connection. Returns the HTTP response, which the caller queues and releases, or
 * NULL if there are already STREAMS_MAX streams or there is no memory. */
struct MHD_Response *streams_subscribe_connection(struct streams *streams, struct MHD_Connection *connection);

/* Sends an event to all streams. `data` has `len` bytes, and must not contain a newline. The event is dropped
 * if there is no memory. */
void streams_broadcast_event(struct streams *streams, const char *type, const char *id, const char *data,
                             size_t len);

#endif
