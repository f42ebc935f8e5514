#ifndef VIPD_IO_FENCE_EBPF_HINTS_H
#define VIPD_IO_FENCE_EBPF_HINTS_H

/* Writes the packet fence's array `hints` (docs/design/fence.md#the-shortcut). The programs skip a map for an
 * address that lacks its hint. So a caller must add a hint BEFORE it adds the map's entry, and remove the
 * hint only AFTER the entry is gone. Only one thread may call these functions, unless stated otherwise. */

#include <stddef.h>
#include <stdint.h>

#include "io/fence/ebpf/hints_map.h"
#include "io/fence/ebpf/map.h"

struct hints;

/* Returns a writer for `array`, which must be zeros and outlive it, or nullptr if there is no memory. */
[[nodiscard]] struct hints *hints_new(uint64_t array[static FENCE_HINT_WORDS]);

/* Frees the writer, which may be nullptr. The array keeps its content. */
void hints_free(struct hints *hints);

/* Gives a hint to `n` addresses, which may have it already. Returns 0 or -ENOMEM. */
[[nodiscard]] int hints_add(struct hints *hints, const struct fence_key *keys, size_t n,
                            enum fence_hint hint);

/* Takes a hint from `n` addresses, which need not have it. */
void hints_remove(struct hints *hints, const struct fence_key *keys, size_t n, enum fence_hint hint);

/* Adds a hint for one of several entries of an address. Returns 0 or -ENOMEM. */
[[nodiscard]] int hints_retain(struct hints *hints, const struct fence_key *key, enum fence_hint hint);

/* Undoes one hints_retain(). The last one removes the hint. */
void hints_release(struct hints *hints, const struct fence_key *key, enum fence_hint hint);

/* Sets FENCE_HINT_LEARNT_BIT for an address. Any thread may call this function. */
void hints_add_learnt(const struct hints *hints, const struct fence_key *key);

#endif
