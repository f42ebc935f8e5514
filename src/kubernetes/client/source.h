#ifndef VIPD_KUBERNETES_CLIENT_SOURCE_H
#define VIPD_KUBERNETES_CLIENT_SOURCE_H

/* Keeps the cache of one kind of object current: it lists, watches, and lists again after any error. */

#include "kubernetes/client/api.h"

/* The caller may read the members of the first group. */
struct source
{
    struct cache cache;
    bool is_current;           /* The last list has succeeded, and no watch has failed since. */
    uint64_t n_lists;          /* counts the complete lists */
    uint64_t listed_ms;        /* the end of the last one */
    uint64_t list_duration_ms; /* and its duration */

    struct api *api;
    char *path;
    struct api_watch *watch;
    uint64_t watch_begun_ms;
    uint64_t next_request_ms;
    uint32_t n_failures;
};

/* `path` is as for api_list(). */
void source_init(struct source *source, struct api *api, const struct object_kind *kind, const char *path);
void source_clear(struct source *source);

/* Sends the request that is due, if any. It waits for a list, but not for a watch. */
void source_advance(struct source *source);

/* Ends the watch, so that the next request is a list. */
void source_invalidate(struct source *source);

#endif
