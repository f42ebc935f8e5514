/* Lists and shows groups of VIPs, and warns of groups whose VIPs cannot all be placed on one node. */

#include "api/vip/group.h"

#include <string.h>

#include "api/request/argument.h"
#include "api/request/attribute.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/vip/provider.h"
#include "document/cluster_document.h"
#include "table/attribute/attribute.h"
#include "wire/value.h"

/* A summary of the VIPs in one group. */
struct group_summary
{
    uint32_t n_vips;
    uint32_t n_held;
    const char *owner; /* the owner of the group's last VIP that has one, or NULL */
};

static void add_vip_to_group_summary(const struct api_call *call, int slot, struct group_summary *summary)
{
    const char *owner = api_get_node_name(call->table, call->table->vips[slot].owner);
    char why[API_EXPLANATION_SIZE];

    summary->n_vips++;
    if (api_get_vip_state(call->view, slot, why) == VIP_HELD) {
        summary->n_held++;
    }
    if (owner != NULL) {
        summary->owner = owner;
    }
}

static struct value *make_group_row(const struct api_call *call, int slot,
                                    const struct group_summary *summary)
{
    const struct group *group = &call->table->groups[slot];
    struct value *row = value_row(call->arena, "name %s, vips %u, held %u, owner %s", group->name,
                                  summary->n_vips, summary->n_held, summary->owner);

    FOR_FIRST(attribute, GROUP_ATTRIBUTES, GROUP_ATTRIBUTES_N) {
        if (!attribute_is_omitted(attribute, group)) {
            api_put_attribute(call, row, attribute, group);
        }
    }
    return row;
}

struct value *api_list_groups(const struct api_call *call)
{
    struct value *rows = value_array(call->arena);
    struct group_summary summaries[GROUPS_MAX] = {{0}};

    FOR_VIPS(slot, vip, call->table) {
        if (vip->group != SLOT_NONE) {
            add_vip_to_group_summary(call, slot, &summaries[vip->group]);
        }
    }
    for (int i = 0; i < GROUPS_MAX; i++) {
        if (call->table->groups[i].name[0] != '\0') {
            value_push(call->arena, rows, make_group_row(call, i, &summaries[i]));
        }
    }
    return value_row(call->arena, "rows %p", rows);
}

struct value *api_show_group(const struct api_call *call)
{
    int group = api_resolve_name(call, OBJECT_GROUP, api_get_string_arg(call, "name"));
    struct value *names = value_array(call->arena);
    struct group_summary summary = {0};

    if (group == SLOT_NONE) {
        return NULL;
    }
    FOR_VIPS(slot, vip, call->table) {
        if (vip->group == group) {
            add_vip_to_group_summary(call, slot, &summary);
            value_say(call->arena, names, "%s", vip->name);
        }
    }
    return value_fill(call->arena, make_group_row(call, group, &summary), "members %p", names);
}

static bool is_any_listed_vip_in_group(const struct value *vip_rows, const char *group)
{
    FOR_ITEMS(row, vip_rows) {
        if (streq(value_get_string(row, "group", ""), group)) {
            return true;
        }
    }
    return false;
}

struct value *api_warn_of_split_groups(const struct table *table, struct value_arena *arena,
                                       const struct value *vip_rows)
{
    struct value *warnings = value_array(arena);
    uint64_t common_nodes[GROUPS_MAX];

    memset(common_nodes, 0xff, sizeof common_nodes);
    FOR_VIPS(i, vip, table) {
        if (vip->settings.enabled && vip->group != SLOT_NONE && vip->settings.nodes != 0) {
            common_nodes[vip->group] &= vip->settings.nodes;
        }
    }
    for (int i = 0; i < GROUPS_MAX; i++) {
        if (common_nodes[i] == 0 &&
            (vip_rows == NULL || is_any_listed_vip_in_group(vip_rows, table->groups[i].name))) {
            value_say(arena, warnings,
                      "group %s: its VIPs have no node in common (--nodes), so they are placed "
                      "separately instead of moving together",
                      table->groups[i].name);
        }
    }
    api_warn_of_shared_floating_network(table, arena, vip_rows, warnings);
    return warnings;
}
