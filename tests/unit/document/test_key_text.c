/* Tests that key files are parsed as editors and shells save them, also on Windows, and that an invalid
 * file is rejected with an explanation. */

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "document/key_text.h"

#define FIRST_KEY "00112233445566778899aabbccddeeff00112233445566778899AABBCCDDEEFF"
#define SECOND_KEY "ff112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"

static void test_key_files_with_white_space_and_comments_are_parsed(void **state)
{
    static const struct
    {
        const char *text;
        unsigned n;
    } cases[] = {
        {FIRST_KEY, 1},
        {FIRST_KEY "\n", 1},
        {FIRST_KEY "\r\n", 1},
        {"\xef\xbb\xbf" FIRST_KEY "\r\n", 1},
        {FIRST_KEY " \n", 1},
        {"\t" FIRST_KEY "\n\n", 1},
        {"\n" FIRST_KEY "\n", 1},
        {"# vipctl keygen\n" FIRST_KEY "\n", 1},
        {FIRST_KEY "\n" SECOND_KEY "\n", 2},
        {FIRST_KEY "\r\n" SECOND_KEY "\r\n", 2},
        {FIRST_KEY "\n\n" SECOND_KEY, 2},
        {FIRST_KEY SECOND_KEY "\n", 2}, /* a key appended to a file that lacked its final newline */
    };

    for (size_t i = 0; i < countof(cases); i++) {
        struct config_keys keys = {0};
        char why[KEY_TEXT_ERROR_SIZE] = "";

        assert_int_equal(key_text_parse(cases[i].text, strlen(cases[i].text), &keys, why), 0);
        assert_int_equal(keys.n, cases[i].n);
        assert_int_equal(keys.key[0][0], 0x00);
        assert_int_equal(keys.key[0][1], 0x11);
        assert_int_equal(keys.key[0][31], 0xff);
        assert_int_equal(keys.key[1][0], cases[i].n == 2 ? 0xff : 0);
    }
}

static void test_utf16_key_file_is_parsed_in_both_byte_orders(void **state)
{
    static const char text[] = FIRST_KEY "\r\n";

    for (int little = 0; little < 2; little++) {
        char wide[2 * sizeof text] = {0};
        char why[KEY_TEXT_ERROR_SIZE] = "";
        struct config_keys keys = {0};

        memcpy(wide, little != 0 ? "\xff\xfe" : "\xfe\xff", 2);
        for (size_t i = 0; i + 1 < sizeof text; i++) {
            wide[2 + 2 * i + (little != 0 ? 0 : 1)] = text[i];
        }
        assert_int_equal(key_text_parse(wide, sizeof wide, &keys, why), 0);
        assert_int_equal(keys.n, 1);
        assert_int_equal(keys.key[0][31], 0xff);
    }
}

static void test_invalid_key_file_is_rejected_with_the_reason(void **state)
{
    static const struct
    {
        const char *text, *why;
    } cases[] = {
        {"", "it is empty"},
        {"\r\n# nothing\n", "it is empty"},
        {FIRST_KEY "0\n", "line 1 has 65 hexadecimal digits"},
        {"\n0011\n", "line 2 has 4 hexadecimal digits"},
        {"0x" FIRST_KEY, "character 2 of line 1 is not a hexadecimal digit"},
        {FIRST_KEY "\n" SECOND_KEY "\n" FIRST_KEY "\n", "it contains more than 2 keys"},
        {"\xff\xfeg\0", "character 1 of line 1 is not a hexadecimal digit"},
    };
    char too_long[KEY_TEXT_MAX + 1];
    char why[KEY_TEXT_ERROR_SIZE] = "";
    struct config_keys keys = {.n = 7};

    for (size_t i = 0; i < countof(cases); i++) {
        size_t len = i + 1 == countof(cases) ? 4 : strlen(cases[i].text);

        assert_int_equal(key_text_parse(cases[i].text, len, &keys, why), -EINVAL);
        assert_string_equal(why, cases[i].why);
    }
    memset(too_long, '\n', sizeof too_long);
    assert_int_equal(key_text_parse(too_long, sizeof too_long, &keys, why), -EINVAL);
    assert_string_equal(why, "it is longer than 1024 bytes");
    assert_int_equal(keys.n, 7); /* A failure leaves the output unchanged. */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_key_files_with_white_space_and_comments_are_parsed),
        cmocka_unit_test(test_utf16_key_file_is_parsed_in_both_byte_orders),
        cmocka_unit_test(test_invalid_key_file_is_rejected_with_the_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
