/* Follows the trials of planned moves. See trial.h. */

#include "ownership/holder/trial.h"

#include "ownership/holder/holder_private.h"
#include "table/vip/fallback.h"
#include "table/vip/port_moves.h"
#include "table/vip/provider.h"

bool trial_awaits_clients(const struct core *core, int slot)
{
    const struct vip *vip = &core->table->vips[slot];
    int origin = port_moves_get_origin(vip);

    if (origin == SLOT_NONE) {
        return false;
    }
    uint64_t index =
        vip->owner == core->slot ? core->trial_index : core->hearing[vip->owner].last.trial_index;
    bool is_open = (index != 0 && vip->moved >= index) || port_moves_has_move_failed(core->table, slot);
    return is_open && provider_can_fall_back_to(core->table, origin, vip);
}

int trial_get_origin(const struct core *core, int slot)
{
    const struct vip *vip = &core->table->vips[slot];

    return trial_awaits_clients(core, slot) ? port_moves_get_origin(vip) : fallback_get_trial_origin(vip);
}
