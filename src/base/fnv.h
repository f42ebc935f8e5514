#ifndef VIPD_BASE_FNV_H
#define VIPD_BASE_FNV_H

/* The FNV-1a hash function, for hash tables and digests. It does not resist an attacker. Its results are
 * stored and sent to other nodes, so they must never change. */

#include <stddef.h>
#include <stdint.h>

#define FNV64_OFFSET_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV64_PRIME UINT64_C(0x100000001b3)
#define FNV32_OFFSET_BASIS UINT32_C(0x811c9dc5)
#define FNV32_PRIME UINT32_C(0x01000193)

/* Adds `len` bytes to the 64-bit hash `hash`. A new hash starts from FNV64_OFFSET_BASIS. Returns the result.
 */
static inline uint64_t fnv64_update(uint64_t hash, const void *bytes, size_t len)
{
    const uint8_t *input = bytes;

    for (size_t i = 0; i < len; i++) {
        hash = (hash ^ input[i]) * FNV64_PRIME;
    }
    return hash;
}

/* Returns the 32-bit hash of `len` bytes. */
static inline uint32_t fnv32_hash(const void *bytes, size_t len)
{
    const uint8_t *input = bytes;
    uint32_t hash = FNV32_OFFSET_BASIS;

    for (size_t i = 0; i < len; i++) {
        hash = (hash ^ input[i]) * FNV32_PRIME;
    }
    return hash;
}

#endif
