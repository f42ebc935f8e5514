/* Tests properties of the controller's plan in histories that seeds draw, and its cost with many Services. */

#include <malloc.h>
#include <time.h>

#include "kubernetes/support/map.h"
#include "kubernetes_bed.h"

#define SEEDS_N 150
#define STEPS_N 40

static uint32_t draw(uint64_t *seed, uint32_t bound)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(*seed >> 33) % bound;
}

#define DRAW_FROM(seed, array) (array)[draw(seed, countof(array))]

static const char *const POOLS[] = {
    "{'lan': {'addresses': ['10.0.0.0/29', 'fd00::100/127']}, 'extra': {'addresses': ['10.0.1.1'], 'auto': "
    "false}}",
    "{'lan': {'addresses': ['10.0.0.5-10.0.0.9'], 'balance': true, 'vip': {'nodes': ['a', 'b']}}}",
    "{'lan': {'addresses': ['10.0.0.4/30', 'fd00::100/126'], 'vip': {'stateless': false}}, 'extra': {}}",
};

static void change_something(struct world *world, uint64_t *seed)
{
    static const char *const NAMES[] = {"p", "q", "r", "s", "t", "u"};
    static const char *const PODS[] = {"", "a", "bc", "Ab", "C", "z"};
    static const char *const ANNOTATIONS[] = {"",
                                              "",
                                              "'vipd/balance': 'true'",
                                              "'vipd/pool': 'extra'",
                                              "'vipd/addresses': '10.0.0.5'",
                                              "'vipd/addresses': '10.0.0.2'",
                                              "'vipd/addresses': '10.0.0.6', 'vipd/share': 'k'",
                                              "'vipd/addresses': '10.0.0.6', 'vipd/share': 'k'"};
    static const char *const SPECS[] = {
        "", "'ports': [{'port': 81}]", "'externalTrafficPolicy': 'Local', 'healthCheckNodePort': 9",
        "'ipFamilies': ['IPv4', 'IPv6']",
        "'ipFamilies': ['IPv4', 'IPv6'], 'ipFamilyPolicy': 'PreferDualStack'"};
    const char *name = DRAW_FROM(seed, NAMES);
    uint32_t kind = draw(seed, 10);

    if (kind < 5) {
        const char *annotations = DRAW_FROM(seed, ANNOTATIONS);
        put_service(world, name, annotations, DRAW_FROM(seed, SPECS));
    } else if (kind < 7) {
        delete_service(world, name);
    } else if (kind < 9) {
        set_pods(world, name, DRAW_FROM(seed, PODS));
    } else {
        set_pools(world, DRAW_FROM(seed, POOLS));
    }
}

static bool has_address(const struct kube_service *service, const struct addr *wanted)
{
    FOR_FIRST(addr, service->status, service->n_status) {
        if (addr_equal(addr, wanted)) {
            return true;
        }
    }
    return false;
}

static void check_status_change(const struct world *world, const struct status_change *change)
{
    const struct kube_service *service = change->service;
    struct kube_service changed = {.status = (struct addr *)change->addresses,
                                   .n_status = change->n_addresses};

    FOR_FIRST(addr, service->status, service->n_status) {
        int family = family_of(addr);
        bool has_asked =
            service->asked[family].family != 0 || service->pool != NULL || !service->has_family[family];

        assert_true(has_asked || has_address(&changed, addr));
    }
    FOR_FIRST(addr, change->addresses, change->n_addresses) {
        if (has_address(service, addr)) {
            continue;
        }
        assert_non_null(pools_find_by_address(&world->pools, addr));
        assert_false(addr->family == 4 && addr->bytes[2] == 0 && addr->bytes[3] <= 3);
        FOR_FIRST(other, world->services, world->n_services) {
            assert_true(!has_address(*other, addr) ||
                        (service->share_digest != 0 && service->share_digest == (*other)->share_digest));
        }
    }
}

static void check_plan(struct world *world, bool is_list_fresh)
{
    CLEANUP(plan_clear) struct plan plan;
    CLEANUP(plan_clear) struct plan reversed;

    make_plan(world, is_list_fresh, &plan);
    assert_true(is_list_fresh || plan.n_deleted_vips == 0);
    for (size_t i = 0; i < plan.n_deleted_vips; i++) {
        FOR_FIRST(service, world->services, world->n_services) {
            assert_false(has_address(*service, &plan.deleted_vips[i]->addr));
        }
    }
    FOR_FIRST(change, plan.statuses, plan.n_statuses) {
        check_status_change(world, change);
    }
    for (size_t i = 0; i < world->n_services / 2; i++) {
        struct kube_service *swapped = world->services[i];

        world->services[i] = world->services[world->n_services - 1 - i];
        world->services[world->n_services - 1 - i] = swapped;
    }
    make_plan(world, is_list_fresh, &reversed);
    assert_int_equal(count_changes(&reversed), count_changes(&plan));
    for (size_t i = 0; i < plan.n_statuses; i++) {
        assert_ptr_equal(reversed.statuses[i].service, plan.statuses[i].service);
        assert_memory_equal(reversed.statuses[i].addresses, plan.statuses[i].addresses,
                            2 * sizeof(struct addr));
    }
}

/* Each VIP has its own name and address, and a Service. Each Service has its VIPs, or a Warning. */
static void check_settled_world(const struct world *world)
{
    CLEANUP(plan_clear) struct plan plan;
    struct map keys = {0};

    make_plan(world, true, &plan);
    FOR_FIRST(vip, world->cluster.vips, world->cluster.n_vips) {
        bool is_used = false;

        FOR_FIRST(service, world->services, world->n_services) {
            is_used = is_used || has_address(*service, &vip->addr);
        }
        assert_true(is_used);
        assert_null(map_put(&keys, vip->name, vip));
        assert_null(map_put(&keys, ADDR_TEXT(&vip->addr), vip));
    }
    FOR_FIRST(warning, plan.warnings, plan.n_warnings) {
        map_put(&keys, warning->service->object.uid, warning);
    }
    FOR_FIRST(service, world->services, world->n_services) {
        assert_true((*service)->n_status > 0 || map_get(&keys, (*service)->object.uid) != NULL);
        FOR_FIRST(addr, (*service)->status, (*service)->n_status) {
            assert_non_null(map_get(&keys, ADDR_TEXT(addr)));
        }
    }
    map_clear(&keys, NULL);
}

static void test_random_histories(void **state)
{
    for (uint64_t first_seed = 1; first_seed <= SEEDS_N; first_seed++) {
        AUTO_WORLD struct world *world = make_world(POOLS[0]);
        uint64_t seed = first_seed;

        for (int step = 0; step < STEPS_N; step++) {
            bool is_list_fresh = draw(&seed, 3) == 0;

            world->hosts = draw(&seed, 2) == 0 ? "10.0.0.4 10.0.0.6 fd00::100 " : NULL;
            world->other_probes = draw(&seed, 4) == 0 ? VIP_PROBE_PENDING : VIP_PROBE_PASSED;
            change_something(world, &seed);
            check_plan(world, is_list_fresh);
            run_pass(world, is_list_fresh, draw(&seed, 4) != 0);
        }
        world->hosts = NULL;
        world->other_probes = VIP_PROBE_PASSED;
        settle(world);
        check_settled_world(world);
    }
}

struct cost
{
    double processor_s;
    size_t heap_bytes; /* A build with sanitizers reports 0. */
};

static struct cost measure_plans(unsigned n_services)
{
    AUTO_WORLD struct world *world = make_world("{'lan': {'addresses': ['10.0.128.0/17', 'fd00::1:0/112']}}");
    struct cost cost = {.processor_s = 1e9};

    for (unsigned i = 0; i < n_services; i++) {
        const char *spec = i % 2 == 0 ? "'externalTrafficPolicy': 'Local'" : "";

        *MUST_APPEND(world->services, world->n_services) =
            make_service(world, FORMAT_TEMP("s%u", i), "", spec);
    }
    for (int round = 0; round < 3; round++) {
        CLEANUP(plan_clear) struct plan plan;
        clock_t begun = clock();

        make_plan(world, true, &plan);
        double processor_s = (double)(clock() - begun) / CLOCKS_PER_SEC;
        cost.processor_s = MIN(cost.processor_s, processor_s);
        cost.heap_bytes = mallinfo2().uordblks + mallinfo2().hblkhd;
        assert_int_equal(plan.n_new_vips, n_services);
    }
    assert_int_equal(run_pass(world, true, true), n_services); /* These changes are the VIPs. */
    assert_int_equal(run_pass(world, true, true), n_services); /* These are the statuses. */
    assert_int_equal(run_pass(world, true, true), 0);
    print_message("%u Services: a plan takes %.1f ms, with %.1f MB\n", n_services, 1000 * cost.processor_s,
                  (double)cost.heap_bytes / 1e6);
    return cost;
}

/* A cost that grew with the square of the number would be a hundred times as high. */
static void test_the_cost_grows_with_the_number_of_services(void **state)
{
    struct cost thousand = measure_plans(1000);
    struct cost ten_thousand = measure_plans(10000);

    assert_true(ten_thousand.processor_s < 50 * MAX(thousand.processor_s, 0.01));
    assert_true(ten_thousand.heap_bytes < 25000000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_histories),
        cmocka_unit_test(test_the_cost_grows_with_the_number_of_services),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
