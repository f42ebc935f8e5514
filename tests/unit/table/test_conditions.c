/* Tests that the table of conditions is complete, and that the replicated table records obstacles and causes.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/events/move_cause.h"
#include "table/condition.h"
#include "table/history.h"
#include "table/vip/provider.h"
#include "table/vip/refusal.h"
#include "table_bed.h"
#include "wire/obstacle_fields.h"
#include "wire/snapshot.h"

#define NAMES "{detail}{node}{vip}{program}{units}"
#define API_NAMES NAMES "{state}{endpoint}{since}{for}{unit_options}"

/* These are the placeholders that the code behind each view fills in. */
static const char *const PLACEHOLDERS[CONDITION_VIEWS_N] = {
    [VIEW_SUMMARY] = "",
    [VIEW_NODE] = API_NAMES,
    [VIEW_REQUIREMENT] = API_NAMES,
    [VIEW_MAINTENANCE] = "{detail}",
    [VIEW_PLACEMENT] = "",
    [VIEW_VIP] = NAMES,
    [VIEW_ADDRESS] = API_NAMES,
    [VIEW_WAIT] = NAMES,
    [VIEW_SERVING] = API_NAMES,
    [VIEW_MOVE] = "{detail}{node}",
    [VIEW_PROBLEM] = API_NAMES,
};

static void assert_known_placeholders(const char *template, const char *known)
{
    if (template == NULL) {
        return;
    }
    for (const char *brace = strchr(template, '{'); brace != NULL; brace = strchr(brace + 1, '{')) {
        if (memmem(known, strlen(known), brace, strcspn(brace, "}") + 1) == NULL) {
            fail_msg("\"%s\" has an unknown placeholder", template);
        }
    }
}

static void assert_shown(enum condition_kind kind, enum condition_view view)
{
    if (condition_get_message(kind, view) == NULL) {
        fail_msg("%s has no message for view %d", CONDITION_TYPES[kind].code, view);
    }
}

static void test_rows_are_consistent(void **state)
{
    for (enum condition_kind kind = 0; kind < CONDITION_KINDS_N; kind++) {
        const struct condition_type *type = &CONDITION_TYPES[kind];

        assert_non_null(type->code);
        for (int view = 0; view < CONDITION_VIEWS_N; view++) {
            assert_known_placeholders(type->in[view].message, PLACEHOLDERS[view]);
        }
        assert_known_placeholders(type->problem.command, API_NAMES);
        assert_known_placeholders(type->problem.advice, API_NAMES);
        assert_int_equal(type->problem.cause != PROBLEM_OK, type->in[VIEW_PROBLEM].message != NULL);
        if (type->requirement != REQUIREMENT_NONE) {
            assert_shown(kind, VIEW_REQUIREMENT);
        }
        if (condition_has_effect(kind, EFFECT_BARS_HOLDING)) {
            assert_shown(kind, VIEW_MAINTENANCE);
        }
        if (condition_has_effect(kind, EFFECT_BARS_VOTING)) {
            assert_true(condition_has_effect(kind, EFFECT_BARS_HOLDING));
            assert_shown(kind, VIEW_SUMMARY);
        }
    }
}

static void test_reported_faults_have_their_messages(void **state)
{
    FOR_FIRST(type, NODE_FAULT_TYPES, NODE_FAULTS_N) {
        assert_int_equal(CONDITION_TYPES[type->condition].requirement, REQUIREMENT_HOST);
        assert_shown(type->condition, VIEW_MAINTENANCE);
        assert_shown(type->condition, VIEW_PLACEMENT);
        assert_shown(type->condition, VIEW_MOVE);
    }
    for (int kind = REFUSAL_KERNEL; kind < REFUSAL_KINDS_N; kind++) {
        const struct refusal_type *type = &REFUSAL_TYPES[kind];

        assert_true(condition_has_effect(type->condition, EFFECT_LAST_CHOICE));
        assert_shown(type->condition, type->withholds_address ? VIEW_VIP : VIEW_WAIT);
        assert_shown(type->condition, type->withholds_address ? VIEW_ADDRESS : VIEW_SERVING);
        assert_shown(type->condition, VIEW_PLACEMENT);
        assert_shown(type->condition, VIEW_MOVE);
    }
}

static struct vip *add_owned_vip(uint32_t format)
{
    table.format = format;
    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 0, REASON_NEW), OUTCOME_DONE);
    return &table.vips[0];
}

static enum outcome_code report_obstacles(enum conflict_kind conflict, enum refusal_kind refusal,
                                          enum provider_state provider)
{
    const struct conflict_item item = {
        .moved = table.vips[0].moved,
        .obstacles = {.conflict.kind = conflict, .refusal.kind = refusal, .provider = provider},
    };
    struct command command = command_of(COMMAND_CONFLICT);

    command.conflict.id = table.nodes[0].id;
    command.conflict.n_items = 1;
    command.conflict.items = &item;
    return apply(&command);
}

static void test_conflict_begins_and_ends_during_refusal(void **state)
{
    const struct vip *vip = add_owned_vip(OBSTACLES_FORMAT);

    assert_int_equal(report_obstacles(CONFLICT_NONE, REFUSAL_UNIT, PROVIDER_IDLE), OUTCOME_DONE);
    assert_int_equal(report_obstacles(CONFLICT_DEFENDED, REFUSAL_UNIT, PROVIDER_IDLE), OUTCOME_DONE);
    assert_int_equal(last_history()->kind, HISTORY_DEFENDED);
    assert_int_equal(report_obstacles(CONFLICT_NONE, REFUSAL_UNIT, PROVIDER_IDLE), OUTCOME_DONE);
    assert_int_equal(last_history()->kind, HISTORY_CONFLICT_END);
    assert_int_equal(vip_get_refusal_of_node(vip, 0), REFUSAL_UNIT);
}

static void test_unit_failure_outlasts_recovery_of_provider(void **state)
{
    struct vip *vip = add_owned_vip(OBSTACLES_FORMAT);

    TEXT_COPY(vip->settings.attach, "cloud");
    assert_int_equal(report_obstacles(CONFLICT_NONE, REFUSAL_UNIT, PROVIDER_UNCONFIRMED), OUTCOME_DONE);
    assert_int_equal(vip_get_refusal_of_node(vip, 0), REFUSAL_UNIT);
    assert_int_equal(report_obstacles(CONFLICT_NONE, REFUSAL_UNIT, PROVIDER_IDLE), OUTCOME_DONE);
    assert_int_equal(vip_get_refusal_of_node(vip, 0), REFUSAL_UNIT);
    assert_int_equal(provider_get_node(vip), 0);
}

static void test_format_6_keeps_one_obstacle(void **state)
{
    const struct vip *vip = add_owned_vip(6);

    assert_int_equal(report_obstacles(CONFLICT_DEFENDED, REFUSAL_NONE, PROVIDER_IDLE), OUTCOME_DONE);
    uint64_t n_history = table.n_history;
    assert_int_equal(report_obstacles(CONFLICT_DEFENDED, REFUSAL_UNIT, PROVIDER_IDLE), OUTCOME_DONE);
    assert_int_equal(vip->obstacles.conflict.kind, CONFLICT_NONE);
    assert_int_equal(table.n_history, n_history + 1);
    assert_int_equal(last_history()->kind, HISTORY_UNIT_FAILS);
    assert_int_equal(report_obstacles(CONFLICT_DEFENDED, REFUSAL_UNIT, PROVIDER_IDLE), OUTCOME_STALE);
    assert_int_equal(report_obstacles(CONFLICT_NONE, REFUSAL_KERNEL, PROVIDER_IDLE), OUTCOME_STALE);
}

/* Decodes a kind and an error code as vipd 0.6 writes them, and verifies that they would be written back. */
static struct obstacles decode_format_6(uint8_t kind, uint16_t error)
{
    const uint8_t bytes[] = {kind, 0, 0xcd, (uint8_t)(error >> 8), (uint8_t)error};
    struct obstacles obstacles = {0};
    struct unpacker unpacker;

    unpacker_init(&unpacker, bytes, sizeof bytes);
    unpacker.format = 6;
    unpack_fields(&unpacker, OBSTACLES_FIELDS, &obstacles);
    assert_int_equal(unpacker_done(&unpacker), 0);
    assert_int_equal(single_obstacle_get_kind(&obstacles), kind);
    assert_int_equal(single_obstacle_get_error(&obstacles), error);
    return obstacles;
}

static void test_format_6_is_translated(void **state)
{
    assert_true(decode_format_6(1, 1).conflict.answers_all);
    assert_int_equal(decode_format_6(4, 22).refusal.kernel_errno, 22);
    assert_int_equal(decode_format_6(4, 0x1007).refusal.program.exit_code, 7);
    assert_int_equal(decode_format_6(4, 0x3000).refusal.program.end, PROGRAM_TIMED_OUT);
    assert_int_equal(decode_format_6(5, 0xf000).refusal.kind, REFUSAL_UNIT);
    assert_int_equal(decode_format_6(8, 0).provider, PROVIDER_UNCONFIRMED);
}

static void move_for_failed_check(void)
{
    struct move move = move_of(0, 1, REASON_HEALTH);

    TEXT_COPY(table.checks[3].spec.name, "app");
    move.cause = (struct stored_cause){.kind = CONDITION_CHECK_FAILS, .check = 3 + 1};
    assert_int_equal(move_moves(&move, 1), OUTCOME_DONE);
}

static void test_move_keeps_name_of_replaced_check(void **state)
{
    const struct vip *vip = add_owned_vip(STORED_CAUSE_FORMAT);

    move_for_failed_check();
    TEXT_COPY(table.checks[3].spec.name, "other");
    table.checks[3].changed = table.applied + 1;
    struct move_explanation explanation = api_explain_last_move(&table, vip);
    assert_string_equal(explanation.code, "check-failed");
    assert_non_null(strstr(explanation.message, "app"));
}

static void test_snapshot_keeps_cause_of_move(void **state)
{
    static uint8_t bytes[1 << 16];
    size_t len;

    add_owned_vip(STORED_CAUSE_FORMAT);
    move_for_failed_check();
    table.checks[3] = (struct check){0};
    assert_int_equal(snapshot_encode(&table, bytes, sizeof bytes, &len), 0);
    assert_int_equal(snapshot_decode(bytes, len, &copy), 0);
    struct move_explanation explanation = api_explain_last_move(&copy, &copy.vips[0]);
    assert_non_null(strstr(explanation.message, "app"));
}

static void test_format_6_stores_no_cause(void **state)
{
    const struct vip *vip = add_owned_vip(6);

    move_for_failed_check();
    assert_int_equal(vip->cause.kind, CONDITION_NONE);
    assert_int_equal(last_history()->cause.kind, CONDITION_NONE);
    assert_string_equal(table_history_was(&table, table.n_history - 1), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows_are_consistent),
        cmocka_unit_test(test_reported_faults_have_their_messages),
        cmocka_unit_test_setup(test_conflict_begins_and_ends_during_refusal, start),
        cmocka_unit_test_setup(test_unit_failure_outlasts_recovery_of_provider, start),
        cmocka_unit_test_setup(test_format_6_keeps_one_obstacle, start),
        cmocka_unit_test(test_format_6_is_translated),
        cmocka_unit_test_setup(test_move_keeps_name_of_replaced_check, start),
        cmocka_unit_test_setup(test_snapshot_keeps_cause_of_move, start),
        cmocka_unit_test_setup(test_format_6_stores_no_cause, start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
