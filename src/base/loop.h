#ifndef VIPD_BASE_LOOP_H
#define VIPD_BASE_LOOP_H

/* Arrays, and sets of slots as bits: how long they are, what is in them, loops over them. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LENGTH(array) (sizeof(array) / sizeof((array)[0]))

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
    return has_bit(set[slot / 64], slot % 64);
}

static inline void bits_put(uint64_t set[], int slot, bool has)
{
    set[slot / 64] = (set[slot / 64] & ~(1ull << slot % 64)) | (uint64_t)has << slot % 64;
}

#endif
