#ifndef VIPD_IMPORT_KEEPALIVED_H
#define VIPD_IMPORT_KEEPALIVED_H

/* The syntax tree and the keywords of keepalived.conf(5). The import of such files has five steps:
 *
 *     keepalived_expand.c     expands the variables, conditions and includes of a file for one node
 *     keepalived_read.c       parses the result into a tree of statements
 *     keepalived_keywords.c   validates the keywords against a table, which is also printed in vipctl(1)
 *     keepalived_config.c     extracts the VRRP instances of one node from the tree
 *     keepalived_merge.c      merges the instances of all nodes into the draft
 *
 * The prefix "ka" stands for keepalived. */

#include "import/import_private.h"

#define BLANKS " \t\f\v"

/* ------------------------------------------------------------------ statements */

struct ka_file_index;

/* A keyword with its arguments. The statements of its block, if it has one, are its children. */
struct ka_statement
{
    struct place at;
    const char *raw;    /* the statement before it is split into words, which preserves a script's quotes */
    const char **words; /* keyword and arguments; only the root of the tree has no words */
    int n_words;
    bool has_block; /* A '{' follows the statement. */
    struct ka_statement *parent;
    struct ka_statement *first_child;
    struct ka_statement *last_child;
    struct ka_statement *next;
    const struct ka_file_index *index; /* set only in the root of the tree */
};

/* Parses a keepalived.conf and the files that it includes, for the node that has this id in conditions.
 * Returns the root of the tree, whose children are the top-level statements. A syntax error adds a note and
 * sets import->failed. */
struct ka_statement *keepalived_parse_file(struct import *import, const struct import_source *source,
                                           const char *id);

/* Searches the children of `block` for a keyword, starting after the child `after`, or at the first child if
 * `after` is NULL. Returns the first match, or NULL. */
const struct ka_statement *statement_find(const struct ka_statement *block, const char *keyword,
                                          const struct ka_statement *after);

/* Returns the last child of `block` with this keyword, which is the one that keepalived uses. Returns NULL if
 * there is none, or if `block` is NULL. */
const struct ka_statement *statement_find_last(const struct ka_statement *block, const char *keyword);

/* Returns the first top-level statement that begins with "KEYWORD NAME", or NULL if there is none. */
const struct ka_statement *statement_find_named(const struct ka_statement *root, const char *keyword,
                                                const char *name);

/* Returns the last statement with this keyword in any global_defs block, or NULL. */
const struct ka_statement *statement_find_global(const struct ka_statement *root, const char *keyword);

/* Returns word `i` of a statement, where word 0 is the keyword. Returns "" if the statement is NULL or has no
 * such word. */
const char *statement_get_word(const struct ka_statement *statement, int i);

/* Returns the first argument of the last child of `block` with this keyword, or "" if there is none. */
const char *statement_get_value(const struct ka_statement *block, const char *keyword);

/* Declares `child`, and iterates over those children of `block` that have this keyword. */
#define FOR_STATEMENTS(child, block, keyword)                                                                \
    for (const struct ka_statement *child = statement_find(block, keyword, NULL); child != NULL;             \
         child = statement_find(block, keyword, child))

/* Declares `line`, and iterates over all children of `block`. */
#define FOR_LINES(line, block)                                                                               \
    for (const struct ka_statement *line = (block)->first_child; line != NULL; line = line->next)

/* Adds a note that has the position and the keyword of a statement. */
#define NOTE_STATEMENT(import, severity, statement, ...)                                                     \
    import_add_note(import, severity, (statement)->at, (statement)->words[0], __VA_ARGS__)

/*
 * Parses a statement's first argument as a number from `min` to `max`, and returns the number. Returns
 * `fallback` if `statement` is NULL. If the argument is invalid, adds a warning and returns `fallback`.
 */
unsigned statement_parse_number(struct import *import, const struct ka_statement *statement, unsigned min,
                                unsigned max, unsigned fallback);

/*
 * Parses a statement's first argument as seconds with an optional fraction, and returns milliseconds.
 * Returns `fallback_ms` if `statement` is NULL. If the argument is invalid, adds a warning and returns
 * `fallback_ms`.
 */
uint32_t statement_parse_duration_ms(struct import *import, const struct ka_statement *statement,
                                     uint32_t fallback_ms);

/* ------------------------------------------------------------------ keepalived_command.c */

/* Reads the command of a statement such as `notify "/path/x arg" root`, and warns if keepalived's versions
 * run it differently. Returns a line with which a shell runs the command. */
const char *statement_parse_command(struct import *import, const struct ka_statement *statement);

/* Returns the word after a statement's keyword, without quotes and escapes, or "" if there is none. */
const char *statement_unescape_value(struct import *import, const struct ka_statement *statement);

/* Returns the word after the command of such a statement, which names a user, or NULL if there is none. */
const char *statement_parse_command_user(struct import *import, const struct ka_statement *statement);

/* Returns whether a command begins with a word that only a shell can execute, such as "exit" or "A=1". */
bool command_is_shell_builtin(struct import *import, const char *command);

/* ------------------------------------------------------------------ keywords */

/* The kinds of block, each of which allows its own keywords. The values are bits, so they can form a set. */
enum ka_block
{
    BLOCK_NONE = 0,
    BLOCK_TOP = 1 << 0,
    BLOCK_GLOBAL = 1 << 1,
    BLOCK_INSTANCE = 1 << 2,
    BLOCK_SYNC = 1 << 3,
    BLOCK_SCRIPT = 1 << 4,
    BLOCK_PROCESS = 1 << 5,
    BLOCK_VS = 1 << 6, /* the block of a virtual_server */
    BLOCK_RS = 1 << 7, /* the block of a real_server */
    BLOCK_CHECKER = 1 << 8,
    BLOCK_URL = 1 << 9,
    BLOCK_ADDRESS = 1 << 10,   /* the options that follow an address on its line */
    BLOCK_UNCHECKED = 1 << 11, /* a block whose lines are not validated as keywords */
};

enum keyword_use
{
    KEYWORD_IMPORTED = 0, /* The importer converts the keyword. */
    KEYWORD_NEEDLESS,     /* vipd does not need the keyword, so it is skipped without a note. */
    KEYWORD_LOST,         /* The keyword is not converted, and a note names its replacement. */
};

/* A row of the keyword table: keywords that the importer treats alike. */
struct keyword_row
{
    unsigned allowed_in; /* set of enum ka_block: the blocks in which the keywords may appear */
    enum keyword_use use;
    enum ka_block opens; /* kind of block that follows the keywords, or BLOCK_NONE */
    const char *names;   /* the keywords, separated by spaces */
    const char *instead; /* description of what replaces the keywords in vipd */
};

/*
 * Looks up a keyword among those that one kind of block allows. Returns its row of the keyword table, or
 * NULL if that kind of block has no such keyword.
 */
const struct keyword_row *keyword_find(enum ka_block block_kind, const char *name);

/* Validates the statements of a block and its nested blocks. Adds notes about unknown keywords, misplaced
 * braces, and keywords that have no equivalent in vipd. */
void keywords_validate_block(struct import *import, const struct ka_statement *block,
                             enum ka_block block_kind);

#endif
