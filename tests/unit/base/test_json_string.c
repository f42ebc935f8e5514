/* Tests the escaping of JSON strings in base/json_string.c. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buffer.h"
#include "base/json_string.h"

#define OUTPUT_SIZE 64

static void append_to_buffer(void *buffer, const char *bytes, size_t len)
{
    buffer_append_bytes(buffer, bytes, len);
}

static void assert_json_string_equal(const char *text, enum json_newline newline, const char *expected)
{
    char bytes[OUTPUT_SIZE];
    struct buffer out = buffer_from_array(bytes, sizeof bytes);

    json_write_string(text, newline, append_to_buffer, &out);
    assert_string_equal(bytes, expected);
}

static void test_printable_characters_are_not_escaped(void **state)
{
    assert_json_string_equal("", JSON_NEWLINE_SHORT, "\"\"");
    assert_json_string_equal("a/\xc3\xa4\xf0\x9f\x90\x84", JSON_NEWLINE_SHORT,
                             "\"a/\xc3\xa4\xf0\x9f\x90\x84\"");
}

static void test_quotes_backslashes_and_control_characters_are_escaped(void **state)
{
    assert_json_string_equal("\"\\", JSON_NEWLINE_SHORT, "\"\\\"\\\\\"");
    assert_json_string_equal("\t\x1b\x7f\xe2\x80\xa8", JSON_NEWLINE_SHORT,
                             "\"\\u0009\\u001b\\u007f\\u2028\"");
}

static void test_newline_is_escaped_in_the_requested_form(void **state)
{
    assert_json_string_equal("\n", JSON_NEWLINE_SHORT, "\"\\n\"");
    assert_json_string_equal("\n", JSON_NEWLINE_NUMERIC, "\"\\u000a\"");
}

static void test_invalid_utf8_becomes_the_replacement_character(void **state)
{
    assert_json_string_equal("caf\xe9", JSON_NEWLINE_SHORT, "\"caf\\ufffd\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_printable_characters_are_not_escaped),
        cmocka_unit_test(test_quotes_backslashes_and_control_characters_are_escaped),
        cmocka_unit_test(test_newline_is_escaped_in_the_requested_form),
        cmocka_unit_test(test_invalid_utf8_becomes_the_replacement_character),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
