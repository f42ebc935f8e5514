#ifndef VIPD_BASE_UTF16_H
#define VIPD_BASE_UTF16_H

/* Converts UTF-16, which PowerShell and editors on Windows write, to UTF-8. iconv() is not used, because it
 * needs gconv modules that small container images lack. */

#include <stdbool.h>
#include <stddef.h>

/* The size of a buffer that holds the UTF-8 form of `size` bytes of UTF-16, with a NUL. */
#define UTF16_CONVERTED_SIZE(size) ((size) / 2 * 3 + 1)

/* Returns true if the bytes begin with a UTF-16 byte-order mark. */
bool utf16_has_byte_order_mark(const char *bytes, size_t size);

/* Returns true if the bytes appear to be UTF-16: they begin with a byte-order mark, or exactly one of the
 * first two bytes is NUL. */
bool utf16_is_detected(const char *bytes, size_t size);

/* Converts bytes for which utf16_is_detected() is true to NUL-terminated UTF-8 in `ret`, which has
 * UTF16_CONVERTED_SIZE(size) bytes. The byte-order mark is dropped, and an unpaired surrogate becomes U+FFFD.
 * Returns the length of the result. The function keeps no other copy, so it is suitable for secrets. */
size_t utf16_to_utf8_in_buffer(const char *bytes, size_t size, char *ret);

/* Calls utf16_to_utf8_in_buffer() with a newly allocated buffer, and stores the length of the result in
 * *ret_size. Returns the buffer, which the caller frees, or NULL if there is no memory. */
char *utf16_to_utf8(const char *bytes, size_t size, size_t *ret_size);

#endif
