/* Tests the base64 encoder and decoder of base/base64.c. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/base64.h"

static void test_encoding_matches_the_vectors_of_rfc_4648(void **state)
{
    static const char *const ENCODED_BY_LENGTH[] = {"",         "Zg==",     "Zm8=",    "Zm9v",
                                                    "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
    char text[BASE64_ENCODED_SIZE(6)];

    for (size_t len = 0; len < countof(ENCODED_BY_LENGTH); len++) {
        base64_encode((const uint8_t *)"foobar", len, text);
        assert_string_equal(text, ENCODED_BY_LENGTH[len]);
    }
}

static void test_url_encoding_has_its_own_alphabet_and_no_padding(void **state)
{
    static const uint8_t BYTES[] = {0xfb, 0xff};
    char text[BASE64_ENCODED_SIZE(sizeof BYTES)];

    base64_encode(BYTES, sizeof BYTES, text);
    assert_string_equal(text, "+/8=");
    base64_url_encode(BYTES, sizeof BYTES, text);
    assert_string_equal(text, "-_8");
}

static void test_url_decoding_restores_bytes_of_any_length(void **state)
{
    uint8_t bytes[UINT8_MAX + 1];
    uint8_t decoded[sizeof bytes];
    char text[BASE64_ENCODED_SIZE(sizeof bytes)];

    for (size_t i = 0; i < sizeof bytes; i++) {
        bytes[i] = (uint8_t)(UINT8_MAX - i);
    }
    for (size_t len = 0; len <= sizeof bytes; len++) {
        size_t decoded_len;

        base64_url_encode(bytes, len, text);
        assert_int_equal(base64_url_decode(text, decoded, len, &decoded_len), 0);
        assert_int_equal(decoded_len, len);
        assert_memory_equal(decoded, bytes, len);
    }
}

static void test_url_decoding_rejects_invalid_or_oversized_input(void **state)
{
    static const char *const INVALID[] = {"A", "Zh", "Zg==", "+/8", "Zm 9v"};
    uint8_t bytes[3];
    size_t len;

    FOR_ALL(text, INVALID) {
        assert_int_equal(base64_url_decode(*text, bytes, sizeof bytes, &len), -EINVAL);
    }
    assert_int_equal(base64_url_decode("Zm9vYg", bytes, sizeof bytes, &len), -ENOBUFS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_encoding_matches_the_vectors_of_rfc_4648),
        cmocka_unit_test(test_url_encoding_has_its_own_alphabet_and_no_padding),
        cmocka_unit_test(test_url_decoding_restores_bytes_of_any_length),
        cmocka_unit_test(test_url_decoding_rejects_invalid_or_oversized_input),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
