/* What is, for people and programs: read only, from the table and from what this node heard. */

#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "ownership/core_private.h"
#include "ownership/leader/departure.h"

#include "ownership/view/standing.h"
#include "table/provider.h"
#include "table/refusal.h"
#include "table/track.h"
#include "table/units.h"
#include "table/vmac.h"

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
    return core->caught_up && (now < core->agent.supported_until || leads);
}

bool core_speaks(const struct core *core, time_ns now)
{
    bool admitted = core->slot != SLOT_NONE && core->table->nodes[core->slot].status == NODE_ADMITTED;
    return core_is_leader(core) && core_hears_majority(core, now) && (!admitted || now < core->agent.lease_end);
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

bool core_holds(uint64_t held, const struct lacks *lacks, int vip, uint64_t moved)
{
    for (unsigned i = 0; i < lacks->n; i++) {
        if (lacks->vips[i] == vip) {
            return false;
        }
    }
    return held >= moved;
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

enum conflict_kind core_vip_conflict(const struct core *core, int vip, char ret_mac[MAC_TEXT_SIZE])
{
    struct conflict conflict = core_get_vip_obstacles(core, vip).conflict;
    if (conflict.kind != CONFLICT_NONE) {
        mac_format(conflict.mac, ret_mac);
    }
    return conflict.kind;
}

static bool is_attaching(const struct core *core, int vip)
{
    return core_get_vip_obstacles(core, vip).provider == PROVIDER_ATTACHING;
}

bool core_vip_shares_mac(const struct core *core, int vip)
{
    const struct vip *v = &core->table->vips[vip];
    struct conflict conflict = core_get_vip_obstacles(core, vip).conflict;
    uint8_t mac[MAC_SIZE];
    if (v->settings.vmac == 0 || conflict.kind == CONFLICT_NONE) {
        return false;
    }
    vmac_compute_address(&v->address.addr, v->settings.vmac, mac);
    return memcmp(mac, conflict.mac, MAC_SIZE) == 0;
}

bool core_vip_by_all(const struct core *core, int vip)
{
    struct conflict conflict = core_get_vip_obstacles(core, vip).conflict;
    return conflict.kind == CONFLICT_TAKEN && conflict.answers_all;
}

bool core_vip_refused(const struct core *core, int vip, char ret_why[192])
{
    const struct vip *v = &core->table->vips[vip];
    struct refusal refusal = core_get_vip_obstacles(core, vip).refusal;
    char names[120] = "";
    size_t len = 0;
    if (v->owner == SLOT_NONE || !REFUSAL_TYPES[refusal.kind].withholds_address) {
        return false;
    }
    FOR_BITS(node, v->refused | 1ull << v->owner) {
        const char *name = core->table->nodes[node].name;
        if (len + strlen(name) + sizeof ", ..." >= sizeof names) {
            (void)snprintf(names + len, sizeof names - len, "%s...", len ? ", " : "");
            break;
        }
        len += (size_t)snprintf(names + len, sizeof names - len, "%s%s", len ? ", " : "", name);
    }
    char text[32];
    if (refusal.kind == REFUSAL_ATTACH) {
        snprintf(ret_why, 192, "program %.31s fails on %s: %s", v->settings.attach, names, provider_describe_result(refusal.program, text));
        return true;
    }
    const char *error = kernel_errors_find(&core->table->nodes[v->owner].kernel_errors, &v->address.addr, true);
    if (error == NULL) {
        error = strerrordesc_np(refusal.kernel_errno);
    }
    struct buffer why = buffer_from_array(ret_why, 192);
    buffer_print(&why, "refused by the kernel of %s: %s", names, error ? error : "an unknown error");
    return true;
}

static bool is_carried(const struct core *core, const struct vip *v)
{
    const struct link *link = table_link_for(core->table, v->owner, v);
    return link && link->up;
}

bool state_held(const struct core *core, int vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    char mac[MAC_TEXT_SIZE], why[192];
    if (v->owner == SLOT_NONE || !owner_holds(core, vip, now) || core_vip_refused(core, vip, why)) {
        return false;
    }
    enum conflict_kind foreign = core_vip_conflict(core, vip, mac);
    return foreign != CONFLICT_TAKEN && foreign != CONFLICT_YIELDED && !is_attaching(core, vip) && is_carried(core, v);
}

/* The interface that would have an IPv6 VIP, if it had IPv6, or NULL. */
static const struct link *without_ipv6(const struct core *core, const struct vip *v)
{
    const struct node *owner = &core->table->nodes[v->owner];
    if (v->address.addr.family != 6 || table_link_for(core->table, v->owner, v)) {
        return NULL; /* another one has it, and is down */
    }
    FOR_FIRST(link, owner->links, owner->n_links) {
        if (link->up && link->no_ipv6 && (!v->settings.dev[0] || streq(link->name, v->settings.dev))) {
            return link;
        }
    }
    return NULL;
}

/* Without a majority this node knows an old table; and who does not vote hears no other owner. */
static bool cannot_know(const struct core *core, int owner, time_ns now)
{
    return !core_has_quorum(core, now) || (owner != core->slot && owner != SLOT_NONE && !core->voted && core_silent(core, owner, now));
}

/* Returns whether a node does not pass a check that the VIP requires. Only then can checks be why the VIP has no owner. */
static bool fails_check_on_some_node(const struct table *table, const struct vip *v)
{
    uint64_t nodes = 0;

    for (int slot = 0; slot < NODES_MAX; slot++) {
        if (table->nodes[slot].used && !table->nodes[slot].witness) {
            nodes |= 1ull << slot;
        }
    }
    return table_passing(table, v, nodes) != nodes;
}

/* Returns the state of a VIP, and stores the reason for it both as a message and as a code. */
static enum vip_state explain_vip(const struct core *core, int vip, time_ns now, char ret_why[192], enum vip_cause *ret_cause)
{
    const struct vip *v = &core->table->vips[vip];
    ret_why[0] = 0;
    *ret_cause = VIP_CAUSE_NONE;
    if (v->settings.enabled && !state_held(core, vip, now) && cannot_know(core, v->owner, now)) {
        if (v->owner == SLOT_NONE || v->owner == core->slot) {
            snprintf(ret_why, 192, "unknown: this node has no quorum");
        } else {
            snprintf(ret_why, 192, "unknown: its owner %.63s is unreachable%s", core->table->nodes[v->owner].name,
                     core_has_quorum(core, now) ? "" : ", and this node has no quorum");
        }
        *ret_cause = core_has_quorum(core, now) ? VIP_CAUSE_OWNER_UNREACHABLE : VIP_CAUSE_NO_QUORUM;
        return VIP_UNKNOWN;
    }
    if (v->owner == SLOT_NONE) {
        if (!v->settings.enabled) {
            return VIP_DISABLED;
        }
        char dev[DEV_SIZE];
        if (track_find_interface_down_everywhere(core->table, v, dev)) {
            snprintf(ret_why, 192, "no node can hold it now: the tracked interface %.15s is down or missing on every node (vipctl explain vip %.63s)", dev, v->name);
            *ret_cause = VIP_CAUSE_TRACKED_INTERFACE_DOWN;
            return VIP_UNHELD;
        }
        bool checked = fails_check_on_some_node(core->table, v);
        snprintf(ret_why, 192, checked ? "no node that passes its checks can hold it now (vipctl explain vip %.63s)"
                                       : "no node can hold it now (vipctl explain vip %.63s)", v->name);
        *ret_cause = checked ? VIP_CAUSE_NO_NODE_PASSES_CHECKS : VIP_CAUSE_NO_ELIGIBLE_NODE;
        return VIP_UNHELD;
    }
    const struct node *owner = &core->table->nodes[v->owner];
    char mac[MAC_TEXT_SIZE];
    enum conflict_kind foreign = core_vip_conflict(core, vip, mac);
    if ((foreign == CONFLICT_TAKEN || foreign == CONFLICT_YIELDED) && core_vip_shares_mac(core, vip)) {
        snprintf(ret_why, 192, "a VRRP or CARP router uses its virtual MAC address %s, so %.63s does not hold it (choose another number with --vmac)", mac, owner->name);
        *ret_cause = VIP_CAUSE_VMAC_CONFLICT;
        return VIP_UNHELD;
    }
    if (foreign == CONFLICT_TAKEN && v->first_probe != FIRST_PROBE_UNGUARDED && !core_vip_by_all(core, vip)) {
        snprintf(ret_why, 192, "address conflict: %s had it first; to let %.30s take it: vipctl vip set %.63s --when-free", mac,
                 owner->name, v->name);
        *ret_cause = VIP_CAUSE_ADDRESS_CONFLICT;
        return VIP_UNHELD;
    }
    if (foreign == CONFLICT_TAKEN || foreign == CONFLICT_YIELDED) {
        snprintf(ret_why, 192, foreign == CONFLICT_TAKEN ? "address conflict: host %s has it, so %.63s does not take it%s"
                                                         : "address conflict: host %s announces it, so %.63s released it%s",
                 mac, owner->name, core_vip_by_all(core, vip) ? " (that host answers for every address: --probe no skips the probe)" : "");
        *ret_cause = VIP_CAUSE_ADDRESS_CONFLICT;
        return VIP_UNHELD;
    }
    if (core_vip_refused(core, vip, ret_why)) {
        *ret_cause = vip_is_attached(v) ? VIP_CAUSE_ATTACH_FAILED : VIP_CAUSE_ADDRESS_REFUSED;
        return VIP_UNHELD;
    }
    if (state_held(core, vip, now)) {
        return VIP_HELD;
    }
    if (owner->status != NODE_ADMITTED) {
        snprintf(ret_why, 192, "its owner %.63s is fenced and no other node can hold it", owner->name);
        *ret_cause = VIP_CAUSE_OWNER_FENCED;
        return VIP_UNHELD;
    }
    if (v->owner != core->slot && core_silent(core, v->owner, now)) {
        snprintf(ret_why, 192, "its owner %.63s is unreachable", owner->name);
        *ret_cause = VIP_CAUSE_OWNER_UNREACHABLE;
        return VIP_UNHELD;
    }
    if (!is_carried(core, v) && node_faults_include_packet_fence(&owner->faults)) {
        snprintf(ret_why, 192, "its owner %.63s cannot load the packet fence, and no other node can hold it", owner->name);
        *ret_cause = VIP_CAUSE_NO_PACKET_FENCE;
        return VIP_UNHELD;
    }
    if (!is_carried(core, v) && v->settings.bgp) {
        snprintf(ret_why, 192, "no router accepts the route from its owner %.63s (vipctl bgp)", owner->name);
        *ret_cause = VIP_CAUSE_NO_BGP_ROUTER;
        return VIP_UNHELD;
    }
    if (!is_carried(core, v)) {
        const struct link *without = without_ipv6(core, v);
        snprintf(ret_why, 192, without == NULL ? "its owner %.63s has no suitable interface that is up"
                                               : "its owner %.63s has no suitable interface that is up: IPv6 is off on %.15s (disable_ipv6, or an MTU below 1280)",
                 owner->name, without == NULL ? "" : without->name);
        *ret_cause = VIP_CAUSE_NO_INTERFACE;
        return VIP_UNHELD;
    }
    if (!core_previous_owner_has_released(core, vip, now)) {
        const struct node *prev = &core->table->nodes[v->prev];
        if (standing_awaits_long_lease(core, vip, now)) {
            snprintf(ret_why, 192, "waiting for the long lease of %.50s to expire; if that host is off: vipctl takeover %.50s", prev->name, prev->name);
        } else if (prev->status == NODE_ADMITTED && units_follow_vip(core->table, v)) {
            snprintf(ret_why, 192, "waiting for %.63s to stop %.80s and release it", prev->name, units_get_list(core->table, v));
        } else {
            snprintf(ret_why, 192, "waiting for %.63s to release it, or for its lease to expire", prev->name);
        }
        *ret_cause = VIP_CAUSE_MOVING;
        return VIP_MOVING;
    }
    struct core_slew clock;
    core_node_slew(core, v->owner, now, &clock);
    if (clock.unfit) {
        snprintf(ret_why, 192, "the clock of its owner %.63s is being slewed too fast for a safe lease", owner->name);
        *ret_cause = VIP_CAUSE_CLOCK_SLEWED;
        return VIP_UNHELD;
    }
    const char *hook = core_waits_for_hook(core, vip, now);
    if (hook) {
        snprintf(ret_why, 192, "%.63s is waiting for the before-take hook %.31s", owner->name, hook);
        *ret_cause = VIP_CAUSE_MOVING;
        return VIP_MOVING;
    }
    if (is_attaching(core, vip)) {
        snprintf(ret_why, 192, "%.63s is running %.31s to make the provider route the VIP to it", owner->name, v->settings.attach);
        *ret_cause = VIP_CAUSE_ATTACHING;
        return VIP_ATTACHING;
    }
    snprintf(ret_why, 192, "%.63s is taking it", owner->name);
    *ret_cause = VIP_CAUSE_MOVING;
    return VIP_MOVING;
}

enum vip_state core_vip_state(const struct core *core, int vip, time_ns now, char ret_why[192])
{
    enum vip_cause cause;

    return explain_vip(core, vip, now, ret_why, &cause);
}

enum vip_cause core_vip_cause(const struct core *core, int vip, time_ns now)
{
    enum vip_cause cause;
    char why[192];

    explain_vip(core, vip, now, why, &cause);
    return cause;
}

static bool node_owns(const struct core *core, int node)
{
    FOR_FIRST(v, core->table->vips, core->table->vips_end) {
        if (v->used && (v->owner == node || (v->prev == node && core->hearing[node].released < v->moved &&
                                             core->table->nodes[node].status != NODE_CLEARED))) {
            return true;
        }
    }
    return false;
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
        return node_owns(core, node) ? NODE_STATE_DRAINING : NODE_STATE_DRAINED;
    }
    return NODE_STATE_UP;
}

uint32_t core_node_lease_ms(const struct core *core, int node, time_ns now)
{
    if (node == core->slot) {
        return agent_get_kernel_lease_ms(core, now);
    }
    const struct hearing *h = &core->hearing[node];
    if (!h->heard || h->last.gen != core->table->nodes[node].gen) {
        return 0;
    }
    time_ns age = (now - h->heard) / MS, lease = h->last.rests ? core_lease(core) / MS : h->last.lease_ms; /* that heartbeat renews it */
    return lease > age ? (uint32_t)(lease - age) : 0;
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
