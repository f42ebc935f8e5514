/* What an attribute says, as answers have it. */

#include "api/request/attribute.h"

#include "api/request/call.h"
#include "api/request/object.h"
#include "document/cluster_document.h"
#include "table/attribute.h"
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

static struct value *prefers_of(const struct api_call *call, const struct prefer *prefers, unsigned n)
{
    struct value *ret = value_map(call->arena);

    FOR_FIRST(prefer, prefers, n) {
        const char *name = api_get_node_name(call->table, prefer->node);
        if (name != NULL) {
            value_put_uint(call->arena, ret, name, prefer->weight);
        }
    }
    return ret;
}

/* A list that is kept as "a,b". */
struct value *api_split_comma_list(const struct api_call *call, const char *list)
{
    struct value *words = value_array(call->arena);

    for (const char *at = list; *at != '\0';) {
        size_t n = strcspn(at, ",");
        value_push(call->arena, words, value_text(call->arena, at, n));
        at += n + (at[n] == ',');
    }
    return words;
}

static struct value *apart_of(const struct api_call *call, const uint16_t *vips, unsigned n)
{
    struct value *apart = value_array(call->arena);

    FOR_FIRST(vip, vips, n) {
        const struct vip *other = &call->table->vips[*vip];
        if (vip_is_there(other)) {
            value_say(call->arena, apart, "%s", other->name);
        }
    }
    return apart;
}

struct value *api_make_hooks_map(const struct api_call *call, const struct hook hooks[HOOK_POINTS_N])
{
    struct value *ret = value_map(call->arena);

    for (int i = 0; i < HOOK_POINTS_N; i++) {
        if (hooks[i].program[0] != '\0') {
            value_put(call->arena, ret, hook_point_text((enum hook_point)i),
                      value_row(call->arena, "run %s, timeout_ms %u", hooks[i].program, hooks[i].timeout_ms));
        }
    }
    return ret;
}

void api_put_attribute(const struct api_call *call, struct value *row, const struct attribute *attribute, const void *of)
{
    struct value_arena *arena = call->arena;
    const void *field = (const char *)of + attribute->offset;
    uint64_t number = attribute_number(attribute, of);
    uint8_t n = *((const uint8_t *)of + attribute->n_offset);
    char key[ATTRIBUTE_KEY_SIZE], failback[CLUSTER_SETTING_SIZE];
    enum attribute_type type = attribute->type;

    value_put(arena, row, attribute_key(attribute, key),
              type == ATTRIBUTE_BOOL || type == ATTRIBUTE_NOT ? value_bool(arena, attribute_says(attribute, of))
              : type == ATTRIBUTE_WORD                        ? value_string(arena, attribute->words[number])
              : type == ATTRIBUTE_FAILBACK                    ? value_string(arena, number != 0 ? cluster_failback((uint32_t)number - 1, failback) : "")
              : type == ATTRIBUTE_FAILBACK_OF_ALL             ? value_row(call->arena, "mode %s", cluster_failback((uint32_t)number, failback))
              : type == ATTRIBUTE_PINNED                      ? value_string(arena, api_get_node_name(call->table, (int8_t)number))
              : type == ATTRIBUTE_NODES                       ? api_list_node_names(call, number)
              : type == ATTRIBUTE_CHECKS                      ? api_list_check_names(call, number)
              : type == ATTRIBUTE_PREFERS                     ? prefers_of(call, field, n)
              : type == ATTRIBUTE_APART                       ? apart_of(call, field, n)
              : type == ATTRIBUTE_HOOKS                       ? api_make_hooks_map(call, field)
              : type == ATTRIBUTE_PROGRAM                     ? value_string(arena, field)
              : attribute_is_text(attribute)                  ? api_split_comma_list(call, field)
                                                              : value_uint(arena, number));
}
