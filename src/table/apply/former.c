#include "table/apply/former.h"

#include <string.h>

#include "table/apply/apply.h"
#include "table/format.h"

/* A node that is deleted or added. All sets are by slot. */
struct member_change
{
    int slot;
    bool is_added;
    uint64_t members;   /* the members before the change */
    uint64_t namesakes; /* the removed nodes that had the added node's name */
};

static uint64_t get_preferred_nodes(const struct node_lists *lists)
{
    uint64_t nodes = 0;

    FOR_FIRST(prefer, lists->prefers, lists->n_prefers) {
        nodes |= 1ull << prefer->node;
    }
    return nodes;
}

static struct node_lists restrict_lists(const struct node_lists *lists, uint64_t nodes)
{
    struct node_lists restricted = {.nodes = lists->nodes & nodes};

    FOR_FIRST(prefer, lists->prefers, lists->n_prefers) {
        if (has_bit(nodes, prefer->node)) {
            restricted.prefers[restricted.n_prefers++] = *prefer;
        }
    }
    return restricted;
}

static bool are_preferences_equal(const struct node_lists *a, const struct node_lists *b)
{
    if (a->n_prefers != b->n_prefers) {
        return false;
    }
    for (unsigned i = 0; i < a->n_prefers; i++) {
        if (a->prefers[i].node != b->prefers[i].node || a->prefers[i].weight != b->prefers[i].weight) {
            return false;
        }
    }
    return true;
}

/* Returns the current lists together with the removed nodes that still have a place in them. */
static struct node_lists merge_lists(const struct node_lists *current, const struct node_lists *former,
                                     uint64_t members)
{
    struct node_lists expected = restrict_lists(former, members);
    struct node_lists merged = are_preferences_equal(&expected, current) ? *former : *current;

    /* An empty set allows every node, so an addition would restrict it. */
    bool has_same_nodes = expected.nodes == current->nodes && current->nodes != 0;
    merged.nodes = has_same_nodes ? former->nodes : current->nodes;
    return merged;
}

/* Puts the added node in the place of its namesakes. Another node that had its slot loses its place. */
static struct node_lists replace_namesakes(const struct node_lists *lists, const struct member_change *change)
{
    uint64_t added = 1ull << change->slot;
    struct node_lists replaced = restrict_lists(lists, ~added | change->namesakes);

    if ((replaced.nodes & change->namesakes) != 0) {
        replaced.nodes |= added;
    }
    FOR_FIRST(prefer, replaced.prefers, replaced.n_prefers) {
        if (has_bit(change->namesakes, prefer->node) && (get_preferred_nodes(&replaced) & added) == 0) {
            prefer->node = (int8_t)change->slot;
        }
    }
    return restrict_lists(&replaced, added | ~change->namesakes);
}

/* Updates the current and the former lists of one VIP or group. Returns whether the node is in the result. */
static bool update_lists(const struct member_change *change, struct node_lists *former, uint64_t *nodes,
                         struct prefer prefers[PREFERS_MAX], uint8_t *n_prefers)
{
    uint64_t members_after = change->members ^ (1ull << change->slot);
    struct node_lists current = {.nodes = *nodes, .n_prefers = *n_prefers};

    memcpy(current.prefers, prefers, sizeof current.prefers);
    struct node_lists merged = merge_lists(&current, former, change->members);
    if (change->is_added) {
        merged = replace_namesakes(&merged, change);
        current = restrict_lists(&merged, members_after);
        *nodes = current.nodes;
        *n_prefers = current.n_prefers;
        memcpy(prefers, current.prefers, sizeof current.prefers);
    }
    uint64_t listed = merged.nodes | get_preferred_nodes(&merged);
    *former = (listed & ~members_after) != 0 ? merged : (struct node_lists){0};
    return has_bit(listed, change->slot);
}

static bool update_all_lists(struct table *table, struct member_change change)
{
    bool is_listed = false;

    if (table->format < FORMER_FORMAT) {
        return false;
    }
    FOR_NODES(slot, table) {
        change.members |= 1ull << slot;
    }
    FOR_FIRST(vip, table->vips, table->vips_end) {
        struct vip_settings *settings = &vip->settings;
        if (vip_is_there(vip)) {
            is_listed |= update_lists(&change, &vip->former, &settings->nodes, settings->prefers,
                                      &settings->n_prefers);
        }
    }
    FOR_ALL(group, table->groups) {
        uint64_t no_nodes = 0;
        if (group->name[0] != '\0') {
            is_listed |= update_lists(&change, &group->former, &no_nodes, group->prefers, &group->n_prefers);
        }
    }
    return is_listed;
}

void former_record_lists(struct table *table, int slot)
{
    (void)update_all_lists(table, (struct member_change){.slot = slot});
}

bool former_restore_lists(struct table *table, int slot, const char *name)
{
    struct member_change change = {.slot = slot, .is_added = true};

    for (int other = 0; other < NODES_MAX; other++) {
        if (!table->nodes[other].used && streq(table->nodes[other].name, name)) {
            change.namesakes |= 1ull << other;
        }
    }
    return update_all_lists(table, change);
}
