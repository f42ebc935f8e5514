/* Translates "vip.enable", "vip.disable", "vip.move" and "group.set".
 *
 * A request for one VIP becomes a COMMAND_VIP_SET. A request for several VIPs becomes a single COMMAND_APPLY,
 * as if a document had changed them. */

#include "api/dispatch/vip_many.h"

#include <string.h>

#include "api/api.h"
#include "api/cluster/explain.h"
#include "api/dispatch/command.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "placement/plan.h"
#include "table/compact_spec.h"
#include "table/role_bar.h"
#include "wire/value.h"

/* Stores in `*ret` the settings that the request wants for the VIP in `slot`. Returns false after rejecting
 * the request. */
typedef bool get_settings_fn(const struct api_call *call, int slot, struct vip_settings *ret);

/* Saves the names of the VIPs that already have the wanted settings, so that the reply can list them. */
static void save_unchanged_vip_names_for_reply(const struct api_call *call, struct value *unchanged)
{
    struct api_note *note = call->view->note;

    if (note != NULL && value_first(unchanged) != NULL) {
        note->changes = value_map(note->arena);
        note->wait = value_map(note->arena);
        value_put(note->arena, note->changes, "unchanged", unchanged);
    }
}

/*
 * Builds a COMMAND_APPLY that changes the attributes in the mask `set`, for the VIP `first` and all VIPs
 * after it in the request. Returns false after rejecting the request.
 */
static bool build_bulk_vip_command(const struct api_call *call, const struct value *first,
                                   struct command *command, uint32_t set, get_settings_fn *get_settings)
{
    const struct table *table = call->table;
    struct api_scratch *scratch = call->scratch;
    struct value_arena *arena = call->view->note != NULL ? call->view->note->arena : call->arena;
    struct value *unchanged = value_array(arena);
    uint32_t n_changed = 0;

    memset(scratch->taken, 0, sizeof scratch->taken);
    for (const struct value *named = first; named != NULL; named = named->next) {
        int slot = api_resolve_vip(call, value_as_string(named, ""));
        if (slot == SLOT_NONE) {
            return false;
        }

        const struct vip *vip = &table->vips[slot];
        struct vip_item item = {.slot = (uint16_t)slot, .set = set, .spec.settings = vip_settings_default()};
        if (!get_settings(call, slot, &item.spec.settings)) {
            return false;
        }

        if (bitset_test(scratch->taken, slot)) {
            continue; /* The request names this VIP twice. */
        }

        bitset_assign(scratch->taken, slot, true);

        item.spec.address = vip->address;
        if ((vip_settings_find_differences(&vip->settings, &item.spec.settings) & set) != 0) {
            scratch->document.items[n_changed++] = item;
        } else {
            value_say(arena, unchanged, "%s", vip->name);
        }
    }
    command->type = COMMAND_APPLY;
    command->apply = (struct apply_command){
        .revision = table_get_definitions_index(table), .n_vips = n_changed, .vips = scratch->document.items};
    if (n_changed > 0) {
        save_unchanged_vip_names_for_reply(call, unchanged);
    }
    return true;
}

static bool get_requested_enabled_setting(const struct api_call *call, int slot, struct vip_settings *ret)
{
    ret->enabled = streq(call->request->op, "vip.enable");
    return true;
}

bool api_enable_or_disable_vips(const struct api_call *call, struct command *command)
{
    const struct value *first = api_get_vips_arg(call, API_VIPS_MAX);

    if (first == NULL) {
        return false;
    }
    if (first->next != NULL) {
        return build_bulk_vip_command(call, first, command, VIP_SET_ENABLED, get_requested_enabled_setting);
    }

    int slot = api_begin_vip_set(call, command);
    if (slot == SLOT_NONE) {
        return false;
    }
    command->vip_set.set = VIP_SET_ENABLED;
    return get_requested_enabled_setting(call, slot, &command->vip_set.spec.settings);
}

bool api_change_group(const struct api_call *call, struct command *command)
{
    int group = api_resolve_name(call, OBJECT_GROUP, api_get_string_arg(call, "name"));
    const struct value *set = api_get_arg(call, "set");
    struct vip_item *items = call->scratch->document.items;
    uint32_t n_items = 0;

    if (group == SLOT_NONE) {
        return false;
    }
    if (value_get(set, "stateless") == NULL || set->n != 1) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "the other attributes of a group are set with vipctl apply",
                   "expected --stateless yes or --stateless no");
        return false;
    }
    FOR_VIPS(slot, vip, call->table) {
        if (vip->group != group) {
            continue;
        }
        struct given_vip item = {.spec = {.address = vip->address, .settings = vip_settings_default()}};
        memcpy(item.spec.settings.dev, vip->settings.dev, sizeof item.spec.settings.dev);
        if (!api_parse_attributes(call, vip->name, set, cluster_read_vip, &item)) {
            return false;
        }
        if (item.spec.settings.stateless != vip->settings.stateless ||
            kind_change_is_pending(call->table, vip)) {
            memset(item.spec.name, 0, sizeof item.spec.name); /* The parser names a link-local VIP. */
            items[n_items++] = (struct vip_item){
                .slot = (uint16_t)slot, .set = item.set, .spec = vip_spec_compact(&item.spec, NULL)};
        }
    }
    command->type = COMMAND_APPLY;
    command->apply = (struct apply_command){
        .revision = table_get_definitions_index(call->table), .n_vips = n_items, .vips = items};
    return true;
}

/*
 * Returns the node that the placement planner would choose for the VIP with the index `slot` if its owner
 * were drained. Returns SLOT_NONE if there is no such node, or if another VIP that must move with this one
 * cannot go there.
 */
static int choose_new_owner_for_vip(const struct api_view *view, int slot)
{
    struct plan_candidate candidates[NODES_MAX];
    struct plan_input current = api_make_plan_input(view);
    struct plan_input drained = current;
    int8_t owner = view->table->vips[slot].owner;
    int target = SLOT_NONE;

    drained.drained = owner == SLOT_NONE ? 0 : 1ull << owner;
    int n_candidates = plan_explain(&drained, &view->scratch->plan, slot, candidates);
    FOR_FIRST(candidate, candidates, n_candidates) {
        if (candidate->step == CONDITION_NONE && candidate->node != owner) {
            target = (int)candidate->node;
        }
    }
    if (target == SLOT_NONE) {
        return SLOT_NONE;
    }

    int barred_vip;
    enum condition_kind step = plan_barred(&current, &view->scratch->plan, slot, target, &barred_vip);
    if (step != CONDITION_NONE && barred_vip != slot) {
        return SLOT_NONE;
    }
    return target;
}

/* Checks that the optional argument `from` names the current owner of `vip`. Returns false after rejecting
 * the request. */
static bool validate_from_arg_is_owner(const struct api_call *call, const struct vip *vip)
{
    const char *name = api_get_string_arg(call, "from");

    if (name == NULL) {
        return true;
    }
    int from = api_resolve_node(call, name);
    if (from == SLOT_NONE) {
        return false;
    }
    if (from != vip->owner) {
        const char *owner = api_get_node_name(call->table, vip->owner);

        api_reject(call, ERROR_CHANGED_MEANWHILE,
                   api_format(call, "vipctl vip show %s shows its current owner", vip->name),
                   "%s is on %s%s, not on %s", vip->name, owner != NULL ? "node " : "no node",
                   owner != NULL ? owner : "", call->table->nodes[from].name);
        return false;
    }
    return true;
}

static void reject_move_without_target(const struct api_call *call, const struct vip *vip)
{
    const char *hint;

    if (vip->settings.nodes != 0) {
        hint = api_format(
            call,
            "vipctl explain vip %s shows the reason; vipctl vip set %s --nodes all allows the other nodes",
            vip->name, vip->name);
    } else {
        hint = api_format(call,
                          "vipctl explain vip %s shows the reason; use --to NODE --force to move it anyway",
                          vip->name);
    }
    api_reject(call, ERROR_NO_ELIGIBLE_NODE, hint, "no other node can hold %s now", vip->name);
}

/*
 * Returns the node to which a backup pins the VIP, or SLOT_NONE after rejecting the request. A pin outlasts
 * changes that would have prevented it, so the VIP may be disabled, or not allowed on the node.
 */
static int resolve_restored_pin(const struct api_call *call, const struct vip *vip, const char *name)
{
    int to = api_resolve_owner_node(call, name);

    /* A pin ends a bar, and a backup is no evidence about the server's present data. */
    if (to == SLOT_NONE || role_bar_find_checks_to_lift(call->table, vip, to) == 0) {
        return to;
    }
    api_reject(call, ERROR_UNSAFE, "vipctl status explains the bar",
               "%s is not pinned to node %s, which may be a stale primary", vip->name, name);
    return SLOT_NONE;
}

/* Returns the node to which the VIP in `slot` is to be pinned, or SLOT_NONE after rejecting the request. */
static int resolve_move_target(const struct api_call *call, int slot)
{
    const char *name = api_get_string_arg(call, "to");
    const struct vip *vip = &call->table->vips[slot];

    if (!validate_from_arg_is_owner(call, vip)) {
        return SLOT_NONE;
    }
    if (name != NULL && value_as_bool(api_get_arg(call, "restore"), false)) {
        return resolve_restored_pin(call, vip, name);
    }
    if (!vip->settings.enabled) {
        api_reject(call, ERROR_VIP_DISABLED,
                   api_format(call, "enable it first: vipctl vip enable %s", vip->name), "%s is disabled",
                   vip->name);
        return SLOT_NONE;
    }

    int to;
    if (name != NULL) {
        to = api_resolve_owner_node(call, name);
        if (to == SLOT_NONE) {
            return SLOT_NONE;
        }
    } else {
        to = choose_new_owner_for_vip(call->view, slot);
        if (to == SLOT_NONE) {
            reject_move_without_target(call, vip);
            return SLOT_NONE;
        }
    }

    if (vip->settings.nodes != 0 && !has_bit(vip->settings.nodes, to)) {
        api_reject(call, ERROR_NODE_NOT_ELIGIBLE,
                   api_format(call, "allow every node with vipctl vip set %s --nodes all", vip->name),
                   "%s is not allowed on node %s", vip->name, call->table->nodes[to].name);
        return SLOT_NONE;
    }
    return to;
}

/*
 * Stores in `*ret` the node to which one VIP of a bulk move is to be pinned. A VIP that is in a group or
 * must stay apart from others is rejected: its move depends on the moves before it, so it needs a request of
 * its own. Returns false after rejecting the request.
 */
static bool get_requested_pin_setting(const struct api_call *call, int slot, struct vip_settings *ret)
{
    const struct vip *vip = &call->table->vips[slot];

    if (vip->group != SLOT_NONE || vip->settings.n_apart > 0 || api_get_string_arg(call, "to") == NULL) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "move each VIP with a separate request",
                   "%s cannot be moved together with other VIPs", vip->name);
        return false;
    }
    ret->pinned = (int8_t)resolve_move_target(call, slot);
    return ret->pinned != SLOT_NONE;
}

static bool build_bulk_move_command(const struct api_call *call, const struct value *first,
                                    struct command *command)
{
    struct plan_input input = api_make_plan_input(call->view);
    int barred_vip;

    if (!build_bulk_vip_command(call, first, command, VIP_SET_PINNED, get_requested_pin_setting)) {
        return false;
    }
    if (call->request->force) {
        return true;
    }

    const struct vip_item *barred =
        plan_first_barred(&input, &call->scratch->plan, command->apply.vips, command->apply.n_vips);
    if (barred == NULL) {
        return true;
    }
    const char *name = call->table->vips[barred->slot].name;
    api_reject(call, ERROR_NODE_NOT_ELIGIBLE,
               api_format(call, "vipctl explain vip %s shows the reason", name),
               "node %s cannot hold VIP %s now", call->table->nodes[barred->spec.settings.pinned].name, name);
    call->reply->retry = plan_barred(&input, &call->scratch->plan, barred->slot, barred->spec.settings.pinned,
                                     &barred_vip) == CONDITION_LINK_UNTESTED;
    return false;
}

bool api_move_vips(const struct api_call *call, struct command *command)
{
    const struct value *first = api_get_vips_arg(call, API_VIPS_MAX);

    if (first == NULL) {
        return false;
    }
    if (first->next != NULL) {
        return build_bulk_move_command(call, first, command);
    }

    int slot = api_begin_vip_set(call, command);
    if (slot == SLOT_NONE) {
        return false;
    }
    int to = resolve_move_target(call, slot);
    if (to == SLOT_NONE) {
        return false;
    }
    command->vip_set.set = VIP_SET_PINNED;
    command->vip_set.spec.settings.pinned = (int8_t)to;
    return true;
}
