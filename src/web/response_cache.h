#ifndef VIPD_WEB_RESPONSE_CACHE_H
#define VIPD_WEB_RESPONSE_CACHE_H

/*
 * A cache of HTTP responses, with one entry per route. A route is a vipctl command with its arguments
 * (web/route.h). Clients that request the same route at the same time share one response, and so cause only
 * one request to the daemon. All functions run on the server's thread.
 */

#include <microhttpd.h>

#include "web/command_thread.h"

#define RESPONSE_CACHE_ENTRIES 64 /* number of different routes that the cache holds at a time */

struct cache_entry;
struct response_cache;

/* An HTTP request whose response is the output of a vipctl command. */
struct http_request
{
    struct MHD_Connection *connection;
    struct cache_entry *entry; /* NULL until response_cache_attach_request() succeeds */
    /* The request accepts the output of a command that started at this time or later. */
    uint64_t not_before_us;
    bool is_suspended; /* The connection is suspended until a fresh response is ready. */
    struct http_request *next_waiter;
};

/*
 * This callback receives each command result for a route that was passed to
 * response_cache_watch_and_refresh_route(). It is called before the requests that wait for the result are
 * resumed.
 */
typedef void (*response_cache_watcher)(void *context, const struct command_result *result);

/* Creates the cache, and starts the command thread that connects to the daemon at `socket`. Returns 0 or a
 * negative errno. The cache lives until the process exits. */
int response_cache_open(const char *socket, response_cache_watcher watcher, void *context,
                        struct response_cache **ret);

/* Returns a descriptor that becomes readable when response_cache_collect_result() has a result to collect. */
int response_cache_get_fd(const struct response_cache *cache);

/* Attaches a request to the cache entry for its route. If the entry has no fresh response, this schedules the
 * command and suspends the connection. Returns false if all entries are in use for other routes. */
bool response_cache_attach_request(struct response_cache *cache, struct http_request *request,
                                   const struct route *route);

/* Queues the cached response on the connection of an attached request that is not suspended. Returns MHD_NO
 * if there is no response, or if it cannot be queued. */
enum MHD_Result response_cache_queue_response(struct http_request *request);

/* Detaches a finished request from its cache entry, if it has one. */
void response_cache_detach_request(struct http_request *request);

/*
 * Schedules the command for `route`, and marks the route so that its results go to the watcher callback.
 * Does nothing if that command is already running.
 */
void response_cache_watch_and_refresh_route(struct response_cache *cache, const struct route *route);

/* Stores the result of the command thread, if one is ready, and resumes the connections that wait for it. The
 * caller must call MHD_run() before it sleeps, so that those connections are served. The response names
 * `status_version`, the fingerprint of the latest status, because its data is at least as recent. */
void response_cache_collect_result(struct response_cache *cache, const char *status_version);

/* Starts the next scheduled command, if the command thread is free. Returns the milliseconds after
 * which it must be called again, or -1 if there is no such deadline. */
int response_cache_start_next_command(struct response_cache *cache);

#endif
