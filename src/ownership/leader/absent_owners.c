/* Finds the stateless VIPs that an owner still serves although the leader does not hear it, or has fenced it
 * for that. The planner leaves them where they are (docs/design/stateless.md#the-table-follows). */

#include <string.h>

#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/leader/leader_private.h"

static uint64_t find_absent_owners(const struct core *core, time_ns now)
{
    uint64_t owners = 0;

    FOR_BITS(owner, core->link.early_owners) {
        if (core->table->nodes[owner].status != NODE_ADMITTED || core_silent(core, owner, now)) {
            owners |= UINT64_C(1) << owner;
        }
    }
    return owners;
}

/* A node takes the VIPs as soon as their owner stops answering it, so the leader can wait for that. */
static uint64_t find_answering_owners(const struct core *core, time_ns now)
{
    uint64_t owners = core->link_requests.answering;

    FOR_MEMBERS_OF(node, member, core) {
        if (node != core->slot && !core_silent(core, node, now)) {
            owners |= core->hearing[node].last.stateless.answering_owners;
        }
    }
    return owners;
}

/* An owner that is heard again keeps the VIP until it is admitted. One that cannot receive serves nobody. */
static bool has_owner_returned_with_vip(const struct core *core, int owner, unsigned vip, time_ns now)
{
    return bit_get(core->lead.served_in_absence, vip) &&
           stateless_is_in_holdings(link_reports_get_holdings(core, owner, vip / 64, now), vip) &&
           link_reports_get_fitness(core, owner, vip) == LINK_FIT && link_reports_is_heard_by(core, owner);
}

void absent_owners_step(struct core *core, time_ns now)
{
    uint64_t owners = find_absent_owners(core, now);

    if (owners == 0 && core->lead.absent_owners == 0) {
        return;
    }
    uint64_t answering = find_answering_owners(core, now);
    uint64_t served[BIT_WORDS] = {0};
    FOR_VIP_BITS(vip, core, core->link.early[w]) {
        int owner = (int)core->table->vips[vip].owner;

        if (in_set(owners, owner)) {
            bit_put(served, vip,
                    in_set(answering, owner) || has_owner_returned_with_vip(core, owner, vip, now));
        }
    }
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
