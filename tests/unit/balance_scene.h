#ifndef VIPD_TESTS_BALANCE_SCENE_H
#define VIPD_TESTS_BALANCE_SCENE_H

/* Two services of two VIPs, one of TCP and one of UDP, on the node of a balance_bed.h, with a client and backends. For cmocka tests, which
 * include it after <cmocka.h>. */

#include <bpf/bpf.h>
#include <net/if.h>

#include "balance_bed.h"
#include "io/balance/balance.h"
#include "io/balance/map.h"
#include "io/fence/fence.h"
#include "placement/slots.h"

enum
{
    CLIENT,
    NODE,
    FIRST, /* backends */
    SECOND,
    HEIR, /* takes the VIPs over */
    HOSTS_N,
    BEHIND = HOSTS_N /* not on the link */
};

#define VIP4 "10.9.0.50"
#define VIP6 "fd09::50"
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

#define assert_balanced(expression)                                                                                                       \
    do {                                                                                                                                  \
        int done_result = (expression);                                                                                                   \
        if (done_result != 0) {                                                                                                           \
            fail_msg("%s: %d: %s", #expression, done_result, fence_error());                                                            \
        }                                                                                                                                 \
    } while (0)

static struct fence *fence;
static struct balance *balance;
static struct balance_vip vips[2];
static struct balance_backend backends[8];
static const uint16_t ports[] = {80, 443};
static const char *const VIPS[] = {VIP4, VIP6};
static struct balance_service services[2];

static inline struct addr address(const char *text)
{
    struct addr addr;
    assert_int_equal(addr_parse(text, &addr), 0);
    return addr;
}

static inline void set(void)
{
    bed_enter(bed_hosts[NODE]);
    assert_balanced(balance_set(balance, services, COUNT(services)));
}

static inline void set_vip_states(enum balance_state state, int owner)
{
    for (unsigned i = 0; i < COUNT(vips); i++) {
        vips[i].state = state;
        vips[i].owner = owner;
    }
    set();
}

static inline void remove_vips(void)
{
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip addr del " VIP4 "/24 dev eth0; ip addr del " VIP6 "/64 dev eth0"), 0);
    bed_enter(bed_hosts[CLIENT]); /* an old entry, as after a failover */
    assert_int_equal(bed_run("ip neigh replace " VIP4 " lladdr 02:00:00:00:00:02 dev eth0 &&"
                             "ip neigh replace " VIP6 " lladdr 02:00:00:00:00:02 dev eth0"), 0);
}

static inline void make_service(void)
{
    static const char *const at[] = {"10.9.0.3", "10.9.0.4", "fd09::3", "fd09::4"};
    vips[0] = (struct balance_vip){.addr = address(VIP4), .state = BALANCE_HERE, .owner = -1, .before = -1};
    vips[1] = (struct balance_vip){.addr = address(VIP6), .state = BALANCE_HERE, .owner = -1, .before = -1};
    vips[0].own = address("10.9.0.2");
    vips[1].own = address("fd09::2");
    bed_enter(bed_hosts[NODE]);
    vips[0].ifindex = vips[1].ifindex = if_nametoindex("eth0");
    for (unsigned i = 0; i < COUNT(at); i++) {
        backends[i] = (struct balance_backend){.at = {.addr = address(at[i]), .port = 8080}, .weight = 100, .place = i % 2, .takes = true,
                                                .keeps = true};
    }
    for (unsigned i = 0; i < COUNT(services); i++) {
        services[i] = (struct balance_service){.id = (uint16_t)i, .udp = i == 1, .seed = 42 + i, .vips = vips, .n_vips = 2, .ports = ports,
                                               .n_ports = 2, .backends = backends, .n_backends = COUNT(at)};
    }
}

static inline int make_bed(void **state)
{
    if (bed_make(HOSTS_N) != 0) {
        return -1;
    }
    bed_hosts[BEHIND] = bed_new_namespace();
    bed_serve(FIRST, 8080);
    bed_serve(SECOND, 8080);
    bed_enter(bed_hosts[NODE]);
    assert_int_equal(bed_run("ip addr add " VIP4 "/24 dev eth0 && ip addr add " VIP6 "/64 dev eth0 nodad"), 0);
    make_service();
    const struct addr all[] = {vips[0].addr, vips[1].addr};
    assert_done(fence_open(&fence));
    assert_done(fence_vips_replace(fence, all, 2));
    assert_done(fence_vips_here(fence, all, 2, true));
    assert_done(fence_attach(fence, "eth0"));
    fence_set_lease(fence, UINT64_MAX);
    assert_balanced(balance_open(&balance, fence, NULL));
    set();
    assert_balanced(balance_attach(balance, "eth0"));
    assert_balanced(balance_attach(balance, "lo"));
    assert_balanced(balance_check(balance, "eth0"));
    return 0;
}

static inline int clear_bed(void **state)
{
    bed_enter(bed_hosts[NODE]);
    (void)balance_close(balance, true);
    (void)fence_close(fence, true);
    balance = NULL;
    fence = NULL;
    bed_clear(HOSTS_N + 1);
    return 0;
}

/* From a port of its own each time; whom it reaches, with both ends open. */
static inline struct bed_peer open_tcp(const char *vip, uint16_t from_port, int *ret_fd)
{
    *ret_fd = bed_connect(CLIENT, "::", from_port, vip, 80);
    struct bed_peer peer = bed_reached(false, PATIENCE_MS);
    if (peer.host < 0) {
        (void)bed_run("ip -s link show dev eth0; tc -s filter show dev eth0 ingress");
        struct balance_stats stats;
        assert_balanced(balance_stats(balance, &stats));
        fail_msg("%s from port %u reaches nobody: packets %lu flows %lu no_backend %lu no_port %lu unknown %lu unreadable %lu", vip, from_port,
                 stats.packets, stats.flows, stats.no_backend, stats.no_port, stats.unknown, stats.unreadable);
    }
    return peer;
}

/* No backend is reached, and the client hears nothing, not even a refusal. */
static inline void assert_nobody_answers(const char *vip, uint16_t port)
{
    int fd = bed_connect(CLIENT, "::", port, vip, 80);
    assert_true(fd >= 0);
    assert_int_equal(bed_reached(false, SILENCE_MS).host, -1);
    assert_false(bed_readable(fd, 0));
    (void)close(fd);
}

static inline void assert_answered(const char *vip, uint16_t port)
{
    int fd;
    struct bed_peer peer = open_tcp(vip, port, &fd);
    assert_true(bed_passes(fd, peer.fd));
    (void)close(peer.fd);
    (void)close(fd);
}

static inline struct balance_count counted(unsigned backend)
{
    size_t known;
    struct balance_count count = {.service = 0, .at = backends[backend].at, .seed = services[0].seed};
    assert_balanced(balance_count(balance, &count, 1, NULL, &known));
    return count;
}

static inline void set_backend(unsigned i, bool takes, bool keeps)
{
    backends[i].takes = takes;
    backends[i].keeps = keeps;
    set();
}

/* Backends from FIRST to `last` answer clients themselves. */
static inline void make_direct(int last)
{
    for (int host = FIRST; host <= last; host++) {
        bed_enter(bed_hosts[host]);
        assert_int_equal(bed_run("sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2;"
                                 "ip addr add " VIP4 "/32 dev lo && ip addr add " VIP6 "/128 dev lo nodad"), 0);
    }
    bed_serve(FIRST, 80);
    bed_serve(SECOND, 80);
    services[0].direct = true;
    for (unsigned i = 0; i < 4; i++) {
        backends[i].at.port = 0;
        backends[i].own = address(i < 2 ? "10.9.0.2" : "fd09::2");
    }
    backends[1].takes = backends[3].takes = false;
    set();
}

/* As if nobody had said anything for so long. */
static inline void let_flows_rest(uint32_t seconds)
{
    struct balance_tables tables;
    struct tuple key, next;
    struct flow_value value;
    struct origin origin;
    balance_tables(balance, &tables);
    for (const struct tuple *last = NULL; bpf_map_get_next_key(tables.fds[BALANCE_FLOWS], last, &next) == 0; last = &key) {
        key = next;
        assert_int_equal(bpf_map_lookup_elem(tables.fds[BALANCE_FLOWS], &key, &value), 0);
        value.seen_s -= seconds;
        assert_int_equal(bpf_map_update_elem(tables.fds[BALANCE_FLOWS], &key, &value, BPF_EXIST), 0);
    }
    for (const struct tuple *last = NULL; bpf_map_get_next_key(tables.fds[BALANCE_REPLIES], last, &next) == 0; last = &key) {
        key = next;
        assert_int_equal(bpf_map_lookup_elem(tables.fds[BALANCE_REPLIES], &key, &origin), 0);
        origin.seen_s -= seconds;
        assert_int_equal(bpf_map_update_elem(tables.fds[BALANCE_REPLIES], &key, &origin, BPF_EXIST), 0);
    }
    set(); /* else the kernel goes on for 50 ms as it did before */
}

/* What balance_news() and balance_each() tell. */
struct heard
{
    struct flow_copy flows[FLOWS_MAX];
    size_t n;
};

static inline void hear(void *ud, const struct flow_copy *flow)
{
    struct heard *heard = ud;
    assert_true(heard->n < FLOWS_MAX);
    heard->flows[heard->n++] = *flow;
}

static inline void ignore(void *ud, const struct flow_copy *flow)
{
}

/* What the daemon does all the time. */
static inline void go_round(void)
{
    static struct balance_silent silent;
    size_t known;
    struct balance_count counts[4];
    for (unsigned i = 0; i < COUNT(counts); i++) {
        counts[i] = (struct balance_count){.service = 0, .at = backends[i].at, .seed = services[0].seed};
    }
    bed_enter(bed_hosts[NODE]);
    assert_balanced(balance_count(balance, counts, COUNT(counts), &silent, &known));
    assert_balanced(balance_end(balance, silent.flows, &silent.n));
    assert_balanced(balance_news(balance, ignore, NULL, 1000000));
}

static inline bool is_reset(int fd)
{
    char byte;
    return recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0 && errno == ECONNRESET;
}

#define WIRE_TEST(f) cmocka_unit_test_setup_teardown(f, make_bed, clear_bed)

/* Skipped, with the reason printed, where there are no namespaces. */
#define run_balance_tests(tests) (bed_missing_is_told() ? 0 : cmocka_run_group_tests(tests, NULL, NULL))

static inline bool bed_missing_is_told(void)
{
    const char *reason = bed_missing();
    if (reason) {
        print_message("SKIPPED: services on the wire: %s\n", reason);
    }
    return reason != NULL;
}

#endif
