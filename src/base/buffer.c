/* Building and formatting of strings in memory of a fixed size. */

#include "base/buffer.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

struct buffer buffer_from_array(char *bytes, size_t size)
{
    bytes[0] = '\0';
    return (struct buffer){.bytes = bytes, .size = size};
}

/*
 * Increases the string's length by `n` bytes, or by as many as fit, without writing those bytes. The bytes
 * that do not fit are counted in `lost`. Returns the number of bytes that fit.
 */
static size_t extend_string_length(struct buffer *buffer, size_t n)
{
    size_t n_free = buffer->size - 1 - buffer->used;
    size_t n_fitting = MIN(n, n_free);

    buffer->lost += n - n_fitting;
    buffer_truncate(buffer, buffer->used + n_fitting);
    return n_fitting;
}

void buffer_append_bytes(struct buffer *buffer, const char *bytes, size_t n)
{
    char *to = buffer->bytes + buffer->used;

    memcpy(to, bytes, extend_string_length(buffer, n));
}

void buffer_append(struct buffer *buffer, const char *text)
{
    buffer_append_bytes(buffer, text, strlen(text));
}

void buffer_print(struct buffer *buffer, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int n = vsnprintf(buffer->bytes + buffer->used, buffer->size - buffer->used, format, args);
    va_end(args);
    extend_string_length(buffer, n > 0 ? (size_t)n : 0);
}

char *text_format(char *ret, size_t size, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(ret, size, format, args);
    va_end(args);
    return ret;
}

struct buffer *buffer_append_separator(struct buffer *buffer, const char *separator)
{
    if (buffer->used > 0) {
        buffer_append(buffer, separator);
    }
    return buffer;
}

void buffer_truncate(struct buffer *buffer, size_t used)
{
    buffer->used = used;
    buffer->bytes[used] = '\0';
}

const char *clock_format(int64_t ms, const char *format, char ret[CLOCK_TEXT_SIZE])
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;

    if (localtime_r(&seconds, &tm) == NULL) {
        return "";
    }
    if (strftime(ret, CLOCK_TEXT_SIZE, format, &tm) == 0) {
        return "";
    }
    return ret;
}

const char *hex_format(const uint8_t *bytes, size_t n, char *ret)
{
    for (size_t i = 0; i < n; i++) {
        snprintf(ret + 2 * i, 3, "%02x", bytes[i]);
    }
    ret[2 * n] = '\0';
    return ret;
}
