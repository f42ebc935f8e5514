/* Tests when a node takes a stateless VIP before its owner's lease has ended (early_failover.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "table/timing.h"

#define VIP 0
#define OTHER_VIP 1
#define OWNER 1
#define THIRD 2
#define WARM_UP_MS 600
#define EARLY_MS 60
#define OBSERVATION_MS 350 /* The owner's lease lasts longer. */
#define NEVER_TAKEN (-1)

struct story
{
    const char *name;
    void (*prepare)(struct bed *bed);
    bool does_kernel_answer;
    bool is_taken_early;
};

static void add_stateless_vip(struct bed *bed, int number)
{
    int slot = bed_vip(bed, number);

    bed->table->vips[slot].settings.stateless = true;
    bed_move(bed, slot, OWNER);
}

static void find_vip_on_link(struct bed *bed)
{
    bed->core->reach.known[VIP] = (struct reach_known){.moved = bed->table->vips[VIP].moved, .answered = 1};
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
    find_vip_on_link(bed);
    return bed;
}

static void announce_change(struct bed *bed)
{
    table_skip(bed->table, bed->table->applied + 1);
    bed->table->changed = bed->table->applied;
    bed_applied(bed);
}

static void receive_heartbeats(struct bed *bed)
{
    announce_change(bed);
    for (uint32_t ms = 0; ms < WARM_UP_MS; ms += bed->table->timing.interval_ms) {
        bed->now += bed->table->timing.interval_ms * MS;
        bed_heard(bed, OWNER);
        bed_acked(bed, OWNER);
        if (bed->table->nodes[THIRD].used) {
            bed_heard(bed, THIRD);
        }
    }
}

static void answer_probe_as(struct bed *bed, const uint8_t mac[MAC_SIZE])
{
    struct event event = {.type = EV_FOREIGN, .foreign.addr = bed->table->vips[VIP].address.addr};

    memcpy(event.foreign.mac, mac, MAC_SIZE);
    bed_step(bed, event);
}

/* Returns the milliseconds after the last heartbeat at which this node takes the VIP, or NEVER_TAKEN. */
static int observe_silence(struct bed *bed, bool does_kernel_answer, unsigned *ret_n_probes)
{
    *ret_n_probes = 0;
    for (int ms = 1; ms <= OBSERVATION_MS; ms++) {
        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        unsigned n_probes = bed_count(bed, ACT_PROBE);
        *ret_n_probes += n_probes;
        if (n_probes > 0 && does_kernel_answer) {
            answer_probe_as(bed, bed->table->nodes[OWNER].links[0].mac);
        }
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

static void keep_arp_apart(struct bed *bed)
{
    bed->core->reach.known[VIP].answered = 0;
}

static void drain_this_node(struct bed *bed)
{
    bed_drain(bed, 0, true);
}

static void group_with_vip_of_this_node(struct bed *bed)
{
    bed->table->vips[VIP].group = bed->table->vips[OTHER_VIP].group = 0;
    bed->table->vips[OTHER_VIP].owner = 0;
}

static void test_when_a_vip_is_taken_early(void **state)
{
    static const struct story STORIES[] = {
        {"The owner has lost power.", change_nothing, false, true},
        {"The owner also has an exclusive VIP.", make_other_vip_exclusive, false, true},
        {"Only the owner's daemon stalls.", change_nothing, true, false},
        {"The cluster has chosen to tolerate pauses.", tolerate_pauses, false, false},
        {"A move would break the connections.", keep_no_connections, false, false},
        {"This node could not forward kept connections.", lose_ebpf, false, false},
        {"The VIP is exclusive.", make_vip_exclusive, false, false},
        {"This node has never found the VIP on the link.", keep_arp_apart, false, false},
        {"This node is drained, which is better than no holder.", drain_this_node, false, true},
        {"The rest of the group cannot move early.", group_with_vip_of_this_node, false, false},
    };

    FOR_ALL(story, STORIES) {
        struct bed *bed = open_cluster(2);
        unsigned n_probes;

        story->prepare(bed);
        receive_heartbeats(bed);
        int taken_ms = observe_silence(bed, story->does_kernel_answer, &n_probes);
        bed_close(bed);
        if (story->is_taken_early ? taken_ms == NEVER_TAKEN || taken_ms > EARLY_MS
                                  : taken_ms != NEVER_TAKEN) {
            fail_msg("%s The VIP was taken after %d ms.", story->name, taken_ms);
        }
    }
}

static void test_one_round_of_probes_stands_for_all_vips_of_a_link(void **state)
{
    struct bed *bed = open_cluster(2);
    unsigned n_probes;

    receive_heartbeats(bed);
    assert_int_not_equal(observe_silence(bed, false, &n_probes), NEVER_TAKEN);
    assert_true(core_holds_by_link(bed->core, OTHER_VIP));
    assert_int_equal(n_probes, PROBES_N);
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
            bed_heard(bed, THIRD);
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

static void keep_vips_apart(struct bed *bed)
{
    prefer_node(bed, 0);
    bed->table->vips[OTHER_VIP].settings.apart[0] = VIP;
    bed->table->vips[OTHER_VIP].settings.n_apart = 1;
}

static void test_of_several_nodes_only_the_successor_takes_a_vip(void **state)
{
    static const struct story STORIES[] = {
        {"This node is preferred.", prefer_this_node, false, true},
        {"The third node is preferred.", prefer_third_node, false, false},
        {"The preferred node is drained.", prefer_drained_third_node, false, true},
        {"Only the planner can keep the VIPs apart.", keep_vips_apart, false, false},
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

static void test_a_node_that_loses_all_others_at_once_takes_nothing_early(void **state)
{
    struct bed *bed = open_cluster(3);
    unsigned n_probes;

    prefer_this_node(bed);
    receive_heartbeats(bed);
    assert_int_equal(observe_silence(bed, false, &n_probes), NEVER_TAKEN);
    bed_close(bed);
}

/* Returns the heartbeat timeout that this node requests as the owner of both VIPs. */
static uint32_t request_timeout_ms(uint64_t covered_owners)
{
    struct bed *bed = open_cluster(2);

    bed_move(bed, VIP, 0);
    bed_move(bed, OTHER_VIP, 0);
    for (uint32_t ms = 0; ms < WARM_UP_MS; ms += bed->table->timing.interval_ms) {
        struct heartbeat beat = bed_beat(bed, OWNER);

        beat.stateless = (struct stateless_report){.is_complete = true, .covered_owners = covered_owners};
        bed->now += bed->table->timing.interval_ms * MS;
        bed_hear(bed, &beat);
        bed_acked(bed, OWNER);
    }
    uint32_t timeout_ms = bed->core->beat.told.timeout_ms;
    bed_close(bed);
    return timeout_ms;
}

static void test_an_owner_with_a_ready_successor_requests_a_lease_that_bridges_a_stall(void **state)
{
    assert_int_equal(request_timeout_ms(1), TIMING_PATIENT_TIMEOUT_MS);
    assert_true(request_timeout_ms(0) < TIMING_PATIENT_TIMEOUT_MS);
}

/* An owner that counts on this node keeps its VIPs beyond its lease, while the leader would move them. */
static void test_a_node_is_not_ready_for_an_owner_that_it_has_yet_to_find(void **state)
{
    struct bed *bed = open_cluster(2);

    bed->core->reach.known[VIP] = (struct reach_known){0};
    receive_heartbeats(bed);
    struct heartbeat beat = bed_beat(bed, OWNER);
    beat.held = 0;
    bed_hear(bed, &beat);
    announce_change(bed);
    assert_int_equal(bed->core->early.covered_owners, 0);
    find_vip_on_link(bed);
    announce_change(bed);
    assert_int_equal(bed->core->early.covered_owners, 1 << OWNER);
    bed_close(bed);
}

static void test_an_owner_without_a_tcp_connection_keeps_its_lease(void **state)
{
    struct bed *bed = open_cluster(2);
    unsigned n_probes;

    receive_heartbeats(bed);
    struct heartbeat beat = bed_beat(bed, OWNER);
    beat.unreachable = 1;
    bed_hear(bed, &beat);
    assert_int_equal(observe_silence(bed, false, &n_probes), NEVER_TAKEN);
    bed_close(bed);
}

static void run_until_probe(struct bed *bed)
{
    for (int ms = 0; !core_asks_link(bed->core, VIP); ms++) {
        assert_true(ms < OBSERVATION_MS);
        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
    }
}

/* Otherwise the two nodes take the VIPs from each other for as long as their announcements fill the switch.
 */
static void test_an_owner_that_has_refuted_its_failure_is_not_replaced_again_at_once(void **state)
{
    struct bed *bed = open_cluster(2);
    unsigned n_probes;

    receive_heartbeats(bed);
    assert_int_not_equal(observe_silence(bed, false, &n_probes), NEVER_TAKEN);
    answer_probe_as(bed, bed->table->nodes[OWNER].links[0].mac);
    for (int ms = 0; ms < 200; ms++) {
        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        assert_false(core_holds_by_link(bed->core, VIP));
    }
    bed_close(bed);
}

static void test_an_owner_that_has_outlasted_its_lease_may_miss_a_round(void **state)
{
    struct bed *bed = open_cluster(2);
    const time_ns end = bed->now + (WARM_UP_MS + 3000) * MS;
    unsigned n_probes = 0;

    receive_heartbeats(bed);
    while (bed->now < end) {
        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        if (bed_count(bed, ACT_PROBE) > 0) {
            answer_probe_as(bed, bed->table->nodes[OWNER].links[0].mac);
        }
    }
    while (in_set(bed->core->early.answering_owners, OWNER)) {
        assert_true(bed->now < end + 1000 * MS);
        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
        n_probes += bed_count(bed, ACT_PROBE);
    }
    assert_true(n_probes >= 3 * PROBES_N);
    bed_close(bed);
}

/* The leader would otherwise leave the VIP with a dead owner for which a router answers. */
static void test_only_the_answer_of_the_owner_itself_is_reported(void **state)
{
    static const uint8_t STRANGER[MAC_SIZE] = {2, 0, 0, 0, 0, 99};
    struct bed *bed = open_cluster(2);

    receive_heartbeats(bed);
    run_until_probe(bed);
    answer_probe_as(bed, bed->table->nodes[OWNER].links[0].mac);
    assert_true(in_set(bed->core->early.answering_owners, OWNER));
    run_until_probe(bed);
    answer_probe_as(bed, STRANGER);
    assert_false(in_set(bed->core->early.answering_owners, OWNER));
    bed_close(bed);
}

/* The answer may be waiting in the socket. */
static void test_a_probe_during_which_this_node_stalls_is_no_evidence(void **state)
{
    struct bed *bed = open_cluster(2);

    receive_heartbeats(bed);
    run_until_probe(bed);
    bed->now += 19 * MS;
    bed_step(bed, (struct event){.type = EV_TIMER});
    assert_false(core_holds_by_link(bed->core, VIP));
    bed_close(bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_when_a_vip_is_taken_early),
        cmocka_unit_test(test_one_round_of_probes_stands_for_all_vips_of_a_link),
        cmocka_unit_test(test_of_several_nodes_only_the_successor_takes_a_vip),
        cmocka_unit_test(test_a_node_that_loses_all_others_at_once_takes_nothing_early),
        cmocka_unit_test(test_an_owner_with_a_ready_successor_requests_a_lease_that_bridges_a_stall),
        cmocka_unit_test(test_a_node_is_not_ready_for_an_owner_that_it_has_yet_to_find),
        cmocka_unit_test(test_an_owner_without_a_tcp_connection_keeps_its_lease),
        cmocka_unit_test(test_an_owner_that_has_refuted_its_failure_is_not_replaced_again_at_once),
        cmocka_unit_test(test_an_owner_that_has_outlasted_its_lease_may_miss_a_round),
        cmocka_unit_test(test_only_the_answer_of_the_owner_itself_is_reported),
        cmocka_unit_test(test_a_probe_during_which_this_node_stalls_is_no_evidence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
