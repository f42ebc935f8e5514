/* Finds the stateless VIPs that an owner still serves although the leader does not hear it, or has fenced it
 * for that. The planner leaves them where they are (docs/design/stateless.md#an-owner-that-is-not-heard). */

#include <string.h>

#include "ownership/holder/continuation.h"
#include "ownership/holder/link_reports.h"
#include "ownership/holder/succession.h"
#include "ownership/leader/leader_private.h"

/* The first heartbeats of an owner that returns may say that it does not hear the leader yet. */
#define CONTACT_NS (1000 * MS)

static uint64_t find_absent_owners(const struct core *core, time_ns now)
{
    uint64_t owners = 0;

    FOR_BITS(owner, core->early.owners) {
        if (core->table->nodes[owner].status != NODE_ADMITTED || core_silent(core, owner, now)) {
            owners |= UINT64_C(1) << owner;
        }
    }
    return owners;
}

/* The successor takes the VIP as soon as the owner stops answering, so the leader can wait for it. */
static bool does_owner_answer_successor(const struct core *core, const struct succession_survey *survey,
                                        unsigned slot)
{
    int owner = (int)core->table->vips[slot].owner;
    int successor = succession_choose_node(core, survey, slot);

    if (successor == SLOT_NONE) {
        return false;
    }
    if (successor == core->slot) {
        return in_set(core->early.answering_owners, owner);
    }
    return in_set(core->hearing[successor].last.stateless.answering_owners, owner);
}

/* An owner that is heard again keeps the VIP until it is admitted. One that cannot receive serves nobody. */
static bool has_owner_returned_with_vip(const struct core *core, unsigned slot, time_ns now)
{
    int owner = (int)core->table->vips[slot].owner;

    if (!bit_get(core->lead.served_in_absence, slot) ||
        !stateless_is_in_holdings(link_reports_get_holdings(core, owner, slot / 64, now), slot) ||
        link_reports_get_fitness(core, owner, slot) != LINK_FIT) {
        return false;
    }
    return link_reports_is_heard_by(core, owner) ||
           now < core->link_reports.believed_since[owner] + CONTACT_NS;
}

/* Unlike core_silent(), this does not begin anew after a pause of this node. */
static bool is_unheard(const struct core *core, int owner, time_ns now)
{
    return core_silent(core, owner, now) ||
           (owner != core->slot && now > core->hearing[owner].heard + pace_get_suspect_timeout(core, owner));
}

static void find_served_vips(const struct core *core, uint64_t owners, time_ns now, uint64_t ret[BIT_WORDS])
{
    struct succession_survey survey;

    succession_survey_nodes(core, now, &survey);
    FOR_VIP_BITS(slot, core, core->early.vips[w]) {
        int owner = (int)core->table->vips[slot].owner;

        if (!in_set(owners, owner) || !continuation_suits_vip(core, slot)) {
            continue;
        }
        bit_put(ret, slot,
                is_unheard(core, owner, now) ? does_owner_answer_successor(core, &survey, slot)
                                             : has_owner_returned_with_vip(core, slot, now));
    }
}

void absent_owners_step(struct core *core, time_ns now)
{
    uint64_t owners = find_absent_owners(core, now);

    if (owners == 0 && core->lead.absent_owners == 0) {
        return;
    }
    uint64_t served[BIT_WORDS] = {0};
    find_served_vips(core, owners, now, served);
    if (memcmp(served, core->lead.served_in_absence, sizeof served) != 0) {
        memcpy(core->lead.served_in_absence, served, sizeof served);
        core->due.plan = true;
    }
    core->lead.absent_owners = owners;
}

void absent_owners_forget(struct core *core)
{
    memset(core->lead.served_in_absence, 0, sizeof core->lead.served_in_absence);
    core->lead.absent_owners = 0;
}

bool core_is_served_by_absent_owner(const struct core *core, int vip)
{
    return bit_get(core->lead.served_in_absence, (unsigned)vip) &&
           in_set(core->lead.absent_owners, core->table->vips[vip].owner);
}
