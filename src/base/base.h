#ifndef VIPD_BASE_BASE_H
#define VIPD_BASE_BASE_H

/* Definitions that every source file may use: the basic headers of libc, compiler attributes, and helpers for
 * strings, arrays and bit sets. See "Idioms" in docs/dev/architecture.md. */

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdckdint.h>
#include <stdcountof.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PRINTF(fmt, args) __attribute__((format(printf, fmt, args)))

/* When a variable with this attribute goes out of scope, function(&variable) is called. */
#define CLEANUP(function) __attribute__((cleanup(function)))

/* MIN() and MAX() are the same as in <sys/param.h>: they evaluate the chosen argument twice. */
#ifndef MIN
#define MIN(a, b) (((a) < (b)) ? (a) : (b))
#define MAX(a, b) (((a) > (b)) ? (a) : (b))
#endif

/* TEXT_PRINT() and TEXT_COPY() write a string into an array of char, and truncate what does not fit. */
#define TEXT_PRINT(array, ...) snprintf(array, sizeof(array), __VA_ARGS__)
#define TEXT_COPY(array, text) text_copy(array, countof(array), text)

/* Copies `text` into the `size` bytes at `to`, always with a NUL. Returns false if the copy is truncated. */
static inline bool text_copy(char *to, size_t size, const char *text)
{
    size_t len = 0;

    for (; len < size - 1 && text[len] != '\0'; len++) {
        to[len] = text[len];
    }
    to[len] = '\0';
    return text[len] == '\0';
}

/* Copies `len` bytes of `text` to `to` and pads with zeros up to `size`, so that equal strings can be
 * compared with memcmp(). Returns false, and writes nothing, if the bytes and a NUL do not fit. */
static inline bool text_copy_padded(char *to, size_t size, const char *text, size_t len)
{
    if (len >= size) {
        return false;
    }
    memcpy(to, text, len);
    memset(to + len, 0, size - len);
    return true;
}

static inline bool streq(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

/* FOR_FIRST() declares the pointer `item` and moves it over the first `n` elements of an array; `n` is
 * evaluated in every iteration. FOR_ALL() does that for the whole array. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `item` is a declarator. */
#define FOR_FIRST(item, array, n)                                                                            \
    for (typeof((array)[0]) *item = (array); item - (array) < (ptrdiff_t)(n); item++)
/* NOLINTEND(bugprone-macro-parentheses) */
#define FOR_ALL(item, array) FOR_FIRST(item, array, countof(array))

/* FOR_BITS() declares the int `slot` and sets it to the index of each bit that is set in the 64-bit `set`,
 * lowest first. `set` is evaluated once. */
/* clang-format off */
#define FOR_BITS(slot, set) \
    for (struct { uint64_t left; bool once; } slot##_of = {(set), true}; slot##_of.once; slot##_of.once = false) \
        for (int slot; (slot = bits_pop_lowest(&slot##_of.left)) >= 0;)
/* clang-format on */

/* Clears the lowest bit that is set in *set. Returns its index, or -1 if no bit is set. */
static inline int bits_pop_lowest(uint64_t *set)
{
    int slot = *set != 0 ? __builtin_ctzll(*set) : -1;
    *set &= *set - 1;
    return slot;
}

static inline bool has_bit(uint64_t set, int slot)
{
    return (set >> slot & 1) != 0;
}

/* Returns true if bit `slot` is set in a bit set that is stored as an array of 64-bit words. */
static inline bool bitset_test(const uint64_t set[], int slot)
{
    return has_bit(set[slot >> 6], slot & 63);
}

/* Sets or clears bit `slot` in a bit set that is stored as an array of 64-bit words. */
static inline void bitset_assign(uint64_t set[], int slot, bool value)
{
    uint64_t *word = &set[slot >> 6];
    uint64_t mask = UINT64_C(1) << (slot & 63);

    *word = value ? *word | mask : *word & ~mask;
}

#endif
