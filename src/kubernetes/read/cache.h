#ifndef VIPD_KUBERNETES_READ_CACHE_H
#define VIPD_KUBERNETES_READ_CACHE_H

/*
 * All objects of one kind, as the responses to a list and a watch describe them. It does no I/O.
 *
 * A list is cache_begin_list(), and then for each page cache_begin_page(), cache_add_bytes() and
 * cache_end_page(). A watch is cache_begin_watch(), cache_add_bytes() and cache_end_watch(). A function that
 * returns a string returns NULL, or why the response is rejected. After that, only a new list may follow.
 */

#include "kubernetes/read/object.h"
#include "kubernetes/read/splitter.h"
#include "kubernetes/support/map.h"

/* A page has room for 500 objects that have all the annotations that Kubernetes permits. */
#define CACHE_PAGE_BYTES_MAX (160u << 20)
#define CACHE_PAGES_MAX 4096

/* The caller zeroes the struct and sets `kind`. It may read the members of the first group. */
struct cache
{
    const struct object_kind *kind;
    struct map objects; /* by uid */
    char *version;      /* the resourceVersion from which a watch continues */
    char *next_page;    /* the token for the next page, or NULL once the list is complete */
    uint64_t n_changes;

    struct splitter splitter;
    struct map listed; /* the objects of an incomplete list */
    struct map deferred;
    size_t n_pages;
    size_t page_bytes;
    bool is_page_complete;
};

void cache_begin_list(struct cache *cache);
void cache_begin_page(struct cache *cache);
const char *cache_add_bytes(struct cache *cache, const char *bytes, size_t len);

/* After the last page, the listed objects replace the cached ones. */
const char *cache_end_page(struct cache *cache);

void cache_begin_watch(struct cache *cache);
const char *cache_end_watch(const struct cache *cache);

/*
 * Keeps an object that the API server has returned for a write, ahead of its event in the watch. It replaces
 * the cached one in cache_apply_deferred(), so pointers to that stay valid until then.
 */
void cache_defer(struct cache *cache, const json_t *json);
void cache_apply_deferred(struct cache *cache);

/* Frees all memory. The cache is empty afterwards. */
void cache_clear(struct cache *cache);

#endif
