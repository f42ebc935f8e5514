/*
 * Tracks the state of the VIPs' systemd units for the ownership state machine (docs/design/units.md): whether
 * a VIP's units have stopped on this node, whether they fail on its owner, and whether the owner is still
 * starting them.
 */

#include "ownership/holder/holder_private.h"
#include "table/units.h"

void units_handle_event(struct core *core, const struct event *event)
{
    bit_put(core->units.stopped, event->units.vip, event->units.have_stopped);
    if (event->units.have_failed) {
        refusal_begin(core, event->units.vip, (struct refusal){.kind = REFUSAL_UNIT}, event->now);
    } else {
        refusal_end(core, event->units.vip, REFUSAL_UNIT);
    }
    core->due.vips = true;
}

bool units_may_be_running(const struct core *core, unsigned vip)
{
    return !bit_get(core->units.stopped, vip) && units_follow_vip(core->table, &core->table->vips[vip]);
}

bool core_units_fail(const struct core *core, int slot)
{
    const struct vip *vip = &core->table->vips[slot];

    return vip->owner != SLOT_NONE && vip->obstacles.refusal.kind == REFUSAL_UNIT;
}

bool core_units_are_starting(const struct core *core, int slot)
{
    const struct vip *vip = &core->table->vips[slot];

    if (vip->owner == SLOT_NONE || !units_follow_vip(core->table, vip)) {
        return false;
    }
    return vip->owner == core->slot ? core->units.are_starting : core->hearing[vip->owner].last.starts_units;
}

time_ns core_get_lease_end(const struct core *core, time_ns now)
{
    return core_is_leased(core, now) ? core->lease.end : 0;
}
