/* Groups of VIPs. A group comes into being when a VIP or a command names it, and is forgotten when no VIP is in it and
 * says nothing of its own. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/format.h"
#include "table/lookup.h"

bool group_says(const struct group *group)
{
    return group->n_prefers > 0 || group->checks != 0 || group->failback != 0 || hooks_any(group->hooks);
}

uint32_t group_count_slots(const struct table *table)
{
    return table->format >= RESULT_LIMITS_FORMAT ? GROUPS_MAX : GROUPS_IN_USE_MAX;
}

void apply_groups_forget(const struct apply *apply)
{
    struct table *table = apply->table;
    bool has_vips[GROUPS_MAX] = {false};

    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip->used && vip->group != SLOT_NONE) {
            has_vips[vip->group] = true;
        }
    }
    FOR_ALL(group, table->groups) {
        if (group->name[0] != '\0' && !has_vips[group - table->groups] && !group_says(group)) {
            memset(group, 0, sizeof *group);
        }
    }
}

int apply_group_named(const struct apply *apply, const char *name)
{
    struct table *table = apply->table;

    if (name[0] == '\0' || !check_name(apply, "group", name)) {
        return SLOT_NONE;
    }
    int group = table_group_by_name(table, name);
    if (group != SLOT_NONE) {
        return group;
    }
    group = SLOT_FREE(table->groups);
    if (group == SLOT_NONE || (uint32_t)group >= group_count_slots(table)) {
        refuse(apply, OUTCOME_LIMIT, "cannot add group %s: a cluster can have at most 256 groups", name);
        return SLOT_NONE;
    }
    memset(&table->groups[group], 0, sizeof table->groups[group]);
    memcpy(table->groups[group].name, name, strlen(name));
    return group;
}

/* Returns the number of groups that have attributes or VIPs after `changes`. */
static int count_groups_in_use(const struct table *table, const struct apply_command *changes)
{
    uint64_t is_leaving[VIPS_MAX / 64] = {0};
    bool is_in_use[GROUPS_MAX];
    int n = 0;

    for (int slot = 0; slot < GROUPS_MAX; slot++) {
        is_in_use[slot] = group_says(&table->groups[slot]);
    }
    FOR_FIRST(group, changes->groups, changes->n_groups) {
        is_in_use[table_group_by_name(table, group->name)] = group_says(group);
    }
    FOR_FIRST(deletion, changes->deletes, changes->n_deletes) {
        bitset_assign(is_leaving, deletion->vip, true);
    }
    FOR_FIRST(item, changes->vips, changes->n_vips) {
        bool is_regrouped = (item->set & VIP_SET_GROUP) != 0;

        bitset_assign(is_leaving, item->slot, is_regrouped);
        if (is_regrouped && item->spec.group[0] != '\0') {
            is_in_use[table_group_by_name(table, item->spec.group)] = true;
        }
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->group != SLOT_NONE && !bitset_test(is_leaving, slot)) {
            is_in_use[vip->group] = true;
        }
    }
    FOR_ALL(in_use, is_in_use) {
        n += *in_use;
    }
    return n;
}

bool apply_validate_group_count(const struct apply *apply, const struct apply_command *changes)
{
    int n_named = 0;

    FOR_ALL(group, apply->table->groups) {
        n_named += group->name[0] != '\0';
    }
    if (n_named <= GROUPS_IN_USE_MAX || count_groups_in_use(apply->table, changes) <= GROUPS_IN_USE_MAX) {
        return true;
    }
    apply_groups_forget(apply);
    return refuse(apply, OUTCOME_LIMIT, "a cluster can have at most %d groups", GROUPS_IN_USE_MAX);
}

void apply_group_put(const struct apply *apply, const struct group *wanted)
{
    struct group *group = &apply->table->groups[table_group_by_name(apply->table, wanted->name)];

    memset(group->prefers, 0, sizeof group->prefers);
    memcpy(group->prefers, wanted->prefers, wanted->n_prefers * sizeof group->prefers[0]);
    group->n_prefers = wanted->n_prefers;
    group->checks = wanted->checks;
    hooks_set(group->hooks, wanted->hooks);
    group->failback = wanted->failback;
}

void apply_group_set(const struct apply *apply)
{
    const struct group *wanted = &apply->command->group;

    if (!check_group(apply, wanted)) {
        return;
    }
    if (apply_group_named(apply, wanted->name) == SLOT_NONE) {
        return;
    }
    if (!apply_validate_group_count(apply, &(struct apply_command){.groups = wanted, .n_groups = 1})) {
        return;
    }
    apply_group_put(apply, wanted);
    apply_add_simple_history_event(apply, HISTORY_SETTINGS, wanted->name);
    apply_groups_forget(apply);
    apply_mark_new_revision(apply);
}
