#ifndef VIPD_IMPORT_KEEPALIVED_H
#define VIPD_IMPORT_KEEPALIVED_H

/* keepalived.conf(5), in four steps:
 *
 *     keepalived_read.c       files into statements, and blocks of them
 *     keepalived_keywords.c   what is said of each keyword, from one table, which is also a page of the manual
 *     keepalived_config.c     statements into what one node is to do
 *     keepalived_merge.c      what all nodes are to do, into the draft */

#include "import/import_private.h"

#define BLANKS " \t\f\v"

/* ------------------------------------------------------------------ statements */

struct statement
{
    struct place at;
    const char *raw;    /* as it is written, for scripts, whose quotes are their own */
    const char **words; /* n_words > 0, but of the outermost one */
    int n_words;
    bool has_block; /* braces follow it */
    struct statement *parent, *first, *last, *next;
};

/* The file and those that it includes; the outermost statement has all others. */
struct statement *keepalived_source(struct import *import, const struct source *source);

/* The first statement of that name below a block; the next one behind `after`, if that is not NULL; or NULL. */
const struct statement *statement_find(const struct statement *block, const char *word, const struct statement *after);
/* The last one, which counts where a keyword is there twice; `block` may be NULL. */
const struct statement *statement_last(const struct statement *block, const char *word);
/* Its word i, or "". */
const char *statement_word(const struct statement *statement, int i);
/* The word behind the last statement of that name, or "". */
const char *statement_value(const struct statement *block, const char *word);

/* The last statement of that name in any global_defs, or NULL. */
const struct statement *global_last(const struct statement *root, const char *word);

#define FOR_STATEMENTS(at, block, word) for (const struct statement *at = statement_find(block, word, NULL); at != NULL; at = statement_find(block, word, at))
#define FOR_LINES(line, block) for (const struct statement *line = (block)->first; line != NULL; line = line->next)

/* A note at a statement, about its keyword. */
#define NOTE_STATEMENT(import, weight, statement, ...) note(import, weight, (statement)->at, (statement)->words[0], __VA_ARGS__)

/* A number of that range in word i, or fallback after a warning. */
unsigned value_number(struct import *import, const struct statement *statement, int i, unsigned min, unsigned max, unsigned fallback);
/* Seconds, with a fraction, as milliseconds; fallback where there is no statement. */
uint32_t value_seconds(struct import *import, const struct statement *statement, uint32_t fallback_ms);
/* A command in quotes or without, and nothing that follows it: "/path/x arg" root. */
const char *value_command(struct import *import, const struct statement *statement);

/* ------------------------------------------------------------------ keywords */

enum block /* whose keywords are told apart; a set of them is one word */
{
    BLOCK_NONE = 0,
    BLOCK_TOP = 1 << 0,
    BLOCK_GLOBAL = 1 << 1,
    BLOCK_INSTANCE = 1 << 2,
    BLOCK_SYNC = 1 << 3,
    BLOCK_SCRIPT = 1 << 4,
    BLOCK_PROCESS = 1 << 5,
    BLOCK_VS = 1 << 6,
    BLOCK_RS = 1 << 7,
    BLOCK_CHECKER = 1 << 8,
    BLOCK_URL = 1 << 9,
    BLOCK_ADDRESS = 1 << 10, /* the words behind an address */
    BLOCK_LOST = 1 << 11,    /* one that is left out as a whole */
};

enum keyword_use
{
    KEYWORD_TAKEN = 0, /* the import makes something of it */
    KEYWORD_NEEDLESS,  /* vipd does without, and nothing is lost */
    KEYWORD_LOST,      /* something else, or nothing, takes its place: who imports it is told */
};

struct keyword_row /* keywords for which the same holds */
{
    unsigned in; /* set of enum block */
    enum keyword_use use;
    enum block opens;
    const char *names;   /* with blanks between */
    const char *instead; /* what takes their place */
};

/* The row of a keyword in a block, or NULL. */
const struct keyword_row *keyword_find(enum block in, const char *name);
/* Notes what is not known, and what has no counterpart. */
void keywords_judge(struct import *import, const struct statement *block, enum block in);

#endif
