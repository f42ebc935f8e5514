/* Keeps the set of VIPs whose obstacles need timers or reports, for the state machines of tenure.h. */

#include "ownership/holder/holder_private.h"

#define OVERDUE_POLL_NS (5000 * MS)

bool tenure_is_current(const struct core *core, unsigned vip)
{
    const struct vip *row = &core->table->vips[vip];

    return row->used && core->slot != SLOT_NONE && row->owner == core->slot &&
           core->agent.tenures[vip].moved == row->moved;
}

struct obstacles tenure_get_obstacles(const struct core *core, unsigned vip)
{
    const struct tenure *tenure = &core->agent.tenures[vip];

    return (struct obstacles){
        .conflict = tenure->conflict.found,
        .refusal = tenure->refusal.reported,
        .provider = tenure->attach.state,
    };
}

void tenure_set_watched(struct core *core, unsigned vip, bool is_watched)
{
    if (bit_get(core->agent.watched, vip) != is_watched) {
        bit_put(core->agent.watched, vip, is_watched);
        core->agent.n_watched += is_watched ? 1u : -1u;
    }
}

void tenure_mark_changed(struct core *core, unsigned vip)
{
    core->due.vips = true;
    core->agent.obstacles_differ = true;
    tenure_set_watched(core, vip, true);
}

void tenure_set_deadline(time_ns due, time_ns now, struct actions *actions)
{
    core_deadline(actions, due > now ? due : now + OVERDUE_POLL_NS);
}
