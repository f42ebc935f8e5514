/* What other hosts claim, as frames written on the other end of a cable. */

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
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

#include "io/net/watch.h"
#include "io/process/worker.h"
#include "netns.h"
#include "wire/arp_nd.h"

static const uint8_t own_mac[6] = {0x02, 0, 0, 0, 0, 0x01};
static const uint8_t other_mac[6] = {0x02, 0, 0, 0, 0, 0x09};

struct fixture
{
    uv_loop_t loop;
    struct watch *watch;
    struct worker *worker;
    int home, peer;
    int wire; /* writes on the peer's end */
    int calls, probes;
    struct addr addr, sought, user;
    int routers;
    uint8_t mac[6];
    char dev[DEV_SIZE];
    bool close_within;
    bool are_requests_useless;
};

static struct fixture *fx;

static void foreign(void *ud, const struct addr *addr, const struct arp_nd *message, const char *dev, bool probes)
{
    const uint8_t *mac = message->mac;

    if (probes) {
        fx->probes++;
        return;
    }
    fx->calls++;
    fx->addr = *addr;
    memcpy(fx->mac, mac, 6);
    snprintf(fx->dev, sizeof(fx->dev), "%s", dev);
    if (fx->close_within) {
        watch_close(fx->watch);
        fx->watch = NULL;
    }
}

static bool sought(void *ud, const struct addr *addr, const struct addr *user, const uint8_t mac[6], const char *dev)
{
    fx->sought = *addr;
    fx->user = *user;
    return !fx->are_requests_useless;
}

static void router(void *ud, const uint8_t mac[6])
{
    fx->routers++;
    memcpy(fx->mac, mac, 6);
}

static bool own(void *ud, const uint8_t mac[6])
{
    return memcmp(mac, own_mac, 6) == 0;
}

static const struct watch_ops ops = {.foreign = foreign, .sought = sought, .router = router, .own = own};
static const char v0[1][DEV_SIZE] = {"v0"};

static void make_cable(void)
{
    sh("ip link add v0 address 02:00:00:00:00:01 type veth peer name v1 && ip link set v0 addrgenmode none &&"
       " ip link set v1 netns /proc/%d/fd/%d && ip link set v0 up",
       (int)getpid(), fx->peer);
    netns_enter(fx->peer);
    /* Here and not before: another namespace gives an interface its defaults back, and the kernel would ask for a link-local
     * address of its own some time within the next second. */
    sh("ip link set v1 addrgenmode none && ip link set v1 up");
    struct sockaddr_ll at = {.sll_family = AF_PACKET, .sll_ifindex = (int)if_nametoindex("v1")};
    fx->wire = socket(AF_PACKET, SOCK_RAW, 0);
    assert_true(fx->wire >= 0);
    assert_int_equal(bind(fx->wire, (struct sockaddr *)&at, sizeof(at)), 0);
    wait_up("v1");
    netns_enter(fx->home);
}

static int setup(void **state)
{
    fx = calloc(1, sizeof(*fx));
    assert_non_null(fx);
    fx->peer = netns_new();
    fx->home = netns_new();
    make_cable();
    assert_int_equal(uv_loop_init(&fx->loop), 0);
    assert_int_equal(worker_start(&fx->worker, &fx->loop), 0);
    assert_int_equal(watch_init(&fx->watch, &fx->loop, fx->worker, &ops, NULL), 0);
    assert_int_equal(watch_set_links(fx->watch, v0, 1), 0);
    return 0;
}

static int teardown(void **state)
{
    watch_close(fx->watch);
    uv_run(&fx->loop, UV_RUN_DEFAULT);
    worker_stop(fx->worker);
    uv_run(&fx->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&fx->loop), 0);
    close(fx->wire);
    close(fx->home);
    close(fx->peer);
    free(fx);
    return 0;
}

static void put(const uint8_t *frame, size_t size)
{
    assert_int_equal(send(fx->wire, frame, size, 0), size);
}

static void put_arp(const char *text, const uint8_t *mac, bool reply)
{
    uint8_t frame[ARP_ND_FRAME_MAX];
    struct addr addr = address(text);
    put(frame, arp_nd_build_arp(frame, mac, &addr, reply));
}

static bool called(const void *n)
{
    return fx->calls >= *(const int *)n;
}

static bool frames_at_least(const void *n)
{
    return watch_frames(fx->watch) >= (uint64_t)*(const int *)n;
}

static void wait_calls(int n)
{
    assert_true(run_for(&fx->loop, called, &n, NETNS_DEADLINE_MS) >= 0);
    assert_int_equal(fx->calls, n);
}

static void wait_frames(int n)
{
    assert_true(run_for(&fx->loop, frames_at_least, &n, NETNS_DEADLINE_MS) >= 0);
}

static void test_claims(void **state)
{
    uint8_t frame[ARP_ND_FRAME_MAX];
    struct addr v4 = address("10.0.0.50"), v6 = address("2001:db8::50");
    for (int reply = 0; reply <= 1; reply++) {
        put_arp("10.0.0.50", other_mac, reply == 1);
        wait_calls(1 + reply);
        assert_true(addr_equal(&fx->addr, &v4));
        assert_memory_equal(fx->mac, other_mac, 6);
        assert_string_equal(fx->dev, "v0");
    }
    put(frame, arp_nd_build_na(frame, other_mac, &v6, false));
    wait_calls(3);
    assert_true(addr_equal(&fx->addr, &v6));
    assert_memory_equal(fx->mac, other_mac, 6);
}

/* What a host says of itself by the kernel: an ordinary ARP request is a claim too, a DAD probe is none. */
static void test_kernel_of_another(void **state)
{
    netns_enter(fx->peer);
    sh("ip link set v1 address 02:00:00:00:00:09 && ip addr add 10.0.0.50/24 dev v1");
    wait_up("v1");
    sh("bash -c 'echo x > /dev/udp/10.0.0.77/9'");
    netns_enter(fx->home);
    wait_calls(1);
    struct addr v4 = address("10.0.0.50"), to = address("10.0.0.77");
    assert_true(addr_equal(&fx->addr, &v4));
    assert_true(addr_equal(&fx->sought, &to) && addr_equal(&fx->user, &v4));
    uint64_t before = watch_frames(fx->watch);
    netns_enter(fx->peer);
    sh("ip addr flush dev v1 && ip addr add 2001:db8::50/64 dev v1");
    netns_enter(fx->home);
    wait_frames((int)before + 1); /* its DAD probe */
    assert_int_equal(fx->calls, 1);
    assert_int_equal(fx->probes, 1);
}

static void test_not_claims(void **state)
{
    uint8_t frame[ARP_ND_FRAME_MAX + 4], tagged[ARP_ND_FRAME_MAX + 4];
    struct addr v4 = address("10.0.0.50"), v6 = address("2001:db8::50");
    put_arp("10.0.0.50", own_mac, false); /* ours, come back through a loop */
    size_t size = arp_nd_build_arp(frame, other_mac, &v4, false);
    memset(frame + 28, 0, 4); /* a probe */
    put(frame, size);
    size = arp_nd_build_na(frame, other_mac, &v6, false);
    frame[56] ^= 1; /* checksum */
    put(frame, size);
    wait_frames(3);
    size = arp_nd_build_arp(frame, other_mac, &v4, false);
    static const uint8_t tag[4] = {0x81, 0x00, 0x00, 0x05}; /* of VLAN 5: not this network */
    memcpy(tagged, frame, 12);
    memcpy(tagged + 12, tag, 4);
    memcpy(tagged + 16, frame + 12, size - 12);
    put(tagged, size + 4);
    frame[13] = 0x00; /* IPv4: the filter keeps it away */
    put(frame, size);
    put_arp("10.0.0.51", other_mac, false);
    wait_calls(1);
    struct addr last = address("10.0.0.51");
    assert_true(addr_equal(&fx->addr, &last));
    assert_int_equal(watch_frames(fx->watch), 4);
}

/* Hosts ask for each other all the time: what is about no VIP does not wake the loop, but for answers to this host. */
static void test_addresses(void **state)
{
    uint8_t frame[ARP_ND_FRAME_MAX];
    struct addr vips[600], asks = address("10.0.0.9"), of = address("10.0.0.8");
    for (int i = 0; i < 600; i++) { /* more than there are ranges: some in between pass, but none far off */
        vips[i] = address("10.7.0.0");
        vips[i].bytes[2] = (uint8_t)(i / 100);
        vips[i].bytes[3] = (uint8_t)(2 * (i % 100));
    }
    for (int n = 1; n <= 600; n += 599) {
        assert_int_equal(watch_set_addresses(fx->watch, vips, (size_t)n, &(struct addr){}), 0);
        uint64_t before = watch_frames(fx->watch);
        for (int i = 0; i < 50; i++) {
            put(frame, arp_nd_build_question(frame, other_mac, &asks, &of));
        }
        size_t size = arp_nd_build_arp(frame, other_mac, &of, true);
        memcpy(frame, "\x02\0\0\0\0\x01", 6);
        put(frame, size); /* an answer to this host */
        put(frame, arp_nd_build_question(frame, other_mac, &asks, &vips[n - 1]));
        put(frame, arp_nd_build_arp(frame, other_mac, &vips[n - 1], false));
        wait_frames((int)before + 3);
        assert_true(addr_equal(&fx->sought, &vips[n - 1]) && addr_equal(&fx->addr, &vips[n - 1]));
        assert_int_equal(watch_frames(fx->watch), before + 3);
    }
}

static void put_request(const char *sender, const char *target, bool is_marked)
{
    uint8_t frame[ARP_ND_FRAME_MAX];
    const struct addr from = sender != nullptr ? address(sender) : (struct addr){};
    const struct addr to = address(target);
    size_t size = arp_nd_build_question(frame, other_mac, &from, &to);

    if (is_marked) {
        arp_nd_mark_probe(frame, false);
    }
    put(frame, size);
}

static bool is_claimed(const void *addr)
{
    return addr_equal(&fx->addr, addr);
}

/* Returns how many of the frames that were sent before have passed the filter. An announcement follows them. */
static uint64_t count_passed_frames(const char *vip)
{
    uint8_t frame[ARP_ND_FRAME_MAX];
    const struct addr addr = address(vip);
    uint64_t before = watch_frames(fx->watch);

    fx->addr = (struct addr){};
    put(frame, addr.family == 4 ? arp_nd_build_arp(frame, other_mac, &addr, false) : arp_nd_build_na(frame, other_mac, &addr, false));
    assert_true(run_for(&fx->loop, is_claimed, &addr, NETNS_DEADLINE_MS) >= 0);
    return watch_frames(fx->watch) - before - 1;
}

/* Returns how many of 40 equal requests pass the filter. */
static uint64_t count_passed_repeats(const char *sender, const char *vip)
{
    for (int i = 0; i < 40; i++) {
        put_request(sender, vip, false);
    }
    return count_passed_frames(vip);
}

static void fire_timer(uv_handle_t *handle, void *ud)
{
    uv_timer_t *timer = (uv_timer_t *)handle;

    if (handle->type == UV_TIMER && uv_is_active(handle)) {
        assert_true(uv_timer_get_due_in(timer) <= 10000);
        uv_timer_stop(timer);
        timer->timer_cb(timer);
    }
}

/* The addresses `.9` and `.41` are in one group, and so are `::9` and `::29`. */
static void test_storm_hides_no_claim_and_no_probe(void **state)
{
    static const struct
    {
        const char *vip, *vip_in_group, *stormer, *client, *stranger;
    } SITES[] = {{"10.0.0.50", "10.0.0.41", "10.0.0.9", "10.0.0.10", "10.0.0.77"},
                 {"2001:db8::50", "2001:db8::29", "2001:db8::9", "2001:db8::a", "2001:db8::77"}};

    FOR_ALL(site, SITES) {
        const struct addr vips[] = {address(site->vip), address(site->vip_in_group)};

        assert_int_equal(watch_set_addresses(fx->watch, vips, countof(vips), &(struct addr){}), 0);
        put_request(site->client, site->stranger, false);
        assert_int_equal(count_passed_frames(site->vip), 0);
        fx->are_requests_useless = false;
        assert_int_equal(count_passed_repeats(site->stormer, site->vip), 40);
        fx->are_requests_useless = true;
        assert_int_not_equal(count_passed_repeats(site->stormer, site->vip), 0);
        assert_int_equal(count_passed_repeats(site->stormer, site->vip), 0);
        put_request(site->client, site->vip, false);
        put_request(site->vip_in_group, site->vip, false);
        put_request(site->stormer, site->vip, true);
        assert_int_equal(count_passed_frames(site->vip), 3);
        uv_walk(&fx->loop, fire_timer, nullptr);
        assert_int_not_equal(count_passed_repeats(site->stormer, site->vip), 0);
    }
}

static void test_storm_in_all_groups_hides_no_probe_and_no_request_for_the_gateway(void **state)
{
    const struct addr vip = address("2001:db8::100"), gateway = address("fe80::1");

    assert_int_equal(watch_set_addresses(fx->watch, &vip, 1, &gateway), 0);
    fx->are_requests_useless = true;
    for (int host = 1; host <= 32; host++) {
        char sender[32];

        snprintf(sender, sizeof sender, "fe80::%x", host);
        assert_int_not_equal(count_passed_repeats(sender, "2001:db8::100"), 0);
    }
    assert_int_equal(count_passed_repeats("fe80::20", "2001:db8::100"), 0);
    put_request(nullptr, "2001:db8::100", false);
    put_request("fe80::7", "fe80::1", false);
    assert_int_equal(count_passed_frames("2001:db8::100"), 2);
}

/* VRRP's and CARP's speak by multicast, once a second. */
static void test_routers(void **state)
{
    uint8_t frame[60] = {0x01, 0x00, 0x5e, 0x00, 0x00, 0x12, 0x00, 0x00, 0x5e, 0x00, 0x01, 0x32, 0x08, 0x00, 0x45, [23] = 112};
    int n = 0;
    put(frame, sizeof frame);
    assert_true(watch_set_routers(fx->watch, true) && !watch_set_routers(fx->watch, true));
    assert_int_equal(watch_set_links(fx->watch, v0, 1), 0);
    put(frame, sizeof frame);
    frame[23] = 17; /* what is no VRRP does not come here */
    put(frame, sizeof frame);
    wait_frames(1);
    assert_int_equal(fx->routers, 1);
    assert_memory_equal(fx->mac, "\0\0\x5e\0\x01\x32", 6);
    assert_true(called(&n));
}

/* What this host sends is not received. */
static void test_outgoing(void **state)
{
    uint8_t frame[ARP_ND_FRAME_MAX];
    struct addr v4 = address("10.0.0.50");
    struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = (int)if_nametoindex("v0")};
    int fd = socket(AF_PACKET, SOCK_RAW, 0);
    size_t size = arp_nd_build_arp(frame, other_mac, &v4, false);
    assert_int_equal(sendto(fd, frame, size, 0, (struct sockaddr *)&to, sizeof(to)), size);
    close(fd);
    put_arp("10.0.0.51", other_mac, false);
    wait_calls(1);
    assert_int_equal(watch_frames(fx->watch), 1);
}

static void test_down_and_up(void **state)
{
    sh("ip link set v0 down && ip link set v0 up");
    netns_enter(fx->peer);
    wait_up("v1");
    netns_enter(fx->home);
    put_arp("10.0.0.50", other_mac, false);
    wait_calls(1);
}

static void test_recreated(void **state)
{
    static const char both[3][DEV_SIZE] = {"v0", "nowhere", "lo"};
    close(fx->wire);
    sh("ip link del v0");
    assert_int_equal(watch_set_links(fx->watch, both, 3), 0);
    make_cable();
    assert_int_equal(watch_set_links(fx->watch, both, 3), 0);
    put_arp("10.0.0.50", other_mac, false);
    wait_calls(1);
    assert_int_equal(watch_set_links(fx->watch, both, 0), 0);
    put_arp("10.0.0.50", other_mac, false);
    assert_int_equal(watch_set_links(fx->watch, both, LINKS_MAX + 1), -EINVAL);
    assert_int_equal(watch_set_links(fx->watch, both, 1), 0);
    put_arp("10.0.0.51", other_mac, false);
    wait_calls(2); /* the one in between was not watched */
}

static void test_flood(void **state)
{
    for (int i = 0; i < 1000; i++) {
        put_arp("10.0.0.50", other_mac, false);
    }
    uv_run(&fx->loop, UV_RUN_NOWAIT);
    assert_in_range(fx->calls, 1, 128); /* a turn takes a bounded part of it */
    for (int before = 0; fx->calls > before; uv_run(&fx->loop, UV_RUN_NOWAIT)) { /* the others all that the kernel has kept */
        before = fx->calls;
    }
    assert_in_range(fx->calls, 129, 1000);
    assert_int_equal(fx->calls, watch_frames(fx->watch));
}

static void test_close_within_callback(void **state)
{
    fx->close_within = true;
    put_arp("10.0.0.50", other_mac, false);
    put_arp("10.0.0.50", other_mac, false);
    uv_run(&fx->loop, UV_RUN_DEFAULT);
    assert_int_equal(fx->calls, 1);
}

int main(int argc, char **argv)
{
    if (!netns_available()) {
        return EXIT_SKIPPED;
    }
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_claims),
        T(test_kernel_of_another),
        T(test_not_claims),
        T(test_outgoing),
        T(test_addresses),
        T(test_storm_hides_no_claim_and_no_probe),
        T(test_storm_in_all_groups_hides_no_probe_and_no_request_for_the_gateway),
        T(test_routers),
        T(test_down_and_up),
        T(test_recreated),
        T(test_flood),
        T(test_close_within_callback),
    };
    if (argc > 1) {
        cmocka_set_test_filter(argv[1]);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
