/* Decides which nodes may serve a stateless VIP without a quorum, and in which order. See link_candidates.h.
 */

#include "ownership/holder/link_candidates.h"

#include "ownership/holder/holder_private.h"
#include "table/track.h"
#include "table/vip_texts.h"

#define HANDICAP_TURNS 4 /* Every fit node has had its turn by then. */

bool link_has_quorum_lease(const struct core *core, time_ns now)
{
    return core_is_leased(core, now) && now < core->lease.supported_until;
}

bool link_is_node_leased(const struct core *core, int node, time_ns now)
{
    /* A node that does not vote receives no heartbeats, so it relies on the quorum that renews its own lease.
     */
    if (node == SLOT_NONE || node == core->slot || !core->voted) {
        return link_has_quorum_lease(core, now);
    }
    const struct hearing *hearing = &core->hearing[node];
    return hearing->heard != 0 && now < hearing->heard + hearing->last.lease_ms * MS;
}

bool link_is_vip_unattended(const struct core *core, const struct vip *vip, time_ns now)
{
    if (!core->caught_up || !link_is_node_leased(core, vip->owner, now)) {
        return true;
    }
    if (core_previous_owner_has_released(core, (int)(vip - core->table->vips), now)) {
        return false;
    }
    /* Only the owner learns when a silent node's promises end, so the others look at the owner's report. */
    const struct heartbeat *report = vip->owner == SLOT_NONE ? NULL : &core->hearing[vip->owner].last;
    if (vip->owner != core->slot && report != NULL &&
        core_holds(report->held, &report->lacks, (int)(vip - core->table->vips), vip->moved)) {
        return false;
    }
    bool is_previous_owner_known = core->voted || vip->prev == core->slot;
    if (!is_previous_owner_known) {
        return vip->owner == core->slot && core->table->nodes[vip->prev].status != NODE_ADMITTED;
    }
    return !link_is_node_leased(core, vip->prev, now);
}

bool link_is_candidate(const struct core *core, const struct vip *vip)
{
    if (core->slot == SLOT_NONE || core->shutdown.has_begun || core->pair.yield_at != 0) {
        return false;
    }
    /* Another host answered when the VIP was added, and may only be pausing (table/first_probe.h). */
    if (vip->first_probe == FIRST_PROBE_MET_HOST) {
        return false;
    }
    /* The drain of the last node leaves the VIP there, but no node takes it any more. */
    if (bit_get(core->agent.present, (unsigned)(vip - core->table->vips)) && vip->owner == core->slot) {
        return last_resort_allows_node(core->table, vip, core->slot);
    }
    return in_set(last_resort_find_nodes(core->table, vip, 0), core->slot);
}

static bool is_tracked_link_up(const struct report *report, const char *name)
{
    FOR_FIRST(tracked, report->tracked, report->n_tracked) {
        if (streq(tracked->name, name)) {
            return tracked->up;
        }
    }
    return false;
}

static bool are_tracked_links_up(const struct core *core, const struct vip *vip)
{
    const char *cursor = table_get_vip_string(core->table, vip, VIP_SET_TRACK);
    char name[DEV_SIZE];

    while (track_parse_next_interface(&cursor, name)) {
        if (!is_tracked_link_up(&core->agent.report, name)) {
            return false;
        }
    }
    return true;
}

bool link_is_up_for_vip(const struct core *core, const struct vip *vip)
{
    const struct link *link = core_link_for(core, (int)(vip - core->table->vips));

    return link != NULL && link->up;
}

static bool passes_checks(const struct core *core, uint64_t checks, bool is_holding)
{
    return (checks & (is_holding ? core->health.failing : ~core->health.passing)) == 0;
}

bool link_can_serve_vip(const struct core *core, const struct vip *vip, bool is_holding)
{
    uint64_t required = table_checks_of(core->table, vip) & core->table->required;

    return !core->is_isolated && link_is_up_for_vip(core, vip) && passes_checks(core, required, is_holding) &&
           are_tracked_links_up(core, vip);
}

bool link_passes_excluding_checks(const struct core *core, const struct vip *vip, bool is_holding)
{
    return passes_checks(core, last_resort_get_excluding_checks(core->table, vip), is_holding);
}

enum link_fitness link_get_fitness(const struct table *table, const struct vip *vip, int node, bool can_serve)
{
    return last_resort_get_fitness(table, vip, node, 0, can_serve);
}

static bool can_serve_with_group(const struct core *core, const struct vip *vip)
{
    return !bit_get(core->link_reports.unfit, (unsigned)(vip - core->table->vips));
}

static enum link_fitness get_own_fitness(const struct core *core, const struct vip *vip)
{
    return link_get_fitness(core->table, vip, core->slot, can_serve_with_group(core, vip));
}

/* Returns whether the owner is the only other node for the VIP, and shows no sign of life on the link. */
static bool is_only_replacement(const struct core *core, const struct vip *vip)
{
    if (vip->owner == SLOT_NONE || vip->owner == core->slot ||
        core->last_now < core->successor.seen_until[vip->owner]) {
        return false;
    }
    return last_resort_find_nodes(core->table, vip, 0) == (1ull << vip->owner | 1ull << core->slot);
}

unsigned link_get_handicap(const struct core *core, const struct vip *vip)
{
    if (is_only_replacement(core, vip)) {
        return 0;
    }
    switch (get_own_fitness(core, vip)) {
    case LINK_FIT:
        return 0;
    case LINK_DRAINED:
        return HANDICAP_TURNS;
    case LINK_FAILING:
        return HANDICAP_TURNS + 2;
    case LINK_DRAINED_AND_FAILING:
        return HANDICAP_TURNS + 4;
    }
    unreachable();
}

bool link_yields_to_prober(const struct core *core, const struct vip *vip, int member)
{
    if (member == SLOT_NONE) {
        return false;
    }
    return link_get_fitness(core->table, vip, member, true) < get_own_fitness(core, vip);
}

bool core_probes_as_last_resort(const struct core *core, int vip)
{
    return vip >= 0 && bit_get(core->link.governed, (unsigned)vip) &&
           !can_serve_with_group(core, &core->table->vips[vip]);
}

static uint32_t find_weight(const struct prefer *prefers, unsigned n_prefers, int node)
{
    FOR_FIRST(prefer, prefers, n_prefers) {
        if (prefer->node == node) {
            return prefer->weight;
        }
    }
    return 0;
}

static uint32_t get_preference(const struct table *table, const struct vip *vip, int node)
{
    const struct group *group = vip->group == SLOT_NONE ? NULL : &table->groups[vip->group];

    if (group != NULL && group->n_prefers > 0) {
        return find_weight(group->prefers, group->n_prefers, node);
    }
    return find_weight(vip->settings.prefers, vip->settings.n_prefers, node);
}

/* Returns the node's place among the nodes other than the owner, in an order that is rotated by the VIP's
 * slot. */
static unsigned get_rotated_place(const struct table *table, const struct vip *vip, int node)
{
    unsigned n_nodes = 0;
    unsigned place = 0;

    FOR_EACH_NODE(slot, member, table) {
        if (slot == node || (slot != vip->owner && !member->witness)) {
            n_nodes++;
            place += slot < node;
        }
    }
    if (n_nodes == 0) {
        return 0;
    }
    return (place + n_nodes - (unsigned)(vip - table->vips) % n_nodes) % n_nodes;
}

bool link_goes_before(const struct table *table, const struct vip *vip, int node, int other)
{
    if (node == vip->owner || other == vip->owner) {
        return other != vip->owner;
    }
    uint32_t weight = get_preference(table, vip, node);
    uint32_t other_weight = get_preference(table, vip, other);
    if (weight != other_weight) {
        return weight > other_weight;
    }
    return get_rotated_place(table, vip, node) < get_rotated_place(table, vip, other);
}

unsigned link_get_rank(const struct core *core, const struct vip *vip)
{
    unsigned rank = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (last_resort_allows_node(core->table, vip, slot) && !member->draining &&
            link_goes_before(core->table, vip, slot, core->slot)) {
            rank++;
        }
    }
    return rank;
}
