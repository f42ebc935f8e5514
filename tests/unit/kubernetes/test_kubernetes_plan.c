/* Tests each rule of the controller's plan with an example. */

#include "kubernetes/decide/usage.h"
#include "kubernetes_bed.h"
#include "table/vip/open_ports.h"

#define LAN "{'lan': {'addresses': ['10.0.1.1-10.0.1.3', 'fd00::100/127']}}"
#define LOCAL "'externalTrafficPolicy': 'Local', 'healthCheckNodePort': 31000"
#define DUAL(policy) "'ipFamilies': ['IPv4', 'IPv6'], 'ipFamilyPolicy': '" policy "DualStack'"
#define BALANCE "'vipd/balance': 'true'"
#define KUBE_VIP(addresses) "'kube-vip.io/loadbalancerIPs': '" addresses "'"
#define OTHER_PROXY "service.kubernetes.io/service-proxy-name"
#define SHARE "'vipd/share': 'k', 'vipd/addresses': '10.0.1.2'"

/* Returns a Service's addresses and the reasons of its Warnings, after the world has settled. */
static const char *describe(struct world *world, const char *name)
{
    static char bytes[512];
    struct buffer text = buffer_from_array(bytes, sizeof bytes);
    const struct kube_service *service = *find_service(world, name);
    CLEANUP(plan_clear) struct plan plan;

    settle(world);
    make_plan(world, true, &plan);
    FOR_FIRST(addr, service->status, service->n_status) {
        buffer_append(buffer_append_separator(&text, " "), ADDR_TEXT(addr));
    }
    FOR_FIRST(warning, plan.warnings, plan.n_warnings) {
        if (warning->service == service) {
            buffer_append(buffer_append_separator(&text, " "), warning->reason);
        }
    }
    return bytes;
}

static const struct cluster_vip *find_vip(struct world *world, const char *name)
{
    settle(world);
    FOR_FIRST(vip, world->cluster.vips, world->cluster.n_vips) {
        if (streq(vip->name, name)) {
            return vip;
        }
    }
    return NULL;
}

static void give_status(struct kube_service *service, const char *address)
{
    struct addr addr = parse_addr(address);

    set_status(service, &addr, 1);
}

static void test_what_a_new_service_gets(void **state)
{
    static const char *const ROWS[][3] = {
        {"", "", "10.0.1.1"},
        {"", "'loadBalancerClass': 'vipd/vip'", "10.0.1.1"},
        {"", "'loadBalancerClass': 'other'", ""},
        {"", "'ipFamilies': ['IPv6']", "fd00::100"},
        {"", "'ipFamilies': ['IPv6', 'IPv4']", "fd00::100 10.0.1.1"},
        {"", "'loadBalancerIP': '10.0.1.3'", "10.0.1.3"},
        {"'vipd/addresses': '10.0.1.2'", "'loadBalancerIP': '10.0.1.3'", "10.0.1.2"},
        {"'vipd/addresses': ' fd00::101 , 10.0.1.2'", DUAL("Require"), "10.0.1.2 fd00::101"},
        {"'metallb.io/loadBalancerIPs': '10.0.2.1'", DUAL("Require"), "10.0.2.1 fd00::100"},
        {"'metallb.universe.tf/address-pool': 'manual'", "", "10.0.2.0"},
        {KUBE_VIP("10.0.2.1,fd00::101"), DUAL("Require"), "10.0.2.1 fd00::101"},
        {KUBE_VIP("10.0.1.2,fd00::101"), "", "10.0.1.2"},
        {KUBE_VIP("10.0.1.2"), "'loadBalancerIP': '10.0.1.3'", "10.0.1.3"},
        {KUBE_VIP("10.0.3.1"), "", "10.0.1.1"},
        {KUBE_VIP("10.0.0.2"), "", "10.0.1.1"},
        {KUBE_VIP("0.0.0.0"), "", "10.0.1.1"},
        {KUBE_VIP("banana"), "", "10.0.1.1"},
        {"'vipd/pool': 'manual'", DUAL("Prefer"), "10.0.2.0"},
        {"'vipd/pool': 'manual'", DUAL("Require"), "PoolExhausted"},
        {"'vipd/pool': 'low'", "", "10.0.0.4"},
        {"'vipd/pool': 'high'", "", "10.0.0.255"},
        {"'vipd/pool': 'none'", "", "AddressNotInPool"},
        {"'vipd/pool': 'theirs'", "", "AddressNotInPool"},
        {"'vipd/addresses': '10.0.3.1'", "", "AddressNotInPool"},
        {"'vipd/addresses': '10.0.9.9'", "", "AddressNotInPool"},
        {"'vipd/addresses': '10.0.1.1', 'vipd/pool': 'manual'", "", "AddressNotInPool"},
        {"'vipd/addresses': '10.0.1.1,10.0.1.2'", "", "AddressNotInPool"},
        {"'vipd/addresses': 'fd00::100'", "", "AddressNotInPool"},
        {"'vipd/addresses': 'banana'", "", "AddressNotInPool"},
        {"'vipd/addresses': '10.0.0.2'", "", "AddressInUse"},
        {"'vipd/addresses': '10.0.0.0'", "", "AddressInUse"},
        {"'vipd/addresses': '10.0.0.254'", "", "AddressInUse"},
        {"'vipd/adresses': '10.0.1.2'", "", "10.0.1.1 UnknownAnnotation"},
        {"'vipd/Pool': 'manual'", "", "10.0.1.1 UnknownAnnotation"},
        {"'example.org/pool': 'manual'", "", "10.0.1.1"},
        {BALANCE, "", "10.0.1.1 NotBalanced"},
        {BALANCE, LOCAL ", 'ports': [{'port': 80}]", "10.0.1.1 NotBalanced"},
        {BALANCE, LOCAL ", 'ports': [{'port': 80, 'nodePort': 1, 'protocol': 'SCTP'}]",
         "10.0.1.1 NotBalanced"},
        {"'vipd/balance': 'yes'", LOCAL, "10.0.1.1 NotBalanced"},
    };

    FOR_ALL(row, ROWS) {
        AUTO_WORLD struct world *world =
            make_world("{'lan': {'addresses': ['10.0.1.1-10.0.1.3', 'fd00::100/127']},"
                       " 'manual': {'addresses': '10.0.2.1/31', 'auto': false},"
                       " 'low': {'addresses': ['10.0.0.0/29'], 'auto': false},"
                       " 'high': {'addresses': ['10.0.0.254/31'], 'auto': false},"
                       " 'theirs': {'addresses': ['10.0.3.1'], 'namespaces': ['other']}}");

        put_service(world, "web", (*row)[0], (*row)[1]);
        assert_string_equal(describe(world, "web"), (*row)[2]);
        assert_int_equal(world->cluster.n_vips, world->services[0]->n_status);
    }
}

static void test_a_status_comes_before_a_request_and_a_request_before_age(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    put_service(world, "oldest", "", "");
    put_service(world, "old", "", "");
    put_service(world, "rival", "'vipd/addresses': '10.0.1.2'", "");
    put_service(world, "asks", "'vipd/addresses': '10.0.1.1'", "");
    give_status(put_service(world, "has", "", ""), "10.0.1.2");
    assert_string_equal(describe(world, "has"), "10.0.1.2");
    assert_string_equal(describe(world, "asks"), "10.0.1.1");
    assert_string_equal(describe(world, "rival"), "AddressInUse");
    assert_string_equal(describe(world, "oldest"), "10.0.1.3");
    assert_string_equal(describe(world, "old"), "PoolExhausted");
}

static void test_a_service_is_renumbered_only_if_it_asks_and_can_be(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    put_service(world, "web", "", "");
    put_service(world, "other", "", "");
    settle(world);
    put_service(world, "web", "'vipd/addresses': '10.0.1.2'", "");
    assert_string_equal(describe(world, "web"), "10.0.1.1 AddressInUse");
    put_service(world, "web", "", "");
    set_pools(world, "{'lan': {'addresses': ['10.0.5.1']}}");
    assert_string_equal(describe(world, "web"), "10.0.1.1 AddressNotInPool");
    assert_int_equal(world->cluster.n_vips, 2);
    put_service(world, "web", "'vipd/addresses': '10.0.5.1'", "");
    assert_string_equal(describe(world, "web"), "10.0.5.1");
    assert_string_equal(ADDR_TEXT(&find_vip(world, "ns.web")->addr), "10.0.5.1");
    assert_int_equal(world->cluster.n_vips, 2);
}

static void test_the_annotation_of_kube_vip_renumbers_nothing(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    put_service(world, "older", "", "");
    put_service(world, "web", KUBE_VIP("10.0.1.1"), "");
    assert_string_equal(describe(world, "web"), "10.0.1.1");
    put_service(world, "web", KUBE_VIP("10.0.1.3"), "");
    assert_string_equal(describe(world, "web"), "10.0.1.1");

    /* The address of a deleted Service is about to be free. */
    delete_service(world, "web");
    put_service(world, "heir", KUBE_VIP("10.0.1.1"), "");
    assert_string_equal(describe(world, "heir"), "10.0.1.1");
}

static void test_only_a_fresh_list_deletes_a_vip_or_frees_its_address(void **state)
{
    AUTO_WORLD struct world *world = make_world("{'lan': {'addresses': ['10.0.1.1'], 'balance': true}}");
    CLEANUP(plan_clear) struct plan plan;

    put_service(world, "web", "", LOCAL);
    set_pods(world, "web", "a");
    settle(world);
    delete_service(world, "web");
    put_service(world, "asks", "'vipd/addresses': '10.0.1.1'", LOCAL);
    put_service(world, "next", "", LOCAL);
    make_plan(world, false, &plan);
    assert_true(plan.needs_fresh_list);
    assert_int_equal(count_changes(&plan) + plan.n_warnings, 0);
    assert_string_equal(describe(world, "asks"), "10.0.1.1");
    assert_int_equal(world->cluster.n_balancers, 0);
}

static void test_a_vip_whose_status_was_not_written_is_used_again(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    put_service(world, "gone", "", "");
    put_service(world, "web", "", "");
    run_pass(world, true, false);
    delete_service(world, "gone");
    assert_string_equal(describe(world, "web"), "10.0.1.2");
}

static void test_a_status_waits_for_the_probe_of_its_address(void **state)
{
    static const enum vip_probe PROBES[] = {VIP_PROBE_PENDING, VIP_PROBE_MET_PROXY};

    FOR_ALL(probe, PROBES) {
        AUTO_WORLD struct world *world = make_world(LAN);

        world->other_probes = *probe;
        put_service(world, "web", "", "");
        assert_string_equal(describe(world, "web"), "");
        assert_string_equal(ADDR_TEXT(&find_vip(world, "ns.web")->addr), "10.0.1.1");
        world->other_probes = VIP_PROBE_PASSED;
        assert_string_equal(describe(world, "web"), "10.0.1.1");
    }
}

static void test_what_a_service_gets_if_hosts_have_addresses_of_its_pool(void **state)
{
    /* The columns are the hosts, the annotations, the spec, and the status with and then without the hosts.
     */
    static const char *const ROWS[][5] = {
        {"10.0.1.1 ", "", "", "10.0.1.2", "10.0.1.2"},
        {"10.0.1.1 10.0.1.2 ", "'vipd/pool': 'lan'", "", "10.0.1.3", "10.0.1.3"},
        {"10.0.1.1 10.0.1.2 10.0.1.3 ", "", "", "", "10.0.1.3"},
        {"fd00::100 ", "", "'ipFamilies': ['IPv4', 'IPv6']", "10.0.1.1 fd00::101", "10.0.1.1 fd00::101"},
        {"10.0.1.1 ", "'vipd/addresses': '10.0.1.1'", "", "", "10.0.1.1"},
        {"10.0.1.1 ", "'kube-vip.io/loadbalancerIPs': '10.0.1.1'", "", "", "10.0.1.1"},
    };

    FOR_ALL(row, ROWS) {
        AUTO_WORLD struct world *world = make_world(LAN);

        world->hosts = (*row)[0];
        put_service(world, "web", (*row)[1], (*row)[2]);
        assert_string_equal(describe(world, "web"), (*row)[3]);
        world->hosts = NULL;
        assert_string_equal(describe(world, "web"), (*row)[4]);
        assert_int_equal(world->cluster.n_vips, world->services[0]->n_status);
    }
}

static void test_a_status_outlasts_a_host_that_answers_for_it(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    world->hosts = "10.0.1.1 10.0.1.2 ";
    give_status(put_service(world, "migrated", "", ""), "10.0.1.1");
    assert_string_equal(describe(world, "migrated"), "10.0.1.1");
    put_service(world, "migrated", "'vipd/addresses': '10.0.1.2'", "");
    assert_string_equal(describe(world, "migrated"), "10.0.1.1");
}

static void test_the_address_of_a_host_is_tried_again_later_or_as_the_last_one(void **state)
{
    AUTO_WORLD struct world *world = make_world("{'lan': {'addresses': ['10.0.1.1-10.0.1.4']}}");

    world->hosts = "10.0.1.1 10.0.1.2 ";
    put_service(world, "first", "", "");
    assert_string_equal(describe(world, "first"), "10.0.1.3");
    world->hosts = "10.0.1.2 ";
    world->now_ms += OCCUPIED_MEMORY_MS;
    put_service(world, "later", "", "");
    assert_string_equal(describe(world, "later"), "10.0.1.1");
    put_service(world, "third", "", "");
    assert_string_equal(describe(world, "third"), "10.0.1.4");
    put_service(world, "waits", "", "");
    put_service(world, "surplus", "", "");
    assert_string_equal(describe(world, "surplus"), "PoolExhausted");
    world->hosts = NULL;
    assert_string_equal(describe(world, "waits"), "10.0.1.2");
}

static void test_a_sharing_key_finds_an_address_that_is_being_probed(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    world->other_probes = VIP_PROBE_PENDING;
    const struct kube_service *udp =
        put_service(world, "udp", "'vipd/share': 'k'", "'ports': [{'port': 80, 'protocol': 'UDP'}]");
    settle(world);
    /* It was created in the same second, and so comes first by its name. */
    put_service(world, "tcp", "'vipd/share': 'k'", "")->object.created = udp->object.created;
    world->other_probes = VIP_PROBE_PASSED;
    assert_string_equal(describe(world, "tcp"), "10.0.1.1");
    assert_string_equal(describe(world, "udp"), "10.0.1.1");
}

static void test_vips_of_administrators_and_addresses_of_other_controllers_are_left_alone(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    *MUST_APPEND(world->cluster.vips, world->cluster.n_vips) =
        (struct cluster_vip){.name = "ns.web", .addr = parse_addr("10.0.1.1")};
    world->is_class_only = true;
    give_status(put_service(world, "classless", "", ""), "10.0.1.2");
    put_service(world, "web", "", "'loadBalancerClass': 'vipd/vip'");
    assert_string_equal(describe(world, "web"), "10.0.1.3");
    assert_int_equal(world->cluster.n_vips, 2);
    assert_memory_equal(world->cluster.vips[1].name, "ns.web-", strlen("ns.web-"));
}

static void test_long_names_end_in_different_hashes(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    put_service(world, FORMAT_TEMP("%063d", 1), "", DUAL("Require"));
    put_service(world, FORMAT_TEMP("%063d", 2), "", "");
    settle(world);
    assert_int_equal(world->cluster.n_vips, 3);
    FOR_FIRST(vip, world->cluster.vips, 3) {
        assert_ptr_equal(find_vip(world, vip->name), vip);
        assert_int_equal(vip->name[NAME_MAX_LEN - 9], '-');
    }
}

static void test_a_local_vip_follows_ready_pods_then_serving_ones_and_else_stays(void **state)
{
    static const struct
    {
        const char *pods;
        uint64_t nodes;
        const char *description;
    } STEPS[] = {
        {"", 0, "10.0.1.1"},
        {"abC", 3, "10.0.1.1"},
        {"Cz", 4, "10.0.1.1"},
        {"", 4, "10.0.1.1"},
        {"z", 4, "10.0.1.1 NoEligibleNode"},
    };
    AUTO_WORLD struct world *world = make_world(LAN);

    put_service(world, "web", "", LOCAL);
    FOR_ALL(step, STEPS) {
        set_pods(world, "web", step->pods);
        assert_string_equal(describe(world, "web"), step->description);
        assert_int_equal(find_vip(world, "ns.web")->nodes, step->nodes);
    }
    put_service(world, "web", "", "");
    assert_int_equal(find_vip(world, "ns.web")->nodes, 0);
}

static void test_an_address_in_no_pool_follows_its_pods(void **state)
{
    AUTO_WORLD struct world *world =
        make_world("{'lan': {'addresses': ['10.0.1.1-10.0.1.3'], 'balance': true}}");

    put_service(world, "plain", "'vipd/balance': 'false'", LOCAL);
    put_service(world, "balanced", "", LOCAL);
    set_pods(world, "plain", "a");
    set_pods(world, "balanced", "a");
    settle(world);
    set_pools(world, "{}");
    set_pods(world, "plain", "ab");
    assert_int_equal(find_vip(world, "ns.plain")->nodes, 1);
    set_pods(world, "plain", "bc");
    set_pods(world, "balanced", "c");
    assert_int_equal(find_vip(world, "ns.plain")->nodes, 6);
    assert_string_equal(describe(world, "plain"), "10.0.1.1 AddressNotInPool");
    assert_int_equal(world->cluster.n_balancers, 1);
    assert_string_equal(ENDPOINT_TEXT(&world->cluster.balancers[0].backends[0]), "10.0.0.3:30080");
}

static void test_a_shared_address_has_all_ports_and_the_common_nodes(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    put_service(world, "tcp", SHARE, LOCAL);
    put_service(world, "udp", SHARE, LOCAL ", 'ports': [{'port': 80, 'protocol': 'UDP'}]");
    put_service(world, "same", SHARE, "");
    put_service(world, "keyless", "'vipd/addresses': '10.0.1.2'", "'ports': [{'port': 81}]");
    set_pods(world, "tcp", "ab");
    set_pods(world, "udp", "bc");
    assert_string_equal(describe(world, "udp"), "10.0.1.2");
    assert_string_equal(describe(world, "same"), "AddressInUse");
    assert_string_equal(describe(world, "keyless"), "AddressInUse");
    assert_int_equal(find_vip(world, "ns.tcp")->nodes, 2);
    assert_string_equal(find_vip(world, "ns.tcp")->ports, "80,80/udp");
    set_pods(world, "udp", "c");
    assert_string_equal(describe(world, "udp"), "10.0.1.2 NoEligibleNode");
    delete_service(world, "tcp");
    assert_int_equal(find_vip(world, "ns.udp")->nodes, 4);
}

/* Gives the Service "web" the ports of `others`, and `n_ports` more from 10000 on. */
static void put_many_ports(struct world *world, const char *others, unsigned n_ports, unsigned step)
{
    char bytes[4096];
    struct buffer ports = buffer_from_array(bytes, sizeof bytes);

    buffer_print(&ports, "'ports': [%s", others);
    for (unsigned i = 0; i < n_ports; i++) {
        buffer_print(&ports, ", {'port': %u}", 10000 + i * step);
    }
    buffer_append(&ports, "]");
    put_service(world, "web", "", bytes);
}

static bool is_open(struct world *world, unsigned port)
{
    const char *list = find_vip(world, "ns.web")->ports;
    struct open_ports item;

    assert_in_range(open_ports_count(list), 1, OPEN_PORTS_MAX);
    while (open_ports_parse_next(&list, &item)) {
        if (item.range.first <= port && port <= item.range.last) {
            return true;
        }
    }
    return false;
}

static void test_neighbouring_ports_become_ranges(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    put_many_ports(world, "{'port': 10001, 'protocol': 'UDP'}", 2, 1);
    assert_string_equal(find_vip(world, "ns.web")->ports, "10000,10001,10001/udp");
    put_many_ports(world, "{'port': 10100, 'protocol': 'UDP'}", 100, 1);
    assert_string_equal(find_vip(world, "ns.web")->ports, "10000-10099,10100/udp");
    assert_string_equal(describe(world, "web"), "10.0.1.1");
}

static void test_too_many_ranges_open_the_narrowest_gaps_with_a_warning(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    put_many_ports(world, "{'port': 31}, {'port': 33}", OPEN_PORTS_MAX - 1, 10);
    assert_true(is_open(world, 31) && is_open(world, 32) && is_open(world, 33) && is_open(world, 10620));
    assert_false(is_open(world, 10001));
    assert_string_equal(describe(world, "web"), "10.0.1.1 UnlistedPortsOpen");

    put_many_ports(world, "{'port': 31}, {'port': 33}", OPEN_PORTS_MAX - 2, 10);
    assert_false(is_open(world, 32));
    assert_string_equal(describe(world, "web"), "10.0.1.1");
}

static void test_a_service_that_kube_proxy_ignores_is_served_with_a_warning(void **state)
{
    static const char *const LABELS[] = {OTHER_PROXY, "service.kubernetes.io/headless"};

    FOR_ALL(label, LABELS) {
        AUTO_WORLD struct world *world = make_world(LAN);
        AUTO_WORLD struct world *without_kube_proxy = make_world(LAN);

        world->label = *label;
        put_service(world, "web", "", "");
        assert_string_equal(find_vip(world, "ns.web")->ports, "80");
        assert_string_equal(describe(world, "web"), "10.0.1.1 IgnoredByKubeProxy");

        without_kube_proxy->label = *label;
        without_kube_proxy->lacks_kube_proxy = true;
        put_service(without_kube_proxy, "web", "", "");
        assert_string_equal(describe(without_kube_proxy, "web"), "10.0.1.1");
    }
}

static struct kube_service *make_unreadable(struct world *world, const char *name)
{
    struct kube_service **service = find_service(world, name);
    AUTO_JSON json_t *json = parse_json(FORMAT_TEMP(
        "{'metadata': {'uid': 'x', 'resourceVersion': '2', 'namespace': 'ns', 'name': '%s'}}", name));

    object_free(*service);
    *service = object_salvage(&KUBE_SERVICE, json);
    return *service;
}

static void test_an_unreadable_service_keeps_what_it_has_and_the_others_go_on(void **state)
{
    for (int has_status = 0; has_status <= 1; has_status++) {
        AUTO_WORLD struct world *world = make_world(LAN);

        put_service(world, "big", BALANCE, LOCAL);
        set_pods(world, "big", "a");
        settle(world);
        struct kube_service *big = make_unreadable(world, "big");
        if (has_status) {
            give_status(big, "10.0.1.1");
        }
        put_service(world, "unborn", "", "");
        make_unreadable(world, "unborn");
        put_service(world, "asks", "'vipd/addresses': '10.0.1.1'", "");
        put_service(world, "web", "", "");
        assert_string_equal(describe(world, "big"), has_status ? "10.0.1.1 Unreadable" : "Unreadable");
        assert_string_equal(describe(world, "unborn"), "Unreadable");
        assert_string_equal(describe(world, "asks"), "AddressInUse");
        assert_string_equal(describe(world, "web"), "10.0.1.2");
        assert_string_equal(find_vip(world, "ns.big")->ports, "80");
        assert_int_equal(world->cluster.n_balancers, 1);
    }
}

static void test_an_unreadable_slice_leaves_its_service_where_it_is(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);
    AUTO_JSON json_t *json =
        parse_json("{'metadata': {'uid': 's', 'resourceVersion': '2', 'namespace': 'ns', 'name': 's', "
                   "'labels': {'kubernetes.io/service-name': 'web'}}}");

    put_service(world, "web", BALANCE, LOCAL);
    set_pods(world, "web", "b");
    settle(world);
    object_free(world->slices[0]);
    world->slices[0] = object_salvage(&KUBE_SLICE, json);
    assert_string_equal(describe(world, "web"), "10.0.1.1 Unreadable");
    assert_int_equal(world->cluster.n_balancers, 1);
    assert_string_equal(ENDPOINT_TEXT(&world->cluster.balancers[0].backends[0]), "10.0.0.2:30080");
}

static void test_balancers_follow_the_pods_and_respect_the_limit(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    put_service(world, "web", BALANCE,
                LOCAL
                ", 'sessionAffinity': 'ClientIP', 'loadBalancerSourceRanges': ['10.9.0.1/16', 'fd09::/64']");
    set_pods(world, "web", "aC");
    assert_int_equal(find_vip(world, "ns.web")->nodes, 0);
    set_pods(world, "web", "");
    settle(world);
    assert_int_equal(world->cluster.n_balancers, 0);
    set_pods(world, "web", "aC");
    settle(world);
    set_pods(world, "web", "z");
    settle(world);
    set_pods(world, "web", "aC");
    const struct balancer *balancer = world->cluster.balancers;
    assert_string_equal(balancer->name, "ns.web.80");
    assert_true(balancer->is_sticky && balancer->check_port == 31000);
    assert_true(balancer->n_backends == 2 && balancer->n_sources == 1);
    assert_string_equal(ENDPOINT_TEXT(&balancer->backends[1]), "10.0.0.3:30080");
    assert_string_equal(PREFIX_TEXT(&balancer->sources[0]), "10.9.0.0/16");

    while (world->cluster.n_balancers < SERVICES_MAX) {
        TEXT_COPY(MUST_APPEND(world->cluster.balancers, world->cluster.n_balancers)->name, "admin");
    }
    put_service(world, "late", BALANCE, LOCAL);
    set_pods(world, "late", "b");
    assert_string_equal(describe(world, "late"), "10.0.1.2 NotBalanced");
    assert_string_equal(describe(world, "web"), "10.0.1.1");
    assert_int_equal(find_vip(world, "ns.late")->nodes, 2);
}

static void test_an_invalid_or_overlapping_pool_keeps_its_former_definition(void **state)
{
    static const char *const INVALID[] = {
        "[]",
        "{'lan': 7}",
        "{'lan': {}}",
        "{'lan': {'addresses': ['10.0.1.9-10.0.1.5']}}",
        "{'lan': {'addresses': ['10.0.1.5-fd00::1']}}",
        "{'lan': {'addresses': ['10.0.1.0/33']}}",
        "{'lan': {'addresses': ['100.0.0.1-200.0.0.1']}}",
        "{'lan': {'addresses': ['10.0.7.1'], 'auto': 'no'}}",
        "{'lan': {'addresses': ['10.0.7.1'], 'autoAssign': false}}",
        "{'lan': {'addresses': ['10.0.7.1'], 'prefix-length': 64}}",
        "{'lan': {'addresses': ['10.0.7.1'], 'vip': {'name': 'x'}}}",
        "{'lan': {'addresses': ['10.0.1.1-10.0.1.3', 'fd00::100/127']}, 'a': {'addresses': ['10.0.0.0/23']}}",
        "{'lan': {'addresses': ['10.0.7.1']}, 'a': {'addresses': ['10.0.7.1']}}",
        "{'lan': {}, 'a': {'addresses': ['10.0.1.1']}}",
    };

    FOR_ALL(pools, INVALID) {
        AUTO_WORLD struct world *world = make_world(LAN);

        set_pools(world, *pools);
        assert_true(world->pools.n_errors > 0);
        assert_int_equal(world->pools.n_items, 1);
        put_service(world, "web", "'vipd/pool': 'lan'", "");
        assert_string_equal(describe(world, "web"), "10.0.1.1");
    }
}

static void test_what_becomes_of_an_address_in_no_pool(void **state)
{
    /* The columns are the pools, the annotations, the former address and the result. */
    static const char *const ROWS[][4] = {
        {LAN, "", "10.0.9.9", "10.0.9.9 AddressNotInPool"},
        {LAN, "'vipd/pool': 'lan'", "10.0.9.9", "10.0.1.1"},
        {LAN, "'vipd/pool': 'gone'", "192.0.2.1", "192.0.2.1 AddressNotInPool AddressNotInPool"},
        {LAN, "", "192.0.2.1", "10.0.1.1"},
        {LAN, "'vipd/addresses': '192.0.2.1'", "192.0.2.1", "192.0.2.1 AddressNotInPool"},
        {"{'lan': {'addresses': ['10.0.1.1']}, 'far': {}}", "", "192.0.2.1", "192.0.2.1 AddressNotInPool"},
        {"{}", "", "192.0.2.1", "192.0.2.1 AddressNotInPool PoolExhausted"},
        /* The ServiceLB of k3s leaves the nodes' own addresses behind. */
        {LAN, "", "10.0.0.2", "10.0.1.1"},
        {"{'lan': {'addresses': ['10.0.0.2', '10.0.1.1']}}", "", "10.0.0.2", "10.0.1.1"},
    };

    FOR_ALL(row, ROWS) {
        AUTO_WORLD struct world *world = make_world((*row)[0]);

        give_status(put_service(world, "web", (*row)[1], ""), (*row)[2]);
        assert_string_equal(describe(world, "web"), (*row)[3]);
    }
}

static void test_a_sharing_key_needs_no_address(void **state)
{
    /* The columns are the second Service's key and spec, and its address. The first one is Local. */
    static const char *const ROWS[][3] = {
        {"k", "'ports': [{'port': 81}]", "10.0.1.1"},
        {"k", "'ports': [{'port': 80}]", "10.0.1.2"},
        {"other", "'ports': [{'port': 81}]", "10.0.1.2"},
        {"k", LOCAL ", 'ports': [{'port': 81}], 'selector': {'app': 'dns'}", "10.0.1.1"},
        {"k", LOCAL ", 'ports': [{'port': 81}], 'selector': {'app': 'web'}", "10.0.1.2"},
    };

    FOR_ALL(row, ROWS) {
        AUTO_WORLD struct world *world = make_world(LAN);

        put_service(world, "first", "'vipd/share': 'k'", LOCAL ", 'selector': {'app': 'dns'}");
        put_service(world, "second", FORMAT_TEMP("'metallb.io/allow-shared-ip': '%s'", (*row)[0]), (*row)[1]);
        assert_string_equal(describe(world, "second"), (*row)[2]);
    }
}

static void test_the_warning_quotes_the_error_of_a_pool(void **state)
{
    static const char *const ANNOTATIONS[] = {"", "'vipd/pool': 'lan'", "'vipd/addresses': '10.0.1.1'"};

    FOR_ALL(annotations, ANNOTATIONS) {
        AUTO_WORLD struct world *world = make_world("{'lan': {'adresses': ['10.0.1.1']}}");
        CLEANUP(plan_clear) struct plan plan;

        put_service(world, "web", *annotations, "");
        make_plan(world, true, &plan);
        assert_int_equal(plan.n_warnings, 1);
        assert_non_null(strstr(plan.warnings[0].message, "\"adresses\" is unknown"));
    }
}

static void test_an_address_leaves_a_marked_node_if_a_better_one_runs(void **state)
{
    /* The VIP is on a. The last column has the members to which it is confined, or 0 if it stays. */
    static const struct
    {
        const char *marks, *pods;
        bool is_b_down;
        uint64_t confined;
    } ROWS[] = {
        {"---", "abc", false, 0}, {"-xn", "abc", false, 0}, {"x--", "abc", false, 6},
        {"c-x", "abc", false, 2}, {"nxn", "abc", false, 2}, {"xxn", "abc", false, 0},
        {"nnn", "abc", false, 0}, {"x--", "a", false, 0},   {"x--", "ac", false, 4},
        {"x-x", "abc", true, 0},  {"f--", "abc", false, 0}, {"xfx", "abc", false, 2},
    };

    FOR_ALL(row, ROWS) {
        AUTO_WORLD struct world *world = make_world(LAN);
        CLEANUP(plan_clear) struct plan plan;

        put_service(world, "web", "", LOCAL);
        set_pods(world, "web", row->pods);
        struct cluster_vip *vip = (struct cluster_vip *)find_vip(world, "ns.web");
        uint64_t allowed = vip->nodes;
        vip->owner = 1;
        set_nodes(world, row->marks);
        world->cluster.members[1].is_running = !row->is_b_down;
        make_plan(world, true, &plan);
        assert_int_equal(plan.n_evacuated_vips > 0 ? plan.evacuated_vips[0].nodes : 0, row->confined);
        assert_int_equal(count_changes(&plan), 0);
        if (row->confined != 0) {
            vip->nodes = row->confined;
            assert_int_equal(find_vip(world, "ns.web")->nodes, row->confined);
            vip->owner = row->confined & -row->confined;
            assert_int_equal(find_vip(world, "ns.web")->nodes, allowed);
        }
    }
}

static void test_a_pool_chooses_its_nodes_by_labels(void **state)
{
    AUTO_WORLD struct world *world =
        make_world("{'lan': {'addresses': ['10.0.1.1'], 'nodeSelector': {'edge': 'yes'}}}");

    put_service(world, "web", "", "");
    assert_null(find_vip(world, "ns.web"));
    set_nodes(world, "e-e");
    assert_int_equal(find_vip(world, "ns.web")->nodes, 5);
    set_nodes(world, "-e-");
    assert_int_equal(find_vip(world, "ns.web")->nodes, 2);
    set_nodes(world, "---");
    assert_string_equal(describe(world, "web"), "10.0.1.1 NoEligibleNode");
    assert_int_equal(find_vip(world, "ns.web")->nodes, 2);

    CLEANUP(plan_clear) struct plan plan;
    make_plan(world, true, &plan);
    assert_non_null(strstr(plan.warnings[0].message, "10.0.1.1 stays on its former nodes"));
}

static void test_an_address_outside_the_subnets_gets_the_nodes_interface(void **state)
{
    static const char *const ROWS[][2] = {
        {"'addresses': '10.0.1.1'", ""},
        {"'addresses': '192.0.2.1'", "eth0"},
        {"'addresses': '192.0.2.1', 'vip': {'bgp': true}", ""},
        {"'addresses': '192.0.2.1', 'vip': {'dev': 'eth1'}", ""},
    };

    FOR_ALL(row, ROWS) {
        AUTO_WORLD struct world *world = make_world(FORMAT_TEMP("{'lan': {%s}}", (*row)[0]));
        CLEANUP(plan_clear) struct plan plan;

        put_service(world, "web", "", "");
        make_plan(world, true, &plan);
        assert_string_equal(plan.new_vips[0].interface != NULL ? plan.new_vips[0].interface : "", (*row)[1]);
    }
}

static void test_only_the_addresses_of_a_migration_wait_for_members(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    world->awaits_members = true;
    give_status(put_service(world, "old", "", ""), "10.0.1.1");
    put_service(world, "new", "", "");
    assert_string_equal(describe(world, "new"), "10.0.1.2");
    assert_null(find_vip(world, "ns.old"));
    world->awaits_members = false;
    assert_non_null(find_vip(world, "ns.old"));
}

static void test_no_vip_becomes_exclusive_while_another_branch_may_run(void **state)
{
    AUTO_WORLD struct world *world = make_world(LAN);

    world->may_have_other_branch = true;
    put_service(world, "old", "", "");
    settle(world);
    set_pools(world, "{'lan': {'addresses': ['10.0.1.1-10.0.1.3'], 'vip': {'stateless': false}}}");
    put_service(world, "new", "", "");
    run_pass(world, true, false);
    assert_int_equal(world->cluster.n_vips, 1);
    assert_true(world->cluster.vips[0].is_stateless);
    world->may_have_other_branch = false;
    assert_false(find_vip(world, "ns.new")->is_stateless || find_vip(world, "ns.old")->is_stateless);
}

static void test_when_the_check_of_kube_proxy_is_required(void **state)
{
    static const struct
    {
        enum proxy_check check;
        bool has_vip, is_port_open, is_wanted;
    } ROWS[] = {
        {PROXY_CHECK_ABSENT, false, false, true},   {PROXY_CHECK_PRESENT, true, false, true},
        {PROXY_CHECK_UNPASSED, true, false, false}, {PROXY_CHECK_UNPASSED, true, true, true},
        {PROXY_CHECK_UNUSED, true, false, false},   {PROXY_CHECK_ABSENT, true, false, false},
        {PROXY_CHECK_ABSENT, true, true, true},
    };

    FOR_ALL(row, ROWS) {
        struct cluster_vip vip = {.is_managed = true};
        const struct cluster cluster = {.vips = &vip, .n_vips = row->has_vip, .proxy_check = row->check};

        assert_int_equal(cluster_wants_proxy_check(&cluster, row->is_port_open), row->is_wanted);
    }
}

static void test_the_metrics_count_each_used_address_once(void **state)
{
    AUTO_WORLD struct world *world =
        make_world("{'lan': {'addresses': ['10.0.0.3', '10.0.1.255-10.0.2.1', 'fd00::1:0/112']}}");
    CLEANUP(plan_clear) struct plan plan;

    put_service(world, "tcp", "'vipd/share': 'k'", "");
    put_service(world, "udp", "'vipd/share': 'k'", "'ports': [{'port': 81}]");
    put_service(world, "pending", "'vipd/pool': 'none'", "");
    settle(world);
    make_plan(world, true, &plan);
    AUTO_FREE char *text = usage_format_metrics(&world->pools, &plan);
    assert_non_null(strstr(text, "\nvipd_pool_addresses{pool=\"lan\",family=\"ipv4\"} 4\n"));
    assert_non_null(strstr(text, "\nvipd_pool_addresses{pool=\"lan\",family=\"ipv6\"} 65536\n"));
    assert_non_null(strstr(text, "\nvipd_pool_addresses_used{pool=\"lan\",family=\"ipv4\"} 2\n"));
    assert_non_null(strstr(text, "\nvipd_pending_services 1\n"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_a_new_service_gets),
        cmocka_unit_test(test_a_status_comes_before_a_request_and_a_request_before_age),
        cmocka_unit_test(test_a_service_is_renumbered_only_if_it_asks_and_can_be),
        cmocka_unit_test(test_the_annotation_of_kube_vip_renumbers_nothing),
        cmocka_unit_test(test_only_a_fresh_list_deletes_a_vip_or_frees_its_address),
        cmocka_unit_test(test_a_vip_whose_status_was_not_written_is_used_again),
        cmocka_unit_test(test_a_status_waits_for_the_probe_of_its_address),
        cmocka_unit_test(test_what_a_service_gets_if_hosts_have_addresses_of_its_pool),
        cmocka_unit_test(test_a_status_outlasts_a_host_that_answers_for_it),
        cmocka_unit_test(test_the_address_of_a_host_is_tried_again_later_or_as_the_last_one),
        cmocka_unit_test(test_a_sharing_key_finds_an_address_that_is_being_probed),
        cmocka_unit_test(test_vips_of_administrators_and_addresses_of_other_controllers_are_left_alone),
        cmocka_unit_test(test_long_names_end_in_different_hashes),
        cmocka_unit_test(test_a_local_vip_follows_ready_pods_then_serving_ones_and_else_stays),
        cmocka_unit_test(test_an_address_in_no_pool_follows_its_pods),
        cmocka_unit_test(test_a_shared_address_has_all_ports_and_the_common_nodes),
        cmocka_unit_test(test_neighbouring_ports_become_ranges),
        cmocka_unit_test(test_too_many_ranges_open_the_narrowest_gaps_with_a_warning),
        cmocka_unit_test(test_a_service_that_kube_proxy_ignores_is_served_with_a_warning),
        cmocka_unit_test(test_an_unreadable_service_keeps_what_it_has_and_the_others_go_on),
        cmocka_unit_test(test_an_unreadable_slice_leaves_its_service_where_it_is),
        cmocka_unit_test(test_balancers_follow_the_pods_and_respect_the_limit),
        cmocka_unit_test(test_an_invalid_or_overlapping_pool_keeps_its_former_definition),
        cmocka_unit_test(test_what_becomes_of_an_address_in_no_pool),
        cmocka_unit_test(test_a_sharing_key_needs_no_address),
        cmocka_unit_test(test_the_warning_quotes_the_error_of_a_pool),
        cmocka_unit_test(test_an_address_leaves_a_marked_node_if_a_better_one_runs),
        cmocka_unit_test(test_a_pool_chooses_its_nodes_by_labels),
        cmocka_unit_test(test_an_address_outside_the_subnets_gets_the_nodes_interface),
        cmocka_unit_test(test_only_the_addresses_of_a_migration_wait_for_members),
        cmocka_unit_test(test_no_vip_becomes_exclusive_while_another_branch_may_run),
        cmocka_unit_test(test_when_the_check_of_kube_proxy_is_required),
        cmocka_unit_test(test_the_metrics_count_each_used_address_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
