/*
 * Tests the form of a VIP's address in the real kernel: its prefix length, its scope and its position in the
 * interface's address list. Also tests that netlink_convert() corrects a wrong form.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "netns.h"

#include "io/net/netlink.h"

#define LIFETIME_S 60
#define UNLIMITED_BUDGET_MS 3600000
#define FIRST_ADDRESS "ip -o -4 addr show dev v0 | head -n 1"

static uv_loop_t loop;
static struct netlink *netlink;
static int n_unrouted; /* reports of a VIP whose local route is gone */

static void ignore_address_change(void *ud, const struct addr *addr, bool present, bool marked)
{
}

static void count_unrouted_vip(void *ud, const struct addr *addr)
{
    n_unrouted++;
}

static int set_up_namespace_and_netlink(void **state)
{
    static const struct netlink_ops OPS = {.address = ignore_address_change, .deaf = count_unrouted_vip};
    static const struct netlink_config CONFIG = {.n = 0};

    close(netns_new());
    sh("ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up && ip link set lo up "
       "&&"
       " sysctl -qw net.ipv4.conf.all.promote_secondaries=0 net.ipv4.conf.v0.promote_secondaries=0");
    n_unrouted = 0;
    assert_int_equal(uv_loop_init(&loop), 0);
    return netlink_init(&netlink, &loop, &CONFIG, &OPS, NULL);
}

static int close_netlink_and_loop(void **state)
{
    netlink_close(netlink);
    uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static struct netlink_item make_vip_address_request(const char *text, bool with_subnet_length)
{
    struct netlink_item item = {
        .dev = "v0", .with_subnet_length = with_subnet_length, .preferred = with_subnet_length};

    assert_int_equal(prefix_parse(text, &item.address, NULL), 0);
    return item;
}

static struct netlink_item add_vip(const char *text, bool with_subnet_length)
{
    struct netlink_item item = make_vip_address_request(text, with_subnet_length);

    assert_int_equal(netlink_add(netlink, &item, 1, LIFETIME_S, 0), 1);
    assert_int_equal(item.result, 0);
    return item;
}

static enum netlink_form sync_cache_and_classify_vip_address(const struct netlink_item *item)
{
    assert_int_equal(netlink_sync(netlink), 0);
    return netlink_check_form(netlink, item);
}

static void convert_vip_address_and_assert_result(struct netlink_item *item)
{
    assert_int_equal(sync_cache_and_classify_vip_address(item), NETLINK_FORM_NEEDS_CONVERTING);
    netlink_convert(netlink, item, LIFETIME_S);
    assert_int_equal(item->result, 0);
    assert_int_equal(sync_cache_and_classify_vip_address(item), NETLINK_FORM_CORRECT);
    assert_false(says("ip -4 addr show dev v0", "peer"));
}

static void test_vip_is_listed_after_the_hosts_address(void **state)
{
    sh("ip addr add 10.0.0.1/24 dev v0");
    struct netlink_item vip = add_vip("10.0.0.50/24", false);

    assert_true(says(FIRST_ADDRESS, "10.0.0.1/24"));
    assert_true(says("ip -4 addr show dev v0", "10.0.0.50/32 scope global"));
    assert_int_equal(sync_cache_and_classify_vip_address(&vip), NETLINK_FORM_CORRECT);

    sh("ip addr add 10.1.0.1/24 dev v0");
    assert_int_equal(sync_cache_and_classify_vip_address(&vip), NETLINK_FORM_CORRECT);

    sh("ip addr del 10.0.0.1/24 dev v0");
    assert_true(says(FIRST_ADDRESS, "10.0.0.50/32"));
    convert_vip_address_and_assert_result(&vip);
    assert_true(says(FIRST_ADDRESS, "10.1.0.1/24"));
}

static void test_removing_the_primary_vip_keeps_the_others(void **state)
{
    struct netlink_item first = add_vip("10.0.0.50/24", true);
    struct netlink_item second = add_vip("10.0.0.51/24", true);

    (void)add_vip("10.0.0.52/24", true);
    assert_int_equal(netlink_address_del(netlink, &first.address.addr), 0);
    uv_run(&loop, UV_RUN_NOWAIT);

    assert_true(says("ip -4 addr show dev v0", "10.0.0.51/24 scope global"));
    assert_true(says("ip -4 addr show dev v0", "10.0.0.52/24 scope global"));
    assert_int_equal(sync_cache_and_classify_vip_address(&second), NETLINK_FORM_CORRECT);
    assert_int_equal(n_unrouted, 0);
    assert_true(says("cat /proc/sys/net/ipv4/conf/v0/promote_secondaries", "0"));
}

static void test_host_address_replaces_a_vip_as_primary_address_of_the_subnet(void **state)
{
    (void)add_vip("10.0.0.50/24", true);
    sh("ip addr add 10.0.0.1/24 dev v0");

    struct netlink_item vip = make_vip_address_request("10.0.0.50/24", false);
    convert_vip_address_and_assert_result(&vip);
    assert_true(says(FIRST_ADDRESS, "10.0.0.1/24"));
    assert_true(says("ip route get 10.0.0.9", "src 10.0.0.1 "));
}

static void test_flush_keeps_the_hosts_secondary_address(void **state)
{
    (void)add_vip("10.0.0.50/24", true);
    sh("ip addr add 10.0.0.1/24 dev v0");

    assert_int_equal(netlink_flush_marked(netlink, NULL, NULL), 1);
    assert_true(says(FIRST_ADDRESS, "10.0.0.1/24"));
}

/*
 * netlink_convert() must not remove the address even for a moment. The kernel deletes a route as soon as its
 * source address, or the interface's last address, is gone.
 */
static void test_changing_a_vips_prefix_length_never_removes_the_address(void **state)
{
    (void)add_vip("10.0.0.50/24", false);
    sh("ip route add 192.0.2.0/24 dev v0 src 10.0.0.50");

    struct netlink_item with_subnet = make_vip_address_request("10.0.0.50/24", true);
    convert_vip_address_and_assert_result(&with_subnet);
    assert_true(says(FIRST_ADDRESS, "10.0.0.50/24"));

    struct netlink_item host_prefix = make_vip_address_request("10.0.0.50/24", false);
    convert_vip_address_and_assert_result(&host_prefix);
    sh("ip addr add 10.0.0.1/24 dev v0");
    convert_vip_address_and_assert_result(&host_prefix);
    assert_true(says("ip route", "192.0.2.0/24"));
}

static void test_vips_beyond_the_limit_get_a_host_prefix_except_the_first_of_a_subnet(void **state)
{
    struct netlink_item vips[NETLINK_SUBNET_VIPS_MAX + 3];
    const int n = countof(vips);

    for (int i = 0; i < n; i++) {
        vips[i] = make_vip_address_request(i < n - 2 ? "10.0.0.0/16" : "10.1.0.0/16", true);
        vips[i].address.addr.bytes[3] = (uint8_t)(i + 1);
    }
    assert_int_equal(netlink_add(netlink, vips, n, LIFETIME_S, UNLIMITED_BUDGET_MS), n);
    for (int i = 0; i < n; i++) {
        bool shows_subnet = i < NETLINK_SUBNET_VIPS_MAX || i == n - 2;
        assert_int_equal(mirror_find(netlink_mirror(netlink), &vips[i].address.addr)->len,
                         shows_subnet ? 16 : 32);
        assert_int_equal(sync_cache_and_classify_vip_address(&vips[i]), NETLINK_FORM_CORRECT);
    }

    assert_int_equal(netlink_address_del(netlink, &vips[n - 2].address.addr), 0);
    convert_vip_address_and_assert_result(&vips[n - 1]);
}

static void test_ipv6_vip_is_deprecated_unless_requested_as_preferred(void **state)
{
    struct netlink_item vip = add_vip("2001:db8::50/64", true);

    assert_true(says("ip -6 addr show dev v0 -deprecated", "2001:db8::50/64"));
    vip.preferred = false;
    convert_vip_address_and_assert_result(&vip);
    assert_true(says("ip -6 addr show dev v0 deprecated", "2001:db8::50/64"));

    vip.with_subnet_length = false;
    assert_int_equal(sync_cache_and_classify_vip_address(&vip), NETLINK_FORM_NEEDS_REPLACING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_vip_is_listed_after_the_hosts_address,
                                        set_up_namespace_and_netlink, close_netlink_and_loop),
        cmocka_unit_test_setup_teardown(test_removing_the_primary_vip_keeps_the_others,
                                        set_up_namespace_and_netlink, close_netlink_and_loop),
        cmocka_unit_test_setup_teardown(test_host_address_replaces_a_vip_as_primary_address_of_the_subnet,
                                        set_up_namespace_and_netlink, close_netlink_and_loop),
        cmocka_unit_test_setup_teardown(test_flush_keeps_the_hosts_secondary_address,
                                        set_up_namespace_and_netlink, close_netlink_and_loop),
        cmocka_unit_test_setup_teardown(test_changing_a_vips_prefix_length_never_removes_the_address,
                                        set_up_namespace_and_netlink, close_netlink_and_loop),
        cmocka_unit_test_setup_teardown(
            test_vips_beyond_the_limit_get_a_host_prefix_except_the_first_of_a_subnet,
            set_up_namespace_and_netlink, close_netlink_and_loop),
        cmocka_unit_test_setup_teardown(test_ipv6_vip_is_deprecated_unless_requested_as_preferred,
                                        set_up_namespace_and_netlink, close_netlink_and_loop),
    };

    if (!netns_available()) {
        return EXIT_SKIPPED;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
