/* Tests when a node of a pair takes a stateless VIP before its owner's lease has ended (silent_owner.c). */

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
#define WARM_UP_MS 200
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
    bed->table->format = FORMAT_LAST;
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
    }
}

static void answer_probe(struct bed *bed)
{
    struct event event = {.type = EV_FOREIGN, .foreign.addr = bed->table->vips[VIP].address.addr};

    memcpy(event.foreign.mac, bed->table->nodes[OWNER].links[0].mac, MAC_SIZE);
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
            answer_probe(bed);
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

static void test_one_probe_stands_for_all_vips_of_a_link(void **state)
{
    struct bed *bed = open_cluster(2);
    unsigned n_probes;

    receive_heartbeats(bed);
    assert_int_not_equal(observe_silence(bed, false, &n_probes), NEVER_TAKEN);
    assert_true(core_holds_by_link(bed->core, OTHER_VIP));
    assert_int_equal(n_probes, 1);
    bed_close(bed);
}

static void test_with_a_third_node_the_leader_chooses_the_successor(void **state)
{
    struct bed *bed = open_cluster(3);
    unsigned n_probes;

    receive_heartbeats(bed);
    assert_int_equal(observe_silence(bed, false, &n_probes), NEVER_TAKEN);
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

/* The answer may be waiting in the socket. */
static void test_a_probe_during_which_this_node_stalls_is_no_evidence(void **state)
{
    struct bed *bed = open_cluster(2);

    receive_heartbeats(bed);
    for (int ms = 0; !core_asks_link(bed->core, VIP); ms++) {
        assert_true(ms < EARLY_MS);
        bed->now += MS;
        bed_step(bed, (struct event){.type = EV_TIMER});
    }
    bed->now += 19 * MS;
    bed_step(bed, (struct event){.type = EV_TIMER});
    assert_false(core_holds_by_link(bed->core, VIP));
    bed_close(bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_when_a_vip_is_taken_early),
        cmocka_unit_test(test_one_probe_stands_for_all_vips_of_a_link),
        cmocka_unit_test(test_with_a_third_node_the_leader_chooses_the_successor),
        cmocka_unit_test(test_an_owner_without_a_tcp_connection_keeps_its_lease),
        cmocka_unit_test(test_a_probe_during_which_this_node_stalls_is_no_evidence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
