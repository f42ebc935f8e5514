/* Groups of VIPs. A group comes into being when a VIP or a command names it, and is forgotten when no VIP is in it and
 * says nothing of its own. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/lookup.h"

bool group_says(const struct group *group)
{
    return group->n_prefers > 0 || group->checks != 0 || group->failback != 0 || hooks_any(group->hooks);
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
    if (group == SLOT_NONE) {
        refuse(apply, OUTCOME_LIMIT, "cannot add group %s: a cluster can have at most 256 groups", name);
        return SLOT_NONE;
    }
    memset(&table->groups[group], 0, sizeof table->groups[group]);
    memcpy(table->groups[group].name, name, strlen(name));
    return group;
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
    apply_group_put(apply, wanted);
    apply_add_simple_history_event(apply, HISTORY_SETTINGS, wanted->name);
    apply_groups_forget(apply);
    apply_mark_new_revision(apply);
}
