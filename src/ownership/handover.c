/* Planned moves: the previous owner keeps a VIP until the next owner has applied the move.
 *
 * The next owner applies the move only when the entry is on its own disk. If the previous owner released the
 * VIP earlier, nobody would hold it for that time. Waiting is safe, because the next owner needs `released`
 * (N2), which is not reported while the address is in the kernel (N3). For the VIP it is as if this node had
 * not applied the move yet: the address is renewed, and its routes stay. See docs/design/leases.md. */

#include "ownership/core_private.h"

/* Returns whether a move for this reason may wait for the next owner. After a fault the VIP may be of no
 * use where it is, so such a move does not wait. */
static bool is_planned_reason(enum reason reason)
{
    switch (reason) {
    case REASON_DRAIN:
    case REASON_MANUAL:
    case REASON_REBALANCE:
    case REASON_PREFER:
    case REASON_RETURN:
        return true;
    case REASON_NEW:
    case REASON_CRASH:
    case REASON_DISABLED:
    case REASON_DELETED:
    case REASON_HEALTH:
        return false;
    }
    return false;
}

/* Returns whether this node still serves a VIP that a planned move has given to another node. */
static bool serves_moved_vip(const struct core *core, unsigned slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (!vip->used || vip->owner == SLOT_NONE || vip->owner == core->slot || vip->prev != core->slot) {
        return false;
    }
    if (!is_planned_reason(vip->reason) || !core_is_leased(core, now) || now >= core->agent.gate) {
        return false;
    }
    return bit_get(core->agent.present, slot) && !bit_get(core->agent.late, slot) &&
           bit_get(core->hook.taken, slot) && addr_equal(&vip->address.addr, &core->agent.where[slot]);
}

static bool next_owner_is_behind(const struct core *core, const struct vip *vip, time_ns now)
{
    if (core->hearing[vip->owner].applied >= vip->moved ||
        core->table->nodes[vip->owner].status != NODE_ADMITTED) {
        return false;
    }
    /* Only voters receive heartbeats regularly, so other nodes cannot conclude anything from silence. */
    return !core->voted || (!core_silent(core, vip->owner, now) && !disk_dead(core, vip->owner, now));
}

/* A node reports its releases as one log index, `released`, for all VIPs. So while one move waits for its
 * next owner, no VIP of that move or a later one could be taken over, and they all wait. A move that
 * handover_update() has not seen yet waits, too. */
bool handover_waits_for_next_owner(const struct core *core, unsigned vip, time_ns now)
{
    return core->table->format >= HANDOVER_FORMAT && core->table->vips[vip].moved > core->handover.cleared &&
           serves_moved_vip(core, vip, now);
}

/* Returns the log index of the first move that its next owner has not applied yet, or NEVER. */
static uint64_t find_first_awaited_move(const struct core *core, time_ns now)
{
    uint64_t first = NEVER;

    FOR_VIP_BITS(slot, core, core->agent.present[w]) {
        const struct vip *vip = &core->table->vips[slot];
        if (vip->moved < first && handover_waits_for_next_owner(core, slot, now) &&
            next_owner_is_behind(core, vip, now)) {
            first = vip->moved;
        }
    }
    return first;
}

/* Returns whether a fault has moved a VIP away from this node, at the log index `index` or later. */
static bool has_urgent_move(const struct core *core, uint64_t index)
{
    FOR_USED_VIPS(slot, vip, core->table) {
        bool has_left = vip->prev == core->slot && vip->owner != core->slot && vip->owner != SLOT_NONE;
        if (has_left && vip->moved >= index && !is_planned_reason(vip->reason)) {
            return true;
        }
    }
    return false;
}

void handover_update(struct core *core, time_ns now)
{
    uint64_t first = NEVER;

    if (core->moved > core->handover.cleared) {
        first = find_first_awaited_move(core, now);
    }
    bool has_expired = core->handover.waits && now >= core->handover.until;
    if (first == NEVER || has_expired || has_urgent_move(core, first)) {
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
