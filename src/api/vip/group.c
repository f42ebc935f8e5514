/* Groups as rows of a list. A group is there as long as a VIP is in it, or a document names it. */

#include "api/vip/group.h"

#include "api/request/argument.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "document/cluster_document.h"
#include "table/attribute.h"
#include "wire/value.h"

/* The VIPs of a group. */
struct members
{
    uint32_t vips, held;
    const char *owner;
};

static void count_member(const struct api_call *call, int slot, struct members *members)
{
    const char *owner = api_get_node_name(call->table, call->table->vips[slot].owner);
    char why[192];

    members->vips++;
    members->held += api_get_vip_state(call->view, slot, why) == VIP_HELD;
    members->owner = owner != NULL ? owner : members->owner;
}

static struct value *row_of(const struct api_call *call, int slot, const struct members *members)
{
    const struct group *group = &call->table->groups[slot];
    struct value *row = value_row(call->arena, "name %s, vips %u, held %u, owner %s", group->name, members->vips, members->held, members->owner);

    FOR_FIRST(group_attribute, GROUP_ATTRIBUTES, GROUP_ATTRIBUTES_N) {
        if (!cluster_is_default(group_attribute, group)) {
            api_put_attribute(call, row, group_attribute, group);
        }
    }
    return row;
}

struct value *api_list_groups(const struct api_call *call)
{
    struct value *rows = value_array(call->arena);
    struct members members[GROUPS_MAX] = { { 0 } };

    FOR_VIPS(slot, vip, call->table) {
        if (vip->group != SLOT_NONE) {
            count_member(call, slot, &members[vip->group]);
        }
    }
    for (int i = 0; i < GROUPS_MAX; i++) {
        if (call->table->groups[i].name[0] != '\0') {
            value_push(call->arena, rows, row_of(call, i, &members[i]));
        }
    }
    return value_row(call->arena, "rows %p", rows);
}

struct value *api_show_group(const struct api_call *call)
{
    int group = api_resolve_name(call, OBJECT_GROUP, api_get_string_arg(call, "name"));
    struct value *names = value_array(call->arena);
    struct members members = { 0 };

    if (group == SLOT_NONE) {
        return NULL;
    }
    FOR_VIPS(slot, vip, call->table) {
        if (vip->group == group) {
            count_member(call, slot, &members);
            value_say(call->arena, names, "%s", vip->name);
        }
    }
    return value_fill(call->arena, row_of(call, group, &members), "members %p", names);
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

struct value *api_warn_of_split_groups(const struct table *table, struct value_arena *arena, const struct value *of)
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
