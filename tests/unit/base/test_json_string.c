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

static void assert_json_string_equal(const char *text, const char *expected)
{
    char bytes[OUTPUT_SIZE];
    struct buffer out = buffer_from_array(bytes, sizeof bytes);

    json_write_string(text, append_to_buffer, &out);
    assert_string_equal(bytes, expected);
}

static void test_printable_characters_are_not_escaped(void **state)
{
    assert_json_string_equal("", "\"\"");
    assert_json_string_equal("a/\xc3\xa4\xf0\x9f\x90\x84", "\"a/\xc3\xa4\xf0\x9f\x90\x84\"");
}

static void test_quotes_backslashes_and_control_characters_are_escaped(void **state)
{
    assert_json_string_equal("\"\\", "\"\\\"\\\\\"");
    assert_json_string_equal("\t\x1b\x7f\xe2\x80\xa8", "\"\\u0009\\u001b\\u007f\\u2028\"");
}

static void test_newline_has_its_short_escape(void **state)
{
    assert_json_string_equal("\n", "\"\\n\"");
}

static void test_invalid_utf8_becomes_the_replacement_character(void **state)
{
    assert_json_string_equal("caf\xe9", "\"caf\\ufffd\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_printable_characters_are_not_escaped),
        cmocka_unit_test(test_quotes_backslashes_and_control_characters_are_escaped),
        cmocka_unit_test(test_newline_has_its_short_escape),
        cmocka_unit_test(test_invalid_utf8_becomes_the_replacement_character),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
