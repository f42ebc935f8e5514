/* The source of what an IPv6 host sends that has no address of its own but link-local, as the kernel sees it. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "netns.h"

#include "io/net/link_local.h"
#include "io/net/nlsock.h"

#define SHOWN "ip -6 rule; ip -6 route show table all"

/* Two interfaces with link-local addresses fe80::a and fe80::b, and a VIP on the first. */
static void prepare(void)
{
    close(netns_new());
    sh("ip link set lo up && ip link add v0 type veth peer name v1 && ip link set v0 addrgenmode none && ip link set v1 addrgenmode none &&"
       " ip link set v0 up && ip link set v1 up && ip addr add fe80::a/64 dev v0 nodad && ip addr add fe80::b/64 dev v1 nodad &&"
       " ip addr add fd00::50/128 dev v0 nodad noprefixroute valid_lft 600 preferred_lft 0 && ip -6 route add fd00::/64 dev v0 proto 118");
}

static void speaks(const char *to, const char *from)
{
    char command[128];
    snprintf(command, sizeof command, "ip -6 route get %s", to);
    if (!says(command, from)) {
        char *text = output(command);
        print_error("%s is not in: %s\n", from, text);
        free(text);
        fail();
    }
}

static void test_each_kind_of_route(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    prepare();
    sh("ip -6 route add default via fe80::1 dev v0 metric 1024 proto ra && ip -6 route append default via fe80::2 dev v1 metric 1024 proto ra &&"
       " ip -6 route add 2001:db8:1::/48 via fe80::3 dev v1 mtu 1400 && ip -6 route add 2001:db8:2::/48 src fd00::50 dev v0 &&"
       " ip -6 route add unreachable 2001:db8:3::/48 && ip -6 route add 2001:db8:4::/48 nexthop via fe80::4 dev v0 nexthop via fe80::5 dev v0");
    speaks("2001:db8::1", "src fd00::50");
    assert_int_equal(link_local_set(true), 1);
    speaks("fd00::1", "src fe80::a");
    speaks("2001:db8::1", "src fe80::");
    speaks("2001:db8:1::1", "via fe80::3 dev v1");
    speaks("2001:db8:1::1", "src fe80::b");
    speaks("2001:db8:2::1", "src fd00::50"); /* somebody said so */
    speaks("2001:db8:4::1", "src fe80::a");
    speaks("2001:db8:4::1 from fd00::50", "from fd00::50 via fe80::");
    assert_false(says("ip -6 route get 2001:db8:3::1 2>&1", "src"));

    char *once = output(SHOWN);
    assert_int_equal(link_local_set(true), 1);
    char *twice = output(SHOWN);
    assert_string_equal(twice, once);
    sh("ip -6 route del 2001:db8:1::/48 && ip addr add fd00::9/64 dev v1 nodad");
    assert_int_equal(link_local_set(true), 0); /* it has another address */
    sh("ip addr del fd00::9/64 dev v1 && ip -6 route add 2001:db8:1::/48 via fe80::3 dev v1 mtu 1400");
    assert_int_equal(link_local_set(true), 1);
    assert_int_equal(link_local_set(false), 0);
    assert_false(says(SHOWN, "proto 119"));
    free(once);
    free(twice);
}

/* As when the router withdraws the prefix: what Linux would use if there was no VIP. */
static void test_the_hosts_own_address_is_deprecated(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    prepare();
    sh("ip addr add fd00::9/64 dev v1 nodad valid_lft 600 preferred_lft 0 && ip -6 route add default via fe80::1 dev v0");
    assert_int_equal(link_local_set(true), 1);
    speaks("2001:db8::1", "src fd00::9");
    speaks("fe80::1", "src fe80::a");
    sh("ip addr add fd01::9/128 dev v0 nodad preferred_lft 0"); /* a service's, by hand */
    assert_int_equal(link_local_set(true), 1);
    speaks("2001:db8::1", "src fd01::9");
    sh("ip addr del fd01::9/128 dev v0 && ip addr change fd00::9/64 dev v1 valid_lft 600 preferred_lft 600");
    assert_int_equal(link_local_set(true), 0);
    speaks("2001:db8::1", "src fd00::9");
}

static void test_more_than_there_is_room_for(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    prepare();
    assert_int_equal(link_local_set(true), 1);
    sh("for i in $(seq 300); do echo \"route add 2001:db8:$i::/48 via fe80::1 dev v0\"; done | ip -6 -batch -");
    assert_int_equal(link_local_set(true), -E2BIG);
    assert_false(says(SHOWN, "proto 119"));
}

static void test_ipv6_is_switched_off(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    prepare();
    assert_int_equal(link_local_set(true), 1);
    sh("echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6"); /* which takes the copies away, and not the rules */
    assert_int_equal(link_local_set(true), 0);
    assert_false(says(SHOWN, "proto 119"));
}

static void test_only_what_others_do_is_heard(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    prepare();
    AUTO_NLSOCK struct nl_sock *monitor = NULL;
    assert_int_equal(nlsock_open_monitor(&monitor), 0);
    link_local_subscribe(monitor, true);
    assert_int_equal(link_local_set(true), 1);
    assert_false(link_local_routes_changed(monitor));
    sh("ip -6 route add default via fe80::1 dev v0");
    assert_true(link_local_routes_changed(monitor));
    link_local_subscribe(monitor, false);
    sh("ip -6 route del default via fe80::1 dev v0 table main");
    assert_false(link_local_routes_changed(monitor));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_kind_of_route),
        cmocka_unit_test(test_the_hosts_own_address_is_deprecated),
        cmocka_unit_test(test_more_than_there_is_room_for),
        cmocka_unit_test(test_ipv6_is_switched_off),
        cmocka_unit_test(test_only_what_others_do_is_heard),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
