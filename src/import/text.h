#ifndef VIPD_IMPORT_TEXT_H
#define VIPD_IMPORT_TEXT_H

/* A text that grows, in the memory of an arena. */

#include "import/arena.h"

struct text
{
    struct arena *arena;
    char *bytes; /* NUL-terminated once something was added */
    size_t len, size;
};

void text_add(struct text *text, const char *bytes, size_t len);
void text_print(struct text *text, const char *format, ...) PRINTF(2, 3);
const char *text_get(const struct text *text); /* "" of an empty one */
/* Whether the word is one of those in the list, which has blanks between them. */
bool text_lists(const char *list, const char *word);
const char *shell_word(struct arena *arena, const char *word); /* in single quotes */

#endif
