/* Tests the queue for ARP and neighbour discovery (io/net/arp_queue.h), with a simulated clock. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/net/arp_queue.h"
#include "io/net/conflict_probes.h"
#include "io/net/mirror.h"

constexpr uint64_t START_MS = 100000;
constexpr int TICKETS_N = 200;

static struct bed
{
    uv_loop_t loop;
    struct arp_queue *queue;
    uint64_t timer_ms;
    struct arp_ticket tickets[TICKETS_N];
    const char *devs[TICKETS_N];
    uint64_t turn_ms[TICKETS_N]; /* by key */
    int n_turns;
} bed;

/* The first letter of an interface's name stands for its port. */
static int find_port(void *ud, const char *dev)
{
    return dev[0];
}

static void set_timer(void *ud, uint64_t delay_ms)
{
    bed.timer_ms = bed.loop.time + delay_ms;
}

static void open_bed(struct arp_policy policy)
{
    static const struct arp_queue_ops OPS = {.find_port = find_port, .set_timer = set_timer};

    bed = (struct bed){.loop.time = START_MS, .timer_ms = UINT64_MAX};
    bed.queue = arp_queue_new(&bed.loop, &OPS, nullptr);
    assert_non_null(bed.queue);
    *arp_queue_get_policy(bed.queue) = policy;
}

static void run_for(uint64_t duration_ms)
{
    uint64_t end_ms = bed.loop.time + duration_ms;

    while (bed.timer_ms <= end_ms) {
        bed.loop.time = bed.timer_ms;
        bed.timer_ms = UINT64_MAX;
        arp_queue_run(bed.queue);
    }
    bed.loop.time = end_ms;
}

static void send_one_frame(void *ud, uint16_t key)
{
    arp_queue_count_frame(bed.queue, bed.devs[key]);
    bed.turn_ms[key] = bed.loop.time;
    bed.n_turns++;
}

static void submit(int key, const char *dev, enum arp_priority priority)
{
    bed.devs[key] = dev;
    bed.tickets[key].take_turn = send_one_frame;
    bed.tickets[key].key = (uint16_t)key;
    arp_queue_submit(bed.queue, &bed.tickets[key], dev, priority);
}

static void send_urgent_frames(const char *dev, int n)
{
    for (int i = 0; i < n; i++) {
        arp_queue_count_frame(bed.queue, dev);
    }
}

static void test_how_many_frames_go_at_once(void **state)
{
    static const struct
    {
        uint32_t rate;
        uint32_t n_vips;
        int n_urgent;
        bool is_reserved;
        enum arp_priority priority;
        int n_expected;
    } CASES[] = {
        {5, 8, 20, true, ARP_URGENT, TICKETS_N},  {0, 8, 20, false, ARP_FIRST, TICKETS_N},
        {0, 9, 20, true, ARP_FIRST, TICKETS_N},   {0, 8, 10, true, ARP_FIRST, 3},
        {5, 1, 20, true, ARP_FIRST, 1},           {0, 8, 8, false, ARP_PROBE, 1},
        {0, 8, 9, false, ARP_PROBE, 0},           {0, 8, 8, false, ARP_CHECK, 1},
        {0, 1, 3, false, ARP_REPEAT, 6},          {0, 8, 0, false, ARP_REPEAT, 4},
        {0, 1, 0, true, ARP_REPEAT, 4},           {0, 9, 0, true, ARP_REPEAT, 4},
        {0, 9, 20, false, ARP_REPEAT, TICKETS_N}, {5, 9, 11, false, ARP_REPEAT, 0},
        {0, 9, 0, false, ARP_FOLLOW_UP, 1},       {0, 9, 1, false, ARP_FOLLOW_UP, 0},
        {0, 9, 4, false, ARP_ROUTINE, 6},         {0, 8, 0, false, ARP_ROUTINE, 4},
    };

    FOR_ALL(each, CASES) {
        open_bed((struct arp_policy){.rate = each->rate, .n_cluster_vips = each->n_vips});
        send_urgent_frames("a", each->n_urgent);
        arp_queue_reserve(bed.queue, each->is_reserved);
        for (int key = 0; key < TICKETS_N; key++) {
            submit(key, "a", each->priority);
        }
        assert_int_equal(bed.n_turns, each->n_expected);
        arp_queue_free(bed.queue);
    }
}

static void test_links_share_their_port_and_no_other(void **state)
{
    open_bed((struct arp_policy){.n_cluster_vips = 2});
    send_urgent_frames("a.10", 11);
    submit(0, "a.20", ARP_REPEAT);
    submit(1, "b", ARP_REPEAT);
    run_for(2000);
    assert_in_range(bed.turn_ms[0], START_MS + 1000, START_MS + 1100);
    assert_int_equal(bed.turn_ms[1], START_MS);
    arp_queue_free(bed.queue);
}

static void test_tickets_go_by_priority_and_then_by_arrival(void **state)
{
    static const enum arp_priority PRIORITIES[] = {ARP_FIRST, ARP_REPEAT, ARP_PROBE,
                                                   ARP_FIRST, ARP_FIRST,  ARP_FIRST};

    open_bed((struct arp_policy){.rate = 10});
    for (int key = 0; key < (int)countof(PRIORITIES); key++) {
        submit(key, "a", PRIORITIES[key]);
    }
    run_for(10);
    submit(3, "a", ARP_FIRST); /* It keeps its place. */
    arp_queue_cancel(bed.queue, &bed.tickets[4]);
    run_for(2000);
    const uint64_t expected_ms[] = {START_MS, START_MS + 600, START_MS + 300, START_MS + 100,
                                    0,        START_MS + 200};
    assert_memory_equal(bed.turn_ms, expected_ms, sizeof expected_ms);
    arp_queue_free(bed.queue);
}

static void test_follow_ups_of_many_vips_pass_a_limit_of_15_frames(void **state)
{
    open_bed((struct arp_policy){.n_cluster_vips = 9});
    send_urgent_frames("a", 2000);
    for (int key = 0; key < TICKETS_N; key++) {
        submit(key, "a", ARP_FOLLOW_UP);
    }
    run_for(18000);
    assert_int_equal(bed.n_turns, TICKETS_N);
    for (int key = 1; key < TICKETS_N; key++) {
        assert_true(bed.turn_ms[key] - bed.turn_ms[key - 1] > 1000 / 15);
    }
    arp_queue_free(bed.queue);
}

static bool answer_yes(void *ud, uint16_t key)
{
    return true;
}

static void record_result(void *ud, uint16_t key, uint64_t token, bool has_failed)
{
    bed.turn_ms[key] = bed.loop.time;
}

/* Rule N8 needs the whole round, and the leader's patience with a probing owner needs the bound. */
static void test_a_probes_wait_is_bounded_and_no_part_of_its_silence(void **state)
{
    static const struct conflict_probes_ops OPS = {
        .is_wanted = answer_yes, .is_last_resort = answer_yes, .finished = record_result};
    const struct probe_round round = {
        .dev = "a", .target.family = 4, .n_frames = 3, .interval_ms = 70, .can_wait = true};

    open_bed((struct arp_policy){.rate = 5, .n_cluster_vips = 8});
    struct conflict_probes *probes = conflict_probes_new(bed.queue, &OPS, nullptr);
    for (int i = 0; i < 20; i++) {
        send_urgent_frames("a", 20);
        if (i == 0 || i == 5) { /* A round that replaces a waiting one keeps its place. */
            assert_int_equal(conflict_probes_start(probes, 0, &round), 0);
        }
        run_for(100);
    }
    assert_int_equal(bed.turn_ms[0], START_MS + 1500 + 3ull * round.interval_ms);
    conflict_probes_free(probes);
    arp_queue_free(bed.queue);
}

static void test_the_physical_port_of_an_interface(void **state)
{
    static const struct
    {
        struct mirror_link link;
        int port;
    } CASES[] = {
        {{.ifindex = 2, .name = "eth0"}, 2},
        {{.ifindex = 3, .name = "eth0.10", .parent = 2}, 2},
        {{.ifindex = 4, .name = "vipd.51.0", .parent = 3}, 2},
        {{.ifindex = 5, .name = "veth0", .parent = 6}, 5},
        {{.ifindex = 6, .name = "veth1", .parent = 5}, 6},
        {{.ifindex = 7, .name = "macvlan0", .parent = 5}, 5},
    };
    static struct mirror mirror;

    FOR_ALL(each, CASES) {
        assert_true(mirror_put_link(&mirror, &each->link) >= 0);
    }
    FOR_ALL(each, CASES) {
        assert_int_equal(mirror_find_physical_port(&mirror, each->link.name), each->port);
    }
    assert_int_equal(mirror_find_physical_port(&mirror, "unknown"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_how_many_frames_go_at_once),
        cmocka_unit_test(test_links_share_their_port_and_no_other),
        cmocka_unit_test(test_tickets_go_by_priority_and_then_by_arrival),
        cmocka_unit_test(test_follow_ups_of_many_vips_pass_a_limit_of_15_frames),
        cmocka_unit_test(test_a_probes_wait_is_bounded_and_no_part_of_its_silence),
        cmocka_unit_test(test_the_physical_port_of_an_interface),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
