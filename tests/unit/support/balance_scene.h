#ifndef VIPD_TESTS_BALANCE_SCENE_H
#define VIPD_TESTS_BALANCE_SCENE_H

/* The fixture of the load balancer's tests: a client, a node with an IPv4 and an IPv6 VIP, one TCP and one
 * UDP service, and two backends, on the network of balance_bed.h. Include it after <cmocka.h>. */

#include <bpf/bpf.h>
#include <net/if.h>

#include "balance_bed.h"
#include "io/balance/balance.h"
#include "io/balance/map.h"
#include "io/fence/ebpf/fence.h"
#include "placement/slots.h"

enum
{
    CLIENT,
    NODE,
    FIRST_BACKEND,
    SECOND_BACKEND,
    NEXT_OWNER, /* the node that takes the VIPs over */
    HOSTS_N,
    INNER_HOST = HOSTS_N /* a host that is not on the link, such as a container */
};

#define VIP4 "10.9.0.50"
#define VIP6 "fd09::50"
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

#define ASSERT_BALANCE_OK(expression)                                                                        \
    do {                                                                                                     \
        int done_result = (expression);                                                                      \
        if (done_result != 0) {                                                                              \
            fail_msg("%s: %d: %s", #expression, done_result, fence_error());                                 \
        }                                                                                                    \
    } while (0)

static struct fence *fence;
static struct balance *balance;
static struct balance_vip vips[2];
static struct balance_backend backends[8];
static const struct port_range ports[] = {{80, 80}, {443, 443}};
static const char *const VIPS[] = {VIP4, VIP6};
static struct balance_service services[2];

static inline struct addr parse_test_address(const char *text)
{
    struct addr addr;
    assert_int_equal(addr_parse(text, &addr), 0);
    return addr;
}

static inline void apply_services(void)
{
    bed_enter(bed_hosts[NODE]);
    ASSERT_BALANCE_OK(balance_set_services(balance, services, COUNT(services)));
}

static inline void set_vip_states(enum balance_state state, int owner)
{
    for (unsigned i = 0; i < COUNT(vips); i++) {
        vips[i].state = state;
        vips[i].owner = owner;
    }
    apply_services();
}

static inline void remove_vips_from_node(void)
{
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip addr del " VIP4 "/24 dev eth0; ip addr del " VIP6 "/64 dev eth0"), 0);
    /* The client keeps stale neighbour entries, as after a failover. */
    bed_enter(bed_hosts[CLIENT]);
    assert_int_equal(bed_run("ip neigh replace " VIP4 " lladdr 02:00:00:00:00:02 dev eth0 &&"
                             "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:02 dev eth0"),
                     0);
}

static inline void reset_service_definitions(void)
{
    static const char *const at[] = {"10.9.0.3", "10.9.0.4", "fd09::3", "fd09::4"};
    vips[0] = (struct balance_vip){
        .addr = parse_test_address(VIP4), .state = BALANCE_HERE, .owner = -1, .before = -1};
    vips[1] = (struct balance_vip){
        .addr = parse_test_address(VIP6), .state = BALANCE_HERE, .owner = -1, .before = -1};
    vips[0].own = parse_test_address("10.9.0.2");
    vips[1].own = parse_test_address("fd09::2");
    bed_enter(bed_hosts[NODE]);
    vips[0].ifindex = vips[1].ifindex = if_nametoindex("eth0");
    for (unsigned i = 0; i < COUNT(at); i++) {
        backends[i] = (struct balance_backend){.at = {.addr = parse_test_address(at[i]), .port = 8080},
                                               .weight = 100,
                                               .place = i % 2,
                                               .takes = true,
                                               .keeps = true};
    }
    for (unsigned i = 0; i < COUNT(services); i++) {
        services[i] = (struct balance_service){.id = (uint16_t)i,
                                               .udp = i == 1,
                                               .seed = 42 + i,
                                               .vips = vips,
                                               .n_vips = 2,
                                               .ports = ports,
                                               .n_ports = 2,
                                               .backends = backends,
                                               .n_backends = COUNT(at)};
    }
}

static inline int set_up_balancer(void **state)
{
    if (bed_create_hosts(HOSTS_N) != 0) {
        return -1;
    }
    bed_hosts[INNER_HOST] = bed_new_namespace();
    bed_start_server(FIRST_BACKEND, 8080);
    bed_start_server(SECOND_BACKEND, 8080);
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip addr add " VIP4 "/24 dev eth0 && ip addr add " VIP6 "/64 dev eth0 nodad"),
                     0);
    reset_service_definitions();
    const struct addr all[] = {vips[0].addr, vips[1].addr};
    assert_done(fence_open(&fence));
    assert_done(fence_vips_replace(fence, all, 2));
    assert_done(fence_vips_here(fence, all, 2, true));
    assert_done(fence_attach(fence, "eth0"));
    fence_set_lease(fence, UINT64_MAX);
    ASSERT_BALANCE_OK(balance_open(&balance, fence, NULL));
    apply_services();
    ASSERT_BALANCE_OK(balance_attach(balance, "eth0"));
    ASSERT_BALANCE_OK(balance_attach(balance, "lo"));
    ASSERT_BALANCE_OK(balance_check_attached(balance, "eth0"));
    return 0;
}

static inline int tear_down_balancer(void **state)
{
    bed_enter(bed_hosts[NODE]);
    (void)balance_close(balance, true);
    (void)fence_close(fence, true);
    balance = NULL;
    fence = NULL;
    bed_destroy_hosts(HOSTS_N + 1);
    return 0;
}

/*
 * Connects the client to a VIP from `from_port`, and fails the test if no backend accepts. Returns the
 * backend's end of the connection, and stores the client's socket in `ret_fd`.
 */
static inline struct bed_peer connect_client_to_vip(const char *vip, uint16_t from_port, int *ret_fd)
{
    *ret_fd = bed_start_connection(CLIENT, "::", from_port, vip, 80);
    struct bed_peer peer = bed_wait_until_server_receives_client(false, WAIT_TIMEOUT_MS);
    if (peer.host < 0) {
        (void)bed_run("ip -s link show dev eth0; tc -s filter show dev eth0 ingress");
        struct balance_stats stats;
        ASSERT_BALANCE_OK(balance_read_stats(balance, &stats));
        fail_msg("%s from port %u reaches nobody: packets %lu flows %lu no_backend %lu no_port %lu unknown "
                 "%lu unreadable %lu",
                 vip, from_port, stats.packets, stats.flows, stats.no_backend, stats.no_port, stats.unknown,
                 stats.unreadable);
    }
    return peer;
}

/* Asserts that a connection reaches no backend, and that the client gets no reply, not even a RST. */
static inline void assert_connection_gets_no_reply(const char *vip, uint16_t port)
{
    int fd = bed_start_connection(CLIENT, "::", port, vip, 80);
    assert_true(fd >= 0);
    assert_int_equal(bed_wait_until_server_receives_client(false, SILENCE_MS).host, -1);
    assert_false(bed_wait_readable(fd, 0));
    (void)close(fd);
}

static inline void assert_connection_works(const char *vip, uint16_t port)
{
    int fd;
    struct bed_peer peer = connect_client_to_vip(vip, port, &fd);
    assert_true(bed_transfer_byte(fd, peer.fd));
    (void)close(peer.fd);
    (void)close(fd);
}

static inline struct balance_count read_backend_counts(unsigned backend)
{
    size_t known;
    struct balance_count count = {.service = 0, .at = backends[backend].at, .seed = services[0].seed};
    ASSERT_BALANCE_OK(balance_count_and_probe_flows(balance, &count, 1, NULL, &known));
    return count;
}

static inline void set_backend_flags(unsigned i, bool takes, bool keeps)
{
    backends[i].takes = takes;
    backends[i].keeps = keeps;
    apply_services();
}

/* Switches the TCP service to mode direct, and configures the VIPs on the backends from FIRST_BACKEND to
 * `last`. */
static inline void switch_to_direct_mode(int last)
{
    for (int host = FIRST_BACKEND; host <= last; host++) {
        bed_enter(bed_hosts[host]);
        assert_int_equal(bed_run("sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2;"
                                 "ip addr add " VIP4 "/32 dev lo && ip addr add " VIP6 "/128 dev lo nodad"),
                         0);
    }
    bed_start_server(FIRST_BACKEND, 80);
    bed_start_server(SECOND_BACKEND, 80);
    services[0].direct = true;
    for (unsigned i = 0; i < 4; i++) {
        backends[i].at.port = 0;
        backends[i].own = parse_test_address(i < 2 ? "10.9.0.2" : "fd09::2");
    }
    backends[1].takes = backends[3].takes = false;
    apply_services();
}

/* Makes all flows look as if they had been idle for `seconds` longer. */
static inline void age_all_flows(uint32_t seconds)
{
    struct balance_tables tables;
    struct tuple key, next;
    struct flow_value value;
    struct origin origin;
    balance_get_persistent_map_fds(balance, &tables);
    for (const struct tuple *last = NULL; bpf_map_get_next_key(tables.fds[BALANCE_FLOWS], last, &next) == 0;
         last = &key) {
        key = next;
        assert_int_equal(bpf_map_lookup_elem(tables.fds[BALANCE_FLOWS], &key, &value), 0);
        value.seen_s -= seconds;
        assert_int_equal(bpf_map_update_elem(tables.fds[BALANCE_FLOWS], &key, &value, BPF_EXIST), 0);
    }
    for (const struct tuple *last = NULL; bpf_map_get_next_key(tables.fds[BALANCE_REPLIES], last, &next) == 0;
         last = &key) {
        key = next;
        assert_int_equal(bpf_map_lookup_elem(tables.fds[BALANCE_REPLIES], &key, &origin), 0);
        origin.seen_s -= seconds;
        assert_int_equal(bpf_map_update_elem(tables.fds[BALANCE_REPLIES], &key, &origin, BPF_EXIST), 0);
    }
    /* This invalidates the cached forwarding decisions, which would otherwise apply for another 50 ms. */
    apply_services();
}

/* Collects the flows that balance_poll_flow_events() and balance_export_open_flows() report. */
struct flow_list
{
    struct flow_copy flows[FLOWS_MAX];
    size_t n;
};

static inline void collect_flow(void *ud, const struct flow_copy *flow)
{
    struct flow_list *list = ud;
    assert_true(list->n < FLOWS_MAX);
    list->flows[list->n] = *flow;
    list->n++;
}

static inline void discard_flow(void *ud, const struct flow_copy *flow)
{
}

/*
 * Does the daemon's periodic load balancer work once: counts the flows, probes their clients, ends the dead
 * flows, and reads the flow events.
 */
static inline void run_periodic_flow_maintenance(void)
{
    static struct balance_dead_flows silent;
    size_t known;
    struct balance_count counts[4];
    for (unsigned i = 0; i < COUNT(counts); i++) {
        counts[i] = (struct balance_count){.service = 0, .at = backends[i].at, .seed = services[0].seed};
    }
    bed_enter(bed_hosts[NODE]);
    ASSERT_BALANCE_OK(balance_count_and_probe_flows(balance, counts, COUNT(counts), &silent, &known));
    ASSERT_BALANCE_OK(balance_end_flows(balance, silent.flows, &silent.n));
    ASSERT_BALANCE_OK(balance_poll_flow_events(balance, discard_flow, NULL, 1000000));
}

static inline bool is_socket_reset(int fd)
{
    char byte;
    return recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0 && errno == ECONNRESET;
}

#define WIRE_TEST(f) cmocka_unit_test_setup_teardown(f, set_up_balancer, tear_down_balancer)

/* Runs the tests, or prints why they are skipped if network namespaces are not available. */
#define RUN_BALANCE_TESTS(tests)                                                                             \
    (report_if_test_network_unavailable() ? EXIT_SKIPPED : cmocka_run_group_tests(tests, NULL, NULL))

static inline bool report_if_test_network_unavailable(void)
{
    const char *reason = bed_missing();
    if (reason) {
        print_message("SKIPPED: services on the wire: %s\n", reason);
    }
    return reason != NULL;
}

#endif
