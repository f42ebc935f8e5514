/* Decides which VIPs may be stateless. See stateless.h. */

#include "table/vip/stateless.h"

#include "table/vip/units.h"

static bool requires_role_check(const struct table *table, const struct vip *vip)
{
    FOR_BITS(check, table_checks_of(table, vip)) {
        if (table->checks[check].spec.role) {
            return true;
        }
    }
    return false;
}

const char *stateless_find_exclusive_feature(const struct table *table, const struct vip *vip)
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
    return vip->settings.stateless && vip_is_there(vip) &&
           stateless_find_exclusive_feature(table, vip) == NULL;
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
