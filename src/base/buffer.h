#ifndef VIPD_BASE_BUFFER_H
#define VIPD_BASE_BUFFER_H

/* Builds strings in memory of a fixed size, without allocation. The string always ends with a NUL. Bytes that
 * do not fit are dropped and counted. */

#include "base/base.h"

struct buffer
{
    char *bytes;
    size_t size; /* capacity in bytes, including the NUL; at least 1 */
    size_t used; /* length of the string */
    size_t lost; /* number of bytes that were dropped because the buffer was full */
};

/* Returns an empty buffer that writes into the `size` bytes at `bytes`. The caller owns that memory. */
struct buffer buffer_from_array(char *bytes, size_t size);

/* Appends `n` bytes to the buffer. */
void buffer_append_bytes(struct buffer *buffer, const char *bytes, size_t n);

/* Appends a NUL-terminated string to the buffer. */
void buffer_append(struct buffer *buffer, const char *text);

/* Formats a string as printf() does, and appends it to the buffer. */
void buffer_print(struct buffer *buffer, const char *format, ...) PRINTF(2, 3);

/* Starts the next item of a list: appends `separator` unless the buffer is empty. Returns `buffer`. */
struct buffer *buffer_append_separator(struct buffer *buffer, const char *separator);

/* Truncates the string in the buffer to the length `used`. */
void buffer_truncate(struct buffer *buffer, size_t used);

/* Formats a string into `ret` as snprintf() does. Returns `ret`. */
char *text_format(char *ret, size_t size, const char *format, ...) PRINTF(3, 4);

/*
 * FORMAT_TEMP() formats a string as printf() does, into a temporary array that lives until the end of the
 * enclosing block.
 */
#define FORMAT_TEMP_SIZE 4096
#define FORMAT_TEMP(...) text_format((char[FORMAT_TEMP_SIZE]){0}, FORMAT_TEMP_SIZE, __VA_ARGS__)

/* Formats a Unix time in milliseconds as local time, with a format of strftime(). Returns `ret`, or "" if the
 * time cannot be formatted. */
#define CLOCK_TEXT_SIZE 64
const char *clock_format(int64_t ms, const char *format, char ret[CLOCK_TEXT_SIZE]);

/* CLOCK_TEXT() calls clock_format() with a temporary array that lives until the end of the enclosing block.
 */
#define CLOCK_TEXT(ms, format) clock_format(ms, format, (char[CLOCK_TEXT_SIZE]){0})

/* Writes two hexadecimal digits for each of `n` bytes, and a NUL. Returns `ret`. */
const char *hex_format(const uint8_t *bytes, size_t n, char *ret);

/* Returns the English plural suffix for a count of `n`: "" for 1, otherwise "s". */
static inline const char *plural(uint64_t n)
{
    return n == 1 ? "" : "s";
}

#endif
