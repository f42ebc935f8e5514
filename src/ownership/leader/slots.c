/* The leader's state about a VIP or a node is kept by slot, and the table reuses slots. This file clears that
 * state when its object is gone. Add every array that a scan does not rebuild from the table. */

#include <string.h>

#include "ownership/leader/leader_private.h"

#define CLEAR(object) clear_bytes(&(object), sizeof(object))

/* Bytes that are zero already are not written, so that their pages take no memory. */
static void clear_bytes(void *object, size_t size)
{
    const uint8_t *bytes = object;

    for (size_t i = 0; i < size; i++) {
        if (bytes[i] != 0) {
            memset(object, 0, size);
            return;
        }
    }
}

static void forget_vip(struct core *core, int slot)
{
    CLEAR(core->unit_trials.vips[slot]);
    CLEAR(core->unit_failures[slot]);
    CLEAR(core->reach.known[slot].silent_since);
    CLEAR(core->reach.shunned[slot]);
    CLEAR(core->reach.offered[slot]);
    CLEAR(core->reach.offered_to[slot]);
    CLEAR(core->reach.relapses[slot]);
    bitset_assign(core->lead.fit.known, slot, false);
    if (core->lead.awaited != 0) {
        core->lead.homes[slot] = SLOT_NONE;
    }
}

void slots_forget_deleted_vips(struct core *core)
{
    FOR_USED_VIPS(slot, vip, core->table) {
        if (vip->deleted) {
            forget_vip(core, slot);
        }
    }
}

void slots_forget_all_vips(struct core *core)
{
    for (int slot = 0; slot < (int)core->words * 64; slot++) {
        forget_vip(core, slot);
    }
}

void slots_forget_node(struct core *core, int node)
{
    core->lead.extended_run[node] = 0;
    CLEAR(core->lead.flaps[node]);
    FOR_VIP_BITS(vip, core, core->lead.fit.known[w]) {
        CLEAR(core->lead.fit.of[vip][node]);
        core->lead.fit.could[vip] &= ~(UINT64_C(1) << node);
    }
}
