/* Announcements as the other end of a cable sees them: frames, and what they do to its neighbour table. */

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "io/net/announcer.h"
#include "netns.h"
#include "table/limits.h"
#include "wire/arp_nd.h"

#define MAC "02:00:00:00:00:01"
#define FRAMES_MAX 65536
#define REPEATS_PER_MS 4
#define REPEATS_BESIDE_FIRSTS_PER_MS 1

static const uint8_t mac[6] = {0x02, 0, 0, 0, 0, 0x01};

struct fixture
{
    uv_loop_t loop;
    uv_timer_t timer;
    struct arp_queue *queue;
    struct arp_policy *policy;
    struct announcer *an;
    int home, peer; /* namespaces */
    int capture;    /* on the peer's end, but for test_many */
    struct arp_nd *frames;
    int frames_n;
    bool gate;
    int asked;
    uint64_t n_sent_before_users; /* the announcements before the first request to a user */
};

static struct fixture *fx;

static bool may(void *ud, uint16_t key)
{
    fx->asked++;
    return fx->gate;
}

static int find_port(void *ud, const char *dev)
{
    return 0;
}

static void run_queue(uv_timer_t *timer)
{
    arp_queue_run(fx->queue);
}

static void set_timer(void *ud, uint64_t delay_ms)
{
    assert_int_equal(uv_timer_start(&fx->timer, run_queue, delay_ms, 0), 0);
}

static const struct arp_queue_ops queue_ops = {.find_port = find_port, .set_timer = set_timer};
static struct announcer_ops ops;

static void open_capture(int at_netns, const char *dev)
{
    netns_enter(at_netns);
    struct sockaddr_ll at = {.sll_family = AF_PACKET,
                             .sll_protocol = htons(ETH_P_ALL),
                             .sll_ifindex = (int)if_nametoindex(dev)};
    int size = 64 * 1024 * 1024;
    fx->capture = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK, 0);
    assert_true(fx->capture >= 0);
    assert_int_equal(setsockopt(fx->capture, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size)), 0);
    assert_int_equal(bind(fx->capture, (struct sockaddr *)&at, sizeof(at)), 0);
    netns_enter(fx->home);
}

static void make_cable(void)
{
    sh("ip link add v0 address " MAC " type veth peer name v1 && ip link set v0 addrgenmode none &&"
       " ip link set v1 netns /proc/%d/fd/%d && ip link set v0 up",
       (int)getpid(), fx->peer);
    netns_enter(fx->peer);
    /* addrgenmode: here and not before, for another namespace gives an interface its defaults back. */
    sh("ip link set v1 addrgenmode none && ip link set v1 up"
       " && ip addr add 10.0.0.9/24 dev v1 && ip addr add 2001:db8::9/64 dev v1 nodad");
    netns_enter(fx->home);
    wait_up("v0");
}

static int setup(void **state)
{
    fx = calloc(1, sizeof(*fx));
    assert_non_null(fx);
    fx->frames = calloc(FRAMES_MAX, sizeof(*fx->frames));
    assert_non_null(fx->frames);
    fx->gate = true;
    fx->peer = netns_new();
    fx->home = netns_new();
    make_cable();
    open_capture(fx->peer, "v1");
    assert_int_equal(uv_loop_init(&fx->loop), 0);
    assert_int_equal(uv_timer_init(&fx->loop, &fx->timer), 0);
    fx->queue = arp_queue_new(&fx->loop, &queue_ops, NULL);
    assert_int_equal(arp_queue_open(fx->queue), 0);
    fx->policy = arp_queue_get_policy(fx->queue);
    ops = (struct announcer_ops){.may_claim = may};
    fx->an = announcer_new(fx->queue, &ops, NULL);
    return 0;
}

static int teardown(void **state)
{
    announcer_free(fx->an);
    arp_queue_free(fx->queue);
    uv_close((uv_handle_t *)&fx->timer, NULL);
    uv_run(&fx->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&fx->loop), 0);
    close(fx->capture);
    close(fx->home);
    close(fx->peer);
    free(fx->frames);
    free(fx);
    return 0;
}

/* Takes what has arrived; returns how many announcements of `addr` there are now, of every address if NULL. */
static int captured(const struct addr *addr)
{
    uint8_t frame[2048];
    ssize_t size;
    while ((size = recv(fx->capture, frame, sizeof(frame), 0)) >= 0) {
        struct arp_nd message;
        if (arp_nd_parse(frame, (size_t)size, &message) == 0 && message.kind != ARP_ND_SOLICITATION) {
            assert_true(fx->frames_n < FRAMES_MAX);
            fx->frames[fx->frames_n++] = message;
        }
    }
    int n = 0;
    for (int i = 0; i < fx->frames_n; i++) {
        n += addr == NULL || addr_equal(&fx->frames[i].target, addr);
    }
    return n;
}

/* Waits for frames on the cable without a turn of the loop. */
static int captured_unaided(const struct addr *addr, int n)
{
    struct pollfd wait = {.fd = fx->capture, .events = POLLIN};
    int now;
    while ((now = captured(addr)) < n && poll(&wait, 1, NETNS_DEADLINE_MS) > 0) {
    }
    return now;
}

static bool captured_at_least(const void *n)
{
    return captured(NULL) >= *(const int *)n;
}

static bool asked_at_least(const void *n)
{
    return fx->asked >= *(const int *)n;
}

static bool never(const void *arg)
{
    return false;
}

static void wait_frames(int n)
{
    assert_true(run_for(&fx->loop, captured_at_least, &n, NETNS_DEADLINE_MS) >= 0);
}

static int start(uint16_t key, const char *text, uint16_t count, uint32_t interval_ms, uint32_t refresh_ms)
{
    struct addr addr = address(text);
    struct announce_burst burst = {.count = count, .interval_ms = interval_ms, .refresh_ms = refresh_ms};
    return announcer_start(fx->an, key, "v0", &addr, &burst);
}

static void test_first_is_synchronous(void **state)
{
    struct addr v4 = address("10.0.0.50"), v6 = address("2001:db8::50");
    assert_int_equal(start(1, "10.0.0.50", 5, 1000, 0), 0);
    assert_int_equal(captured_unaided(&v4, 2), 2);
    assert_int_equal(fx->frames[0].kind, ARP_ND_ARP_REQUEST);
    assert_int_equal(fx->frames[1].kind, ARP_ND_ARP_REPLY);
    assert_int_equal(start(2, "2001:db8::50", 5, 1000, 0), 0);
    assert_int_equal(captured_unaided(&v6, 1), 1);
    assert_int_equal(fx->frames[2].kind, ARP_ND_ADVERTISEMENT);
    assert_true(fx->frames[2].override && !fx->frames[2].router);
    for (int i = 0; i < 3; i++) {
        assert_memory_equal(fx->frames[i].mac, mac, 6);
        assert_memory_equal(fx->frames[i].from, mac, 6);
    }
}

static void test_burst(void **state)
{
    enum { INTERVAL = 30 };
    uint64_t begin = uv_hrtime();
    uv_update_time(&fx->loop);
    assert_int_equal(start(1, "10.0.0.50", 4, INTERVAL, 0), 0);
    assert_int_equal(start(2, "2001:db8::50", 2, INTERVAL, 0), 0);
    wait_frames(4 * 2 + 2);
    assert_true(uv_hrtime() - begin >= 3 * (INTERVAL - 1) * 1000000ull); /* three intervals, not all at once */
    assert_int_equal(run_for(&fx->loop, never, NULL, 4 * INTERVAL), -1);
    struct addr v4 = address("10.0.0.50"), v6 = address("2001:db8::50");
    assert_int_equal(captured(&v4), 8);
    assert_int_equal(captured(&v6), 2);
    struct announcer_stats stats = announcer_get_stats(fx->an);
    assert_int_equal(stats.n_sent, 6);
    assert_int_equal(stats.n_failed, 0);
    assert_int_equal(announcer_get_stats(fx->an).n_vips, 2);
}

/* RFC 4861, 7.2.6: of an IPv6 address at most three, a second apart; the first one as fast as ever. */
static void test_burst_of_ipv6(void **state)
{
    struct addr v6 = address("2001:db8::50");
    uint64_t begin = uv_hrtime();
    uv_update_time(&fx->loop);
    assert_int_equal(start(2, "2001:db8::50", 9, 10, 0), 0);
    assert_int_equal(captured_unaided(&v6, 1), 1);
    wait_frames(3);
    assert_true(uv_hrtime() - begin >= 1990 * 1000000ull);
    assert_int_equal(run_for(&fx->loop, never, NULL, 1100), -1);
    assert_int_equal(captured(&v6), 3);
}

/* RFC 5227, 2.4: one announcement, of that address alone; what is to come otherwise comes as it would. */
static void test_once(void **state)
{
    struct addr v4 = address("10.0.0.50");
    assert_int_equal(start(1, "10.0.0.50", 2, 60000, 0), 0);
    assert_int_equal(start(2, "10.0.0.51", 2, 60000, 0), 0);
    wait_frames(4);
    announcer_defend(fx->an, 1);
    announcer_defend(fx->an, 7); /* nobody's */
    assert_int_equal(captured_unaided(&v4, 3), 3);
    assert_int_equal(run_for(&fx->loop, never, NULL, 100), -1);
    assert_int_equal(captured(NULL), 5);
}

static void test_refresh_and_stop(void **state)
{
    assert_int_equal(start(1, "10.0.0.50", 1, 10, 40), 0);
    wait_frames(2 * 4);
    announcer_stop(fx->an, 1);
    announcer_stop(fx->an, 1);
    announcer_stop(fx->an, 2);
    struct announcer_stats before, after;
    before = announcer_get_stats(fx->an);
    assert_int_equal(run_for(&fx->loop, never, NULL, 150), -1);
    after = announcer_get_stats(fx->an);
    assert_int_equal(after.n_sent, before.n_sent);
    assert_int_equal(captured(NULL), 2 * after.n_sent);
    assert_int_equal(announcer_get_stats(fx->an).n_vips, 0);
}

static void test_stop_leaves_the_others_announced(void **state)
{
    struct addr stopped = address("10.0.0.50"), kept = address("10.0.0.51"), added = address("10.0.0.52");

    assert_int_equal(start(1, "10.0.0.50", 3, 10, 0), 0);
    assert_int_equal(start(VIPS_MAX - 1, "10.0.0.51", 3, 10, 0), 0);
    announcer_stop(fx->an, 1);
    assert_int_equal(start(7, "10.0.0.52", 3, 10, 0), 0);
    wait_frames(2 + 6 + 6);
    assert_int_equal(captured(&stopped), 2);
    assert_int_equal(captured(&kept), 6);
    assert_int_equal(captured(&added), 6);
    assert_true(announcer_is_elsewhere(fx->an, VIPS_MAX - 1, "other"));
    assert_false(announcer_is_elsewhere(fx->an, 1, "other"));
}

static void test_start_again_replaces(void **state)
{
    assert_int_equal(start(1, "10.0.0.50", 100, 10, 0), 0);
    assert_int_equal(start(1, "10.0.0.51", 3, 10, 0), 0);
    wait_frames(2 + 6);
    assert_int_equal(run_for(&fx->loop, never, NULL, 100), -1);
    struct addr old = address("10.0.0.50"), new = address("10.0.0.51");
    assert_int_equal(captured(&old), 2);
    assert_int_equal(captured(&new), 6);
}

/* Nothing goes out while the gate is shut, and the burst is whole once it opens. */
static void test_gate(void **state)
{
    fx->gate = false;
    assert_int_equal(start(1, "10.0.0.50", 3, 10, 0), 0);
    int asked = 5;
    assert_true(run_for(&fx->loop, asked_at_least, &asked, NETNS_DEADLINE_MS) >= 0);
    assert_int_equal(captured(NULL), 0);
    fx->gate = true;
    wait_frames(6);
    assert_int_equal(run_for(&fx->loop, never, NULL, 60), -1);
    assert_int_equal(captured(NULL), 6);
    struct announcer_stats stats = announcer_get_stats(fx->an);
    assert_int_equal(stats.n_sent, 3);
}

static bool neighbour_is_ours(const void *text)
{
    char command[128];
    snprintf(command, sizeof(command), "ip neigh show %s", (const char *)text);
    netns_enter(fx->peer);
    bool is = says(command, "lladdr " MAC);
    netns_enter(fx->home);
    return is;
}

static void test_neighbours_learn(void **state)
{
    static const char *const vips[] = {"10.0.0.50", "2001:db8::50"};
    netns_enter(fx->peer);
    for (int i = 0; i < 2; i++) {
        sh("ip neigh add %s lladdr 02:00:00:00:00:99 dev v1 nud reachable", vips[i]);
    }
    netns_enter(fx->home);
    for (int i = 0; i < 2; i++) {
        assert_false(neighbour_is_ours(vips[i]));
        assert_int_equal(start((uint16_t)i, vips[i], 1, 10, 0), 0);
        assert_true(run_for(&fx->loop, neighbour_is_ours, vips[i], NETNS_DEADLINE_MS) >= 0);
    }
}

static void test_router(void **state)
{
    sh("echo 1 > /proc/sys/net/ipv6/conf/v0/forwarding");
    assert_int_equal(start(1, "2001:db8::50", 1, 10, 0), 0);
    assert_int_equal(captured_unaided(NULL, 1), 1);
    assert_true(fx->frames[0].router);
}

static void test_arguments(void **state)
{
    struct addr addr = address("10.0.0.50"), none = {0};
    struct announce_burst burst = {.count = 1, .interval_ms = 10}, empty = {.interval_ms = 10}, fast = {.count = 1};
    assert_int_equal(announcer_start(fx->an, VIPS_MAX, "v0", &addr, &burst), -EINVAL);
    assert_int_equal(announcer_start(fx->an, 1, "", &addr, &burst), -EINVAL);
    assert_int_equal(announcer_start(fx->an, 1, "a-name-of-16-chr", &addr, &burst), -EINVAL);
    assert_int_equal(announcer_start(fx->an, 1, "v0", &none, &burst), -EINVAL);
    assert_int_equal(announcer_start(fx->an, 1, "v0", &addr, &empty), -EINVAL);
    assert_int_equal(announcer_start(fx->an, 1, "v0", &addr, &fast), -EINVAL);
    announcer_stop(fx->an, UINT16_MAX);
    assert_int_equal(announcer_start(fx->an, 1, "nowhere", &addr, &burst), 0);
    assert_int_equal(announcer_start(fx->an, VIPS_MAX - 1, "lo", &addr, &burst), 0); /* nobody to tell */
    struct announcer_stats stats = announcer_get_stats(fx->an);
    assert_int_equal(stats.n_failed, 1);
    assert_int_equal(stats.n_sent, 0);
    assert_int_equal(announcer_get_stats(fx->an).n_vips, 2);
}

/* The cable is pulled, and a new one is plugged in, with other addresses, under the old name. */
static void test_again(void **state)
{
    assert_int_equal(start(1, "10.0.0.50", 1, 10, 0), 0);
    assert_int_equal(captured_unaided(NULL, 2), 2);
    sh("ip link set v0 down");
    assert_int_equal(start(2, "10.0.0.51", 2, 10, 0), 0);
    sh("ip link set v0 up");
    wait_up("v0");
    announcer_restart_link(fx->an, "v0");
    wait_frames(2 + 2 + 4);
    close(fx->capture);
    sh("ip link del v0");
    make_cable();
    open_capture(fx->peer, "v1");
    sh("ip link set v0 down && ip link set v0 address 02:00:00:00:00:07 && ip link set v0 up");
    wait_up("v0");
    fx->frames_n = 0;
    announcer_restart_link(fx->an, "elsewhere");
    assert_int_equal(run_for(&fx->loop, never, NULL, 60), -1);
    assert_int_equal(captured(NULL), 0);
    announcer_restart_link(fx->an, "v0");
    wait_frames(2 + 4);
    for (int i = 0; i < fx->frames_n; i++) {
        assert_int_equal(fx->frames[i].mac[5], 7);
    }
}

static void test_many(void **state)
{
    enum { MANY = 10000, WITH_REPLY = 1024 }; /* Only so many first announcements have both frames. */
    /* where they leave: the other end takes in 1000 (net.core.netdev_max_backlog) before its CPU has a turn */
    close(fx->capture);
    open_capture(fx->home, "v0");
    struct addr addr = address("10.7.0.0");
    struct announce_burst burst = {.count = 2, .interval_ms = 50}; /* Without a refresh, there are no follow-ups. */
    uint64_t t0 = uv_hrtime();
    for (int i = 0; i < MANY; i++) {
        addr.bytes[2] = (uint8_t)(i >> 8);
        addr.bytes[3] = (uint8_t)i;
        assert_int_equal(announcer_start(fx->an, (uint16_t)i, "v0", &addr, &burst), 0);
    }
    uint64_t t1 = uv_hrtime();
    assert_int_equal(captured(NULL), MANY + WITH_REPLY);
    wait_frames(3 * MANY + WITH_REPLY);
    uint64_t t2 = uv_hrtime();
    print_message("%d VIPs: first announcements %.1f ms, the second round after %.1f ms\n", MANY,
                  (double)(t1 - t0) / 1e6, (double)(t2 - t1) / 1e6);
    /* the repeats are paced: never more in a time than this */
    assert_true((t2 - t1) / 1000000 >= MANY / REPEATS_PER_MS - (MANY / 10) / REPEATS_PER_MS);
    bool *seen = calloc(MANY, sizeof(*seen));
    assert_non_null(seen);
    for (int i = 0; i < fx->frames_n; i++) {
        seen[fx->frames[i].target.bytes[2] << 8 | fx->frames[i].target.bytes[3]] = true;
    }
    for (int i = 0; i < MANY; i++) {
        assert_true(seen[i]);
    }
    free(seen);
    for (int i = MANY - 1; i >= 0; i -= 2) {
        announcer_stop(fx->an, (uint16_t)i);
    }
    struct announcer_stats stats = announcer_get_stats(fx->an);
    assert_int_equal(announcer_get_stats(fx->an).n_vips, MANY / 2);
    assert_int_equal(stats.n_sent, 2 * MANY);
}

/* A switch may drop ARP beyond a number of frames a second: each VIP is announced once before any is repeated. */
static void test_limit(void **state)
{
    enum { MANY = 40, PER_S = 100 };
    struct addr addr = address("10.7.0.0");
    struct announce_burst burst = {.count = 3, .interval_ms = 10};
    fx->policy->rate = PER_S;
    uint64_t begin = uv_hrtime();
    uv_update_time(&fx->loop);
    for (int i = 0; i < MANY; i++) {
        addr.bytes[3] = (uint8_t)i;
        assert_int_equal(announcer_start(fx->an, (uint16_t)i, "v0", &addr, &burst), 0);
    }
    wait_frames(2 * MANY);
    assert_true((uv_hrtime() - begin) / 1000000 >= (2 * MANY - 2) * 1000 / PER_S);
    bool seen[MANY] = {false};
    for (int i = 0; i < MANY; i++) {
        assert_false(seen[fx->frames[i].target.bytes[3]]);
        seen[fx->frames[i].target.bytes[3]] = true;
    }
}

static void test_a_waiting_announcement_asks_the_gate_at_its_turn(void **state)
{
    int asked = 2;

    fx->policy->rate = 100;
    assert_int_equal(start(1, "10.0.0.50", 1, 60000, 0), 0);
    assert_int_equal(start(2, "10.0.0.51", 1, 60000, 0), 0);
    fx->gate = false;
    assert_true(run_for(&fx->loop, asked_at_least, &asked, NETNS_DEADLINE_MS) >= 0);
    assert_int_equal(captured_unaided(NULL, 1), 1);
}

static bool list_one_user(void *ud, uint16_t key, uint32_t *at, struct vip_client *ret)
{
    if (fx->n_sent_before_users == 0) {
        fx->n_sent_before_users = announcer_get_stats(fx->an).n_sent;
    }
    *ret = (struct vip_client){.addr = address("10.0.0.9")};
    return (*at)++ == 0;
}

/* The switch may have dropped a first announcement, and the requests to all users would delay its repeat for long. */
static void test_many_vips_under_a_limit_are_repeated_before_their_users_are_asked(void **state)
{
    enum { MANY = 101, PER_S = 100 };
    ops.find_next_client = list_one_user;
    struct addr addr = address("10.7.0.0");
    struct announce_burst burst = {.count = 3, .interval_ms = 10};
    fx->policy->rate = PER_S;

    for (int i = 0; i < MANY; i++) {
        addr.bytes[3] = (uint8_t)i;
        assert_true(announcer_start(fx->an, (uint16_t)i, "v0", &addr, &burst) >= 0);
    }
    /* The first VIP was alone at its first announcement, so its user is asked early. */
    announcer_stop(fx->an, 0);
    addr.bytes[3] = 0;
    assert_int_equal(announcer_start(fx->an, 0, "v0", &addr, &burst), 0);
    while (fx->n_sent_before_users == 0) {
        uv_run(&fx->loop, UV_RUN_ONCE);
    }
    assert_in_range(fx->n_sent_before_users, 2 * MANY - 3, 2 * MANY + 1);
}

static bool list_endless_users(void *ud, uint16_t key, uint32_t *at, struct vip_client *ret)
{
    *ret = (struct vip_client){.addr = address("10.0.0.9")};
    return true;
}

static bool is_announced_thrice(const void *arg)
{
    return announcer_get_stats(fx->an).n_sent >= 3;
}

static void test_many_users_under_a_limit_do_not_hold_up_the_burst(void **state)
{
    ops.find_next_client = list_endless_users;
    fx->policy->rate = 100;
    assert_int_equal(start(1, "10.0.0.50", 3, 30, 0), 0);
    assert_true(run_for(&fx->loop, is_announced_thrice, NULL, NETNS_DEADLINE_MS) >= 0);
}

/* Only the VIPs whose burst exceeds a switch's limit get a follow-up, and these go at a rate that it passes. */
static void test_follow_ups(void **state)
{
    enum { WITHIN = 5, BEYOND = 6, BURST_FRAMES = 2 * (WITHIN + BEYOND) };
    struct addr addr = address("10.7.0.0");
    struct announce_burst burst = {.count = 1, .interval_ms = 10, .refresh_ms = 3600000};
    uint64_t begin_ms = uv_now(&fx->loop);
    for (int i = 0; i < WITHIN + BEYOND; i++) {
        addr.bytes[3] = (uint8_t)i;
        assert_int_equal(announcer_start(fx->an, (uint16_t)i, "v0", &addr, &burst), 0);
    }
    assert_int_equal(captured_unaided(NULL, BURST_FRAMES), BURST_FRAMES);
    announcer_stop(fx->an, WITHIN);
    wait_frames(BURST_FRAMES + BEYOND - 1);
    assert_true(uv_now(&fx->loop) - begin_ms >= (BEYOND - 2) * 1000 / 12);
    for (int i = 0; i < WITHIN + BEYOND; i++) {
        addr.bytes[3] = (uint8_t)i;
        assert_int_equal(captured(&addr) > 2, i > WITHIN);
    }
}

/* What came back at once does not go out at once: the loop has other things to do in between. */
static void test_turns(void **state)
{
    enum { MANY = 2000 };
    struct addr addr = address("10.7.0.0");
    struct announce_burst burst = {.count = 1, .interval_ms = 50, .refresh_ms = 60000};
    for (int i = 0; i < MANY; i++) {
        addr.bytes[2] = (uint8_t)(i >> 8);
        addr.bytes[3] = (uint8_t)i;
        assert_int_equal(announcer_start(fx->an, (uint16_t)i, "v0", &addr, &burst), 0);
    }
    announcer_restart_link(fx->an, "v0");
    struct announcer_stats stats;
    for (uint64_t before = MANY; before < 2 * MANY; before = stats.n_sent) {
        (void)uv_run(&fx->loop, UV_RUN_NOWAIT);
        stats = announcer_get_stats(fx->an);
        assert_true(stats.n_sent <= before + MANY / 4);
    }
}

enum { WAITING = 3000 };

static uint64_t repeats(uint64_t firsts)
{
    struct announcer_stats stats = announcer_get_stats(fx->an);
    return stats.n_sent - firsts;
}

/* For a while one VIP after the other comes, while many wait for their repeat. False: the test itself was held up. ret_ms: by the loop's clock,
 * which may be some milliseconds behind others where the machine stood still. */
static bool come_one_by_one(uint64_t *firsts, uint64_t *ret_repeats, uint64_t *ret_ms)
{
    struct announce_burst burst = {.count = 2, .interval_ms = 1, .refresh_ms = 0};
    struct addr addr = address("10.8.0.0");
    bool steady = true;
    for (int i = 0; i < WAITING; i++) {
        addr.bytes[2] = (uint8_t)(i >> 8);
        addr.bytes[3] = (uint8_t)i;
        uv_update_time(&fx->loop); /* so many may take longer than one counts as the latest */
        assert_int_equal(announcer_start(fx->an, (uint16_t)i, "v0", &addr, &burst), 0);
        ++*firsts;
    }
    uint64_t before = repeats(*firsts), begin = uv_now(&fx->loop), last = uv_hrtime();
    for (int i = 0; i < 30; i++) {
        assert_int_equal(run_for(&fx->loop, never, NULL, 10), -1);
        addr.bytes[1] = 9;
        addr.bytes[3] = (uint8_t)i;
        assert_int_equal(announcer_start(fx->an, (uint16_t)(WAITING + i), "v0", &addr, &burst), 0);
        ++*firsts;
        uint64_t now = uv_hrtime();
        steady = steady && now - last < 60 * 1000000ull;
        last = now;
    }
    *ret_repeats = repeats(*firsts) - before;
    *ret_ms = uv_now(&fx->loop) - begin;
    return steady;
}

static bool all_repeated(const void *arg)
{
    const uint64_t *firsts = arg;
    return repeats(*firsts) >= *firsts;
}

static void test_repeats_give_way(void **state)
{
    uint64_t firsts = 0, sent = 0, ms = 0;
    for (int attempt = 0; !come_one_by_one(&firsts, &sent, &ms); attempt++) {
        assert_true(attempt < 20);
        assert_true(run_for(&fx->loop, all_repeated, &firsts, NETNS_DEADLINE_MS) >= 0);
    }
    print_message("%d repeats in %d ms beside first announcements\n", (int)sent, (int)ms);
    assert_true(sent > 0);
    assert_true(sent <= (ms + 20) * REPEATS_BESIDE_FIRSTS_PER_MS);
    assert_true(run_for(&fx->loop, all_repeated, &firsts, NETNS_DEADLINE_MS) >= 0);
}

int main(int argc, char **argv)
{
    if (!netns_available()) {
        return EXIT_SKIPPED;
    }
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_first_is_synchronous),
        T(test_burst),
        T(test_burst_of_ipv6),
        T(test_once),
        T(test_refresh_and_stop),
        T(test_stop_leaves_the_others_announced),
        T(test_start_again_replaces),
        T(test_gate),
        T(test_neighbours_learn),
        T(test_router),
        T(test_arguments),
        T(test_again),
        T(test_many),
        T(test_turns),
        T(test_limit),
        T(test_a_waiting_announcement_asks_the_gate_at_its_turn),
        T(test_many_vips_under_a_limit_are_repeated_before_their_users_are_asked),
        T(test_many_users_under_a_limit_do_not_hold_up_the_burst),
        T(test_follow_ups),
        T(test_repeats_give_way),
    };
    if (argc > 1) {
        cmocka_set_test_filter(argv[1]);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
