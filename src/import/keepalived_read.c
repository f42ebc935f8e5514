/* keepalived's files as statements: a line is one, and braces make a block of those between them. */

#include "import/keepalived.h"

#define DEPTH_MAX 16 /* blocks within each other */
#define HOME "/etc/keepalived/"

struct reader
{
    struct import *import;
    struct statement *block, *last; /* the open one, and the statement that a '{' would open; or NULL */
    unsigned n_lines, depth;
    const char *top; /* the folder of the file that the user named, with a '/' at its end, or "" */
};

/* ------------------------------------------------------------------ finding statements and values */

const struct statement *statement_find(const struct statement *block, const char *word, const struct statement *after)
{
    const struct statement *at = after != NULL ? after->next : block->first;

    while (at != NULL && !streq(at->words[0], word)) {
        at = at->next;
    }
    return at;
}

const struct statement *statement_last(const struct statement *block, const char *word)
{
    const struct statement *last = NULL;

    if (block != NULL) {
        FOR_STATEMENTS(at, block, word)
        {
            last = at;
        }
    }
    return last;
}

const char *statement_word(const struct statement *statement, int i)
{
    return statement != NULL && i < statement->n_words ? statement->words[i] : "";
}

const char *statement_value(const struct statement *block, const char *word)
{
    return statement_word(statement_last(block, word), 1);
}

const struct statement *global_last(const struct statement *root, const char *word)
{
    const struct statement *last = NULL;

    FOR_STATEMENTS(at, root, "global_defs")
    {
        last = statement_last(at, word) != NULL ? statement_last(at, word) : last;
    }
    return last;
}

unsigned value_number(struct import *import, const struct statement *statement, int i, unsigned min, unsigned max, unsigned fallback)
{
    const char *word = statement_word(statement, i);
    char *end;
    unsigned long value = strtoul(word, &end, 10);

    if (word[0] < '0' || word[0] > '9' || *end != '\0' || value < min || value > max) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement, "'%.40s' is no number from %u to %u: %u is taken", word, min, max, fallback);
        return fallback;
    }
    return (unsigned)value;
}

uint32_t value_seconds(struct import *import, const struct statement *statement, uint32_t fallback_ms)
{
    const char *word = statement_word(statement, 1);
    char *end;
    unsigned long whole = strtoul(word, &end, 10), unit = 100, ms = 0;

    if (statement == NULL) {
        return fallback_ms;
    }
    for (end += *end == '.'; *end >= '0' && *end <= '9'; end++, unit /= 10) {
        ms += unit * (unsigned long)(*end - '0');
    }
    if (word[0] < '0' || word[0] > '9' || *end != '\0' || whole > 1000000) {
        NOTE_STATEMENT(import, IMPORT_WARNING, statement, "'%.40s' is no number of seconds", word);
        return fallback_ms;
    }
    return (uint32_t)(whole * 1000 + ms);
}

const char *value_command(struct import *import, const struct statement *statement)
{
    const char *raw = statement->raw + strcspn(statement->raw, BLANKS "\"");

    raw += strspn(raw, BLANKS);
    if (*raw != '"' && *raw != '\'') {
        return raw;
    }
    const char *end = strchr(raw + 1, *raw);
    return IMPORT_COPY(import, raw + 1, end == NULL ? strlen(raw + 1) : (size_t)(end - raw - 1));
}

/* ------------------------------------------------------------------ includes */

static void read_file(struct reader *reader, const char *path, const char *bytes);

static void open_file(struct reader *reader, const char *path, struct place at)
{
    struct import *import = reader->import;
    char *bytes = NULL;
    size_t size;

    if (++import->n_files > IMPORT_FILES_MAX) {
        note(import, IMPORT_ERROR, at, "include", "more than %d files: does one include itself?", IMPORT_FILES_MAX);
        return;
    }
    int r = import->access.read(import->access.user, path, &bytes, &size);
    if (r < 0) {
        note(import, IMPORT_ERROR, at, "include", "cannot read %s: %s", path, strerrordesc_np(-r));
        return;
    }
    path = source_path(import, path);
    const char *text = source_text(import, path, bytes, size, &size);
    free(bytes);
    if (text != NULL) {
        read_file(reader, path, text);
    }
}

/* Relative to the file that names it. In a copy of a node's folder, /etc/keepalived/ is that folder. */
static void include(struct reader *reader, const char *pattern, struct place at)
{
    struct import *import = reader->import;
    const char *slash = strrchr(at.file, '/'), *path = pattern;
    char **paths = NULL;
    size_t n = 0;

    if (strncmp(pattern, HOME, strlen(HOME)) == 0) {
        path = IMPORT_PRINT(import, "%s%s", reader->top, pattern + strlen(HOME));
    } else if (pattern[0] != '/' && slash != NULL) {
        path = IMPORT_PRINT(import, "%.*s%s", (int)(slash - at.file) + 1, at.file, pattern);
    }
    int r = import->access.match(import->access.user, path, &paths, &n);
    if (r < 0 || n == 0) {
        note(import, r == 0 && strpbrk(pattern, "*?[{") != NULL ? IMPORT_NOTE : IMPORT_ERROR, at, "include", "there is no file %s: copy the node's whole folder, and import the keepalived.conf in it", path);
    }
    for (size_t i = 0; i < n; i++) {
        if (!import->failed) {
            open_file(reader, paths[i], at);
        }
        free(paths[i]);
    }
    free(paths);
}

/* ------------------------------------------------------------------ lines */

/* Bytes up to the first of `ends` outside of double quotes. */
static size_t length_to(const char *text, const char *ends)
{
    size_t len = 0;

    for (bool quoted = false; text[len] != '\0' && (quoted || strchr(ends, text[len]) == NULL); len++) {
        quoted ^= text[len] == '"';
    }
    return len;
}

/* Whether something has yet to be put in: by ansible and the like, {{ vip }} or ${VIP}, or by keepalived, for which lines with `$NAME`, `@id` and `~SEQ`
 * stand. In quotes they are a script's own, and a '$' may be one of a password. */
static bool has_gaps(const char *line)
{
    static const char *const SIGNS[] = {"{{", "{%", "<%", "${"};
    bool has = line[0] == '@' || line[0] == '~' || line[0] == '$';
    char quote = '\0';

    for (; *line != '\0' && !has; line++) {
        if (quote != '\0' ? *line == quote : *line == '"' || *line == '\'') {
            quote = quote != '\0' ? '\0' : *line;
        }
        FOR_ALL(sign, SIGNS) {
            has |= quote == '\0' && strncmp(line, *sign, 2) == 0;
        }
    }
    return has;
}

/* The words between two braces, or up to the end of the line. */
static void add_statement(struct reader *reader, const char *text, size_t len, struct place at)
{
    struct arena *arena = &reader->import->arena;
    struct statement *statement = arena_take(arena, sizeof *statement), *block = reader->block;
    size_t n = 0;

    *statement = (struct statement){.at = at, .raw = arena_copy(arena, text, len), .parent = block};
    for (const char *word = statement->raw, *end; *(word += strspn(word, BLANKS)) != '\0'; word = end) {
        bool quoted = *word == '"';

        word += quoted;
        end = word + strcspn(word, quoted ? "\"" : BLANKS "\"");
        APPEND(reader->import, statement->words, n, arena_copy(arena, word, (size_t)(end - word)));
        end += quoted && *end == '"';
    }
    if (n == 0) {
        return;
    }
    statement->n_words = (int)n;
    if (text_lists("include includer includem includew includeb includea", statement->words[0]) && n > 1) {
        include(reader, statement->words[1], at);
        return;
    }
    if (block->last == NULL) {
        block->first = statement;
    } else {
        block->last->next = statement;
    }
    block->last = reader->last = statement;
}

static void take_line(struct reader *reader, const char *line, struct place at)
{
    for (size_t len; *line != '\0' && !reader->import->failed; line += len) {
        len = length_to(line, "{}");
        if (len > 0) {
            add_statement(reader, line, len, at);
            continue;
        }
        len = 1;
        if (*line == '{' && (reader->last == NULL || ++reader->depth > DEPTH_MAX)) {
            note(reader->import, IMPORT_ERROR, at, "{", reader->last == NULL ? "no keyword stands before it" : "blocks within blocks without an end");
        } else if (*line == '{') {
            reader->block = reader->last;
            reader->block->has_block = true;
        } else if (reader->block->parent != NULL) {
            reader->block = reader->block->parent;
            reader->depth--;
        } else {
            note(reader->import, IMPORT_WARNING, at, "}", "there is no block for it to end: is there one above that ends its block too early?");
        }
        reader->last = NULL;
    }
}

static void read_file(struct reader *reader, const char *path, const char *bytes)
{
    struct place at = {path, 0};

    for (const char *line = bytes; *line != '\0' && !reader->import->failed; line += strcspn(line, "\n"), line += *line == '\n') {
        const char *text = line + strspn(line, BLANKS);

        at.line++;
        text = IMPORT_COPY(reader->import, text, strcspn(text, "\n"));
        text = IMPORT_COPY(reader->import, text, length_to(text, "#!"));
        if (has_gaps(text)) {
            note(reader->import, IMPORT_ERROR, at, "", "a template, or one of keepalived's variables ($), conditions (@) and sequences (~): import the file with the values written out");
        } else if (++reader->n_lines > IMPORT_LINES_MAX) {
            note(reader->import, IMPORT_ERROR, at, "", "more than %d lines", IMPORT_LINES_MAX);
        } else {
            take_line(reader, text, at);
        }
    }
}

struct statement *keepalived_source(struct import *import, const struct source *source)
{
    struct statement *root = arena_take(&import->arena, sizeof *root);
    struct reader reader = {.import = import, .block = root};
    const char *slash = strrchr(source->path, '/');

    reader.top = slash == NULL ? "" : IMPORT_COPY(import, source->path, (size_t)(slash - source->path) + 1);
    read_file(&reader, source->path, source->bytes);
    if (reader.block != root && !import->failed) {
        note(import, IMPORT_ERROR, reader.block->at, reader.block->words[0], "the block that begins here has no end: the file is cut short, or a '}' is missing");
    }
    return root;
}
