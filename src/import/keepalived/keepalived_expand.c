/* Reads the lines of keepalived.conf as one node does: removes comments, evaluates conditions, substitutes
 * variables, repeats lines, and reads the included files. See keepalived_expand.h. */

#include "import/keepalived/keepalived_expand.h"

#include <stdlib.h>
#include <string.h>

#define NESTING_DEPTH_MAX 32    /* files within files, and variables or repetitions within each other */
#define LINE_OVERHEAD_BYTES 128 /* approximate memory for a line, besides its text */
#define KEEPALIVED_CONFIG_DIR "/etc/keepalived/"
#define ADVICE_COPY_FOLDER                                                                                   \
    "copy the node's whole keepalived directory to this host, and import the keepalived.conf in that copy"

struct ka_expander
{
    struct import *import;
    const struct import_source *source;
    const char *id;
    const char *top_folder; /* folder of the file that the user named, with a trailing '/', or "" */
    struct ka_variables variables;
    struct ka_variable *continued; /* variable whose definition goes on in the next line, or NULL */
    struct ka_token *tokens;
    size_t n_tokens;
    unsigned n_lines;
    unsigned depth;
};

static void expand_line(struct ka_expander *expander, const char *line, struct place at);
static void expand_file_content(struct ka_expander *expander, const char *path, const char *content);

bool keepalived_count_expanded_bytes(struct import *import, size_t bytes, struct place at)
{
    if (import->failed) {
        return false;
    }
    import->expanded_bytes += bytes;
    if (import->expanded_bytes > IMPORT_EXPANDED_BYTES_MAX) {
        import_add_note(import, IMPORT_ERROR, at, "",
                        "the files exceed %zu bytes after variables, repetitions and includes are expanded",
                        IMPORT_EXPANDED_BYTES_MAX);
        return false;
    }
    return true;
}

/* ------------------------------------------------------------------ the text of a line */

/* Works like strcspn(), but ignores the `terminators` that are inside double quotes or follow a '\'. */
static size_t strcspn_outside_quotes(const char *text, const char *terminators)
{
    bool is_in_quotes = false;
    size_t len = 0;

    for (; text[len] != '\0'; len++) {
        if (text[len] == '\\' && text[len + 1] != '\0') {
            len++;
        } else if (text[len] == '"') {
            is_in_quotes = !is_in_quotes;
        } else if (!is_in_quotes && strchr(terminators, text[len]) != NULL) {
            break;
        }
    }
    return len;
}

static void remove_trailing_blanks(char *line)
{
    size_t len = strlen(line);

    while (len > 0 && strchr(BLANKS, line[len - 1]) != NULL) {
        len--;
    }
    line[len] = '\0';
}

/* Removes a final '\' from a line. Returns whether there was one. */
static bool remove_continuation_mark(char *line)
{
    size_t len = strlen(line);

    if (len == 0 || line[len - 1] != '\\') {
        return false;
    }
    line[len - 1] = '\0';
    remove_trailing_blanks(line);
    return true;
}

/* Returns whether `text` begins with a placeholder of a template engine, such as {{ vip }}. */
static bool is_template_placeholder(const char *text, const char *last_brace)
{
    if (string_has_prefix(text, "{%") || string_has_prefix(text, "<%")) {
        return true;
    }
    if (!string_has_prefix(text, "{{") || last_brace == NULL || last_brace < text) {
        return false;
    }
    return last_brace[-1] == '}';
}

/* Reports a ${NAME} that no variable has replaced. If the file cannot define NAME anywhere, it is a template
 * that a container fills in from its environment. */
static void report_undefined_variable(struct ka_expander *expander, const char *name, struct place at)
{
    struct import *import = expander->import;
    const char *content = expander->source->bytes;

    if (!keepalived_count_expanded_bytes(import, expander->source->size / LINE_OVERHEAD_BYTES, at)) {
        return;
    }
    bool may_be_defined = strstr(content, "include") != NULL || strchr(content, '~') != NULL ||
                          strstr(content, IMPORT_PRINT(import, "$%s=", name)) != NULL;
    if (may_be_defined || name[0] == '_' || strpbrk(name, "abcdefghijklmnopqrstuvwxyz") != NULL) {
        import_add_note(import, IMPORT_WARNING, at, name,
                        "this variable is not defined at this point, so keepalived does not replace it");
        return;
    }
    import_add_note(import, IMPORT_ERROR, at, "",
                    "${%.60s} is not defined, so this file looks like a template. Import the rendered file "
                    "from a node instead",
                    name);
}

/* Reports the first placeholder that remains in an expanded line. Text in quotes belongs to a script. */
static void report_placeholder(struct ka_expander *expander, const char *line, struct place at)
{
    const char *last_brace = strrchr(line, '}');
    char open_quote = '\0';

    for (const char *c = line; *c != '\0'; c++) {
        if (*c == '\\' && c[1] != '\0') {
            c++;
        } else if (*c == open_quote) {
            open_quote = '\0';
        } else if (open_quote != '\0') {
            continue;
        } else if (*c == '"' || *c == '\'') {
            open_quote = *c;
        } else if (is_template_placeholder(c, last_brace)) {
            import_add_note(expander->import, IMPORT_ERROR, at, "",
                            "this file is a template that has not been rendered. Import the rendered file "
                            "from a node instead");
            return;
        } else if (string_has_prefix(c, "${")) {
            report_undefined_variable(expander,
                                      IMPORT_COPY(expander->import, c + 2, variable_measure_name(c + 2)), at);
            return;
        }
    }
}

/* ------------------------------------------------------------------ includes */

static void expand_included_file(struct ka_expander *expander, const char *path, struct place at)
{
    struct import *import = expander->import;
    char *bytes = NULL;
    size_t size;

    import->n_included_files++;
    if (import->n_included_files > IMPORT_FILES_MAX) {
        import_add_note(import, IMPORT_ERROR, at, "include", "the import reads at most %d included files",
                        IMPORT_FILES_MAX);
        return;
    }
    int err = import->access.read(import->access.user, path, &bytes, &size);
    if (err < 0) {
        import_add_note(import, IMPORT_ERROR, at, "include", "cannot read %s: %s", path,
                        strerrordesc_np(-err));
        return;
    }
    const char *printable_path = source_sanitize_path(import, path);
    const char *content = source_decode_text(import, printable_path, bytes, size, &size);
    free(bytes);
    if (content != NULL && keepalived_count_expanded_bytes(import, size, at)) {
        expand_file_content(expander, printable_path, content);
    }
}

/* Expands the files that match a glob pattern. Returns whether there were any. */
static bool expand_matching_files(struct ka_expander *expander, const char *pattern, struct place at)
{
    struct import *import = expander->import;
    char **paths = NULL;
    size_t n_paths = 0;
    int err = import->access.match(import->access.user, pattern, &paths, &n_paths);

    if (err < 0) {
        import_add_note(import, IMPORT_ERROR, at, "include", "cannot search for %s: %s", pattern,
                        strerrordesc_np(-err));
    }
    for (size_t i = 0; i < n_paths; i++) {
        if (!import->failed) {
            expand_included_file(expander, paths[i], at);
        }
        free(paths[i]);
    }
    free(paths);
    return n_paths > 0;
}

static const char *get_folder_of_file(struct import *import, const char *path)
{
    return IMPORT_COPY(import, path, (size_t)(path_skip_directory(path) - path));
}

/* A relative include pattern is relative to the file that contains it. Users import a copy of a node's
 * /etc/keepalived/, so that prefix is replaced by the folder of the file that the user named. */
static const char *resolve_include_pattern(const struct ka_expander *expander, const char *pattern,
                                           const char *including_file)
{
    struct import *import = expander->import;

    if (string_has_prefix(pattern, KEEPALIVED_CONFIG_DIR)) {
        return IMPORT_PRINT(import, "%s%s", expander->top_folder, pattern + strlen(KEEPALIVED_CONFIG_DIR));
    }
    if (pattern[0] != '/') {
        return IMPORT_PRINT(import, "%s%s", get_folder_of_file(import, including_file), pattern);
    }
    return pattern;
}

/* Returns whether an include pattern is an absolute path outside the folder of the imported file. Such a
 * pattern matches files of the importing host, although the imported file may have been copied from another
 * host. Returns false if the imported file is in /etc/keepalived/. */
static bool is_include_outside_imported_folder(const struct ka_expander *expander, const char *pattern)
{
    const char *top = expander->top_folder;

    if (pattern[0] != '/' || string_has_prefix(top, KEEPALIVED_CONFIG_DIR)) {
        return false;
    }
    return top[0] != '/' || !string_has_prefix(pattern, top);
}

static void expand_include(struct ka_expander *expander, const char *pattern, struct place at)
{
    struct import *import = expander->import;

    if (pattern[0] == '"') {
        pattern = IMPORT_COPY(import, pattern + 1, strcspn(pattern + 1, "\""));
        import_add_note(import, IMPORT_WARNING, at, "include",
                        "keepalived does not find an included file whose name is in quotes, so %s is ignored",
                        pattern);
        return;
    }
    const char *resolved = resolve_include_pattern(expander, pattern, at.file);
    bool is_outside = is_include_outside_imported_folder(expander, pattern);

    if (!(is_outside && streq(resolved, pattern)) && expand_matching_files(expander, resolved, at)) {
        return;
    }
    if (is_outside && expand_matching_files(expander, pattern, at)) {
        import_add_note(
            import, IMPORT_WARNING, at, "include",
            "%s is read from this host, which may not be the node. To be sure, " ADVICE_COPY_FOLDER, pattern);
        return;
    }
    enum import_severity severity = IMPORT_ERROR;
    if (strpbrk(pattern, "*?[{") != NULL) {
        severity = is_outside ? IMPORT_WARNING : IMPORT_NOTE;
    }
    import_add_note(import, severity, at, "include", "file %s does not exist; " ADVICE_COPY_FOLDER, resolved);
}

/* Returns the pattern of an include statement, or NULL if the line is no such statement. */
static const char *find_include_pattern(struct import *import, const char *line)
{
    if (!string_has_prefix(line, "include")) {
        return NULL;
    }
    size_t len = strcspn(line, BLANKS);
    const char *pattern = line + len + strspn(line + len, BLANKS);
    if (*pattern == '\0' || !word_list_contains("include includer includem includew includeb includea",
                                                IMPORT_COPY(import, line, len))) {
        return NULL;
    }
    return pattern;
}

/* ------------------------------------------------------- Conditions, variable definitions and repetitions */

/* Returns the text after "@id" if the condition holds for the node, and otherwise "". */
static const char *evaluate_condition(const struct ka_expander *expander, const char *line)
{
    bool is_negated = line[1] == '^';
    const char *id = is_negated ? line + 2 : line + 1;
    size_t len = strcspn(id, BLANKS);
    bool matches = len > 0 && strlen(expander->id) == len && strncmp(expander->id, id, len) == 0;

    return matches != is_negated ? id + len : "";
}

/* Defines a variable if the line has the form "$NAME=TEXT". Returns whether it has. */
static bool read_variable_definition(struct ka_expander *expander, const char *line)
{
    struct import *import = expander->import;

    if (line[0] != '$') {
        return false;
    }
    size_t name_len = variable_measure_name(line + 1);
    const char *equals = line + 1 + name_len;
    if (name_len == 0 || *equals != '=') {
        return false;
    }
    char *value = IMPORT_PRINT(import, "%s", equals + 1 + strspn(equals + 1, BLANKS));
    bool continues = remove_continuation_mark(value);
    struct ka_variable *variable =
        variables_define(&expander->variables, IMPORT_COPY(import, line + 1, name_len), value);

    variable->is_multiline = continues;
    expander->continued = continues ? variable : NULL;
    return true;
}

static void continue_variable_definition(struct ka_expander *expander, char *line)
{
    struct text *value = &expander->continued->value;

    if (!remove_continuation_mark(line)) {
        expander->continued = NULL;
    }
    if (line[0] != '\0') {
        text_append_format(value, "%s%s", value->len > 0 ? "\n" : "", line);
    }
}

static void expand_repetition(struct ka_expander *expander, const char *line, struct place at)
{
    struct import *import = expander->import;
    struct ka_repetition repetition;

    if (!repetition_parse(&expander->variables, line, at, &repetition)) {
        import_add_note(
            import, IMPORT_WARNING, at, "",
            "'%.70s' is not a valid repetition, so keepalived ignores this line, and so does the import",
            line);
        return;
    }
    while (keepalived_count_expanded_bytes(import, repetition.n_names, at) &&
           repetition_start_next_iteration(&expander->variables, &repetition)) {
        expand_line(expander, repetition.body, at);
    }
}

/* Executes the conditions, and the definition or repetition, with which a line may begin. Returns the text
 * that remains to be read, which may be "". */
static const char *execute_directives(struct ka_expander *expander, const char *line, struct place at)
{
    line += strspn(line, BLANKS);
    while (line[0] == '@') {
        line = evaluate_condition(expander, line);
        line += strspn(line, BLANKS);
    }
    if (read_variable_definition(expander, line)) {
        return "";
    }
    if (line_is_repetition(line)) {
        expand_repetition(expander, line, at);
        return "";
    }
    return line;
}

/* Splits a line without variables into tokens. The text after a brace is read like a line of its own. */
static void split_line_into_tokens(struct ka_expander *expander, const char *line, struct place at)
{
    struct import *import = expander->import;

    while (*line != '\0' && keepalived_count_expanded_bytes(import, LINE_OVERHEAD_BYTES, at)) {
        const char *pattern = find_include_pattern(import, line);
        size_t len = strcspn_outside_quotes(line, "{}");

        /* A pattern may have braces of its own, as in "include {a,b}.conf". */
        if (pattern != NULL && line[len] != '}') {
            expand_include(expander, pattern, at);
            return;
        }
        len = MAX(len, 1);
        char *text = IMPORT_COPY(import, line, len);
        if (pattern != NULL && pattern < line + len) {
            remove_trailing_blanks(text);
            expand_include(expander, text + (pattern - line), at);
        } else {
            remove_continuation_mark(text); /* A final '\' matters only in a variable's definition. */
            APPEND(import, expander->tokens, expander->n_tokens, (struct ka_token){at, text});
        }
        line = execute_directives(expander, line + len, at);
    }
}

static void substitute_and_split_line(struct ka_expander *expander, const char *line, struct place at)
{
    const char *substituted = variables_substitute(&expander->variables, line, at);

    if (substituted == NULL) {
        return;
    }
    if (substituted == line) {
        report_placeholder(expander, line, at);
        split_line_into_tokens(expander, line, at);
        return;
    }
    for (const char *part = substituted; *part != '\0' && !expander->import->failed;
         part = string_skip_past(part, '\n')) {
        expand_line(expander, IMPORT_COPY(expander->import, part, strcspn(part, "\n")), at);
    }
}

static void expand_line(struct ka_expander *expander, const char *line, struct place at)
{
    struct import *import = expander->import;

    if (!keepalived_count_expanded_bytes(import, strlen(line) + 1, at)) {
        return;
    }
    expander->n_lines++;
    if (expander->n_lines > IMPORT_LINES_MAX) {
        import_add_note(import, IMPORT_ERROR, at, "",
                        "the input has more than %d lines, counting included and repeated lines",
                        IMPORT_LINES_MAX);
        return;
    }
    if (expander->depth == NESTING_DEPTH_MAX) {
        import_add_note(
            import, IMPORT_ERROR, at, "",
            "includes and variables are nested more than %d levels deep: does one contain itself?",
            NESTING_DEPTH_MAX);
        return;
    }
    expander->depth++;
    substitute_and_split_line(expander, execute_directives(expander, line, at), at);
    expander->depth--;
}

/* ------------------------------------------------------------------ Expanding a whole file */

/* Defines $_PWD as the folder that the file has on its own node. The folder of the file that the user named
 * stands for /etc/keepalived/. */
static void define_current_folder(struct ka_expander *expander, const char *path)
{
    const char *top = expander->top_folder;

    if (string_has_prefix(path, top) && path[strlen(top)] != '/') {
        path = IMPORT_PRINT(expander->import, KEEPALIVED_CONFIG_DIR "%s", path + strlen(top));
    }
    size_t len = (size_t)(path_skip_directory(path) - path);
    variables_define(&expander->variables, "_PWD", IMPORT_COPY(expander->import, path, MAX(len, 1) - 1));
}

static void expand_file_content(struct ka_expander *expander, const char *path, const char *content)
{
    struct import *import = expander->import;
    struct place at = {path, 0};
    unsigned n_included_files = UINT_MAX;

    for (const char *cursor = content; *cursor != '\0' && !import->failed;
         cursor = string_skip_past(cursor, '\n')) {
        const char *start = cursor + strspn(cursor, BLANKS);
        char *line = IMPORT_COPY(import, start, strcspn(start, "\n"));
        bool is_comment = line[0] == '#' || line[0] == '!';

        at.line++;
        line[strcspn_outside_quotes(line, "#!")] = '\0';
        remove_trailing_blanks(line);
        if (is_comment) {
            continue; /* Unlike an empty line, a comment does not end a variable's multi-line definition. */
        }
        if (expander->continued != NULL) {
            continue_variable_definition(expander, line);
            continue;
        }
        if (n_included_files != import->n_included_files) {
            n_included_files = import->n_included_files;
            define_current_folder(expander, path);
        }
        expand_line(expander, line, at);
    }
    expander->continued = NULL;
}

const struct ka_token *keepalived_expand_file(struct import *import, const struct import_source *source,
                                              const char *id, size_t *ret_n)
{
    struct ka_expander expander = {
        .import = import,
        .source = source,
        .id = id,
        .top_folder = get_folder_of_file(import, source->path),
        .variables.import = import,
    };

    variables_define(&expander.variables, "_INSTANCE", id);
    variables_define(&expander.variables, "_HASH", "#");
    variables_define(&expander.variables, "_BANG", "!");
    expand_file_content(&expander, source->path, source->bytes);
    *ret_n = expander.n_tokens;
    return expander.tokens;
}

const char **keepalived_list_condition_ids(struct import *import, const struct import_source *source,
                                           size_t *ret_n)
{
    struct name_index seen = {0};
    const char **ids = NULL;

    *ret_n = 0;
    for (const char *line = source->bytes; *line != '\0' && *ret_n <= NODES_MAX;
         line = string_skip_past(line, '\n')) {
        const char *start = line + strspn(line, BLANKS);

        if (*start != '@') {
            continue;
        }
        start += start[1] == '^' ? 2 : 1;
        const char *id = IMPORT_COPY(import, start, strcspn(start, BLANKS "\n"));
        if (id[0] != '\0' && name_index_add(&import->arena, &seen, "", id, 0)) {
            APPEND(import, ids, *ret_n, id);
        }
    }
    return ids;
}
