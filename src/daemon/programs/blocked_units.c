/* Finds the VIPs that are blocked on this node (table/vip/blocked.h). */

#include "daemon/programs/blocked_units.h"

#include "table/vip/blocked.h"

static bool is_unit_blocked(const struct api_unit *unit, const struct blocked_vips *reported)
{
    if (unit->state == UNIT_STATE_UNKNOWN) {
        return blocked_vips_contain(reported, unit->vip);
    }
    return unit->state == UNIT_STATE_MISSING || unit->state == UNIT_STATE_FORBIDDEN ||
           unit->state == UNIT_STATE_UNREACHABLE;
}

static bool may_hold_vip(const struct context *context, const struct vip *vip)
{
    int self = context_own_slot(context);

    if (self == SLOT_NONE || context->table->nodes[self].witness || !vip_is_there(vip)) {
        return false;
    }
    return vip->settings.nodes == 0 || has_bit(vip->settings.nodes, self);
}

void blocked_units_update_report(const struct context *context, const struct units *units,
                                 struct own_report *own)
{
    const struct api_units states = units_get_states(units);
    struct blocked_vips blocked = {0};

    FOR_FIRST(unit, states.units, states.n) {
        const struct vip *vip = &context->table->vips[unit->vip];

        if (vip_is_paused(vip) && context_owns_vip(context, vip)) {
            continue; /* An administrator may mask or reinstall the unit meanwhile. */
        }
        if (is_unit_blocked(unit, &own_report_get(own)->faults.blocked) && may_hold_vip(context, vip) &&
            !blocked_vips_contain(&blocked, unit->vip)) {
            blocked.slots[blocked.n] = (uint16_t)unit->vip;
            blocked.n++;
        }
    }
    own_report_set_blocked_vips(own, &blocked);
}
