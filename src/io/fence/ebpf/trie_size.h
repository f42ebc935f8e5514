#ifndef VIPD_IO_FENCE_EBPF_TRIE_SIZE_H
#define VIPD_IO_FENCE_EBPF_TRIE_SIZE_H

/*
 * Sizes the packet fence's tries for kernels before Linux 5.11. A trie needs memory only for the entries that
 * it has. But those kernels charge all possible entries to the user's locked memory, and refuse 4 GiB.
 */

#include "base/base.h"

/*
 * This is enough for the most ports that the VIPs of a cluster may list. A larger trie would be charged to
 * root if the daemon runs as root, and could keep other programs of root from loading their maps.
 */
#define TRIE_CHARGED_ENTRIES_MAX (1u << 20)

/* Returns whether the kernel charges a trie for its unused entries. */
bool trie_is_charged_in_full(void);

/*
 * Returns how many of the `n_wanted` entries a trie gets on such a kernel. `entry_size` is the size of a key
 * and a value together, and `limit` is RLIMIT_MEMLOCK.
 */
uint32_t trie_choose_charged_entries(uint32_t n_wanted, size_t entry_size, uint64_t limit);

#endif
