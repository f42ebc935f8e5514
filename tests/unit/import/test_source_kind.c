/* Tests that the importer detects the kind of a file from its content, whatever the file is called. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "import/import_private.h"

#define REJECTED (-1)

/* Returns the enum source_kind of a file with this content, or REJECTED if it cannot be imported. */
static int detect_source_kind(const char *text)
{
    struct import import = {0};
    struct import_source source = {.path = "file", .bytes = text, .size = strlen(text)};
    bool is_importable = source_detect_kind(&import, &source);

    assert_int_equal(import.n_notes, is_importable ? 0 : 1);
    arena_free(&import.arena);
    return is_importable ? (int)source.kind : REJECTED;
}

static void test_supported_file_kinds_are_detected(void **state)
{
    assert_int_equal(detect_source_kind("! a comment\nvrrp_instance VI_1 {\n}\n"), SOURCE_KEEPALIVED);
    assert_int_equal(detect_source_kind("192.168.0.1\n#192.168.0.2\n"), SOURCE_CTDB_NODES);
    assert_int_equal(detect_source_kind("10.0.0.50/24 eth0,eth1\n"), SOURCE_CTDB_ADDRESSES);
    assert_int_equal(detect_source_kind("<cib epoch=\"1\"/>\n"), SOURCE_CIB);
    assert_int_equal(detect_source_kind("node 1: a\nprimitive vip IPaddr2 \\\n\tparams ip=10.0.0.50\n"),
                     SOURCE_CRM);
}

static void test_unsupported_files_are_rejected(void **state)
{
    assert_int_equal(detect_source_kind(" \n"), REJECTED);
    assert_int_equal(detect_source_kind("Cluster Name: prod\n"), REJECTED);
    assert_int_equal(detect_source_kind("frontend web\n    bind :80\n"), REJECTED);
    assert_int_equal(detect_source_kind("vips:\n  web: {address: 10.0.0.50/24}\n"), REJECTED);
}

static void test_cluster_documents_are_not_taken_for_foreign_configs(void **state)
{
    assert_true(import_recognizes_config("vrrp_instance VI_1 {\n}\n"));
    assert_true(import_recognizes_config("10.0.0.50/24 eth0\n"));
    assert_false(import_recognizes_config("vips:\n  web: {address: 10.0.0.50/24}\n"));
    assert_false(import_recognizes_config("<html>\n"));
    assert_false(import_recognizes_config("settings: {failback: never}\n"));
    assert_false(import_recognizes_config(""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_supported_file_kinds_are_detected),
        cmocka_unit_test(test_unsupported_files_are_rejected),
        cmocka_unit_test(test_cluster_documents_are_not_taken_for_foreign_configs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
