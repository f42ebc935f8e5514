#ifndef VIPD_IMPORT_PRIVATE_H
#define VIPD_IMPORT_PRIVATE_H

/* Shared by the readers of this folder. */

#include "import/draft.h"
#include "import/import.h"
#include "import/text.h"

/* Adds an element to an array in the arena, which begins as NULL with n 0. */
#define APPEND(import, array, n, ...) ((array) = arena_room(&(import)->arena, (array), (n), sizeof *(array)), (array)[n] = __VA_ARGS__, (n)++)

/* Texts in the arena. */
#define IMPORT_PRINT(import, ...) arena_print(&(import)->arena, __VA_ARGS__)
#define IMPORT_COPY(import, text, len) arena_copy(&(import)->arena, text, len)

struct source /* a file that the user named */
{
    const char *node; /* NULL: not said */
    const char *path, *bytes; /* NUL-terminated UTF-8 with plain line ends */
    size_t size;
    enum source_kind
    {
        SOURCE_KEEPALIVED = 0,
        SOURCE_CTDB_NODES,
        SOURCE_CTDB_ADDRESSES,
        SOURCE_CIB,
        SOURCE_PACEMAKER_TEXT, /* of `pcs config` or `crm configure show`, for which there is the CIB */
        SOURCE_KUBE_VIP,
        SOURCE_DOCUMENT, /* vipd's own */
        SOURCE_UNKNOWN,
    } kind;
};

struct import
{
    struct arena arena;
    struct import_access access;
    unsigned n_files; /* opened, those that were included too */
    unsigned n_unknown; /* lines that begin with no keyword */
    struct source *sources;
    size_t n_sources;
    struct import_note *notes;
    size_t n_notes;
    bool failed; /* an error was noted */
    bool scripts_told; /* what holds for all programs that run keepalived's scripts */
    struct draft draft;
    struct text document;
    struct import_product *products;
    size_t n_products;
};

/* ------------------------------------------------------------------ notes.c */

void note(struct import *import, enum import_weight weight, struct place at, const char *keyword, const char *format, ...)
    PRINTF(5, 6);
void notes_sort(struct import *import);

/* ------------------------------------------------------------------ source.c */

/* The bytes as NUL-terminated UTF-8 without a mark at the start and with plain line ends; NULL after a note. */
const char *source_text(struct import *import, const char *path, const void *bytes, size_t size, size_t *ret_size);
/* A path as it can stand in comments and messages. */
const char *source_path(struct import *import, const char *path);

/* Finds out what the source is; false after a note. */
bool source_kind(struct import *import, struct source *source);

/* The name of the node whose file that is: what it says itself, or "", the file's name, or its folder's; the first that no other node has. */
const char *source_name(struct import *import, const char *said, const char *path);
bool source_name_is_taken(const struct import *import, const char *name);
/* Notes which file was taken for whose. */
void source_names_tell(struct import *import);

/* ------------------------------------------------------------------ readers: all sources of one kind into the draft */

void keepalived_read(struct import *import);
void ctdb_read(struct import *import);
void pacemaker_read(struct import *import);
void kube_vip_read(struct import *import);

/* ------------------------------------------------------------------ the document */

void draft_fit(struct import *import); /* before it is written */
void draft_write(struct import *import);
void draft_write_nodes(struct import *import);

#endif
