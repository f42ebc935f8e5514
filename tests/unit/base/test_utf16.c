/* Tests the detection and conversion of UTF-16 in base/utf16.c. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/base.h"
#include "base/utf16.h"

#define REPLACEMENT_CHARACTER "\xef\xbf\xbd"

static void assert_converts_to_utf8(const char *bytes, size_t size, const char *expected)
{
    size_t len;
    char *text = utf16_to_utf8(bytes, size, &len);

    assert_non_null(text);
    assert_string_equal(text, expected);
    assert_int_equal(len, strlen(expected));
    free(text);
}

static void test_utf16_is_detected_by_its_byte_order_mark_or_a_nul_byte(void **state)
{
    assert_true(utf16_has_byte_order_mark("\xff\xfe", 2));
    assert_true(utf16_has_byte_order_mark("\xfe\xff", 2));
    assert_false(utf16_has_byte_order_mark("\xff\xfe", 1));
    assert_false(utf16_has_byte_order_mark("x\0", 2));

    assert_true(utf16_is_detected("\xff\xfe", 2));
    assert_true(utf16_is_detected("x\0", 2));
    assert_true(utf16_is_detected("\0x", 2));
    assert_false(utf16_is_detected("xy", 2));
    assert_false(utf16_is_detected("\0\0", 2));
}

static void test_both_byte_orders_convert_to_the_same_utf8(void **state)
{
    static const char EXPECTED[] =
        "x\xc3\xa4\xe2\x82\xac\xf0\x9f\x90\x84"; /* characters of 1, 2, 3 and 4 bytes */

    assert_converts_to_utf8("\xff\xfex\0\xe4\0\xac\x20\x3d\xd8\x04\xdc", 12, EXPECTED);
    assert_converts_to_utf8("\xfe\xff\0x\0\xe4\x20\xac\xd8\x3d\xdc\x04", 12, EXPECTED);
    assert_converts_to_utf8("\0x\0\xe4\x20\xac\xd8\x3d\xdc\x04", 10, EXPECTED);
}

static void test_unpaired_surrogate_becomes_the_replacement_character(void **state)
{
    assert_converts_to_utf8("\xfe\xff\xd8\x3d", 4, REPLACEMENT_CHARACTER);
    assert_converts_to_utf8("\xfe\xff\xd8\x3d\0x", 6, REPLACEMENT_CHARACTER "x");
    assert_converts_to_utf8("\xfe\xff\xdc\x04\xdc\x04", 6, REPLACEMENT_CHARACTER REPLACEMENT_CHARACTER);
}

static void test_odd_last_byte_is_dropped(void **state)
{
    assert_converts_to_utf8("x\0y", 3, "x");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_utf16_is_detected_by_its_byte_order_mark_or_a_nul_byte),
        cmocka_unit_test(test_both_byte_orders_convert_to_the_same_utf8),
        cmocka_unit_test(test_unpaired_surrogate_becomes_the_replacement_character),
        cmocka_unit_test(test_odd_last_byte_is_dropped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
