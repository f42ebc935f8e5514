/* Tests that a cluster keeps the defaults of the data format with which it was created
 * (table/stored/defaults.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "table/stored/defaults.h"
#include "table/vip/first_probe.h"
#include "table/format.h"
#include "wire/snapshot.h"

static struct table table;

static void commit(const struct command *command)
{
    struct outcome outcome;

    table_apply(&table, table.applied + 1, command, &outcome);
    assert_int_equal(outcome.code, OUTCOME_DONE);
}

static void create_cluster(uint32_t format)
{
    struct found_node node = {.id = 1, .name = "a", .role = ROLE_VOTER};

    assert_int_equal(endpoint_parse("10.9.0.1:7400", &node.at), 0);
    table_init(&table);
    commit(&(struct command){.type = COMMAND_FOUND,
                             .format = format,
                             .found = {.cluster = "prod",
                                       .cluster_id = 7,
                                       .timing = {100, 300, 500, 20, 1000},
                                       .settings = table_settings_default(),
                                       .n_nodes = 1,
                                       .nodes = &node}});
    table.nodes[0].reads_first = FORMAT_FIRST;
    table.nodes[0].reads_last = FORMAT_LAST;
}

static void switch_format(uint32_t format)
{
    commit(&(struct command){
        .type = COMMAND_FORMAT, .format = table.format, .upgrade = {.was = table.format, .format = format}});
}

static void restore_from_snapshot(void)
{
    static uint8_t bytes[65536];
    size_t len = 0;

    assert_int_equal(snapshot_encode(&table, bytes, sizeof bytes, &len), 0);
    table_init(&table);
    assert_int_equal(snapshot_decode(bytes, len, &table), 0);
}

static void assert_defaults_of_format(uint32_t format)
{
    FOR_FIRST(change, CHANGED_DEFAULTS, CHANGED_DEFAULTS_N) {
        const struct attribute *setting = defaults_get_setting(change);
        bool is_earlier = format >= change->earlier_since && format < change->format;

        assert_int_not_equal(change->earlier_value, setting->standard);
        uint64_t value = attribute_get_number(setting, &table.settings);

        assert_int_equal(value == change->earlier_value, is_earlier);
        assert_int_equal(value, defaults_get_value(setting, format));
    }
}

static void test_cluster_of_each_format_keeps_its_defaults(void **state)
{
    for (uint32_t format = FORMAT_FIRST; format < FORMAT_LAST; format++) {
        create_cluster(format);
        assert_defaults_of_format(format);
        restore_from_snapshot();
        assert_defaults_of_format(format);
        switch_format(FORMAT_LAST);
        assert_defaults_of_format(format);
        restore_from_snapshot();
        assert_defaults_of_format(format);
    }
}

/* Such a log was written by vipd 0.6, which has used the new defaults since the switch. */
static void test_cluster_that_went_through_format_6_has_its_defaults(void **state)
{
    create_cluster(5);
    switch_format(6);
    assert_defaults_of_format(6);
    switch_format(FORMAT_LAST);
    assert_defaults_of_format(6);
}

/* Format 7 cannot store these settings, but vipd 0.7 has other rules than vipd 0.6. */
static void test_cluster_that_went_through_format_7_has_its_rules(void **state)
{
    create_cluster(6);
    assert_true(table.settings.retired.ignores_last_backends);
    assert_false(table.settings.retired.drain_keeps_vote);
    switch_format(7);
    assert_false(table.settings.retired.ignores_last_backends);
    assert_true(table.settings.retired.drain_keeps_vote);
    switch_format(9);
    assert_false(table.settings.retired.ignores_last_backends);
    assert_true(table.settings.retired.drain_keeps_vote);
}

static void test_switch_to_format_10_drops_the_retired_values(void **state)
{
    const struct retired_values none = {0};

    create_cluster(5);
    switch_format(9);
    restore_from_snapshot();
    assert_true(table.settings.retired.lacks_input_filter);
    const struct command late = {.type = COMMAND_SETTINGS, .format = 9, .settings = table.settings};
    switch_format(RETIRED_SETTINGS_FORMAT);
    assert_true(retired_values_equal(&table.settings.retired, &none));
    commit(&late);
    assert_true(retired_values_equal(&table.settings.retired, &none));
}

/* A node of 0.9 counts this entry as a change, and the revision must be the same on all nodes. */
static void test_change_of_a_retired_value_in_format_9_is_a_revision(void **state)
{
    create_cluster(9);
    struct command command = {.type = COMMAND_SETTINGS, .format = 9, .settings = table.settings};
    uint64_t revision = table.revision;

    command.settings.retired.lacks_flap_damping = true;
    commit(&command);
    assert_true(table.revision > revision);
}

static void test_only_a_cluster_created_with_format_8_is_patient(void **state)
{
    static const enum min_lease EXPECTED[] = {
        [6] = MIN_LEASE_TIMING, [7] = MIN_LEASE_AUTO, [8] = MIN_LEASE_PATIENT};

    for (uint32_t format = 6; format <= 8; format++) {
        create_cluster(format);
        restore_from_snapshot();
        for (uint32_t next = format + 1; next <= FORMAT_LAST; next++) {
            switch_format(next);
            restore_from_snapshot();
        }
        assert_int_equal(table.settings.min_lease, EXPECTED[format]);
    }
}

static void test_command_from_before_the_switch_keeps_the_stored_value(void **state)
{
    create_cluster(5);
    switch_format(FORMAT_LAST);
    table.settings.pair_has_one_voter = false;
    commit(&(struct command){.type = COMMAND_SETTINGS, .format = 5, .settings = table_settings_default()});
    assert_false(table.settings.pair_has_one_voter);
}

static void test_when_free_of_a_document_applies_to_its_own_vips(void **state)
{
    struct command command = {.type = COMMAND_APPLY, .probe_rule = PROBE_RULE_GUARD};

    create_cluster(9);
    assert_true(first_probe_guards_new_vips(&table, &command));
    command.apply.has_settings = true;
    command.apply.settings.retired.when_free = true;
    assert_false(first_probe_guards_new_vips(&table, &command));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_cluster_of_each_format_keeps_its_defaults),
        cmocka_unit_test(test_cluster_that_went_through_format_6_has_its_defaults),
        cmocka_unit_test(test_cluster_that_went_through_format_7_has_its_rules),
        cmocka_unit_test(test_switch_to_format_10_drops_the_retired_values),
        cmocka_unit_test(test_change_of_a_retired_value_in_format_9_is_a_revision),
        cmocka_unit_test(test_only_a_cluster_created_with_format_8_is_patient),
        cmocka_unit_test(test_command_from_before_the_switch_keeps_the_stored_value),
        cmocka_unit_test(test_when_free_of_a_document_applies_to_its_own_vips),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
