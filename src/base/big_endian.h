#ifndef VIPD_BASE_BIG_ENDIAN_H
#define VIPD_BASE_BIG_ENDIAN_H

/* Reads and writes unsigned big-endian integers of one to eight bytes. The caller checks the bounds. */

#include <stddef.h>
#include <stdint.h>

/* Writes the lowest `size` bytes of `number` in big-endian order. Returns the position after them. */
static inline uint8_t *big_endian_put(uint8_t *to, uint64_t number, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        to[i] = (uint8_t)(number >> 8 * (size - 1 - i));
    }
    return to + size;
}

/* Returns the big-endian integer of `size` bytes at `from`. */
static inline uint64_t big_endian_get(const uint8_t *from, size_t size)
{
    uint64_t number = 0;

    for (size_t i = 0; i < size; i++) {
        number = number << 8 | from[i];
    }
    return number;
}

/* Reads the big-endian integer of `size` bytes at *cursor, and advances *cursor past it. Returns the integer.
 */
static inline uint64_t big_endian_consume(const uint8_t **cursor, size_t size)
{
    uint64_t number = big_endian_get(*cursor, size);

    *cursor += size;
    return number;
}

#endif
