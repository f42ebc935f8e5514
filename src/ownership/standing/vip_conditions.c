/* Detects the conditions of a VIP on its owner, and derives the VIP's state from them. */

#include <string.h>

#include "ownership/holder/trial.h"
#include "ownership/lease/restart.h"
#include "ownership/standing/standing.h"
#include "ownership/standing/standing_private.h"
#include "ownership/standing/vip_conditions.h"
#include "table/vip/provider.h"
#include "table/vip/refusal.h"
#include "table/vip/track.h"
#include "table/vip/units.h"
#include "table/vip/vmac.h"

#define NODE_NAMES_LEN_MAX 114 /* This leaves room for the error in a message of 192 bytes. */

/* Without a quorum this node's table may be old, and a node that does not vote receives no heartbeats. */
static void add_uncertainty(const struct core *core, time_ns now, struct conditions *list)
{
    bool is_remote = list->node != SLOT_NONE && list->node != core->slot;

    if (!core_has_quorum(core, now)) {
        conditions_add(list, is_remote ? CONDITION_OWNER_UNHEARD_WITHOUT_QUORUM : CONDITION_NO_QUORUM, "");
    } else if (is_remote && !core->voted && core_silent(core, list->node, now)) {
        conditions_add(list, CONDITION_OWNER_UNHEARD, "");
    }
}

static void add_lack_of_owner(const struct table *table, const struct vip *vip, struct conditions *list)
{
    char dev[DEV_SIZE];
    uint64_t nodes = 0;

    if (track_find_interface_down_everywhere(table, vip, dev)) {
        conditions_add(list, CONDITION_TRACKED_INTERFACE_DOWN, dev);
    }
    FOR_EACH_NODE(slot, node, table) {
        nodes |= (uint64_t)!node->witness << slot;
    }
    bool passes_everywhere = table_passing(table, vip, nodes) == nodes;
    conditions_add(list, passes_everywhere ? CONDITION_NO_ELIGIBLE_NODE : CONDITION_NO_NODE_PASSES_CHECKS,
                   "");
}

static bool is_virtual_mac(const struct vip *vip, const uint8_t mac[MAC_SIZE])
{
    uint8_t virtual_mac[MAC_SIZE];

    if (vip->settings.vmac == 0) {
        return false;
    }
    vmac_compute_address(&vip->address.addr, vip->settings.vmac, virtual_mac);
    return memcmp(virtual_mac, mac, MAC_SIZE) == 0;
}

static enum condition_kind classify_conflict(const struct vip *vip, const struct conflict *conflict)
{
    switch (conflict->kind) {
    case CONFLICT_NONE:
        return CONDITION_NONE;
    case CONFLICT_DEFENDED:
        return is_virtual_mac(vip, conflict->mac) ? CONDITION_VMAC_DEFENDED : CONDITION_ADDRESS_DEFENDED;
    case CONFLICT_YIELDED:
        return is_virtual_mac(vip, conflict->mac) ? CONDITION_VMAC_TAKEN : CONDITION_ADDRESS_YIELDED;
    case CONFLICT_TAKEN:
        break;
    }
    if (conflict->is_rival) {
        return CONDITION_RIVAL_ANSWERS;
    }
    if (is_virtual_mac(vip, conflict->mac)) {
        return CONDITION_VMAC_TAKEN;
    }
    if (conflict->answers_all) {
        return CONDITION_EVERY_ADDRESS_TAKEN;
    }
    return vip->first_probe == FIRST_PROBE_UNGUARDED ? CONDITION_ADDRESS_TAKEN
                                                     : CONDITION_ADDRESS_TAKEN_FIRST;
}

static void write_node_names(const struct table *table, uint64_t nodes, struct buffer *out)
{
    FOR_BITS(node, nodes) {
        const char *name = table->nodes[node].name;
        bool fits = out->used + strlen(name) < NODE_NAMES_LEN_MAX;

        buffer_print(out, "%s%s", out->used > 0 ? ", " : "", fits ? name : "...");
        if (!fits) {
            return;
        }
    }
}

static const char *describe_kernel_error(const struct table *table, const struct vip *vip, int err)
{
    const char *text = kernel_errors_find(&table->nodes[vip->owner].kernel_errors, &vip->address.addr, true);

    if (text == NULL) {
        text = strerrordesc_np(err);
    }
    return text != NULL ? text : "an unknown error";
}

/* The detail names all nodes that have refused the VIP, and the owner's error if it has reported one. */
static void add_refusal(const struct table *table, const struct vip *vip, const struct refusal *refusal,
                        struct conditions *list)
{
    struct condition *condition = conditions_add(list, refusal_get_condition(vip, refusal->kind), "");
    struct buffer detail = buffer_from_array(condition->detail, sizeof condition->detail);
    char result[PROVIDER_RESULT_SIZE];

    condition->since_ms = vip->refusal_ms;
    write_node_names(table, vip->refused | 1ull << vip->owner, &detail);
    if (refusal->kind == REFUSAL_KERNEL) {
        buffer_print(&detail, ": %s", describe_kernel_error(table, vip, refusal->kernel_errno));
    } else if (refusal->kind == REFUSAL_ATTACH) {
        buffer_print(&detail, ": %s", provider_describe_result(refusal->program, result));
    }
}

/* Returns the interface that could carry an IPv6 VIP if it had IPv6, or NULL. */
static const struct link *find_link_without_ipv6(const struct node *owner, const struct vip *vip)
{
    if (vip->address.addr.family != 6) {
        return NULL;
    }
    FOR_FIRST(link, owner->links, owner->n_links) {
        if (link->up && link->no_ipv6 &&
            (vip->settings.dev[0] == '\0' || streq(link->name, vip->settings.dev))) {
            return link;
        }
    }
    return NULL;
}

static void add_faults_of_owner(const struct core *core, const struct vip *vip, time_ns now,
                                struct conditions *list)
{
    const struct node *owner = &core->table->nodes[vip->owner];
    const struct link *link = table_link_for(core->table, vip->owner, vip);
    enum condition_kind bar = node_faults_find_effect(&owner->faults, EFFECT_BARS_HOLDING);

    if (owner->status != NODE_ADMITTED) {
        conditions_add(list, CONDITION_FENCED, "");
    }
    if (vip->owner != core->slot && core_silent(core, vip->owner, now)) {
        conditions_add(list, CONDITION_DOWN, "");
    }
    if (bar != CONDITION_NONE) {
        conditions_add(list, bar, "");
    }
    if (link != NULL && link->up) {
        return;
    }
    const struct link *without_ipv6 = find_link_without_ipv6(owner, vip);
    if (vip->settings.bgp) {
        conditions_add(list, CONDITION_NO_BGP_ROUTER, "");
    } else if (link == NULL && without_ipv6 != NULL) {
        conditions_add(list, CONDITION_IPV6_DISABLED, without_ipv6->name);
    } else {
        conditions_add(list, CONDITION_NO_INTERFACE, "");
    }
}

static void add_pending_release(const struct core *core, const struct vip *vip, time_ns now,
                                struct conditions *list)
{
    const struct node *previous = &core->table->nodes[vip->prev];

    if (previous->status == NODE_ADMITTED && units_follow_vip(core->table, vip)) {
        conditions_add(list, CONDITION_AWAITING_UNIT_STOP, previous->name);
    } else {
        conditions_add(list, CONDITION_AWAITING_RELEASE, previous->name);
    }
}

/* Adds what has yet to happen before the owner has the address. */
static void add_steps_before_hold(const struct core *core, const struct vip *vip,
                                  enum provider_state provider, time_ns now, struct conditions *list)
{
    struct core_slew clock;

    if (!core_previous_owner_has_released(core, list->vip, now)) {
        add_pending_release(core, vip, now, list);
        return;
    }
    core_node_slew(core, vip->owner, now, &clock);
    if (clock.unfit) {
        conditions_add(list, CONDITION_CLOCK_SLEWED, "");
    }
    const char *hook = core_waits_for_hook(core, list->vip, now);
    if (hook != NULL) {
        conditions_add(list, CONDITION_AWAITING_HOOK, hook);
    }
    conditions_add(list, provider == PROVIDER_ATTACHING ? CONDITION_ATTACHING : CONDITION_TAKING, "");
}

static void add_steps_after_hold(const struct core *core, const struct vip *vip, struct conditions *list)
{
    int dry_run_node = provider_get_dry_run_node(vip);

    if (core_units_are_starting(core, list->vip)) {
        conditions_add(list, CONDITION_UNITS_STARTING, "");
    }
    if (trial_awaits_clients(core, list->vip)) {
        conditions_add(list, CONDITION_AWAITING_CLIENTS, "");
    }
    if (vip->obstacles.provider == PROVIDER_RETURNED) {
        conditions_add(list, CONDITION_AWAITING_PROVIDER, "");
    }
    if (dry_run_node != SLOT_NONE) {
        conditions_add(list, CONDITION_AWAITING_DRY_RUN, core->table->nodes[dry_run_node].name);
    }
}

static bool is_shown_as_held(const struct core *core, int vip, time_ns now)
{
    return state_held(core, vip, now) || restart_is_vip_served_by_earlier_fence(core, vip, now);
}

void conditions_list_for_vip(const struct core *core, int vip, time_ns now, struct conditions *ret)
{
    const struct vip *row = &core->table->vips[vip];
    struct obstacles obstacles = core_get_vip_obstacles(core, vip);
    bool is_held = is_shown_as_held(core, vip, now);

    conditions_init(ret, row->owner, vip);
    if (row->settings.enabled && !is_held) {
        add_uncertainty(core, now, ret);
    }
    if (row->owner == SLOT_NONE) {
        if (row->settings.enabled) {
            add_lack_of_owner(core->table, row, ret);
        }
        return;
    }
    enum condition_kind conflict = classify_conflict(row, &obstacles.conflict);
    if (conflict != CONDITION_NONE) {
        conditions_add(ret, conflict, MAC_TEXT(obstacles.conflict.mac))->since_ms = row->conflict_ms;
    }
    if (obstacles.refusal.kind != REFUSAL_NONE) {
        add_refusal(core->table, row, &obstacles.refusal, ret);
    }
    if (is_held) {
        add_steps_after_hold(core, row, ret);
        return;
    }
    add_faults_of_owner(core, row, now, ret);
    add_steps_before_hold(core, row, obstacles.provider, now, ret);
}

enum vip_state core_vip_state(const struct core *core, int vip, time_ns now, char ret_why[192])
{
    /* A hardened build would clear this large list for each VIP. */
    struct conditions list __attribute__((uninitialized));

    ret_why[0] = '\0';
    if (is_shown_as_held(core, vip, now)) {
        return VIP_HELD;
    }
    conditions_list_for_vip(core, vip, now, &list);
    const struct condition *condition = conditions_find_for_view(&list, VIEW_VIP);
    if (condition == NULL) {
        return VIP_DISABLED;
    }
    condition_describe(core->table, condition, VIEW_VIP, ret_why, 192);
    if (condition_has_effect(condition->kind, EFFECT_HIDES_STATE)) {
        return VIP_UNKNOWN;
    }
    if (condition_has_effect(condition->kind, EFFECT_DELAYS_MOVE)) {
        return condition->kind == CONDITION_ATTACHING ? VIP_ATTACHING : VIP_MOVING;
    }
    return VIP_UNHELD;
}
