/* Sizes the packet fence's tries; see trie_size.h. */

#include "io/fence/ebpf/trie_size.h"

#include <bpf/bpf.h>
#include <errno.h>

#include "base/heap.h"

/* The kernel adds a header of this size to each entry. */
#define NODE_HEADER_SIZE 40

/* The fence has two tries and several smaller maps, and a restart has two fences at once. */
#define LIMIT_DIVISOR 8

bool trie_is_charged_in_full(void)
{
    LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_NO_PREALLOC);

    /* Distributions backport the newer accounting, so the kernel's version does not tell. */
    AUTO_CLOSE int fd =
        bpf_map_create(BPF_MAP_TYPE_LPM_TRIE, NULL, sizeof(uint64_t), sizeof(uint64_t), INT32_MAX, &options);
    return fd == -E2BIG;
}

uint32_t trie_choose_charged_entries(uint32_t n_wanted, size_t entry_size, uint64_t limit)
{
    uint64_t n_affordable = limit / LIMIT_DIVISOR / (NODE_HEADER_SIZE + entry_size);
    uint32_t n_entries = MIN(n_wanted, TRIE_CHARGED_ENTRIES_MAX);

    /* With no entry, the kernel would report an invalid map instead of the limit. */
    return (uint32_t)MAX(MIN(n_entries, n_affordable), 1);
}
