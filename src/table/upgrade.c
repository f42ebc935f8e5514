/* Which format the nodes of a table can go over to, and what has to wait for that. */

#include "table/upgrade.h"

uint32_t format_since(enum command_type type)
{
#if VIPD_PRETEND_FORMAT
    if (type == COMMAND_MARK) {
        return FORMAT_LAST;
    }
#endif
    if (type >= COMMAND_RESTART) {
        return 6;
    }
    return type >= COMMAND_OUTAGE ? 3 : type >= COMMAND_REBALANCE ? 2 : 1; /* in the order in which they came */
}

uint32_t format_common(const struct table *table, int *ret_node)
{
    uint32_t common = UINT32_MAX;

    *ret_node = SLOT_NONE;
    FOR_EACH_NODE(slot, node, table) {
        if (node->reads_last < common) {
            common = node->reads_last;
            *ret_node = slot;
        }
    }
    return *ret_node == SLOT_NONE || common < table->format ? table->format : common;
}

bool format_refuses(const struct table *table, enum command_type type, char ret_why[192])
{
    return format_lacks(table, format_since(type), ret_why);
}

bool format_lacks(const struct table *table, uint32_t since, char ret_why[192])
{
    int slot;

    ret_why[0] = '\0';
    if (since <= table->format) {
        return false;
    }
    if (format_common(table, &slot) < since && slot != SLOT_NONE) {
        const struct node *node = &table->nodes[slot];
        if (node->reads_last < FORMAT_FIRST) {
            snprintf(ret_why, 192, "this needs format %u, and node %.63s has not said yet what it reads: start it, or remove it",
                     since, node->name);
        } else {
            snprintf(ret_why, 192, "this needs format %u, and node %.63s (vipd %.31s) reads %u at most: upgrade it first", since,
                     node->name, node->version, node->reads_last);
        }
    }
    return true;
}
