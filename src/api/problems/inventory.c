/* Writes and reads the lists of what a node's host has. See inventory.h. */

#include "api/problems/inventory.h"
#include "base/near.h"

static const char *const REPORT_KEYS[] = {
    [INVENTORY_UNITS] = "permitted_units",         [INVENTORY_PROGRAMS] = "programs",
    [INVENTORY_CHECK_PROGRAMS] = "check_programs", [INVENTORY_CHECK_FILES] = "check_files",
    [INVENTORY_INTERFACES] = "interfaces",
};
_Static_assert(LENGTH(REPORT_KEYS) == INVENTORY_INTERFACES + 1, "each list has a key");

#define LACKS_EBPF_KEY "lacks_ebpf"

static bool does_own_node_lack_ebpf(const struct api_daemon *daemon)
{
    return daemon->fence != NULL && !streq(daemon->fence, "kernel");
}

static bool get_own_inventory(const struct api_daemon *daemon, enum inventory_list list,
                              struct inventory *ret)
{
    unsigned (*get_names)(const void *, const char **, unsigned) = daemon->list_files;
    const void *source = NULL;

    switch (list) {
    case INVENTORY_UNITS:
        source = daemon->unit_listing;
        break;
    case INVENTORY_PROGRAMS:
        source = daemon->program_listing;
        break;
    case INVENTORY_CHECK_PROGRAMS:
        source = daemon->check_listing;
        break;
    case INVENTORY_CHECK_FILES:
        source = daemon->check_file_listing;
        break;
    case INVENTORY_INTERFACES:
        get_names = daemon->interfaces;
        source = daemon->interfaces_ud;
        break;
    }
    if (get_names == NULL || source == NULL) {
        return false;
    }
    ret->n = get_names(source, ret->names, LENGTH(ret->names));
    return ret->n <= INVENTORY_NAMES_MAX;
}

void api_put_own_inventory(const struct api_view *view, struct value_arena *arena, struct value *report)
{
    struct inventory inventory;

    if (does_own_node_lack_ebpf(view->daemon)) {
        value_fill(arena, report, LACKS_EBPF_KEY " %d", true);
    }
    for (enum inventory_list list = 0; list < LENGTH(REPORT_KEYS); list++) {
        if (!get_own_inventory(view->daemon, list, &inventory)) {
            continue;
        }
        struct value *names = value_array(arena);
        FOR_FIRST(name, inventory.names, inventory.n) {
            value_push(arena, names, value_string(arena, *name));
        }
        value_put(arena, report, REPORT_KEYS[list], names);
    }
}

bool api_get_inventory(const struct api_call *call, int node, enum inventory_list list, struct inventory *ret)
{
    const struct api_daemon *daemon = call->daemon;

    if (call->table->nodes[node].id == daemon->id) {
        return get_own_inventory(daemon, list, ret);
    }
    if (daemon->report == NULL) {
        return false;
    }
    const struct value *names = value_get(daemon->report(daemon->reports_ud, node), REPORT_KEYS[list]);
    if (!value_is(names, VALUE_ARRAY) || names->n > INVENTORY_NAMES_MAX) {
        return false;
    }
    ret->n = 0;
    FOR_ITEMS(name, names) {
        ret->names[ret->n++] = value_as_string(name, "");
    }
    return true;
}

bool api_node_lacks_ebpf(const struct api_call *call, int node)
{
    const struct api_daemon *daemon = call->daemon;

    if (call->table->nodes[node].id == daemon->id) {
        return does_own_node_lack_ebpf(daemon);
    }
    return daemon->report != NULL &&
           value_get_bool(daemon->report(daemon->reports_ud, node), LACKS_EBPF_KEY, false);
}

bool inventory_contains(const struct inventory *inventory, const char *name)
{
    FOR_FIRST(listed, inventory->names, inventory->n) {
        if (streq(*listed, name)) {
            return true;
        }
    }
    return false;
}

struct shortage api_find_shortage(const struct api_call *call, uint64_t nodes, enum inventory_list list,
                                  const char *name)
{
    struct shortage shortage = {0};

    FOR_BITS(node, nodes) {
        struct inventory inventory;

        if (call->table->nodes[node].status != NODE_ADMITTED) {
            continue;
        }
        if (!api_get_inventory(call, node, list, &inventory) || inventory_contains(&inventory, name)) {
            shortage.others |= UINT64_C(1) << node;
            continue;
        }
        shortage.lacking |= UINT64_C(1) << node;
        if (shortage.similar == NULL) {
            shortage.similar = near_name(name, inventory.names, inventory.n);
        }
    }
    return shortage;
}
