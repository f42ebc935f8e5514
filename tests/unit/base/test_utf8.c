/* Tests that base/utf8.c keeps the letters of every language, and replaces characters that could control a
 * terminal or forge a line. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/base.h"
#include "base/utf8.h"

static void test_only_control_characters_and_invalid_bytes_are_replaced(void **state)
{
    static const struct
    {
        const char *text, *cleaned;
    } cases[] = {
        {"", ""},
        {"bl\xc3\xa5"
         "b\xc3\xa6r \"x\"",
         "bl\xc3\xa5"
         "b\xc3\xa6r \"x\""},
        {"\xe6\x97\xa5\xe6\x9c\xac \xf0\x9f\x90\x84", "\xe6\x97\xa5\xe6\x9c\xac \xf0\x9f\x90\x84"},
        {"a\033[31mb\r\n\tc\x7f", "a [31mb   c "},
        {"a\xc2\x9b"
         "31m",
         "a 31m"}, /* U+009B, the one-character form of the terminal's ESC [ */
        {"a\xe2\x80\xae"
         "b",
         "a b"},             /* U+202E, the right-to-left override */
        {"caf\xe9", "caf "}, /* a Latin-1 byte, which is invalid UTF-8 */
        /* These bytes are an overlong form, a surrogate, and a code point above U+10FFFF. */
        {"\xc0\xaf\xed\xa0\x80\xf4\x90\x80\x80", "         "},
        {"cut \xe6\x97", "cut   "},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        char text[64];

        snprintf(text, sizeof text, "%s", cases[i].text);
        utf8_replace_controls(text, ' ');
        assert_string_equal(text, cases[i].cleaned);
    }
}

static void test_word_has_no_spaces_or_control_characters(void **state)
{
    assert_true(utf8_is_word("/run/\xc3\xb8"));
    assert_true(utf8_is_word("a\"b"));
    assert_false(utf8_is_word(""));
    assert_false(utf8_is_word("a b"));
    assert_false(utf8_is_word("a\xc2\xa0"
                              "b"));
    assert_false(utf8_is_word("a\n"));
    assert_false(utf8_is_word("\xff"));
}

static void test_invisible_and_lookalike_characters_are_shown_as_code_points(void **state)
{
    static const struct
    {
        const char *text, *shown;
    } cases[] = {
        {"there is no VIP \"web\"", "there is no VIP \"web\""},
        {"'we\xe2\x80\x8b"
         "b'",
         "'we<U+200B>b'"},
        {"a\xc2\xa0"
         "b\xef\xbb\xbf",
         "a<U+00A0>b<U+FEFF>"},
        {"\xe2\x80\xae"
         "a\033[31m",
         "<U+202E>a?[31m"},
        {"'\xd0\xb0"
         "ddress'",
         "'<U+0430>ddress'"}, /* a Cyrillic letter in a Latin word */
        {"'\xd0\xb0' is no node",
         "'<U+0430>' is no node"}, /* a Cyrillic letter that looks like the node name "a" */
                                   /* A real Russian word stays as it is. */
        {"\xd1\x81\xd0\xb5\xd1\x80\xd0\xb2\xd0\xb5\xd1\x80",
         "\xd1\x81\xd0\xb5\xd1\x80\xd0\xb2\xd0\xb5\xd1\x80"},
        {"bl\xc3\xa5"
         "b\xc3\xa6r \xe2\x80\x9cx\xe2\x80\x9d",
         "bl\xc3\xa5"
         "b\xc3\xa6r \xe2\x80\x9cx\xe2\x80\x9d"},
        {"cut \xe6\x97", "cut ??"},
    };
    char shown[64];

    for (size_t i = 0; i < countof(cases); i++) {
        assert_string_equal(utf8_escape_misleading(cases[i].text, shown, sizeof shown), cases[i].shown);
    }
    assert_string_equal(utf8_escape_misleading("abc\xc3\xa5", shown, 5), "abc");
    assert_string_equal(utf8_escape_misleading("abc\xc2\xa0", shown, 11), "abc");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_control_characters_and_invalid_bytes_are_replaced),
        cmocka_unit_test(test_word_has_no_spaces_or_control_characters),
        cmocka_unit_test(test_invisible_and_lookalike_characters_are_shown_as_code_points),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
