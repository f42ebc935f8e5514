/* A cluster document as one entry: all of it or nothing.
 *
 * Everything is judged before anything is changed, but for what can be taken back: groups that are made and VIPs that are
 * added come first, and show whether addresses are free and there is room. What follows cannot fail. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/vip/first_probe.h"
#include "table/format.h"
#include "table/vip/units.h"

#define WORDS (VIPS_MAX / 64)

static bool put_bit(uint64_t *bits, int slot)
{
    bool was = bitset_test(bits, slot);

    bitset_assign(bits, slot, true);
    return !was;
}

static bool stale(const struct apply *apply)
{
    return refuse(apply, OUTCOME_STALE, "the configuration was changed in the meantime");
}

/* Slots whose VIP gives up its name in this entry; false: a slot is named twice, or what is to be deleted has moved. */
static bool list_slots(const struct apply *apply, uint64_t *ret_free_names)
{
    const struct apply_command *wanted = &apply->command->apply;
    uint64_t seen[WORDS] = {0};

    FOR_FIRST(at, wanted->deletes, wanted->n_deletes) {
        if (!apply_vip_current(apply, at)) {
            return stale(apply);
        }
        if (!put_bit(seen, at->vip)) {
            return stale(apply);
        }
        put_bit(ret_free_names, at->vip);
    }
    FOR_FIRST(vip, wanted->vips, wanted->n_vips) {
        if (vip->slot >= VIPS_MAX) {
            return stale(apply);
        }
        if (!put_bit(seen, vip->slot)) {
            return stale(apply);
        }
        if ((vip->set & VIP_SET_NAME) != 0) {
            put_bit(ret_free_names, vip->slot);
        }
    }
    return true;
}

/* The names are in order, so two that are the same would follow each other. */
static bool names_are_free(const struct apply *apply, const uint64_t *free_names)
{
    const struct apply_command *wanted = &apply->command->apply;

    for (uint32_t i = 0; i < wanted->n_vips; i++) {
        const struct vip_item *item = &wanted->vips[i];
        int holder = table_vip_by_name(apply->table, item->spec.name);
        bool twice = i > 0 && strcmp(wanted->vips[i - 1].spec.name, item->spec.name) >= 0;

        if ((item->set & VIP_SET_NAME) == 0 ? item->spec.name[0] != '\0' : twice) {
            return refuse(apply, OUTCOME_INVALID, "the VIPs of a document must be sorted by name");
        }
        if ((item->set & VIP_SET_NAME) != 0 && holder != SLOT_NONE && !bitset_test(free_names, holder)) {
            return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_NAME_IN_USE, "the name %s is in use by VIP %s", item->spec.name, ADDR_TEXT(&apply->table->vips[holder].address.addr));
        }
    }
    return true;
}

/* Returns whether the item at `index` adds a check in the slot of one that the previous item deletes. */
static bool replaces_check(const struct apply *apply, uint32_t index)
{
    const struct object_item *items = apply->command->apply.objects[OBJECT_CHECK].items;

    return apply->command->format >= RESULT_LIMITS_FORMAT && index > 0 && items[index - 1].gone && items[index - 1].slot == items[index].slot;
}

/* Whether the checks of the document can be made, changed and deleted, what requires them aside. */
static bool checks_may(const struct apply *apply, uint64_t *ret_coming, uint64_t *ret_going)
{
    const struct object_list *checks = &apply->command->apply.objects[OBJECT_CHECK];

    for (uint32_t i = 0; i < checks->n; i++) {
        const struct object_item *item = &checks->items[i];
        int holder = table_check_by_name(apply->table, item->spec.name);
        bool replaces = replaces_check(apply, i);
        bool is_new = replaces || (item->slot < CHECKS_MAX && apply->table->checks[item->slot].spec.name[0] == '\0');

        if (item->slot >= CHECKS_MAX || (i > 0 && !replaces && checks->items[i - 1].slot >= item->slot) ||
            (is_new ? item->gone : holder != item->slot)) {
            return stale(apply);
        }
        if (!item->gone && !apply_validate_check(apply, &item->spec)) {
            return false;
        }
        if (is_new) {
            FOR_FIRST(earlier, checks->items, i) {
                if (streq(earlier->spec.name, item->spec.name)) {
                    holder = earlier->slot;
                }
            }
        }
        if (is_new && holder != SLOT_NONE) {
            return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_NAME_IN_USE, "the name %s is in use by another check", item->spec.name);
        }
        if (item->gone) {
            *ret_going |= 1ull << item->slot;
        } else {
            *ret_coming |= 1ull << item->slot;
            *ret_going &= ~(1ull << item->slot);
        }
    }
    return true;
}

/* That no VIP or group that stays as it is requires a check that goes; what comes and changes check_checks() sees to. */
static bool nobody_requires(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;
    const struct table *table = apply->table;
    uint64_t settled[WORDS] = {0};
    const char *user = NULL;

    FOR_FIRST(delete, wanted->deletes, wanted->n_deletes) {
        put_bit(settled, delete->vip);
    }
    FOR_FIRST(vip, wanted->vips, wanted->n_vips) {
        if ((vip->set & VIP_SET_CHECKS) != 0) {
            put_bit(settled, vip->slot);
        }
    }
    for (int i = 0; i < table->vips_end && user == NULL; i++) {
        bool stays = vip_is_there(&table->vips[i]) && !bitset_test(settled, i);

        if (stays && (table->vips[i].settings.checks & apply->checks_going) != 0) {
            user = table->vips[i].name;
        }
    }
    for (int i = 0; i < GROUPS_MAX && user == NULL; i++) {
        bool stays = table->groups[i].name[0] != '\0';

        for (uint32_t k = 0; k < wanted->n_groups && stays; k++) {
            stays = !streq(wanted->groups[k].name, table->groups[i].name);
        }
        if (stays && (table->groups[i].checks & apply->checks_going) != 0) {
            user = table->groups[i].name;
        }
    }
    if (user != NULL) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_STILL_IN_USE, "cannot delete a check that is required by %s", user);
    }
    return true;
}

static bool all_may(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;

    if ((wanted->has_settings && !check_settings(apply, &wanted->settings)) ||
        (wanted->has_voting && !check_voting(apply, &wanted->voting))) {
        return false;
    }
    FOR_FIRST(group, wanted->groups, wanted->n_groups) {
        if (!check_group(apply, group)) {
            return false;
        }
    }
    FOR_FIRST(node, wanted->nodes, wanted->n_nodes) {
        if (!check_node_id(apply, node->node, node->id)) {
            return false;
        }
    }
    FOR_FIRST(vip, wanted->vips, wanted->n_vips) {
        if (!check_vip_item(apply, vip)) {
            return false;
        }
    }
    return units_validate_for_document(apply);
}

/* ------------------------------------------------------------------ what can be taken back */

static bool make_groups(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;

    FOR_FIRST(group, wanted->groups, wanted->n_groups) {
        if (apply_group_named(apply, group->name) == SLOT_NONE) {
            return false;
        }
    }
    FOR_FIRST(item, wanted->vips, wanted->n_vips) {
        if ((item->set & VIP_SET_GROUP) != 0 && item->spec.group[0] != '\0' &&
            apply_group_named(apply, item->spec.group) == SLOT_NONE) {
            return false;
        }
    }
    return true;
}

/* Marks those that were added. */
static bool add_vips(const struct apply *apply, uint64_t *ret_added)
{
    const struct apply_command *wanted = &apply->command->apply;

    FOR_FIRST(vip, wanted->vips, wanted->n_vips) {
        if (!apply->table->vips[vip->slot].used) {
            if (!apply_vip_insert(apply, vip)) {
                return false;
            }
            put_bit(ret_added, vip->slot);
        }
    }
    for (uint32_t i = 0; i < wanted->n_vips; i++) {
        if (!check_vip_item_apart(apply, &wanted->vips[i])) {
            return false;
        }
    }
    return true;
}

/* ------------------------------------------------------------------ the rest */

static void keep(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;
    struct table *table = apply->table;

    if (wanted->kept_size == 0 || wanted->kept_size > KEPT_BYTES_MAX) {
        return;
    }
    struct kept_document *kept = &table->kept[table->n_kept++ % KEPT_MAX];
    memset(kept, 0, sizeof *kept);
    kept->revision = table->revision;
    kept->until_ms = apply->command->at_ms;
    kept->size = wanted->kept_size;
    memcpy(kept->text, wanted->kept, wanted->kept_size);
}

static void put_checks(const struct apply *apply)
{
    FOR_FIRST(item, apply->command->apply.objects[OBJECT_CHECK].items, apply->command->apply.objects[OBJECT_CHECK].n) {
        if (!item->gone) {
            (void)apply_store_check(apply, item->slot, &item->spec);
        } else if (has_bit(apply->checks_coming, item->slot)) {
            /* The VIPs that keep the slot in their requirements mean the next check. */
            apply->table->checks[item->slot] = (struct check){0};
            apply_add_simple_history_event(apply, HISTORY_CHECK_DELETE, item->spec.name);
        }
    }
}

static void change_vips(const struct apply *apply, const uint64_t *added)
{
    const struct apply_command *wanted = &apply->command->apply;

    FOR_FIRST(item, wanted->vips, wanted->n_vips) {
        bool is_new = bitset_test(added, item->slot);

        struct vip *vip = &apply->table->vips[item->slot];
        bool was_stateless = vip->settings.stateless;
        char was[NAME_SIZE];

        memcpy(was, vip->name, sizeof was);
        bool is_whole = is_new && item->spec.settings.n_apart == 0; /* nothing of it had to wait for others */
        bool is_changed = false;

        if (!is_whole) {
            is_changed = apply_vip_change(apply, item);
        }
        if (!is_new && (item->set & VIP_SET_STATELESS) != 0) {
            kind_change_record_attribute(apply, vip, was_stateless);
        }
        if (is_new) {
            kind_change_record_addition(apply, vip);
            apply_add_simple_history_event(apply, HISTORY_VIP_ADD, vip->name);
        } else if (is_changed) {
            apply_record_vip_attribute_change(apply, REASON_NEW, vip, was, item->set);
        }
    }
}

/* Creates the document's groups and VIPs, and validates the objects that may refer to them. Checks come earlier, because
 * VIPs refer to those.
 * Returns false on an error; the caller must then undo the additions with apply_vip_take_back(). */
static bool add_tentatively(const struct apply *apply, uint64_t *ret_added)
{
    if (!make_groups(apply) || !apply_validate_group_count(apply, &apply->command->apply)) {
        return false;
    }
    if (!add_vips(apply, ret_added)) {
        return false;
    }
    FOR_PLAIN_KINDS(kind) {
        if (kind != OBJECT_CHECK && !apply_validate_document_objects(apply, kind)) {
            return false;
        }
    }
    return true;
}

/* Only a command for many VIPs can leave the configuration as it is: it may just pin them, or name only managed ones. */
static void mark_change(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;
    struct change_scope scope = {.has_configuration = wanted->n_vips == 0};

    FOR_FIRST(item, wanted->vips, wanted->n_vips) {
        if (item->set == 0 || vip_set_select_configuration(item->set) != 0) {
            apply_add_to_scope(apply, &scope, OBJECT_VIP, item->slot);
        }
    }
    apply_mark_scope_changed(apply, &scope);
}

/* `apply` knows the checks that come and go. */
static void apply_with_checks(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;
    struct table *table = apply->table;
    uint64_t free_names[WORDS] = {0}, added[WORDS] = {0};

    if (!list_slots(apply, free_names)) {
        return;
    }
    if (!all_may(apply) || !nobody_requires(apply) || !names_are_free(apply, free_names)) {
        return;
    }
    if (!add_tentatively(apply, added)) {
        apply_vip_take_back(apply);
        return;
    }
    keep(apply);
    if (wanted->source[0] != '\0' || apply->command->format < BULK_CHANGES_FORMAT) {
        apply_add_simple_history_event(apply, HISTORY_APPLY, wanted->source);
    }
    if (wanted->has_settings) {
        (void)apply_store_settings(apply, &wanted->settings);
    }
    if (wanted->has_voting) {
        table->voting = wanted->voting;
    }
    put_checks(apply);
    FOR_FIRST(delete, wanted->deletes, wanted->n_deletes) {
        apply_vip_take_hooks(apply, delete->vip);
    }
    FOR_FIRST(group, wanted->groups, wanted->n_groups) {
        apply_group_put(apply, group);
    }
    FOR_FIRST(node, wanted->nodes, wanted->n_nodes) {
        table->nodes[node->node].capacity = node->capacity;
    }
    change_vips(apply, added);
    FOR_FIRST(vip, table->vips, table->vips_end) {
        (void)first_probe_release(vip, apply->command); /* The table is marked as changed below. */
    }
    FOR_PLAIN_KINDS(kind) {
        if (kind != OBJECT_CHECK) {
            apply_store_document_objects(apply, kind);
        }
    }
    for (uint32_t i = 0; i < wanted->n_deletes; i++) {
        apply_vip_remove(apply, wanted->deletes[i].vip);
    }
    FOR_BITS(check, apply->checks_going) {
        apply_remove_check(apply, check);
    }
    apply_groups_forget(apply);
    uint64_t previous = table->revision;
    mark_change(apply);
    last_apply_record(apply, previous);
}

void apply_document(const struct apply *apply)
{
    struct apply with_checks = *apply;

    if (RULE(L0) && apply->command->apply.revision != table_get_definitions_index(apply->table)) {
        (void)stale(apply);
        return;
    }
    if (checks_may(apply, &with_checks.checks_coming, &with_checks.checks_going)) {
        apply_with_checks(&with_checks);
    }
}
