#ifndef VIPD_IMPORT_KEEPALIVED_EXPAND_H
#define VIPD_IMPORT_KEEPALIVED_EXPAND_H

/* keepalived's preprocessor. It turns a keepalived.conf into the statements and braces that one node reads.
 *
 *     @id LINE                    LINE counts on the node with that id; with "@^id", on all other nodes
 *     $NAME=TEXT                  later, $NAME and ${NAME} stand for TEXT, which a final '\' continues
 *     ~SEQ(v, 1, 4) LINE          LINE is read four times, with $v from 1 to 4; ~SEQx counts in hexadecimal
 *     ~LST({a, b}, {1, 2}) LINE   LINE is read once for each list of values
 *     include PATTERN             the matching files are read
 */

#include "import/keepalived/keepalived.h"

/* A brace, or the text of a line between two braces. */
struct ka_token
{
    struct place at;
    const char *text;
};

/* Expands a file for the node that has this id, which may be "". Returns the tokens, and stores their number
 * in *ret_n. A mistake that ends the import adds a note and sets import->failed. */
const struct ka_token *keepalived_expand_file(struct import *import, const struct import_source *source,
                                              const char *id, size_t *ret_n);

/* Returns the distinct ids in the conditions of a file, and stores their number in *ret_n. The search ends
 * after NODES_MAX + 1 ids. */
const char **keepalived_list_condition_ids(struct import *import, const struct import_source *source,
                                           size_t *ret_n);

/*
 * Counts `bytes` towards IMPORT_EXPANDED_BYTES_MAX, which limits the time and the memory that a short file
 * can demand. Returns false if the import has failed, after adding an error note if the limit is the cause.
 */
bool keepalived_count_expanded_bytes(struct import *import, size_t bytes, struct place at);

/* ------------------------------------------------------------------ keepalived_variable.c */

struct ka_variable
{
    struct text value;
    bool is_multiline; /* The definition was continued with '\', and "\n" separates the lines of `value`. */
};

/* The variables of one node. A new set has only `import` set. */
struct ka_variables
{
    struct import *import;
    struct ka_variable *all;
    size_t n;
    struct name_index positions; /* position of each variable in `all` */
    char *scratch;               /* buffer of variables_substitute() */
};

/* Returns the length of the variable name with which `text` begins, or 0 if it begins with none. */
size_t variable_measure_name(const char *text);

/* Defines or redefines a variable. Returns the variable, which is valid until the next one is defined. */
struct ka_variable *variables_define(struct ka_variables *variables, const char *name, const char *value);

/* Returns whether `line` begins with ~SEQ or ~LST. */
bool line_is_repetition(const char *line);

/*
 * Replaces the variables in a line, and those in their values. Returns `line` itself if it has no defined
 * variable, and NULL after an error note. The result has several lines if a multi-line variable ended the
 * line. The variables in those lines, and those in a repetition, are left for a later call.
 */
const char *variables_substitute(struct ka_variables *variables, const char *line, struct place at);

/* ------------------------------------------------------------------ keepalived_repeat.c */

/* The state of a ~SEQ or ~LST. */
struct ka_repetition
{
    const char *body;   /* the line that is repeated */
    const char **names; /* the variables that get a value in each round */
    size_t n_names;
    const char *values; /* the lists of ~LST that are still to be read, or NULL for ~SEQ */
    bool is_hex;
    long long next;
    long long step;
    long long last;
};

/* Parses a line that begins with ~SEQ or ~LST. Returns false if its syntax is wrong. */
bool repetition_parse(struct ka_variables *variables, const char *line, struct place at,
                      struct ka_repetition *ret);

/* Defines the variables for the next round. Returns false after the last round. */
bool repetition_start_next_iteration(struct ka_variables *variables, struct ka_repetition *repetition);

#endif
