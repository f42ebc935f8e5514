/* The variables of keepalived.conf, and their substitution in a line. */

#include <string.h>

#include "import/keepalived/keepalived_expand.h"

#define LINE_BYTES_MAX 65536 /* length of a line in which variables are substituted */
#define SUBSTITUTIONS_PER_LINE_MAX 4096
#define DIGITS "0123456789"
#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_" DIGITS

/* A use of a variable in a line. */
struct variable_reference
{
    size_t len; /* length of "$NAME" or "${NAME}" */
    const char *value;
    bool is_multiline;
};

size_t variable_measure_name(const char *text)
{
    if (strspn(text, DIGITS) > 0) {
        return 0;
    }
    return strspn(text, NAME_CHARS);
}

struct ka_variable *variables_define(struct ka_variables *variables, const char *name, const char *value)
{
    struct import *import = variables->import;

    if (name_index_add(&import->arena, &variables->positions, "", name, variables->n)) {
        APPEND(import, variables->all, variables->n, (struct ka_variable){.value.arena = &import->arena});
    }
    struct ka_variable *variable = &variables->all[name_index_find(&variables->positions, "", name)];
    variable->is_multiline = false;
    variable->value.len = 0;
    text_append_bytes(&variable->value, value, strlen(value));
    return variable;
}

bool line_is_repetition(const char *line)
{
    line += strspn(line, BLANKS);
    return string_has_prefix(line, "~SEQ") || string_has_prefix(line, "~LST");
}

/* Parses the text that begins with the '$' at `dollar`. Returns false if keepalived leaves it as it is. */
static bool parse_variable_reference(const struct ka_variables *variables, const char *dollar,
                                     struct place at, struct variable_reference *ret)
{
    bool has_braces = dollar[1] == '{';
    const char *start = has_braces ? dollar + 2 : dollar + 1;
    size_t name_len = variable_measure_name(start);
    const char *end = start + name_len;

    if (name_len == 0) {
        return false;
    }
    if (has_braces) {
        end += strspn(end, NAME_CHARS " "); /* ${_RANDOM 1 10} has arguments. */
        if (*end != '}') {
            return false;
        }
        end++;
    } else if (*end != '\0' && strchr(BLANKS ",)", *end) == NULL) {
        return false;
    }
    const char *name = IMPORT_COPY(variables->import, start, name_len);
    size_t position = name_index_find(&variables->positions, "", name);

    *ret = (struct variable_reference){.len = (size_t)(end - dollar)};
    if (position != NAME_INDEX_NONE) {
        ret->value = text_get_string(&variables->all[position].value);
        ret->is_multiline = variables->all[position].is_multiline;
        if (streq(name, "_PWD")) {
            import_add_note(variables->import, IMPORT_NOTE, at, "_PWD",
                            "the import assumes that this file is in %s on the node", ret->value);
        }
        return !ret->is_multiline || *end == '\0';
    }
    if (!streq(name, "_RANDOM")) {
        return false;
    }
    const char *minimum = start + name_len + strspn(start + name_len, " ");
    size_t n_digits = strspn(minimum, DIGITS);
    ret->value = n_digits > 0 ? IMPORT_COPY(variables->import, minimum, n_digits) : "0";
    import_add_note(variables->import, IMPORT_WARNING, at, "_RANDOM",
                    "keepalived chooses a new number at each start; the import uses %s", ret->value);
    return true;
}

static const char *reject_long_line(struct import *import, struct place at)
{
    import_add_note(
        import, IMPORT_ERROR, at, "",
        "expanding this line takes more than %d bytes or %d substitutions: does a variable contain itself?",
        LINE_BYTES_MAX, SUBSTITUTIONS_PER_LINE_MAX);
    return NULL;
}

const char *variables_substitute(struct ka_variables *variables, const char *line, struct place at)
{
    struct import *import = variables->import;
    struct text done = {.arena = &import->arena};
    size_t len = strlen(line);
    unsigned n_substitutions = 0;

    if (strchr(line, '$') == NULL) {
        return line;
    }
    if (len > LINE_BYTES_MAX) {
        return reject_long_line(import, at);
    }
    if (variables->scratch == NULL) {
        variables->scratch = arena_alloc(&import->arena, LINE_BYTES_MAX + 1);
    }
    /* The unread text is kept at the end of the buffer, so a value is put before it without moving it. */
    char *unread = variables->scratch + LINE_BYTES_MAX - len;
    memcpy(unread, line, len + 1);

    for (char *dollar = strchr(unread, '$'); dollar != NULL; dollar = strchr(unread, '$')) {
        struct variable_reference reference;

        text_append_bytes(&done, unread, (size_t)(dollar - unread));
        if (!parse_variable_reference(variables, dollar, at, &reference)) {
            text_append_bytes(&done, "$", 1);
            unread = dollar + 1;
            continue;
        }
        size_t value_len = strlen(reference.value);
        if (!keepalived_count_expanded_bytes(import, reference.len + value_len + sizeof reference, at)) {
            return NULL;
        }
        if (reference.is_multiline) {
            return IMPORT_PRINT(import, "%s%s", text_get_string(&done), reference.value);
        }
        unread = dollar + reference.len;
        n_substitutions++;
        if (n_substitutions > SUBSTITUTIONS_PER_LINE_MAX) {
            return reject_long_line(import, at);
        }
        if (done.len + value_len > (size_t)(unread - variables->scratch)) {
            return reject_long_line(import, at);
        }
        unread -= value_len;
        memcpy(unread, reference.value, value_len);
        if (done.len == 0 && line_is_repetition(unread)) {
            break;
        }
    }
    if (n_substitutions == 0) {
        return line;
    }
    text_append_bytes(&done, unread, strlen(unread));
    return text_get_string(&done);
}
