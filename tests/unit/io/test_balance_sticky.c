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

static struct connection open_connection(const char *vip)
{
    static uint16_t port = 40000;
    struct connection connection;

    port++;
    connection.peer = connect_client_to_vip(vip, port, &connection.fd);
    return connection;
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

static int find_host_of_new_connection(const char *vip)
{
    const struct connection connection = open_connection(vip);

    close_connection(&connection);
    return connection.peer.host;
}

/* Lets only `host` take new clients. The other backend is drained. */
static void send_new_clients_to(int host)
{
    services[0].sticky = true;
    for (unsigned i = 0; i < 4; i++) {
        backends[i].takes = FIRST_BACKEND + (int)i % 2 == host;
        backends[i].is_working = true;
    }
    apply_services();
}

static void test_client_stays_until_its_last_connection_ends(void **state)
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
        assert_int_equal(find_host_of_new_connection(*vip), FIRST_BACKEND);
        close_connection(&second);
        assert_int_equal(find_host_of_new_connection(*vip), SECOND_BACKEND);
    }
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
        WIRE_TEST(test_client_stays_until_its_last_connection_ends),
        WIRE_TEST(test_client_leaves_a_failed_backend_that_keeps_its_connections),
        WIRE_TEST(test_scan_lists_a_connection_that_found_no_room),
        WIRE_TEST(test_idle_connection_keeps_its_client_for_three_hours),
        WIRE_TEST(test_flow_of_the_previous_owner_counts_at_once),
    };
    return RUN_BALANCE_TESTS(tests);
}
