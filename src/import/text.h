#ifndef VIPD_IMPORT_TEXT_H
#define VIPD_IMPORT_TEXT_H

/* A string builder whose memory is in an arena, and small string functions that the readers share. */

#include "import/arena.h"

/* A string that grows as needed. An empty one has only `arena` set. */
struct text
{
    struct arena *arena;
    char *bytes; /* NULL until the first append, then NUL-terminated */
    size_t len;
    size_t capacity;
};

/* Appends `len` bytes to the string. */
void text_append_bytes(struct text *text, const char *bytes, size_t len);

/* Appends output that is formatted as by printf() to the string. */
void text_append_format(struct text *text, const char *format, ...) PRINTF(2, 3);

/* Returns the string that was built so far, or "" if it is empty. The arena owns the string. */
const char *text_get_string(const struct text *text);

/* Returns whether `word` is one of the space-separated words in `list`. */
bool word_list_contains(const char *list, const char *word);

/* Returns the position after the first `separator` in `string`, or the end of `string` if it has none. */
const char *string_skip_past(const char *string, char separator);

/* Returns whether `string` begins with `prefix`. */
bool string_has_prefix(const char *string, const char *prefix);

/* Returns the part of `path` after its last slash, or all of `path` if it has none. */
const char *path_skip_directory(const char *path);

/* Puts `word` in single quotes, so that a shell reads it literally. Returns a string in the arena. */
const char *shell_quote_word(struct arena *arena, const char *word);

#endif
