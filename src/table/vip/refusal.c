/* Describes the kinds of refusal, and records which nodes have refused a VIP and why. */

#include "table/vip/refusal.h"

#include <assert.h>

/* clang-format off */
const struct refusal_type REFUSAL_TYPES[] = {
    [REFUSAL_KERNEL] = {
        .condition = CONDITION_ADDRESS_REFUSED,
        .withholds_address = true,
        .begin_event = HISTORY_REFUSED,
        .end_event = HISTORY_ACCEPTED,
    },
    [REFUSAL_ATTACH] = {
        .condition = CONDITION_ATTACH_FAILED,
        .withholds_address = true,
        .since = 7,
        .begin_event = HISTORY_REFUSED,
        .end_event = HISTORY_ACCEPTED,
    },
    [REFUSAL_UNIT] = {
        .condition = CONDITION_UNIT_FAILED,
        .since = 6,
        .begin_event = HISTORY_UNIT_FAILS,
        .end_event = HISTORY_UNIT_RUNS,
    },
    [REFUSAL_CLIENTS] = {
        .condition = CONDITION_CLIENTS_UNANSWERED,
        .since = DEAD_PORTS_FORMAT,
        .has_no_events = true,
    },
};
/* clang-format on */
static_assert(countof(REFUSAL_TYPES) == REFUSAL_KINDS_N, "each kind of refusal has a row");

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

uint64_t vip_get_nodes_without_service(const struct vip *vip)
{
    return vip_get_refusing_nodes(vip, REFUSAL_UNIT) | vip_get_refusing_nodes(vip, REFUSAL_CLIENTS);
}

enum condition_kind refusal_get_condition(const struct vip *vip, enum refusal_kind kind)
{
    if (kind == REFUSAL_KERNEL && vip_is_attached(vip)) {
        return CONDITION_ATTACHED_ADDRESS_REFUSED;
    }
    return REFUSAL_TYPES[kind].condition;
}

enum refusal_kind vip_get_refusal_of_node(const struct vip *vip, int node)
{
    for (enum refusal_kind kind = REFUSAL_KERNEL; kind < REFUSAL_KINDS_N; kind++) {
        if (has_bit(vip_get_refusing_nodes(vip, kind), node)) {
            return kind;
        }
    }
    return REFUSAL_NONE;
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
