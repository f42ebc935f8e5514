/* Tests what the leader does and reports when the systemd units of a VIP fail on one node after another. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/request/call.h"
#include "api/vip/served.h"
#include "api/vip/serving.h"
#include "api_cluster.h"
#include "ownership/leader/leader_private.h"
#include "ownership/view/lost_vips.h"
#include "table/vip/blocked.h"
#include "table/vip/fallback.h"
#include "table/vip/refusal.h"
#include "table/vip/serving.h"
#include "table/vip/vip_texts.h"
#include "wire/value.h"

enum
{
    NODE_A = 0,
    NODE_B = 1,
    NODE_C = 2,
};

static struct cluster *cluster;
static struct vip *web;

/* The VIP runs on b, and may move to c. */
static int setup(void **state)
{
    cluster = cluster_open();
    cluster->table->format = FORMAT_LAST;
    cluster_add_vip(cluster, "web", "10.0.0.50/24", NODE_B);
    assert_true(
        table_set_vip_strings(cluster->table, 0, &(struct vip_texts){.unit = "app.service"}, VIP_SET_UNIT));
    cluster_pass(cluster, 1000);
    web = &cluster->table->vips[0];
    web->settings.nodes |= 1u << NODE_C;
    return 0;
}

static int teardown(void **state)
{
    cluster_close(cluster);
    return 0;
}

static void commit(struct command command)
{
    command.at_ms = cluster_view(cluster).wall_ms;
    cluster_entry(cluster, &command);
    cluster_pass(cluster, 500);
}

static void report_obstacles(int8_t node, struct conflict_item *item)
{
    commit((struct command){
        .type = COMMAND_CONFLICT,
        .conflict = {.node = node, .id = cluster->table->nodes[node].id, .n_items = 1, .items = item}});
}

static void fail_units_on(int8_t node)
{
    struct conflict_item item = {.moved = web->moved, .obstacles.refusal.kind = REFUSAL_UNIT};

    assert_int_equal(web->owner, node);
    report_obstacles(node, &item);
}

static void drain(int8_t node)
{
    commit((struct command){.type = COMMAND_DRAIN,
                            .drain = {.node = node, .id = cluster->table->nodes[node].id, .on = true}});
}

static bool is_shown_as_serving(void)
{
    struct value_arena arena;
    const struct api_view view = cluster_view(cluster);
    const struct api_call call = API_INTERNAL_CALL(&view, &arena);

    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    struct value *row = value_row(&arena, "name %s", web->name);
    api_put_serving(&call, row, 0, true);
    bool is_serving = value_get_bool(row, "serving", false);
    value_arena_close(&arena);
    return is_serving;
}

static uint32_t sum_outages_ms(void)
{
    uint32_t sum_ms = 0;

    FOR_FIRST(entry, cluster->table->history, cluster->table->n_history) {
        if (entry->kind == HISTORY_OUTAGE) {
            sum_ms += entry->took_ms;
        }
    }
    return sum_ms;
}

static void test_crash_after_an_undone_drain_is_retried_in_place(void **state)
{
    drain(NODE_B);
    fail_units_on(NODE_C);
    cluster_pass(cluster, 3000);
    fail_units_on(NODE_B);
    assert_int_equal(web->owner, NODE_B);
}

static void test_crash_on_the_only_working_node_is_no_occasion_to_rebalance(void **state)
{
    cluster_add_vip(cluster, "mail", "10.0.0.51/24", NODE_C);
    fail_units_on(NODE_B);
    cluster_pass(cluster, 60000);
    fail_units_on(NODE_C);
    cluster_pass(cluster, 3000);
    assert_int_equal(web->owner, NODE_C);
}

static void test_drain_moves_a_vip_that_already_fails_everywhere(void **state)
{
    fail_units_on(NODE_B);
    fail_units_on(NODE_C);
    drain(NODE_C);
    assert_int_equal(web->owner, NODE_B);
}

static void test_units_that_fail_everywhere_are_not_redundant(void **state)
{
    static struct plan_scratch scratch;
    uint64_t lost[VIPS_MAX / 64];

    fail_units_on(NODE_B);
    fail_units_on(NODE_C);
    assert_int_equal(
        lost_vips_find(cluster->core, NODE_C, cluster->now, &scratch, cluster->scratch->moves, lost), 1);
}

static void test_move_from_the_last_node_names_the_failure(void **state)
{
    cluster_add_vip(cluster, "mail", "10.0.0.51/24", NODE_C);
    fail_units_on(NODE_B);
    fail_units_on(NODE_C);
    cluster_pass(cluster, 3000);
    assert_int_equal(web->owner, NODE_B);
    assert_int_equal(web->reason, REASON_HEALTH);
    assert_int_equal(web->cause.kind, CONDITION_UNIT_FAILED);
}

static void test_outage_spans_the_attempts(void **state)
{
    cluster->starts_units[NODE_C] = true;
    drain(NODE_B);
    cluster_pass(cluster, 10000);
    assert_int_not_equal(web->unserved_since_ms, 0); /* The start has outlasted the grace. */

    cluster->starts_units[NODE_B] = true;
    fail_units_on(NODE_C);
    cluster_pass(cluster, 1000);
    assert_int_not_equal(web->unserved_since_ms, 0);
    assert_false(is_shown_as_serving());

    cluster->starts_units[NODE_B] = false;
    cluster_pass(cluster, UNIT_TRIAL_MS + 1000);
    assert_true(is_shown_as_serving());
    assert_in_range(sum_outages_ms(), 11000, 13000);
}

static void test_units_that_have_failed_get_the_grace_of_a_restart(void **state)
{
    fail_units_on(NODE_B);
    fail_units_on(NODE_C);
    cluster_pass(cluster, 5000);
    assert_int_equal(web->unserved_since_ms, 0);
    cluster_pass(cluster, 6000);
    assert_int_not_equal(web->unserved_since_ms, 0);
}

static void test_quick_failover_and_later_starts_are_no_outage(void **state)
{
    cluster->starts_units[NODE_C] = true;
    fail_units_on(NODE_B);
    cluster_pass(cluster, 3000);
    cluster->starts_units[NODE_C] = false;
    cluster_pass(cluster, 1000);
    cluster->starts_units[NODE_C] = true;
    cluster_pass(cluster, 10000);
    assert_true(is_shown_as_serving());
    assert_int_equal(sum_outages_ms(), 0);
}

static struct served judge_web(void)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_view view = cluster_view(cluster);
    const struct api_call call = API_INTERNAL_CALL(&view, &arena);

    return api_judge_served(&call, NULL, 0);
}

/* Lets node b report `starts`, which include the units of web, until that is an outage. */
static void assert_restart_counts_from_now(struct unit_starts starts)
{
    int64_t stopped_ms = cluster_view(cluster).wall_ms;

    cluster->starts_units[NODE_B] = true;
    cluster->unit_starts[NODE_B] = starts;
    cluster_pass(cluster, 9000);
    assert_int_not_equal(judge_web().state, SERVED_YES);
    assert_false(judge_web().is_outage);
    cluster_pass(cluster, 2000);
    assert_true(judge_web().is_outage);
    assert_in_range(judge_web().since_ms, stopped_ms, stopped_ms + 500);
}

static void test_restart_counts_from_when_the_units_stopped(void **state)
{
    const struct unit_starts restarts[] = {
        {.pending = {.n = 1, .vips = {0}}},
        {.pending = {.n = 1, .vips = {0}}, .failing = {.n = 1, .vips = {0}}},
        {.pending = {.n = 0}}, /* There are too many VIPs for the list. */
    };

    cluster_pass(cluster, 60000);
    FOR_ALL(starts, restarts) {
        assert_restart_counts_from_now(*starts);
        cluster->starts_units[NODE_B] = false;
        cluster->unit_starts[NODE_B] = (struct unit_starts){0};
        cluster_pass(cluster, UNIT_TRIAL_MS + 1000);
        assert_int_equal(judge_web().state, SERVED_YES);
    }

    /* The long start of another VIP's units does not shorten the grace. */
    cluster->starts_units[NODE_B] = true;
    cluster->unit_starts[NODE_B].pending = (struct lacks){.n = 1, .vips = {1}};
    cluster_pass(cluster, 20000);
    assert_restart_counts_from_now((struct unit_starts){.pending = {.n = 2, .vips = {0, 1}}});
}

static void test_start_of_another_vips_units_delays_no_trial(void **state)
{
    cluster->starts_units[NODE_C] = true;
    cluster->unit_starts[NODE_C].pending = (struct lacks){.n = 1, .vips = {1}};
    drain(NODE_B);
    assert_int_not_equal(web->fallback_node, 0);
    cluster_pass(cluster, 3000);
    assert_int_equal(web->fallback_node, 0);
}

static void test_starting_units_whose_check_fails_do_not_serve(void **state)
{
    cluster->starts_units[NODE_B] = true;
    cluster->unit_starts[NODE_B].failing = (struct lacks){.n = 1, .vips = {0}};
    cluster_pass(cluster, 500);
    assert_false(is_shown_as_serving());
}

static void fail_own_units(void)
{
    assert_int_equal(web->owner, NODE_A);
    cluster_step(cluster,
                 (struct event){.type = EV_UNITS, .units = {.have_stopped = true, .have_failed = true}});
    struct conflict_item item = {.moved = web->moved, .obstacles = core_get_vip_obstacles(cluster->core, 0)};
    if (!refusals_equal(&item.obstacles.refusal, &web->obstacles.refusal)) {
        report_obstacles(NODE_A, &item);
    }
    cluster_pass(cluster, 1000);
}

/* Makes b give up, and fails the units on a until the VIP leaves. Returns the number of seconds on a. */
static unsigned fail_one_round(void)
{
    struct conflict_item item = {.moved = web->moved,
                                 .obstacles.refusal = {.kind = REFUSAL_UNIT, .is_long = true}};
    unsigned seconds = 0;

    report_obstacles(NODE_B, &item);
    cluster_pass(cluster, 1000);
    for (; web->owner == NODE_A && seconds < 100; seconds++) {
        fail_own_units();
    }
    return seconds;
}

static void test_other_nodes_are_tried_again_at_growing_intervals(void **state)
{
    web->settings.nodes = 1u << NODE_A | 1u << NODE_B;
    assert_in_range(fail_one_round(), 20, 22);
    assert_in_range(fail_one_round(), 20, 27);
    assert_in_range(fail_one_round(), 40, 56);
}

static void test_group_tries_other_nodes_again(void **state)
{
    cluster->table->groups[0] = (struct group){.name = "site"};
    web->group = 0;
    web->settings.nodes = 1u << NODE_A | 1u << NODE_B;
    assert_in_range(fail_one_round(), 20, 22);
}

#define EXPIRY_MS 20000

/* The units have crashed on b, and run on c. */
static void crash_units_on_b(uint32_t expiry_ms)
{
    cluster->table->settings.unit_failure_expiry_ms = expiry_ms;
    fail_units_on(NODE_B);
    cluster_pass(cluster, 3000);
    assert_int_equal(web->owner, NODE_C);
}

static void block_units_on(int node)
{
    cluster->table->nodes[node].faults.blocked = (struct blocked_vips){.n = 1, .slots = {0}};
    blocked_add_refusals(cluster->table);
}

/* Verifies what is predicted for the failure and for the drain of c, and that a drain does the same. */
static void assert_replacement_of_c(int node)
{
    static struct plan_scratch scratch;
    struct move *moves = cluster->scratch->moves;
    uint64_t lost[VIPS_MAX / 64];

    assert_int_equal(lost_vips_find(cluster->core, NODE_C, cluster->now, &scratch, moves, lost),
                     node == SLOT_NONE);
    assert_int_equal(overview_left_nowhere(cluster->core, NODE_C, cluster->now, &scratch, moves) != SLOT_NONE,
                     node == SLOT_NONE);
    drain(NODE_C);
    assert_int_equal(web->owner, node == SLOT_NONE ? NODE_C : node);
}

static void test_node_with_a_past_failure_replaces_the_owner(void **state)
{
    crash_units_on_b(EXPIRY_MS);
    assert_replacement_of_c(NODE_B);
}

static void test_failure_is_final_without_an_expiry(void **state)
{
    crash_units_on_b(0);
    cluster_pass(cluster, 2 * EXPIRY_MS);
    assert_replacement_of_c(SLOT_NONE);
}

static void test_node_that_may_not_run_the_units_replaces_nobody(void **state)
{
    crash_units_on_b(EXPIRY_MS);
    block_units_on(NODE_B);
    cluster_pass(cluster, 2 * EXPIRY_MS);
    assert_replacement_of_c(SLOT_NONE);
}

static void test_past_failure_is_better_than_a_node_that_may_not_run_the_units(void **state)
{
    crash_units_on_b(EXPIRY_MS);
    web->settings.nodes |= 1u << NODE_A;
    block_units_on(NODE_A);
    assert_replacement_of_c(NODE_B);
}

static void test_drain_prefers_a_node_without_a_failure(void **state)
{
    crash_units_on_b(EXPIRY_MS);
    web->settings.nodes |= 1u << NODE_A;
    assert_replacement_of_c(NODE_A);
    assert_true(has_bit(web->refused, NODE_B));
}

static void test_drain_tries_a_failed_node_only_once(void **state)
{
    crash_units_on_b(EXPIRY_MS);
    drain(NODE_C);
    fail_units_on(NODE_B);
    cluster_pass(cluster, 3000);
    assert_ptr_equal(fallback_find_stuck_vip(cluster->table, NODE_C), web);
    drain(NODE_C); /* The administrator may have repaired b. */
    assert_int_equal(web->owner, NODE_B);
}

static unsigned count_seconds_until_b_is_forgiven(void)
{
    unsigned seconds = 0;

    for (; has_bit(web->refused, NODE_B) && seconds < 100; seconds++) {
        cluster_pass(cluster, 1000);
    }
    return seconds;
}

static void test_failure_expires_later_after_each_relapse(void **state)
{
    crash_units_on_b(EXPIRY_MS);
    assert_in_range(count_seconds_until_b_is_forgiven(), 16, 18);
    assert_int_equal(web->owner, NODE_C);

    drain(NODE_C);
    fail_units_on(NODE_B);
    assert_in_range(count_seconds_until_b_is_forgiven(), 39, 41);
}

static void commit_maintenance_of_b(enum maintenance_op op)
{
    commit((struct command){.type = COMMAND_MAINTENANCE,
                            .maintenance = {.op = op,
                                            .run = cluster->table->maintenance.run,
                                            .runner = 1,
                                            .drain_ms = 10000,
                                            .return_ms = 10000,
                                            .words = "true",
                                            .words_size = sizeof "true",
                                            .n_nodes = 1,
                                            .nodes = {NODE_B},
                                            .ids = {cluster->table->nodes[NODE_B].id}}});
}

static void maintain_b_until_the_vip_returns(void)
{
    commit_maintenance_of_b(MAINTENANCE_BEGIN);
    cluster_pass(cluster, 4000);
    commit_maintenance_of_b(MAINTENANCE_CLAIM);
    commit_maintenance_of_b(MAINTENANCE_END);
    assert_int_equal(web->owner, NODE_B);
    assert_int_equal(cluster->table->maintenance.state, MAINTENANCE_RUNNING);
}

static void test_maintenance_stops_if_the_last_return_fails(void **state)
{
    maintain_b_until_the_vip_returns();
    fail_units_on(NODE_B);
    cluster_pass(cluster, 4000);
    assert_int_equal(cluster->table->maintenance.state, MAINTENANCE_STOPPED);
    commit_maintenance_of_b(MAINTENANCE_RESUME);
    assert_int_equal(cluster->table->maintenance.state, MAINTENANCE_DONE);
}

/* Node c has had its turn without a VIP, so only the drain of b shows that the command has broken the unit.
 */
static void test_maintenance_stops_if_a_drain_finds_the_unit_broken_on_an_earlier_node(void **state)
{
    struct maintenance *maintenance = &cluster->table->maintenance;

    web->settings.nodes |= 1u << NODE_A;
    web->settings.prefers[0] = (struct prefer){.node = NODE_C, .weight = 100};
    web->settings.n_prefers = 1;
    cluster->starts_units[NODE_C] = true;
    commit_maintenance_of_b(MAINTENANCE_BEGIN);
    maintenance->steps[1] = (struct maintenance_step){.node = NODE_C, .state = STEP_DONE};
    maintenance->n_steps = 2;
    fail_units_on(NODE_C);
    cluster_pass(cluster, 4000);
    assert_int_equal(web->owner, NODE_A);
    assert_int_equal(maintenance->steps[0].state, STEP_FAILED);
}

static void test_failure_of_a_move_names_the_owner_check(void **state)
{
    char why[192];

    TEXT_COPY(cluster->table->checks[0].spec.name, "own");
    cluster->table->owner_checks = 1;
    web->settings.checks = 1;
    assert_non_null(
        strstr(fallback_describe_unit_failures(cluster->table, web, why, sizeof why), "check own"));
}

static void test_maintenance_stops_if_the_last_return_hangs(void **state)
{
    cluster->starts_units[NODE_B] = true;
    maintain_b_until_the_vip_returns();
    cluster_pass(cluster, 11000);
    assert_int_equal(cluster->table->maintenance.state, MAINTENANCE_STOPPED);
}

static void test_paused_maintenance_ends_after_the_last_return(void **state)
{
    maintain_b_until_the_vip_returns();
    commit_maintenance_of_b(MAINTENANCE_PAUSE);
    cluster_pass(cluster, 4000);
    assert_int_equal(cluster->table->maintenance.state, MAINTENANCE_DONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_crash_after_an_undone_drain_is_retried_in_place, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_crash_on_the_only_working_node_is_no_occasion_to_rebalance,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_drain_moves_a_vip_that_already_fails_everywhere, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_units_that_fail_everywhere_are_not_redundant, setup, teardown),
        cmocka_unit_test_setup_teardown(test_move_from_the_last_node_names_the_failure, setup, teardown),
        cmocka_unit_test_setup_teardown(test_outage_spans_the_attempts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_units_that_have_failed_get_the_grace_of_a_restart, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_restart_counts_from_when_the_units_stopped, setup, teardown),
        cmocka_unit_test_setup_teardown(test_quick_failover_and_later_starts_are_no_outage, setup, teardown),
        cmocka_unit_test_setup_teardown(test_start_of_another_vips_units_delays_no_trial, setup, teardown),
        cmocka_unit_test_setup_teardown(test_starting_units_whose_check_fails_do_not_serve, setup, teardown),
        cmocka_unit_test_setup_teardown(test_other_nodes_are_tried_again_at_growing_intervals, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_group_tries_other_nodes_again, setup, teardown),
        cmocka_unit_test_setup_teardown(test_node_with_a_past_failure_replaces_the_owner, setup, teardown),
        cmocka_unit_test_setup_teardown(test_failure_is_final_without_an_expiry, setup, teardown),
        cmocka_unit_test_setup_teardown(test_node_that_may_not_run_the_units_replaces_nobody, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_past_failure_is_better_than_a_node_that_may_not_run_the_units,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_drain_prefers_a_node_without_a_failure, setup, teardown),
        cmocka_unit_test_setup_teardown(test_drain_tries_a_failed_node_only_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_failure_expires_later_after_each_relapse, setup, teardown),
        cmocka_unit_test_setup_teardown(test_maintenance_stops_if_the_last_return_fails, setup, teardown),
        cmocka_unit_test_setup_teardown(
            test_maintenance_stops_if_a_drain_finds_the_unit_broken_on_an_earlier_node, setup, teardown),
        cmocka_unit_test_setup_teardown(test_failure_of_a_move_names_the_owner_check, setup, teardown),
        cmocka_unit_test_setup_teardown(test_maintenance_stops_if_the_last_return_hangs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_paused_maintenance_ends_after_the_last_return, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
