#ifndef VIPD_KUBERNETES_CLIENT_API_H
#define VIPD_KUBERNETES_CLIENT_API_H

/*
 * Requests to the API server, with the pod's service account. A `struct api` belongs to one thread.
 *
 * A request returns its HTTP status, or API_NO_RESPONSE. After a failure, api_get_error() describes it.
 */

#include "kubernetes/read/cache.h"

#define API_NO_RESPONSE 0
#define HTTP_OK 200
#define HTTP_NOT_FOUND 404
#define HTTP_CONFLICT 409

struct api;
struct api_watch;

/* Call this once, before any thread starts. Returns false after logging what the pod lacks. */
bool api_init(void);

struct api *api_new(void);
void api_free(struct api *api);

/* Returns the pod's namespace. */
const char *api_get_namespace(void);

static inline bool api_is_success(int status)
{
    return status >= HTTP_OK && status < 300;
}

/* Returns whether the server has refused this one request, and other requests may well succeed. */
bool api_is_refusal(int status);

const char *api_get_error(const struct api *api);

/*
 * Sends a request and waits for its response. `body` may be NULL; with PATCH, it is a merge patch. After a
 * success, *ret is the returned object, which the caller releases. `ret` may be NULL.
 */
int api_call(struct api *api, const char *method, const char *path, const json_t *body, json_t **ret);

/* Lists all pages of `path`, which ends with `?` or `&`, into a cache. Returns false after a failure. */
bool api_list(struct api *api, const char *path, struct cache *cache);

/* Begins to watch `path` from the cache's version. api_poll() applies the events. */
struct api_watch *api_begin_watch(struct api *api, const char *path, struct cache *cache);

/* Waits at most that long for events of the watches, and applies them. */
void api_poll(struct api *api, int timeout_ms);

enum watch_state
{
    WATCH_RUNNING,
    WATCH_ENDED, /* The server has ended it in good order. */
    WATCH_FAILED,
};

enum watch_state api_get_watch_state(const struct api_watch *watch);
const char *api_get_watch_error(const struct api_watch *watch);

/* Ends and frees a watch. It accepts NULL. */
void api_end_watch(struct api_watch *watch);

/* Returns whether the time that a Retry-After header has demanded is not over. Requests then fail at once. */
bool api_is_paused(const struct api *api);

#endif
