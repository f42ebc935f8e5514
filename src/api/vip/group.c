/* Groups as rows of a list. A group is there as long as a VIP is in it, or a document names it. */

#include "api/private.h"

/* The VIPs of a group. */
struct members
{
    uint32_t vips, held;
    const char *owner;
};

static void count_member(const struct api_call *call, int slot, struct members *members)
{
    const char *owner = api_node_name(call->table, call->table->vips[slot].owner);
    char why[192];

    members->vips++;
    members->held += api_vip_state(call->view, slot, why) == VIP_HELD;
    members->owner = owner != NULL ? owner : members->owner;
}

static struct value *row_of(const struct api_call *call, int slot, const struct members *members)
{
    const struct group *group = &call->table->groups[slot];
    struct value *row = api_row(call, "name %s, vips %u, held %u, owner %s", group->name, members->vips, members->held, members->owner);

    FOR_FIRST(group_attribute, GROUP_ATTRIBUTES, GROUP_ATTRIBUTES_N) {
        if (!cluster_is_default(group_attribute, group)) {
            api_put_attribute(call, row, group_attribute, group);
        }
    }
    return row;
}

struct value *api_group_list(const struct api_call *call)
{
    struct value *rows = api_list(call);
    struct members members[GROUPS_MAX] = { { 0 } };

    FOR_VIPS(slot, vip, call->table) {
        if (vip->group != SLOT_NONE) {
            count_member(call, slot, &members[vip->group]);
        }
    }
    for (int i = 0; i < GROUPS_MAX; i++) {
        if (call->table->groups[i].name[0] != '\0') {
            api_push(call, rows, row_of(call, i, &members[i]));
        }
    }
    return api_row(call, "rows %p", rows);
}

struct value *api_group_show(const struct api_call *call)
{
    int group = api_look_up(call, NOUN_GROUP, api_arg_text(call, "name"));
    struct value *names = api_list(call);
    struct members members = { 0 };

    if (group == SLOT_NONE) {
        return NULL;
    }
    FOR_VIPS(slot, vip, call->table) {
        if (vip->group == group) {
            count_member(call, slot, &members);
            api_say(call, names, "%s", vip->name);
        }
    }
    return api_fill(call, row_of(call, group, &members), "members %p", names);
}

/* ------------------------------------------------------------------------------------------- groups that cannot be together */

static bool is_concerned(const struct value *rows, const char *group)
{
    FOR_ITEMS(row, rows) {
        if (streq(value_get_string(row, "group", ""), group)) {
            return true;
        }
    }
    return rows == NULL;
}

struct value *api_groups_split(const struct table *table, struct value_arena *arena, const struct value *of)
{
    struct value *ret = value_array(arena);
    uint64_t common[GROUPS_MAX];

    memset(common, 0xff, sizeof common);
    FOR_VIPS(i, vip, table) {
        if (vip->settings.enabled && vip->group != SLOT_NONE && vip->settings.nodes != 0) {
            common[vip->group] &= vip->settings.nodes;
        }
    }
    for (int i = 0; i < GROUPS_MAX; i++) {
        if (common[i] == 0 && is_concerned(of, table->groups[i].name)) {
            value_say(arena, ret,
                      "group %s: its VIPs have no node in common (--nodes), so they do not move together: each goes its own way",
                      table->groups[i].name);
        }
    }
    return ret;
}

void api_put_warnings(struct value_arena *arena, struct value *result, struct value *warnings)
{
    if (value_first(warnings) != NULL) {
        value_put(arena, result, "warnings", warnings);
    }
}
