/* Parses keepalived.conf and the files that it includes into a tree of statements. A statement ends with its
 * line or at a brace, and the statements between two braces are the children of the statement before them. */

#include <stdlib.h>
#include <string.h>

#include "import/keepalived.h"

#define BLOCK_DEPTH_MAX 16
#define DURATION_MAX_S 1000000
#define KEEPALIVED_CONFIG_DIR "/etc/keepalived/"

struct ka_parser
{
    struct import *import;
    struct ka_statement *block;    /* innermost block that is still open */
    struct ka_statement *previous; /* statement whose block a '{' would open now, or NULL */
    unsigned n_lines;
    unsigned depth;
    const char *top_folder; /* folder of the file that the user named, with a trailing '/', or "" */
};

/* ------------------------------------------------------------------ finding statements and values */

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

const struct ka_statement *statement_find(const struct ka_statement *block, const char *keyword,
                                          const struct ka_statement *after)
{
    const struct ka_statement *child = after != NULL ? after->next : block->first_child;

    while (child != NULL && !streq(child->words[0], keyword)) {
        child = child->next;
    }
    return child;
}

const struct ka_statement *statement_find_last(const struct ka_statement *block, const char *keyword)
{
    const struct ka_statement *last = NULL;

    if (block == NULL) {
        return NULL;
    }
    FOR_STATEMENTS(child, block, keyword) {
        last = child;
    }
    return last;
}

const struct ka_statement *statement_find_named(const struct ka_statement *block, const char *keyword,
                                                const char *name)
{
    FOR_STATEMENTS(child, block, keyword) {
        if (streq(statement_get_word(child, 1), name)) {
            return child;
        }
    }
    return NULL;
}

const struct ka_statement *statement_find_global(const struct ka_statement *root, const char *keyword)
{
    const struct ka_statement *last = NULL;

    FOR_STATEMENTS(global_defs, root, "global_defs") {
        const struct ka_statement *found = statement_find_last(global_defs, keyword);

        if (found != NULL) {
            last = found;
        }
    }
    return last;
}

const char *statement_get_word(const struct ka_statement *statement, int i)
{
    if (statement == NULL) {
        return "";
    }
    if (i >= statement->n_words) {
        return "";
    }
    return statement->words[i];
}

const char *statement_get_value(const struct ka_statement *block, const char *keyword)
{
    return statement_get_word(statement_find_last(block, keyword), 1);
}

static bool parse_number_in_range(const char *word, unsigned min, unsigned max, unsigned *ret_value)
{
    char *end;
    unsigned long value = strtoul(word, &end, 10);

    if (!is_digit(word[0]) || *end != '\0') {
        return false;
    }
    if (value < min) {
        return false;
    }
    if (value > max) {
        return false;
    }
    *ret_value = (unsigned)value;
    return true;
}

unsigned statement_parse_number(struct import *import, const struct ka_statement *statement, unsigned min,
                                unsigned max, unsigned fallback)
{
    if (statement == NULL) {
        return fallback;
    }
    const char *word = statement_get_word(statement, 1);
    unsigned value;

    if (!parse_number_in_range(word, min, max, &value)) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement, "'%.40s' is no number from %u to %u: %u is taken",
                       word, min, max, fallback);
        return fallback;
    }
    return value;
}

static bool parse_seconds_as_ms(const char *word, uint32_t *ret_ms)
{
    char *end;
    unsigned long seconds = strtoul(word, &end, 10);
    unsigned long fraction_ms = 0;

    if (!is_digit(word[0])) {
        return false;
    }
    if (seconds > DURATION_MAX_S) {
        return false;
    }
    if (*end == '.') {
        end++;
    }
    for (unsigned long digit_ms = 100; is_digit(*end); digit_ms /= 10) {
        fraction_ms += digit_ms * (unsigned long)(*end - '0');
        end++;
    }
    if (*end != '\0') {
        return false;
    }
    *ret_ms = (uint32_t)(seconds * 1000 + fraction_ms);
    return true;
}

uint32_t statement_parse_duration_ms(struct import *import, const struct ka_statement *statement,
                                     uint32_t fallback_ms)
{
    if (statement == NULL) {
        return fallback_ms;
    }
    const char *word = statement_get_word(statement, 1);
    uint32_t ms;

    if (!parse_seconds_as_ms(word, &ms)) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement, "'%.40s' is no number of seconds", word);
        return fallback_ms;
    }
    return ms;
}

const char *statement_parse_command(struct import *import, const struct ka_statement *statement)
{
    const char *command = statement->raw + strcspn(statement->raw, BLANKS "\"");

    command += strspn(command, BLANKS);
    char quote = *command;
    if (quote != '"' && quote != '\'') {
        return command;
    }
    command++;
    return IMPORT_COPY(import, command, (size_t)(strchrnul(command, quote) - command));
}

/* ------------------------------------------------------------------ includes */

static void parse_file_content(struct ka_parser *parser, const char *path, const char *content);

static void parse_included_file(struct ka_parser *parser, const char *path, struct place at)
{
    struct import *import = parser->import;
    char *bytes = NULL;
    size_t size;

    import->n_included_files++;
    if (import->n_included_files > IMPORT_FILES_MAX) {
        import_add_note(import, IMPORT_ERROR, at, "include", "more than %d files: does one include itself?",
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
    if (content != NULL) {
        parse_file_content(parser, printable_path, content);
    }
}

/* A relative include pattern is relative to the file that contains it. Users import a copy of a node's
 * /etc/keepalived/, so that prefix is replaced by the folder of the file that the user named. */
static const char *resolve_include_pattern(const struct ka_parser *parser, const char *pattern,
                                           const char *including_file)
{
    const char *slash = strrchr(including_file, '/');

    if (string_has_prefix(pattern, KEEPALIVED_CONFIG_DIR)) {
        return IMPORT_PRINT(parser->import, "%s%s", parser->top_folder,
                            pattern + strlen(KEEPALIVED_CONFIG_DIR));
    }
    if (pattern[0] != '/' && slash != NULL) {
        return IMPORT_PRINT(parser->import, "%.*s%s", (int)(slash - including_file) + 1, including_file,
                            pattern);
    }
    return pattern;
}

static void expand_include(struct ka_parser *parser, const char *pattern, struct place at)
{
    struct import *import = parser->import;
    const char *resolved = resolve_include_pattern(parser, pattern, at.file);
    char **paths = NULL;
    size_t n_paths = 0;
    int err = import->access.match(import->access.user, resolved, &paths, &n_paths);

    if (err < 0 || n_paths == 0) {
        bool is_unmatched_glob = err == 0 && strpbrk(pattern, "*?[{") != NULL;

        import_add_note(
            import, is_unmatched_glob ? IMPORT_NOTE : IMPORT_ERROR, at, "include",
            "there is no file %s: copy the node's whole folder, and import the keepalived.conf in it",
            resolved);
    }
    for (size_t i = 0; i < n_paths; i++) {
        if (!import->failed) {
            parse_included_file(parser, paths[i], at);
        }
        free(paths[i]);
    }
    free(paths);
}

/* ------------------------------------------------------------------ lines */

/* Works like strcspn(), but ignores the `terminators` that are inside double quotes. */
static size_t strcspn_outside_quotes(const char *text, const char *terminators)
{
    bool is_in_quotes = false;
    size_t len = 0;

    for (; text[len] != '\0'; len++) {
        if (!is_in_quotes && strchr(terminators, text[len]) != NULL) {
            break;
        }
        if (text[len] == '"') {
            is_in_quotes = !is_in_quotes;
        }
    }
    return len;
}

/*
 * Returns whether a line contains placeholders that have not been expanded. These are either for a template
 * engine, such as {{ vip }} or ${VIP}, or for keepalived's own preprocessor, when the line begins with
 * `$NAME`, `@id` or `~SEQ`. Such text in quotes belongs to a script, and a lone '$' within a line may be
 * part of a password, so neither counts as a placeholder.
 */
static bool line_has_placeholders(const char *line)
{
    static const char *const TEMPLATE_MARKERS[] = {"{{", "{%", "<%", "${"};
    char open_quote = '\0';

    if (line[0] == '@' || line[0] == '~' || line[0] == '$') {
        return true;
    }
    for (const char *c = line; *c != '\0'; c++) {
        if (open_quote != '\0') {
            if (*c == open_quote) {
                open_quote = '\0';
            }
            continue;
        }
        if (*c == '"' || *c == '\'') {
            open_quote = *c;
            continue;
        }
        FOR_ALL(marker, TEMPLATE_MARKERS) {
            if (string_has_prefix(c, *marker)) {
                return true;
            }
        }
    }
    return false;
}

/* Splits statement->raw at blanks into statement->words. Text in double quotes is one word. */
static void split_statement_into_words(struct import *import, struct ka_statement *statement)
{
    const char *cursor = statement->raw + strspn(statement->raw, BLANKS);
    size_t n_words = 0;

    while (*cursor != '\0') {
        bool is_quoted = *cursor == '"';

        if (is_quoted) {
            cursor++;
        }
        size_t len = strcspn(cursor, is_quoted ? "\"" : BLANKS "\"");
        APPEND(import, statement->words, n_words, IMPORT_COPY(import, cursor, len));
        cursor += len;
        if (is_quoted && *cursor == '"') {
            cursor++;
        }
        cursor += strspn(cursor, BLANKS);
    }
    statement->n_words = (int)n_words;
}

/* Adds `len` bytes of a line, which contain no unquoted brace, as a statement to the open block. An `include`
 * is replaced by the statements of the included files. */
static void parse_statement(struct ka_parser *parser, const char *text, size_t len, struct place at)
{
    struct import *import = parser->import;
    struct ka_statement *block = parser->block;
    struct ka_statement *statement = arena_alloc(&import->arena, sizeof *statement);

    *statement = (struct ka_statement){.at = at, .raw = IMPORT_COPY(import, text, len), .parent = block};
    split_statement_into_words(import, statement);
    if (statement->n_words == 0) {
        return;
    }
    if (statement->n_words > 1 &&
        word_list_contains("include includer includem includew includeb includea", statement->words[0])) {
        expand_include(parser, statement->words[1], at);
        return;
    }
    if (block->last_child == NULL) {
        block->first_child = statement;
    } else {
        block->last_child->next = statement;
    }
    block->last_child = statement;
    parser->previous = statement;
}

static void open_block_at_brace(struct ka_parser *parser, struct place at)
{
    if (parser->previous == NULL) {
        import_add_note(parser->import, IMPORT_ERROR, at, "{", "no keyword stands before it");
        return;
    }
    parser->depth++;
    if (parser->depth > BLOCK_DEPTH_MAX) {
        import_add_note(parser->import, IMPORT_ERROR, at, "{", "blocks within blocks without an end");
        return;
    }
    parser->block = parser->previous;
    parser->block->has_block = true;
}

static void close_block_at_brace(struct ka_parser *parser, struct place at)
{
    if (parser->block->parent == NULL) {
        import_add_note(parser->import, IMPORT_WARNING, at, "}",
                        "there is no block for it to end: is there one above that ends its block too early?");
        return;
    }
    parser->block = parser->block->parent;
    parser->depth--;
}

/* Parses the statements and braces of one line, whose comment has been removed. */
static void parse_config_line(struct ka_parser *parser, const char *line, struct place at)
{
    while (*line != '\0' && !parser->import->failed) {
        size_t len = strcspn_outside_quotes(line, "{}");

        if (len > 0) {
            parse_statement(parser, line, len, at);
            line += len;
            continue;
        }
        if (*line == '{') {
            open_block_at_brace(parser, at);
        } else {
            close_block_at_brace(parser, at);
        }
        parser->previous = NULL;
        line++;
    }
}

static void parse_file_content(struct ka_parser *parser, const char *path, const char *content)
{
    struct import *import = parser->import;
    struct place at = {path, 0};

    for (const char *cursor = content; *cursor != '\0' && !import->failed;
         cursor = string_skip_past(cursor, '\n')) {
        const char *start = cursor + strspn(cursor, BLANKS);
        char *line = IMPORT_COPY(import, start, strcspn(start, "\n"));

        at.line++;
        line[strcspn_outside_quotes(line, "#!")] = '\0'; /* Both characters begin a comment. */
        if (line_has_placeholders(line)) {
            import_add_note(import, IMPORT_ERROR, at, "",
                            "a template, or one of keepalived's variables ($), conditions (@) and sequences "
                            "(~): import the file with the values written out");
            return;
        }
        parser->n_lines++;
        if (parser->n_lines > IMPORT_LINES_MAX) {
            import_add_note(import, IMPORT_ERROR, at, "", "more than %d lines", IMPORT_LINES_MAX);
            return;
        }
        parse_config_line(parser, line, at);
    }
}

struct ka_statement *keepalived_parse_file(struct import *import, const struct import_source *source)
{
    struct ka_statement *root = arena_alloc(&import->arena, sizeof *root);
    size_t folder_len = (size_t)(path_skip_directory(source->path) - source->path);
    struct ka_parser parser = {
        .import = import, .block = root, .top_folder = IMPORT_COPY(import, source->path, folder_len)};

    parse_file_content(&parser, source->path, source->bytes);
    if (parser.block != root && !import->failed) {
        NOTE_STATEMENT(import, IMPORT_ERROR, parser.block,
                       "the block that begins here has no end: the file is cut short, or a '}' is missing");
    }
    return root;
}
