/* Reviews the changes that would let a database's VIP go to a replica. */

#include "api/review/rules.h"
#include "table/role_bar.h"
#include "table/vip/vip_texts.h"

static uint64_t get_role_checks(const struct table *table, const struct vip *vip)
{
    return table_checks_of(table, vip) & table->roles;
}

/* A role check that gets a weight is as good as removed, because it no longer excludes a replica. */
static bool loses_last_role_check(const struct table *table, const struct table *result, int slot)
{
    uint64_t before = get_role_checks(table, &table->vips[slot]);
    uint64_t after = get_role_checks(result, &result->vips[slot]);

    if ((before & table->required) != 0) {
        return (after & result->required) == 0;
    }
    return before != 0 && after == 0;
}

bool review_role_checks(struct review *review)
{
    const struct table *table = review->table;
    const struct table *result = review_get_result(review);

    if (result == nullptr) {
        return true;
    }
    FOR_VIPS(slot, vip, table) {
        const struct vip *after = &result->vips[slot];

        if (!vip_is_there(after) || table_get_vip_strings(table, slot).managed_by[0] != '\0' ||
            !loses_last_role_check(table, result, slot)) {
            continue;
        }
        const char *check = table->checks[__builtin_ctzll(get_role_checks(table, vip))].spec.name;
        const struct objection objection = {
            .level = OBJECTION_REFUSES,
            .cause = ERROR_UNSAFE,
            .section = "vips",
            .name = after->name,
            .attribute = "require",
            .hint = "keep it as a required role check (a list of checks replaces the previous one), or use "
                    "--force to do it anyway",
        };
        return review_object(review, &objection,
                             "VIP %s would lose its role check %s, so its clients could reach a replica or a "
                             "stale primary",
                             vip->name, check);
    }
    return true;
}

bool review_move_to_barred_node(struct review *review, const struct vip_change *vip)
{
    const struct table *table = review->table;
    int8_t target = vip->after.settings.pinned;

    if (vip->slot == SLOT_NONE || (vip->changed & VIP_SET_PINNED) == 0 || target == SLOT_NONE ||
        role_bar_find_checks_to_lift(table, &table->vips[vip->slot], target) == 0) {
        return true;
    }
    const char *name = table->vips[vip->slot].name;
    const struct objection objection = {
        .level = OBJECTION_WARNS, .cause = ERROR_UNSAFE, .section = "vips", .name = name};
    return review_object(
        review, &objection,
        "node %s may be a stale primary, and this move ends its bar: if its data is old, the "
        "clients of %s lose what they have written elsewhere",
        table->nodes[target].name, name);
}
