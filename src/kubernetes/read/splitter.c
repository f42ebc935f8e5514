/* Finds the ends of JSON objects by counting brackets. Jansson validates each object. See splitter.h. */

#include "kubernetes/read/splitter.h"

#include "kubernetes/support/memory.h"

#define TEXT_SIZE_MIN 4096
#define ITEMS_DEPTH 2 /* inside the list's object and its array */

static const char TOO_LARGE[] = "an object is too large";
static const char NOT_JSON[] = "the response does not consist of JSON objects";

static const char *append_byte(struct splitter_text *text, char byte)
{
    if (text->len >= SPLITTER_OBJECT_BYTES_MAX || text->n_values > SPLITTER_OBJECT_VALUES_MAX) {
        return TOO_LARGE;
    }
    if (text->len == text->size) {
        text->size = MAX(2 * text->size, TEXT_SIZE_MIN);
        text->bytes = must_exist(realloc(text->bytes, text->size));
    }
    text->bytes[text->len++] = byte;
    return NULL;
}

static const char *deliver_text(struct splitter_text *text, splitter_object_fn *receive, void *ud)
{
    AUTO_JSON json_t *object = json_loadb(text->bytes, text->len, JSON_ALLOW_NUL, NULL);

    text->len = 0;
    text->n_values = 0;
    if (!json_is_object(object)) {
        return NOT_JSON;
    }
    return receive(ud, object);
}

static bool ends_with_items_key(const struct splitter_text *text)
{
    static const char KEY[] = "\"items\":[";
    size_t key_len = sizeof KEY - 1;

    if (text->len <= key_len) {
        return false;
    }
    const char *key = text->bytes + text->len - key_len;
    return memcmp(key, KEY, key_len) == 0 && (key[-1] == '{' || key[-1] == ',');
}

static struct splitter_text *get_current_text(struct splitter *splitter)
{
    return splitter->is_in_items ? &splitter->item : &splitter->outer;
}

static const char *add_string_byte(struct splitter *splitter, char byte)
{
    splitter->is_in_string = splitter->is_escaped || byte != '"';
    splitter->is_escaped = !splitter->is_escaped && byte == '\\';
    return append_byte(get_current_text(splitter), byte);
}

/* Handles what a byte that has just been appended does to the nesting. */
static const char *track_nesting(struct splitter *splitter, char byte)
{
    struct splitter_text *text = get_current_text(splitter);

    switch (byte) {
    case '"':
        splitter->is_in_string = true;
        break;
    case ',':
        text->n_values++;
        break;
    case '{':
    case '[':
        text->n_values++;
        splitter->depth++;
        if (splitter->on_item != NULL && splitter->depth == ITEMS_DEPTH && ends_with_items_key(text)) {
            splitter->is_in_items = true;
        }
        break;
    case '}':
    case ']':
        splitter->depth--;
        if (splitter->is_in_items && splitter->depth == ITEMS_DEPTH) {
            return deliver_text(text, splitter->on_item, splitter->ud);
        }
        if (splitter->depth == 0) {
            return deliver_text(text, splitter->on_object, splitter->ud);
        }
        break;
    default:
        break;
    }
    return NULL;
}

static const char *add_byte(struct splitter *splitter, char byte)
{
    bool is_between_items = splitter->is_in_items && splitter->depth == ITEMS_DEPTH;

    if (splitter->is_in_string) {
        return add_string_byte(splitter, byte);
    }
    if (byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t' || (is_between_items && byte == ',')) {
        return NULL;
    }
    if (is_between_items && byte == ']') {
        splitter->is_in_items = false;
    } else if ((is_between_items || splitter->depth == 0) && byte != '{') {
        return NOT_JSON;
    }
    const char *error = append_byte(get_current_text(splitter), byte);
    if (error != NULL) {
        return error;
    }
    return track_nesting(splitter, byte);
}

const char *splitter_add(struct splitter *splitter, const char *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const char *error = add_byte(splitter, bytes[i]);
        if (error != NULL) {
            return error;
        }
    }
    return NULL;
}

bool splitter_is_between_objects(const struct splitter *splitter)
{
    return splitter->depth == 0;
}

void splitter_clear(struct splitter *splitter)
{
    free(splitter->outer.bytes);
    free(splitter->item.bytes);
    *splitter = (struct splitter){0};
}
