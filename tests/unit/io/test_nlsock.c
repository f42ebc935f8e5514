/* Tests of netlink requests against the real kernel, and of the parsers of the kernel's messages. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "netns.h"

#include <net/if.h>

#include "io/net/gateway.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"
#include "io/net/rtsock.h"

static int enter_new_namespace(void **state)
{
    close(netns_new());
    sh("ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up && ip addr add "
       "10.0.0.1/24 dev v0");
    return 0;
}

static void test_rejected_route_has_the_kernels_message(void **state)
{
    struct gateway gateway = {.family = 4, .ifindex = {(int32_t)if_nametoindex("v0")}};
    const char *text = "192.0.2.0/24 via 10.0.0.250 src 203.0.113.9";
    struct kernel_reason reason = {0};

    assert_true(vip_route_parse_next(&text, &gateway.route, NULL));
    assert_int_equal(gateway_set_route(&gateway, true, &reason), -EINVAL);
    assert_string_equal(kernel_reason_to_string(&reason, -EINVAL), "Invalid prefsrc address");
}

static void test_each_request_of_a_batch_has_its_own_result(void **state)
{
    const struct addr good = address("10.0.0.50");
    const struct addr bad = address("2001:db8::50");
    const int ifindex = (int)if_nametoindex("v0");
    struct rtsock_request requests[] = {
        {.act = RTSOCK_REPLACE,
         .valid_s = 60,
         .address = {.addr = bad, .peer = bad, .ifindex = ifindex, .len = 128}},
        {.act = RTSOCK_REPLACE,
         .valid_s = 60,
         .address = {.addr = good, .peer = good, .ifindex = ifindex, .len = 32}},
    };
    struct rtsock sock = {0};

    sh("echo 1 >/proc/sys/net/ipv6/conf/v0/disable_ipv6");
    assert_int_equal(rtsock_open(&sock, false), 0);
    assert_int_equal(rtsock_submit(&sock, requests, countof(requests)), 0);
    rtsock_close(&sock);

    assert_int_equal(requests[0].result, -EACCES);
    assert_int_equal(requests[1].result, 0);
    assert_string_equal(requests[1].reason.text, "");
    assert_true(says("ip addr show dev v0", "10.0.0.50/32"));
}

static bool count_message(void *ud, const struct nlmsghdr *message)
{
    unsigned *count = ud;

    (*count)++;
    return true;
}

/*
 * If routes are dumped for an address family that has no routing support, the kernel returns the routes of
 * all other families. That also happens for IPv6 under ipv6.disable=1.
 */
static void test_routes_of_another_family_are_skipped(void **state)
{
    const struct rtmsg header = {.rtm_family = AF_APPLETALK};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETROUTE, NLM_F_DUMP, &header, sizeof header);
    unsigned n_sent_by_kernel = 0;
    unsigned n_passed_on = 0;

    assert_int_equal(nlsock_send_query(NETLINK_ROUTE, request, count_message, &n_sent_by_kernel), 0);
    assert_true(n_sent_by_kernel > 0);
    assert_int_equal(nlsock_dump_family(request, 0, count_message, &n_passed_on), 0);
    assert_int_equal(n_passed_on, 0);
}

/*
 * Builds an RTM_NEWLINK message for an interface of the given kind. The first attribute in IFLA_INFO_DATA
 * has the value 1010, which is a routing table id only if the interface is a VRF.
 */
static struct nl_msg *build_link_message(const char *kind)
{
    const struct ifinfomsg header = {.ifi_index = 7};
    struct nl_msg *message = nlsock_new_message(RTM_NEWLINK, 0, &header, sizeof header);

    assert_int_equal(nla_put_string(message, IFLA_IFNAME, "blue"), 0);
    struct nlattr *info = nla_nest_start(message, IFLA_LINKINFO);
    assert_int_equal(nla_put_string(message, IFLA_INFO_KIND, kind), 0);
    struct nlattr *data = nla_nest_start(message, IFLA_INFO_DATA);
    assert_int_equal(nla_put_u32(message, IFLA_VRF_TABLE, 1010), 0);
    nla_nest_end(message, data);
    nla_nest_end(message, info);
    return message;
}

static void test_routing_table_id_is_parsed_only_for_a_vrf(void **state)
{
    AUTO_NLMSG struct nl_msg *vrf = build_link_message("vrf");
    AUTO_NLMSG struct nl_msg *bridge = build_link_message("bridge");
    struct parsed_link link;

    assert_true(nlparse_link(nlmsg_hdr(vrf), &link));
    assert_string_equal(link.name, "blue");
    assert_int_equal(link.vrf_table_id, 1010);
    assert_true(nlparse_link(nlmsg_hdr(bridge), &link));
    assert_int_equal(link.vrf_table_id, 0);
}

static void test_malformed_messages_are_rejected(void **state)
{
    const struct rtmsg header = {.rtm_family = AF_INET};
    AUTO_NLMSG struct nl_msg *short_header = nlsock_new_message(RTM_NEWLINK, 0, &header, sizeof header);
    AUTO_NLMSG struct nl_msg *short_attribute = nlsock_new_message(RTM_NEWROUTE, 0, &header, sizeof header);
    struct parsed_link link;
    struct parsed_route route;

    assert_false(nlparse_link(nlmsg_hdr(short_header), &link));
    assert_true(nlparse_route(nlmsg_hdr(short_attribute), &route));
    assert_int_equal(nla_put_u8(short_attribute, RTA_TABLE, 1), 0);
    assert_false(nlparse_route(nlmsg_hdr(short_attribute), &route));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_rejected_route_has_the_kernels_message, enter_new_namespace),
        cmocka_unit_test_setup(test_each_request_of_a_batch_has_its_own_result, enter_new_namespace),
        cmocka_unit_test_setup(test_routes_of_another_family_are_skipped, enter_new_namespace),
        cmocka_unit_test(test_routing_table_id_is_parsed_only_for_a_vrf),
        cmocka_unit_test(test_malformed_messages_are_rejected),
    };

    if (!netns_available()) {
        return EXIT_SKIPPED;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
