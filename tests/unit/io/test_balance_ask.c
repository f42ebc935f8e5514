/* Tests the keepalive probes of io/balance. In mode direct the VIP's owner sees only the client's packets, so
 * it probes idle clients to find closed connections. Needs root. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "balance_scene.h"

#define IDLE_S 20 /* long enough for the clients of a draining backend to be probed */

static struct balance_dead_flows silent;

/*
 * Probes the idle clients of the first backend in the given address family, and returns the number of that
 * backend's open connections.
 */
static uint32_t probe_clients_and_count_open_connections(unsigned family, bool drains)
{
    size_t known;
    struct balance_count count = {
        .service = 0, .at = backends[family * 2].at, .seed = services[0].seed, .drains = drains};
    bed_enter(bed_hosts[NODE]);
    ASSERT_BALANCE_OK(balance_count_and_probe_flows(balance, &count, 1, &silent, &known));
    return count.open;
}

/* Opens a connection and sends data in both directions. Returns the client's socket. */
static int open_active_connection(unsigned family, struct bed_peer *ret)
{
    int fd;
    *ret = connect_client_to_vip(VIPS[family], 20000, &fd);
    assert_int_equal(ret->host, FIRST_BACKEND);
    assert_true(bed_transfer_byte(fd, ret->fd) && bed_transfer_byte(ret->fd, fd) &&
                bed_transfer_byte(fd, ret->fd));
    assert_int_equal(probe_clients_and_count_open_connections(family, true), 1);
    return fd;
}

static void test_probe_detects_connection_reset_by_backend(void **state)
{
    static const struct linger now = {.l_onoff = 1};
    switch_to_direct_mode(FIRST_BACKEND);
    for (unsigned family = 0; family < 2; family++) {
        struct bed_peer peer;
        int fd = open_active_connection(family, &peer);
        assert_int_equal(setsockopt(peer.fd, SOL_SOCKET, SO_LINGER, &now, sizeof now), 0);
        (void)close(peer.fd);
        assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
        /* The owner has not seen the backend's RST. */
        assert_int_equal(probe_clients_and_count_open_connections(family, true), 1);
        age_all_flows(IDLE_S);
        uint64_t deadline = bed_now() + BED_PATIENCE_NS;
        while (probe_clients_and_count_open_connections(family, true)) {
            assert_int_equal(silent.n, 0);
            assert_true(bed_now() < deadline);
            (void)poll(NULL, 0, 10); /* This gives the client time to reply. */
        }
        (void)close(fd);
    }
}

static void delete_all_flows(void)
{
    struct balance_tables tables;
    struct tuple key;
    balance_get_persistent_map_fds(balance, &tables);
    while (bpf_map_get_next_key(tables.fds[BALANCE_FLOWS], NULL, &key) == 0) {
        assert_int_equal(bpf_map_delete_elem(tables.fds[BALANCE_FLOWS], &key), 0);
    }
}

static bool has_unanswered_probe(void)
{
    struct balance_tables tables;
    struct tuple key, next;
    struct flow_value flow;
    balance_get_persistent_map_fds(balance, &tables);
    for (const struct tuple *last = NULL; bpf_map_get_next_key(tables.fds[BALANCE_FLOWS], last, &next) == 0;
         last = &key) {
        key = next;
        if (bpf_map_lookup_elem(tables.fds[BALANCE_FLOWS], &key, &flow) == 0 &&
            flow.answer_flags >= FLOW_PROBE_UNIT) {
            return true;
        }
    }
    return false;
}

/* Waits until the client has replied to every probe. */
static void wait_for_probe_replies(void)
{
    for (uint64_t deadline = bed_now() + BED_PATIENCE_NS; has_unanswered_probe();) {
        assert_true(bed_now() < deadline);
    }
}

static void disable_client_ack_rate_limit(void)
{
    bed_enter(bed_hosts[CLIENT]);
    /* By default Linux replies to such probes only twice a second. */
    assert_int_equal(bed_run("sysctl -qw net.ipv4.tcp_invalid_ratelimit=0"), 0);
}

static void test_idle_client_that_replies_keeps_connection(void **state)
{
    switch_to_direct_mode(FIRST_BACKEND);
    disable_client_ack_rate_limit();
    /* The client drops segments without timestamps, as FreeBSD does (RFC 7323, 3.2). */
    assert_int_equal(
        bed_run("nft 'add table inet strict; add chain inet strict in { type filter hook input priority 0; };"
                "add rule inet strict in tcp flags & rst == 0 tcp option timestamp missing drop'"),
        0);
    for (unsigned family = 0; family < 2; family++) {
        struct bed_peer peer;
        int fd = open_active_connection(family, &peer);
        for (int round = 0; round < 10; round++) {
            age_all_flows(IDLE_S);
            assert_int_equal(probe_clients_and_count_open_connections(family, true), 1);
            assert_int_equal(silent.n, 0);
            wait_for_probe_replies();
        }
        assert_true(bed_transfer_byte(fd, peer.fd) && bed_transfer_byte(peer.fd, fd));
        (void)close(fd);
        (void)close(peer.fd);
        for (uint64_t deadline = bed_now() + BED_PATIENCE_NS;
             probe_clients_and_count_open_connections(family, true);) {
            assert_true(bed_now() < deadline);
        }
        delete_all_flows();
    }
}

static void test_unreachable_client_is_reported_after_several_probes(void **state)
{
    switch_to_direct_mode(FIRST_BACKEND);
    for (unsigned family = 0; family < 2; family++) {
        struct bed_peer peer;
        int fd = open_active_connection(family, &peer);
        int rounds = 0;
        bed_enter(bed_hosts[CLIENT]);
        assert_int_equal(bed_run("ip link set eth0 down"), 0);
        age_all_flows(IDLE_S);
        for (silent.n = 0; silent.n == 0; rounds++) {
            /* Without a drain, the client is not probed this early. */
            assert_int_equal(probe_clients_and_count_open_connections(family, false), 1);
            assert_int_equal(silent.n, 0);
            assert_int_equal(probe_clients_and_count_open_connections(family, true), 1);
            assert_in_range(rounds, 0, 9);
        }
        /* One or two probes may be lost, so they must not end the flow. */
        assert_in_range(rounds, 4, 9);
        assert_true(silent.flows[0].ended);
        ASSERT_BALANCE_OK(balance_end_flows(balance, silent.flows, &silent.n));
        assert_int_equal(silent.n, 1);
        assert_int_equal(probe_clients_and_count_open_connections(family, true), 0);
        bed_enter(bed_hosts[CLIENT]);
        assert_int_equal(bed_run("ip link set eth0 up; ip addr replace fd09::1/64 dev eth0 nodad"), 0);
        /* The client was only disconnected for a while, so its connection continues. */
        for (uint64_t begun = bed_now();
             bed_now() < begun + 1000000000;) { /* A flow is updated only once a second. */
        }
        assert_true(bed_transfer_byte(fd, peer.fd) && bed_transfer_byte(peer.fd, fd));
        assert_int_equal(probe_clients_and_count_open_connections(family, true), 1);
        (void)close(fd);
        (void)close(peer.fd);
    }
}

static struct flow_copy exported_flow;

static void store_exported_flow(void *ud, const struct flow_copy *flow)
{
    exported_flow = *flow;
}

/*
 * The VIP's owner has failed, and the next owner knows only the flows that were synchronised to it. Both
 * ends of each connection stay idle.
 */
static void test_next_owner_probes_clients_of_imported_flows(void **state)
{
    static const struct linger now = {.l_onoff = 1};
    switch_to_direct_mode(FIRST_BACKEND);
    disable_client_ack_rate_limit();
    for (unsigned family = 0; family < 2; family++) {
        for (int reset = 0; reset < 2; reset++) {
            struct bed_peer peer;
            int fd = open_active_connection(family, &peer);
            if (reset) {
                assert_int_equal(setsockopt(peer.fd, SOL_SOCKET, SO_LINGER, &now, sizeof now), 0);
                (void)close(peer.fd);
                assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
            }
            ASSERT_BALANCE_OK(balance_export_open_flows(balance, store_exported_flow, NULL));
            delete_all_flows();
            ASSERT_BALANCE_OK(balance_import_flows(balance, &exported_flow, 1));
            age_all_flows(IDLE_S);
            assert_int_equal(probe_clients_and_count_open_connections(family, true), 1);
            wait_for_probe_replies();
            assert_int_equal(probe_clients_and_count_open_connections(family, true), !reset);
            assert_int_equal(silent.n, 0);
            (void)close(fd);
            for (uint64_t deadline = bed_now() + BED_PATIENCE_NS;
                 probe_clients_and_count_open_connections(family, true);) {
                assert_true(bed_now() < deadline);
            }
            if (!reset) {
                (void)close(peer.fd);
            }
            delete_all_flows();
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(test_probe_detects_connection_reset_by_backend),
        WIRE_TEST(test_idle_client_that_replies_keeps_connection),
        WIRE_TEST(test_unreachable_client_is_reported_after_several_probes),
        WIRE_TEST(test_next_owner_probes_clients_of_imported_flows),
    };
    return RUN_BALANCE_TESTS(tests);
}
