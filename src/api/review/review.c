/* Splits a table command into the changes of single objects, and passes them to the rules. */

#include "api/review/review.h"

#include <stdlib.h>

#include "api/request/refusal.h"
#include "api/review/rules.h"
#include "table/compact_spec.h"
#include "table/object_command.h"
#include "table/vip/stateless.h"
#include "table/vip/vip_texts.h"

typedef bool vip_rule(struct review *review, const struct vip_change *vip);

/* One pass over the changed VIPs, and what it has found out for the later rules. */
struct vip_pass
{
    vip_rule *rule;
    bool regroups;    /* A VIP joins a group, or is in one and gets other VIPs to stay apart from. */
    bool keeps_apart; /* A changed VIP is kept apart from others. */
    bool has_stateless;
    bool changes_references; /* A VIP may newly refer to a managed object, or has another manager. */
    bool has_host_needs;     /* A VIP gets units, tracked interfaces or programs. */
    bool changes_checks;     /* An existing VIP may get other checks. */
    bool closes_ports;
    bool tracks_interfaces;
    bool moves_by_hand;
    bool changes_nodes;
};

uint64_t review_find_allowed_nodes(const struct table *table, const struct vip_settings *settings)
{
    uint64_t nodes = 0;

    FOR_EACH_NODE(slot, node, table) {
        if (!node->witness) {
            nodes |= UINT64_C(1) << slot;
        }
    }
    return settings->nodes == 0 ? nodes : nodes & settings->nodes;
}

/* Returns the group `name` as it would be after the change, or NULL if it is not defined. */
static const struct group *find_group(const struct review *review, const char *name)
{
    if (name[0] == '\0') {
        return NULL;
    }
    if (review->command->type == COMMAND_APPLY) {
        FOR_FIRST(group, review->command->apply.groups, review->command->apply.n_groups) {
            if (streq(group->name, name)) {
                return group;
            }
        }
    }
    int slot = table_group_by_name(review->table, name);
    return slot != SLOT_NONE ? &review->table->groups[slot] : NULL;
}

/* Describes a VIP of the table that stays as it is. */
static struct vip_change describe_existing_vip(const struct table *table, int slot)
{
    static const struct vip_texts NO_TEXTS;
    const struct vip *vip = &table->vips[slot];

    return (struct vip_change){.name = vip->name,
                               .slot = slot,
                               .after = {.address = vip->address, .settings = vip->settings},
                               .texts = &NO_TEXTS,
                               .hooks = table_vip_hooks(table, slot),
                               .group_name = vip->group != SLOT_NONE ? table->groups[vip->group].name : ""};
}

/* Describes the VIP in `slot` after it has got the attributes `set` of `spec`. */
static struct vip_change describe_changed_vip(const struct table *table, int slot,
                                              const struct vip_spec *spec, uint32_t set)
{
    struct vip_change vip = describe_existing_vip(table, slot);
    const struct vip_texts texts = table_get_vip_strings(table, slot);

    vip_settings_assign(&vip.after.settings, &spec->settings, set);
    vip.texts = &spec->texts;
    vip.changed = vip_settings_find_differences(&table->vips[slot].settings, &vip.after.settings);
    vip.changed |= set & vip_texts_find_differences(&texts, &spec->texts);
    if ((set & VIP_SET_NAME) != 0 && spec->name[0] != '\0') {
        vip.name = spec->name;
    }
    if ((set & VIP_SET_GROUP) != 0 && !streq(vip.group_name, spec->group)) {
        vip.group_name = spec->group;
        vip.changed |= VIP_SET_GROUP;
    }
    if ((set & VIP_SET_HOOKS) != 0 && !hooks_equal(vip.hooks, spec->hooks)) {
        vip.hooks = spec->hooks;
        vip.changed |= VIP_SET_HOOKS;
    }
    if ((set & VIP_SET_LEN) != 0) {
        vip.after.address.len = spec->address.len;
        vip.changed |= VIP_SET_LEN;
    }
    return vip;
}

static bool may_join_configuration_and_managed_objects(const struct table *table,
                                                       const struct vip_change *vip)
{
    if (vip->slot == SLOT_NONE) {
        return table->managed_index != 0 && vip->texts->managed_by[0] == '\0';
    }
    if ((vip->changed & VIP_SET_MANAGED_BY) != 0) {
        return true;
    }
    return table->managed_index != 0 && (vip->changed & (VIP_SET_CHECKS | VIP_SET_APART)) != 0;
}

static bool review_vip(struct review *review, struct vip_change *vip, struct vip_pass *pass)
{
    vip->group = find_group(review, vip->group_name);
    vip->nodes = review_find_allowed_nodes(review->table, &vip->after.settings);
    pass->regroups |= vip->group_name[0] != '\0' && (vip->changed & (VIP_SET_GROUP | VIP_SET_APART)) != 0;
    pass->keeps_apart |= vip->after.settings.n_apart > 0;
    pass->has_stateless |= vip->after.settings.stateless;
    pass->has_host_needs |= (vip->changed & VIP_SET_UNIT) != 0 && vip->texts->unit[0] != '\0';
    pass->tracks_interfaces |= (vip->changed & VIP_SET_TRACK) != 0 && vip->texts->track[0] != '\0';
    pass->has_host_needs |= pass->tracks_interfaces;
    pass->has_host_needs |= (vip->changed & VIP_SET_ATTACH) != 0 && vip_is_attached(&vip->after);
    pass->has_host_needs |= (vip->changed & (VIP_SET_HOOKS | VIP_SET_GROUP)) != 0 && vip->slot != SLOT_NONE;
    pass->changes_checks |= (vip->changed & (VIP_SET_CHECKS | VIP_SET_GROUP)) != 0 && vip->slot != SLOT_NONE;
    pass->changes_references |= may_join_configuration_and_managed_objects(review->table, vip);
    pass->closes_ports |= (vip->changed & VIP_SET_PORTS) != 0 && vip->texts->ports[0] != '\0';
    pass->moves_by_hand |= (vip->changed & VIP_SET_PINNED) != 0 && vip->slot != SLOT_NONE;
    pass->changes_nodes |= (vip->changed & VIP_SET_NODES) != 0 && vip->slot != SLOT_NONE;
    return pass->rule(review, vip);
}

static bool review_new_vip(struct review *review, const struct vip_spec *spec, struct vip_pass *pass)
{
    char address[ADDR_TEXT_MAX];
    struct vip_change vip = {.name = spec->name,
                             .slot = SLOT_NONE,
                             .changed = UINT32_MAX,
                             .after = {.address = spec->address, .settings = spec->settings},
                             .texts = &spec->texts,
                             .hooks = spec->hooks,
                             .group_name = spec->group};

    if (spec->name[0] == '\0') {
        vip.name = addr_format(&spec->address.addr, address);
    }
    return review_vip(review, &vip, pass);
}

static bool review_vip_item(struct review *review, int slot, const struct vip_spec *spec, uint32_t set,
                            struct vip_pass *pass)
{
    if (!review->table->vips[slot].used) {
        return review_new_vip(review, spec, pass);
    }
    struct vip_change vip = describe_changed_vip(review->table, slot, spec, set);
    return review_vip(review, &vip, pass);
}

/* Reviews the VIPs that change only because their group gets other preferred nodes or hooks. */
static bool review_members_of_changed_groups(struct review *review, struct vip_pass *pass)
{
    const struct apply_command *apply = &review->command->apply;
    uint64_t is_reviewed[VIPS_MAX / 64] = {0};
    uint32_t group_changes[GROUPS_MAX] = {0}; /* enum vip_set */

    FOR_FIRST(group, apply->groups, apply->n_groups) {
        int slot = table_group_by_name(review->table, group->name);
        if (slot == SLOT_NONE) {
            continue;
        }
        if (group->n_prefers > 0) {
            group_changes[slot] |= VIP_SET_GROUP;
        }
        if (!hooks_equal(group->hooks, review->table->groups[slot].hooks)) {
            group_changes[slot] |= VIP_SET_HOOKS;
        }
    }
    FOR_FIRST(item, apply->vips, apply->n_vips) {
        bitset_assign(is_reviewed, item->slot, (item->set & (VIP_SET_GROUP | VIP_SET_NODES)) != 0);
    }
    FOR_FIRST(deletion, apply->deletes, apply->n_deletes) {
        bitset_assign(is_reviewed, deletion->vip, true);
    }
    FOR_VIPS(slot, vip, review->table) {
        if (vip->group == SLOT_NONE || group_changes[vip->group] == 0 || bitset_test(is_reviewed, slot)) {
            continue;
        }
        struct vip_change member = describe_existing_vip(review->table, slot);
        member.changed = group_changes[vip->group];
        if (!review_vip(review, &member, pass)) {
            return false;
        }
    }
    return true;
}

static bool review_vips(struct review *review, struct vip_pass *pass)
{
    const struct command *command = review->command;

    if (command->type == COMMAND_VIP_SET) {
        return review_vip_item(review, command->vip_set.vip, &command->vip_set.spec, command->vip_set.set,
                               pass);
    }
    if (command->type == COMMAND_VIP_ADD) {
        FOR_FIRST(spec, command->vip_add.vips, command->vip_add.n_vips) {
            if (!review_new_vip(review, spec, pass)) {
                return false;
            }
        }
    }
    if (command->type != COMMAND_APPLY) {
        return true;
    }
    FOR_FIRST(item, command->apply.vips, command->apply.n_vips) {
        const struct vip_spec spec = vip_spec_expand(&item->spec);

        if (!review_vip_item(review, item->slot, &spec, item->set, pass)) {
            return false;
        }
    }
    return command->apply.n_groups == 0 || review_members_of_changed_groups(review, pass);
}

static bool review_notifications(struct review *review)
{
    const struct command *command = review->command;

    if (command->type == COMMAND_NOTIFY_SET) {
        return review_notification(review,
                                   object_find(review->table, OBJECT_NOTIFICATION, command->notify.name),
                                   &command->notify.spec);
    }
    if (command->type != COMMAND_APPLY) {
        return true;
    }
    const struct object_list *list = &command->apply.objects[OBJECT_NOTIFICATION];
    FOR_FIRST(item, list->items, list->n) {
        if (!item->gone &&
            !review_notification(review, object_find(review->table, OBJECT_NOTIFICATION, item->spec.name),
                                 &item->spec.receiver)) {
            return false;
        }
    }
    return true;
}

static bool has_apart_rules(const struct table *table)
{
    FOR_VIPS(slot, vip, table) {
        if (vip->settings.n_apart > 0) {
            return true;
        }
    }
    return false;
}

static bool may_change_stateless_vips(const struct review *review, const struct vip_pass *pass)
{
    enum command_type type = review->command->type;
    bool changes_vips = type == COMMAND_VIP_ADD || type == COMMAND_VIP_SET || type == COMMAND_APPLY ||
                        type == COMMAND_GROUP_SET || type == COMMAND_CHECK_SET || type == COMMAND_VIP_DELETE;

    return changes_vips &&
           (pass->has_stateless || review->table->kinds.n_deleted > 0 || stateless_is_used(review->table));
}

/* A new managed VIP may refer to anything, so a manager's most frequent change needs no copy of the table. */
static bool may_refer_to_managed_objects(const struct review *review, const struct vip_pass *pass)
{
    bool has_managed_objects = review->table->managed_index != 0;
    struct object_change change;

    if (object_command_read(review->command, &change) && !change.is_deletion) {
        return has_managed_objects || object_get_manager_of_spec(change.kind, change.spec)[0] != '\0';
    }
    return pass->changes_references || (review->document != NULL && has_managed_objects);
}

static bool may_object_to_check_of(enum object_kind kind, const union object_spec *spec)
{
    return (kind == OBJECT_CHECK && review_may_object_to_check(&spec->check)) ||
           (kind == OBJECT_SERVICE && review_may_object_to_check(&spec->service.check));
}

static bool may_break_checks(const struct review *review, const struct vip_pass *pass)
{
    const struct command *command = review->command;
    struct object_change change;

    if (object_command_read(command, &change)) {
        return !change.is_deletion && may_object_to_check_of(change.kind, change.spec);
    }
    if (command->type == COMMAND_APPLY) {
        return pass->changes_checks || command->apply.n_groups > 0 ||
               command->apply.objects[OBJECT_CHECK].n > 0 || command->apply.objects[OBJECT_SERVICE].n > 0;
    }
    return pass->changes_checks;
}

static bool may_remove_role_checks(const struct review *review, const struct vip_pass *pass)
{
    const struct command *command = review->command;

    if (review->table->roles == 0) {
        return false;
    }
    if (command->type == COMMAND_APPLY &&
        (command->apply.n_groups > 0 || command->apply.objects[OBJECT_CHECK].n > 0)) {
        return true;
    }
    return pass->changes_checks || command->type == COMMAND_GROUP_SET || command->type == COMMAND_CHECK_SET ||
           command->type == COMMAND_CHECK_DELETE;
}

static bool may_affect_clients_of_vip(const struct table *table, int slot, uint32_t set)
{
    constexpr uint32_t HARMLESS = VIP_SET_PINNED | VIP_SET_ENABLED | VIP_SET_NODES | VIP_SET_PREFERS;

    return (set & ~HARMLESS) != 0 && object_is_configuration(table, OBJECT_VIP, slot);
}

/* These rules copy the table, so they leave out the frequent changes: moves, and those of a manager. */
static bool may_affect_clients(const struct review *review)
{
    const struct command *command = review->command;

    if (review->offline_errors != NULL) {
        return false;
    }
    if (command->type == COMMAND_VIP_SET) {
        return may_affect_clients_of_vip(review->table, command->vip_set.vip, command->vip_set.set);
    }
    if (command->type == COMMAND_SERVICE_SET) {
        return command->service.spec.managed_by[0] == '\0';
    }
    if (command->type == COMMAND_APPLY) {
        FOR_FIRST(item, command->apply.vips, command->apply.n_vips) {
            if (may_affect_clients_of_vip(review->table, item->slot, item->set)) {
                return true;
            }
        }
    }
    return review->document != NULL || command->type == COMMAND_SETTINGS;
}

static bool apply_rules(struct review *review)
{
    struct vip_pass pass = {.rule = review_network_of_vip};

    if (!review_vips(review, &pass)) {
        return false;
    }
    bool may_split_group = pass.regroups && (pass.keeps_apart || has_apart_rules(review->table));
    if (may_split_group && !review_apart_rules(review)) {
        return false;
    }
    if (may_refer_to_managed_objects(review, &pass) && !review_references_to_managed_objects(review)) {
        return false;
    }
    if (may_change_stateless_vips(review, &pass) && !review_stateless_vips(review)) {
        return false;
    }
    if (pass.closes_ports && !review_open_ports(review)) {
        return false;
    }
    if (pass.tracks_interfaces && !review_tracked_interfaces(review)) {
        return false;
    }
    /* --force overrides these rules, so they follow the ones that tell the user what cannot be done at all.
     */
    pass.rule = review_host_needs_of_vip;
    if (pass.has_host_needs && !review_vips(review, &pass)) {
        return false;
    }
    if (may_break_checks(review, &pass) && !review_checks(review)) {
        return false;
    }
    if (may_remove_role_checks(review, &pass) && !review_role_checks(review)) {
        return false;
    }
    if (may_affect_clients(review)) {
        if (!review_cut_off_clients(review)) {
            return false;
        }
        review_ended_protections(review);
    }
    pass.rule = review_ports_of_vip;
    if (pass.closes_ports && !review_vips(review, &pass)) {
        return false;
    }
    pass.rule = review_move_to_barred_node;
    if (pass.moves_by_hand && !review_vips(review, &pass)) {
        return false;
    }
    pass.rule = review_move_of_vip;
    if (pass.moves_by_hand && !review_vips(review, &pass)) {
        return false;
    }
    pass.rule = review_nodes_of_vip_with_service;
    if (pass.changes_nodes && !review_vips(review, &pass)) {
        return false;
    }
    if (!review_nodes_of_changed_services(review) || !review_clients_of_services(review)) {
        return false;
    }
    if (!review_readiness(review)) {
        return false;
    }
    review_bgp_settings(review);
    return review_drain(review) && review_removal(review) && review_arbiter(review) &&
           review_exclusive_vips_of_pair(review) && review_notifications(review);
}

bool api_review_change(const struct api_call *call, const struct change *change, struct value_arena *arena,
                       struct value *warnings)
{
    struct review review = {.call = call,
                            .table = call->table,
                            .command = change->command,
                            .document = change->document,
                            .is_forced = change->is_forced,
                            .offline_errors = change->offline_errors,
                            .arena = arena,
                            .warnings = warnings};
    bool is_accepted = apply_rules(&review);

    free(review.result);
    if (change->ret_is_guarded != nullptr) {
        *change->ret_is_guarded = review.is_guarded;
    }
    if (review.is_out_of_memory) {
        api_reject(call, ERROR_OUT_OF_MEMORY, NULL, "out of memory while validating the change");
        return false;
    }
    if (review.n_warnings > REVIEW_WARNINGS_MAX) {
        value_say(arena, warnings, "warning: further warnings are not shown (%u)",
                  review.n_warnings - REVIEW_WARNINGS_MAX);
    }
    return is_accepted;
}
