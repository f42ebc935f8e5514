/* Decides whether a VIP's systemd units may outlast a gap in the lease. See unit_tenure.h. */

#include "ownership/holder/unit_tenure.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/roll_call.h"

/* A node that takes over by hand can have a lease before its table has the new epoch. */
static uint32_t get_newest_epoch(const struct core *core)
{
    return MAX(core->table->epoch.number, epoch_from_term(core->lead.term));
}

/* Another branch of the cluster could take the VIP during a gap, and this node's table would not show it. */
static bool may_have_rival(const struct core *core, int vip)
{
    return (roll_call_has_absent_member(core) && RULE(U1_ABSENT)) || rival_has_vip(core, (unsigned)vip);
}

static bool may_have_run_elsewhere(const struct unit_tenure *tenure, const struct core *core, int vip)
{
    if (tenure->moved != core->table->vips[vip].moved && RULE(U1_MOVED)) {
        return true;
    }
    /* An administrator's takeover may have discarded the entry that moved the VIP. */
    if (tenure->epoch != get_newest_epoch(core) && RULE(U1_EPOCH)) {
        return true;
    }
    /* A unit may have followed another VIP for a while. */
    if (tenure->definitions_index != table_get_definitions_index(core->table)) {
        return true;
    }
    return may_have_rival(core, vip);
}

static void begin_if_possible(struct unit_tenure *tenure, const struct core *core, int vip, time_ns now)
{
    const struct vip *row = &core->table->vips[vip];

    if (row->owner != core->slot || !core_may_run_units(core, vip, now) || may_have_rival(core, vip)) {
        return;
    }
    *tenure = (struct unit_tenure){.is_open = true,
                                   .epoch = get_newest_epoch(core),
                                   .moved = row->moved,
                                   .definitions_index = table_get_definitions_index(core->table)};
}

void unit_tenure_update(struct unit_tenure *tenure, const struct core *core, int vip, time_ns now)
{
    if (!tenure->is_open) {
        begin_if_possible(tenure, core, vip, now);
        return;
    }
    if (may_have_run_elsewhere(tenure, core, vip)) {
        *tenure = (struct unit_tenure){0};
        return;
    }
    if (!core_is_leased(core, now)) {
        tenure->is_interrupted = true;
    } else if (core_may_run_units(core, vip, now)) {
        tenure->is_interrupted = false;
    } else if (!tenure->is_interrupted) {
        *tenure =
            (struct unit_tenure){0}; /* The node has a lease, so the units have time to stop in order. */
    }
}
