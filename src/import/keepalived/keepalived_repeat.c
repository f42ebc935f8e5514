/* Parses ~SEQ and ~LST, with which keepalived.conf repeats a line. */

#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "import/keepalived/keepalived_expand.h"

#define KEYWORD_LEN 4 /* length of "~SEQ" and of "~LST" */
#define SEQUENCE_ARGUMENTS_MAX 3
#define SEQUENCE_NUMBER_MAX 0xffffffffLL
#define SEPARATORS BLANKS ","

/* Parses "LAST", "FIRST, LAST" or "FIRST, STEP, LAST". Returns false if that is no finite sequence. */
static bool parse_sequence_range(const char *text, struct ka_repetition *repetition)
{
    long long numbers[SEQUENCE_ARGUMENTS_MAX];
    int n = 0;

    for (;;) {
        char *end;

        numbers[n] = strtoll(text, &end, 0);
        if (end == text) {
            return false;
        }
        if (numbers[n] < -SEQUENCE_NUMBER_MAX || numbers[n] > SEQUENCE_NUMBER_MAX) {
            return false;
        }
        n++;
        text = end + strspn(end, BLANKS);
        if (*text == '\0') {
            break;
        }
        if (*text != ',' || n == SEQUENCE_ARGUMENTS_MAX) {
            return false;
        }
        text++;
    }
    repetition->last = numbers[n - 1];
    repetition->next = repetition->last < 0 ? -1 : 1;
    if (n > 1) {
        repetition->next = numbers[0];
    }
    bool ascends = repetition->next <= repetition->last;
    repetition->step = ascends ? 1 : -1;
    if (n == SEQUENCE_ARGUMENTS_MAX) {
        repetition->step = numbers[1];
    }
    if (repetition->step == 0) {
        return false;
    }
    return repetition->next == repetition->last || ascends == (repetition->step > 0);
}

/* Reads the next word of a list, and advances *cursor past it. Returns "" at a brace and at the end. */
static const char *read_list_word(struct import *import, const char **cursor)
{
    const char *start = *cursor + strspn(*cursor, SEPARATORS);
    size_t len = strcspn(start, SEPARATORS "{}");

    *cursor = start + len;
    return IMPORT_COPY(import, start, len);
}

/* Reads "WORD" or "{WORD, WORD...}", and advances *cursor past it. Returns false if a brace is misplaced. */
static bool read_word_list(struct import *import, const char **cursor, const char ***ret_words, size_t *ret_n)
{
    *ret_words = NULL;
    *ret_n = 0;
    *cursor += strspn(*cursor, SEPARATORS);
    bool has_braces = **cursor == '{';
    if (has_braces) {
        (*cursor)++;
    }
    do {
        const char *word = read_list_word(import, cursor);

        if (word[0] == '\0') {
            break;
        }
        APPEND(import, *ret_words, *ret_n, word);
    } while (has_braces);
    if (!has_braces) {
        return *ret_n == 1;
    }
    if (**cursor != '}') {
        return false;
    }
    (*cursor)++;
    return true;
}

static bool is_end_of_lists(const char *cursor)
{
    return cursor[strspn(cursor, SEPARATORS)] == '\0';
}

static bool value_lists_are_valid(struct import *import, const char *cursor, size_t n_names)
{
    while (!is_end_of_lists(cursor)) {
        const char **values;
        size_t n_values;

        if (!read_word_list(import, &cursor, &values, &n_values)) {
            return false;
        }
        if (n_values > n_names) {
            return false;
        }
    }
    return true;
}

bool repetition_parse(struct ka_variables *variables, const char *line, struct place at,
                      struct ka_repetition *ret)
{
    struct import *import = variables->import;
    bool is_list = string_has_prefix(line, "~LST");
    const char *cursor = line + KEYWORD_LEN;

    *ret = (struct ka_repetition){.is_hex = !is_list && *cursor == 'x'};
    if (ret->is_hex) {
        cursor++;
    }
    cursor += strspn(cursor, BLANKS);
    const char *end = strchr(cursor, ')');
    if (*cursor != '(' || end == NULL) {
        return false;
    }
    ret->body = end + 1;
    cursor = IMPORT_COPY(import, cursor + 1, (size_t)(end - cursor) - 1);
    if (!read_word_list(import, &cursor, &ret->names, &ret->n_names) || ret->n_names == 0) {
        return false;
    }
    const char *arguments = variables_substitute(variables, cursor + strspn(cursor, SEPARATORS), at);
    if (arguments == NULL) {
        return false;
    }
    if (is_list) {
        ret->values = arguments;
        return value_lists_are_valid(import, arguments, ret->n_names);
    }
    return ret->n_names == 1 && parse_sequence_range(arguments, ret);
}

static bool start_next_list_iteration(struct ka_variables *variables, struct ka_repetition *list)
{
    const char **values;
    size_t n_values;

    if (is_end_of_lists(list->values)) {
        return false;
    }
    if (!read_word_list(variables->import, &list->values, &values, &n_values)) {
        return false;
    }
    for (size_t i = 0; i < list->n_names; i++) {
        variables_define(variables, list->names[i], i < n_values ? values[i] : "");
    }
    return true;
}

bool repetition_start_next_iteration(struct ka_variables *variables, struct ka_repetition *repetition)
{
    long long number = repetition->next;

    if (repetition->values != NULL) {
        return start_next_list_iteration(variables, repetition);
    }
    bool is_past_end = repetition->step > 0 ? number > repetition->last : number < repetition->last;
    if (is_past_end) {
        return false;
    }
    repetition->next += repetition->step;
    if (repetition->is_hex) {
        variables_define(variables, repetition->names[0], FORMAT_TEMP("%llx", (unsigned long long)number));
    } else {
        variables_define(variables, repetition->names[0], FORMAT_TEMP("%lld", number));
    }
    return true;
}
