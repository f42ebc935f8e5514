/* Tests that the packet fence's shortcut changes no verdict and no count, and how its hints are kept. Needs
 * root. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap.h"
#include "fence_bed.h"
#include "fence_frame.h"
#include "io/fence/ebpf/hints.h"
#include "io/fence/ebpf/watched.h"

constexpr uint16_t PORT = 0x1235; /* The frames of fence_frame.h go to this port, from the one below it. */
constexpr unsigned N_DATAGRAMS = 5;
constexpr uint8_t CLIENT_HOP_LIMIT = 64;
constexpr uint8_t PROBE_HOP_LIMIT = 180;

/* The kernel's test facility delivers frames on `lo`. */
static const struct fence_vip_links ON_LO = {{1}};
static const struct fence_vip_links ELSEWHERE = {{2}};

struct family
{
    enum frame_kind kind;
    const char *vip;
    const char *client;
    size_t hop_limit_offset;
    size_t ports_offset;
};

static const struct family FAMILIES[] = {
    {FRAME_IP4, "10.0.0.50", "10.0.0.9", ETH_HLEN + 8, ETH_HLEN + 20},
    {FRAME_IP6, "2001:db8::50", "2001:db8::9", ETH_HLEN + 7, ETH_HLEN + 40},
};

static struct fence *fence;

static struct addr parse_address(const char *text)
{
    struct addr addr;

    assert_int_equal(addr_parse(text, &addr), 0);
    return addr;
}

/* Runs the fence on a client's datagram, or on the VIP's reply. Returns whether it is dropped. */
static bool try_datagram(const struct family *family, enum fence_side side, uint8_t hop_limit)
{
    const bool is_reply = side == FENCE_OUT;
    struct frame frame = frame_make(&(struct frame_spec){.kind = family->kind,
                                                         .from = is_reply ? family->vip : family->client,
                                                         .to = is_reply ? family->client : family->vip});
    bool is_dropped;
    uint32_t ns;

    frame.bytes[family->hop_limit_offset] = hop_limit;
    if (is_reply) {
        frame_set16(&frame, family->ports_offset, PORT);
        frame_set16(&frame, family->ports_offset + 2, PORT - 1);
    }
    assert_done(fence_try(fence, side, false, frame.bytes, frame.len, 1, &is_dropped, &ns));
    return is_dropped;
}

/* The first request after a change takes the full path, and the other frames take the shortcut. */
static void exchange_datagrams(const struct family *family, uint8_t hop_limit)
{
    for (unsigned i = 0; i < N_DATAGRAMS; i++) {
        assert_false(try_datagram(family, FENCE_IN, hop_limit));
        assert_false(try_datagram(family, FENCE_OUT, CLIENT_HOP_LIMIT));
    }
}

static void assert_totals(const struct addr *vip, uint64_t tenure, uint64_t total)
{
    AUTO_FREE struct fence_port *ports = nullptr;

    assert_int_equal(fence_read_ports(fence, 1, &ports), 1);
    assert_true(addr_equal(&ports[0].at.addr, vip));
    assert_int_equal(ports[0].at.port, PORT);
    assert_true(ports[0].is_udp);
    assert_int_equal(ports[0].counts.tenure, tenure);
    assert_int_equal(ports[0].counts.n_clients, 1);
    assert_int_equal(ports[0].counts.total_attempts, total);
    assert_int_equal(ports[0].counts.total_answers, total);
}

static void test_counts_follow_every_change_at_once(void **state)
{
    const struct family *family = *state;
    const struct addr vip = parse_address(family->vip);

    assert_done(fence_vips_replace(fence, &vip, 1));
    assert_done(fence_set_vip_links(fence, &vip, &ON_LO, 1));
    assert_done(fence_watch_vip(fence, &vip, 1, false));
    exchange_datagrams(family, CLIENT_HOP_LIMIT);
    assert_totals(&vip, 1, N_DATAGRAMS);

    fence_set_learnt_port(fence, &(struct endpoint){.addr = vip, .port = PORT}, true, true);
    exchange_datagrams(family, CLIENT_HOP_LIMIT);
    assert_totals(&vip, 1, 2 * N_DATAGRAMS);

    assert_done(fence_set_vip_links(fence, &vip, &ELSEWHERE, 1));
    exchange_datagrams(family, CLIENT_HOP_LIMIT);
    assert_done(fence_set_vip_links(fence, &vip, &ON_LO, 1));
    exchange_datagrams(family, CLIENT_HOP_LIMIT);
    assert_totals(&vip, 1, 3 * N_DATAGRAMS);

    fence_unwatch_vip(fence, &vip);
    exchange_datagrams(family, CLIENT_HOP_LIMIT);
    assert_totals(&vip, 1, 3 * N_DATAGRAMS);

    assert_done(fence_watch_vip(fence, &vip, 2, false));
    exchange_datagrams(family, CLIENT_HOP_LIMIT);
    exchange_datagrams(family, PROBE_HOP_LIMIT);
    assert_totals(&vip, 2, N_DATAGRAMS);
}

static void test_a_counted_flow_is_dropped_as_soon_as_a_rule_says_so(void **state)
{
    const struct family *family = *state;
    const struct addr vip = parse_address(family->vip);
    struct port_rule closed = {.vip = vip, .protocol = PORT_RULE_CLOSES_VIP};

    assert_done(fence_vips_replace(fence, &vip, 1));
    assert_done(fence_set_vip_links(fence, &vip, &ON_LO, 1));
    assert_done(fence_watch_vip(fence, &vip, 1, false));
    exchange_datagrams(family, CLIENT_HOP_LIMIT);

    fence_set_lease(fence, bed_now());
    assert_true(try_datagram(family, FENCE_IN, CLIENT_HOP_LIMIT));
    assert_true(try_datagram(family, FENCE_OUT, CLIENT_HOP_LIMIT));
    fence_set_lease(fence, UINT64_MAX);

    assert_done(fence_vips_kernel(fence, &vip, 1, FENCE_KERNEL_HAS_NOT));
    assert_true(try_datagram(family, FENCE_IN, CLIENT_HOP_LIMIT));
    assert_done(fence_vips_kernel(fence, &vip, 1, FENCE_KERNEL_HAS));
    assert_false(try_datagram(family, FENCE_IN, CLIENT_HOP_LIMIT));

    assert_done(fence_replace_port_rules(fence, &(struct port_rules){.items = &closed, .n = 1}));
    assert_true(try_datagram(family, FENCE_IN, CLIENT_HOP_LIMIT));
}

static void test_a_link_local_vip_is_dropped_after_the_lease(void **state)
{
    const struct family family = {FRAME_IP6, "fe80::50", "fe80::9", ETH_HLEN + 7, ETH_HLEN + 40};
    const struct addr plain = parse_address(family.vip);
    const struct addr vip = addr_with_zone(&plain, ON_LO.ifindexes[0]);

    assert_done(fence_vips_replace(fence, &vip, 1));
    fence_set_lease(fence, 0);
    assert_true(try_datagram(&family, FENCE_IN, CLIENT_HOP_LIMIT));
    assert_true(try_datagram(&family, FENCE_OUT, CLIENT_HOP_LIMIT));
}

static struct fence_key make_ipv4_key(uint32_t addr)
{
    struct fence_key key = {.family = 4};

    memcpy(key.addr, &addr, sizeof addr);
    return key;
}

static void test_a_shared_byte_keeps_a_hint_while_any_address_needs_it(void **state)
{
    static uint64_t array[FENCE_HINT_WORDS];
    const uint32_t first = htonl(0x0a000032);
    uint32_t second = first + 1;

    while (fence_index_ipv4(second) != fence_index_ipv4(first)) {
        second++;
    }
    const struct fence_key keys[] = {make_ipv4_key(first), make_ipv4_key(second)};
    const uint64_t *word = &array[FENCE_HINT_WORD(fence_index_ipv4(first))];
    const unsigned shift = FENCE_HINT_SHIFT(fence_index_ipv4(first));
    struct hints *hints = hints_new(array);
    assert_non_null(hints);

    assert_int_equal(hints_add(hints, keys, 2, FENCE_HINT_VIP), 0);
    assert_int_equal(hints_add(hints, keys, 2, FENCE_HINT_VIP), 0);
    assert_int_equal(hints_retain(hints, &keys[0], FENCE_HINT_KEPT), 0);
    assert_int_equal(hints_retain(hints, &keys[0], FENCE_HINT_KEPT), 0);
    hints_remove(hints, &keys[0], 1, FENCE_HINT_VIP);
    hints_remove(hints, &keys[0], 1, FENCE_HINT_VIP);
    hints_release(hints, &keys[0], FENCE_HINT_KEPT);
    hints_release(hints, &keys[1], FENCE_HINT_KEPT);
    assert_int_equal(*word >> shift, FENCE_HINT_BIT(FENCE_HINT_VIP) | FENCE_HINT_BIT(FENCE_HINT_KEPT));
    hints_release(hints, &keys[0], FENCE_HINT_KEPT);
    assert_int_equal(*word >> shift, FENCE_HINT_BIT(FENCE_HINT_VIP));
    hints_remove(hints, &keys[1], 1, FENCE_HINT_VIP);
    assert_int_equal(*word >> shift, 0);
    hints_free(hints);
}

static int open_fence(void **state)
{
    assert_done(fence_open(&fence));
    fence_set_lease(fence, UINT64_MAX);
    return 0;
}

static int close_fence(void **state)
{
    return fence_close(fence, false);
}

#define FENCE_TEST(test, family)                                                                             \
    cmocka_unit_test_prestate_setup_teardown(test, open_fence, close_fence, (void *)(family))

int main(void)
{
    const char *reason = bed_missing();

    if (reason != nullptr) {
        print_message("SKIPPED: the kernel fence: %s\n", reason);
        return EXIT_SKIPPED;
    }
    const struct CMUnitTest tests[] = {
        FENCE_TEST(test_counts_follow_every_change_at_once, &FAMILIES[0]),
        FENCE_TEST(test_counts_follow_every_change_at_once, &FAMILIES[1]),
        FENCE_TEST(test_a_counted_flow_is_dropped_as_soon_as_a_rule_says_so, &FAMILIES[0]),
        FENCE_TEST(test_a_counted_flow_is_dropped_as_soon_as_a_rule_says_so, &FAMILIES[1]),
        FENCE_TEST(test_a_link_local_vip_is_dropped_after_the_lease, nullptr),
        cmocka_unit_test(test_a_shared_byte_keeps_a_hint_while_any_address_needs_it),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
