/* Which nodes a unit may be given, and the best of them (steps 5 to 7 of the ladder in plan.c). */

#include "placement/plan_private.h"

uint64_t plan_candidates(const struct plan *plan, int unit)
{
    return plan->scratch->able[unit] & plan->open & ~plan_forbidden(plan, unit);
}

int plan_best(const struct plan *plan, int unit, uint64_t nodes)
{
    const uint32_t *load = plan->scratch->load;
    int32_t weight = 0;
    int chosen = SLOT_NONE;

    FOR_BITS(node, plan_select_readiest(plan, unit, nodes)) {
        int32_t own = plan_weight(plan, unit, node);

        if (chosen == SLOT_NONE || own > weight ||
            (own == weight && plan_more(plan, node, load[node]) < plan_more(plan, chosen, load[chosen]))) {
            chosen = node;
            weight = own;
        }
    }
    return chosen;
}
