/* Tests mode dnat with real packets. The client has addresses outside the backends' subnet, which the
 * backends reach through the VIPs. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "balance_scene.h"
#include "base/heap.h"

#define MISSING_ROUTE_SCANS 3 /* Two scans send a probe each, and the third reports that both are lost. */

static const char *const CLIENTS[] = {"10.8.0.1", "fd08::1"};

static void change_backend_routes(const char *verb)
{
    bed_enter(bed_hosts[FIRST_BACKEND]);
    assert_int_equal(
        bed_run("ip route %s default via " VIP4 " && ip -6 route %s default via " VIP6, verb, verb), 0);
}

static void switch_to_dnat_mode(void)
{
    bed_enter(bed_hosts[CLIENT]);
    assert_int_equal(bed_run("ip addr add 10.8.0.1/32 dev lo && ip addr add fd08::1/128 dev lo nodad"), 0);
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip route add 10.8.0.1 via 10.9.0.1 && ip route add fd08::1 via fd09::1"), 0);
    change_backend_routes("add");
    for (unsigned i = 0; i < 4; i++) {
        backends[i].dnat = true;
        backends[i].subnet_len = i < 2 ? 24 : 64;
        backends[i].takes = i % 2 == 0;
    }
    apply_services();
}

/* Returns the server's end of a new connection from `from`, and asserts as whom the server sees the client.
 */
static int connect_and_expect_source(int host, const char *from, const char *vip, const char *seen,
                                     int *ret_fd)
{
    *ret_fd = bed_start_connection(host, from, 0, vip, 80);
    struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
    assert_int_equal(peer.host, FIRST_BACKEND);
    assert_string_equal(strtok(peer.sees, " "), seen);
    assert_true(bed_transfer_byte(*ret_fd, peer.fd));
    assert_true(bed_transfer_byte(peer.fd, *ret_fd));
    return peer.fd;
}

static int open_udp_client(unsigned family)
{
    const struct sockaddr_in6 vip = bed_make_sockaddr(VIPS[family], 80);
    int fd = bed_open_socket(CLIENT, SOCK_DGRAM, CLIENTS[family], 0);

    assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
    return fd;
}

static void assert_socket_is_refused(int fd)
{
    char byte;

    assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
    assert_int_equal(recv(fd, &byte, 1, 0), -1);
    assert_int_equal(errno, ECONNREFUSED);
}

static void test_backend_sees_each_client_that_it_reaches_through_the_owner(void **state)
{
    switch_to_dnat_mode();
    for (unsigned family = 0; family < 2; family++) {
        const struct
        {
            int host;
            const char *from, *seen;
        } clients[] = {{CLIENT, CLIENTS[family], CLIENTS[family]},
                       {SECOND_BACKEND, "::", VIPS[family]},
                       {FIRST_BACKEND, "::", VIPS[family]},
                       {NODE, "::", VIPS[family]}};
        FOR_ALL(client, clients) {
            int fd;
            (void)close(
                connect_and_expect_source(client->host, client->from, VIPS[family], client->seen, &fd));
            (void)close(fd);
        }
    }
}

static void test_connection_outlives_a_change_of_mode_but_not_the_lease(void **state)
{
    switch_to_dnat_mode();
    AUTO_CLOSE int fd = -1;
    AUTO_CLOSE int server = connect_and_expect_source(CLIENT, CLIENTS[0], VIP4, CLIENTS[0], &fd);
    reset_service_definitions();
    apply_services();
    assert_true(bed_transfer_byte(server, fd));
    fence_set_lease(fence, 0);
    assert_int_equal(send(server, "x", 1, 0), 1);
    assert_false(bed_wait_readable(fd, SILENCE_MS));
}

static void test_new_connection_does_not_inherit_the_mode_of_a_failed_one(void **state)
{
    static const uint16_t CLIENT_PORT = 4711;

    switch_to_dnat_mode();
    change_backend_routes("del");
    int failed = bed_start_connection(CLIENT, CLIENTS[0], CLIENT_PORT, VIP4, 80);
    assert_false(bed_wait_readable(failed, SILENCE_MS));
    (void)close(failed);

    reset_service_definitions();
    apply_services();
    AUTO_CLOSE int fd = bed_start_connection(CLIENT, CLIENTS[0], CLIENT_PORT, VIP4, 80);
    struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
    AUTO_CLOSE int server = peer.fd;
    assert_in_range(peer.host, FIRST_BACKEND, SECOND_BACKEND);
    assert_string_equal(strtok(peer.sees, " "), VIP4);
    assert_true(bed_transfer_byte(fd, server));
}

static void test_failed_backend_is_reset_at_both_ends(void **state)
{
    switch_to_dnat_mode();
    AUTO_CLOSE int fd = -1;
    AUTO_CLOSE int server = connect_and_expect_source(CLIENT, CLIENTS[0], VIP4, CLIENTS[0], &fd);
    set_backend_flags(0, false, false);
    for (uint64_t deadline = bed_now() + BED_PATIENCE_NS; !is_socket_reset(fd);
         run_periodic_flow_maintenance()) {
        assert_true(bed_now() < deadline);
    }
    assert_true(bed_wait_readable(server, WAIT_TIMEOUT_MS));
    assert_true(is_socket_reset(server));
}

static void test_fragments_and_icmp_errors_pass_in_both_directions(void **state)
{
    static char datagram[5000];

    switch_to_dnat_mode();
    backends[0].at.port = backends[2].at.port = 9;
    apply_services();
    for (unsigned family = 0; family < 2; family++) {
        struct sockaddr_in6 client;
        socklen_t len = sizeof client;
        int fd = open_udp_client(family);
        assert_int_equal(send(fd, "x", 1, 0), 1);
        assert_socket_is_refused(fd);

        AUTO_CLOSE int server = bed_open_socket(FIRST_BACKEND, SOCK_DGRAM, "::", 9);
        assert_int_equal(send(fd, datagram, sizeof datagram, 0), sizeof datagram);
        assert_true(bed_wait_readable(server, WAIT_TIMEOUT_MS));
        assert_int_equal(recvfrom(server, datagram, sizeof datagram, 0, (struct sockaddr *)&client, &len),
                         sizeof datagram);
        assert_int_equal(connect(server, (struct sockaddr *)&client, len), 0);
        assert_int_equal(send(server, datagram, sizeof datagram, 0), sizeof datagram);
        assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
        assert_int_equal(recv(fd, datagram, sizeof datagram, 0), sizeof datagram);

        (void)close(fd);
        assert_int_equal(send(server, "x", 1, 0), 1);
        assert_socket_is_refused(server);
    }
}

static void test_client_can_reuse_its_port_for_the_backend_itself(void **state)
{
    const struct linger reset = {.l_onoff = 1};
    const char *const targets[] = {VIP4, "10.9.0.3", VIP4};

    switch_to_dnat_mode();
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 "
                             "net.ipv4.conf.eth0.send_redirects=0"),
                     0);
    for (unsigned i = 0; i < COUNT(targets); i++) {
        int fd = bed_start_connection(CLIENT, CLIENTS[0], 20000, targets[i], i == 1 ? 8080 : 80);
        AUTO_CLOSE int server = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS).fd;
        assert_true(bed_transfer_byte(server, fd));
        assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
        (void)close(fd);
        assert_true(bed_wait_readable(server, WAIT_TIMEOUT_MS));
        apply_services(); /* This empties the fast path. */
    }
}

static bool scan_for_missing_route(unsigned family)
{
    static struct balance_dead_flows dead;
    struct balance_count count = {.service = 1, .at = backends[2 * family].at, .seed = services[1].seed};
    size_t known;

    ASSERT_BALANCE_OK(balance_count_and_probe_flows(balance, &count, 1, &dead, &known));
    return count.lacks_route;
}

static void test_silent_server_is_told_from_missing_route(void **state)
{
    switch_to_dnat_mode();
    for (unsigned family = 0; family < 2; family++) {
        change_backend_routes("del");
        assert_int_equal(bed_run("sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0"),
                         0);
        AUTO_CLOSE int fd = open_udp_client(family);
        assert_int_equal(send(fd, "x", 1, 0), 1);
        assert_int_equal(bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS).host, FIRST_BACKEND);
        for (int scan = 1; scan <= MISSING_ROUTE_SCANS; scan++) {
            assert_int_equal(scan_for_missing_route(family), scan == MISSING_ROUTE_SCANS);
        }
        change_backend_routes("add");
        for (uint64_t deadline = bed_now() + BED_PATIENCE_NS; scan_for_missing_route(family);) {
            assert_true(bed_now() < deadline);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(test_backend_sees_each_client_that_it_reaches_through_the_owner),
        WIRE_TEST(test_connection_outlives_a_change_of_mode_but_not_the_lease),
        WIRE_TEST(test_new_connection_does_not_inherit_the_mode_of_a_failed_one),
        WIRE_TEST(test_failed_backend_is_reset_at_both_ends),
        WIRE_TEST(test_fragments_and_icmp_errors_pass_in_both_directions),
        WIRE_TEST(test_client_can_reuse_its_port_for_the_backend_itself),
        WIRE_TEST(test_silent_server_is_told_from_missing_route),
    };
    return RUN_BALANCE_TESTS(tests);
}
