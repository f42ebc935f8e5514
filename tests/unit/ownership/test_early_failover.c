/* Tests when a node takes a stateless VIP before its owner's lease has ended (holder/stateless/). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/holder/stateless/stateless_decision.h"
#include "table/timing.h"

#define VIP 0
#define OTHER_VIP 1
#define OWNER 1
#define THIRD 2
#define WARM_UP_MS 600
#define EARLY_MS 60
#define OBSERVATION_MS 350 /* The owner's lease lasts longer. */
#define NEVER_TAKEN (-1)

enum answer_kind
{
    NOBODY_ANSWERS,
    KERNEL_ANSWERS,
    DAEMON_ANSWERS,
    ARP_CACHE_ANSWERS,
    SYN_IS_RESET,
};

struct story
{
    const char *name;
    void (*prepare)(struct bed *bed);
    enum answer_kind answer;
    bool is_taken_early;
};

static void add_stateless_vip(struct bed *bed, int number)
{
    int slot = bed_vip(bed, number);

    bed->table->vips[slot].settings.stateless = true;
    bed_move(bed, slot, OWNER);
}

static struct bed *open_cluster(int n_nodes)
{
    struct timing_range range = timing_range_default();
    struct bed *bed =
        bed_open_with(n_nodes, timing_get_step(timing_find_step_for_interval(range.fastest_ms)));
    struct report report = bed_report(0, true);

    bed->has_exact_fence = true;
    bed->table->settings.range = range;
    bed->table->settings.min_lease = MIN_LEASE_PATIENT;
    bed->table->settings.drain_timeout_ms = 30000;
    add_stateless_vip(bed, VIP);
    add_stateless_vip(bed, OTHER_VIP);
    bed_caught_up(bed);
    bed_step(bed, (struct event){.type = EV_LINKS, .report = &report});
    return bed;
}

static void announce_change(struct bed *bed)
{
    table_skip(bed->table, bed->table->applied + 1);
    bed->table->changed = bed->table->applied;
    bed_applied(bed);
}

/* Returns a heartbeat of a node that holds the VIPs that it owns, with one page of its report. */
static struct heartbeat make_heartbeat(struct bed *bed, int node)
{
    struct heartbeat beat = bed_beat(bed, node);
    struct slot_set *held = &beat.stateless.held;

    beat.stateless.is_complete = true;
    beat.stateless.is_drained = bed->table->nodes[node].draining;
    beat.stateless.page = (uint8_t)(beat.seq % ((unsigned)(bed->table->vips_end - 1) / SLOT_SET_SLOTS + 1));
    held->n_bytes = SLOT_SET_BYTES;
    FOR_VIPS(slot, vip, bed->table) {
        if (vip->owner == node && (unsigned)slot / SLOT_SET_SLOTS == beat.stateless.page) {
            held->bytes[(unsigned)slot % SLOT_SET_SLOTS / 8] |= (uint8_t)(1u << slot % 8);
        }
    }
    return beat;
}

static void hear_node(struct bed *bed, int node)
{
    const struct heartbeat beat = make_heartbeat(bed, node);

    bed_hear(bed, &beat);
}

static void receive_heartbeats(struct bed *bed)
{
    announce_change(bed);
    for (uint32_t ms = 0; ms < WARM_UP_MS; ms += bed->table->timing.interval_ms) {
        bed->now += bed->table->timing.interval_ms * MS;
        hear_node(bed, OWNER);
        bed_acked(bed, OWNER);
        if (bed->table->nodes[THIRD].used) {
            hear_node(bed, THIRD);
        }
    }
}

static void answer_as_owner(struct bed *bed, enum answer_kind kind)
{
    const struct addr *vip = &bed->table->vips[VIP].address.addr;
    const struct beacon beacon = {.report.held = {.n_bytes = 1, .bytes = {1u << VIP | 1u << OTHER_VIP}}};
    const uint8_t *mac = bed->table->nodes[OWNER].links[0].mac;
    bool is_reset = kind == SYN_IS_RESET && link_decision_trusts_syn(bed->core, VIP, bed->now);
    struct event event;

    if ((kind == KERNEL_ANSWERS || is_reset) && bed_count(bed, ACT_ECHO) > 0) {
        event = (struct event){.type = EV_ECHO, .echo = *vip};
    } else if (kind == DAEMON_ANSWERS && bed_count(bed, ACT_BEACON) > 0) {
        event = (struct event){.type = EV_BEACON, .beacon = {.target = *vip, .content = &beacon}};
        memcpy(event.beacon.mac, mac, MAC_SIZE);
    } else if (kind == ARP_CACHE_ANSWERS && bed_count(bed, ACT_BEACON) > 0) {
        event = (struct event){.type = EV_FOREIGN, .foreign = {.addr = *vip, .is_reply = true}};
        memcpy(event.foreign.mac, mac, MAC_SIZE);
    } else {
        return;
    }
    bed_step(bed, event);
}

/* Returns the milliseconds after the last heartbeat at which this node takes the VIP, or NEVER_TAKEN. */
static int observe_silence(struct bed *bed, enum answer_kind answer, int duration_ms, unsigned *ret_n_beacons)
{
    *ret_n_beacons = 0;
    for (int ms = 1; ms <= duration_ms; ms++) {
        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        *ret_n_beacons += bed_count(bed, ACT_BEACON);
        answer_as_owner(bed, answer);
        if (core_holds_by_link(bed->core, VIP)) {
            return ms;
        }
    }
    return NEVER_TAKEN;
}

static void change_nothing(struct bed *bed)
{
}

static void tolerate_pauses(struct bed *bed)
{
    bed->table->settings.min_lease = MIN_LEASE_TIMING;
}

static void keep_no_connections(struct bed *bed)
{
    bed->table->settings.drain_timeout_ms = 0;
}

static void lose_ebpf(struct bed *bed)
{
    bed->has_exact_fence = false;
}

static void make_vip_exclusive(struct bed *bed)
{
    bed->table->vips[VIP].settings.stateless = false;
}

static void make_other_vip_exclusive(struct bed *bed)
{
    bed->table->vips[OTHER_VIP].settings.stateless = false;
}

static void drain_this_node(struct bed *bed)
{
    bed_drain(bed, 0, true);
}

static void add_a_second_page(struct bed *bed)
{
    for (int number = OTHER_VIP + 1; number <= (int)SLOT_SET_SLOTS; number++) {
        add_stateless_vip(bed, number);
    }
}

static void test_when_a_vip_is_taken_early(void **state)
{
    static const struct story STORIES[] = {
        {"The owner has lost power.", change_nothing, NOBODY_ANSWERS, true},
        {"The owner also has an exclusive VIP.", make_other_vip_exclusive, NOBODY_ANSWERS, true},
        {"Only the owner's daemon stalls.", change_nothing, KERNEL_ANSWERS, false},
        {"Heartbeats and pings are blocked.", change_nothing, DAEMON_ANSWERS, false},
        {"A switch answers for the dead owner.", change_nothing, ARP_CACHE_ANSWERS, true},
        {"The cluster has chosen to tolerate pauses.", tolerate_pauses, NOBODY_ANSWERS, false},
        {"A move would break the connections.", keep_no_connections, NOBODY_ANSWERS, false},
        {"This node could not forward kept connections.", lose_ebpf, NOBODY_ANSWERS, false},
        {"The VIP is exclusive.", make_vip_exclusive, NOBODY_ANSWERS, false},
        {"This node is drained, which is better than no holder.", drain_this_node, NOBODY_ANSWERS, true},
        {"The owner's report has two pages.", add_a_second_page, NOBODY_ANSWERS, true},
    };

    FOR_ALL(story, STORIES) {
        struct bed *bed = open_cluster(2);
        unsigned n_beacons;

        story->prepare(bed);
        receive_heartbeats(bed);
        int taken_ms = observe_silence(bed, story->answer, OBSERVATION_MS, &n_beacons);
        bed_close(bed);
        if (story->is_taken_early ? taken_ms == NEVER_TAKEN || taken_ms > EARLY_MS
                                  : taken_ms != NEVER_TAKEN) {
            fail_msg("%s The VIP was taken after %d ms.", story->name, taken_ms);
        }
    }
}

static void test_a_reset_holds_a_failover_back_until_the_holder_stops_serving_by_itself(void **state)
{
    static const struct
    {
        uint32_t lease_ms;
        uint64_t link_holdings;
        int end_ms;
    } CASES[] = {{.lease_ms = 450, .end_ms = 450},
                 {.lease_ms = 2000, .end_ms = 2000},
                 {.link_holdings = 1u << VIP, .end_ms = 1000}};

    FOR_ALL(row, CASES) {
        struct bed *bed = open_cluster(2);
        unsigned n_beacons;

        receive_heartbeats(bed);
        struct heartbeat beat = make_heartbeat(bed, OWNER);
        beat.lease_ms = row->lease_ms;
        beat.link_holdings = row->link_holdings;
        bed_hear(bed, &beat);
        int taken_ms = observe_silence(bed, SYN_IS_RESET, row->end_ms + OBSERVATION_MS, &n_beacons);
        bed_close(bed);
        assert_in_range(taken_ms, row->end_ms, row->end_ms + EARLY_MS);
    }
}

static void test_one_bid_stands_for_all_vips_of_a_link(void **state)
{
    struct bed *bed = open_cluster(2);
    unsigned n_beacons;

    receive_heartbeats(bed);
    assert_int_not_equal(observe_silence(bed, NOBODY_ANSWERS, OBSERVATION_MS, &n_beacons), NEVER_TAKEN);
    assert_true(core_holds_by_link(bed->core, OTHER_VIP));
    assert_int_equal(n_beacons, 1);
    bed_close(bed);
}

/* Returns whether this node takes the VIP early while it goes on hearing the third node. */
static bool is_taken_beside_third_node(struct bed *bed)
{
    receive_heartbeats(bed);
    for (int ms = 1; ms <= EARLY_MS; ms++) {
        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        if (ms % (int)bed->table->timing.interval_ms == 0) {
            hear_node(bed, THIRD);
        }
    }
    return core_holds_by_link(bed->core, VIP);
}

static void prefer_node(struct bed *bed, int node)
{
    bed->table->vips[VIP].settings.prefers[0] = (struct prefer){.node = (int8_t)node, .weight = 100};
    bed->table->vips[VIP].settings.n_prefers = 1;
}

static void prefer_this_node(struct bed *bed)
{
    prefer_node(bed, 0);
}

static void prefer_third_node(struct bed *bed)
{
    prefer_node(bed, THIRD);
}

static void prefer_drained_third_node(struct bed *bed)
{
    prefer_node(bed, THIRD);
    bed_drain(bed, THIRD, true);
}

static void prefer_node_with_apart_vip(struct bed *bed, int node)
{
    prefer_node(bed, node);
    bed_move(bed, OTHER_VIP, node);
    bed->table->vips[OTHER_VIP].settings.apart[0] = VIP;
    bed->table->vips[OTHER_VIP].settings.n_apart = 1;
}

static void crowd_this_node(struct bed *bed)
{
    prefer_node_with_apart_vip(bed, 0);
}

static void crowd_third_node(struct bed *bed)
{
    prefer_node_with_apart_vip(bed, THIRD);
}

static void test_of_several_nodes_only_the_successor_takes_a_vip(void **state)
{
    static const struct story STORIES[] = {
        {"This node is preferred.", prefer_this_node, NOBODY_ANSWERS, true},
        {"The third node is preferred.", prefer_third_node, NOBODY_ANSWERS, false},
        {"The preferred node is drained.", prefer_drained_third_node, NOBODY_ANSWERS, true},
        {"This node has a VIP that must be apart.", crowd_this_node, NOBODY_ANSWERS, false},
        {"The third node has a VIP that must be apart.", crowd_third_node, NOBODY_ANSWERS, true},
    };

    FOR_ALL(story, STORIES) {
        struct bed *bed = open_cluster(3);

        story->prepare(bed);
        bool is_taken = is_taken_beside_third_node(bed);
        bed_close(bed);
        if (is_taken != story->is_taken_early) {
            fail_msg("%s", story->name);
        }
    }
}

/* Returns the heartbeat timeout that this node requests as the owner of both VIPs. */
static uint32_t request_timeout_ms(bool has_successor)
{
    struct bed *bed = open_cluster(2);

    bed_move(bed, VIP, 0);
    bed_move(bed, OTHER_VIP, 0);
    bed->table->vips[VIP].settings.nodes = has_successor ? 0 : 1;
    receive_heartbeats(bed);
    uint32_t timeout_ms = bed->core->beat.told.timeout_ms;
    bed_close(bed);
    return timeout_ms;
}

static void test_an_owner_with_a_successor_requests_a_lease_that_bridges_a_stall(void **state)
{
    assert_int_equal(request_timeout_ms(true), TIMING_SLOW_TIMEOUT_MS);
    assert_true(request_timeout_ms(false) < TIMING_PATIENT_TIMEOUT_MS);
}

static void test_an_unheard_owner_is_asked_once_a_second_and_reported_until_it_falls_silent(void **state)
{
    static const enum answer_kind ANSWERS[] = {KERNEL_ANSWERS, DAEMON_ANSWERS};

    FOR_ALL(answer, ANSWERS) {
        struct bed *bed = open_cluster(2);
        unsigned n_beacons;

        receive_heartbeats(bed);
        assert_int_equal(observe_silence(bed, *answer, 10000, &n_beacons), NEVER_TAKEN);
        assert_in_range(n_beacons, 7, 12);
        assert_int_equal(bed->core->beat.told.stateless.answering_owners, 1 << OWNER);
        assert_int_not_equal(observe_silence(bed, NOBODY_ANSWERS, 2000, &n_beacons), NEVER_TAKEN);
        assert_int_equal(bed->core->link_requests.answering, 0);
        bed_close(bed);
    }
}

/* The answer may be waiting in the socket. */
static void test_a_request_during_which_this_node_stalls_is_no_evidence(void **state)
{
    struct bed *bed = open_cluster(2);

    receive_heartbeats(bed);
    for (int ms = 0; bed_count(bed, ACT_ECHO) == 0; ms++) {
        assert_true(ms < OBSERVATION_MS);
        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
    }
    bed->now += 19 * MS;
    bed_step(bed, (struct event){.type = EV_TIMER});
    assert_false(core_holds_by_link(bed->core, VIP));
    bed_close(bed);
}

static void test_an_owner_keeps_its_address_when_its_lease_ends_with_any_timing(void **state)
{
    for (int step = 0; step < TIMING_STEPS_N; step++) {
        struct bed *bed = bed_open_with(2, timing_get_step(step));
        struct report report = bed_report(0, true);

        bed->has_exact_fence = true;
        add_stateless_vip(bed, VIP);
        bed_move(bed, VIP, 0);
        bed_caught_up(bed);
        bed_step(bed, (struct event){.type = EV_LINKS, .report = &report});
        receive_heartbeats(bed);
        bed_kernel(bed, VIP, true);
        receive_heartbeats(bed);
        assert_false(core_holds_by_link(bed->core, VIP));
        while (core_is_leased(bed->core, bed->now + MS)) {
            bed->now += MS;
            bed_step(bed, (struct event){.type = EV_TIMER});
        }
        assert_true(core_holds_by_link(bed->core, VIP));
        bed_close(bed);
    }
}

/* ---------------------------------------------------------------- The watch and the slow lease */

#define SETTLE_MS 3000
#define COUNTED_MS 600

/* What the two other nodes say. */
struct peers
{
    bool is_watching;
    uint64_t unfit_nodes;
};

static void hear_slow_node(struct bed *bed, int node, bool is_unfit, uint64_t lost_owners)
{
    struct heartbeat beat = make_heartbeat(bed, node);

    beat.timeout_ms = beat.lease_ms = TIMING_SLOW_TIMEOUT_MS;
    beat.stateless.is_relaxed = beat.stateless.is_slow = true;
    beat.stateless.unfit = (struct slot_set){.n_bytes = 1, .bytes = {is_unfit ? UINT8_MAX : 0}};
    beat.stateless.lost_owners = lost_owners;
    bed_hear(bed, &beat);
}

/* Runs this node beside two sound ones, and returns the number of its heartbeats. */
static uint64_t run_beside_two_nodes(struct bed *bed, int duration_ms, struct peers peers)
{
    uint64_t first_seq = bed->core->beat.seq;

    for (int ms = 0; ms < duration_ms; ms++) {
        uint64_t seq = bed->core->beat.seq;

        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        for (int node = OWNER; node <= THIRD && bed->core->beat.seq != seq; node++) {
            struct answer answer = bed_answer_of(bed, node);

            answer.lease_us = bed->core->beat.told.timeout_ms * 1000;
            answer.is_watching = peers.is_watching && node == THIRD;
            bed_answer(bed, &answer);
            hear_slow_node(bed, node, in_set(peers.unfit_nodes, node), 0);
        }
    }
    return bed->core->beat.seq - first_seq;
}

static struct bed *settle_cluster(void (*prepare)(struct bed *bed), struct peers peers)
{
    struct bed *bed = open_cluster(3);

    prepare(bed);
    announce_change(bed);
    (void)run_beside_two_nodes(bed, SETTLE_MS, peers);
    return bed;
}

static void own_vip(struct bed *bed)
{
    bed_move(bed, VIP, 0);
}

static void limit_ceiling(struct bed *bed)
{
    bed->table->settings.range.slowest_ms = 100;
}

static void keep_previous_format(struct bed *bed)
{
    bed->table->format = WATCH_FORMAT - 1;
}

static void test_heartbeats_are_as_rare_as_the_vips_allow(void **state)
{
    static const struct
    {
        const char *name;
        void (*prepare)(struct bed *bed);
        bool is_watched;
        uint64_t interval_ms;
    } CASES[] = {
        {"This node owns no VIP.", change_nothing, false, 200},
        {"This node is a watched owner.", own_vip, true, 200},
        {"This node is an owner that no echo reaches.", own_vip, false, 20},
        {"The cluster has an exclusive VIP.", make_other_vip_exclusive, false, 60},
        {"A stateless VIP waits for the lease.", keep_no_connections, false, 20},
        {"timing.slowest allows no slow lease.", limit_ceiling, false, 60},
        {"Some node has the previous version.", keep_previous_format, false, 60},
    };

    FOR_ALL(row, CASES) {
        const struct peers peers = {.is_watching = row->is_watched};
        struct bed *bed = settle_cluster(row->prepare, peers);
        uint64_t n_heartbeats = run_beside_two_nodes(bed, COUNTED_MS, peers);

        bed_close(bed);
        if (n_heartbeats != COUNTED_MS / row->interval_ms) {
            fail_msg("%s It has sent %ju heartbeats.", row->name, (uintmax_t)n_heartbeats);
        }
    }
}

static void prefer_third_node_for_all(struct bed *bed)
{
    prefer_third_node(bed);
    bed->table->vips[OTHER_VIP].settings.enabled = false;
}

static void test_one_first_successor_watches_an_owner(void **state)
{
    static const struct
    {
        const char *name;
        void (*prepare)(struct bed *bed);
        uint64_t unfit_nodes;
        bool watches;
    } CASES[] = {
        {"This node is the first of two successors.", prefer_this_node, 0, true},
        {"The third node is the only first successor.", prefer_third_node_for_all, 0, false},
        {"That node cannot serve.", prefer_third_node_for_all, 1u << THIRD, true},
        {"This node has no eBPF fence.", lose_ebpf, 0, false},
        {"Some node has the previous version.", keep_previous_format, 0, false},
    };

    FOR_ALL(row, CASES) {
        struct bed *bed = settle_cluster(row->prepare, (struct peers){.unfit_nodes = row->unfit_nodes});
        uint64_t owners = bed->core->watch.owners;

        bed_close(bed);
        if (owners != (row->watches ? 1u << OWNER : 0)) {
            fail_msg("%s", row->name);
        }
    }
}

static void report_replying(struct bed *bed, uint64_t replying)
{
    bed_step(bed, (struct event){.type = EV_WATCH, .replying = replying});
}

static void lose_owner(struct bed *bed)
{
    report_replying(bed, 1u << OWNER);
    report_replying(bed, 0);
    (void)observe_silence(bed, NOBODY_ANSWERS, 2, &(unsigned){0});
    assert_int_equal(bed->core->beat.told.stateless.lost_owners, 1u << OWNER);
}

static void hear_of_lost_owner(struct bed *bed)
{
    hear_slow_node(bed, THIRD, false, 1u << OWNER);
}

static void hear_of_lost_owner_too_late(struct bed *bed)
{
    hear_of_lost_owner(bed);
    hear_slow_node(bed, OWNER, false, 0);
    hear_of_lost_owner(bed);
}

static void keep_getting_replies(struct bed *bed)
{
    report_replying(bed, 1u << OWNER);
}

static void test_a_failover_from_a_slow_owner_follows_the_watch(void **state)
{
    static const struct
    {
        const char *name;
        void (*happen)(struct bed *bed);
        int first_ms;
    } CASES[] = {
        {"This node's watch falls silent.", lose_owner, 0},
        {"Another node's watch falls silent.", hear_of_lost_owner, 0},
        {"A heartbeat has overtaken that report.", hear_of_lost_owner_too_late, 2 * TIMING_SLOW_INTERVAL_MS},
        {"No echo has ever passed.", change_nothing, 2 * TIMING_SLOW_INTERVAL_MS},
        {"The owner's fence goes on replying.", keep_getting_replies, TIMING_SLOW_TIMEOUT_MS},
    };

    FOR_ALL(row, CASES) {
        struct bed *bed = settle_cluster(prefer_this_node, (struct peers){0});
        unsigned n_beacons;

        hear_slow_node(bed, OWNER, false, 0);
        row->happen(bed);
        int taken_ms = observe_silence(bed, NOBODY_ANSWERS, 2000, &n_beacons);
        bed_close(bed);
        if (taken_ms < row->first_ms || taken_ms > row->first_ms + (row->first_ms == 0 ? 15 : EARLY_MS)) {
            fail_msg("%s The VIP was taken after %d ms.", row->name, taken_ms);
        }
    }
}

static void test_the_silence_of_a_lost_owner_begins_with_its_last_echo(void **state)
{
    struct bed *bed = settle_cluster(prefer_this_node, (struct peers){0});

    hear_slow_node(bed, OWNER, false, 0);
    bed->now += 190 * MS;
    hear_of_lost_owner(bed);
    assert_int_equal(core_get_silence_ms(bed->core, OWNER, bed->now), 42);
    bed_close(bed);
}

static void test_an_owner_suspects_a_second_holder_after_one_missed_slow_heartbeat(void **state)
{
    struct bed *bed = settle_cluster(own_vip, (struct peers){.is_watching = true});
    time_ns suspected_at = core_get_second_holder_time(bed->core);

    hear_slow_node(bed, OWNER, false, 0);
    bed->now += (TIMING_SLOW_INTERVAL_MS + 20) * MS;
    bed_step(bed, (struct event){.type = EV_TIMER});
    assert_int_equal(core_get_second_holder_time(bed->core), suspected_at);
    bed->now += 40 * MS;
    bed_step(bed, (struct event){.type = EV_TIMER});
    assert_int_equal(core_get_second_holder_time(bed->core), bed->now);
    bed_close(bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_when_a_vip_is_taken_early),
        cmocka_unit_test(test_a_reset_holds_a_failover_back_until_the_holder_stops_serving_by_itself),
        cmocka_unit_test(test_one_bid_stands_for_all_vips_of_a_link),
        cmocka_unit_test(test_of_several_nodes_only_the_successor_takes_a_vip),
        cmocka_unit_test(test_an_owner_with_a_successor_requests_a_lease_that_bridges_a_stall),
        cmocka_unit_test(test_an_unheard_owner_is_asked_once_a_second_and_reported_until_it_falls_silent),
        cmocka_unit_test(test_a_request_during_which_this_node_stalls_is_no_evidence),
        cmocka_unit_test(test_an_owner_keeps_its_address_when_its_lease_ends_with_any_timing),
        cmocka_unit_test(test_heartbeats_are_as_rare_as_the_vips_allow),
        cmocka_unit_test(test_one_first_successor_watches_an_owner),
        cmocka_unit_test(test_a_failover_from_a_slow_owner_follows_the_watch),
        cmocka_unit_test(test_the_silence_of_a_lost_owner_begins_with_its_last_echo),
        cmocka_unit_test(test_an_owner_suspects_a_second_holder_after_one_missed_slow_heartbeat),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
