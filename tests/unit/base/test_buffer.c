/* Tests base/buffer.c, and the JSON that wire/value_json.c writes into a buffer. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buffer.h"
#include "wire/value.h"

static void test_bytes_that_do_not_fit_are_counted_as_lost(void **state)
{
    static const char WHOLE[] = "abc12345de";

    for (size_t size = 1; size <= sizeof WHOLE + 1; size++) {
        /* The memory has exactly the size of the buffer, so that AddressSanitizer detects an overflow. */
        struct buffer buffer = buffer_from_array(malloc(size), size);

        buffer_append(&buffer, "abc");
        buffer_print(&buffer, "%d", 12345);
        buffer_append_bytes(&buffer, "defg", 2);
        assert_int_equal(buffer.used, size < sizeof WHOLE ? size - 1 : strlen(WHOLE));
        assert_int_equal(buffer.used + buffer.lost, strlen(WHOLE));
        assert_int_equal(strlen(buffer.bytes), buffer.used);
        assert_int_equal(strncmp(buffer.bytes, WHOLE, buffer.used), 0);
        free(buffer.bytes);
    }
}

static void test_value_write_json_escapes_keys_and_strings(void **state)
{
    char bytes[256];
    struct buffer buffer = buffer_from_array(bytes, sizeof bytes);
    struct value_arena arena;

    value_arena_init(&arena, 1 << 16);
    struct value *map = value_map(&arena);
    value_put_string(&arena, map, "a\"b", "\\\n\t\x1b\xc3\xa4");
    value_put_int(&arena, map, "least", INT64_MIN);
    value_put_uint(&arena, map, "most", UINT64_MAX);
    value_put(&arena, map, "none", value_array(&arena));
    value_put(&arena, map, "nil", value_nil(&arena));
    value_json(map, &buffer);
    assert_string_equal(bytes, "{\"a\\\"b\": \"\\\\\\n\\u0009\\u001b\xc3\xa4\", \"least\": "
                               "-9223372036854775808, \"most\": 18446744073709551615, "
                               "\"none\": [], \"nil\": null}");
    value_arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_bytes_that_do_not_fit_are_counted_as_lost),
                                       cmocka_unit_test(test_value_write_json_escapes_keys_and_strings)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
