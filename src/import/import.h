#ifndef VIPD_IMPORT_IMPORT_H
#define VIPD_IMPORT_IMPORT_H

/* Configurations of other programs as a document of the cluster (docs/cluster-document.md): text to text, without a cluster,
 * and without I/O but what the caller does for it.
 *
 *     import_new(), import_file() for each file, import_finish(), then what it made and what it has to say, import_free().
 *
 * What a file is, is told by its content: keepalived.conf(5), CTDB's nodes and public_addresses, Pacemaker's CIB, or
 * kube-vip's manifest. Each kind is read by files of its own into a draft (draft.h), from which draft_write.c makes the document. */

#include "base/base.h"

#define IMPORT_FILE_MAX (4u << 20) /* bytes of one file */
#define IMPORT_FILES_MAX 256       /* files, included ones too */
#ifndef IMPORT_LINES_MAX
#define IMPORT_LINES_MAX 300000    /* lines of all, with those that are included several times */
#endif

/* What a configuration includes. Each returns 0, or a negative errno. */
struct import_access
{
    void *user;
    /* The file's bytes, in memory that the import frees. */
    int (*read)(void *user, const char *path, char **ret_bytes, size_t *ret_size);
    /* The paths that the pattern matches, in their order, in memory that the import frees, as the array; n 0: none. */
    int (*match)(void *user, const char *pattern, char ***ret_paths, size_t *ret_n);
};

enum import_weight
{
    IMPORT_NOTE = 0, /* something to know */
    IMPORT_LOST,     /* what the document does not have */
    IMPORT_WARNING,  /* a mistake that the other program puts up with */
    IMPORT_ERROR,    /* there is no document */
};

struct import_note
{
    enum import_weight weight;
    const char *file;
    int line;            /* 0: it is about the whole file */
    const char *keyword; /* or "" */
    const char *text;
};

/* A file that belongs to the document: a node's own, or a program for checks or hooks. */
struct import_product
{
    const char *path; /* relative: "a.yaml", "checks.d/chk_web" */
    bool is_program;
    const char *text;
};

struct import; /* opaque */

/* `cluster`: its name in the files of the nodes, or NULL: these are not made. */
struct import *import_new(const struct import_access *access, const char *cluster);
void import_free(struct import *import);
/* VIPs with `probe: false`. */
void import_no_probe(struct import *import);

/* One file that the user named. `node`: whose it is, or NULL when that is to be found out. */
void import_file(struct import *import, const char *node, const char *path, const void *bytes, size_t size);

/* Whether there is a document; then what it is made of stays until import_free(). */
bool import_finish(struct import *import);
const char *import_document(const struct import *import);
const struct import_note *import_notes(const struct import *import, size_t *ret_n); /* by file and line */
const struct import_product *import_products(const struct import *import, size_t *ret_n);

/* Whether the text is a configuration that is imported, and no document of vipd. */
bool import_reads(const char *text);

/* The table of keepalived's keywords, row i from 0 until false: names with blanks between, and what takes their place. */
bool import_keywords(size_t i, const char **ret_names, const char **ret_instead);

/* A text file in UTF-16 as UTF-8, with a NUL behind it, which the caller frees; NULL: it is none, or there is no memory. */
char *import_utf16(const char *bytes, size_t size, size_t *ret_size);

#endif
