/* Finds out whether the cluster gives a stateless VIP a holder. See stateless_attendance.h. */

#include "ownership/holder/stateless/stateless_attendance.h"

#include "ownership/holder/holder_private.h"
#include "ownership/holder/rival.h"
#include "ownership/holder/stateless/stateless_reports.h"

/* The leader may fence this node shortly before its lease ends, and the VIPs must be kept by then. The lead
 * is a part of the lease, so that a short lease is still renewed in time. */
constexpr time_ns LEAD_MAX_NS = 125 * MS;
constexpr unsigned LEAD_DIVISOR = 3;

bool link_has_quorum_lease(const struct core *core, time_ns now)
{
    return core_is_leased(core, now) && now < core->lease.supported_until;
}

time_ns link_attendance_get_continuation(const struct core *core)
{
    time_ns end = MIN(core->lease.end, core->lease.supported_until);
    time_ns length = end - MIN(end, core->lease.supported);

    return end - MIN(length / LEAD_DIVISOR, LEAD_MAX_NS);
}

/* A node that does not vote receives no heartbeats, so it relies on the quorum that renews its own lease. */
bool link_attendance_is_node_leased(const struct core *core, int node, time_ns now)
{
    if (node == core->slot) {
        return link_has_quorum_lease(core, now) && now < link_attendance_get_continuation(core);
    }
    if (node == SLOT_NONE || !core->voted) {
        return link_has_quorum_lease(core, now);
    }
    const struct hearing *hearing = &core->hearing[node];
    if (now < hearing->restart_until && !hearing->last.restarts) {
        return true; /* The new process reports no lease yet, but its kernel has that of the old one. */
    }
    return hearing->heard != 0 && now < hearing->heard + hearing->last.lease_ms * MS;
}

static bool awaits_silent_previous_owner(const struct core *core, unsigned slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (core_previous_owner_has_released(core, (int)slot, now)) {
        return false;
    }
    /* Only the owner learns when a silent node's promises end, so the others look at the owner's report. */
    if (link_reports_lists_vip(core, (int)vip->owner, slot)) {
        return false;
    }
    if (!core->voted && vip->prev != core->slot) {
        return vip->owner == core->slot && core->table->nodes[vip->prev].status != NODE_ADMITTED;
    }
    return !link_attendance_is_node_leased(core, vip->prev, now);
}

/* The leader moves VIPs by what the table says about the nodes, and only to nodes with a lease. */
static bool is_leader_powerless(const struct core *core, int owner, time_ns now)
{
    return core->link_reports.is_unrecorded || core->hearing[owner].last.stateless.is_unrecorded ||
           !link_has_quorum_lease(core, now);
}

/* Returns whether the owner lacks the VIP or is less fit than this node, and the leader cannot mend that. */
static bool is_neglected(const struct core *core, unsigned vip, int owner, time_ns now)
{
    if (!link_reports_is_heard(core, owner) || !is_leader_powerless(core, owner, now)) {
        return false;
    }
    enum link_fitness fitness = link_reports_get_fitness(core, owner, vip);
    if (link_reports_lists_vip(core, owner, vip)) {
        return link_reports_get_fitness(core, core->slot, vip) < fitness;
    }
    /* An owner with a newer table may have let go because the VIP has been disabled. */
    return fitness >= LINK_FAILING || core->hearing[owner].last.applied <= core->table->applied;
}

bool link_attendance_may_fail_over_early(const struct core *core, unsigned vip, int holder)
{
    if (!bit_get(core->link.early, vip) || !core->voted || !core->request.has_exact_fence) {
        return false;
    }
    /* A restart has a lease that bridges it. */
    return link_reports_lists_vip(core, holder, vip) && !link_reports_is_heard(core, holder) &&
           !restart_is_announced(core, holder);
}

bool link_attendance_covers_vip(const struct core *core, unsigned vip, time_ns now)
{
    int owner = (int)core->table->vips[vip].owner;

    if (!core->caught_up || !link_attendance_is_node_leased(core, owner, now) || rival_has_vip(core, vip)) {
        return false;
    }
    return !link_attendance_may_fail_over_early(core, vip, owner) &&
           !awaits_silent_previous_owner(core, vip, now) && !is_neglected(core, vip, owner, now);
}

bool link_attendance_covers_all(const struct core *core, time_ns now)
{
    if (!core->caught_up || (core->link.has_vip_without_owner && !link_has_quorum_lease(core, now))) {
        return false;
    }
    FOR_BITS(node, core->link.nodes) {
        if (!link_attendance_is_node_leased(core, node, now)) {
            return false;
        }
        if (node == core->slot || !core->voted) {
            continue;
        }
        if (link_reports_is_heard(core, node) ? is_leader_powerless(core, node, now)
                                              : in_set(core->link.early_owners, node)) {
            return false;
        }
    }
    return true;
}
