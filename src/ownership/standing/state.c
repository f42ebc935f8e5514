/* The states of nodes and VIPs, for the leader and for clients: read only, from the table and from what this node heard. */

#include "ownership/holder/trial.h"
#include "ownership/standing/departure.h"
#include "ownership/standing/standing_private.h"

#include "ownership/lease/epoch.h"
#include "ownership/standing/standing.h"
#include "table/managed.h"
#include "table/vip/provider.h"

uint64_t core_leader(const struct core *core)
{
    return core->lead.leader;
}

uint64_t core_leader_of_others(const struct core *core, time_ns now)
{
    if (core->lead.leader != 0) {
        return 0;
    }
    for (int i = 0; i < core->nodes_end; i++) {
        uint64_t named = core->hearing[i].last.leader;
        if (i != core->slot && core->hearing[i].heard && !core_silent(core, i, now) && named != core->self &&
            table_node_by_id(core->table, named) != SLOT_NONE) {
            return named;
        }
    }
    return 0;
}

bool core_has_quorum(const struct core *core, time_ns now)
{
    bool leads = core->lead.role == RAFT_ROLE_LEADER && core_hears_majority(core, now);
    return core->caught_up && !epoch_suspends_leases(core) && (now < core->lease.supported_until || leads);
}

bool core_speaks(const struct core *core, time_ns now)
{
    bool admitted = core->slot != SLOT_NONE && core->table->nodes[core->slot].status == NODE_ADMITTED;
    return core_is_leader(core) && core_hears_majority(core, now) && (!admitted || now < core->lease.end);
}

bool core_caught_up(const struct core *core)
{
    return core->caught_up;
}

uint64_t core_owners(const struct core *core)
{
    return core->owners;
}

bool core_vip_settled(const struct core *core, int vip, time_ns now)
{
    return core_previous_owner_has_released(core, vip, now);
}

static bool owner_holds(const struct core *core, int vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    int node = v->owner;
    const struct node *n = &core->table->nodes[node];
    if (n->status != NODE_ADMITTED) {
        return false;
    }
    if (node == core->slot) {
        return agent_is_fence_open(core, now) && core_holds(core->agent.held, &core->agent.lacks, vip, v->moved);
    }
    const struct hearing *h = &core->hearing[node];
    return h->heard && !core_silent(core, node, now) && h->last.gen == n->gen &&
           core_holds(h->last.held, &h->last.lacks, vip, v->moved);
}

struct obstacles core_get_vip_obstacles(const struct core *core, int vip)
{
    if (tenure_is_current(core, (unsigned)vip)) {
        struct obstacles own = tenure_get_obstacles(core, (unsigned)vip);
        if (obstacles_exist(&own)) {
            return own;
        }
    }
    return core->table->vips[vip].obstacles;
}

static bool is_carried(const struct core *core, const struct vip *v)
{
    const struct link *link = table_link_for(core->table, v->owner, v);
    return link && link->up;
}

bool state_held(const struct core *core, int vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    if (v->owner == SLOT_NONE || !owner_holds(core, vip, now)) {
        return false;
    }
    struct obstacles obstacles = core_get_vip_obstacles(core, vip);
    return !obstacles_withhold_address(&obstacles) && is_carried(core, v);
}

/* Returns whether the node has a VIP that its drain must wait for. */
static bool node_owns(const struct core *core, int node)
{
    FOR_FIRST(v, core->table->vips, core->table->vips_end) {
        if (v->owner == node && managed_is_vip_bound(core->table, v)) {
            continue;
        }
        if (v->used && (v->owner == node || (v->prev == node && core->hearing[node].released < v->moved &&
                                             core->table->nodes[node].status != NODE_CLEARED))) {
            return true;
        }
    }
    return false;
}

static struct kept_count get_kept_count(const struct core *core, int node, time_ns now)
{
    if (node == core->slot) {
        return core->kept;
    }
    if (!core->hearing[node].heard || core_silent(core, node, now)) {
        return (struct kept_count){0};
    }
    return core->hearing[node].last.kept;
}

uint32_t core_count_kept_connections(const struct core *core, int node, time_ns now)
{
    return get_kept_count(core, node, now).n_connections;
}

uint32_t core_count_timed_out_connections(const struct core *core, int node, time_ns now)
{
    return core->table->nodes[node].draining ? get_kept_count(core, node, now).n_timed_out : 0;
}

bool core_may_keep_connections(const struct core *core, int node, time_ns now)
{
    const struct kept_count count = get_kept_count(core, node, now);

    return count.n_connections > 0 || count.is_incomplete;
}

enum node_state core_node_state(const struct core *core, int node, time_ns now)
{
    const struct node *n = &core->table->nodes[node];
    if (n->status == NODE_FENCED) {
        return NODE_STATE_FENCED;
    }
    if (n->status == NODE_CLEARED || (core_silent(core, node, now) && node != core->slot)) {
        return NODE_STATE_DOWN;
    }
    if (n->draining || n->leaving) {
        return node_owns(core, node) || core_may_keep_connections(core, node, now) ? NODE_STATE_DRAINING : NODE_STATE_DRAINED;
    }
    return NODE_STATE_UP;
}

bool core_node_only_sends(const struct core *core, int node, time_ns now)
{
    const struct hearing *h = &core->hearing[node];

    if (node == core->slot || !h->heard || core_silent(core, node, now)) {
        return false;
    }
    return h->last.returns && core_peer_misses_majority(core, node);
}

uint32_t core_node_lease_ms(const struct core *core, int node, time_ns now)
{
    if (node == core->slot) {
        return agent_get_kernel_lease_ms(core, now);
    }
    return core_get_peer_lease_ms(core, node, now);
}

/* Returns whether the VIP has units that do not run on its owner. */
static bool units_are_pending(const struct core *core, int vip)
{
    return core_units_are_starting(core, vip) || core_units_fail(core, vip);
}

/* Whether a VIP that left the node is not held at its new owner yet, or its units do not run there. */
static bool coming_from(const struct core *core, int node, time_ns now)
{
    char why[192];
    FOR_USED_VIPS(i, v, core->table) {
        if (v->prev == node && v->owner != SLOT_NONE && (vip_state_moves(core_vip_state(core, i, now, why)) || units_are_pending(core, i))) {
            return true;
        }
        if (trial_get_origin(core, i) == node && provider_can_fall_back_to(core->table, node, v)) {
            return true;
        }
        if (provider_get_node(v) == node && obstacles_exist(&v->obstacles) && core->table->nodes[node].status == NODE_ADMITTED) {
            return true; /* The provider still sends the VIP to the node, so the VIP may return there. */
        }
    }
    return false;
}

bool core_settled(const struct core *core, int vip, int node, time_ns now)
{
    char why[192];
    if (node != SLOT_NONE) {
        if (departure_is_pending(core, node, now)) {
            return false;
        }
        /* what a cleared node owns on paper, because no other one can hold it, it does not hold */
        return (core->table->nodes[node].status == NODE_CLEARED || !node_owns(core, node)) && !coming_from(core, node, now) &&
               !(core->table->nodes[node].draining && core->slot == node && core_is_leader(core));
    }
    FOR_USED_VIPS(i, v, core->table) {
        if ((vip != SLOT_NONE && i != vip)) {
            continue;
        }
        if (v->deleted) {
            return false;
        }
        enum vip_state state = core_vip_state(core, i, now, why);
        if (vip_state_moves(state) || state == VIP_UNKNOWN || (state == VIP_UNHELD && v->settings.enabled)) {
            return false;
        }
        if (units_are_pending(core, i) || provider_get_dry_run_node(v) != SLOT_NONE) {
            return false;
        }
        if (state == VIP_DISABLED && !core_previous_owner_has_released(core, i, now)) {
            return false;
        }
        if (v->settings.pinned != SLOT_NONE && v->settings.pinned != v->owner && v->settings.enabled &&
            table_may_own(core->table, v->settings.pinned, v)) {
            return false;
        }
    }
    return true;
}

bool core_heard_log(const struct core *core, uint64_t id, uint64_t *ret_run, uint64_t *ret_term, uint64_t *ret_index)
{
    int slot = table_node_by_id(core->table, id);
    const struct hearing *h = slot == SLOT_NONE ? NULL : &core->hearing[slot];

    if (h == NULL || h->id != id || !h->heard) {
        return false;
    }
    *ret_run = h->last.run;
    *ret_term = h->last.last_term;
    *ret_index = h->last.last_index;
    return true;
}

void core_node_slew(const struct core *core, int node, time_ns now, struct core_slew *ret)
{
    const struct heartbeat *last = &core->hearing[node].last;
    bool own = node == core->slot, heard = core->hearing[node].heard && !core_silent(core, node, now);
    *ret = (struct core_slew){0};
    if (own) {
        ret->slow_ppm = slew_slow_ppm(core);
        ret->fast_ppm = slew_fast_ppm(core);
    } else if (heard) {
        ret->slow_ppm = last->slow_ppm;
        ret->fast_ppm = last->fast_ppm;
    }
    ret->unfit = slew_is_unfit(ret->slow_ppm, ret->fast_ppm);
}

/* Returns whether this node leads, has applied its Raft barrier, and has a table with which it can run. */
bool core_is_leader(const struct core *core)
{
    return core->lead.role == RAFT_ROLE_LEADER && core->lead.barrier &&
           core->table->applied >= core->lead.barrier && core->caught_up;
}
