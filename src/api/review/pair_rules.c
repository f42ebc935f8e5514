/* Reviews the exclusive VIPs that a change gives to a pair (docs/design/pairs.md). */

#include "api/problems/pair.h"
#include "api/review/rules.h"
#include "table/arbiter.h"

/* Returns whether the VIP in `slot` was exclusive before the change, with the same address. */
static bool was_exclusive(const struct table *table, int slot, const struct vip *changed)
{
    const struct vip *vip = &table->vips[slot];

    return arbiter_is_needed_by_vip(table, vip) && addr_equal(&vip->address.addr, &changed->address.addr);
}

bool review_exclusive_vips_of_pair(struct review *review)
{
    enum command_type type = review->command->type;
    bool may_matter = type == COMMAND_VIP_ADD || type == COMMAND_VIP_SET || type == COMMAND_GROUP_SET ||
                      type == COMMAND_SETTINGS || type == COMMAND_APPLY;

    if (!may_matter || review->offline_errors != NULL ||
        !arbiter_awaits_choice(review->table, review_get_settings(review))) {
        return true;
    }
    const struct table *result = review_get_result(review);
    if (result == NULL) {
        return true;
    }
    FOR_VIPS(slot, vip, result) {
        if (!arbiter_is_needed_by_vip(result, vip) || was_exclusive(review->table, slot, vip)) {
            continue;
        }
        const struct objection objection = {
            .level = OBJECTION_REFUSES,
            .cause = ERROR_UNSAFE,
            .section = "vips",
            .name = vip->name,
            .hint = "if its server may run on both nodes at once, use --stateless yes. "
                    "Otherwise, " API_PAIR_CHOICES,
        };
        return review_object(review, &objection,
                             "VIP %s would be exclusive, and would not fail over: the two nodes have no "
                             "tie-breaker",
                             vip->name);
    }
    if (arbiter_is_unset(&review->table->settings) || !arbiter_is_missing(result)) {
        return true;
    }
    const struct objection objection = {
        .level = OBJECTION_WARNS, .cause = ERROR_UNSAFE, .section = "settings", .hint = API_PAIR_CHOICES};
    return review_object(review, &objection,
                         "the arbiter becomes unset, so the exclusive VIPs of this pair do not fail over");
}
