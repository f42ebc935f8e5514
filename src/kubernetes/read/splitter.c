/* Finds the ends of JSON objects by counting brackets. Jansson validates each object. See splitter.h. */

#include "kubernetes/read/splitter.h"

#include "kubernetes/support/memory.h"

#define TEXT_SIZE_MIN 4096
#define ITEMS_DEPTH 2 /* inside the list's object and its array */

/* An object may exceed its limits by some small parts. */
#define SMALL_PART_BYTES 16384u
#define SMALL_PART_VALUES 256u
#define SMALL_PARTS_MAX 32u

static const char TOO_LARGE[] = "an object is too large";
static const char NOT_JSON[] = "the response does not consist of JSON objects";

static struct splitter_text *get_current_text(struct splitter *splitter)
{
    return splitter->is_in_items ? &splitter->item : &splitter->outer;
}

/* A small part stays, so that an object keeps its status after a large part that has just fitted. */
static void leave_out_excessive_part(struct splitter_part *part, struct splitter_text *text)
{
    if (part->depth == 0 || part->is_left_out ||
        (text->len <= SPLITTER_OBJECT_BYTES_MAX && text->n_values <= SPLITTER_OBJECT_VALUES_MAX)) {
        return;
    }
    if (text->len - part->start <= SMALL_PART_BYTES &&
        text->n_values - part->n_values_at_start <= SMALL_PART_VALUES) {
        return;
    }
    text->len = part->start;
    text->n_values = part->n_values_at_start;
    text->is_abridged = true;
    part->is_left_out = true;
}

static const char *append_byte(struct splitter *splitter, char byte)
{
    struct splitter_text *text = get_current_text(splitter);

    text->n_input_bytes++;
    if (text->n_input_bytes > SPLITTER_INPUT_BYTES_MAX) {
        return TOO_LARGE;
    }
    leave_out_excessive_part(&splitter->part, text);
    if (splitter->part.is_left_out) {
        return NULL;
    }
    if (text->len >= SPLITTER_OBJECT_BYTES_MAX + SMALL_PARTS_MAX * SMALL_PART_BYTES ||
        text->n_values > SPLITTER_OBJECT_VALUES_MAX + SMALL_PARTS_MAX * SMALL_PART_VALUES) {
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
    bool is_abridged = text->is_abridged;

    *text = (struct splitter_text){.bytes = text->bytes, .size = text->size};
    if (!json_is_object(object)) {
        return NOT_JSON;
    }
    return receive(ud, object, is_abridged);
}

/* `opening` is a key with its quotes, its colon, and the bracket that begins its value. */
static bool ends_with_opening(const struct splitter_text *text, const char *opening)
{
    size_t len = strlen(opening);

    if (text->len <= len) {
        return false;
    }
    const char *key = text->bytes + text->len - len;
    return memcmp(key, opening, len) == 0 && (key[-1] == '{' || key[-1] == ',');
}

static bool ends_with_opening_of_map(const struct splitter_text *text)
{
    return ends_with_opening(text, "\"labels\":{") || ends_with_opening(text, "\"annotations\":{") ||
           ends_with_opening(text, "\"selector\":{");
}

static const char *add_string_byte(struct splitter *splitter, char byte)
{
    splitter->is_in_string = splitter->is_escaped || byte != '"';
    splitter->is_escaped = !splitter->is_escaped && byte == '\\';
    return append_byte(splitter, byte);
}

static void count_value(struct splitter *splitter)
{
    if (!splitter->part.is_left_out) {
        get_current_text(splitter)->n_values++;
    }
}

static void enter_container(struct splitter *splitter, char bracket)
{
    const struct splitter_text *text = get_current_text(splitter);

    splitter->depth++;
    if (splitter->part.depth != 0) {
        return;
    }
    if (splitter->on_item != NULL && splitter->depth == ITEMS_DEPTH &&
        ends_with_opening(text, "\"items\":[")) {
        splitter->is_in_items = true;
    } else if (bracket == '[' || ends_with_opening_of_map(text)) {
        splitter->part =
            (struct splitter_part){.depth = splitter->depth,
                                   .start = text->len,
                                   .n_values_at_start = text->n_values,
                                   .is_left_out = ends_with_opening(text, "\"managedFields\":[")};
    }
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
        count_value(splitter);
        break;
    case '{':
    case '[':
        count_value(splitter);
        enter_container(splitter, byte);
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
    if ((byte == ']' || byte == '}') && splitter->depth == splitter->part.depth) {
        splitter->part = (struct splitter_part){0};
    }
    const char *error = append_byte(splitter, byte);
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
