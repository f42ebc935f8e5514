/* Tests the flows of io/balance on real interfaces: their lifetime, their counters, and their survival when
 * the VIP moves. Needs root. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <bpf/libbpf.h>
#include <net/if.h>
#include <sched.h>

#include "balance_scene.h"
#include "io/balance/private.h"
#include "io/net/neighbours.h"

static struct fence *other_fence; /* the packet fence of NEXT_OWNER, which is a node too */
static struct balance *other;

/* Without an idle timeout, a client that always uses the same port would never leave a drained or removed
 * backend. */
static void test_udp_flow_ends_after_idle_timeout(void **state)
{
    struct sockaddr_in6 vip = bed_make_sockaddr(VIP4, 443);
    int fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", 21000);
    int hosts[4];
    assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(send(fd, "q", 1, 0), 1);
        hosts[i] = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS).host;
        if (i == 0) {
            set_backend_flags(hosts[0] == FIRST_BACKEND ? 0 : 1, false, true);
        } else if (i < 3) {
            age_all_flows(i == 1 ? BALANCE_IDLE_UDP_S / 2 : BALANCE_IDLE_UDP_S);
        }
    }
    assert_true(hosts[0] == FIRST_BACKEND || hosts[0] == SECOND_BACKEND);
    assert_int_equal(hosts[1], hosts[0]);
    assert_int_equal(hosts[2], hosts[0]);
    assert_int_equal(hosts[3], hosts[0] == FIRST_BACKEND ? SECOND_BACKEND : FIRST_BACKEND);
    (void)close(fd);
}

/* The client requests a stream once. The backend's datagrams alone must keep the flow alive. */
static void test_backend_replies_keep_udp_flow_alive(void **state)
{
    struct sockaddr_in6 vip = bed_make_sockaddr(VIP4, 443);
    int fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", 21000);
    char byte;
    assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
    assert_int_equal(send(fd, "q", 1, 0), 1);
    struct bed_peer peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
    set_backend_flags(peer.host == FIRST_BACKEND ? 0 : 1, false, true);
    for (int i = 0; i < 2; i++) {
        age_all_flows(BALANCE_IDLE_UDP_S / 4 * 3);
        assert_int_equal(
            sendto(peer.fd, "a", 1, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 1);
        assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
        assert_int_equal(recv(fd, &byte, 1, 0), 1);
    }
    age_all_flows(BALANCE_IDLE_UDP_S / 4 * 3);
    assert_int_equal(send(fd, "q", 1, 0), 1);
    assert_int_equal(bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS).host, peer.host);
    (void)close(fd);
}

/*
 * The counters of a removed backend must be deleted, or frequent changes of backends would fill the eBPF
 * maps that hold the counters.
 */
static void test_removed_backend_leaves_no_counters(void **state)
{
    for (uint16_t i = 0; i < 8; i++) {
        int fd;
        struct bed_peer peer = connect_client_to_vip(VIP4, (uint16_t)(20000 + i), &fd);
        (void)close(fd);
        (void)close(peer.fd);
    }
    uint64_t others = read_backend_counts(1).total;
    assert_in_range(read_backend_counts(0).total, 1, 7);
    for (unsigned i = 0; i < COUNT(services); i++) {
        services[i].backends = backends + 1;
        services[i].n_backends--;
    }
    /* The backend's entry stays for a while, so that its connections can be reset. */
    for (uint64_t deadline = bed_now() + BED_PATIENCE_NS; read_backend_counts(0).total; apply_services()) {
        assert_true(bed_now() < deadline);
        (void)poll(NULL, 0, 100);
    }
    assert_int_equal(read_backend_counts(0).packets, 0);
    assert_int_equal(read_backend_counts(1).total, others);
}

/*
 * After the restart the server sends first, so the client can be identified only from the flow entry that
 * the previous daemon has left.
 */
static void test_flows_survive_daemon_restart(void **state)
{
    const struct addr all[] = {vips[0].addr, vips[1].addr};
    struct balance_tables earlier;
    int fd;
    struct bed_peer peer = connect_client_to_vip(VIP4, 20000, &fd);
    bed_enter(bed_hosts[NODE]);
    (void)balance_close(balance, false);
    assert_done(fence_close(fence, false));
    assert_true(bed_transfer_byte(peer.fd, fd)); /* The eBPF programs keep forwarding without a daemon. */
    balance_inherit_maps(&earlier);
    assert_done(fence_open(&fence));
    assert_done(fence_vips_replace(fence, all, 2));
    assert_done(fence_vips_here(fence, all, 2, true));
    fence_set_lease(fence, UINT64_MAX);
    ASSERT_BALANCE_OK(balance_open(&balance, fence, &earlier));
    balance_close_inherited_maps(&earlier);
    apply_services();
    assert_done(fence_attach(fence, "eth0"));
    ASSERT_BALANCE_OK(balance_attach(balance, "eth0"));
    assert_true(bed_transfer_byte(peer.fd, fd));
    assert_true(bed_transfer_byte(fd, peer.fd));
    assert_int_equal(read_backend_counts((unsigned)(peer.host - FIRST_BACKEND)).total, 1);
    (void)close(fd);
    (void)close(peer.fd);
}

/*
 * An active flow must be sent to the other nodes again from time to time. If they received it only when it
 * began, they would consider it idle.
 */
static void test_active_flow_is_reported_periodically(void **state)
{
    static struct flow_list news;
    struct sockaddr_in6 vip = bed_make_sockaddr(VIP4, 443);
    int fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", 21000);
    assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
    news.n = 0;
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(send(fd, "q", 1, 0), 1);
        assert_int_not_equal(bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS).host, -1);
        ASSERT_BALANCE_OK(balance_poll_flow_events(balance, collect_flow, &news, 1000000));
        assert_int_equal(news.n, i + 1);
        assert_int_equal(news.flows[i].client.port, 21000);
        age_all_flows(BALANCE_IDLE_UDP_S / 4);
    }
    (void)close(fd);
}

/* balance_poll_flow_events() returns at its deadline, so that a flood of new flows cannot delay heartbeats,
 * and no event is lost. */
static void test_polling_flow_events_stops_at_deadline(void **state)
{
    static struct flow_list news;
    enum
    {
        FLOWS_N = 8
    };
    struct sockaddr_in6 vip = bed_make_sockaddr(VIP4, 443);
    size_t calls = 1;
    /* This discards the events of earlier tests. */
    ASSERT_BALANCE_OK(balance_poll_flow_events(balance, discard_flow, NULL, 1000000));
    for (int i = 0; i < FLOWS_N; i++) {
        int fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", (uint16_t)(21100 + i));
        assert_int_equal(sendto(fd, "q", 1, 0, (const struct sockaddr *)&vip, sizeof vip), 1);
        assert_int_not_equal(bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS).host, -1);
        (void)close(fd);
    }
    news.n = 0;
    while (balance_poll_flow_events(balance, collect_flow, &news, 0) == 1) {
        assert_int_equal(news.n, calls);
        calls++;
    }
    assert_int_equal(news.n, FLOWS_N);
}

/* Makes NEXT_OWNER hold the VIPs with the given flows. It does not announce the VIPs. */
static void start_next_owner(const struct flow_list *news)
{
    const struct addr both[] = {vips[0].addr, vips[1].addr};
    bed_enter(bed_hosts[NEXT_OWNER]);
    assert_done(fence_open(&other_fence));
    assert_done(fence_vips_replace(other_fence, both, 2));
    assert_done(fence_vips_here(other_fence, both, 2, true));
    assert_done(fence_attach(other_fence, "eth0"));
    fence_set_lease(other_fence, UINT64_MAX);
    ASSERT_BALANCE_OK(balance_open(&other, other_fence, NULL));
    vips[0].ifindex = vips[1].ifindex = if_nametoindex("eth0");
    ASSERT_BALANCE_OK(balance_set_services(other, services, COUNT(services)));
    ASSERT_BALANCE_OK(balance_import_flows(other, news->flows, news->n));
    ASSERT_BALANCE_OK(balance_attach(other, "eth0"));
    assert_int_equal(bed_run("ip addr add " VIP4 "/24 dev eth0 && ip addr add " VIP6 "/64 dev eth0 nodad"),
                     0);
}

static void stop_next_owner(void)
{
    bed_enter(bed_hosts[NEXT_OWNER]);
    (void)balance_close(other, true);
    (void)fence_close(other_fence, true);
}

/*
 * During a planned move, the client sends while no node has the VIP, and gets no ARP or ND announcement from
 * the next owner.
 */
static void test_packets_for_moved_vip_are_passed_to_next_owner(void **state)
{
    static struct flow_list news;
    struct bed_peer peers[2];
    int fds[2];
    char byte;
    news.n = 0;
    bed_enter(bed_hosts[NODE]);
    /* The neighbour entries name an earlier owner. */
    assert_int_equal(
        bed_run("sysctl -qw net.ipv4.neigh.eth0.retrans_time_ms=20 net.ipv6.neigh.eth0.retrans_time_ms=20 &&"
                "ip neigh replace " VIP4 " lladdr 02:00:00:00:00:03 dev eth0 &&"
                "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:03 dev eth0"),
        0);
    vips[0].ifindex = vips[1].ifindex = if_nametoindex("eth0");
    apply_services();
    for (unsigned i = 0; i < 2; i++) {
        peers[i] = connect_client_to_vip(VIPS[i], 20000, &fds[i]);
        assert_true(bed_transfer_byte(fds[i], peers[i].fd));
    }
    ASSERT_BALANCE_OK(balance_poll_flow_events(balance, collect_flow, &news, 1000000));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(neighbours_forget(balance_get_vip_ifindex(balance, &vips[i].addr), &vips[i].addr),
                         0);
        ASSERT_BALANCE_OK(balance_hand_over_vip(balance, &vips[i].addr));
    }
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip addr del " VIP4 "/24 dev eth0; ip addr del " VIP6 "/64 dev eth0"), 0);
    for (unsigned i = 0; i < 2; i++) {
        ASSERT_BALANCE_OK(balance_set_vip_state(balance, &vips[i].addr, BALANCE_ELSEWHERE));
        assert_int_equal(send(fds[i], "x", 1, MSG_NOSIGNAL), 1);
    }
    start_next_owner(&news);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(bed_wait_readable(peers[i].fd, WAIT_TIMEOUT_MS));
        assert_int_equal(recv(peers[i].fd, &byte, 1, 0), 1);
        assert_true(bed_transfer_byte(peers[i].fd, fds[i]));
        (void)close(fds[i]);
        (void)close(peers[i].fd);
    }
    stop_next_owner();
}

/*
 * The VIPs move from NODE to a host that has received their flows, while one backend is drained. After the
 * move, the servers send before the clients do.
 */
static void test_connections_survive_vip_move(void **state)
{
    static struct flow_list news, all;
    struct bed_peer peers[12];
    int fds[12];
    news.n = all.n = 0;
    for (uint16_t i = 0; i < 12; i++) {
        peers[i] = connect_client_to_vip(VIPS[i % 2], (uint16_t)(20000 + i), &fds[i]);
        assert_true(bed_transfer_byte(fds[i], peers[i].fd));
    }
    ASSERT_BALANCE_OK(balance_poll_flow_events(balance, collect_flow, &news, 1000000));
    ASSERT_BALANCE_OK(balance_export_open_flows(balance, collect_flow, &all));
    assert_int_equal(news.n, 12);
    assert_int_equal(all.n, 12);

    backends[0].takes = backends[2].takes = false;
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip link set eth0 down"), 0);
    start_next_owner(&news);
    for (int host = CLIENT; host <= SECOND_BACKEND; host++) {
        bed_enter(bed_hosts[host]);
        assert_int_equal(bed_run("ip neigh flush dev eth0"), 0);
    }
    for (int i = 0; i < 12; i++) {
        assert_true(bed_transfer_byte(peers[i].fd, fds[i]));
        assert_true(bed_transfer_byte(fds[i], peers[i].fd));
        (void)close(fds[i]);
        (void)close(peers[i].fd);
    }
    stop_next_owner();
}

static void test_closed_connections_are_not_counted(void **state)
{
    int fd;
    struct bed_peer peer = connect_client_to_vip(VIP4, 20000, &fd);
    unsigned backend = (unsigned)(peer.host - FIRST_BACKEND);
    char byte;
    assert_true(bed_transfer_byte(fd, peer.fd));
    assert_int_equal(read_backend_counts(backend).open, 1);
    set_vip_states(BALANCE_ELSEWHERE, -1); /* Only the VIP's owner counts a flow. */
    assert_int_equal(read_backend_counts(backend).open, 0);
    set_vip_states(BALANCE_HERE, -1);
    (void)close(fd);
    assert_true(bed_wait_readable(peer.fd, WAIT_TIMEOUT_MS));
    assert_int_equal(recv(peer.fd, &byte, 1, 0), 0);
    (void)close(peer.fd);
    uint64_t deadline = bed_now() + BED_PATIENCE_NS;
    while (read_backend_counts(backend).open) {
        assert_true(bed_now() < deadline);
    }
    assert_int_equal(read_backend_counts(backend).total, 1);
}

/*
 * Another node has held the VIP in the meantime, and has sent all its open flows to this node. The test's
 * flow was not among them, so it has ended.
 */
static void test_flows_that_ended_on_another_owner_are_not_counted(void **state)
{
    static struct flow_list all;
    int fd;
    struct bed_peer peer = connect_client_to_vip(VIP4, 20000, &fd);
    unsigned backend = (unsigned)(peer.host - FIRST_BACKEND);
    assert_true(bed_transfer_byte(fd, peer.fd));
    vips[0].since_s = (uint32_t)(bed_now() / 1000000000) + 1;
    apply_services();
    assert_int_equal(read_backend_counts(backend).open, 0);
    all.n = 0;
    ASSERT_BALANCE_OK(balance_export_open_flows(balance, collect_flow, &all));
    assert_int_equal(all.n, 0);
    while (bed_now() / 1000000000 < vips[0].since_s) {
    }
    assert_true(bed_transfer_byte(fd, peer.fd)); /* A packet makes the flow count again. */
    assert_int_equal(read_backend_counts(backend).open, 1);
    (void)close(fd);
    (void)close(peer.fd);
}

/* The LRU maps `flows` and `replies` evict entries independently of each other. */
static void test_flow_survives_eviction_of_its_reply_entry(void **state)
{
    int fd;
    struct bed_peer peer = connect_client_to_vip(VIP4, 20000, &fd);
    struct balance_tables tables;
    struct tuple key;
    assert_true(bed_transfer_byte(peer.fd, fd));
    balance_get_persistent_map_fds(balance, &tables);
    while (bpf_map_get_next_key(tables.fds[BALANCE_REPLIES], NULL, &key) == 0) {
        assert_int_equal(bpf_map_delete_elem(tables.fds[BALANCE_REPLIES], &key), 0);
    }
    for (uint64_t begun = bed_now();
         bed_now() < begun + 1000000000;) { /* A flow is updated only once a second. */
    }
    assert_true(bed_transfer_byte(fd, peer.fd));
    assert_true(bed_transfer_byte(peer.fd, fd));
    (void)close(fd);
    (void)close(peer.fd);
}

/*
 * When there are more flows than the eBPF map holds, idle flows are evicted. Their clients get the same
 * backend again, and new clients are served.
 */
static void test_full_flow_map_evicts_idle_flows(void **state)
{
    struct flow_copy flows[FLOWS_MAX];
    int fd, next;
    struct bed_peer peer = connect_client_to_vip(VIP4, 20000, &fd);
    struct bed_peer other_peer;
    struct balance_count count = {.service = 0, .at = backends[0].at, .seed = services[0].seed};
    size_t known;
    assert_true(bed_transfer_byte(fd, peer.fd));
    for (unsigned sent = 0; sent < BALANCE_FLOW_CAPACITY / 10 * 11;) {
        for (unsigned i = 0; i < FLOWS_MAX; i++, sent++) {
            unsigned to = sent % 4; /* No two flows to one backend have the same port. */
            uint16_t port = (uint16_t)(21000 + sent / 4);
            flows[i] = (struct flow_copy){
                .client = {.addr = parse_test_address(to < 2 ? "10.8.0.2" : "fd08::2"), .port = port},
                .port = port,
                .vip = {.addr = vips[to / 2].addr, .port = 80},
                .backend = slots_compute_backend_id(&backends[to].at, services[0].seed)};
            flows[i].client.addr.bytes[2] = (uint8_t)to;
        }
        ASSERT_BALANCE_OK(balance_import_flows(balance, flows, FLOWS_MAX));
    }
    ASSERT_BALANCE_OK(balance_count_and_probe_flows(balance, &count, 1, NULL, &known));
    assert_in_range(known, BALANCE_FLOW_CAPACITY,
                    balance_compute_lru_size(BALANCE_FLOW_CAPACITY, libbpf_num_possible_cpus()));
    assert_true(bed_transfer_byte(fd, peer.fd));
    assert_true(bed_transfer_byte(peer.fd, fd));
    other_peer = connect_client_to_vip(VIP4, 20001, &next);
    assert_true(bed_transfer_byte(next, other_peer.fd));
    (void)close(next);
    (void)close(other_peer.fd);
    (void)close(fd);
    (void)close(peer.fd);
}

/*
 * Each CPU may reserve free entries of an LRU map for itself. The map must be large enough to reach its
 * nominal capacity despite that, with any number of CPUs.
 */
static void test_lru_map_evicts_nothing_below_capacity(void **state)
{
    const uint32_t capacity = 2000;
    const int processors = libbpf_num_possible_cpus();
    assert_int_equal(balance_compute_lru_size(BALANCE_FLOW_CAPACITY, 1), BALANCE_FLOW_CAPACITY + 128);
    assert_int_equal(balance_compute_lru_size(BALANCE_FLOW_CAPACITY, 512), BALANCE_FLOW_CAPACITY + 65536);
    cpu_set_t all, one;
    assert_int_equal(sched_getaffinity(0, sizeof all, &all), 0);
    int fd = bpf_map_create(BPF_MAP_TYPE_LRU_HASH, "room", sizeof capacity, sizeof capacity,
                            balance_compute_lru_size(capacity, processors), NULL);
    assert_true(fd >= 0);
    uint32_t key = 0;
    uint32_t value;
    uint32_t last = 0;
    uint32_t n = (uint32_t)CPU_COUNT(&all);
    for (size_t processor = 0; processor < CPU_SETSIZE; processor++) {
        if (CPU_ISSET(processor, &all)) {
            CPU_ZERO(&one);
            CPU_SET(processor, &one);
            assert_int_equal(sched_setaffinity(0, sizeof one, &one), 0);
            for (last = key + capacity / n; key < last; key++) {
                assert_int_equal(bpf_map_update_elem(fd, &key, &key, BPF_NOEXIST), 0);
            }
        }
    }
    assert_int_equal(sched_setaffinity(0, sizeof all, &all), 0);
    while (key > 0) {
        key--;
        assert_int_equal(bpf_map_lookup_elem(fd, &key, &value), 0);
    }
    (void)close(fd);
}

/*
 * The NAT source ports of closed connections must be reused, or a backend would get no new clients once
 * every port had been used. Open connections keep their ports.
 */
static void test_ports_of_closed_connections_are_reused(void **state)
{
    struct flow_copy flows[FLOWS_MAX];
    unsigned n = 0;
    int fd, next;
    set_backend_flags(1, false, false);
    struct bed_peer peer = connect_client_to_vip(VIP4, 20000, &fd);
    struct bed_peer later;
    for (unsigned port = 1024; port < 65536; port++) {
        flows[n] =
            (struct flow_copy){.client = {.addr = parse_test_address("10.8.0.2"), .port = (uint16_t)port},
                               .port = (uint16_t)port,
                               .ended = true,
                               .vip = {.addr = vips[0].addr, .port = 80},
                               .backend = slots_compute_backend_id(&backends[0].at, services[0].seed)};
        if (port != 20000) {
            n++;
        }
        if (n == FLOWS_MAX || port == 65535) {
            ASSERT_BALANCE_OK(balance_import_flows(balance, flows, n));
            n = 0;
        }
    }
    for (uint16_t i = 0; i < 20; i++) {
        later = connect_client_to_vip(VIP4, (uint16_t)(30000 + i), &next);
        assert_int_equal(later.host, FIRST_BACKEND);
        assert_true(bed_transfer_byte(next, later.fd) && bed_transfer_byte(later.fd, next));
        (void)close(next);
        (void)close(later.fd);
    }
    assert_true(bed_transfer_byte(fd, peer.fd) && bed_transfer_byte(peer.fd, fd));
    (void)close(fd);
    (void)close(peer.fd);
}

/* Divides all source ports of the only backend equally among the flows of `n` clients. */
static void occupy_all_source_ports(const struct balance_service *service, unsigned n, bool udp)
{
    struct flow_copy flows[FLOWS_MAX];
    size_t taken = 0;
    backends[1].takes = backends[3].takes = false;
    apply_services();
    for (uint32_t port = 1024; port < 65536; port++) {
        flows[taken] =
            (struct flow_copy){.client = {.addr = parse_test_address("10.8.0.2"), .port = (uint16_t)port},
                               .port = (uint16_t)port,
                               .udp = udp,
                               .vip = {.addr = vips[0].addr, .port = 80},
                               .backend = slots_compute_backend_id(&backends[0].at, service->seed)};
        flows[taken].client.addr.bytes[2] = (uint8_t)(port % n);
        taken++;
        if (taken == FLOWS_MAX || port == 65535) {
            ASSERT_BALANCE_OK(balance_import_flows(balance, flows, taken));
            taken = 0;
        }
    }
}

static void recompute_fair_shares_of_source_ports(const struct balance_service *service)
{
    size_t known;
    struct balance_count count = {.service = service->id, .at = backends[0].at, .seed = service->seed};
    ASSERT_BALANCE_OK(balance_count_and_probe_flows(balance, &count, 1, NULL, &known));
}

#define OTHER_CLIENTS_N 40

/*
 * While one client occupies all NAT source ports, the very first datagram of another client must still be
 * forwarded.
 */
static void test_one_client_cannot_exhaust_source_ports(void **state)
{
    const struct sockaddr_in6 vip = bed_make_sockaddr(VIP4, 80);
    char byte;
    occupy_all_source_ports(&services[1], 1, true);
    recompute_fair_shares_of_source_ports(&services[1]);
    for (uint16_t i = 0; i < OTHER_CLIENTS_N; i++) {
        int fd = bed_open_socket(CLIENT, SOCK_DGRAM, "::", (uint16_t)(20000 + i));
        assert_int_equal(sendto(fd, "q", 1, 0, (const struct sockaddr *)&vip, sizeof vip), 1);
        const struct bed_peer peer = bed_wait_until_server_receives_client(true, WAIT_TIMEOUT_MS);
        assert_int_equal(peer.host, FIRST_BACKEND);
        assert_int_equal(
            sendto(peer.fd, "a", 1, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 1);
        assert_true(bed_wait_readable(fd, WAIT_TIMEOUT_MS));
        assert_int_equal(recv(fd, &byte, 1, 0), 1);
        (void)close(fd);
    }
}

static void test_several_clients_cannot_exhaust_source_ports(void **state)
{
    int fd;
    occupy_all_source_ports(&services[0], 16, false);
    recompute_fair_shares_of_source_ports(&services[0]);
    for (uint16_t i = 0; i < OTHER_CLIENTS_N; i++) {
        struct bed_peer peer = connect_client_to_vip(VIP4, (uint16_t)(20000 + i), &fd);
        assert_true(bed_transfer_byte(fd, peer.fd) && bed_transfer_byte(peer.fd, fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(test_udp_flow_ends_after_idle_timeout),
        WIRE_TEST(test_backend_replies_keep_udp_flow_alive),
        WIRE_TEST(test_active_flow_is_reported_periodically),
        WIRE_TEST(test_polling_flow_events_stops_at_deadline),
        WIRE_TEST(test_removed_backend_leaves_no_counters),
        WIRE_TEST(test_flows_survive_daemon_restart),
        WIRE_TEST(test_connections_survive_vip_move),
        WIRE_TEST(test_packets_for_moved_vip_are_passed_to_next_owner),
        WIRE_TEST(test_closed_connections_are_not_counted),
        WIRE_TEST(test_flows_that_ended_on_another_owner_are_not_counted),
        cmocka_unit_test(test_lru_map_evicts_nothing_below_capacity),
        WIRE_TEST(test_full_flow_map_evicts_idle_flows),
        WIRE_TEST(test_ports_of_closed_connections_are_reused),
        WIRE_TEST(test_one_client_cannot_exhaust_source_ports),
        WIRE_TEST(test_several_clients_cannot_exhaust_source_ports),
        WIRE_TEST(test_flow_survives_eviction_of_its_reply_entry),
    };
    return RUN_BALANCE_TESTS(tests);
}
