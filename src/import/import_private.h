#ifndef VIPD_IMPORT_PRIVATE_H
#define VIPD_IMPORT_PRIVATE_H

/* The state of an import, and the functions that the files of this folder share. */

#include "import/draft.h"
#include "import/import.h"
#include "import/name_index.h"
#include "import/text.h"

/* Appends an element to an array in the import's arena, and increments `n`. A new array is NULL with `n` 0.
 * The array may move, so pointers to its elements become stale. */
#define APPEND(import, array, n, ...)                                                                        \
    do {                                                                                                     \
        (array) = arena_grow_array(&(import)->arena, (array), (n), sizeof *(array));                         \
        (array)[n] = __VA_ARGS__;                                                                            \
        (n)++;                                                                                               \
    } while (0)

/* These macros format or copy a string into the import's arena. */
#define IMPORT_PRINT(import, ...) arena_printf(&(import)->arena, __VA_ARGS__)
#define IMPORT_COPY(import, text, len) arena_copy_string(&(import)->arena, text, len)

enum source_kind
{
    SOURCE_KEEPALIVED = 0,
    SOURCE_CTDB_NODES,
    SOURCE_CTDB_ADDRESSES,
    SOURCE_CIB,
    SOURCE_PCS, /* output of `pcs config` */
    SOURCE_CRM, /* output of `crm configure show` */
    SOURCE_KUBE_VIP,
    SOURCE_DOCUMENT, /* a cluster document of vipd, which needs no import */
    SOURCE_UNKNOWN,
};

/* An input file that the user named. */
struct import_source
{
    const char *node; /* node that the file belongs to, or NULL if the user did not name one */
    const char *path;
    const char *bytes; /* content of the file as NUL-terminated UTF-8 with "\n" line endings */
    size_t size;
    enum source_kind kind;
};

struct import
{
    struct arena arena;
    struct import_access access;
    unsigned n_included_files;
    size_t expanded_bytes; /* see keepalived_count_expanded_bytes() */
    size_t n_xml_elements;
    unsigned n_unknown_keywords; /* lines of keepalived.conf that begin with an unknown word */
    struct import_source *sources;
    size_t n_sources;
    struct import_note *notes;
    size_t n_notes;
    bool failed;           /* A note of severity IMPORT_ERROR was added. */
    bool has_scripts_note; /* The general advice on keepalived's check scripts was added to the notes. */
    bool has_pair_note;    /* A note has proposed an arbiter for two machines. */
    struct draft draft;
    struct text document;
    struct import_output_file *products;
    size_t n_products;
    struct name_index product_positions; /* position of each output file in `products`, by its path */
    struct name_index name_suffixes;     /* last number that was appended to make a name unique */
    struct name_index seen; /* strings that must not be handled twice, in a scope for each purpose */
};

/* ------------------------------------------------------------------ notes.c */

/*
 * Adds a note (a message for the user) about `keyword` at a file and line of the input. The severity
 * IMPORT_ERROR makes the import fail.
 */
void import_add_note(struct import *import, enum import_severity severity, struct place at,
                     const char *keyword, const char *format, ...) PRINTF(5, 6);

/* Removes duplicate notes, limits the repetitions of one message, and sorts the notes by file and line. */
void import_sort_notes(struct import *import);

/* ------------------------------------------------------------------ source.c */

/*
 * Converts the content of a file to NUL-terminated UTF-8 with "\n" line endings and no byte order mark.
 * Returns a string in the arena. If the file is binary or too large, adds an error note and returns NULL.
 */
const char *source_decode_text(struct import *import, const char *path, const void *bytes, size_t size,
                               size_t *ret_size);

/* Returns a copy of `path` in which '?' replaces control characters, for use in comments and messages. */
const char *source_sanitize_path(struct import *import, const char *path);

/*
 * Sets source->kind from the file's content. If the file cannot be imported, adds an error note and returns
 * false.
 */
bool source_detect_kind(struct import *import, struct import_source *source);

/*
 * Guesses the name of the node that a file belongs to. The candidates are `configured_name`, which may be
 * "", the dot-separated parts of the file's name, and the name of its folder. Returns the first candidate
 * that no other node has and that is not a generic word, such as a usual part of a configuration file's
 * path. Returns "node-N" if there is no such candidate.
 */
const char *source_guess_node_name(struct import *import, const char *configured_name, const char *path);

/* Adds a note for each node whose name was guessed, if there is more than one node. */
void source_report_guessed_names(struct import *import);

/* ------------------------------------------------------------------ The readers of the input formats */

/*
 * Each of these functions reads all input files of one format (keepalived, Pacemaker and so on) into the
 * draft.
 */
void keepalived_read_sources(struct import *import);
void ctdb_read_sources(struct import *import);
void pacemaker_read_sources(struct import *import);
void kube_vip_read_sources(struct import *import);

/* ------------------------------------------------------ Writing the cluster document and the nodes' files */

/* Removes or changes the parts of the draft that a cluster would reject, and adds notes about them. */
void draft_enforce_limits(struct import *import);

/* Makes each VIP stateless for which that is allowed, and adds a note for each other one. */
void draft_make_vips_stateless(struct import *import);

/* Prints the draft as YAML into import->document. */
void draft_write_document(struct import *import);

/* Generates the configuration file of each node as an output file. */
void draft_write_node_files(struct import *import);

#endif
