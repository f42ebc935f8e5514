/* The importer's string builder and string functions. */

#include "import/text.h"

#include <stdarg.h>
#include <string.h>

#define SPARE_BYTES 128 /* extra capacity, so that a short string is not reallocated for every append */

void text_append_bytes(struct text *text, const char *bytes, size_t len)
{
    if (text->len + len + 1 > text->capacity) {
        size_t capacity = 2 * (text->len + len + SPARE_BYTES);
        char *larger = arena_alloc(text->arena, capacity);

        if (text->len > 0) {
            memcpy(larger, text->bytes, text->len);
        }
        text->bytes = larger;
        text->capacity = capacity;
    }
    memcpy(text->bytes + text->len, bytes, len);
    text->len += len;
    text->bytes[text->len] = '\0';
}

void text_append_format(struct text *text, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *added = arena_vprintf(text->arena, format, args);
    va_end(args);
    text_append_bytes(text, added, strlen(added));
}

const char *text_get_string(const struct text *text)
{
    return text->len > 0 ? text->bytes : "";
}

bool word_list_contains(const char *list, const char *word)
{
    size_t len = strlen(word);

    for (const char *item = list; *item != '\0'; item = string_skip_past(item, ' ')) {
        if (strcspn(item, " ") == len && memcmp(item, word, len) == 0) {
            return true;
        }
    }
    return false;
}

const char *string_skip_past(const char *string, char separator)
{
    const char *end = strchrnul(string, separator);

    return *end != '\0' ? end + 1 : end;
}

bool string_has_prefix(const char *string, const char *prefix)
{
    return strncmp(string, prefix, strlen(prefix)) == 0;
}

const char *path_skip_directory(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

const char *shell_quote_word(struct arena *arena, const char *word)
{
    struct text escaped = {.arena = arena};

    for (const char *c = word; *c != '\0'; c++) {
        if (*c == '\'') {
            text_append_bytes(&escaped, "'\\''", 4);
        } else {
            text_append_bytes(&escaped, c, 1);
        }
    }
    return arena_printf(arena, "'%s'", text_get_string(&escaped));
}
