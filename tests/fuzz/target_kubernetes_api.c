/* Fuzzes the readers of the API server's responses (kubernetes/read/), and makes a plan from what they
 * accept. */

#include "fuzz.h"
#include "kubernetes/decide/membership.h"
#include "kubernetes/decide/plan.h"
#include "kubernetes/read/cache.h"
#include "kubernetes/read/secret.h"
#include "kubernetes/read/settings.h"
#include "kubernetes/support/memory.h"

/* The result must not depend on the pieces in which the bytes arrive. */
static bool read_page(struct cache *cache, const char *bytes, size_t size, size_t piece_size)
{
    cache_begin_list(cache);
    cache_begin_page(cache);
    for (size_t at = 0; at < size; at += piece_size) {
        if (cache_add_bytes(cache, bytes + at, MIN(piece_size, size - at)) != NULL) {
            return false;
        }
    }
    return cache_end_page(cache) == NULL;
}

static void read_as_page_and_as_watch(struct cache *cache, const char *bytes, size_t size)
{
    bool is_page = read_page(cache, bytes, size, size);

    FUZZ_CHECK(is_page || cache->objects.n_entries == 0);
    FUZZ_CHECK(read_page(cache, bytes, size, 7) == is_page);
    cache_begin_watch(cache);
    (void)cache_add_bytes(cache, bytes, size); /* The events before a bad one are applied. */
}

static void make_plans(const struct cache *service_cache, const struct cache *slice_cache,
                       const struct cache *pod_cache)
{
    static const struct cluster CLUSTER = {.members = {{.name = "a", .endpoint = {{4, {10, 0, 0, 1}}, 1}}},
                                           .n_members = 1};
    static const struct occupied NO_OCCUPIED_ADDRESS;
    AUTO_FREE const struct kube_service **services = map_list_values(&service_cache->objects);
    AUTO_FREE const struct kube_slice **slices = map_list_values(&slice_cache->objects);
    AUTO_FREE const struct kube_pod **pods = map_list_values(&pod_cache->objects);
    CLEANUP(pools_clear) struct pools pools = {0};
    CLEANUP(plan_clear) struct plan plan;
    struct membership_plan membership;
    size_t n_pods = pod_cache->objects.n_entries;

    pools_update(&pools, "{\"lan\": {\"addresses\": [\"10.0.0.0/29\", \"fd00::/126\"]}}", NULL, NULL);
    plan_make(&(struct plan_input){.services = services,
                                   .n_services = service_cache->objects.n_entries,
                                   .slices = slices,
                                   .n_slices = slice_cache->objects.n_entries,
                                   .pods = pods,
                                   .n_pods = n_pods,
                                   .pools = &pools,
                                   .cluster = &CLUSTER,
                                   .occupied = &NO_OCCUPIED_ADDRESS},
              &plan);
    FOR_FIRST(vip, plan.new_vips, plan.n_new_vips) {
        FUZZ_CHECK(pools_find_by_address(&pools, &vip->address.addr) != NULL);
        FUZZ_CHECK(!addr_equal(&vip->address.addr, &CLUSTER.members[0].endpoint.addr));
    }
    membership_plan(
        &(struct membership_input){.pods = pods, .n_pods = n_pods, .cluster = &CLUSTER, .founder = ""},
        &membership);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cache caches[] = {{.kind = &KUBE_SERVICE},
                             {.kind = &KUBE_SLICE},
                             {.kind = &KUBE_POD},
                             {.kind = &KUBE_SETTINGS},
                             {.kind = &KUBE_NODE}};
    AUTO_JSON json_t *json = json_loadb((const char *)data, size, 0, NULL);
    struct cluster_secret secret;

    FUZZ_CHECK(secret_read(json, &secret) == (secret.key[0] != '\0'));
    FOR_ALL(cache, caches) {
        read_as_page_and_as_watch(cache, (const char *)data, size);
    }
    make_plans(&caches[0], &caches[1], &caches[2]);
    FOR_ALL(cache, caches) {
        cache_clear(cache);
    }
    return 0;
}
