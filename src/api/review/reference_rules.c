/* Reviews what objects say about each other: the VIPs that are kept apart, the references to managed objects,
 * and the filters of notifications. */

#include <string.h>

#include "api/request/object.h"
#include "api/review/rules.h"
#include "table/managed.h"

/* Returns whether the VIP in `slot` is to be kept apart from the one in `other`, which is in its group. */
static bool is_apart_from_own_group(const struct table *table, int slot, int other)
{
    const struct vip *vip = &table->vips[slot];

    if (!vip_is_there(vip) || !vip_is_there(&table->vips[other])) {
        return false;
    }
    if (vip->group == SLOT_NONE || vip->group != table->vips[other].group) {
        return false;
    }
    FOR_FIRST(apart, vip->settings.apart, vip->settings.n_apart) {
        if (*apart == other) {
            return true;
        }
    }
    return false;
}

static bool object_to_apart_rule(struct review *review, const struct table *result, const struct vip *vip,
                                 const struct vip *other)
{
    const struct objection objection = {
        .level = OBJECTION_FORBIDS,
        .cause = ERROR_INVALID_ARGUMENT,
        .section = "vips",
        .name = vip->name,
        .attribute = "apart-from",
        .hint =
            api_format(review->call, "leave the group with %s none, or remove the rule with %s none",
                       review_spell_attribute(review, "group"), review_spell_attribute(review, "apart-from")),
    };

    return review_object(
        review, &objection,
        "VIP %s cannot be kept apart from VIP %s: both are in group %s, and VIPs of the same group "
        "move together",
        vip->name, other->name, result->groups[vip->group].name);
}

bool review_apart_rules(struct review *review)
{
    const struct table *result = review_get_result(review);

    if (result == NULL) {
        return true;
    }
    FOR_VIPS(slot, vip, result) {
        FOR_FIRST(other, vip->settings.apart, vip->settings.n_apart) {
            if (is_apart_from_own_group(result, slot, *other) &&
                !is_apart_from_own_group(review->table, slot, *other) &&
                !object_to_apart_rule(review, result, vip, &result->vips[*other])) {
                return false;
            }
        }
    }
    return true;
}

bool review_references_to_managed_objects(struct review *review)
{
    const struct table *result = review_get_result(review);
    struct managed_reference reference;

    if (result == NULL || !managed_find_reference(result, &reference)) {
        return true;
    }
    const struct object_type *user_type = object_get_type(reference.user_kind);
    const struct objection objection = {
        .level = OBJECTION_FORBIDS,
        .cause = ERROR_CONFLICT,
        .section = user_type->section,
        .name = object_get_name(result, reference.user_kind, reference.user_slot),
        .attribute = reference.attribute,
        .hint = "an export leaves managed objects out, so only other managed objects may refer to them",
    };
    return review_object(
        review, &objection,
        "%s %s would be part of the configuration, but refer to %s %s, which is managed by %s",
        user_type->name, objection.name, object_get_type(reference.kind)->name,
        object_get_name(result, reference.kind, reference.slot),
        object_get_manager(result, reference.kind, reference.slot));
}

static bool review_name_in_filter(struct review *review, struct objection *objection, enum object_kind type,
                                  const char *name)
{
    struct control_reply reply = {0};
    struct api_call lookup = *review->call;

    if (type == OBJECT_NODE && review->offline_errors != NULL) {
        return true;
    }
    lookup.reply = &reply;
    if (review->command->type == COMMAND_APPLY) {
        lookup.table = review_get_result(review);
    }
    if (lookup.table == NULL || api_resolve_name(&lookup, type, name) != SLOT_NONE) {
        return true;
    }
    objection->hint = reply.hint;
    return review_object(review, objection, "%s", reply.error);
}

bool review_notification(struct review *review, const struct receiver *before, const struct receiver *after)
{
    static const enum object_kind FILTERED_TYPES[] = {OBJECT_VIP, OBJECT_GROUP, OBJECT_NODE};
    static_assert(RECEIVER_KEYS_N - RECEIVER_KEY_VIPS == countof(FILTERED_TYPES), "each filter has a type");

    for (size_t i = 0; i < countof(FILTERED_TYPES); i++) {
        const struct attribute *row = &RECEIVER_ATTRIBUTES[RECEIVER_KEY_VIPS + i];
        const char *cursor = attribute_get_string(row, after);
        struct objection objection = {.level = OBJECTION_REFUSES_COMMANDS,
                                      .cause = ERROR_NOT_FOUND,
                                      .section = "notifications",
                                      .name = after->name,
                                      .attribute = row->name};
        char name[NAME_SIZE];

        if (before != NULL && streq(cursor, attribute_get_string(row, before))) {
            continue;
        }
        while (*cursor != '\0' && receiver_read_list_item(&cursor, name)) {
            if (strchr(name, '*') == NULL &&
                !review_name_in_filter(review, &objection, FILTERED_TYPES[i], name)) {
                return false;
            }
        }
    }
    return true;
}
