/* Reviews the changes that would let a database's VIP go to a replica. */

#include "api/review/rules.h"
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
