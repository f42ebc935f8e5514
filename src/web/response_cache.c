/*
 * Implements the cache of HTTP responses.
 *
 * A request attaches to the cache entry for its route (web/route.h), and its connection is suspended. The
 * command thread runs the route's vipctl command, and the result resumes all connections that wait on that
 * entry. If the daemon hangs, the first command that times out fails all waiting requests, whatever their
 * route. Otherwise they would wait for one timeout per route.
 */

#include "base/base.h"
#include <errno.h>
#include <malloc.h>
#include <stdlib.h>

#include "vipd/client.h"
#include "web/response_cache.h"
#include "web/health.h"

/* An entry is dropped when no request has used it for this long. */
#define IDLE_ENTRY_LIFETIME_US 10000000u
#define DAEMON_HUNG_US 2000000u /* A command that fails after this long shows that the daemon hangs. */
/* After a command output of at least this size, malloc_trim() returns free memory to the kernel. */
#define LARGE_OUTPUT_BYTES 262144u

struct cache_entry
{
    bool is_allocated;
    struct route route;
    struct MHD_Response *response; /* NULL until the first result for this route arrives */
    unsigned http_status;
    uint64_t command_started_us; /* start time of the command that produced the response */
    uint64_t last_used_us;
    uint64_t scheduled_us; /* time at which the entry's command was scheduled; 0 if it is not scheduled */
    int n_requests;        /* number of attached requests */
    struct http_request *waiters;
    bool is_watched; /* The results for this route are also passed to the watcher callback. */
};

struct response_cache
{
    struct command_thread *command_thread;
    response_cache_watcher watcher;
    void *watcher_context;
    struct cache_entry *running; /* the entry whose command is running, or NULL */
    /* No command starts before this time. After each command the cache pauses for as long as the command
     * took, so that web clients use at most half of the daemon's time. A wait for a leader does not count. */
    uint64_t paused_until_us;
    bool has_run_watched_route_last;
    struct cache_entry entries[RESPONSE_CACHE_ENTRIES];
};

int response_cache_open(const char *socket, response_cache_watcher watcher, void *context,
                        struct response_cache **ret)
{
    struct response_cache *cache = calloc(1, sizeof *cache);

    if (cache == NULL) {
        return -ENOMEM;
    }
    int err = command_thread_open(socket, &cache->command_thread);
    if (err < 0) {
        free(cache);
        return err;
    }
    cache->watcher = watcher;
    cache->watcher_context = context;
    *ret = cache;
    return 0;
}

int response_cache_get_fd(const struct response_cache *cache)
{
    return command_thread_get_fd(cache->command_thread);
}

/* Releases the entry's response. Connections that are still sending it hold their own reference to it. */
static void release_cached_response(struct cache_entry *entry)
{
    if (entry->response != NULL) {
        MHD_destroy_response(entry->response);
        entry->response = NULL;
    }
}

static void clear_cache_entry(struct cache_entry *entry)
{
    release_cached_response(entry);
    *entry = (struct cache_entry){.is_allocated = false};
}

static bool is_cache_entry_unused(const struct cache_entry *entry)
{
    return entry->n_requests == 0 && entry->scheduled_us == 0;
}

/* Returns a free entry, or else the least recently used idle entry, or else NULL. */
static struct cache_entry *choose_entry_to_reuse(struct response_cache *cache)
{
    struct cache_entry *oldest = NULL;

    FOR_ALL(entry, cache->entries) {
        if (!is_cache_entry_unused(entry) || entry == cache->running) {
            continue;
        }
        if (!entry->is_allocated) {
            return entry;
        }
        if (oldest == NULL || entry->last_used_us < oldest->last_used_us) {
            oldest = entry;
        }
    }
    return oldest;
}

/* Returns the entry for a route, and allocates one if necessary. Returns NULL if all entries are in use. */
static struct cache_entry *find_or_allocate_cache_entry(struct response_cache *cache,
                                                        const struct route *route)
{
    FOR_ALL(entry, cache->entries) {
        if (entry->is_allocated && route_equal(&entry->route, route)) {
            return entry;
        }
    }
    struct cache_entry *reused = choose_entry_to_reuse(cache);
    if (reused == NULL) {
        return NULL;
    }
    clear_cache_entry(reused);
    reused->route = *route;
    reused->is_allocated = true;
    return reused;
}

static void schedule_entry_refresh(struct cache_entry *entry, uint64_t now_us)
{
    if (entry->scheduled_us == 0) {
        entry->scheduled_us = now_us;
    }
}

bool response_cache_attach_request(struct response_cache *cache, struct http_request *request,
                                   const struct route *route)
{
    struct cache_entry *entry = find_or_allocate_cache_entry(cache, route);

    if (entry == NULL) {
        return false;
    }
    request->entry = entry;
    entry->n_requests++;
    entry->last_used_us = command_get_monotonic_time_us();
    if (entry->response == NULL || entry->command_started_us < request->not_before_us) {
        schedule_entry_refresh(entry, entry->last_used_us);
        request->next_waiter = entry->waiters;
        entry->waiters = request;
        request->is_suspended = true;
        MHD_suspend_connection(request->connection);
    }
    return true;
}

enum MHD_Result response_cache_queue_response(struct http_request *request)
{
    if (request->entry->response == NULL) {
        return MHD_NO;
    }
    return MHD_queue_response(request->connection, request->entry->http_status, request->entry->response);
}

void response_cache_detach_request(struct http_request *request)
{
    if (request->entry != NULL) {
        request->entry->n_requests--;
        request->entry = NULL;
    }
}

void response_cache_watch_and_refresh_route(struct response_cache *cache, const struct route *route)
{
    struct cache_entry *entry = find_or_allocate_cache_entry(cache, route);

    if (entry == NULL || entry == cache->running) {
        return;
    }
    entry->is_watched = true;
    entry->last_used_us = command_get_monotonic_time_us();
    schedule_entry_refresh(entry, entry->last_used_us);
}

static unsigned choose_http_status(const struct command_result *result, const struct route *route)
{
    if (streq(route->command, HEALTH_COMMAND) && result->exit_code != 0) {
        return MHD_HTTP_SERVICE_UNAVAILABLE;
    }
    if (!result->is_error) {
        return MHD_HTTP_OK;
    }
    switch ((enum vipd_code)result->exit_code) {
    case VIPD_USAGE:
        return MHD_HTTP_BAD_REQUEST;
    case VIPD_NOT_FOUND:
        return MHD_HTTP_NOT_FOUND;
    case VIPD_UNSAFE:
    case VIPD_CONFLICT:
        return MHD_HTTP_CONFLICT;
    case VIPD_TIMEOUT:
        return MHD_HTTP_GATEWAY_TIMEOUT;
    case VIPD_DONE:
    case VIPD_FAILED:
    case VIPD_NO_QUORUM:
        break;
    }
    return MHD_HTTP_SERVICE_UNAVAILABLE;
}

/* Creates an HTTP response from a command's output, and takes ownership of `body`. Returns NULL if there is
 * no memory. */
static struct MHD_Response *create_command_response(char *body, size_t len, const struct route *route)
{
    bool is_plain_text = streq(route->options, ROUTE_PLAIN_TEXT);
    struct MHD_Response *response = MHD_create_response_from_buffer(len, body, MHD_RESPMEM_MUST_FREE);

    if (response == NULL) {
        free(body);
        return NULL;
    }
    /* Adding a header fails only for lack of memory, and the response is then sent without that header. */
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
                                  is_plain_text ? "text/plain; version=0.0.4; charset=utf-8"
                                                : "application/json");
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    (void)MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    return response;
}

/*
 * Resumes the waiting requests for which the entry's response is recent enough. If `resume_all` is true, it
 * resumes all waiting requests.
 */
static void resume_waiting_requests(struct cache_entry *entry, bool resume_all)
{
    struct http_request **link = &entry->waiters;

    while (*link != NULL) {
        struct http_request *request = *link;
        if (resume_all || request->not_before_us <= entry->command_started_us) {
            *link = request->next_waiter;
            request->is_suspended = false;
            MHD_resume_connection(request->connection);
        } else {
            link = &request->next_waiter;
        }
    }
    if (entry->waiters == NULL) {
        entry->scheduled_us = 0;
    }
}

/*
 * After the command of the entry `failed` has timed out, this sends its error to the requests that wait on
 * any other entry.
 */
static void fail_other_waiting_requests(struct response_cache *cache, const struct cache_entry *failed,
                                        const struct command_result *error)
{
    FOR_ALL(entry, cache->entries) {
        if (entry == failed || entry->waiters == NULL) {
            continue;
        }
        char *body = strndup(error->output, error->output_len);
        if (body == NULL) {
            continue;
        }
        struct MHD_Response *response = create_command_response(body, error->output_len, &entry->route);
        if (response == NULL) {
            continue;
        }
        release_cached_response(entry);
        entry->response = response;
        entry->http_status = choose_http_status(error, &entry->route);
        entry->command_started_us = 0; /* Later requests must not reuse this error. */
        resume_waiting_requests(entry, true);
    }
}

void response_cache_collect_result(struct response_cache *cache, const char *status_version)
{
    struct cache_entry *entry = cache->running;
    struct command_result result;

    if (entry == NULL) {
        return;
    }
    if (!command_thread_collect_result(cache->command_thread, &result)) {
        return;
    }
    cache->running = NULL;
    uint64_t duration_us = result.finished_us - result.started_us;
    cache->paused_until_us = result.finished_us + (result.is_local ? 0 : duration_us);
    cache->has_run_watched_route_last = entry->is_watched;
    if (entry->is_watched) {
        cache->watcher(cache->watcher_context, &result);
    }
    entry->http_status = choose_http_status(&result, &entry->route);
    if (result.is_error && duration_us >= DAEMON_HUNG_US && result.output != NULL) {
        fail_other_waiting_requests(cache, entry, &result);
        cache->paused_until_us = result.finished_us;
    }
    release_cached_response(entry);
    if (result.output != NULL) {
        entry->response = create_command_response(result.output, result.output_len, &entry->route);
    }
    if (entry->response != NULL) {
        /* Without this header, the page only requests the data once more. */
        (void)MHD_add_response_header(entry->response, "Vipd-Status-Version", status_version);
    }
    entry->command_started_us = result.started_us;
    resume_waiting_requests(entry, entry->response == NULL);
    if (result.output_len >= LARGE_OUTPUT_BYTES) {
        malloc_trim(0);
    }
}

static void drop_expired_cache_entries(struct response_cache *cache, uint64_t now_us)
{
    FOR_ALL(entry, cache->entries) {
        if (entry->is_allocated && is_cache_entry_unused(entry) &&
            entry->last_used_us + IDLE_ENTRY_LIFETIME_US < now_us) {
            clear_cache_entry(entry);
        }
    }
}

/* Returns the entry that has waited longest. The watched route gets every other turn, so that a queue of slow
 * commands does not silence the event streams. */
static struct cache_entry *choose_next_entry(struct response_cache *cache)
{
    struct cache_entry *longest = NULL;

    FOR_ALL(entry, cache->entries) {
        if (entry->scheduled_us == 0) {
            continue;
        }
        if (entry->is_watched && !cache->has_run_watched_route_last) {
            return entry;
        }
        if (longest == NULL || entry->scheduled_us < longest->scheduled_us) {
            longest = entry;
        }
    }
    return longest;
}

int response_cache_start_next_command(struct response_cache *cache)
{
    uint64_t now_us = command_get_monotonic_time_us();

    if (cache->running != NULL) {
        return -1;
    }
    drop_expired_cache_entries(cache, now_us);
    struct cache_entry *next = choose_next_entry(cache);
    if (next == NULL) {
        return -1;
    }
    if (now_us < cache->paused_until_us) {
        return (int)((cache->paused_until_us - now_us) / 1000) + 1;
    }
    cache->running = next;
    command_thread_submit_command(cache->command_thread, &next->route);
    return -1;
}
