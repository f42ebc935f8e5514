#ifndef VIPD_BASE_BASE64_H
#define VIPD_BASE_BASE64_H

/*
 * Base64 (RFC 4648). OpenSSL's functions are not used, because vipctl and the layers that do no I/O do not
 * link OpenSSL.
 */

#include "base/base.h"

#define BASE64_URL_ALPHABET "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

/* The size of a buffer that holds the encoding of `len` bytes, with padding and a NUL. */
#define BASE64_ENCODED_SIZE(len) (((len) + 2) / 3 * 4 + 1)

/* Encodes `len` bytes in the standard alphabet, with padding. `ret` has BASE64_ENCODED_SIZE(len) bytes. */
void base64_encode(const uint8_t *bytes, size_t len, char *ret);

/* Encodes `len` bytes in the URL-safe alphabet, without padding. `ret` has BASE64_ENCODED_SIZE(len) bytes. */
void base64_url_encode(const uint8_t *bytes, size_t len, char *ret);

/*
 * Decodes the URL-safe base64 string `text` into the `size` bytes at `ret`, and stores the number of bytes
 * in *ret_len. Returns 0, -EINVAL if `text` is not in exactly the form that base64_url_encode() writes, or
 * -ENOBUFS if the result does not fit. After an error, `ret` may hold a part of the result.
 */
[[nodiscard]] int base64_url_decode(const char *text, uint8_t *ret, size_t size, size_t *ret_len);

#endif
