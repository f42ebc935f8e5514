/* Tests values in a cluster document that lift a restriction: `none`, null and empty values. */

#include "document/cluster_warning.h"

#include "document_bed.h"

#define ARENA_BYTES (64 * 1024)
#define VIP_WITH "vips: {web: {address: 10.0.0.50/24, %s}}\n"
#define SERVICE_WITH                                                                                         \
    "vips: {web: {address: 10.0.0.50/24}}\nservices: {web: {vips: web, ports: 80, to: 10.0.0.11, %s}}\n"
#define NOTIFICATION_WITH "notifications: {ops: {mail: ops@example.com, %s}}\n"

static char last_warning[DOCUMENT_ERROR_SIZE];

/* Asserts that the document is valid. Returns the number of its warnings, and sets `last_warning`. */
static int count_warnings(const char *yaml)
{
    AUTO_ARENA(arena, ARENA_BYTES);
    struct value *warnings = value_array(&arena);
    struct document *document;
    int n_warnings = 0;

    assert_int_equal(validate_document(yaml, false), CONTROL_DONE);
    assert_int_equal(document_parse("c.yaml", yaml, strlen(yaml), &document, error), 0);
    cluster_warn_of_lifted_restrictions(document, &arena, warnings);
    document_free(document);
    FOR_ITEMS(warning, warnings) {
        TEXT_PRINT(last_warning, "%s", value_as_string(warning, ""));
        n_warnings++;
    }
    return n_warnings;
}

static void test_allow_none_admits_every_client_with_a_warning(void **state)
{
    static const char *const SPELLINGS[] = {"allow: none",   "allow: None",        "allow: null",
                                            "allow: ",       "allow: ''",          "allow: []",
                                            "allow: [none]", "allow: [none, none]"};

    FOR_ALL(spelling, SPELLINGS) {
        assert_int_equal(count_warnings(FORMAT_TEMP(SERVICE_WITH, *spelling)), 1);
        assert_int_equal(wanted.sections[OBJECT_SERVICE].objects[0].spec.service.n_allow, 0);
        assert_non_null(strstr(last_warning, "c.yaml:2:"));
        assert_non_null(strstr(last_warning, "'allow: all'"));
    }
}

static void test_none_as_node_or_vip_list_gets_a_warning(void **state)
{
    assert_int_equal(count_warnings(FORMAT_TEMP(VIP_WITH, "nodes: none")), 1);
    assert_int_equal(wanted.vips[0].item.spec.settings.nodes, 0);
    assert_non_null(strstr(last_warning, "'nodes: all'"));
    assert_int_equal(count_warnings(FORMAT_TEMP(NOTIFICATION_WITH, "vips: none, groups: [], nodes: ''")), 3);
}

static void test_empty_restrictions_get_a_warning(void **state)
{
    assert_int_equal(
        count_warnings(FORMAT_TEMP(VIP_WITH, "require: , track: '', apart-from: [''], group: '', dev: ''")),
        5);
    assert_int_equal(count_warnings("groups:\n  front:\n    require:\n"), 1);
    assert_non_null(strstr(last_warning, "'require: none'"));
}

static void test_unambiguous_values_get_no_warning(void **state)
{
    assert_int_equal(count_warnings(FORMAT_TEMP(SERVICE_WITH, "allow: all")), 0);
    assert_int_equal(count_warnings(FORMAT_TEMP(SERVICE_WITH, "allow: [10.0.0.0/8]")), 0);
    assert_int_equal(
        count_warnings(FORMAT_TEMP(VIP_WITH, "nodes: all, require: none, track: [], group: null")), 0);
    assert_int_equal(count_warnings(FORMAT_TEMP(NOTIFICATION_WITH, "vips: all, groups: all, nodes: all")), 0);
    apply_validated_document();
    assert_int_equal(count_warnings(FORMAT_TEMP(SERVICE_WITH, "allow: none")), 1);
    apply_validated_document();
    assert_int_equal(count_warnings(export_document(text)), 0);
}

static void test_number_of_warnings_is_limited(void **state)
{
    struct buffer yaml = buffer_from_array(text, TEXT_MAX);

    buffer_append(&yaml, "vips:\n");
    for (int i = 1; i <= CLUSTER_WARNINGS_MAX + 7; i++) {
        buffer_print(&yaml, "  v%d: {address: 10.0.0.%d/24, nodes: none}\n", i, i);
    }
    assert_int_equal(count_warnings(text), CLUSTER_WARNINGS_MAX + 1);
    assert_non_null(strstr(last_warning, "(7)"));
}

static void test_empty_ca_is_rejected(void **state)
{
    assert_int_equal(validate_document("checks: {up: {http: 'https://127.0.0.1/', ca: ''}}", false),
                     CONTROL_USAGE);
    assert_non_null(strstr(error, "'ca: none'"));
    assert_int_equal(validate_document(FORMAT_TEMP(SERVICE_WITH, "check: {https: /, ca: }"), false),
                     CONTROL_USAGE);
    assert_non_null(strstr(error, "'ca: none'"));
    assert_int_equal(count_warnings("checks: {up: {http: 'https://127.0.0.1/', ca: none}}"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_allow_none_admits_every_client_with_a_warning, set_up_four_node_table),
        cmocka_unit_test_setup(test_none_as_node_or_vip_list_gets_a_warning, set_up_four_node_table),
        cmocka_unit_test_setup(test_empty_restrictions_get_a_warning, set_up_four_node_table),
        cmocka_unit_test_setup(test_unambiguous_values_get_no_warning, set_up_four_node_table),
        cmocka_unit_test_setup(test_number_of_warnings_is_limited, set_up_four_node_table),
        cmocka_unit_test_setup(test_empty_ca_is_rejected, set_up_four_node_table),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
