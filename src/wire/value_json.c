/* A tree of values as JSON in one line, for hooks and webhooks. */

#include "base/buffer.h"
#include "base/utf8.h"
#include "wire/value.h"

static void put_string(struct buffer *to, const char *text)
{
    buffer_put(to, "\"");
    while (*text != '\0') {
        uint32_t code;
        size_t n = utf8_take(text, &code);

        if (code == '"' || code == '\\' || code == '\n') {
            buffer_print(to, "\\%c", code == '\n' ? 'n' : (char)code);
        } else if (utf8_is_control(code)) {
            buffer_print(to, "\\u%04x", code == UTF8_INVALID ? 0xfffd : code);
        } else {
            buffer_add(to, text, n);
        }
        text += n;
    }
    buffer_put(to, "\"");
}

void value_json(const struct value *value, struct buffer *to)
{
    bool is_map = value_is(value, VALUE_MAP);

    switch (value != NULL ? value->type : VALUE_NIL) {
    case VALUE_NIL:
        buffer_put(to, "null");
        return;
    case VALUE_BOOL:
        buffer_put(to, value->boolean ? "true" : "false");
        return;
    case VALUE_INT:
        buffer_print(to, "%jd", value->integer);
        return;
    case VALUE_UINT:
        buffer_print(to, "%ju", value->unsigned_integer);
        return;
    case VALUE_STRING:
        put_string(to, value->string);
        return;
    case VALUE_ARRAY:
    case VALUE_MAP:
        break;
    }
    buffer_put(to, is_map ? "{" : "[");
    FOR_ITEMS(item, value) {
        if (is_map) {
            put_string(to, item->key);
            buffer_put(to, ": ");
        }
        value_json(item, to);
        buffer_put(to, item->next != NULL ? ", " : "");
    }
    buffer_put(to, is_map ? "}" : "]");
}
