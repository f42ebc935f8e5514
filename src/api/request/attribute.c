/* Converts the configuration attributes of VIPs, health checks and other objects into values for a reply. */

#include "api/request/attribute.h"

#include <string.h>

#include "api/request/call.h"
#include "api/request/object.h"
#include "document/cluster_document.h"
#include "table/attribute/attribute.h"
#include "wire/value.h"

struct value *api_list_check_names(const struct api_call *call, uint64_t checks)
{
    struct value *names = value_array(call->arena);

    FOR_BITS(slot, checks) {
        value_say(call->arena, names, "%s", call->table->checks[slot].spec.name);
    }
    return names;
}

struct value *api_list_node_names(const struct api_call *call, uint64_t nodes)
{
    struct value *names = value_array(call->arena);

    FOR_NODES(node, call->table) {
        if (has_bit(nodes, node)) {
            value_say(call->arena, names, "%s", call->table->nodes[node].name);
        }
    }
    return names;
}

static struct value *make_node_weights_map(const struct api_call *call, const struct prefer *prefers,
                                           unsigned n)
{
    struct value *weights = value_map(call->arena);

    FOR_FIRST(prefer, prefers, n) {
        const char *name = api_get_node_name(call->table, prefer->node);
        if (name != NULL) {
            value_put_uint(call->arena, weights, name, prefer->weight);
        }
    }
    return weights;
}

struct value *api_split_comma_list(const struct api_call *call, const char *list)
{
    struct value *items = value_array(call->arena);

    while (*list != '\0') {
        size_t len = strcspn(list, ",");

        value_push(call->arena, items, value_text(call->arena, list, len));
        list += len;
        if (*list == ',') {
            list++;
        }
    }
    return items;
}

static struct value *list_vip_names(const struct api_call *call, const uint16_t *vips, unsigned n)
{
    struct value *names = value_array(call->arena);

    FOR_FIRST(vip, vips, n) {
        const struct vip *other = &call->table->vips[*vip];
        if (vip_is_there(other)) {
            value_say(call->arena, names, "%s", other->name);
        }
    }
    return names;
}

struct value *api_make_hooks_map(const struct api_call *call, const struct hook hooks[HOOK_POINTS_N])
{
    struct value *map = value_map(call->arena);

    for (int i = 0; i < HOOK_POINTS_N; i++) {
        if (hooks[i].program[0] != '\0') {
            value_put(call->arena, map, hook_point_text((enum hook_point)i),
                      value_row(call->arena, "run %s, timeout_ms %u", hooks[i].program, hooks[i].timeout_ms));
        }
    }
    return map;
}

static struct value *make_attribute_value(const struct api_call *call, const struct attribute *attribute,
                                          const void *object)
{
    struct value_arena *arena = call->arena;
    const char *field = (const char *)object + attribute->offset;
    uint64_t number = attribute_get_number(attribute, object);
    uint8_t n_items = *((const uint8_t *)object + attribute->n_offset);
    char failback[CLUSTER_SETTING_SIZE];

    switch (attribute->type) {
    case ATTRIBUTE_BOOL:
    case ATTRIBUTE_NEGATED_BOOL:
        return value_bool(arena, attribute_get_bool(attribute, object));
    case ATTRIBUTE_WORD:
        return value_string(arena, attribute->words[number]);
    case ATTRIBUTE_FAILBACK:
        /* The field is 0 if the object has no failback mode of its own, and otherwise the mode plus 1. */
        if (number == 0) {
            return value_string(arena, "");
        }
        return value_string(arena, cluster_failback((uint32_t)number - 1, failback));
    case ATTRIBUTE_CLUSTER_FAILBACK:
        return value_row(call->arena, "mode %s", cluster_failback((uint32_t)number, failback));
    case ATTRIBUTE_PINNED:
        return value_string(arena, api_get_node_name(call->table, (int8_t)number));
    case ATTRIBUTE_NODES:
        return api_list_node_names(call, number);
    case ATTRIBUTE_CHECKS:
        return api_list_check_names(call, number);
    case ATTRIBUTE_PREFERS:
        return make_node_weights_map(call, (const struct prefer *)field, n_items);
    case ATTRIBUTE_APART:
        return list_vip_names(call, (const uint16_t *)field, n_items);
    case ATTRIBUTE_HOOKS:
        return api_make_hooks_map(call, (const struct hook *)field);
    case ATTRIBUTE_PROGRAM:
        return value_string(arena, field);
    case ATTRIBUTE_LINKS:
    case ATTRIBUTE_ROUTES:
    case ATTRIBUTE_RULES:
    case ATTRIBUTE_UNITS:
    case ATTRIBUTE_COMMUNITIES:
        return api_split_comma_list(call, field);
    case ATTRIBUTE_NUMBER:
    case ATTRIBUTE_TIME:
    /* The callers format the attributes of the remaining types themselves. */
    case ATTRIBUTE_DEV:
    case ATTRIBUTE_VMAC:
    case ATTRIBUTE_ADDRESS:
    case ATTRIBUTE_NAME:
    case ATTRIBUTE_GROUP:
    case ATTRIBUTE_TARGET:
    case ATTRIBUTE_TIMING:
    case ATTRIBUTE_SECTION:
    case ATTRIBUTE_SERVICE_VIPS:
    case ATTRIBUTE_SERVICE_WORD:
    case ATTRIBUTE_SERVICE_TIME:
    case ATTRIBUTE_SERVICE_NUMBER:
    case ATTRIBUTE_SERVICE_PROBE:
    case ATTRIBUTE_SERVICE_LIST:
    case ATTRIBUTE_SERVICE_BACKENDS:
    case ATTRIBUTE_RECEIVER:
    case ATTRIBUTE_RECEIVER_LIST:
        break;
    }
    return value_uint(arena, number);
}

void api_put_attribute(const struct api_call *call, struct value *row, const struct attribute *attribute,
                       const void *object)
{
    char key[ATTRIBUTE_KEY_SIZE];

    value_put(call->arena, row, attribute_format_json_key(attribute, key),
              make_attribute_value(call, attribute, object));
}
