/*
 * This file parses the lists of interfaces that VIPs track, and checks them against the link states that the
 * nodes report.
 */

#include "table/vip/track.h"

#include <string.h>

#include "table/vip/vip_texts.h"

bool track_parse_next_interface(const char **cursor, char ret[DEV_SIZE])
{
    size_t len = strcspn(*cursor, ",");

    if (len == 0) {
        return false;
    }
    if (!text_copy_padded(ret, DEV_SIZE, *cursor, len)) {
        return false;
    }
    *cursor += len;
    if (**cursor == ',') {
        (*cursor)++;
    }
    return true;
}

/* Returns whether `name` occurs in a list of interfaces before the item that `end` points to. */
static bool is_interface_listed_before(const char *list, const char *end, const char *name)
{
    char other[DEV_SIZE];

    while (list < end) {
        if (!track_parse_next_interface(&list, other)) {
            return false;
        }
        if (streq(other, name)) {
            return true;
        }
    }
    return false;
}

bool track_is_valid_interface_list(const char *track)
{
    const char *cursor = track;
    const char *item_start = track;
    char name[DEV_SIZE];

    for (const char *c = track; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~' || *c == '/') {
            return false;
        }
    }
    while (track_parse_next_interface(&cursor, name)) {
        if (is_interface_listed_before(track, item_start, name)) {
            return false;
        }
        item_start = cursor;
    }
    return *cursor == '\0' && (cursor == track || cursor[-1] != ',');
}

/* Inserts a name into a sorted array of `n` names, unless it is already there. Returns the new number of
 * names, which is TRACKED_MAX + 1 if the name did not fit. */
static unsigned insert_sorted_name(char names[TRACKED_MAX][DEV_SIZE], unsigned n, const char name[DEV_SIZE])
{
    unsigned index = 0;

    while (index < n && strcmp(names[index], name) < 0) {
        index++;
    }
    if (index < n && streq(names[index], name)) {
        return n;
    }
    if (n == TRACKED_MAX) {
        return n + 1;
    }
    memmove(names[index + 1], names[index], (n - index) * DEV_SIZE);
    memcpy(names[index], name, DEV_SIZE);
    return n + 1;
}

unsigned track_collect_interface_names(const struct table *table, char ret[TRACKED_MAX][DEV_SIZE])
{
    unsigned n = 0;

    FOR_VIPS(slot, vip, table) {
        const char *cursor = table_get_vip_string(table, vip, VIP_SET_TRACK);
        char name[DEV_SIZE];

        while (track_parse_next_interface(&cursor, name)) {
            n = insert_sorted_name(ret, n, name);
            if (n > TRACKED_MAX) {
                return n;
            }
        }
    }
    return n;
}

bool tracked_links_equal(const struct tracked_link *a, unsigned n_a, const struct tracked_link *b,
                         unsigned n_b)
{
    if (n_a != n_b) {
        return false;
    }
    for (unsigned i = 0; i < n_a; i++) {
        if (a[i].up != b[i].up || !streq(a[i].name, b[i].name)) {
            return false;
        }
    }
    return true;
}

static const struct tracked_link *find_tracked_link(const struct node *node, const char *name)
{
    for (unsigned i = 0; i < node->n_tracked; i++) {
        if (streq(node->tracked[i].name, name)) {
            return &node->tracked[i];
        }
    }
    return NULL;
}

bool track_find_down_interface(const struct table *table, const struct vip *vip, int node,
                               bool ignore_unreported, char ret[DEV_SIZE])
{
    const char *cursor = table_get_vip_string(table, vip, VIP_SET_TRACK);

    while (track_parse_next_interface(&cursor, ret)) {
        const struct tracked_link *tracked = find_tracked_link(&table->nodes[node], ret);

        if (tracked == NULL && ignore_unreported) {
            continue;
        }
        if (tracked == NULL || !tracked->up) {
            return true;
        }
    }
    return false;
}

const char *track_find_down_in_report(const struct table *table, const struct vip *vip,
                                      const struct tracked_link *tracked, unsigned n_tracked)
{
    const char *cursor = table_get_vip_string(table, vip, VIP_SET_TRACK);
    char name[DEV_SIZE];

    while (track_parse_next_interface(&cursor, name)) {
        FOR_FIRST(link, tracked, n_tracked) {
            if (!link->up && streq(link->name, name)) {
                return link->name;
            }
        }
    }
    return NULL;
}

/* Returns whether every node that may hold the VIP has reported the interface as down or missing. Returns
 * false if there is no such node. */
static bool is_interface_down_on_all_nodes(const struct table *table, const struct vip *vip, const char *name)
{
    bool has_candidate = false;

    FOR_EACH_NODE(slot, node, table) {
        if (node->witness || (vip->settings.nodes != 0 && !has_bit(vip->settings.nodes, slot))) {
            continue;
        }
        const struct tracked_link *tracked = find_tracked_link(node, name);
        if (tracked == NULL || tracked->up) {
            return false;
        }
        has_candidate = true;
    }
    return has_candidate;
}

bool track_find_interface_down_everywhere(const struct table *table, const struct vip *vip,
                                          char ret[DEV_SIZE])
{
    const char *cursor = table_get_vip_string(table, vip, VIP_SET_TRACK);

    while (track_parse_next_interface(&cursor, ret)) {
        if (is_interface_down_on_all_nodes(table, vip, ret)) {
            return true;
        }
    }
    return false;
}

uint64_t track_filter_nodes_with_interfaces_up(const struct table *table, const struct vip *vip,
                                               uint64_t nodes)
{
    char name[DEV_SIZE];

    if (table_get_vip_string(table, vip, VIP_SET_TRACK)[0] == '\0') {
        return nodes;
    }
    FOR_BITS(node, nodes) {
        if (track_find_down_interface(table, vip, node, node == vip->owner, name)) {
            nodes &= ~(1ull << node);
        }
    }
    return nodes;
}
