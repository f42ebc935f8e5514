/* Applies the pages of lists and the events of watches. See cache.h. */

#include "kubernetes/read/cache.h"

#include "kubernetes/support/memory.h"

#define CONTINUE_MAX_LEN 4096

static const char MALFORMED_OBJECT[] = "an object is malformed";
static const char TRUNCATED[] = "the response is incomplete";

static void replace_text(char **text, const char *replacement)
{
    free(*text);
    *text = replacement != NULL ? must_copy(replacement) : NULL;
}

static const char *store_object(struct map *objects, const struct object_kind *kind, const json_t *json,
                                bool is_abridged)
{
    const char *stated_kind = json_get_text(json, "kind"); /* The items of a list have none. */

    if (stated_kind[0] != '\0' && !streq(stated_kind, kind->name)) {
        return MALFORMED_OBJECT;
    }
    if (kind->is_irrelevant != NULL && kind->is_irrelevant(json)) {
        object_free(map_remove(objects, json_get_text(json_object_get(json, "metadata"), "uid")));
        return NULL;
    }
    struct object *object = is_abridged ? NULL : object_read(kind, json);
    if (object == NULL) {
        object = object_salvage(kind, json);
    }
    if (object == NULL) {
        return MALFORMED_OBJECT;
    }
    object_free(map_put(objects, object->uid, object));
    return objects->n_entries > kind->n_max ? "there are too many objects" : NULL;
}

void cache_defer(struct cache *cache, const json_t *json)
{
    (void)store_object(&cache->deferred, cache->kind, json, false); /* The watch brings the object anyway. */
}

void cache_apply_deferred(struct cache *cache)
{
    AUTO_FREE struct object **objects = map_list_values(&cache->deferred);

    for (size_t i = 0; i < cache->deferred.n_entries; i++) {
        bool is_cached = map_get(&cache->objects, objects[i]->uid) != NULL;

        object_free(is_cached ? map_put(&cache->objects, objects[i]->uid, objects[i]) : objects[i]);
        cache->n_changes++;
    }
    map_clear(&cache->deferred, NULL);
}

/* ---------------------------------------------------------------- Lists */

static const char *on_item(void *ud, json_t *json, bool is_abridged)
{
    struct cache *cache = ud;

    return store_object(&cache->listed, cache->kind, json, is_abridged);
}

static bool is_list_of(const json_t *page, const struct object_kind *kind)
{
    const char *stated_kind = json_get_text(page, "kind");
    const json_t *items = json_object_get(page, "items");
    size_t len = strlen(kind->name);

    if (strncmp(stated_kind, kind->name, len) != 0 || !streq(stated_kind + len, "List")) {
        return false;
    }
    /* The splitter has taken out all items, unless their key is spelt with escapes. */
    return json_is_null(items) || (json_is_array(items) && json_array_size(items) == 0);
}

static const char *on_page(void *ud, json_t *page, bool is_abridged)
{
    struct cache *cache = ud;
    const json_t *metadata = json_object_get(page, "metadata");
    const json_t *continuation = json_object_get(metadata, "continue");
    const char *version = json_get_text(metadata, "resourceVersion");
    const char *token = json_get_text(metadata, "continue");

    if (cache->is_page_complete || is_abridged || !is_list_of(page, cache->kind) ||
        !object_is_identifier(version)) {
        return "the response is not the requested list";
    }
    if ((!json_is_absent(continuation) && !json_is_string(continuation)) ||
        strlen(token) > CONTINUE_MAX_LEN) {
        return "the token for the next page is malformed";
    }
    if (cache->n_pages > CACHE_PAGES_MAX || (cache->next_page != NULL && streq(cache->next_page, token))) {
        return "the list does not end";
    }
    replace_text(&cache->version, version);
    replace_text(&cache->next_page, token[0] != '\0' ? token : NULL);
    cache->is_page_complete = true;
    return NULL;
}

void cache_begin_list(struct cache *cache)
{
    map_clear(&cache->listed, object_free);
    replace_text(&cache->next_page, NULL);
    cache->n_pages = 0;
}

void cache_begin_page(struct cache *cache)
{
    splitter_clear(&cache->splitter);
    cache->splitter = (struct splitter){.on_object = on_page, .on_item = on_item, .ud = cache};
    cache->n_pages++;
    cache->page_bytes = 0;
    cache->is_page_complete = false;
}

const char *cache_end_page(struct cache *cache)
{
    if (!cache->is_page_complete || !splitter_is_between_objects(&cache->splitter)) {
        return TRUNCATED;
    }
    if (cache->next_page == NULL) {
        map_clear(&cache->objects, object_free);
        cache->objects = cache->listed;
        cache->listed = (struct map){0};
        cache->n_changes++;
    }
    return NULL;
}

/* ---------------------------------------------------------------- Watches */

static const char *apply_event(struct cache *cache, const char *type, const json_t *object, bool is_abridged)
{
    const char *uid = json_get_text(json_object_get(object, "metadata"), "uid");

    if (streq(type, "ADDED") || streq(type, "MODIFIED")) {
        cache->n_changes++;
        return store_object(&cache->objects, cache->kind, object, is_abridged);
    }
    if (streq(type, "DELETED") && object_is_identifier(uid)) {
        object_free(map_remove(&cache->objects, uid));
        cache->n_changes++;
        return NULL;
    }
    return streq(type, "BOOKMARK") ? NULL : "an event is malformed";
}

static const char *on_event(void *ud, json_t *event, bool is_abridged)
{
    struct cache *cache = ud;
    const json_t *object = json_object_get(event, "object");
    const char *version = json_get_text(json_object_get(object, "metadata"), "resourceVersion");
    const char *type = json_get_text(event, "type");

    if (streq(type, "ERROR")) {
        return "the server has ended the watch with an error";
    }
    if (!object_is_identifier(version)) {
        return MALFORMED_OBJECT;
    }
    replace_text(&cache->version, version);
    return apply_event(cache, type, object, is_abridged);
}

void cache_begin_watch(struct cache *cache)
{
    splitter_clear(&cache->splitter);
    cache->splitter = (struct splitter){.on_object = on_event, .ud = cache};
}

const char *cache_end_watch(const struct cache *cache)
{
    return splitter_is_between_objects(&cache->splitter) ? NULL : TRUNCATED;
}

/* ---------------------------------------------------------------- Both */

const char *cache_add_bytes(struct cache *cache, const char *bytes, size_t len)
{
    bool is_list = cache->splitter.on_item != NULL;

    if (is_list) {
        cache->page_bytes += len;
        if (cache->page_bytes > CACHE_PAGE_BYTES_MAX) {
            return "a page is too large";
        }
    }
    return splitter_add(&cache->splitter, bytes, len);
}

void cache_clear(struct cache *cache)
{
    cache_begin_list(cache);
    map_clear(&cache->deferred, object_free);
    map_clear(&cache->objects, object_free);
    replace_text(&cache->version, NULL);
    splitter_clear(&cache->splitter);
}
