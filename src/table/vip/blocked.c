/* Keeps VIPs away from nodes that report that they cannot start their units. See blocked.h. */

#include "table/vip/blocked.h"

#include <string.h>

#include "table/vip/refusal.h"
#include "table/vip/units.h"

static_assert(BLOCKED_VIPS_MAX >= UNITS_MAX, "a report can list every VIP that has a unit");

bool blocked_vips_contain(const struct blocked_vips *blocked, int slot)
{
    FOR_FIRST(item, blocked->slots, blocked->n) {
        if (*item == slot) {
            return true;
        }
    }
    return false;
}

bool blocked_vips_equal(const struct blocked_vips *a, const struct blocked_vips *b)
{
    return a->n == b->n && memcmp(a->slots, b->slots, a->n * sizeof a->slots[0]) == 0;
}

uint64_t blocked_find_nodes(const struct table *table, int slot)
{
    uint64_t nodes = 0;

    FOR_EACH_NODE(node, host, table) {
        if (blocked_vips_contain(&host->faults.blocked, slot)) {
            nodes |= 1ull << node;
        }
    }
    return nodes;
}

void blocked_clear_refusals(struct table *table, int node)
{
    const struct blocked_vips *blocked = &table->nodes[node].faults.blocked;

    FOR_FIRST(slot, blocked->slots, blocked->n) {
        struct vip *vip = &table->vips[*slot];
        bool has_failed_there = vip->owner == node && vip->obstacles.refusal.kind != REFUSAL_NONE;

        if (!has_failed_there) {
            vip->refused &= ~(1ull << node);
        }
    }
}

void blocked_add_refusals(struct table *table)
{
    FOR_EACH_NODE(node, host, table) {
        FOR_FIRST(slot, host->faults.blocked.slots, host->faults.blocked.n) {
            struct vip *vip = &table->vips[*slot];

            /* The owner does try to start the units, and reports the result by itself. */
            if (vip_is_there(vip) && vip->owner != node && units_follow_vip(table, vip)) {
                vip_set_refusal_of_node(vip, node, REFUSAL_UNIT, table->format);
            }
        }
    }
}
