#ifndef VIPD_BASE_BASE_H
#define VIPD_BASE_BASE_H

/* What every file may use: the parts of libc that do no I/O by themselves, and the idioms of docs/architecture.md. */

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Errors: a function returns 0, a negative errno (fatal or foreign, forwarded as it is), or a positive outcome that
 * its own header names and that the caller must handle. */
#define NODISCARD __attribute__((warn_unused_result))
#define PRINTF(fmt, args) __attribute__((format(printf, fmt, args)))

/* Of a variable: function(&variable) is called when its block is left. */
#define CLEANUP(function) __attribute__((cleanup(function)))

/* As <sys/param.h> has them. The result is evaluated twice. */
#ifndef MIN
#define MIN(a, b) (((a) < (b)) ? (a) : (b))
#define MAX(a, b) (((a) > (b)) ? (a) : (b))
#endif

/* ------------------------------------------------------------------ texts in arrays of char: what does not fit is cut off */

#define TEXT_PRINT(array, ...) snprintf(array, sizeof(array), __VA_ARGS__)
#define TEXT_COPY(array, text) text_copy(array, LENGTH(array), text)

/* Whether all of it fits. */
static inline bool text_copy(char *to, size_t size, const char *text)
{
    size_t len = 0;

    for (; len < size - 1 && text[len] != '\0'; len++) {
        to[len] = text[len];
    }
    to[len] = '\0';
    return text[len] == '\0';
}

/* The first `len` bytes of a text and zeros behind them, so that equal texts are equal bytes. False, and nothing is written: they do not fit. */
static inline bool text_fill(char *to, size_t size, const char *text, size_t len)
{
    if (len < size) {
        memset((char *)memcpy(to, text, len) + len, 0, size - len);
    }
    return len < size;
}

static inline bool streq(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

/* ------------------------------------------------------------------ arrays */

#define LENGTH(array) (sizeof(array) / sizeof((array)[0]))

/* Declare `item`, which points to each of the first n items of an array, or to each of all. `n` is evaluated in each round. */
#define FOR_FIRST(item, array, n) for (__typeof__((array)[0]) *item = (array); item - (array) < (ptrdiff_t)(n); item++) // NOLINT(bugprone-macro-parentheses)
#define FOR_ALL(item, array) FOR_FIRST(item, array, LENGTH(array))

/* ------------------------------------------------------------------ sets of slots, as bits */

/* Declares `slot`, which is each member of a set of 64, the lowest first. The set is evaluated once. */
#define FOR_BITS(slot, set) \
    for (struct { uint64_t left; bool once; } slot##_of = {(set), true}; slot##_of.once; slot##_of.once = false) \
        for (int slot; (slot = bits_take(&slot##_of.left)) >= 0;)

/* Takes the lowest member out of the set; -1: there is none. */
static inline int bits_take(uint64_t *set)
{
    int slot = *set != 0 ? __builtin_ctzll(*set) : -1;
    *set &= *set - 1;
    return slot;
}

static inline bool has_bit(uint64_t set, int slot)
{
    return (set >> slot & 1) != 0;
}

/* Larger sets are arrays of these. */
static inline bool bits_have(const uint64_t set[], int slot)
{
    return has_bit(set[slot >> 6], slot & 63);
}

static inline void bits_put(uint64_t set[], int slot, bool has)
{
    set[slot >> 6] = (set[slot >> 6] & ~(1ull << (slot & 63))) | (uint64_t)has << (slot & 63);
}

#endif
