/* Parses the tokens of keepalived.conf into a tree of statements. The statements between two braces are the
 * children of the statement before them.
 *
 * keepalived tolerates a missing or a surplus '{', because only its keywords open blocks. So if the braces of
 * a file do not match, the file is parsed a second time by that rule. */

#include <stdlib.h>
#include <string.h>

#include "import/keepalived/keepalived_expand.h"

#define BLOCK_DEPTH_MAX 16
#define DURATION_MAX_S 1000000
#define WORD_OVERHEAD_BYTES 64 /* approximate memory for a word, besides its text */
#define GLOBAL_SCOPE ""        /* scope of the keywords of global_defs in a file's index */

/* Finds the named top-level statements and the global settings of a file without a search. */
struct ka_file_index
{
    struct name_index positions; /* position in `statements`, by keyword and name */
    const struct ka_statement **statements;
    size_t n_statements;
};

struct ka_parser
{
    struct import *import;
    bool follows_keywords;         /* Keywords open the blocks, whether or not a '{' follows them. */
    struct ka_statement *block;    /* innermost block that is still open */
    struct ka_statement *previous; /* statement whose block a '{' would open now, or NULL */
    unsigned depth;
    enum ka_block kinds[BLOCK_DEPTH_MAX + 1]; /* kind of the open block at each depth */
    bool lacks_opening_brace;
    bool has_irregular_brace; /* A brace is in quotes, or has no block to end. */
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

const struct ka_statement *statement_find_named(const struct ka_statement *root, const char *keyword,
                                                const char *name)
{
    size_t position = name_index_find(&root->index->positions, keyword, name);

    return position != NAME_INDEX_NONE ? root->index->statements[position] : NULL;
}

const struct ka_statement *statement_find_global(const struct ka_statement *root, const char *keyword)
{
    return statement_find_named(root, GLOBAL_SCOPE, keyword);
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
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "'%.40s' is not a number from %u to %u, so the import uses %u", word, min, max,
                       fallback);
        return fallback;
    }
    return value;
}

static bool parse_seconds_as_ms(const char *word, uint32_t *ret_ms)
{
    char *end;
    unsigned long seconds = strtoul(word, &end, 10);
    unsigned long fraction_ms = 0;

    if (!is_digit(word[0]) && !(word[0] == '.' && is_digit(word[1]))) {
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
        NOTE_STATEMENT(import, IMPORT_WARNING, statement,
                       "'%.40s' is not a valid number of seconds, so the import uses %u ms", word,
                       fallback_ms);
        return fallback_ms;
    }
    return ms;
}

/* ------------------------------------------------------------------ statements and blocks */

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

/* Returns the row of the keyword table for the statement before the current token, or NULL. */
static const struct keyword_row *find_previous_keyword(const struct ka_parser *parser)
{
    if (parser->previous == NULL) {
        return NULL;
    }
    return keyword_find(parser->kinds[parser->depth], parser->previous->words[0]);
}

static void open_block(struct ka_parser *parser, struct place at)
{
    const struct keyword_row *row = find_previous_keyword(parser);

    if (parser->depth == BLOCK_DEPTH_MAX) {
        import_add_note(parser->import, IMPORT_ERROR, at, "{",
                        "blocks are nested too deeply. Check for a missing '}'");
        return;
    }
    parser->depth++;
    parser->kinds[parser->depth] = row != NULL ? row->opens : BLOCK_NONE;
    parser->block = parser->previous;
    parser->block->has_block = true;
    parser->previous = NULL;
}

/* Handles a statement that needs a block, but is not followed by a '{'. */
static void handle_missing_brace(struct ka_parser *parser)
{
    if (parser->previous == NULL) {
        return;
    }
    const struct keyword_row *row = find_previous_keyword(parser);
    if (row == NULL || row->opens == BLOCK_NONE ||
        streq(parser->previous->words[0], "linkbeat_use_polling")) {
        return;
    }
    parser->lacks_opening_brace = true;
    if (parser->follows_keywords) {
        NOTE_STATEMENT(parser->import, IMPORT_WARNING, parser->previous,
                       "the '{' after this keyword is missing. keepalived continues as if it were there, and "
                       "so does the import");
        open_block(parser, parser->previous->at);
    }
}

static void parse_opening_brace(struct ka_parser *parser, struct place at)
{
    const struct keyword_row *row = find_previous_keyword(parser);
    bool is_expected = row != NULL && row->opens != BLOCK_NONE;

    /* The keyword table does not describe the block `host` within a checker. */
    if (parser->previous != NULL && streq(parser->previous->words[0], "host")) {
        is_expected = true;
    }
    if (parser->follows_keywords && !is_expected) {
        import_add_note(parser->import, IMPORT_WARNING, at, "{",
                        "no keyword opens a block here, so the import skips this brace. keepalived skips it "
                        "too, and may then ignore the rest of the file");
        parser->previous = NULL;
        return;
    }
    if (parser->previous == NULL) {
        import_add_note(parser->import, IMPORT_ERROR, at, "{", "this brace does not follow a keyword");
        return;
    }
    open_block(parser, at);
}

static void parse_closing_brace(struct ka_parser *parser, struct place at)
{
    handle_missing_brace(parser);
    parser->previous = NULL;
    if (parser->block->parent == NULL) {
        parser->has_irregular_brace = true;
        import_add_note(
            parser->import, IMPORT_WARNING, at, "}",
            "this brace has no block to close. Check whether an earlier '}' closes its block too soon");
        return;
    }
    parser->block = parser->block->parent;
    parser->depth--;
}

static void append_statement(struct ka_parser *parser, struct ka_statement *statement)
{
    handle_missing_brace(parser);

    struct ka_statement *block = parser->block;
    statement->parent = block;
    if (block->last_child == NULL) {
        block->first_child = statement;
    } else {
        block->last_child->next = statement;
    }
    block->last_child = statement;
    parser->previous = statement;
}

static void parse_token(struct ka_parser *parser, const struct ka_token *token)
{
    struct import *import = parser->import;
    struct ka_statement *statement = arena_alloc(&import->arena, sizeof *statement);

    *statement = (struct ka_statement){.at = token->at, .raw = token->text};
    split_statement_into_words(import, statement);
    if (statement->n_words == 0) {
        return;
    }
    if (!keepalived_count_expanded_bytes(import, (size_t)(statement->n_words - 1) * WORD_OVERHEAD_BYTES,
                                         token->at)) {
        return;
    }
    /* keepalived also counts a brace in quotes, if that is the last word of a statement. */
    const char *last_word = statement->words[statement->n_words - 1];
    bool is_brace = streq(last_word, "{") || streq(last_word, "}");
    bool is_quoted_brace = is_brace && statement->n_words > 1;
    if (is_quoted_brace) {
        parser->has_irregular_brace = true;
    }
    if (!is_brace || (is_quoted_brace && !parser->follows_keywords)) {
        append_statement(parser, statement);
        return;
    }
    statement->n_words--;
    if (statement->n_words > 0) {
        append_statement(parser, statement);
    }
    if (last_word[0] == '{') {
        parse_opening_brace(parser, token->at);
    } else {
        parse_closing_brace(parser, token->at);
    }
}

/* Parses all tokens with a new parser. Returns the root of the tree. */
static struct ka_statement *parse_tokens(struct ka_parser *parser, const struct ka_token *tokens,
                                         size_t n_tokens)
{
    struct import *import = parser->import;
    struct ka_statement *root = arena_alloc(&import->arena, sizeof *root);

    parser->block = root;
    parser->kinds[0] = BLOCK_TOP;
    for (size_t i = 0; i < n_tokens && !import->failed; i++) {
        parse_token(parser, &tokens[i]);
    }
    if (parser->block != root && !import->failed) {
        NOTE_STATEMENT(
            import, IMPORT_ERROR, parser->block,
            "the block that starts here is never closed: the file is truncated, or a '}' is missing");
    }
    return root;
}

static const struct ka_file_index *build_file_index(struct import *import, const struct ka_statement *root)
{
    struct ka_file_index *index = arena_alloc(&import->arena, sizeof *index);

    FOR_LINES(statement, root) {
        name_index_add(&import->arena, &index->positions, statement->words[0],
                       statement_get_word(statement, 1), index->n_statements);
        APPEND(import, index->statements, index->n_statements, statement);
    }
    FOR_STATEMENTS(global_defs, root, "global_defs") {
        FOR_LINES(setting, global_defs) {
            name_index_set(&import->arena, &index->positions, GLOBAL_SCOPE, setting->words[0],
                           index->n_statements);
            APPEND(import, index->statements, index->n_statements, setting);
        }
    }
    return index;
}

struct ka_statement *keepalived_parse_file(struct import *import, const struct import_source *source,
                                           const char *id)
{
    size_t n_tokens;
    const struct ka_token *tokens = keepalived_expand_file(import, source, id, &n_tokens);
    bool has_tokens = !import->failed;
    size_t n_earlier_notes = import->n_notes;
    struct ka_parser parser = {.import = import};
    struct ka_statement *root = parse_tokens(&parser, tokens, n_tokens);
    bool braces_mismatch = import->failed || (parser.lacks_opening_brace && parser.has_irregular_brace);

    if (has_tokens && braces_mismatch) {
        import->n_notes = n_earlier_notes;
        import->failed = false;
        parser = (struct ka_parser){.import = import, .follows_keywords = true};
        root = parse_tokens(&parser, tokens, n_tokens);
    }
    root->index = build_file_index(import, root);
    return root;
}
