/* Tests rare packets that a service must treat as a Linux router does.
 * tests/e2e/services/test_like_a_router.py compares whole networks. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "balance_scene.h"
#include "base/heap.h"

#define BUDGET_US 1000000

static void test_reserved_source_port_stays_reserved(void **state)
{
    set_backend_flags(1, false, true);
    for (int host = CLIENT; host <= NEXT_OWNER; host += NEXT_OWNER) {
        AUTO_CLOSE int fd = bed_open_socket(host, SOCK_DGRAM, "::", 700);
        const struct sockaddr_in6 vip = bed_make_sockaddr(VIP4, 80);

        assert_int_equal(sendto(fd, "x", 1, 0, (const struct sockaddr *)&vip, sizeof vip), 1);
        const struct bed_peer peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
        assert_int_equal(peer.host, FIRST_BACKEND);
        assert_in_range(ntohs(peer.client.sin6_port), 600, 1023);
    }
}

/* Returns when the datagram, which exceeds the MTU of the node's interface, waits for the daemon. */
static void send_oversized_datagram(int daemon_fd)
{
    static const char DATAGRAM[3000];
    AUTO_CLOSE int fd = bed_open_socket(NODE, SOCK_DGRAM, "::", 0);
    const struct sockaddr_in6 vip = bed_make_sockaddr(VIP6, 80);

    assert_int_equal(sendto(fd, DATAGRAM, sizeof DATAGRAM, 0, (const struct sockaddr *)&vip, sizeof vip),
                     sizeof DATAGRAM);
    assert_true(bed_wait_readable(daemon_fd, WAIT_TIMEOUT_MS));
}

static void test_waiting_packet_is_not_sent_after_the_vip_has_left(void **state)
{
    const struct subnet subnet = {.address = {vips[1].own, 64}, .ifindex = vips[1].ifindex};

    ASSERT_BALANCE_OK(balance_set_subnets(balance, &subnet, 1));
    apply_services();
    int daemon_fd = balance_open_oversized_packets(balance);
    assert_true(daemon_fd >= 0);

    send_oversized_datagram(daemon_fd);
    balance_fragment_oversized_packets(balance, BUDGET_US);
    assert_int_not_equal(bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS).host, -1);

    send_oversized_datagram(daemon_fd);
    fence_set_lease(fence, 0);
    balance_fragment_oversized_packets(balance, BUDGET_US);
    assert_int_equal(bed_wait_until_server_receives_client(true, SILENCE_MS).host, -1);

    fence_set_lease(fence, UINT64_MAX);
    send_oversized_datagram(daemon_fd);
    set_vip_states(BALANCE_IN_TRANSITION, -1);
    balance_fragment_oversized_packets(balance, BUDGET_US);
    assert_int_equal(bed_wait_until_server_receives_client(true, SILENCE_MS).host, -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(test_reserved_source_port_stays_reserved),
        WIRE_TEST(test_waiting_packet_is_not_sent_after_the_vip_has_left),
    };
    return RUN_BALANCE_TESTS(tests);
}
