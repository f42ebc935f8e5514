/* Tests that only complete and valid responses of the API server change the cache. */

#include "kubernetes/read/cache.h"
#include "kubernetes/read/secret.h"
#include "kubernetes_bed.h"

#define META(uid) "'metadata': {'uid': '" uid "', 'resourceVersion': '7', 'namespace': 'ns', 'name': 'web'}"
#define SLICE(uid) "{" META(uid) ", 'endpoints': null, 'x': '\\\\\\']}'}"
#define PAGE(more, items)                                                                                    \
    "{'kind': 'EndpointSliceList', 'metadata': {'resourceVersion': '5'" more "}, 'items': [" items "]}"

/* Adds the text byte by byte. Returns the rejection, or NULL. */
static const char *add_text(struct cache *cache, const char *text)
{
    const char *rejection = NULL;

    for (; *text != '\0' && rejection == NULL; text++) {
        rejection = cache_add_bytes(cache, *text == '\'' ? "\"" : text, 1);
    }
    return rejection;
}

static const char *add_page(struct cache *cache, const char *text)
{
    cache_begin_page(cache);
    const char *rejection = add_text(cache, text);
    return rejection != NULL ? rejection : cache_end_page(cache);
}

static void list_one_slice(struct cache *cache)
{
    cache_begin_list(cache);
    assert_null(add_page(cache, PAGE("", SLICE("old"))));
}

static void test_the_last_page_replaces_the_cache(void **state)
{
    CLEANUP(cache_clear) struct cache cache = {.kind = &KUBE_SLICE};

    list_one_slice(&cache);
    cache_begin_list(&cache);
    assert_null(add_page(&cache, PAGE(", 'continue': 'next'", SLICE("a") "," SLICE("b"))));
    assert_string_equal(cache.next_page, "next");
    assert_non_null(map_get(&cache.objects, "old"));
    assert_null(add_page(&cache, PAGE("", SLICE("c"))));
    assert_null(map_get(&cache.objects, "old"));
    assert_int_equal(cache.objects.n_entries, 3);
}

static void test_a_bad_page_is_not_an_empty_list(void **state)
{
    static const char *const PAGES[] = {
        "",
        "{}",
        "[]",
        "<html>",
        "{'kind': 'Status', 'metadata': {'resourceVersion': '5'}, 'items': []}",
        "{'kind': 'EndpointSliceList', 'metadata': {'resourceVersion': '5'}}",
        "{'kind': 'EndpointSliceList', 'metadata': {}, 'items': []}",
        "{'kind': 'EndpointSliceList', 'metadata': {'resourceVersion': '5'}, 'it\\u0065ms': [{}]}",
        "{'kind': 'EndpointSliceList', 'metadata': {'resourceVersion': '5'}, 'items': [",
        PAGE(", 'continue': 7", ""),
        PAGE("", "null"),
        PAGE("", "{}"),
        PAGE("", "{" META("a") ", 'endpoints': 7}"),
        PAGE("", "") PAGE("", ""),
    };

    FOR_ALL(page, PAGES) {
        CLEANUP(cache_clear) struct cache cache = {.kind = &KUBE_SLICE};

        list_one_slice(&cache);
        cache_begin_list(&cache);
        assert_non_null(add_page(&cache, *page));
        assert_non_null(map_get(&cache.objects, "old"));
    }
}

static void test_events_change_the_cache_and_its_version(void **state)
{
    CLEANUP(cache_clear) struct cache cache = {.kind = &KUBE_SLICE};

    list_one_slice(&cache);
    cache_begin_watch(&cache);
    assert_null(add_text(
        &cache,
        "{'type': 'ADDED', 'object': " SLICE(
            "new") "}\n"
                   "{'type': 'DELETED', 'object': " SLICE(
                       "old") "}\n"
                              "{'type': 'BOOKMARK', 'object': {'metadata': {'resourceVersion': '9'}}}\n"));
    assert_null(cache_end_watch(&cache));
    assert_true(cache.objects.n_entries == 1 && map_get(&cache.objects, "new") != NULL);
    assert_string_equal(cache.version, "9");
    assert_null(add_text(&cache, "{'type': 'ERROR', "));
    assert_non_null(cache_end_watch(&cache));
    assert_non_null(add_text(&cache, "'object': {'kind': 'Status', 'code': 410}}"));
}

static void test_an_endless_event_is_rejected(void **state)
{
    static const char *const ROWS[][2] = {{"{'x': '", "xxxxxxxx"}, {"{'x': [", "{},"}, {"{'x': ", "["}};

    FOR_ALL(row, ROWS) {
        CLEANUP(cache_clear) struct cache cache = {.kind = &KUBE_SLICE};
        size_t n_bytes = 0;

        cache_begin_watch(&cache);
        assert_null(add_text(&cache, (*row)[0]));
        while (add_text(&cache, (*row)[1]) == NULL) {
            n_bytes += strlen((*row)[1]);
            assert_true(n_bytes <= SPLITTER_OBJECT_BYTES_MAX);
        }
    }
}

static void test_the_secret_is_read_as_written(void **state)
{
    struct cluster_secret written;
    struct cluster_secret read;

    TEXT_PRINT(written.key, "%056d9f9f9fff", 1);
    TEXT_PRINT(written.founder, "02%058dfff999", 1);
    AUTO_JSON json_t *json = secret_write(&written, NULL);
    assert_true(secret_read(json, &read));
    assert_memory_equal(&read, &written, sizeof read);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_last_page_replaces_the_cache),
        cmocka_unit_test(test_a_bad_page_is_not_an_empty_list),
        cmocka_unit_test(test_events_change_the_cache_and_its_version),
        cmocka_unit_test(test_an_endless_event_is_rejected),
        cmocka_unit_test(test_the_secret_is_read_as_written),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
