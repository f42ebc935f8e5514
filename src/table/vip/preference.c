/* Weighs the nodes for a VIP. See preference.h. */

#include "table/vip/preference.h"

static uint16_t find_weight(const struct prefer *prefers, unsigned n_prefers, int node)
{
    FOR_FIRST(prefer, prefers, n_prefers) {
        if (prefer->node == node) {
            return prefer->weight;
        }
    }
    return 0;
}

uint16_t preference_get_weight(const struct table *table, const struct vip *vip, int node)
{
    const struct group *group = vip->group == SLOT_NONE ? NULL : &table->groups[vip->group];

    if (group != NULL && group->n_prefers > 0) {
        return find_weight(group->prefers, group->n_prefers, node);
    }
    return find_weight(vip->settings.prefers, vip->settings.n_prefers, node);
}

int32_t preference_get_penalty(const struct table *table, uint64_t checks, int node)
{
    int32_t sum = 0;

    FOR_BITS(slot, checks) {
        if (has_bit(table->checks[slot].failing, node)) {
            sum += table->checks[slot].spec.weight;
        }
    }
    return sum;
}
