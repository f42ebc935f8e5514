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
            assert_true(n_bytes <= SPLITTER_INPUT_BYTES_MAX);
        }
    }
}

#define SERVICE_META "'metadata': {'uid': 'big', 'resourceVersion': '7', 'namespace': 'ns', 'name': 'big'"
#define SERVICE_STATUS "'status': {'loadBalancer': {'ingress': [{'ip': '10.0.1.1'}]}}"
#define SERVICE_LIST "{'kind': 'ServiceList', 'metadata': {'resourceVersion': '5'}, 'items': ["
#define SERVICE(uid, type) "{" META(uid) ", 'spec': {'type': '" type "', 'ports': [{'port': 80}]}}"

static void add_repeated(struct cache *cache, const char *text, size_t n_times)
{
    for (size_t i = 0; i < n_times; i++) {
        assert_null(add_text(cache, text));
    }
}

static void test_a_service_with_10000_ports_is_read(void **state)
{
    CLEANUP(cache_clear) struct cache cache = {.kind = &KUBE_SERVICE};

    cache_begin_watch(&cache);
    assert_null(add_text(&cache, "{'type': 'ADDED', 'object': {" SERVICE_META ", 'managedFields': [{"));
    add_repeated(&cache,
                 "'k:{\\'port\\':1}': {'.': {}, 'f:name': {}, 'f:port': {}, 'f:protocol': {}, 'f:t': {}},",
                 10000);
    assert_null(add_text(&cache, "'.': {}}]}, 'spec': {'ports': ["));
    add_repeated(&cache, "{'name': 'p', 'protocol': 'UDP', 'port': 1, 'targetPort': 1},", 9999);
    assert_null(add_text(&cache, "{'port': 2}], 'type': 'LoadBalancer'}}}"));
    const struct kube_service *service = map_get(&cache.objects, "big");
    assert_int_equal(service->n_ports, 10000);
}

static void test_an_unreadable_service_fails_no_list_and_no_watch(void **state)
{
    static const struct
    {
        const char *before, *repeated, *after;
        size_t n_times;
    } ROWS[] = {
        {"}, 'spec': {'ports': [", "{'port': 1},", "{'port': 2}]", SPLITTER_OBJECT_VALUES_MAX / 2},
        {", 'labels': {", "'a': ']',", "'b': ''}}, 'spec': {'ports': [{'port': 2}]",
         SPLITTER_OBJECT_VALUES_MAX},
        {", 'finalizers': ['", "xxxxxxxx", "']}, 'spec': {'ports': [{'port': 2}]",
         SPLITTER_OBJECT_BYTES_MAX / 8},
        {"}, 'spec': {'ports': [", "", "{'port': 2, 'protocol': 'QUIC'}]", 0},
    };
    static const char *const FRAMES[][2] = {
        {SERVICE_LIST, "," SERVICE("web", "LoadBalancer") "]}"},
        {"{'type': 'ADDED', 'object': ", "} {'type': 'ADDED', 'object': " SERVICE("web", "LoadBalancer") "}"},
    };

    FOR_ALL(row, ROWS) {
        FOR_ALL(frame, FRAMES) {
            CLEANUP(cache_clear) struct cache cache = {.kind = &KUBE_SERVICE};
            bool is_list = frame == FRAMES;

            (is_list ? cache_begin_page : cache_begin_watch)(&cache);
            assert_null(add_text(&cache, FORMAT_TEMP("%s{" SERVICE_META "%s", (*frame)[0], row->before)));
            add_repeated(&cache, row->repeated, row->n_times);
            assert_null(add_text(&cache, row->after));
            assert_null(add_text(&cache, ", 'type': 'LoadBalancer'}, " SERVICE_STATUS "}"));
            assert_null(add_text(&cache, (*frame)[1]));
            assert_null(is_list ? cache_end_page(&cache) : cache_end_watch(&cache));

            const struct kube_service *big = map_get(&cache.objects, "big");
            const struct kube_service *web = map_get(&cache.objects, "web");
            assert_true(big->n_ports == 0 && big->n_status == 1 && web->n_ports == 1);
            assert_true(big->object.is_unreadable && !web->object.is_unreadable);
        }
    }
}

static void test_only_load_balancers_are_cached(void **state)
{
    CLEANUP(cache_clear) struct cache cache = {.kind = &KUBE_SERVICE};

    assert_null(
        add_page(&cache, SERVICE_LIST SERVICE("a", "ClusterIP") "," SERVICE("b", "LoadBalancer") "]}"));
    assert_true(cache.objects.n_entries == 1 && map_get(&cache.objects, "b") != NULL);
    cache_begin_watch(&cache);
    assert_null(add_text(&cache, "{'type': 'MODIFIED', 'object': " SERVICE("b", "NodePort") "}"));
    assert_int_equal(cache.objects.n_entries, 0);
}

/* A pod that was left out would look like a node that has gone. */
static void test_an_unreadable_pod_of_the_chart_fails_the_list(void **state)
{
    CLEANUP(cache_clear) struct cache cache = {.kind = &KUBE_POD};

    assert_non_null(add_page(
        &cache, "{'kind': 'PodList', 'metadata': {'resourceVersion': '5'}, 'items': [{" META("a") "}]}"));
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
        cmocka_unit_test(test_a_service_with_10000_ports_is_read),
        cmocka_unit_test(test_an_unreadable_service_fails_no_list_and_no_watch),
        cmocka_unit_test(test_only_load_balancers_are_cached),
        cmocka_unit_test(test_an_endless_event_is_rejected),
        cmocka_unit_test(test_an_unreadable_pod_of_the_chart_fails_the_list),
        cmocka_unit_test(test_the_secret_is_read_as_written),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
