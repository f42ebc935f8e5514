/*
 * Planned moves: the previous owner keeps a VIP until the next owner has applied the move.
 *
 * The next owner applies the move only when the log entry is on its own disk. If the previous owner released
 * the VIP earlier, nobody would hold it for that time. Waiting is safe: unless the previous owner is fenced,
 * the next owner takes the VIP only after the previous owner has reported the release (rule N2 in
 * docs/safety.md), and no release is reported while the address is in the kernel (N3). Meanwhile the
 * previous owner treats the VIP as if it had not applied the move yet: the address is renewed, and its
 * routes stay. See docs/design/leases.md.
 */

#include "ownership/core_private.h"

/* Returns whether this node still serves a VIP that a planned move has given to another node. */
static bool still_serves_vip_after_planned_move(const struct core *core, unsigned slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (!vip->used || vip->owner == SLOT_NONE || vip->owner == core->slot || vip->prev != core->slot) {
        return false;
    }
    if (!reason_is_planned(vip->reason) || !core_is_leased(core, now) || now >= core->agent.gate) {
        return false;
    }
    return bit_get(core->agent.present, slot) && !bit_get(core->agent.late, slot) &&
           bit_get(core->hook.taken, slot) && addr_equal(&vip->address.addr, &core->agent.where[slot]);
}

static bool next_owner_has_yet_to_apply_move(const struct core *core, const struct vip *vip, time_ns now)
{
    if (core->hearing[vip->owner].applied >= vip->moved ||
        core->table->nodes[vip->owner].status != NODE_ADMITTED) {
        return false;
    }
    /*
     * The wait ends if the next owner's heartbeats stop or its disk fails. Only a voter can detect that,
     * because other nodes do not receive heartbeats regularly.
     */
    return !core->voted || (!core_silent(core, vip->owner, now) && !disk_dead(core, vip->owner, now));
}

/*
 * A node reports its releases as one log index, `released`, for all VIPs. While one move waits for its next
 * owner, that index cannot pass the move, so no VIP of that move or of a later one could be taken over. This
 * node therefore keeps all these VIPs. It also keeps a VIP whose move handover_update() has not examined
 * yet.
 */
bool handover_waits_for_next_owner(const struct core *core, unsigned vip, time_ns now)
{
    return core->table->format >= HANDOVER_FORMAT && core->table->vips[vip].moved > core->handover.cleared &&
           still_serves_vip_after_planned_move(core, vip, now);
}

/* Returns the log index of the first planned VIP move that the VIP's next owner has not applied yet, or
 * NEVER. */
static uint64_t find_first_move_awaiting_next_owner(const struct core *core, time_ns now)
{
    uint64_t first = NEVER;

    FOR_VIP_BITS(slot, core, core->agent.present[w]) {
        const struct vip *vip = &core->table->vips[slot];
        if (vip->moved < first && handover_waits_for_next_owner(core, slot, now) &&
            next_owner_has_yet_to_apply_move(core, vip, now)) {
            first = vip->moved;
        }
    }
    return first;
}

/* Returns whether a fault has moved a VIP away from this node, at the log index `index` or later. */
static bool has_unplanned_move_since(const struct core *core, uint64_t index)
{
    FOR_USED_VIPS(slot, vip, core->table) {
        bool has_left = vip->prev == core->slot && vip->owner != core->slot && vip->owner != SLOT_NONE;
        if (has_left && vip->moved >= index && !reason_is_planned(vip->reason)) {
            return true;
        }
    }
    return false;
}

void handover_update(struct core *core, time_ns now)
{
    uint64_t first = NEVER;

    if (core->moved > core->handover.cleared) {
        first = find_first_move_awaiting_next_owner(core, now);
    }
    bool has_expired = core->handover.waits && now >= core->handover.until;
    if (first == NEVER || has_expired || has_unplanned_move_since(core, first)) {
        core->handover.waits = false;
        core->handover.cleared = core->table->applied;
        return;
    }
    if (!core->handover.waits) {
        core->handover.waits = true;
        core->handover.until = now + HANDOVER_MAX;
    }
    core->handover.cleared = first - 1;
}

uint64_t handover_get_previous_owners(const struct core *core)
{
    uint64_t nodes = 0;

    if (core->table->format < HANDOVER_FORMAT) {
        return 0;
    }
    for (int i = 0; i < core->nodes_end; i++) {
        bool has_released = core->hearing[i].released >= core->wanted[i];
        if (in_set(core->waiters[i], core->slot) && !has_released &&
            core->table->nodes[i].status == NODE_ADMITTED) {
            nodes |= 1ull << i;
        }
    }
    return nodes;
}
