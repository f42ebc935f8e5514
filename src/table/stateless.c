/* Decides which VIPs may be stateless. See stateless.h. */

#include "table/stateless.h"

#include "base/buffer.h"
#include "table/units.h"

static bool requires_role_check(const struct table *table, const struct vip *vip)
{
    FOR_BITS(check, table_checks_of(table, vip)) {
        if (table->checks[check].spec.role) {
            return true;
        }
    }
    return false;
}

/* Returns what makes the VIP exclusive in spite of its attribute, or NULL. */
static const char *find_exclusive_feature(const struct table *table, const struct vip *vip)
{
    if (vip_is_attached(vip)) {
        return "an attach program, whose provider sends it to only one node";
    }
    if (units_follow_vip(table, vip)) {
        return "a unit, which must run on only one node";
    }
    if (requires_role_check(table, vip)) {
        return "a role check, which only one node should pass";
    }
    return NULL;
}

bool stateless_applies_to_vip(const struct table *table, const struct vip *vip)
{
    return vip->settings.stateless && vip_is_there(vip) && find_exclusive_feature(table, vip) == NULL;
}

bool stateless_covers_all_vips(const struct table *table)
{
    bool has_vips = false;

    FOR_VIPS(slot, vip, table) {
        if (!vip->settings.enabled) {
            continue;
        }
        if (!stateless_applies_to_vip(table, vip) || !vip_is_announced(vip)) {
            return false;
        }
        has_vips = true;
    }
    return has_vips;
}

bool stateless_is_used(const struct table *table)
{
    FOR_VIPS(slot, vip, table) {
        if (vip->settings.stateless) {
            return true;
        }
    }
    return false;
}

static bool validate_groups(const struct table *table, char ret_error[STATELESS_ERROR_SIZE])
{
    const struct vip *first_of_group[GROUPS_MAX] = {0};

    FOR_VIPS(slot, vip, table) {
        if (vip->group == SLOT_NONE) {
            continue;
        }
        const struct vip *first = first_of_group[vip->group];
        if (first == NULL) {
            first_of_group[vip->group] = vip;
        } else if (first->settings.stateless != vip->settings.stateless) {
            text_format(ret_error, STATELESS_ERROR_SIZE,
                        "group %s cannot have both the stateless VIP %s and the exclusive VIP %s",
                        table->groups[vip->group].name, vip->settings.stateless ? vip->name : first->name,
                        vip->settings.stateless ? first->name : vip->name);
            return false;
        }
    }
    return true;
}

bool stateless_validate_table(const struct table *table, char ret_error[STATELESS_ERROR_SIZE])
{
    FOR_VIPS(slot, vip, table) {
        const char *feature = vip->settings.stateless ? find_exclusive_feature(table, vip) : NULL;

        if (feature != NULL) {
            text_format(ret_error, STATELESS_ERROR_SIZE, "VIP %s cannot be stateless and have %s", vip->name,
                        feature);
            return false;
        }
    }
    return validate_groups(table, ret_error);
}
