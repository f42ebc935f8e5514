/*
 * Tests how a node that acquires a VIP measures how long the VIP had no holder (api/vip/service_log.c).
 * The cluster has the nodes a, b and c, and the ownership state machine under test runs on node a.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api_cluster.h"
#include "table/format.h"
#include "table/history.h"

/* The leader cannot place a VIP that is restricted to this set of nodes. */
#define ONLY_A_MISSING_NODE (1ull << 5)

static struct cluster *cluster;

static int open_test_cluster(void **state)
{
    cluster = cluster_open();
    return 0;
}

static int close_test_cluster(void **state)
{
    cluster_close(cluster);
    return 0;
}

/* Adds a VIP on the given node, and then allows it to move to any node. */
static void add_movable_vip(const char *name, const char *address, int node)
{
    cluster_add_vip(cluster, name, address, node);
    cluster_pass(cluster, 100);
    cluster->table->vips[table_vip_by_name(cluster->table, name)].settings.nodes = 0;
}

static uint64_t count_outages(void)
{
    uint64_t n = 0;

    for (unsigned i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        n += cluster->log->unheld.counts[i];
    }
    return n;
}

static uint64_t get_total_outage_ms(void)
{
    return cluster->log->unheld.sum_us / 1000;
}

static void test_adding_a_vip_is_not_an_outage(void **state)
{
    add_movable_vip("web", "10.0.0.50/24", 0);
    assert_int_equal(count_outages(), 0);
}

static void test_planned_move_counts_as_short_outage(void **state)
{
    add_movable_vip("web", "10.0.0.50/24", 1);
    cluster_move_vip(cluster, "web", 0, REASON_MANUAL);
    cluster_pass(cluster, 200);
    assert_int_equal(count_outages(), 1);
    assert_in_range(get_total_outage_ms(), 0, 30);
    /* An outage is counted by the node that acquires the VIP, which is now node c. */
    cluster_move_vip(cluster, "web", 2, REASON_MANUAL);
    cluster_pass(cluster, 200);
    assert_int_equal(count_outages(), 1);
}

/*
 * Stops node b's heartbeats until the leader has fenced it, and then commits the log entry saying that its
 * lease has ended.
 */
static void simulate_crash_of_node_b(void)
{
    cluster->silent[1] = true;
    for (int i = 0; i < 30 && cluster->table->nodes[1].status == NODE_ADMITTED; i++) {
        cluster_pass(cluster, 100);
    }
    struct command clear = {.type = COMMAND_CLEAR,
                            .node = {.node = 1, .since = cluster->table->nodes[1].since}};
    /*
     * The leader cannot tell that b's lease has ended, because the simulated node c does not report its
     * lease promises. So the test commits that entry itself.
     */
    cluster_commit(cluster, &clear);
    cluster_pass(cluster, 300);
}

static void test_crash_outage_starts_at_last_heartbeat(void **state)
{
    add_movable_vip("web", "10.0.0.50/24", 1);
    /* Only nodes a and b may hold the VIP, so it will move to a. */
    cluster->table->vips[0].settings.nodes = 3;
    simulate_crash_of_node_b();
    assert_int_equal(count_outages(), 1);
    assert_in_range(get_total_outage_ms(), 400, 1500);
}

/* The history packs the moves of many VIPs into few entries, but every VIP must be counted. */
static void test_outage_is_counted_for_each_of_many_vips(void **state)
{
    enum
    {
        N_VIPS = 100
    };
    static struct vip_spec specs[N_VIPS];
    struct command command = {.type = COMMAND_VIP_ADD, .vip_add = {.n_vips = N_VIPS, .vips = specs}};
    struct api_metrics *metrics = calloc(1, sizeof *metrics);

    for (int i = 0; i < N_VIPS; i++) {
        char address[32];
        specs[i] = (struct vip_spec){
            .settings = {.enabled = true, .pinned = SLOT_NONE, .no_probe = true, .nodes = 2}};
        snprintf(specs[i].name, sizeof specs[i].name, "vip%d", i);
        snprintf(address, sizeof address, "10.0.0.%d/24", 100 + i);
        assert_int_equal(prefix_parse(address, &specs[i].address, NULL), 0);
    }
    cluster_commit(cluster, &command);
    cluster_step(cluster, (struct event){.type = EV_APPLIED});
    cluster_pass(cluster, 500);
    for (int i = 0; i < N_VIPS; i++) {
        assert_int_equal(cluster->table->vips[i].owner, 1);
        cluster->table->vips[i].settings.nodes = 3;
    }
    uint64_t before = history_get_next_event_number(cluster->table);
    simulate_crash_of_node_b();
    assert_int_equal(count_outages(), N_VIPS);
    assert_in_range(get_total_outage_ms(), 400 * N_VIPS, 1500 * N_VIPS);
    api_count_history_events(metrics, cluster->table, before, 0, true);
    assert_int_equal(metrics->moves[REASON_CRASH], N_VIPS);
    free(metrics);
}

static void test_expiry_of_own_lease_counts_as_outage(void **state)
{
    add_movable_vip("web", "10.0.0.50/24", 0);
    cluster->silent[1] = cluster->silent[2] = true;
    cluster_pass(cluster, 3000);
    assert_int_equal(count_outages(), 0); /* An outage is counted only when it has ended. */
    cluster->silent[1] = cluster->silent[2] = false;
    cluster_pass(cluster, 1000);
    assert_int_equal(count_outages(), 1);
    assert_in_range(get_total_outage_ms(), 2000, 3000);
}

static void test_disabled_vip_has_no_outage(void **state)
{
    add_movable_vip("web", "10.0.0.50/24", 0);
    cluster->table->vips[0].settings.enabled = false;
    cluster_move_vip(cluster, "web", SLOT_NONE, REASON_DISABLED);
    cluster_pass(cluster, 2000);
    cluster->table->vips[0].settings.enabled = true;
    cluster_move_vip(cluster, "web", 0, REASON_NEW);
    cluster_pass(cluster, 200);
    assert_int_equal(count_outages(), 0);
}

static void test_vip_without_eligible_node_has_outage(void **state)
{
    add_movable_vip("web", "10.0.0.50/24", 0);
    cluster->table->vips[0].settings.nodes = ONLY_A_MISSING_NODE;
    cluster_move_vip(cluster, "web", SLOT_NONE, REASON_HEALTH);
    cluster_pass(cluster, 2000);
    cluster->table->vips[0].settings.nodes = 0;
    cluster_move_vip(cluster, "web", 0, REASON_NEW);
    cluster_pass(cluster, 200);
    assert_int_equal(count_outages(), 1);
    assert_in_range(get_total_outage_ms(), 1900, 2200);
}

/* The command that records an outage has no effect on a deleted VIP. The leader must not keep proposing
 * it. */
static void test_outage_of_deleted_vip_is_not_proposed_forever(void **state)
{
    add_movable_vip("web", "10.0.0.50/24", 0);
    cluster->table->format = FORMAT_LAST;
    cluster_pass(cluster, 500);
    cluster->table->vips[0].settings.nodes = ONLY_A_MISSING_NODE;
    cluster_move_vip(cluster, "web", SLOT_NONE, REASON_HEALTH);
    cluster_pass(cluster, 5000);
    cluster->table->vips[0].settings.nodes = 0;
    cluster_move_vip(cluster, "web", 0, REASON_NEW);
    /*
     * The VIP is held again, but the leader has not yet recorded the outage. It waits for other VIPs that
     * may recover in the same second.
     */
    cluster_pass(cluster, 600);
    cluster->table->vips[0].deleted = true;
    cluster_pass(cluster, 2000);
    uint64_t applied = cluster->table->applied;
    cluster_pass(cluster, 2000);
    assert_int_equal(cluster->table->applied, applied);
}

/* Lets the VIP fail for 5 s on node a, have no holder for 5 s, and fail on a for `after_ms` again. */
static void interrupt_outage_of_held_vip(unsigned after_ms)
{
    struct table *table = cluster->table;
    struct service *service = &table->services[0];

    add_movable_vip("web", "10.0.0.50/24", 0);
    table->format = FORMAT_LAST;
    *service = (struct service){.name = "site", .n_vips = 1, .n_backends = 1};
    service->backends[0] = (struct backend){.at = table->nodes[1].at, .weight = 1, .has_failed = true};
    table->services_end = 1;
    cluster_pass(cluster, 5000);

    table->vips[0].settings.nodes = ONLY_A_MISSING_NODE;
    cluster_move_vip(cluster, "web", SLOT_NONE, REASON_HEALTH);
    cluster_pass(cluster, 5000);

    table->vips[0].settings.nodes = 0;
    cluster_move_vip(cluster, "web", 0, REASON_NEW);
    cluster_pass(cluster, after_ms);
    table->services_end = 0;
    cluster_pass(cluster, 3000);
    assert_int_equal(table->vips[0].unserved_since_ms, 0);
}

/* Asserts that the outage events have these lengths, and follow each other without a gap. */
static void assert_consecutive_outages(const unsigned *expected_ms, unsigned n_expected)
{
    int64_t until_ms = 0;
    unsigned n = 0;

    for (uint64_t i = 0; i < cluster->table->n_history; i++) {
        const struct history *entry = history_get_entry(cluster->table, i);

        if (entry->kind != HISTORY_OUTAGE) {
            continue;
        }
        if (n == n_expected) {
            fail_msg("the history has more than %u outages", n_expected);
            return;
        }
        assert_true(n == 0 || entry->at_ms - entry->took_ms == until_ms);
        assert_in_range(entry->took_ms, expected_ms[n] - 500, expected_ms[n] + 500);
        until_ms = entry->at_ms;
        n++;
    }
    assert_int_equal(n, n_expected);
}

static void test_loss_of_holder_does_not_split_an_outage(void **state)
{
    interrupt_outage_of_held_vip(5000);
    assert_consecutive_outages((unsigned[]){15000}, 1);
}

static void test_outage_that_ends_with_a_new_holder_is_counted_once(void **state)
{
    interrupt_outage_of_held_vip(0);
    assert_consecutive_outages((unsigned[]){10000}, 1);
}

static void take_role(enum raft_role role, uint64_t term)
{
    cluster_step(
        cluster,
        (struct event){.type = EV_ROLE,
                       .role = {.role = role, .term = term, .leader = role == RAFT_ROLE_LEADER ? 1 : 0}});
}

/* After a partition, the leader may lead for a moment before another node's higher term forces an election.
 */
static void test_leader_that_is_elected_again_records_the_outage(void **state)
{
    add_movable_vip("web", "10.0.0.50/24", 0);
    cluster->table->format = FORMAT_LAST;
    cluster_pass(cluster, 500);
    cluster->silent[1] = cluster->silent[2] = true;
    cluster_pass(cluster, 20000);
    cluster->silent[1] = cluster->silent[2] = false;
    cluster_pass(cluster, 600);
    take_role(RAFT_ROLE_FOLLOWER, 2);
    take_role(RAFT_ROLE_LEADER, 3);
    cluster_pass(cluster, 3000);
    assert_consecutive_outages((unsigned[]){19700}, 1);
}

/* Nothing else in the table shows since when the owner's link has been down. */
static void test_new_leader_continues_the_outage_of_a_vip_whose_owner_has_no_link(void **state)
{
    struct table *table = cluster->table;

    cluster_add_vip(cluster, "web", "10.0.0.50/24", 1);
    table->format = FORMAT_LAST;
    cluster_pass(cluster, 500);
    table->nodes[1].links[0].up = false;
    cluster_pass(cluster, 20000);
    cluster_step(cluster, (struct event){.type = EV_ROLE, .role = {.term = 2, .leader = 3}});
    take_role(RAFT_ROLE_LEADER, 3);
    cluster_pass(cluster, 5000);
    table->nodes[1].links[0].up = true;
    cluster_pass(cluster, 3000);
    assert_consecutive_outages((unsigned[]){25000}, 1);
}

/* A pair's takeover on its gateway comes later than the end of a voter's promise. */
static void test_outage_before_a_late_election_starts_at_the_last_heartbeat(void **state)
{
    add_movable_vip("web", "10.0.0.50/24", 1);
    cluster->table->format = FORMAT_LAST;
    cluster_pass(cluster, 2000);
    take_role(RAFT_ROLE_FOLLOWER, 1);
    cluster->silent[1] = true;
    const int64_t silent_ms = cluster_view(cluster).wall_ms;
    cluster->table->vips[0].settings.nodes = 2;
    cluster_pass(cluster, 3000);
    take_role(RAFT_ROLE_LEADER, 2);
    cluster_pass(cluster, 500);
    assert_in_range(periods_get_end_ms(&cluster->log->vips[0].uptime.served), silent_ms - 100,
                    silent_ms + 100);
}

/* The hook never exits, so node a keeps the VIP until its timeout. The target dies meanwhile. Returns the
 * number of outage events. */
static unsigned move_with_slow_hook(enum reason reason)
{
    struct vip_spec spec = {.name = "web",
                            .settings = {.enabled = true, .pinned = SLOT_NONE, .no_probe = true, .nodes = 1},
                            .hooks[HOOK_BEFORE_RELEASE] = {.program = "slow", .timeout_ms = 10000}};
    unsigned n = 0;

    cluster->table->format = FORMAT_LAST;
    assert_int_equal(prefix_parse("10.0.0.50/24", &spec.address, NULL), 0);
    cluster_entry(cluster, &(struct command){.type = COMMAND_VIP_ADD,
                                             .format = FORMAT_LAST,
                                             .vip_add = {.n_vips = 1, .vips = &spec}});
    cluster_pass(cluster, 1000);
    cluster->table->vips[0].settings.nodes = 0;
    cluster_move_vip(cluster, "web", 1, reason);
    simulate_crash_of_node_b();
    cluster_pass(cluster, 15000);
    for (uint64_t i = 0; i < cluster->table->n_history; i++) {
        n += history_get_entry(cluster->table, i)->kind == HISTORY_OUTAGE;
    }
    return n;
}

static void test_slow_hook_of_planned_move_is_no_outage(void **state)
{
    assert_int_equal(move_with_slow_hook(REASON_MANUAL), 0);
    assert_in_range(get_total_outage_ms(), 0, 500);
}

static void test_slow_hook_after_a_fault_is_an_outage(void **state)
{
    assert_int_equal(move_with_slow_hook(REASON_HEALTH), 1);
}

static void test_histogram_sorts_values_into_buckets(void **state)
{
    struct histogram histogram = {.sum_us = 0};

    histogram_add_sample(&histogram, 0);
    histogram_add_sample(&histogram, histogram_get_bucket_bound_us(0));
    histogram_add_sample(&histogram, histogram_get_bucket_bound_us(0) + 1);
    histogram_add_sample(&histogram, UINT32_MAX);
    assert_int_equal(histogram.counts[0], 2);
    assert_int_equal(histogram.counts[1], 1);
    assert_int_equal(histogram.counts[HISTOGRAM_BOUNDS], 1);
    for (unsigned i = 1; i < HISTOGRAM_BOUNDS; i++) {
        assert_true(histogram_get_bucket_bound_us(i) > histogram_get_bucket_bound_us(i - 1));
    }
}

static void test_each_move_and_fencing_is_counted_by_one_node(void **state)
{
    uint64_t moves = 0;
    uint64_t fences = 0;
    uint64_t expected_moves = 0;
    uint64_t expected_fences = 0;
    uint64_t before = history_get_next_event_number(cluster->table);
    uint64_t entries = cluster->table->n_history;

    add_movable_vip("web", "10.0.0.50/24", 1);
    cluster_move_vip(cluster, "web", 2, REASON_MANUAL);
    cluster_pass(cluster, 200);
    cluster_move_vip(cluster, "web", SLOT_NONE, REASON_DISABLED);
    cluster->silent[1] = true;
    cluster_pass(cluster, 2500);
    for (uint64_t i = entries; i < cluster->table->n_history; i++) {
        enum history_kind kind = history_get_entry(cluster->table, i)->kind;

        if (kind == HISTORY_MOVE) {
            expected_moves++;
        }
        if (kind == HISTORY_FENCE) {
            expected_fences++;
        }
    }
    for (int self = 0; self < CLUSTER_NODES; self++) {
        struct api_metrics *metrics = calloc(1, sizeof *metrics);
        api_count_history_events(metrics, cluster->table, before, self, self == 0);
        for (int i = 0; i < REASONS_N; i++) {
            moves += metrics->moves[i];
        }
        for (int i = 0; i < NODES_MAX; i++) {
            fences += metrics->fences[i].n;
        }
        free(metrics);
    }
    assert_true(expected_moves >= 3 && expected_fences == 1);
    assert_int_equal(moves, expected_moves);
    assert_int_equal(fences, expected_fences);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_adding_a_vip_is_not_an_outage, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_planned_move_counts_as_short_outage, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_crash_outage_starts_at_last_heartbeat, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_outage_is_counted_for_each_of_many_vips, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_expiry_of_own_lease_counts_as_outage, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_disabled_vip_has_no_outage, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_vip_without_eligible_node_has_outage, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_outage_of_deleted_vip_is_not_proposed_forever, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_loss_of_holder_does_not_split_an_outage, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_outage_that_ends_with_a_new_holder_is_counted_once,
                                        open_test_cluster, close_test_cluster),
        cmocka_unit_test_setup_teardown(test_slow_hook_of_planned_move_is_no_outage, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_slow_hook_after_a_fault_is_an_outage, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_leader_that_is_elected_again_records_the_outage,
                                        open_test_cluster, close_test_cluster),
        cmocka_unit_test_setup_teardown(test_new_leader_continues_the_outage_of_a_vip_whose_owner_has_no_link,
                                        open_test_cluster, close_test_cluster),
        cmocka_unit_test(test_histogram_sorts_values_into_buckets),
        cmocka_unit_test_setup_teardown(test_each_move_and_fencing_is_counted_by_one_node, open_test_cluster,
                                        close_test_cluster),
        cmocka_unit_test_setup_teardown(test_outage_before_a_late_election_starts_at_the_last_heartbeat,
                                        open_test_cluster, close_test_cluster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
