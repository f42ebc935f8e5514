/* Tests the persistence of sticky services with real connections. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "balance_scene.h"
#include "io/balance/flow_open.h"
#include "io/process/clock.h"

struct connection
{
    int fd;
    struct bed_peer peer;
};

static uint16_t take_client_port(void)
{
    static uint16_t port = 40000;

    port++;
    return port;
}

static struct connection open_connection_to_port(const char *vip, uint16_t port)
{
    struct connection connection = {.fd = bed_start_connection(CLIENT, "::", take_client_port(), vip, port)};

    connection.peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
    assert_true(connection.peer.host >= 0);
    return connection;
}

static struct connection open_connection(const char *vip)
{
    return open_connection_to_port(vip, 80);
}

/* Returns when the load balancer has seen the connection's end. */
static void close_connection(const struct connection *connection)
{
    const struct linger reset = {.l_onoff = 1};

    assert_int_equal(setsockopt(connection->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    (void)close(connection->fd);
    assert_true(bed_wait_readable(connection->peer.fd, WAIT_TIMEOUT_MS));
    (void)close(connection->peer.fd);
}

static int find_host_of_new_connection_to_port(const char *vip, uint16_t port)
{
    const struct connection connection = open_connection_to_port(vip, port);

    close_connection(&connection);
    return connection.peer.host;
}

static int find_host_of_new_connection(const char *vip)
{
    return find_host_of_new_connection_to_port(vip, 80);
}

/* Returns the host that receives the datagram. */
static int send_datagram_from_port(uint16_t port)
{
    const struct sockaddr_in6 vip = bed_make_sockaddr(VIP4, 443);
    int fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", port);

    assert_int_equal(sendto(fd, "q", 1, 0, (const struct sockaddr *)&vip, sizeof vip), 1);
    const struct bed_peer peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
    (void)close(fd);
    return peer.host;
}

/* Lets only `host` take new clients. The other backend is drained. */
static void send_new_clients_to(int host)
{
    services[0].sticky = true;
    services[1].sticky = true;
    for (unsigned i = 0; i < 4; i++) {
        backends[i].takes = FIRST_BACKEND + (int)i % 2 == host;
        backends[i].is_working = true;
    }
    apply_services();
}

static void test_client_stays_until_its_connection_from_before_the_drain_ends(void **state)
{
    FOR_ALL(vip, VIPS) {
        send_new_clients_to(FIRST_BACKEND);
        const struct connection first = open_connection(*vip);
        send_new_clients_to(SECOND_BACKEND);
        for (int i = 0; i < 2 * STICKY_FLOWS_N; i++) {
            assert_int_equal(find_host_of_new_connection(*vip), FIRST_BACKEND);
        }
        const struct connection second = open_connection(*vip);
        close_connection(&first);
        assert_int_equal(find_host_of_new_connection_to_port(*vip, 443), SECOND_BACKEND);
        assert_int_equal(find_host_of_new_connection(*vip), SECOND_BACKEND);
        assert_true(bed_transfer_byte(second.fd, second.peer.fd));
        close_connection(&second);
    }
}

static void test_session_that_began_in_the_drain_keeps_its_data_connections(void **state)
{
    static const struct port_range FTP_PORTS[] = {{21, 21}, {50000, 50100}};

    services[0].ports = FTP_PORTS;
    send_new_clients_to(FIRST_BACKEND);
    const struct connection first = open_connection_to_port(VIP4, 21);
    send_new_clients_to(SECOND_BACKEND);
    const struct connection second = open_connection_to_port(VIP4, 21);
    close_connection(&first);
    const struct connection data = open_connection_to_port(VIP4, 50001);
    assert_int_equal(data.peer.host, FIRST_BACKEND);

    /* The next session goes to the other backend, and gets the client's data connections. */
    const struct connection third = open_connection_to_port(VIP4, 21);
    assert_int_equal(third.peer.host, SECOND_BACKEND);
    assert_int_equal(find_host_of_new_connection_to_port(VIP4, 50002), SECOND_BACKEND);

    /* Data connections do not keep each other on the drained backend. */
    close_connection(&third);
    close_connection(&second);
    assert_int_equal(find_host_of_new_connection_to_port(VIP4, 50003), SECOND_BACKEND);
    close_connection(&data);
}

static void test_connections_of_the_drain_do_not_displace_an_older_one(void **state)
{
    struct connection older[STICKY_FLOWS_N];
    struct connection newer[2 * STICKY_FLOWS_N];

    send_new_clients_to(FIRST_BACKEND);
    FOR_ALL(connection, older) {
        *connection = open_connection(VIP4);
    }
    send_new_clients_to(SECOND_BACKEND);
    FOR_FIRST(connection, older, STICKY_FLOWS_N - 1) {
        close_connection(connection);
    }
    FOR_ALL(connection, newer) {
        *connection = open_connection(VIP4);
    }
    struct flow_copy from_other_node = {.client = {parse_test_address("10.9.0.1"), 1234},
                                        .vip = {vips[0].addr, 443},
                                        .port = 1234,
                                        .began_in_drain = true,
                                        .backend =
                                            slots_compute_backend_id(&backends[0].at, services[0].seed)};
    run_periodic_flow_maintenance();
    ASSERT_BALANCE_OK(balance_import_flows(balance, &from_other_node, 1));
    assert_int_equal(find_host_of_new_connection(VIP4), FIRST_BACKEND);
    close_connection(&older[STICKY_FLOWS_N - 1]);
    FOR_ALL(connection, newer) {
        close_connection(connection);
    }
}

static void test_udp_client_leaves_with_its_flow_from_before_the_drain(void **state)
{
    const uint16_t newer_port = take_client_port();
    struct flow_list reported = {0};

    send_new_clients_to(FIRST_BACKEND);
    assert_int_equal(send_datagram_from_port(take_client_port()), FIRST_BACKEND);
    age_all_flows(BALANCE_IDLE_UDP_S / 2);
    ASSERT_BALANCE_OK(balance_poll_flow_events(balance, discard_flow, NULL, 1000000));
    send_new_clients_to(SECOND_BACKEND);
    assert_int_equal(send_datagram_from_port(newer_port), FIRST_BACKEND);
    ASSERT_BALANCE_OK(balance_poll_flow_events(balance, collect_flow, &reported, 1000000));
    assert_true(reported.n > 0 && reported.flows[0].begins && reported.flows[0].began_in_drain);

    age_all_flows(BALANCE_IDLE_UDP_S / 2);
    assert_int_equal(send_datagram_from_port(take_client_port()), SECOND_BACKEND);
    assert_int_equal(send_datagram_from_port(newer_port), FIRST_BACKEND);
}

static void test_connection_of_an_earlier_drain_keeps_its_client_in_the_next(void **state)
{
    send_new_clients_to(FIRST_BACKEND);
    const struct connection first = open_connection(VIP4);
    send_new_clients_to(SECOND_BACKEND);
    const struct connection second = open_connection(VIP4);
    close_connection(&first);
    send_new_clients_to(FIRST_BACKEND);
    assert_true(bed_transfer_byte(second.fd, second.peer.fd));
    send_new_clients_to(SECOND_BACKEND);
    assert_int_equal(find_host_of_new_connection(VIP4), FIRST_BACKEND);
    close_connection(&second);
}

static void test_client_leaves_a_failed_backend_that_keeps_its_connections(void **state)
{
    send_new_clients_to(FIRST_BACKEND);
    const struct connection kept = open_connection(VIP4);
    send_new_clients_to(SECOND_BACKEND);
    backends[0].is_working = false;
    apply_services();
    assert_int_equal(find_host_of_new_connection(VIP4), SECOND_BACKEND);
    close_connection(&kept);
}

static void test_scan_lists_a_connection_that_found_no_room(void **state)
{
    struct connection connections[STICKY_FLOWS_N + 1];

    send_new_clients_to(FIRST_BACKEND);
    FOR_ALL(connection, connections) {
        *connection = open_connection(VIP4);
    }
    FOR_FIRST(connection, connections, STICKY_FLOWS_N) {
        close_connection(connection);
    }
    run_periodic_flow_maintenance();
    send_new_clients_to(SECOND_BACKEND);
    assert_int_equal(find_host_of_new_connection(VIP4), FIRST_BACKEND);
    close_connection(&connections[STICKY_FLOWS_N]);
}

/* A flow cannot be older than the host's uptime, so only a host that has run for hours tests the expiry. */
static void test_idle_connection_keeps_its_client_for_three_hours(void **state)
{
    const uint32_t minute_s = 60;
    const uint32_t uptime_s = (uint32_t)(clock_ns(CLOCK_BOOTTIME) / 1000000000);

    send_new_clients_to(FIRST_BACKEND);
    const struct connection idle = open_connection(VIP4);
    send_new_clients_to(SECOND_BACKEND);
    age_all_flows(MIN(IDLE_TCP_S - 10 * minute_s, uptime_s));
    run_periodic_flow_maintenance();
    assert_int_equal(find_host_of_new_connection(VIP4), FIRST_BACKEND);

    /* The connections that came later must not have renewed the idle one. */
    if (uptime_s > IDLE_TCP_S) {
        age_all_flows(10 * minute_s);
        run_periodic_flow_maintenance();
        assert_int_equal(find_host_of_new_connection(VIP4), SECOND_BACKEND);
    }
    (void)close(idle.fd);
    (void)close(idle.peer.fd);
}

static void test_flow_of_the_previous_owner_counts_at_once(void **state)
{
    struct flow_copy flow = {.client = {parse_test_address("10.9.0.1"), 1234},
                             .vip = {vips[0].addr, 443},
                             .port = 1234,
                             .backend = slots_compute_backend_id(&backends[0].at, services[0].seed)};

    send_new_clients_to(SECOND_BACKEND);
    ASSERT_BALANCE_OK(balance_import_flows(balance, &flow, 1));
    assert_int_equal(find_host_of_new_connection(VIP4), FIRST_BACKEND);
    flow.ended = true;
    ASSERT_BALANCE_OK(balance_import_flows(balance, &flow, 1));
    assert_int_equal(find_host_of_new_connection(VIP4), SECOND_BACKEND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(test_client_stays_until_its_connection_from_before_the_drain_ends),
        WIRE_TEST(test_session_that_began_in_the_drain_keeps_its_data_connections),
        WIRE_TEST(test_connections_of_the_drain_do_not_displace_an_older_one),
        WIRE_TEST(test_udp_client_leaves_with_its_flow_from_before_the_drain),
        WIRE_TEST(test_connection_of_an_earlier_drain_keeps_its_client_in_the_next),
        WIRE_TEST(test_client_leaves_a_failed_backend_that_keeps_its_connections),
        WIRE_TEST(test_scan_lists_a_connection_that_found_no_room),
        WIRE_TEST(test_idle_connection_keeps_its_client_for_three_hours),
        WIRE_TEST(test_flow_of_the_previous_owner_counts_at_once),
    };
    return RUN_BALANCE_TESTS(tests);
}
