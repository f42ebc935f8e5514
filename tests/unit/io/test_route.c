/* Tests of the routes and rules of VIPs: their syntax, and how they appear in the real kernel. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "netns.h"

#include <net/if.h>

#include "io/net/gateway.h"
#include "io/net/marked_routes.h"
#include "io/net/route.h"

/* ------------------------------------------------------------------ syntax errors */

static void assert_parse_error(bool is_rule, const char *text, const char *word, const char *expected)
{
    struct route_error error = {.expected = NULL};

    assert_false(vip_route_or_rule_is_valid(is_rule, text, &error));
    assert_non_null(error.expected);
    assert_string_equal(error.word, word);
    if (strstr(error.expected, expected) == NULL) {
        fail_msg("%s: \"%s\"", text, error.expected);
    }
}

static void test_invalid_routes_and_rules_are_rejected(void **state)
{
    (void)state;
    assert_parse_error(false, "10.0.0.1", "", "via GATEWAY");
    assert_parse_error(false, "default via", "", "an address");
    assert_parse_error(false, "default via 10.0.0.300", "10.0.0.300", "an address");
    assert_parse_error(false, "default via 2001:db8::1 src 10.0.0.1", "10.0.0.1", "an IPv6 address");
    assert_parse_error(false, "192.0.2.0/33 via 10.0.0.1", "192.0.2.0/33", "a network");
    assert_parse_error(false, "default via 10.0.0.1 table small", "small", "a table number");
    assert_parse_error(false, "default via 10.0.0.1 table 10 vrf blue", "vrf", "one table");
    assert_parse_error(false, "default via 10.0.0.1 vrf", "", "an interface");
    assert_parse_error(false, "default via 10.0.0.1 colour blue", "colour", "one of via");
    assert_parse_error(false, "blackhole 192.0.2.0/24 via 10.0.0.1", "", "neither via nor dev");
    assert_parse_error(false, "default via 10.0.0.1 nexthop via 10.0.0.2", "", "only after a nexthop");
    assert_parse_error(false, "default dev an-interface-of-more-than-15", "an-interface-of-more-than-15",
                       "an interface");
    assert_parse_error(true, "from 10.0.0.50", "", "table NUMBER");
    assert_parse_error(true, "from 10.0.0.0/24 to 2001:db8::/64 table 1", "2001:db8::/64", "an IPv4 network");
    assert_parse_error(true, "from 10.0.0.50 goto 40", "", "higher than this rule's priority");
    assert_parse_error(true, "l3mdev table 100", "", "no table together with l3mdev");
    assert_parse_error(true, "uidrange 9-1 table 100", "9-1", "a range of user IDs");
    assert_parse_error(true, "prohibit", "", "a selector");
    assert_parse_error(true, "from 10.0.0.50 table 100 dport 90-80", "90-80", "a port");
    assert_parse_error(true, "fwmark 0x1/zz table 1", "0x1/zz", "a mark");
    assert_false(vip_route_or_rule_is_valid(false, "", NULL));
    assert_false(vip_route_or_rule_is_valid(false, "default via 10.0.0.1,default via 10.0.0.2", NULL));
    assert_true(vip_route_list_is_valid("default via 10.0.0.1,192.0.2.0/24 dev eth1", 4));
    assert_false(vip_route_list_is_valid("default via 10.0.0.1", 6));
    assert_false(vip_route_list_is_valid("default via 10.0.0.1,", 4));
    assert_false(vip_route_list_is_valid("default via 10.0.0.1,192.0.2.0/24 via fd00::1", 0));
    assert_true(vip_rule_list_is_valid("fwmark 1 table 100", 6));
    assert_false(vip_rule_list_is_valid("from 10.0.0.50 table 100", 6));
}

/* ------------------------------------------------------------------ in the kernel */

static struct gateway parse_gateway_route(const char *text, uint8_t family)
{
    struct gateway gateway;

    memset(&gateway, 0, sizeof gateway);
    gateway.family = family;
    assert_true(vip_route_parse_next(&text, &gateway.route, NULL));
    for (int i = 0; i < gateway.route.n_hops; i++) {
        gateway.ifindex[i] =
            (int32_t)if_nametoindex(gateway.route.hops[i].dev[0] != '\0' ? gateway.route.hops[i].dev : "v0");
    }
    return gateway;
}

static void test_route_in_missing_vrf_is_not_added(void **state)
{
    struct gateway gateway = parse_gateway_route("192.0.2.0/24 via 10.0.0.1 vrf blue", 4);
    uint32_t table = 0;

    (void)state;
    /*
     * If the VRF does not exist, its route must not be added to any other table. The interface "blue" is not
     * a VRF.
     */
    assert_string_equal(gateway.route.vrf, "blue");
    if (!netns_available()) {
        skip();
    }
    close(netns_new());
    sh("ip link add blue type veth peer name red");
    assert_int_equal(route_find_vrf_table("blue", &table), -ENODEV);
    assert_int_equal(gateway_set_route(&gateway, true, NULL), -ENODEV);
    assert_int_equal(gateway_set_route(&gateway, false, NULL), 0);
}

static struct vip_rule parse_policy_rule(const char *text)
{
    struct vip_rule rule;

    assert_true(vip_rule_parse_next(&text, &rule, NULL));
    return rule;
}

/* A route or rule in vipd's syntax, and the line by which `ip` shows it once it has been added. */
struct kernel_case
{
    uint8_t family;
    const char *text;
    const char *shown;
};

/* clang-format off */
static const struct kernel_case ROUTES[] = {
    {4, "default via 10.0.0.1", "default via 10.0.0.1 dev v0 proto 119"},
    {4, "0.0.0.0/0 gw 10.0.0.1 table 100", "default via 10.0.0.1 dev v0 table 100 proto 119"},
    {4, "src 10.0.0.9 192.0.2.7/24 via 10.0.0.1 dev v0", "192.0.2.0/24 via 10.0.0.1 dev v0 proto 119 src 10.0.0.9"},
    {4, "192.0.2.0/24 via 10.1.0.1", "192.0.2.0/24 via 10.1.0.1 dev v1 proto 119"},
    {4, "to 192.0.2.0/24 dev v1", "192.0.2.0/24 dev v1 proto 119 scope link"},
    {4, "192.0.2.0/24 dev v1 scope site metric 50 table 70000", "192.0.2.0/24 dev v1 table 70000 proto 119 scope site metric 50"},
    {4, "192.0.2.0/24 via 10.0.0.1 mtu 1400 advmss 1300 initcwnd 20", "192.0.2.0/24 via 10.0.0.1 dev v0 proto 119 mtu 1400 advmss 1300 initcwnd 20"},
    {4, "192.0.2.0/24 via 172.30.0.1 dev v0 onlink", "192.0.2.0/24 via 172.30.0.1 dev v0 proto 119 onlink"},
    {4, "blackhole 192.0.2.0/24", "blackhole 192.0.2.0/24 proto 119"},
    {4, "unreachable 192.0.2.0/24 table 7", "unreachable 192.0.2.0/24 table 7 proto 119"},
    {4, "192.0.2.0/24 nexthop via 10.0.0.1 weight 2 nexthop via 10.1.0.1 dev v1", "nexthop via 10.0.0.1 dev v0 weight 2"},
    {6, "default via fd00::1", "default via fd00::1 dev v0 proto 119 metric 1"},
    {6, "2001:db8::/32 nexthop via fd01::1 nexthop via fd00::2", "nexthop via fd01::1 dev v1 weight 1"},
    {6, "default via fe80::1 metric 5", "default via fe80::1 dev v0 proto 119 metric 5"},
    {6, "2001:db8::/32 nexthop via fd00::1 nexthop via fd00::2 weight 3", "nexthop via fd00::2 dev v0 weight 3"},
    {6, "blackhole 2001:db8::/32 table 9", "blackhole 2001:db8::/32 dev lo table 9 proto 119"},
    {6, "blackhole default table 9", "blackhole default dev lo table 9 proto 119"},
};

static const struct kernel_case RULES[] = {
    {4, "from 10.0.0.50 table 100", "32000:\tfrom 10.0.0.50 lookup 100 proto 119"},
    {4, "from 192.168.2.9/24 to 192.0.2.0/24 table 1 preference 39", "39:\tfrom 192.168.2.0/24 to 192.0.2.0/24 lookup 1 proto 119"},
    {4, "not from 10.0.0.0/8 fwmark 0x10/0xff iif v0 lookup 70000", "32000:\tnot from 10.0.0.0/8 fwmark 0x10/0xff iif v0 lookup 70000 proto 119"},
    {4, "from all oif v1 ipproto tcp dport 80-90 sport 1024 priority 7 table main", "7:\tfrom all oif v1 ipproto tcp sport 1024 dport 80-90 lookup main proto 119"},
    {4, "prohibit to 192.0.2.0/24", "32000:\tfrom all to 192.0.2.0/24 prohibit proto 119"},
    {4, "table main suppress_prefixlength 0", "32000:\tfrom all lookup main suppress_prefixlength 0 proto 119"},
    {4, "from 10.0.0.50 goto 100 priority 40", "40:\tfrom 10.0.0.50 goto 100 [unresolved] proto 119"},
    {4, "uidrange 1000-1999 table 100", "32000:\tfrom all uidrange 1000-1999 lookup 100 proto 119"},
    {6, "from fd00::50 table 100", "32000:\tfrom fd00::50 lookup 100 proto 119"},
    {6, "fwmark 1 table 100", "32000:\tfrom all fwmark 0x1 lookup 100 proto 119"},
};
/* clang-format on */

#define SHOW_ROUTES_AND_RULES "ip -4 route show table all; ip -6 route show table all; ip -4 rule; ip -6 rule"

static char *list_routes_once_stable(void)
{
    wait_says("ip -6 route show table local", "multicast ff00::/8 dev v0");
    wait_says("ip -6 route show table local", "multicast ff00::/8 dev v1");
    wait_says("ip -6 route show table local", "local fd00::9");
    wait_says("ip -6 route show table local", "local fd01::9");
    return output(SHOW_ROUTES_AND_RULES);
}

static void set_up_veth_pair(void)
{
    sh("ip link set lo up && ip link add v0 type veth peer name v1 && ip link set v0 addrgenmode none && ip "
       "link set v1 addrgenmode none &&"
       " ip link set v0 up && ip link set v1 up && ip addr add 10.0.0.9/24 dev v0 &&"
       " ip addr add 10.1.0.9/24 dev v1 && ip addr add fd00::9/64 dev v0 nodad &&"
       " ip addr add fd01::9/64 dev v1 nodad");
    wait_up("v0");
    wait_up("v1");
}

static void test_routes_and_rules_are_added_once_and_removed(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_veth_pair();
    char *before = list_routes_once_stable();

    for (size_t i = 0; i < countof(ROUTES); i++) {
        struct gateway gateway = parse_gateway_route(ROUTES[i].text, ROUTES[i].family);
        for (int attempt = 0; attempt < 2; attempt++) {
            int err = gateway_set_route(&gateway, true, NULL);
            if (err != (attempt ? GATEWAY_EXISTS : 0) || !says(SHOW_ROUTES_AND_RULES, ROUTES[i].shown)) {
                fail_msg("%s: %d\n%s", ROUTES[i].text, err, output(SHOW_ROUTES_AND_RULES));
            }
        }
        assert_int_equal(gateway_set_route(&gateway, false, NULL), 0);
        char *after = output(SHOW_ROUTES_AND_RULES);
        assert_string_equal(after, before);
        free(after);
    }
    for (size_t i = 0; i < countof(RULES); i++) {
        struct vip_rule rule = parse_policy_rule(RULES[i].text);
        for (int attempt = 0; attempt < 2; attempt++) {
            int err = gateway_add_or_delete_rule(&rule, RULES[i].family, true, NULL);
            if (err != (attempt ? GATEWAY_EXISTS : 0) || !says(SHOW_ROUTES_AND_RULES, RULES[i].shown)) {
                fail_msg("%s: %d\n%s", RULES[i].text, err, output(SHOW_ROUTES_AND_RULES));
            }
        }
        assert_int_equal(gateway_add_or_delete_rule(&rule, RULES[i].family, false, NULL), 0);
        char *after = output(SHOW_ROUTES_AND_RULES);
        assert_string_equal(after, before);
        free(after);
    }
    free(before);
}

/* Looks up the route of a packet for 10.0.0.8 that arrives on `dev`. Both interfaces are in the packet's
 * subnet. The kernel replies through the first, so a strict rp_filter drops what arrives on the second. */
static int look_up_route_of_incoming_packet(const char *dev)
{
    return route_look_up_next_hop(&(struct route_packet){.from = address("10.0.0.5"),
                                                         .to = address("10.0.0.8"),
                                                         .incoming_ifindex = (int)if_nametoindex(dev)});
}

static void test_route_lookup_detects_strict_rp_filter(void **state)
{

    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_veth_pair();
    sh("ip addr add 10.0.0.8/24 dev v1 && sysctl -qw net.ipv4.conf.all.rp_filter=1");
    assert_int_equal(look_up_route_of_incoming_packet("v0"), 0);
    int err = look_up_route_of_incoming_packet("v1");
    assert_true(err == -EINVAL || err == -EXDEV);
    sh("sysctl -qw net.ipv4.conf.v1.rp_filter=2");
    assert_int_equal(look_up_route_of_incoming_packet("v1"), 0);
}

static bool is_local_on(const char *text, const char *dev)
{
    const struct addr addr = address(text);

    return route_is_local(&addr, (int)if_nametoindex(dev));
}

/* If the lookup missed a kind of address, each addition of such a VIP would wait for its time limit. */
static void test_lookup_finds_the_local_route_of_an_ipv6_address(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_veth_pair();
    sh("ip addr add fe80::50/64 dev v0 nodad && ip addr add fd09::50/128 dev v0 nodad noprefixroute");
    assert_true(is_local_on("fd00::9", "v0"));
    assert_true(is_local_on("fd09::50", "v0"));
    assert_true(is_local_on("fe80::50", "v0"));
    assert_false(is_local_on("fe80::50", "v1"));
    assert_false(is_local_on("fd00::10", "v0"));

    sh("sysctl -qw net.ipv6.conf.all.ignore_routes_with_linkdown=1 && ip link set v1 down");
    assert_true(is_local_on("fd09::50", "v0"));

    sh("ip -6 route del local fd09::50 table local");
    assert_false(is_local_on("fd09::50", "v0"));
}

/*
 * marked_routes_sweep() removes the routes and rules that a killed daemon has left behind. It keeps the
 * host's own routes and rules, even if they are otherwise identical.
 */
static void test_flush_removes_only_routes_and_rules_added_by_vipd(void **state)
{
    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_veth_pair();
    sh("ip route add default via 10.0.0.1 && ip route add 192.0.2.0/24 via 10.0.0.1 table 100 && ip rule add "
       "from 10.0.0.50 table 100 priority 32000 &&"
       " ip -6 route add blackhole 2001:db8::/32 table 9 && ip -6 rule add from fd00::50 table 9");
    char *before = list_routes_once_stable();

    for (size_t i = 0; i < countof(ROUTES); i++) {
        struct gateway gateway = parse_gateway_route(ROUTES[i].text, ROUTES[i].family);
        assert_true(gateway_set_route(&gateway, true, NULL) >=
                    0); /* The host may already have the same route. */
    }
    for (size_t i = 0; i < countof(RULES); i++) {
        struct vip_rule rule = parse_policy_rule(RULES[i].text);
        assert_int_equal(gateway_add_or_delete_rule(&rule, RULES[i].family, true, NULL), 0);
    }
    struct vip_rule same = parse_policy_rule("from 10.0.0.50 table 100");
    assert_int_equal(gateway_add_or_delete_rule(&same, 4, false, NULL), 0);
    assert_true(says("ip rule", "32000:\tfrom 10.0.0.50 lookup 100\n"));
    assert_int_equal(marked_routes_sweep(nullptr, nullptr), 0);
    char *after = output(SHOW_ROUTES_AND_RULES);
    assert_string_equal(after, before);
    free(after);
    free(before);
}

static bool has_digest(void *ud, const struct marked_route *found)
{
    return found->digest == *(const uint64_t *)ud;
}

/* Adds the case with this number, counting the routes and then the rules. Returns its digest. */
static uint64_t add_route_or_rule(size_t number)
{
    if (number < countof(ROUTES)) {
        struct gateway gateway = parse_gateway_route(ROUTES[number].text, ROUTES[number].family);
        assert_true(gateway_set_route(&gateway, true, nullptr) >= 0);
        return gateway_digest_route(&gateway);
    }
    const struct kernel_case *row = &RULES[number - countof(ROUTES)];
    struct vip_rule rule = parse_policy_rule(row->text);
    assert_true(gateway_add_or_delete_rule(&rule, row->family, true, nullptr) >= 0);
    return gateway_digest_rule(&rule, row->family);
}

/* A restarted daemon knows a route or rule only by its table, and must recognize it in the kernel's listing.
 */
static void test_sweep_keeps_exactly_the_route_or_rule_with_a_digest(void **state)
{
    constexpr size_t N_CASES = countof(ROUTES) + countof(RULES);

    (void)state;
    if (!netns_available()) {
        skip();
    }
    set_up_veth_pair();
    free(list_routes_once_stable());
    for (size_t number = 0; number < N_CASES; number++) {
        uint64_t digest = add_route_or_rule(number);
        char *before = output(SHOW_ROUTES_AND_RULES);

        (void)add_route_or_rule((number + 2) % N_CASES);
        assert_int_equal(marked_routes_sweep(has_digest, &digest), 0);
        char *after = output(SHOW_ROUTES_AND_RULES);
        assert_string_equal(after, before);
        free(after);
        free(before);
        assert_int_equal(marked_routes_sweep(nullptr, nullptr), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_invalid_routes_and_rules_are_rejected),
        cmocka_unit_test(test_route_in_missing_vrf_is_not_added),
        cmocka_unit_test(test_routes_and_rules_are_added_once_and_removed),
        cmocka_unit_test(test_flush_removes_only_routes_and_rules_added_by_vipd),
        cmocka_unit_test(test_sweep_keeps_exactly_the_route_or_rule_with_a_digest),
        cmocka_unit_test(test_route_lookup_detects_strict_rp_filter),
        cmocka_unit_test(test_lookup_finds_the_local_route_of_an_ipv6_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
