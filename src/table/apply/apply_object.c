/* Adds, changes and deletes plain objects of every kind, by single commands and by documents. What differs
 * between the kinds is in their rows (table/object.c). */

#include <assert.h>
#include <string.h>

#include "table/apply/apply.h"
#include "table/object_command.h"

static int find_free_slot(const struct table *table, enum object_kind kind)
{
    for (int slot = 0; slot < object_get_type(kind)->n_slots; slot++) {
        if (!object_exists(table, kind, slot)) {
            return slot;
        }
    }
    return SLOT_NONE;
}

static bool reject_too_many(const struct apply *apply, const struct object_type *type, const char *name)
{
    return refuse(apply, OUTCOME_LIMIT, "cannot add %s %s: a cluster can have at most %u %s", type->name,
                  name, (unsigned)type->n_slots, type->section);
}

/* ------------------------------------------------------------------ single commands */

/* Validates a definition against all objects of its kind, except the one in `slot`, which it replaces. */
static bool validate_against_others(const struct apply *apply, const struct object_change *change, int slot)
{
    const struct object_type *type = object_get_type(change->kind);
    int slot_with_name = object_find_slot(apply->table, change->kind, change->spec);

    if (slot_with_name != SLOT_NONE && slot_with_name != slot) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_NAME_IN_USE, "%s %s already exists",
                                type->name, (const char *)change->spec);
    }
    if (type->validate_pair == NULL) {
        return true;
    }
    for (int other = 0; other < type->n_slots; other++) {
        if (other != slot && object_exists(apply->table, change->kind, other) &&
            !type->validate_pair(apply, change->spec, object_get_name(apply->table, change->kind, other))) {
            return false;
        }
    }
    return true;
}

static void set_object(const struct apply *apply, const struct object_change *change, int slot)
{
    const struct object_type *type = object_get_type(change->kind);

    if (!type->validate(apply, change->spec) || !validate_against_others(apply, change, slot)) {
        return;
    }
    if (slot == SLOT_NONE) {
        slot = find_free_slot(apply->table, change->kind);
    }
    if (slot == SLOT_NONE) {
        reject_too_many(apply, type, change->spec);
        return;
    }
    struct change_scope scope = {0};
    apply_add_to_scope(apply, &scope, change->kind, slot);
    if (type->store(apply, slot, change->spec)) {
        apply_add_to_scope(apply, &scope, change->kind, slot);
        apply_mark_scope_changed(apply, &scope);
    }
}

static bool validate_deletion(const struct apply *apply, enum object_kind kind, int slot)
{
    const struct object_type *type = object_get_type(kind);
    const char *user = type->find_user != NULL ? type->find_user(apply->table, slot) : NULL;

    if (user != NULL) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_STILL_IN_USE,
                                "the %s is required by %s", type->name, user);
    }
    return true;
}

static void delete_object(const struct apply *apply, const struct object_change *change, int slot)
{
    const struct object_type *type = object_get_type(change->kind);

    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_NOT_FOUND, "there is no %s %s", type->name, change->name);
        return;
    }
    if (!validate_deletion(apply, change->kind, slot)) {
        return;
    }
    struct change_scope scope = {0};
    apply_add_to_scope(apply, &scope, change->kind, slot);
    type->remove(apply, slot);
    apply_mark_scope_changed(apply, &scope);
}

void apply_object_command(const struct apply *apply)
{
    struct object_change change;

    if (!object_command_read(apply->command, &change)) {
        assert(!"the command sets or deletes a plain object");
        return;
    }
    int slot = object_find_slot(apply->table, change.kind, change.name);
    uint64_t changed = slot != SLOT_NONE ? object_get_changed_index(apply->table, change.kind, slot) : 0;
    if (RULE(L0) && changed != change.changed) {
        refuse(apply, OUTCOME_STALE, "%s %s was changed in the meantime", object_get_type(change.kind)->name,
               change.name);
    } else if (change.is_deletion) {
        delete_object(apply, &change, slot);
    } else {
        set_object(apply, &change, slot);
    }
}

/* ------------------------------------------------------------------ documents */

/* The objects of one kind that a document leaves as they are. */
struct kept_objects
{
    const void *specs[OBJECT_PLAIN_SLOTS_MAX];
    int n;
};

static bool list_has_name(const struct object_list *list, const char *name)
{
    FOR_FIRST(item, list->items, list->n) {
        if (streq(item->spec.name, name)) {
            return true;
        }
    }
    return false;
}

static void collect_kept_objects(const struct apply *apply, enum object_kind kind, struct kept_objects *ret)
{
    ret->n = 0;
    for (int slot = 0; slot < object_get_slots_end(apply->table, kind); slot++) {
        const char *name = object_get_name(apply->table, kind, slot);

        if (object_exists(apply->table, kind, slot) &&
            !list_has_name(&apply->command->apply.objects[kind], name)) {
            ret->specs[ret->n++] = name;
        }
    }
}

static bool validate_against_document(const struct apply *apply, const struct object_type *type,
                                      const void *spec)
{
    return type->validate_against_document == NULL || type->validate_against_document(apply, spec);
}

/* Validates an item by itself, against the items before it, and against the objects that are kept. */
static bool validate_item(const struct apply *apply, enum object_kind kind, uint32_t index,
                          const struct kept_objects *kept)
{
    const struct object_type *type = object_get_type(kind);
    const struct object_item *items = apply->command->apply.objects[kind].items;
    const union object_spec *spec = &items[index].spec;
    bool is_in_order = index == 0 || strcmp(items[index - 1].spec.name, spec->name) < 0;

    if (!is_in_order || (items[index].gone && object_find(apply->table, kind, spec->name) == NULL)) {
        return refuse(apply, OUTCOME_STALE, "the %s were changed in the meantime", type->section);
    }
    if (items[index].gone) {
        return validate_deletion(apply, kind, object_find_slot(apply->table, kind, spec->name));
    }
    if (!type->validate(apply, spec) || !validate_against_document(apply, type, spec)) {
        return false;
    }
    if (type->validate_pair == NULL) {
        return true;
    }
    FOR_FIRST(earlier, items, index) {
        if (!earlier->gone && !type->validate_pair(apply, spec, &earlier->spec)) {
            return false;
        }
    }
    FOR_FIRST(other, kept->specs, kept->n) {
        if (!type->validate_pair(apply, spec, *other)) {
            return false;
        }
    }
    return true;
}

bool apply_validate_document_objects(const struct apply *apply, enum object_kind kind)
{
    const struct object_type *type = object_get_type(kind);
    const struct object_list *list = &apply->command->apply.objects[kind];
    struct kept_objects kept;

    if (list->n > 0 && type->since > apply->table->format) {
        return refuse(apply, OUTCOME_INVALID,
                      "the cluster's data format does not support %s: upgrade every node first",
                      type->section);
    }
    collect_kept_objects(apply, kind, &kept);
    int n_after = kept.n;
    for (uint32_t i = 0; i < list->n; i++) {
        if (!validate_item(apply, kind, i, &kept)) {
            return false;
        }
        if (!list->items[i].gone) {
            n_after++;
        }
    }
    FOR_FIRST(spec, kept.specs, kept.n) {
        if (!validate_against_document(apply, type, *spec)) {
            return false;
        }
    }
    if (n_after > type->n_slots) {
        return reject_too_many(apply, type, list->items[0].spec.name);
    }
    return true;
}

void apply_store_document_objects(const struct apply *apply, enum object_kind kind)
{
    const struct object_type *type = object_get_type(kind);
    const struct object_list *list = &apply->command->apply.objects[kind];

    /* Deletions come first, to free slots for new objects. */
    FOR_FIRST(item, list->items, list->n) {
        if (item->gone) {
            type->remove(apply, object_find_slot(apply->table, kind, item->spec.name));
        }
    }
    FOR_FIRST(item, list->items, list->n) {
        if (item->gone) {
            continue;
        }
        int slot = object_find_slot(apply->table, kind, item->spec.name);
        if (slot == SLOT_NONE) {
            slot = find_free_slot(apply->table, kind);
        }
        type->store(apply, slot, &item->spec);
    }
}
