#ifndef VIPD_TABLE_VIP_STATELESS_H
#define VIPD_TABLE_VIP_STATELESS_H

/* The servers behind a stateless VIP may run on several nodes at once (docs/design/stateless.md). Every other
 * VIP is exclusive. */

#include "table/format.h"
#include "table/table.h"

/* Returns whether the VIP is stateless. The leader refuses the attribute for a VIP that must exist only once,
 * but two concurrent changes can produce such a VIP. It then counts as exclusive. */
bool stateless_applies_to_vip(const struct table *table, const struct vip *vip);

/* Returns whether any VIP has the attribute `stateless`. */
bool stateless_is_used(const struct table *table);

/* Returns whether there are enabled VIPs, and all of them can be served without a quorum. */
bool stateless_covers_all_vips(const struct table *table);

static inline uint64_t stateless_get_holdings_bit(unsigned slot)
{
    return UINT64_C(1) << slot % 64;
}

/* Returns whether a node's `holdings` list the VIP in `slot`. Holdings are the VIPs that a node serves
 * without a quorum, with one bit for all slots that are equal modulo 64. A wrong result can cause a needless
 * move. */
static inline bool stateless_is_in_holdings(uint64_t holdings, unsigned slot)
{
    return (holdings & stateless_get_holdings_bit(slot)) != 0;
}

#define STATELESS_HOLDINGS_WORDS 16

/* The VIPs that each node serves without a quorum. Slots that are equal modulo 1,024 share a bit. */
struct link_holdings
{
    uint64_t nodes; /* those that serve any */
    uint64_t of[NODES_MAX][STATELESS_HOLDINGS_WORDS];
};

static inline unsigned stateless_get_holdings_word(unsigned slot)
{
    return slot / 64 % STATELESS_HOLDINGS_WORDS;
}

/* Returns what makes the VIP exclusive in spite of its attribute, or NULL. */
const char *stateless_find_exclusive_feature(const struct table *table, const struct vip *vip);

#endif
