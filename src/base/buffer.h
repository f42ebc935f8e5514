#ifndef VIPD_BASE_BUFFER_H
#define VIPD_BASE_BUFFER_H

/* A text that is written piece by piece into memory of a fixed size. It always ends with a NUL; what does not fit is counted and left out. */

#include "base/base.h"

struct buffer
{
    char *bytes;
    size_t size; /* 1 at least */
    size_t used, lost;
};

/* An empty one. */
struct buffer buffer_of(char *bytes, size_t size);
void buffer_add(struct buffer *buffer, const char *bytes, size_t n);
void buffer_put(struct buffer *buffer, const char *text);
void buffer_print(struct buffer *buffer, const char *format, ...) PRINTF(2, 3);
/* Writes `between`, unless it is empty; returns it, for the next item of a list. */
struct buffer *buffer_next(struct buffer *buffer, const char *between);
/* Takes back what was written since it had that length. */
void buffer_cut(struct buffer *buffer, size_t used);

/* As snprintf(), and returns `ret`. A PHRASE() lives as long as the caller's block. */
#define PHRASE_SIZE 4096
#define PHRASE(...) text_format((char[PHRASE_SIZE]){0}, PHRASE_SIZE, __VA_ARGS__)
char *text_format(char *ret, size_t size, const char *format, ...) PRINTF(3, 4);

/* A Unix time in local time, by a format of strftime(); "" if it has none. The text lives as long as the caller's block. */
#define CLOCK_TEXT_SIZE 64
#define CLOCK_TEXT(ms, format) clock_format(ms, format, (char[CLOCK_TEXT_SIZE]){0})
const char *clock_format(int64_t ms, const char *format, char ret[CLOCK_TEXT_SIZE]);

/* Two digits for each of n bytes, and a NUL; returns ret. */
const char *hex_format(const uint8_t *bytes, size_t n, char *ret);

/* Behind a noun of which there are `n`. */
static inline const char *plural(uint64_t n)
{
    return n == 1 ? "" : "s";
}

#endif
