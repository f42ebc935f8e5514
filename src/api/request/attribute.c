/* Converts the configuration attributes of VIPs, health checks and other objects into values for a reply. */

#include "api/request/attribute.h"

#include <assert.h>
#include <string.h>

#include "api/request/call.h"
#include "table/attribute/type.h"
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

/* Builds the value of one attribute. A collection is added to its parent when it begins. */
struct reply_writer
{
    struct attribute_writer writer;
    const struct api_call *call;
    struct value *root;
    struct value *collections[ATTRIBUTE_DEPTH_MAX];
    int depth;
    const char *key; /* the key of the next value, or NULL in a list */
};

static struct reply_writer *get_reply_writer(struct attribute_writer *writer)
{
    return (struct reply_writer *)writer;
}

static void add_value(struct reply_writer *reply, struct value *value)
{
    if (reply->depth == 0) {
        reply->root = value;
    } else if (reply->key != NULL) {
        value_put(reply->call->arena, reply->collections[reply->depth - 1], reply->key, value);
    } else {
        value_push(reply->call->arena, reply->collections[reply->depth - 1], value);
    }
    reply->key = NULL;
}

static void begin_collection(struct reply_writer *reply, struct value *collection)
{
    assert(reply->depth < ATTRIBUTE_DEPTH_MAX);
    add_value(reply, collection);
    reply->collections[reply->depth++] = collection;
}

static void put_string(struct attribute_writer *writer, const char *text)
{
    struct reply_writer *reply = get_reply_writer(writer);

    add_value(reply, value_string(reply->call->arena, text));
}

static void put_bool(struct attribute_writer *writer, bool value)
{
    struct reply_writer *reply = get_reply_writer(writer);

    add_value(reply, value_bool(reply->call->arena, value));
}

static void put_number(struct attribute_writer *writer, uint64_t number)
{
    struct reply_writer *reply = get_reply_writer(writer);

    add_value(reply, value_uint(reply->call->arena, number));
}

static void put_vips(struct attribute_writer *writer, const uint16_t slots[], size_t n)
{
    struct reply_writer *reply = get_reply_writer(writer);

    add_value(reply, list_vip_names(reply->call, slots, (unsigned)n));
}

static void put_checks(struct attribute_writer *writer, uint64_t slots)
{
    struct reply_writer *reply = get_reply_writer(writer);

    add_value(reply, api_list_check_names(reply->call, slots));
}

static void begin_list(struct attribute_writer *writer)
{
    struct reply_writer *reply = get_reply_writer(writer);

    begin_collection(reply, value_array(reply->call->arena));
}

static void begin_map(struct attribute_writer *writer)
{
    struct reply_writer *reply = get_reply_writer(writer);

    begin_collection(reply, value_map(reply->call->arena));
}

static void put_key(struct attribute_writer *writer, const char *key)
{
    struct reply_writer *reply = get_reply_writer(writer);

    reply->key = key;
}

static void end_collection(struct attribute_writer *writer)
{
    struct reply_writer *reply = get_reply_writer(writer);

    assert(reply->depth > 0);
    reply->depth--;
}

static struct value *make_attribute_value(const struct api_call *call, const struct attribute *attribute,
                                          const void *object)
{
    const struct attribute_writer writer = {
        .table = call->table,
        .is_reply = true,
        .hides_secrets = true,
        .put_string = put_string,
        .put_keyword = put_string,
        .put_bool = put_bool,
        .put_number = put_number,
        .put_vips = put_vips,
        .put_checks = put_checks,
        .begin_list = begin_list,
        .begin_map = begin_map,
        .put_key = put_key,
        .end = end_collection,
    };
    struct reply_writer reply = {.writer = writer, .call = call};

    attribute->type->format(&reply.writer, attribute, object);
    return reply.root;
}

struct value *api_make_hooks_map(const struct api_call *call, const struct hook hooks[HOOK_POINTS_N])
{
    static const struct attribute HOOKS = {.type = &ATTRIBUTE_HOOKS};

    return make_attribute_value(call, &HOOKS, hooks);
}

void api_put_attribute(const struct api_call *call, struct value *row, const struct attribute *attribute,
                       const void *object)
{
    char key[ATTRIBUTE_KEY_SIZE];

    value_put(call->arena, row, attribute_format_json_key(attribute, key),
              make_attribute_value(call, attribute, object));
}
