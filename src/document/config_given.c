/* What a request gives, as nodes of a document: so one reader judges both.
 *
 * A node's `key` leads up to the attribute that it is of: a map's value has the key before the colon, as in a document; an item of a list has that
 * of the list; a key within a value has that of the value. The attribute's own key is in line 1, the object's name in line 0. */

#include "document/config_schema.h"

#include "document/document_text.h"

static struct document_node *new_node(struct value_arena *arena, const struct document_node *like)
{
    struct document_node *node = value_arena_take(arena, sizeof *node);

    if (node != NULL) {
        *node = *like;
    }
    return node;
}

/* NULL: the arena is full. */
static const char *text_of(struct value_arena *arena, const struct value *value)
{
    size_t len = value->key != NULL ? strlen(value->key) : 0;
    const char *unit = len > 3 && streq(value->key + len - 3, "_ms") ? "ms" : "";

    switch (value->type) {
    case VALUE_STRING:
        return value->string;
    case VALUE_BOOL:
        return value->boolean ? "true" : "false";
    case VALUE_UINT:
        return value_as_string(value_format(arena, "%ju%s", value->unsigned_integer, unit), NULL);
    case VALUE_INT:
        return value_as_string(value_format(arena, "%jd", value->integer), NULL);
    case VALUE_NIL:
    case VALUE_ARRAY:
    case VALUE_MAP:
        break;
    }
    return "null";
}

static int convert(struct config_reader *reader, struct value_arena *arena, const struct value *value, const struct document_node *key, struct document_node *ret)
{
    const struct document_node **last = &ret->first;
    char wrong[DOCUMENT_ERROR_SIZE];

    *ret = (struct document_node){.kind = DOCUMENT_SCALAR, .key = key};
    if (value->type != VALUE_ARRAY && value->type != VALUE_MAP) {
        ret->text = text_of(arena, value);
        if (ret->text == NULL) {
            return config_refuse(reader, ret, "no memory");
        }
        if (strlen(ret->text) > DOCUMENT_TEXT_MAX) {
            return config_refuse(reader, ret, "text longer than %d bytes", DOCUMENT_TEXT_MAX);
        }
        ret->quoted = value->type == VALUE_STRING && config_is_nothing(ret); /* "" and "null" are texts, "5" is as good as 5 */
        return document_text_complaint(ret->text, strlen(ret->text), true, wrong) ? config_refuse(reader, ret, "%s", wrong) : 0;
    }
    ret->kind = value->type == VALUE_ARRAY ? DOCUMENT_LIST : DOCUMENT_MAP;
    FOR_ITEMS(item, value) {
        const struct document_node of = {.kind = DOCUMENT_SCALAR, .text = item->key, .key = key->line != 0 ? key : NULL, .line = 1};
        const struct document_node *name = ret->kind == DOCUMENT_MAP ? new_node(arena, &of) : key;
        struct document_node *node = new_node(arena, &of);

        if (name == NULL || node == NULL) {
            return config_refuse(reader, ret, "no memory");
        }
        int rv = ret->kind == DOCUMENT_MAP && document_text_complaint(item->key, strlen(item->key), true, wrong) ? config_refuse(reader, name, "%s", wrong) : 0;

        rv = rv != 0 ? rv : convert(reader, arena, item, name, node);
        if (rv != 0) {
            return rv;
        }
        *last = node;
        last = &node->next;
        ret->n++;
    }
    return 0;
}

int config_given(struct config_reader *reader, struct value_arena *arena, const char *name, const struct value *map, const struct document_node **ret)
{
    static const struct value none = {.type = VALUE_MAP};
    const struct document_node object = {.kind = DOCUMENT_SCALAR, .text = name};
    struct document_node *root = new_node(arena, &object), *key = new_node(arena, &object);

    if (root == NULL || key == NULL) {
        return config_refuse(reader, &object, "no memory");
    }
    *ret = root;
    return convert(reader, arena, map != NULL ? map : &none, key, root);
}
