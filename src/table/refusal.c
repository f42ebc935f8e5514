/* Describes the kinds of refusal, and records which nodes have refused a VIP and why. */

#include "table/refusal.h"

#include <assert.h>

/* clang-format off */
const struct refusal_type REFUSAL_TYPES[] = {
    [REFUSAL_KERNEL] = {
        .withholds_address = true,
        .begin_event = HISTORY_REFUSED,
        .end_event = HISTORY_ACCEPTED,
    },
    [REFUSAL_ATTACH] = {
        .withholds_address = true,
        .since = 7,
        .begin_event = HISTORY_REFUSED,
        .end_event = HISTORY_ACCEPTED,
    },
    [REFUSAL_UNIT] = {
        .since = 6,
        .begin_event = HISTORY_UNIT_FAILS,
        .end_event = HISTORY_UNIT_RUNS,
    },
};
/* clang-format on */
_Static_assert(LENGTH(REFUSAL_TYPES) == REFUSAL_KINDS_N, "each kind of refusal has a row");

bool refusals_equal(const struct refusal *a, const struct refusal *b)
{
    return a->kind == b->kind && a->is_long == b->is_long;
}

uint64_t vip_get_refusing_nodes(const struct vip *vip, enum refusal_kind kind)
{
    uint64_t nodes = vip->refused;

    assert(kind != REFUSAL_NONE);
    if (kind != REFUSAL_KERNEL) {
        return nodes & vip->refused_for[REFUSAL_SET(kind)];
    }
    for (int i = 0; i < REFUSAL_SETS_N; i++) {
        nodes &= ~vip->refused_for[i];
    }
    return nodes;
}

void vip_set_refusal_of_node(struct vip *vip, int node, enum refusal_kind kind, uint32_t format)
{
    uint64_t bit = 1ull << node;

    for (int i = 0; i < REFUSAL_SETS_N; i++) {
        vip->refused_for[i] &= ~bit;
    }
    if (kind == REFUSAL_NONE) {
        vip->refused &= ~bit;
        return;
    }
    vip->refused |= bit;
    if (kind != REFUSAL_KERNEL && format >= REFUSAL_TYPES[kind].since) {
        vip->refused_for[REFUSAL_SET(kind)] |= bit;
    }
}
