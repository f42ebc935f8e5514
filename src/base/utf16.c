/* Detection of UTF-16 (RFC 2781) and its conversion to UTF-8. */

#include "base/utf16.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define UNIT_SIZE 2 /* bytes in a UTF-16 code unit */
#define REPLACEMENT_CHARACTER 0xfffdu
#define HIGH_SURROGATE_MIN 0xd800u
#define LOW_SURROGATE_MIN 0xdc00u
#define LOW_SURROGATE_MAX 0xdfffu
#define SURROGATE_BITS 10          /* bits of the code point in each surrogate */
#define SUPPLEMENTARY_MIN 0x10000u /* the first code point that needs a surrogate pair */

bool utf16_has_byte_order_mark(const char *bytes, size_t size)
{
    if (size < UNIT_SIZE) {
        return false;
    }
    return memcmp(bytes, "\xff\xfe", UNIT_SIZE) == 0 || memcmp(bytes, "\xfe\xff", UNIT_SIZE) == 0;
}

bool utf16_is_detected(const char *bytes, size_t size)
{
    if (size < UNIT_SIZE) {
        return false;
    }
    return utf16_has_byte_order_mark(bytes, size) || (bytes[0] == '\0') != (bytes[1] == '\0');
}

static uint32_t read_code_unit(const unsigned char *bytes, bool is_big_endian)
{
    if (is_big_endian) {
        return (uint32_t)bytes[0] << 8 | bytes[1];
    }
    return (uint32_t)bytes[1] << 8 | bytes[0];
}

/* Decodes the first UTF-16 character in `size` bytes, which hold at least one code unit. Returns the number
 * of bytes that the character occupies. */
static size_t decode_utf16_character(const unsigned char *bytes, size_t size, bool is_big_endian,
                                     uint32_t *ret_code)
{
    uint32_t first = read_code_unit(bytes, is_big_endian);

    if (first < HIGH_SURROGATE_MIN || first > LOW_SURROGATE_MAX) {
        *ret_code = first;
        return UNIT_SIZE;
    }
    if (first < LOW_SURROGATE_MIN && size >= 2 * UNIT_SIZE) {
        uint32_t second = read_code_unit(bytes + UNIT_SIZE, is_big_endian);

        if (second >= LOW_SURROGATE_MIN && second <= LOW_SURROGATE_MAX) {
            *ret_code = SUPPLEMENTARY_MIN +
                        ((first - HIGH_SURROGATE_MIN) << SURROGATE_BITS | (second - LOW_SURROGATE_MIN));
            return 2 * UNIT_SIZE;
        }
    }
    *ret_code = REPLACEMENT_CHARACTER;
    return UNIT_SIZE;
}

static size_t count_utf8_continuation_bytes(uint32_t code)
{
    if (code < 0x80) {
        return 0;
    }
    if (code < 0x800) {
        return 1;
    }
    return code < SUPPLEMENTARY_MIN ? 2 : 3;
}

/* Writes the code point as UTF-8. Returns the number of bytes written. */
static size_t encode_utf8_character(char *to, uint32_t code)
{
    static const unsigned char LEAD_BYTE_PREFIXES[] = {0, 0xc0, 0xe0, 0xf0};
    size_t n_continuations = count_utf8_continuation_bytes(code);

    for (size_t i = n_continuations; i > 0; i--) {
        to[i] = (char)(0x80 | (code & 0x3f));
        code >>= 6;
    }
    to[0] = (char)(LEAD_BYTE_PREFIXES[n_continuations] | code);
    return n_continuations + 1;
}

size_t utf16_to_utf8_in_buffer(const char *bytes, size_t size, char *ret)
{
    const unsigned char *input = (const unsigned char *)bytes;
    bool is_big_endian = input[0] == 0xfe || input[0] == 0;
    bool has_mark = input[0] >= 0xfe;
    size_t offset = has_mark ? UNIT_SIZE : 0;
    size_t len = 0;

    while (offset + UNIT_SIZE <= size) {
        uint32_t code;

        offset += decode_utf16_character(input + offset, size - offset, is_big_endian, &code);
        len += encode_utf8_character(ret + len, code);
    }
    ret[len] = '\0';
    return len;
}

char *utf16_to_utf8(const char *bytes, size_t size, size_t *ret_size)
{
    char *text = malloc(UTF16_CONVERTED_SIZE(size));

    if (text == NULL) {
        *ret_size = 0;
        return NULL;
    }
    *ret_size = utf16_to_utf8_in_buffer(bytes, size, text);
    return text;
}
