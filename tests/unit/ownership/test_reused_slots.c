/*
 * Tests that a new VIP or node inherits nothing from the one that had its slot (ownership/leader/slots.c).
 * The cluster has the nodes a, b and c, and the ownership state machine under test runs on the leader a.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api_cluster.h"
#include "ownership/core_state.h"
#include "table/format.h"
#include "table/history.h"

/* The leader cannot place a VIP that is restricted to this set of nodes. */
#define ONLY_A_MISSING_NODE (1ull << 5)

static struct cluster *cluster;

static int open_cluster_with_vip(void **state)
{
    cluster = cluster_open();
    cluster->table->format = FORMAT_LAST;
    cluster_add_vip(cluster, "old", "10.0.0.50/24", 0);
    cluster_pass(cluster, 3000);
    return 0;
}

static int close_cluster(void **state)
{
    cluster_close(cluster);
    return 0;
}

static void begin_outage(const char *name)
{
    cluster->table->vips[table_vip_by_name(cluster->table, name)].settings.nodes = ONLY_A_MISSING_NODE;
    cluster_move_vip(cluster, name, SLOT_NONE, REASON_HEALTH);
}

/* The new VIP gets the slot before the leader's next scan for outages. */
static void replace_vip(void)
{
    const struct move old = {.vip = 0, .to = SLOT_NONE, .moved = cluster->table->vips[0].moved};

    cluster_entry(cluster,
                  &(struct command){.type = COMMAND_VIP_DELETE, .vip_del = {.n_vips = 1, .vips = &old}});
    cluster_add_vip(cluster, "new", "10.0.0.51/24", 0);
    assert_int_equal(table_vip_by_name(cluster->table, "new"), 0);
}

static void test_new_vip_does_not_end_the_outage_of_a_deleted_one(void **state)
{
    begin_outage("old");
    cluster_pass(cluster, 5000);
    replace_vip();
    cluster_pass(cluster, 3000);
    for (uint64_t i = 0; i < cluster->table->n_history; i++) {
        assert_int_not_equal(history_get_entry(cluster->table, i)->kind, HISTORY_OUTAGE);
    }
}

static void test_new_vip_is_not_in_the_pending_event_of_a_deleted_one(void **state)
{
    cluster_add_vip(cluster, "other", "10.0.0.52/24", 0);
    cluster_pass(cluster, 1000);
    begin_outage("old");
    begin_outage("other");
    cluster_pass(cluster, 5000);
    cluster->table->vips[0].settings.nodes = 1;
    cluster->table->vips[1].settings.nodes = 1;
    cluster_move_vip(cluster, "old", 0, REASON_NEW);
    cluster_pass(cluster, 600);
    replace_vip();
    cluster_pass(cluster, 3000);
    assert_int_equal(cluster->table->vips[0].held_ms, 0);
    assert_int_not_equal(cluster->table->vips[1].held_ms, 0);
}

static void record_failures_of_vip(void)
{
    cluster->core->reach.relapses[0] = 3;
    cluster->core->reach.shunned[0] = cluster->now;
    cluster->core->unit_failures[0].n_relapses = 3;
}

static void assert_vip_has_no_failures(void)
{
    assert_int_equal(cluster->core->reach.relapses[0], 0);
    assert_int_equal(cluster->core->reach.shunned[0], 0);
    assert_int_equal(cluster->core->unit_failures[0].n_relapses, 0);
}

static void test_new_vip_inherits_no_hold_down(void **state)
{
    record_failures_of_vip();
    replace_vip();
    assert_vip_has_no_failures();
}

/* A follower may apply a deletion and an addition in one step, or get both in a snapshot. */
static void test_former_leader_forgets_its_vips(void **state)
{
    struct event deposition = {.type = EV_ROLE};

    deposition.role.role = RAFT_ROLE_FOLLOWER;
    deposition.role.term = cluster->core->lead.term + 1;
    deposition.role.leader = cluster->table->nodes[1].id;
    record_failures_of_vip();
    cluster_step(cluster, deposition);
    assert_vip_has_no_failures();
}

static void test_new_node_inherits_no_hold_down(void **state)
{
    bit_put(cluster->core->lead.fit.known, 0, true);
    cluster->core->lead.fit.of[0][2].falls = 3;
    cluster->table->nodes[2].id++;
    cluster_add_vip(cluster, "other", "10.0.0.51/24", 0);
    assert_int_equal(cluster->core->lead.fit.of[0][2].falls, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_cluster_with_vip, close_cluster)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_new_vip_does_not_end_the_outage_of_a_deleted_one),
        TEST(test_new_vip_is_not_in_the_pending_event_of_a_deleted_one),
        TEST(test_new_vip_inherits_no_hold_down),
        TEST(test_former_leader_forgets_its_vips),
        TEST(test_new_node_inherits_no_hold_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
