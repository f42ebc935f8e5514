/* Splits the lines of Pacemaker's text notations into words. Both `pcs` and `crm` quote like a shell. */

#include <string.h>

#include "import/pacemaker/pacemaker.h"

#define LOOK_AHEAD_WORDS 4
#define NO_BREAK_SPACE "\xc2\xa0" /* Text that was copied from a web page has these in place of blanks. */

/* Returns the number of bytes of the blank with which `text` begins, or 0. */
static size_t measure_blank(const char *text)
{
    if (*text == ' ' || *text == '\t') {
        return 1;
    }
    return string_has_prefix(text, NO_BREAK_SPACE) ? strlen(NO_BREAK_SPACE) : 0;
}

size_t cib_measure_indent(const char *line)
{
    size_t n_blanks = 0;

    for (; measure_blank(line) > 0; line += measure_blank(line)) {
        n_blanks++;
    }
    return n_blanks;
}

/* Copies one word to *out without its quotes, and advances *cursor and *out past it. */
static void copy_word(const char **cursor, char **out)
{
    const char *in = *cursor;
    char quote = '\0';

    for (; *in != '\0' && (quote != '\0' || measure_blank(in) == 0); in++) {
        if (*in == quote) {
            quote = '\0';
        } else if (quote == '\0' && (*in == '"' || *in == '\'')) {
            quote = *in;
        } else {
            if (*in == '\\' && quote != '\'' && in[1] != '\0') {
                in++;
            }
            *(*out)++ = *in;
        }
    }
    *(*out)++ = '\0';
    *cursor = in;
}

const char **cib_split_words(struct import *import, const char *line, size_t *ret_n)
{
    char *out = arena_alloc(&import->arena, strlen(line) + 1);
    const char **words = NULL;
    size_t n = 0;

    while (*line != '\0') {
        if (measure_blank(line) > 0) {
            line += measure_blank(line);
            continue;
        }
        APPEND(import, words, n, out);
        copy_word(&line, &out);
    }
    *ret_n = n;
    for (int i = 0; i < LOOK_AHEAD_WORDS; i++) {
        APPEND(import, words, n, "");
    }
    return words;
}

void cib_add_nvpair(struct import *import, struct xml_element *set, const char *word, int line)
{
    const char *equals = strchr(word, '=');

    if (equals == NULL) {
        return;
    }
    struct xml_element *pair = xml_add_element(import, set, "nvpair", line);
    xml_add_attribute(import, pair, "name", IMPORT_COPY(import, word, (size_t)(equals - word)));
    xml_add_attribute(import, pair, "value", equals + 1);
}
