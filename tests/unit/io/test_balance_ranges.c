/* Tests wide ranges of ports, and `all`, with real packets. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "balance_scene.h"
#include "base/heap.h"

static struct port_range ranges[2];

/* Makes both services TCP. The first one has these ports and the first backend. The second one has all other
 * ports and the second backend. */
static void divide_ports(uint16_t first, uint16_t last)
{
    backends[4] = backends[0];
    backends[5] = backends[2];
    backends[6] = backends[1];
    backends[7] = backends[3];
    ranges[0] = (struct port_range){first, last};
    ranges[1] = PORT_RANGE_ALL;
    for (unsigned i = 0; i < COUNT(services); i++) {
        services[i].udp = false;
        services[i].ports = &ranges[i];
        services[i].n_ports = 1;
        services[i].backends = &backends[4 + 2 * i];
        services[i].n_backends = 2;
    }
    apply_services();
}

static void assert_connection_reaches(int host, const char *from, const char *to, uint16_t port, int server)
{
    /* Each connection has another source port, because the backends have only one port for all. */
    static uint16_t from_port = 40000;

    from_port++;
    AUTO_CLOSE int fd = bed_start_connection(host, from, from_port, to, port);
    struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
    assert_int_equal(peer.host, server);
    assert_true(bed_transfer_byte(peer.fd, fd));
    (void)close(peer.fd);
}

static void test_each_port_reaches_its_service_as_the_range_changes(void **state)
{
    static const struct port_range STEPS[] = {{10001, 20002}, {1, 65535}, {10000, 16383}, {16384, 16384}};
    static const uint16_t PORTS[] = {1, 80, 9999, 10000, 10001, 16383, 16384, 20002, 20003, 65535};

    FOR_ALL(step, STEPS) {
        divide_ports(step->first, step->last);
        for (unsigned family = 0; family < 2; family++) {
            FOR_ALL(port, PORTS) {
                bool is_inside = *port >= step->first && *port <= step->last;
                assert_connection_reaches(CLIENT, "::", VIPS[family], *port,
                                          is_inside ? FIRST_BACKEND : SECOND_BACKEND);
            }
        }
    }
}

static void test_host_can_connect_from_and_to_a_vip_with_all_ports(void **state)
{
    divide_ports(80, 80);
    bed_start_server(CLIENT, 25);
    assert_connection_reaches(NODE, VIP4, "10.9.0.1", 25, CLIENT);
    assert_connection_reaches(NODE, VIP6, "fd09::3", 8080, FIRST_BACKEND);
    assert_connection_reaches(NODE, "::", VIP4, 12345, SECOND_BACKEND);
}

static void test_probes_of_other_nodes_reach_the_host(void **state)
{
    const struct addr prober = parse_test_address("10.9.0.5");
    const struct balance_node node = {.addrs = &prober, .n_addrs = 1};

    ASSERT_BALANCE_OK(balance_set_nodes(balance, &node, 1));
    services[1].probe_port = 7400;
    divide_ports(80, 80);
    bed_start_server(NODE, 7400);
    assert_connection_reaches(NEXT_OWNER, "::", VIP4, 7400, NODE);
    assert_connection_reaches(CLIENT, "::", VIP4, 7400, SECOND_BACKEND);
}

static void test_backend_reaches_the_host_from_a_port_of_the_range(void **state)
{
    backends[0].at.port = 0;
    ranges[0] = (struct port_range){30000, 60000};
    services[0].ports = ranges;
    services[0].n_ports = 1;
    apply_services();
    bed_start_server(NODE, 22);
    assert_connection_reaches(FIRST_BACKEND, "::", VIP4, 22, NODE);
}

static void test_reply_of_unknown_flow_is_not_balanced(void **state)
{
    const struct sockaddr_in6 vip = bed_make_sockaddr(VIP4, 40000);

    ranges[0] = PORT_RANGE_ALL;
    services[1].ports = ranges;
    services[1].n_ports = 1;
    apply_services();
    assert_int_equal(sendto(bed_servers[0].udp, "x", 1, 0, (const struct sockaddr *)&vip, sizeof vip), 1);
    assert_int_equal(bed_wait_until_server_receives_client(true, SILENCE_MS).host, -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(test_each_port_reaches_its_service_as_the_range_changes),
        WIRE_TEST(test_host_can_connect_from_and_to_a_vip_with_all_ports),
        WIRE_TEST(test_probes_of_other_nodes_reach_the_host),
        WIRE_TEST(test_backend_reaches_the_host_from_a_port_of_the_range),
        WIRE_TEST(test_reply_of_unknown_flow_is_not_balanced),
    };
    return RUN_BALANCE_TESTS(tests);
}
