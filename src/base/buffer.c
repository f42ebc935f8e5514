#include "base/buffer.h"

#include <time.h>

struct buffer buffer_of(char *bytes, size_t size)
{
    bytes[0] = '\0';
    return (struct buffer){.bytes = bytes, .size = size};
}

/* Counts `n` more bytes; how many of them fit. */
static size_t take_room(struct buffer *buffer, size_t n)
{
    size_t room = buffer->size - 1 - buffer->used, fit = MIN(n, room);

    buffer->lost += n - fit;
    buffer_cut(buffer, buffer->used + fit);
    return fit;
}

void buffer_add(struct buffer *buffer, const char *bytes, size_t n)
{
    char *to = buffer->bytes + buffer->used;

    memcpy(to, bytes, take_room(buffer, n));
}

void buffer_put(struct buffer *buffer, const char *text)
{
    buffer_add(buffer, text, strlen(text));
}

void buffer_print(struct buffer *buffer, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int n = vsnprintf(buffer->bytes + buffer->used, buffer->size - buffer->used, format, args);
    va_end(args);
    take_room(buffer, n > 0 ? (size_t)n : 0);
}

char *text_format(char *ret, size_t size, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(ret, size, format, args);
    va_end(args);
    return ret;
}

struct buffer *buffer_next(struct buffer *buffer, const char *between)
{
    buffer_put(buffer, buffer->used > 0 ? between : "");
    return buffer;
}

void buffer_cut(struct buffer *buffer, size_t used)
{
    buffer->used = used;
    buffer->bytes[used] = '\0';
}

const char *clock_format(int64_t ms, const char *format, char ret[CLOCK_TEXT_SIZE])
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm;

    return localtime_r(&seconds, &tm) != NULL && strftime(ret, CLOCK_TEXT_SIZE, format, &tm) > 0 ? ret : "";
}

const char *hex_format(const uint8_t *bytes, size_t n, char *ret)
{
    for (size_t i = 0; i < n; i++) {
        snprintf(ret + 2 * i, 3, "%02x", bytes[i]);
    }
    ret[2 * n] = '\0';
    return ret;
}
