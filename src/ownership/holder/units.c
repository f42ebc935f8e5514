/*
 * Tracks the state of the VIPs' systemd units for the ownership state machine (docs/design/units.md): whether
 * a VIP's units have stopped on this node, whether they fail on its owner, and whether the owner is still
 * starting them.
 */

#include "ownership/holder/holder_private.h"
#include "table/vip/units.h"

/* Units that have failed on all nodes are retried on the last one for at least this long. */
#define RETRY_IN_PLACE_MIN_MS 20000

/* Another node may have been repaired, or its units may only have crashed once. This node retries for as long
 * as the outage had lasted before, so the time between two rounds doubles. */
static void give_up_retries_if_due(struct core *core, unsigned slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (vip->owner != core->slot || vip->unserved_since_ms == 0 || !core_units_fail(core, (int)slot)) {
        return;
    }
    uint64_t earlier_ms = 0;
    if (vip->refusal_ms > vip->unserved_since_ms) {
        earlier_ms = (uint64_t)vip->refusal_ms - (uint64_t)vip->unserved_since_ms;
    }
    refusal_give_up_after(core, slot, MAX(earlier_ms, RETRY_IN_PLACE_MIN_MS) * MS, now);
}

void units_handle_event(struct core *core, const struct event *event)
{
    bit_put(core->units.stopped, event->units.vip, event->units.have_stopped);
    if (event->units.have_failed) {
        refusal_begin(core, event->units.vip, (struct refusal){.kind = REFUSAL_UNIT}, event->now);
    } else {
        refusal_end(core, event->units.vip, REFUSAL_UNIT);
    }
    if (event->units.have_failed && event->units.have_stopped) {
        give_up_retries_if_due(core, event->units.vip, event->now);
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

static const struct unit_starts *get_starts_of_node(const struct core *core, int node)
{
    return node == core->slot ? &core->units.starts : &core->hearing[node].last.unit_starts;
}

static bool is_vip_listed(const struct lacks *list, int slot)
{
    FOR_FIRST(item, list->vips, list->n) {
        if (*item == slot) {
            return true;
        }
    }
    return false;
}

bool core_units_are_starting(const struct core *core, int slot)
{
    const struct vip *vip = &core->table->vips[slot];

    if (vip->owner == SLOT_NONE || !units_follow_vip(core->table, vip)) {
        return false;
    }
    const struct lacks *pending = &get_starts_of_node(core, vip->owner)->pending;
    if (pending->n > 0) {
        return is_vip_listed(pending, slot);
    }
    return vip->owner == core->slot ? core->units.are_starting : core->hearing[vip->owner].last.starts_units;
}

bool core_starting_units_fail_check(const struct core *core, int slot)
{
    return core_units_are_starting(core, slot) &&
           is_vip_listed(&get_starts_of_node(core, core->table->vips[slot].owner)->failing, slot);
}

time_ns core_get_lease_end(const struct core *core, time_ns now)
{
    return core_is_leased(core, now) ? core->lease.end : 0;
}
