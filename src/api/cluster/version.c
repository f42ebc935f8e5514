/* Who runs which version. */

#include "api/cluster/version.h"

#include "api/request/call.h"
#include "table/format.h"
#include "wire/value.h"

/* The nodes of one version, as "a, b". */
static const char *nodes_of(const struct api_call *call, const char *version)
{
    const char *names = "";

    FOR_EACH_NODE(slot, node, call->table) {
        if (streq(node->version, version)) {
            names = api_format(call, "%s%s%s", names, names[0] != '\0' ? ", " : "", node->name);
        }
    }
    return names;
}

const char *api_describe_mixed_versions(const struct api_call *call)
{
    const char *text = "";
    unsigned n = 0;

    for (int slot = 0; slot < NODES_MAX; slot++) {
        const struct node *node = &call->table->nodes[slot];
        bool seen = !node->used || node->version[0] == '\0';
        for (int before = 0; before < slot && !seen; before++) {
            seen = call->table->nodes[before].used && streq(call->table->nodes[before].version, node->version);
        }
        if (!seen) {
            text = api_format(call, "%s%s%s on %s", text, n > 0 ? "; " : "", node->version, nodes_of(call, node->version));
            n++;
        }
    }
    return n > 1 ? text : NULL;
}

const char *api_describe_format_range(const struct api_call *call, uint32_t first, uint32_t last)
{
    if (last == 0) {
        return "";
    }
    if (first == last) {
        return api_format(call, "%u", first);
    }
    return api_format(call, "%u to %u", first, last);
}

struct value *api_show_versions(const struct api_call *call)
{
    const struct table *table = call->table;
    struct value *rows = value_array(call->arena);

    struct value *result =
        value_row(call->arena, "version %s, protocol %u, node %s, reads %s, format %u", VIPD_VERSION, CONTROL_VERSION, call->daemon->node,
                  api_describe_format_range(call, FORMAT_FIRST, FORMAT_LAST), table->cluster_id != 0 ? table->format : 0);
    FOR_EACH_NODE(slot, node, table) {
        value_push(call->arena, rows,
                   value_row(call->arena, "name %s, version %s, reads %s", node->name, node->version,
                             api_describe_format_range(call, node->reads_first, node->reads_last)));
    }
    value_fill(call->arena, result, "nodes %p, mixed %s?", rows, api_describe_mixed_versions(call));
#if VIPD_PRETEND_FORMAT
    value_fill(call->arena, result, "mark %s", table->mark);
#endif
    return result;
}
