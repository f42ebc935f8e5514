/* Flows of services on real interfaces: how long they live, who counts them, and that they go on where the VIP goes. Needs root. */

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

static struct fence *other_fence; /* of HEIR, which is a node, too */
static struct balance *other;

/* A client that asks from the same port for ever would never leave a backend that is drained, or was taken out. */
static void a_udp_flow_ends_when_it_was_idle(void **state)
{
    struct sockaddr_in6 vip = bed_address(VIP4, 443);
    int fd = bed_socket(CLIENT, SOCK_DGRAM, "::", 21000), hosts[4];
    assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(send(fd, "q", 1, 0), 1);
        hosts[i] = bed_reached(true, PATIENCE_MS).host;
        if (i == 0) {
            set_backend(hosts[0] == FIRST ? 0 : 1, false, true);
        } else if (i < 3) {
            let_flows_rest(i == 1 ? BALANCE_IDLE_UDP_S / 2 : BALANCE_IDLE_UDP_S);
        }
    }
    assert_true(hosts[0] == FIRST || hosts[0] == SECOND);
    assert_int_equal(hosts[1], hosts[0]);
    assert_int_equal(hosts[2], hosts[0]);
    assert_int_equal(hosts[3], hosts[0] == FIRST ? SECOND : FIRST);
    (void)close(fd);
}

/* A client that asked for a stream once: it is not silent for the backend's sake. */
static void a_backend_that_speaks_alone_keeps_its_client(void **state)
{
    struct sockaddr_in6 vip = bed_address(VIP4, 443);
    int fd = bed_socket(CLIENT, SOCK_DGRAM, "::", 21000);
    char byte;
    assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
    assert_int_equal(send(fd, "q", 1, 0), 1);
    struct bed_peer peer = bed_reached(true, PATIENCE_MS);
    set_backend(peer.host == FIRST ? 0 : 1, false, true);
    for (int i = 0; i < 2; i++) {
        let_flows_rest(BALANCE_IDLE_UDP_S / 4 * 3);
        assert_int_equal(sendto(peer.fd, "a", 1, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 1);
        assert_true(bed_readable(fd, PATIENCE_MS));
        assert_int_equal(recv(fd, &byte, 1, 0), 1);
    }
    let_flows_rest(BALANCE_IDLE_UDP_S / 4 * 3);
    assert_int_equal(send(fd, "q", 1, 0), 1);
    assert_int_equal(bed_reached(true, PATIENCE_MS).host, peer.host);
    (void)close(fd);
}

/* Else pools that change would fill the tables of counters. */
static void a_backend_that_is_gone_leaves_no_counters(void **state)
{
    for (uint16_t i = 0; i < 8; i++) {
        int fd;
        struct bed_peer peer = open_tcp(VIP4, (uint16_t)(20000 + i), &fd);
        (void)close(fd);
        (void)close(peer.fd);
    }
    uint64_t others = counted(1).total;
    assert_in_range(counted(0).total, 1, 7);
    for (unsigned i = 0; i < COUNT(services); i++) {
        services[i].backends = backends + 1;
        services[i].n_backends--;
    }
    for (uint64_t deadline = bed_now() + BED_PATIENCE_NS; counted(0).total; set()) { /* its connections end first */
        assert_true(bed_now() < deadline);
        (void)poll(NULL, 0, 100);
    }
    assert_int_equal(counted(0).packets, 0);
    assert_int_equal(counted(1).total, others);
}

/* The server speaks first after the restart: nothing but the flow's entry says to whom. */
static void flows_outlive_the_daemons_run(void **state)
{
    const struct addr all[] = {vips[0].addr, vips[1].addr};
    struct balance_tables earlier;
    int fd;
    struct bed_peer peer = open_tcp(VIP4, 20000, &fd);
    bed_enter(bed_hosts[NODE]);
    (void)balance_close(balance, false);
    assert_done(fence_close(fence, false));
    assert_true(bed_passes(peer.fd, fd)); /* nobody is there but the programs */
    balance_inherit(&earlier);
    assert_done(fence_open(&fence));
    assert_done(fence_vips_replace(fence, all, 2));
    assert_done(fence_vips_here(fence, all, 2, true));
    fence_set_lease(fence, UINT64_MAX);
    assert_balanced(balance_open(&balance, fence, &earlier));
    balance_forget(&earlier);
    set();
    assert_done(fence_attach(fence, "eth0"));
    assert_balanced(balance_attach(balance, "eth0"));
    assert_true(bed_passes(peer.fd, fd));
    assert_true(bed_passes(fd, peer.fd));
    assert_int_equal(counted((unsigned)(peer.host - FIRST)).total, 1);
    (void)close(fd);
    (void)close(peer.fd);
}

/* Who heard of a flow when it began would take it for idle. */
static void a_flow_in_use_is_told_again(void **state)
{
    static struct heard news;
    struct sockaddr_in6 vip = bed_address(VIP4, 443);
    int fd = bed_socket(CLIENT, SOCK_DGRAM, "::", 21000);
    assert_int_equal(connect(fd, (const struct sockaddr *)&vip, sizeof vip), 0);
    news.n = 0;
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(send(fd, "q", 1, 0), 1);
        assert_int_not_equal(bed_reached(true, PATIENCE_MS).host, -1);
        assert_balanced(balance_news(balance, hear, &news, 1000000));
        assert_int_equal(news.n, i + 1);
        assert_int_equal(news.flows[i].client.port, 21000);
        let_flows_rest(BALANCE_IDLE_UDP_S / 4);
    }
    (void)close(fd);
}

/* Flows that begin faster than they are read do not keep the caller: heartbeats have their turn, and no flow is lost. */
static void news_have_an_end(void **state)
{
    static struct heard news;
    enum { N = 8 };
    struct sockaddr_in6 vip = bed_address(VIP4, 443);
    size_t calls = 1;
    assert_balanced(balance_news(balance, ignore, NULL, 1000000)); /* of the tests before */
    for (int i = 0; i < N; i++) {
        int fd = bed_socket(CLIENT, SOCK_DGRAM, "::", (uint16_t)(21100 + i));
        assert_int_equal(sendto(fd, "q", 1, 0, (const struct sockaddr *)&vip, sizeof vip), 1);
        assert_int_not_equal(bed_reached(true, PATIENCE_MS).host, -1);
        (void)close(fd);
    }
    news.n = 0;
    while (balance_news(balance, hear, &news, 0) == 1) {
        assert_int_equal(news.n, calls++);
    }
    assert_int_equal(news.n, N);
}

/* HEIR takes the VIPs, and has heard of their flows. It does not announce them. */
static void make_heir(const struct heard *news)
{
    const struct addr both[] = {vips[0].addr, vips[1].addr};
    bed_enter(bed_hosts[HEIR]);
    assert_done(fence_open(&other_fence));
    assert_done(fence_vips_replace(other_fence, both, 2));
    assert_done(fence_vips_here(other_fence, both, 2, true));
    assert_done(fence_attach(other_fence, "eth0"));
    fence_set_lease(other_fence, UINT64_MAX);
    assert_balanced(balance_open(&other, other_fence, NULL));
    vips[0].ifindex = vips[1].ifindex = if_nametoindex("eth0");
    assert_balanced(balance_set(other, services, COUNT(services)));
    assert_balanced(balance_learn(other, news->flows, news->n));
    assert_balanced(balance_attach(other, "eth0"));
    assert_int_equal(bed_run("ip addr add " VIP4 "/24 dev eth0 && ip addr add " VIP6 "/64 dev eth0 nodad"), 0);
}

static void unmake_heir(void)
{
    bed_enter(bed_hosts[HEIR]);
    (void)balance_close(other, true);
    (void)fence_close(other_fence, true);
}

/* A planned move: the client speaks when nobody has the VIP, and never hears of the next owner. */
static void what_comes_for_a_vip_that_left_is_passed_on(void **state)
{
    static struct heard news;
    struct bed_peer peers[2];
    int fds[2];
    char byte;
    news.n = 0;
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("sysctl -qw net.ipv4.neigh.eth0.retrans_time_ms=20 net.ipv6.neigh.eth0.retrans_time_ms=20 &&"
                             "ip neigh replace " VIP4 " lladdr 02:00:00:00:00:03 dev eth0 &&" /* as if another node had had them */
                             "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:03 dev eth0"), 0);
    vips[0].ifindex = vips[1].ifindex = if_nametoindex("eth0");
    set();
    for (unsigned i = 0; i < 2; i++) {
        peers[i] = open_tcp(VIPS[i], 20000, &fds[i]);
        assert_true(bed_passes(fds[i], peers[i].fd));
    }
    assert_balanced(balance_news(balance, hear, &news, 1000000));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(neighbours_forget(balance_vip_ifindex(balance, &vips[i].addr), &vips[i].addr), 0);
        assert_balanced(balance_leave(balance, &vips[i].addr));
    }
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip addr del " VIP4 "/24 dev eth0; ip addr del " VIP6 "/64 dev eth0"), 0);
    for (unsigned i = 0; i < 2; i++) {
        assert_balanced(balance_hold(balance, &vips[i].addr, BALANCE_ELSEWHERE));
        assert_int_equal(send(fds[i], "x", 1, MSG_NOSIGNAL), 1);
    }
    make_heir(&news);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(bed_readable(peers[i].fd, PATIENCE_MS));
        assert_int_equal(recv(peers[i].fd, &byte, 1, 0), 1);
        assert_true(bed_passes(peers[i].fd, fds[i]));
        (void)close(fds[i]);
        (void)close(peers[i].fd);
    }
    unmake_heir();
}

/* The VIP goes from NODE to a host that has heard of its flows. The servers speak first, and one of the backends is drained meanwhile. */
static void flows_go_on_where_the_vip_goes(void **state)
{
    static struct heard news, all;
    struct bed_peer peers[12];
    int fds[12];
    news.n = all.n = 0;
    for (uint16_t i = 0; i < 12; i++) {
        peers[i] = open_tcp(VIPS[i % 2], (uint16_t)(20000 + i), &fds[i]);
        assert_true(bed_passes(fds[i], peers[i].fd));
    }
    assert_balanced(balance_news(balance, hear, &news, 1000000));
    assert_balanced(balance_each(balance, hear, &all));
    assert_int_equal(news.n, 12);
    assert_int_equal(all.n, 12);

    backends[0].takes = backends[2].takes = false;
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip link set eth0 down"), 0);
    make_heir(&news);
    for (int host = CLIENT; host <= SECOND; host++) {
        bed_enter(bed_hosts[host]);
        assert_int_equal(bed_run("ip neigh flush dev eth0"), 0);
    }
    for (int i = 0; i < 12; i++) {
        assert_true(bed_passes(peers[i].fd, fds[i]));
        assert_true(bed_passes(fds[i], peers[i].fd));
        (void)close(fds[i]);
        (void)close(peers[i].fd);
    }
    unmake_heir();
}

static void closed_connections_are_not_counted(void **state)
{
    int fd;
    struct bed_peer peer = open_tcp(VIP4, 20000, &fd);
    unsigned backend = (unsigned)(peer.host - FIRST);
    char byte;
    assert_true(bed_passes(fd, peer.fd));
    assert_int_equal(counted(backend).open, 1);
    set_vip_states(BALANCE_ELSEWHERE, -1); /* the VIP's owner counts it */
    assert_int_equal(counted(backend).open, 0);
    set_vip_states(BALANCE_HERE, -1);
    (void)close(fd);
    assert_true(bed_readable(peer.fd, PATIENCE_MS));
    assert_int_equal(recv(peer.fd, &byte, 1, 0), 0);
    (void)close(peer.fd);
    uint64_t deadline = bed_now() + BED_PATIENCE_NS;
    while (counted(backend).open) {
        assert_true(bed_now() < deadline);
    }
    assert_int_equal(counted(backend).total, 1);
}

/* Another node had the VIP meanwhile, and has told of the flows that are open there. */
static void what_ended_elsewhere_is_not_counted(void **state)
{
    static struct heard all;
    int fd;
    struct bed_peer peer = open_tcp(VIP4, 20000, &fd);
    unsigned backend = (unsigned)(peer.host - FIRST);
    assert_true(bed_passes(fd, peer.fd));
    vips[0].since_s = (uint32_t)(bed_now() / 1000000000) + 1;
    set();
    assert_int_equal(counted(backend).open, 0);
    all.n = 0;
    assert_balanced(balance_each(balance, hear, &all));
    assert_int_equal(all.n, 0);
    while (bed_now() / 1000000000 < vips[0].since_s) {
    }
    assert_true(bed_passes(fd, peer.fd)); /* it lives */
    assert_int_equal(counted(backend).open, 1);
    (void)close(fd);
    (void)close(peer.fd);
}

/* Each of the two tables forgets what was idle for longest in it. */
static void a_flow_that_one_table_forgot_goes_on(void **state)
{
    int fd;
    struct bed_peer peer = open_tcp(VIP4, 20000, &fd);
    struct balance_tables tables;
    struct tuple key;
    assert_true(bed_passes(peer.fd, fd));
    balance_tables(balance, &tables);
    while (bpf_map_get_next_key(tables.fds[BALANCE_REPLIES], NULL, &key) == 0) {
        assert_int_equal(bpf_map_delete_elem(tables.fds[BALANCE_REPLIES], &key), 0);
    }
    for (uint64_t begun = bed_now(); bed_now() < begun + 1000000000;) { /* it is looked at once a second */
    }
    assert_true(bed_passes(fd, peer.fd));
    assert_true(bed_passes(peer.fd, fd));
    (void)close(fd);
    (void)close(peer.fd);
}

/* More flows than there is room for: those that are idle go, their clients get their backend again, and new ones get in. */
static void a_full_table_forgets_idle_flows(void **state)
{
    struct flow_copy flows[FLOWS_MAX];
    int fd, next;
    struct bed_peer peer = open_tcp(VIP4, 20000, &fd), other_peer;
    struct balance_count count = {.service = 0, .at = backends[0].at, .seed = services[0].seed};
    size_t known;
    assert_true(bed_passes(fd, peer.fd));
    for (unsigned sent = 0; sent < BALANCE_ROOM / 10 * 11;) {
        for (unsigned i = 0; i < FLOWS_MAX; i++, sent++) {
            unsigned to = sent % 4; /* no two with the same port at one backend */
            uint16_t port = (uint16_t)(21000 + sent / 4);
            flows[i] = (struct flow_copy){.client = {.addr = address(to < 2 ? "10.8.0.2" : "fd08::2"), .port = port}, .port = port,
                                          .vip = {.addr = vips[to / 2].addr, .port = 80},
                                          .backend = slots_backend_id(&backends[to].at, services[0].seed)};
            flows[i].client.addr.bytes[2] = (uint8_t)to;
        }
        assert_balanced(balance_learn(balance, flows, FLOWS_MAX));
    }
    assert_balanced(balance_count(balance, &count, 1, NULL, &known));
    assert_in_range(known, BALANCE_ROOM, balance_entries(BALANCE_ROOM, libbpf_num_possible_cpus()));
    assert_true(bed_passes(fd, peer.fd));
    assert_true(bed_passes(peer.fd, fd));
    other_peer = open_tcp(VIP4, 20001, &next);
    assert_true(bed_passes(next, other_peer.fd));
    (void)close(next);
    (void)close(other_peer.fd);
    (void)close(fd);
    (void)close(peer.fd);
}

/* However many processors there are, of which each may have free entries that it does not use. */
static void a_table_forgets_nothing_before_it_is_full(void **state)
{
    const uint32_t room = 2000;
    const int processors = libbpf_num_possible_cpus();
    assert_int_equal(balance_entries(BALANCE_ROOM, 1), BALANCE_ROOM + 128);
    assert_int_equal(balance_entries(BALANCE_ROOM, 512), BALANCE_ROOM + 65536);
    cpu_set_t all, one;
    assert_int_equal(sched_getaffinity(0, sizeof all, &all), 0);
    int fd = bpf_map_create(BPF_MAP_TYPE_LRU_HASH, "room", sizeof room, sizeof room, balance_entries(room, processors), NULL);
    assert_true(fd >= 0);
    uint32_t key = 0, value, last = 0, n = (uint32_t)CPU_COUNT(&all);
    for (size_t processor = 0; processor < CPU_SETSIZE; processor++) {
        if (CPU_ISSET(processor, &all)) {
            CPU_ZERO(&one);
            CPU_SET(processor, &one);
            assert_int_equal(sched_setaffinity(0, sizeof one, &one), 0);
            for (last = key + room / n; key < last; key++) {
                assert_int_equal(bpf_map_update_elem(fd, &key, &key, BPF_NOEXIST), 0);
            }
        }
    }
    assert_int_equal(sched_setaffinity(0, sizeof all, &all), 0);
    while (key--) {
        assert_int_equal(bpf_map_lookup_elem(fd, &key, &value), 0);
    }
    (void)close(fd);
}

/* Else a backend would get no new clients once each port had been used. What is open keeps its own. */
static void ports_of_closed_connections_are_used_again(void **state)
{
    struct flow_copy flows[FLOWS_MAX];
    unsigned n = 0;
    int fd, next;
    set_backend(1, false, false);
    struct bed_peer peer = open_tcp(VIP4, 20000, &fd), later;
    for (unsigned port = 1024; port < 65536; port++) {
        flows[n] = (struct flow_copy){.client = {.addr = address("10.8.0.2"), .port = (uint16_t)port}, .port = (uint16_t)port, .ended = true,
                                      .vip = {.addr = vips[0].addr, .port = 80}, .backend = slots_backend_id(&backends[0].at, services[0].seed)};
        n += port != 20000;
        if (n == FLOWS_MAX || port == 65535) {
            assert_balanced(balance_learn(balance, flows, n));
            n = 0;
        }
    }
    for (uint16_t i = 0; i < 20; i++) {
        later = open_tcp(VIP4, (uint16_t)(30000 + i), &next);
        assert_int_equal(later.host, FIRST);
        assert_true(bed_passes(next, later.fd) && bed_passes(later.fd, next));
        (void)close(next);
        (void)close(later.fd);
    }
    assert_true(bed_passes(fd, peer.fd) && bed_passes(peer.fd, fd));
    (void)close(fd);
    (void)close(peer.fd);
}

/* `n` clients have all ports of the only backend, and each of them as many. */
static void take_all_ports(const struct balance_service *service, unsigned n, bool udp)
{
    struct flow_copy flows[FLOWS_MAX];
    size_t taken = 0;
    backends[1].takes = backends[3].takes = false;
    set();
    for (uint32_t port = 1024; port < 65536; port++) {
        flows[taken] = (struct flow_copy){.client = {.addr = address("10.8.0.2"), .port = (uint16_t)port}, .port = (uint16_t)port, .udp = udp,
                                          .vip = {.addr = vips[0].addr, .port = 80}, .backend = slots_backend_id(&backends[0].at, service->seed)};
        flows[taken++].client.addr.bytes[2] = (uint8_t)(port % n);
        if (taken == FLOWS_MAX || port == 65535) {
            assert_balanced(balance_learn(balance, flows, taken));
            taken = 0;
        }
    }
}

static void share_out(const struct balance_service *service)
{
    size_t known;
    struct balance_count count = {.service = service->id, .at = backends[0].at, .seed = service->seed};
    assert_balanced(balance_count(balance, &count, 1, NULL, &known));
}

#define OTHERS 40

/* ... are served all the same, by datagrams that nobody repeats. */
static void one_client_cannot_take_all_ports(void **state)
{
    const struct sockaddr_in6 vip = bed_address(VIP4, 80);
    char byte;
    take_all_ports(&services[1], 1, true);
    share_out(&services[1]);
    for (uint16_t i = 0; i < OTHERS; i++) {
        int fd = bed_socket(CLIENT, SOCK_DGRAM, "::", (uint16_t)(20000 + i));
        assert_int_equal(sendto(fd, "q", 1, 0, (const struct sockaddr *)&vip, sizeof vip), 1);
        const struct bed_peer peer = bed_reached(true, PATIENCE_MS);
        assert_int_equal(peer.host, FIRST);
        assert_int_equal(sendto(peer.fd, "a", 1, 0, (const struct sockaddr *)&peer.client, sizeof peer.client), 1);
        assert_true(bed_readable(fd, PATIENCE_MS));
        assert_int_equal(recv(fd, &byte, 1, 0), 1);
        (void)close(fd);
    }
}

static void several_clients_cannot_take_all_ports(void **state)
{
    int fd;
    take_all_ports(&services[0], 16, false);
    share_out(&services[0]);
    for (uint16_t i = 0; i < OTHERS; i++) {
        struct bed_peer peer = open_tcp(VIP4, (uint16_t)(20000 + i), &fd);
        assert_true(bed_passes(fd, peer.fd) && bed_passes(peer.fd, fd));
        (void)close(fd);
        (void)close(peer.fd);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WIRE_TEST(a_udp_flow_ends_when_it_was_idle),
        WIRE_TEST(a_backend_that_speaks_alone_keeps_its_client),
        WIRE_TEST(a_flow_in_use_is_told_again),
        WIRE_TEST(news_have_an_end),
        WIRE_TEST(a_backend_that_is_gone_leaves_no_counters),
        WIRE_TEST(flows_outlive_the_daemons_run),
        WIRE_TEST(flows_go_on_where_the_vip_goes),
        WIRE_TEST(what_comes_for_a_vip_that_left_is_passed_on),
        WIRE_TEST(closed_connections_are_not_counted),
        WIRE_TEST(what_ended_elsewhere_is_not_counted),
        cmocka_unit_test(a_table_forgets_nothing_before_it_is_full),
        WIRE_TEST(a_full_table_forgets_idle_flows),
        WIRE_TEST(ports_of_closed_connections_are_used_again),
        WIRE_TEST(one_client_cannot_take_all_ports),
        WIRE_TEST(several_clients_cannot_take_all_ports),
        WIRE_TEST(a_flow_that_one_table_forgot_goes_on),
    };
    return run_balance_tests(tests);
}
