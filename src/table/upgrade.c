/* Which format the nodes of a table can go over to, and what has to wait for that. */

#include "table/upgrade.h"

#include <stdio.h>

uint32_t format_since(enum command_type type)
{
    switch (type) {
    case COMMAND_FOUND:
    case COMMAND_FENCE:
    case COMMAND_CLEAR:
    case COMMAND_ADMIT:
    case COMMAND_MOVE:
    case COMMAND_VIP_ADD:
    case COMMAND_VIP_SET:
    case COMMAND_VIP_DELETE:
    case COMMAND_VIP_PURGE:
    case COMMAND_NODE_REPORT:
    case COMMAND_DRAIN:
    case COMMAND_LEAVE:
    case COMMAND_SETTINGS:
    case COMMAND_GROUP_SET:
    case COMMAND_CONFLICT:
    case COMMAND_APPLY:
    case COMMAND_NODE_ADD:
    case COMMAND_NODE_SET:
    case COMMAND_NODE_REMOVE:
    case COMMAND_NODE_DELETE:
    case COMMAND_VOTERS:
    case COMMAND_VOTING:
    case COMMAND_CHECK_SET:
    case COMMAND_CHECK_DELETE:
    case COMMAND_HEALTH:
    case COMMAND_MAINTENANCE:
    case COMMAND_FORMAT:
        return 1;
    case COMMAND_REBALANCE:
    case COMMAND_SERVICE_SET:
    case COMMAND_SERVICE_DELETE:
    case COMMAND_SERVICE_DRAIN:
    case COMMAND_REACHED:
    case COMMAND_TIMING_DONE:
    case COMMAND_NOTIFY_SET:
    case COMMAND_NOTIFY_DELETE:
    case COMMAND_NOTIFY_TEST:
    case COMMAND_DELIVERY:
    case COMMAND_TUNE:
        return 2;
    case COMMAND_OUTAGE:
        return 3;
    case COMMAND_RESTART:
    case COMMAND_PAIR:
    case COMMAND_ALARM:
    case COMMAND_LONG_LEASE:
        return 6;
    case COMMAND_SERVING:
        return 7;
    case COMMAND_KINDS:
        return 9;
    case COMMAND_UNDO:
        return UNDO_FORMAT;
    case COMMAND_UNBAR:
        return ROLE_ANSWERS_FORMAT;
    case COMMAND_PAUSE:
        return PAUSE_FORMAT;
    case COMMAND_PORTS:
        return READINESS_FORMAT;
#if VIPD_PRETEND_FORMAT
    case COMMAND_MARK:
        return FORMAT_LAST;
#endif
    }
    /* The number is no command. It counts like the nearest one; the decoder and table_apply() reject it. */
    return type > COMMAND_LAST ? format_since(COMMAND_LAST) : 1;
}

bool format_is_newest(const struct table *table)
{
    return table->format >= FORMAT_LAST;
}

bool format_needs_switch(uint32_t format)
{
    return format != 0 && format < FORMAT_FIRST_PEER;
}

struct command format_make_switch(const struct table *table, int64_t wall_ms)
{
    return (struct command){
        .type = COMMAND_FORMAT,
        .format = FORMAT_LAST,
        .at_ms = wall_ms,
        .upgrade = {.was = table->format, .format = FORMAT_LAST},
    };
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
            snprintf(ret_why, 192, "this needs data format %u, but node %.63s has not yet reported which formats it supports: start or remove that node",
                     since, node->name);
        } else {
            snprintf(ret_why, 192, "this needs data format %u, but node %.63s (vipd %.30s) supports at most %u: upgrade it first", since,
                     node->name, node->version, node->reads_last);
        }
    }
    return true;
}
