/* The right to hold a VIP (N2), by the table, the lease and what other hosts claim. */

#include "ownership/holder/holder_private.h"
#include "ownership/holder/stateless/stateless_decision.h"
#include "ownership/holder/release.h"
#include "ownership/holder/roll_call.h"

bool right_denied(const struct core *core, unsigned vip)
{
    const struct vip *v = &core->table->vips[vip];
    return !lease_is_admitted(core) || !v->used || (v->owner != core->slot && RULE(N2_OWNER)) ||
           !addr_equal(&v->address.addr, &core->agent.where[vip]);
}

/* An earlier run held it under this very move, or the address would not have been there: back under a later move it came
 * only after that run had removed it. So `prev` was settled then, and settled is for ever. */
static bool adopted(const struct core *core, unsigned vip)
{
    return core->agent.adopted[vip] && core->agent.adopted[vip] == core->table->vips[vip].moved;
}

bool right_permitted(const struct core *core, unsigned vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    if (roll_call_delays_vip(core, vip) && !adopted(core, vip)) { /* An adopted address stays behind the closed packet fence. */
        return false;
    }
    return (core->caught_up || !RULE(N2_CATCH)) && lease_is_admitted(core) && v->used &&
           (v->owner == core->slot || !RULE(N2_OWNER)) && (adopted(core, vip) || core_previous_owner_has_released(core, (int)vip, now) || !RULE(N2_PREV));
}

bool right_allowed(const struct core *core, unsigned vip, time_ns now)
{
    return right_permitted(core, vip, now) && !address_conflict_blocks_vip(core, vip) && !link_decision_blocks_vip(core, vip, now);
}

bool right_has_unleased_address(const struct core *core, time_ns now)
{
    /* The addresses and the packet fence of an earlier process are not known yet. */
    if (!core->caught_up || core->agent.awaits_fence) {
        return true;
    }
    FOR_VIP_BITS(vip, core, core->agent.present[w]) {
        if (core_holds_by_link(core, (int)vip)) {
            continue;
        }
        if (bit_get(core->link.granted, vip) || right_denied(core, vip) || !right_allowed(core, vip, now)) {
            return true;
        }
    }
    return false;
}

const struct link *core_link_for(const struct core *core, int vip)
{
    return links_find(core->agent.report.links, core->agent.report.n_links, &core->table->vips[vip]);
}

bool core_lacks_all_links(const struct core *core)
{
    bool has_vips = false;

    FOR_USED_VIPS(slot, vip, core->table) {
        const struct link *link = core_link_for(core, slot);
        if (link != NULL && link->up) {
            return false;
        }
        has_vips = true;
    }
    return has_vips;
}

bool core_may_hold(const struct core *core, int vip, time_ns now)
{
    if (vip >= 0 && link_decision_holds_vip(core, (unsigned)vip, now)) {
        return true;
    }
    if (vip < 0 || !core_is_leased(core, now) || now >= core->agent.gate) {
        return false;
    }
    return right_allowed(core, (unsigned)vip, now) || release_keeps_vip(core, (unsigned)vip, now);
}
