/* Tests against the real kernel that a host with only link-local or deprecated IPv6 addresses does not use a
 * VIP as its source address. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "netns.h"

#include "io/net/link_local.h"
#include "io/net/nlsock.h"

#define SHOW_RULES_AND_ROUTES "ip -6 rule; ip -6 route show table all"

/* Creates a network namespace with two interfaces, which have the link-local addresses fe80::a and fe80::b.
 * The first interface also has a VIP. */
static void set_up_link_local_host(void)
{
    close(netns_new());
    sh("ip link set lo up && ip link add v0 type veth peer name v1 && ip link set v0 addrgenmode none && ip "
       "link set v1 addrgenmode none &&"
       " ip link set v0 up && ip link set v1 up && ip addr add fe80::a/64 dev v0 nodad && ip addr add "
       "fe80::b/64 dev v1 nodad &&"
       " ip addr add fd00::50/128 dev v0 nodad noprefixroute valid_lft 600 preferred_lft 0 metric 0x76000000 "
       "&&"
       " ip -6 route add fd00::/64 dev v0 proto 118");
}

static void assert_route_lookup_contains(const char *destination, const char *expected)
{
    char command[128];
    snprintf(command, sizeof command, "ip -6 route get %s", destination);
    if (!says(command, expected)) {
        char *text = output(command);
        print_error("%s is not in: %s\n", expected, text);
        free(text);
        fail();
    }
}

static void test_each_kind_of_route_is_copied_with_the_hosts_source_address(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_link_local_host();
    sh("ip -6 route add default via fe80::1 dev v0 metric 1024 proto ra && ip -6 route append default via "
       "fe80::2 dev v1 metric 1024 proto ra &&"
       " ip -6 route add 2001:db8:1::/48 via fe80::3 dev v1 mtu 1400 && ip -6 route add 2001:db8:2::/48 src "
       "fd00::50 dev v0 &&"
       " ip -6 route add unreachable 2001:db8:3::/48 && ip -6 route add 2001:db8:4::/48 nexthop via fe80::4 "
       "dev v0 nexthop via fe80::5 dev v0");
    assert_route_lookup_contains("2001:db8::1", "src fd00::50");
    assert_int_equal(link_local_sync_source_routes(true), 1);
    assert_route_lookup_contains("fd00::1", "src fe80::a");
    assert_route_lookup_contains("2001:db8::1", "src fe80::");
    assert_route_lookup_contains("2001:db8:1::1", "via fe80::3 dev v1");
    assert_route_lookup_contains("2001:db8:1::1", "src fe80::b");
    /* A route with an explicit `src` keeps that source. */
    assert_route_lookup_contains("2001:db8:2::1", "src fd00::50");
    assert_route_lookup_contains("2001:db8:4::1", "src fe80::a");
    assert_route_lookup_contains("2001:db8:4::1 from fd00::50", "from fd00::50 via fe80::");
    assert_false(says("ip -6 route get 2001:db8:3::1 2>&1", "src"));

    char *once = output(SHOW_RULES_AND_ROUTES);
    assert_int_equal(link_local_sync_source_routes(true), 1);
    char *twice = output(SHOW_RULES_AND_ROUTES);
    assert_string_equal(twice, once);
    sh("ip -6 route del 2001:db8:1::/48 && ip addr add fd00::9/64 dev v1 nodad");
    assert_int_equal(link_local_sync_source_routes(true),
                     0); /* With a global address the host needs no route copies. */
    sh("ip addr del fd00::9/64 dev v1 && ip -6 route add 2001:db8:1::/48 via fe80::3 dev v1 mtu 1400");
    assert_int_equal(link_local_sync_source_routes(true), 1);
    assert_int_equal(link_local_sync_source_routes(false), 0);
    assert_false(says(SHOW_RULES_AND_ROUTES, "proto 119"));
    free(once);
    free(twice);
}

/* The host's address becomes deprecated when a router withdraws its prefix. The source must still be the
 * address that Linux would choose without the VIP. */
static void test_deprecated_host_address_is_preferred_to_vip(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_link_local_host();
    sh("ip addr add fd00::9/64 dev v1 nodad valid_lft 600 preferred_lft 0 && ip -6 route add default via "
       "fe80::1 dev v0");
    assert_int_equal(link_local_sync_source_routes(true), 1);
    assert_route_lookup_contains("2001:db8::1", "src fd00::9");
    assert_route_lookup_contains("fe80::1", "src fe80::a");

    /* An administrator adds a deprecated address for a service to the outgoing interface. */
    sh("ip addr add fd01::9/128 dev v0 nodad preferred_lft 0");
    assert_int_equal(link_local_sync_source_routes(true), 1);
    assert_route_lookup_contains("2001:db8::1", "src fd01::9");
    sh("ip addr del fd01::9/128 dev v0 && ip addr change fd00::9/64 dev v1 valid_lft 600 preferred_lft 600");
    assert_int_equal(link_local_sync_source_routes(true), 0);
    assert_route_lookup_contains("2001:db8::1", "src fd00::9");
}

static void test_all_route_copies_are_removed_if_there_are_too_many_routes(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_link_local_host();
    assert_int_equal(link_local_sync_source_routes(true), 1);
    sh("for i in $(seq 300); do echo \"route add 2001:db8:$i::/48 via fe80::1 dev v0\"; done | ip -6 -batch "
       "-");
    assert_int_equal(link_local_sync_source_routes(true), -E2BIG);
    assert_false(says(SHOW_RULES_AND_ROUTES, "proto 119"));
}

static void test_disabling_ipv6_removes_the_rules(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_link_local_host();
    assert_int_equal(link_local_sync_source_routes(true), 1);

    /* When IPv6 is disabled, the kernel deletes the route copies but keeps the rules. */
    sh("echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6");
    assert_int_equal(link_local_sync_source_routes(true), 0);
    assert_false(says(SHOW_RULES_AND_ROUTES, "proto 119"));
}

static void test_monitor_ignores_own_route_changes(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_link_local_host();
    AUTO_NLSOCK struct nl_sock *monitor = NULL;
    assert_int_equal(nlsock_open_monitor(&monitor), 0);
    link_local_set_route_subscription(monitor, true);
    assert_int_equal(link_local_sync_source_routes(true), 1);
    assert_false(link_local_poll_route_changes(monitor));
    sh("ip -6 route add default via fe80::1 dev v0");
    assert_true(link_local_poll_route_changes(monitor));
    link_local_set_route_subscription(monitor, false);
    sh("ip -6 route del default via fe80::1 dev v0 table main");
    assert_false(link_local_poll_route_changes(monitor));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_kind_of_route_is_copied_with_the_hosts_source_address),
        cmocka_unit_test(test_deprecated_host_address_is_preferred_to_vip),
        cmocka_unit_test(test_all_route_copies_are_removed_if_there_are_too_many_routes),
        cmocka_unit_test(test_disabling_ipv6_removes_the_rules),
        cmocka_unit_test(test_monitor_ignores_own_route_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
