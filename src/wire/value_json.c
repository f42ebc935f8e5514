/* Writes a tree of values as one line of JSON, for user hooks and webhooks. */

#include "base/buffer.h"
#include "base/json_string.h"
#include "wire/value.h"

static void append_to_buffer(void *buffer, const char *bytes, size_t len)
{
    buffer_append_bytes(buffer, bytes, len);
}

static void append_json_string(struct buffer *to, const char *text)
{
    json_write_string(text, append_to_buffer, to);
}

void value_json(const struct value *value, struct buffer *to)
{
    bool is_map = value_is(value, VALUE_MAP);

    switch (value != NULL ? value->type : VALUE_NIL) {
    case VALUE_NIL:
        buffer_append(to, "null");
        return;
    case VALUE_BOOL:
        buffer_append(to, value->boolean ? "true" : "false");
        return;
    case VALUE_INT:
        buffer_print(to, "%jd", value->integer);
        return;
    case VALUE_UINT:
        buffer_print(to, "%ju", value->unsigned_integer);
        return;
    case VALUE_STRING:
        append_json_string(to, value->string);
        return;
    case VALUE_ARRAY:
    case VALUE_MAP:
        break;
    }
    buffer_append(to, is_map ? "{" : "[");
    FOR_ITEMS(item, value) {
        if (is_map) {
            append_json_string(to, item->key);
            buffer_append(to, ": ");
        }
        value_json(item, to);
        buffer_append(to, item->next != NULL ? ", " : "");
    }
    buffer_append(to, is_map ? "}" : "]");
}
