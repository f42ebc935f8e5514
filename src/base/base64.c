/* Base64 encoding and decoding. */

#include "base/base64.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#define BITS_PER_DIGIT 6
#define DIGIT_MASK 0x3fu
#define DIGITS_PER_GROUP 4

static const char STANDARD_ALPHABET[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
static const char URL_ALPHABET[] = BASE64_URL_ALPHABET;

/* Writes the base64 digits of `len` bytes, without padding or a NUL. Returns the number of digits. */
static size_t encode_digits(const uint8_t *bytes, size_t len, const char *alphabet, char *ret)
{
    uint32_t bits = 0;
    unsigned n_bits = 0;
    size_t n_digits = 0;

    for (size_t i = 0; i < len; i++) {
        bits = bits << CHAR_BIT | bytes[i];
        n_bits += CHAR_BIT;
        while (n_bits >= BITS_PER_DIGIT) {
            n_bits -= BITS_PER_DIGIT;
            ret[n_digits++] = alphabet[bits >> n_bits & DIGIT_MASK];
        }
    }
    if (n_bits > 0) {
        ret[n_digits++] = alphabet[bits << (BITS_PER_DIGIT - n_bits) & DIGIT_MASK];
    }
    return n_digits;
}

void base64_encode(const uint8_t *bytes, size_t len, char *ret)
{
    size_t n_digits = encode_digits(bytes, len, STANDARD_ALPHABET, ret);

    while (n_digits % DIGITS_PER_GROUP != 0) {
        ret[n_digits++] = '=';
    }
    ret[n_digits] = '\0';
}

void base64_url_encode(const uint8_t *bytes, size_t len, char *ret)
{
    size_t n_digits = encode_digits(bytes, len, URL_ALPHABET, ret);

    ret[n_digits] = '\0';
}

int base64_url_decode(const char *text, uint8_t *ret, size_t size, size_t *ret_len)
{
    uint32_t bits = 0;
    unsigned n_bits = 0;
    size_t len = 0;

    for (; *text != '\0'; text++) {
        const char *digit = strchr(URL_ALPHABET, *text);
        if (digit == NULL) {
            return -EINVAL;
        }
        bits = bits << BITS_PER_DIGIT | (uint32_t)(digit - URL_ALPHABET);
        n_bits += BITS_PER_DIGIT;
        if (n_bits < CHAR_BIT) {
            continue;
        }
        if (len == size) {
            return -ENOBUFS;
        }
        n_bits -= CHAR_BIT;
        ret[len++] = (uint8_t)(bits >> n_bits);
    }

    /*
     * Input that the encoder cannot have written is rejected: a last digit that contributes to no byte, or
     * unused bits that are not zero.
     */
    uint32_t unused_bits = bits & ((1u << n_bits) - 1);
    if (n_bits == BITS_PER_DIGIT || unused_bits != 0) {
        return -EINVAL;
    }
    *ret_len = len;
    return 0;
}
