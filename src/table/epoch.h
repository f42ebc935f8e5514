#ifndef VIPD_TABLE_EPOCH_H
#define VIPD_TABLE_EPOCH_H

/* An administrator's takeover begins a new epoch of the cluster (docs/design/takeover.md). The logs of two
 * epochs may contradict each other, and table/branch.h decides which one wins.
 *
 * The epoch is the upper half of Raft's term. It consists of the number of takeovers, and of a rank that is
 * higher for a lower node id. Two nodes that take over independently therefore never use the same term. */

#include <stdint.h>

#define EPOCH_TERM_BITS 32
#define EPOCH_RANKS 4096u
#define EPOCH_MAX ((1u << 29) - 1)

struct epoch
{
    uint32_t number;  /* 0 until the first takeover by an administrator */
    uint64_t index;   /* the log index of the command that began the epoch */
    uint64_t awaited; /* the running members, by slot, that may still have a lease of the previous epoch */
    int64_t begun_ms; /* the Unix time of the takeover, or 0 */
};

static inline uint32_t epoch_from_term(uint64_t term)
{
    return (uint32_t)(term >> EPOCH_TERM_BITS);
}

/* Returns a term of the epoch that is lower than the terms of all its entries. */
static inline uint64_t epoch_get_base_term(uint32_t epoch)
{
    return (uint64_t)epoch << EPOCH_TERM_BITS;
}

static inline uint32_t epoch_count_takeovers(uint32_t epoch)
{
    return epoch / EPOCH_RANKS;
}

/* Returns the epoch that the node `id` begins if it takes over in `epoch`. */
static inline uint32_t epoch_get_next(uint32_t epoch, uint64_t id)
{
    uint32_t rank = EPOCH_RANKS - 1 - (uint32_t)(id % EPOCH_RANKS);

    return (epoch_count_takeovers(epoch) + 1) * EPOCH_RANKS + rank;
}

/* Returns whether the node `id` has begun `epoch`. */
static inline bool epoch_is_of_node(uint32_t epoch, uint64_t id)
{
    return epoch >= EPOCH_RANKS && epoch == epoch_get_next(epoch - EPOCH_RANKS, id);
}

#endif
