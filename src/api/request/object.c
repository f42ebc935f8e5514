/*
 * Looks up VIPs, nodes, groups, health checks, services and notifications by name; this file calls them all
 * objects.
 */

#include "api/request/object.h"

#include <string.h>

#include "api/request/call.h"
#include "api/request/refusal.h"
#include "base/near.h"
#include "table/zone.h"

/* Comparing names is slow, so the search for a similar name stops after this many objects. */
#define SIMILAR_NAMES_MAX 512

int api_find_vip_slot(const struct table *table, const char *name)
{
    struct prefix prefix;
    int slot = table_vip_find(table, name);

    if (slot == SLOT_NONE) {
        slot = zone_find_vip(table, name, NULL);
    }
    if (slot == SLOT_NONE && prefix_parse(name, &prefix, NULL) == 0) {
        slot = table_vip_by_addr(table, &prefix.addr);
    }
    if (slot != SLOT_NONE && table->vips[slot].deleted) {
        return SLOT_NONE;
    }

    return slot;
}

static int find_object_index_by_name_or_address(const struct table *table, enum object_kind type,
                                                const char *name)
{
    if (type == OBJECT_VIP) {
        return api_find_vip_slot(table, name);
    }
    if (type == OBJECT_NODE) {
        return table_node_find(table, name);
    }
    return object_find_slot(table, type, name);
}

/* Returns the existing name that the user most likely meant by `name`, or NULL if no name is similar. */
static const char *find_similar_object_name(const struct table *table, enum object_kind type,
                                            const char *name)
{
    const char *names[SIMILAR_NAMES_MAX];
    size_t n_names = 0;

    for (int slot = 0; slot < object_get_type(type)->n_slots && n_names < SIMILAR_NAMES_MAX; slot++) {
        if (object_exists(table, type, slot)) {
            names[n_names++] = object_get_name(table, type, slot);
        }
    }
    return near_name(name, names, n_names);
}

/* Rejects a request that names no existing object of `type`, with the most helpful message available. */
static void reject_unknown_object_name(const struct api_call *call, enum object_kind type, const char *name)
{
    const struct table *table = call->table;
    const struct object_type *info = object_get_type(type);
    bool is_ambiguous = false;

    if (type == OBJECT_VIP && zone_find_vip(table, name, &is_ambiguous) == SLOT_NONE && is_ambiguous) {
        const char *hint = api_format(call, "use the VIP's name, or add its interface: %.*s%%INTERFACE",
                                      (int)strcspn(name, "/"), name);
        api_reject(call, ERROR_AMBIGUOUS, hint, "%.100s is a VIP on several interfaces", name);
        return;
    }

    for (unsigned i = 0; i < OBJECT_KINDS_N; i++) {
        enum object_kind other = (OBJECT_VIP + i) % OBJECT_KINDS_N; /* A VIP or a node is the likeliest. */

        if (find_object_index_by_name_or_address(table, other, name) == SLOT_NONE) {
            continue;
        }
        bool is_node_for_vip = type == OBJECT_VIP && other == OBJECT_NODE;
        const char *hint =
            api_format(call, "vipctl %s show %s shows it%s", object_get_type(other)->command, name,
                       is_node_for_vip ? "; to move a VIP to a node, name the node after --to" : "");
        api_reject(call, ERROR_NOT_FOUND, hint, "there is no %s \"%.100s\": that is a %s", info->name, name,
                   object_get_type(other)->name);
        return;
    }

    char suggestion[NEAR_HINT_SIZE];
    const char *similar = find_similar_object_name(table, type, name);
    api_reject(call, ERROR_NOT_FOUND,
               api_format(call, "vipctl %s list shows the existing names", info->command),
               "there is no %s \"%.100s\"%s", info->name, name, near_hint(similar, '"', suggestion));
}

int api_resolve_name(const struct api_call *call, enum object_kind type, const char *name)
{
    if (name == NULL) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "the request does not name a %s",
                   object_get_type(type)->name);
        return SLOT_NONE;
    }

    int slot = find_object_index_by_name_or_address(call->table, type, name);
    if (slot == SLOT_NONE && type == OBJECT_NODE && streq(name, "self")) {
        /*
         * "self" means the node to which the client is connected. That is not this node if the request was
         * forwarded.
         */
        const char *client_node = call->view->asked != NULL ? call->view->asked : call->daemon->node;
        slot = table_node_by_name(call->table, client_node);
    }
    if (slot == SLOT_NONE) {
        reject_unknown_object_name(call, type, name);
    }
    return slot;
}

int api_resolve_vip(const struct api_call *call, const char *name)
{
    return api_resolve_name(call, OBJECT_VIP, name);
}

int api_resolve_node(const struct api_call *call, const char *name)
{
    return api_resolve_name(call, OBJECT_NODE, name);
}

int api_resolve_service(const struct api_call *call, const char *name)
{
    return api_resolve_name(call, OBJECT_SERVICE, name);
}

int api_resolve_owner_node(const struct api_call *call, const char *name)
{
    int node = api_resolve_node(call, name);

    if (node != SLOT_NONE && call->table->nodes[node].witness) {
        api_reject(call, ERROR_WRONG_ROLE, NULL, "node %s is a witness: it votes and never holds a VIP",
                   name);
        return SLOT_NONE;
    }
    return node;
}

const char *api_get_node_name(const struct table *table, int node)
{
    return node >= 0 && node < NODES_MAX && table->nodes[node].used ? table->nodes[node].name : NULL;
}

bool api_get_object_type_of_op(const char *op, enum object_kind *ret)
{
    size_t prefix_len = strcspn(op, ".");

    FOR_PLAIN_KINDS(type)
    {
        const char *command = object_get_type(type)->command;

        if (strlen(command) == prefix_len && memcmp(command, op, prefix_len) == 0) {
            *ret = type;
            return true;
        }
    }
    return false;
}
