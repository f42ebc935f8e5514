/*
 * Tests that both ends of an idle connection get a RST when io/balance terminates the connection. Every
 * combination of cause, client location and forwarding mode is tested. Needs root.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "balance_scene.h"

enum mode
{
    MODE_NAT,
    MODE_DIRECT,
    MODE_ON_OWNER, /* The backend is on the node that holds the VIP. */
    MODES_N
};

enum cause
{
    BACKEND_FAILED,
    BACKEND_REMOVED, /* The backend is removed from the service, and its entry is not kept. */
    PORT_REMOVED,
    VIP_REMOVED,
    SERVICE_REMOVED,
    CLIENT_NOT_ALLOWED,
    CAUSES_N
};

static const char *const MODES[] = {"nat", "direct", "owner"};
static const char *const CAUSES[] = {"the backend fails",      "the backend is forgotten",
                                     "the port is removed",    "the VIP is removed from the service",
                                     "the service is removed", "the client is not allowed any more"};
static_assert(COUNT(MODES) == MODES_N && COUNT(CAUSES) == CAUSES_N, "every mode and cause has a name");

static void apply_first_n_services(size_t n)
{
    bed_enter(bed_hosts[NODE]);
    ASSERT_BALANCE_OK(balance_set_services(balance, services, n));
}

static void end_connections_by_cause(enum cause cause)
{
    static struct prefix others[2];
    others[0] = (struct prefix){.addr = parse_test_address("10.99.0.0"), .len = 16};
    others[1] = (struct prefix){.addr = parse_test_address("fd99::"), .len = 32};
    struct balance_service *service = &services[0];
    static struct balance_backend remaining[2];
    static struct balance_vip no_vips[1];
    size_t n_services = COUNT(services);

    switch (cause) {
    case BACKEND_FAILED:
        backends[0].takes = backends[0].keeps = backends[2].takes = backends[2].keeps = false;
        break;
    case BACKEND_REMOVED:
        remaining[0] = backends[1];
        remaining[1] = backends[3];
        service->backends = remaining;
        service->n_backends = 2;
        break;
    case PORT_REMOVED:
        service->ports = ports + 1;
        service->n_ports = 1;
        break;
    case VIP_REMOVED:
        service->vips = no_vips;
        service->n_vips = 0;
        break;
    case SERVICE_REMOVED:
        n_services = 0;
        break;
    case CLIENT_NOT_ALLOWED:
        service->allow = others;
        service->n_allow = 2;
        break;
    case CAUSES_N:
        abort();
    }
    apply_first_n_services(n_services);
}

static void configure_forwarding_mode(enum mode mode)
{
    static bool has_direct_backends;
    reset_service_definitions();
    switch (mode) {
    case MODE_NAT:
        break;
    case MODE_DIRECT:
        if (!has_direct_backends) {
            switch_to_direct_mode(FIRST_BACKEND);
            has_direct_backends = true;
        }
        services[0].direct = true;
        for (unsigned i = 0; i < 4; i++) {
            backends[i].at.port = 0;
            backends[i].own = parse_test_address(i < 2 ? "10.9.0.2" : "fd09::2");
        }
        break;
    case MODE_ON_OWNER:
        backends[0].at = (struct endpoint){.addr = parse_test_address("10.9.0.2"), .port = 8080};
        backends[2].at = (struct endpoint){.addr = parse_test_address("fd09::2"), .port = 8080};
        break;
    case MODES_N:
        abort();
    }
    backends[1].takes = backends[3].takes = false; /* The first backend gets all connections. */
    apply_services();
    backends[1].takes = backends[3].takes = true;
}

static void assert_both_ends_are_reset(enum mode mode, int client, enum cause cause)
{
    static uint16_t port = 20000;
    int fds[2];
    struct bed_peer peers[2];
    configure_forwarding_mode(mode);
    for (unsigned family = 0; family < 2; family++) {
        fds[family] = bed_start_connection(client, "::", port, VIPS[family], 80);
        port++;
        peers[family] = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
        if (peers[family].host < 0 || !bed_transfer_byte(fds[family], peers[family].fd) ||
            !bed_transfer_byte(peers[family].fd, fds[family])) {
            fail_msg("%s, client %d, IPv%d: no connection", MODES[mode], client, family ? 6 : 4);
        }
        assert_int_equal(peers[family].host, mode == MODE_ON_OWNER ? NODE : FIRST_BACKEND);
    }
    run_periodic_flow_maintenance();
    end_connections_by_cause(cause);
    for (unsigned family = 0; family < 2; family++) {
        for (uint64_t deadline = bed_now() + BED_PATIENCE_NS;
             !is_socket_reset(fds[family]) || !is_socket_reset(peers[family].fd);
             run_periodic_flow_maintenance()) {
            if (bed_now() >= deadline) {
                fail_msg("%s, client %d, IPv%d, %s: client %s, server %s", MODES[mode], client,
                         family ? 6 : 4, CAUSES[cause], is_socket_reset(fds[family]) ? "told" : "not told",
                         is_socket_reset(peers[family].fd) ? "told" : "not told");
            }
        }
        (void)close(fds[family]);
        (void)close(peers[family].fd);
    }
}

/*
 * Creates a container on the node. It acts as a client that is reached through an interface other than the
 * VIP's.
 */
static void create_container(void)
{
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(
        bed_run("ip link add in0 type veth peer name eth0 netns /proc/%d/fd/%d && ip link set in0 up &&"
                "ip addr add 10.8.0.1/24 dev in0 && ip addr add fd08::1/64 dev in0 nodad",
                getpid(), bed_hosts[INNER_HOST]),
        0);
    bed_enter(bed_hosts[INNER_HOST]);
    assert_int_equal(bed_run("ip link set lo up && ip link set eth0 up && ip addr add 10.8.0.2/24 dev eth0 "
                             "&& ip addr add fd08::2/64 dev eth0 nodad &&"
                             "ip route add default via 10.8.0.1 && ip route add ::/0 via fd08::1"),
                     0);
    bed_enter(bed_hosts[NODE]);
    assert_done(fence_attach(fence, "in0"));
    ASSERT_BALANCE_OK(balance_attach(balance, "in0"));
}

static void test_both_ends_get_reset_for_every_cause_and_mode(void **state)
{
    static const int clients[] = {CLIENT, INNER_HOST, NODE};
    create_container();
    bed_start_server(NODE, 8080);
    for (enum mode mode = 0; mode < MODES_N; mode++) {
        for (unsigned i = 0; i < COUNT(clients); i++) {
            for (enum cause cause = 0; cause < CAUSES_N; cause++) {
                assert_both_ends_are_reset(mode, clients[i], cause);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(test_both_ends_get_reset_for_every_cause_and_mode),
    };
    return RUN_BALANCE_TESTS(tests);
}
