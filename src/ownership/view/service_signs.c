/* What the heartbeats show about the service of VIPs, for the predicate and its log (docs/design/serving.md).
 */

#include "ownership/holder/conflict_watch.h"
#include "ownership/holder/holder_private.h"

bool core_is_served_by_other_branch(const struct core *core, int vip)
{
    const struct conflict conflict = core_get_vip_obstacles(core, vip).conflict;

    return conflict.is_rival && conflict_watch_find_member(core, conflict.mac) != SLOT_NONE;
}

bool core_answers_on_previous_owner(const struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (!early_or_planned_move_was_last(vip) || core_previous_owner_has_released(core, slot, now)) {
        return false;
    }
    const struct heartbeat *last = &core->hearing[vip->prev].last;
    bool is_silent = vip->prev != core->slot && core_silent(core, vip->prev, now);
    if (is_silent || !last->hands_over || last->lease_ms == 0) {
        return false;
    }
    const struct link *link = table_link_for(core->table, vip->prev, vip);
    return link != NULL && link->up;
}

uint64_t core_get_silence_ms(const struct core *core, int node, time_ns now)
{
    time_ns heard = node != core->slot ? core->hearing[node].heard : 0;

    return heard != 0 ? (now - MIN(MAX(heard, core->watch.replied_at[node]), now)) / MS : 0;
}

bool core_are_owners_steady(const struct core *core, time_ns now)
{
    const struct report *report = core_report(core);

    FOR_FIRST(link, report->links, report->n_links) {
        if (!link->up) {
            return false;
        }
    }
    FOR_BITS(node, core->owners) {
        const struct heartbeat *last = &core->hearing[node].last;

        if (node == core->slot ? core->units.are_starting
                               : core->voted && (core_silent(core, node, now) || last->starts_units ||
                                                 last->lease_ms == 0)) {
            return false;
        }
    }
    return true;
}

uint32_t core_get_failover_ms(const struct core *core)
{
    return (uint32_t)((core_promise(core) + core_suspect(core)) / MS);
}

bool core_has_any_address(const struct core *core)
{
    return core->agent.n_present > 0;
}

uint64_t core_get_ms_without_lease(const struct core *core, time_ns now)
{
    time_ns end = core->agent.lease_ended_at;

    return end != 0 && end < now ? (now - end) / MS : 0;
}
