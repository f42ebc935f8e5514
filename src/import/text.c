#include "import/text.h"

void text_add(struct text *text, const char *bytes, size_t len)
{
    if (text->len + len + 1 > text->size) {
        size_t size = 2 * (text->len + len + 128);
        char *larger = arena_take(text->arena, size);

        if (text->len > 0) {
            memcpy(larger, text->bytes, text->len);
        }
        text->bytes = larger;
        text->size = size;
    }
    memcpy(text->bytes + text->len, bytes, len);
    text->len += len;
    text->bytes[text->len] = '\0';
}

void text_print(struct text *text, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *added = arena_vprint(text->arena, format, args);
    va_end(args);
    text_add(text, added, strlen(added));
}

const char *text_get(const struct text *text)
{
    return text->len > 0 ? text->bytes : "";
}

bool text_lists(const char *list, const char *word)
{
    size_t len = strlen(word);

    for (size_t other; *list != '\0'; list += other + (list[other] == ' ')) {
        other = strcspn(list, " ");
        if (other == len && memcmp(list, word, len) == 0) {
            return true;
        }
    }
    return false;
}

const char *shell_word(struct arena *arena, const char *word)
{
    struct text text = {.arena = arena};

    for (const char *c = word; *c != '\0'; c++) {
        if (*c == '\'') {
            text_add(&text, "'\\''", 4);
        } else {
            text_add(&text, c, 1);
        }
    }
    return arena_print(arena, "'%s'", text_get(&text));
}
