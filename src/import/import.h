#ifndef VIPD_IMPORT_IMPORT_H
#define VIPD_IMPORT_IMPORT_H

/* The importer converts the configuration of another program to a cluster document
 * (docs/reference/cluster-document.md). It needs no running cluster, and all its I/O goes through the caller.
 *
 * Call import_new(), then import_add_file() for each file, then import_convert_sources(). Fetch the results
 * with import_get_document(), import_get_notes() and import_get_output_files(), and end with import_free().
 *
 * The kind of a file is detected from its content: keepalived.conf(5), CTDB's nodes and public_addresses,
 * Pacemaker's configuration, or kube-vip's manifest. Each kind has a reader that fills the draft (draft.h),
 * from which draft_write.c makes the document. See docs/design/import.md. */

#include "base/base.h"

#define IMPORT_FILE_MAX (4u << 20) /* maximum size of one input file, in bytes */
#define IMPORT_FILES_MAX 65536     /* maximum number of included files */
#ifndef IMPORT_LINES_MAX
#define IMPORT_LINES_MAX 300000 /* maximum lines of a keepalived.conf, counting those of every include */
#endif

/* This limits the approximate size of the expanded keepalived.conf files of all nodes together. */
#define IMPORT_EXPANDED_BYTES_MAX ((size_t)IMPORT_LINES_MAX * 1024)

/* Callbacks through which the importer reads the files that a configuration includes. */
struct import_access
{
    void *user;

    /* Reads a whole file into memory from malloc(), which the importer frees.
     * Returns 0 or a negative errno. */
    int (*read)(void *user, const char *path, char **ret_bytes, size_t *ret_size);

    /* Expands a glob pattern to a sorted array of paths, which may be empty. The importer frees the array and
     * each path. Returns 0 or a negative errno. */
    int (*match)(void *user, const char *pattern, char ***ret_paths, size_t *ret_n);
};

enum import_severity
{
    IMPORT_NOTE = 0, /* The note is for the user's information only. */
    IMPORT_LOST,     /* A part of the input is not in the document. */
    IMPORT_WARNING,  /* The input has a mistake that the other program tolerates. */
    IMPORT_ERROR,    /* The import fails and produces no document. */
};

/* A message for the user about one line of the input. */
struct import_note
{
    enum import_severity weight;
    const char *file;
    int line;            /* line number from 1, or 0 if the note is about the whole file */
    const char *keyword; /* word of the input that the note is about, or "" */
    const char *text;
};

/* A file that is generated besides the document: a node's configuration file, the program of a health check
 * or user hook, or a systemd unit. */
struct import_output_file
{
    const char *path; /* relative path, such as "a.yaml" or "checks.d/chk_web" */
    bool is_program;
    const char *text;
};

struct import;

/* Starts an import. `cluster` is the cluster name for the nodes' configuration files; with NULL these files
 * are not generated. Returns the import, which the caller frees with import_free(). */
struct import *import_new(const struct import_access *access, const char *cluster);

/* Frees the import together with its document, notes and output files. `import` may be NULL. */
void import_free(struct import *import);

/* Gives every VIP of the document the attribute `probe: false`. */
void import_disable_probes(struct import *import);

/* Leaves everything but the health checks out of the document. */
void import_write_only_checks(struct import *import);

/* Gives the attribute `stateless: true` to every VIP for which that is allowed. */
void import_prefer_stateless(struct import *import);

/* Adds a network, or the word "all", to the attribute `allow` of every service. The services lack that
 * attribute unless this function is called. Returns false if `item` would make the list invalid. */
bool import_allow_clients(struct import *import, const char *item);

/* Adds an input file that the user named. `node` is the name of the node that the file belongs to, or NULL if
 * the importer is to guess it. The bytes are copied; `node` must stay valid until import_free(). */
void import_add_file(struct import *import, const char *node, const char *path, const void *bytes,
                     size_t size);

/*
 * Converts all input files to a cluster document. Returns true on success, or false if a note of severity
 * IMPORT_ERROR was added, in which case there is no document.
 */
bool import_convert_sources(struct import *import);

/* Returns the generated cluster document as YAML. The import owns the string. */
const char *import_get_document(const struct import *import);

/* Returns the notes, sorted by file and line, and stores their number in *ret_n. The import owns them. */
const struct import_note *import_get_notes(const struct import *import, size_t *ret_n);

/* Returns the generated files and stores their number in *ret_n. The import owns them. */
const struct import_output_file *import_get_output_files(const struct import *import, size_t *ret_n);

/* Returns whether `text` looks like the configuration of another program that the importer knows, as opposed
 * to a cluster document or an unknown file. */
bool import_recognizes_config(const char *text);

/* Reads row `i` of the table of keepalived's keywords: the space-separated keywords, and the description of
 * what replaces them in vipd. Returns false if `i` is past the last row. */
bool import_get_keyword_row(size_t i, const char **ret_names, const char **ret_instead);

#endif
