/* Tests which strings base/yaml_scalar.c writes in quotes. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/yaml_scalar.h"

static void test_strings_that_resemble_other_types_are_quoted(void **state)
{
    static const char *const AMBIGUOUS[] = {"",      "y",    "N",    "Yes",       "oFF",  "TRUE", "null",
                                            "~",     "=",    "<<",   "80",        "017",  "0o17", "0x1f",
                                            "1_000", "1e3",  "1.5",  "-1",        "+1.5", ".5",   ".inf",
                                            "-.INF", ".NaN", "1:30", "2001-12-14"};

    FOR_ALL(text, AMBIGUOUS) {
        assert_true(yaml_is_ambiguous(*text));
        assert_true(yaml_needs_quotes(*text, YAML_CONTEXT_FLOW));
        assert_true(yaml_needs_quotes(*text, YAML_CONTEXT_BLOCK));
    }
}

static void test_strings_with_yaml_syntax_are_quoted(void **state)
{
    static const char *const WITH_SYNTAX[] = {"a: b", "a #b", "-a", "*a",  "&a",      "!a", "[a]",
                                              "{a}",  "a ",   " a", "'a'", "fd00::1", "..."};

    FOR_ALL(text, WITH_SYNTAX) {
        assert_true(yaml_needs_quotes(*text, YAML_CONTEXT_FLOW));
        assert_true(yaml_needs_quotes(*text, YAML_CONTEXT_BLOCK));
    }
}

static void test_names_paths_and_ipv4_addresses_need_no_quotes_in_flow_context(void **state)
{
    static const char *const PLAIN[] = {"web",        "eth0.100", "yes-man",
                                        "/run/ready", "10.0.0.1", "10.0.0.1/24"};

    FOR_ALL(text, PLAIN) {
        assert_false(yaml_needs_quotes(*text, YAML_CONTEXT_FLOW));
    }
}

static void test_sentences_need_quotes_only_in_flow_context(void **state)
{
    assert_false(yaml_needs_quotes("held by a, since noon (UTC+1)", YAML_CONTEXT_BLOCK));
    assert_true(yaml_needs_quotes("held by a, since noon (UTC+1)", YAML_CONTEXT_FLOW));
}

static void test_quotes_and_backslashes_are_escaped(void **state)
{
    char bytes[YAML_QUOTED_SIZE(2)];
    struct buffer out = buffer_from_array(bytes, sizeof bytes);

    yaml_append_scalar(&out, "\"\\");
    assert_string_equal(bytes, "\"\\\"\\\\\"");

    out = buffer_from_array(bytes, sizeof bytes);
    yaml_append_scalar(&out, "db");
    assert_string_equal(bytes, "db");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_strings_that_resemble_other_types_are_quoted),
        cmocka_unit_test(test_strings_with_yaml_syntax_are_quoted),
        cmocka_unit_test(test_names_paths_and_ipv4_addresses_need_no_quotes_in_flow_context),
        cmocka_unit_test(test_sentences_need_quotes_only_in_flow_context),
        cmocka_unit_test(test_quotes_and_backslashes_are_escaped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
