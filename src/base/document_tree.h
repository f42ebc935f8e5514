#ifndef VIPD_BASE_DOCUMENT_TREE_H
#define VIPD_BASE_DOCUMENT_TREE_H

/* A document is a tree of strings, lists and maps. YAML files and the arguments of requests are both
 * converted to such a tree before their values are parsed. */

#include "base/base.h"

#define DOCUMENT_NAME_MAX_LEN 255 /* A message shows only this many bytes from the end of a file's name. */
#define DOCUMENT_ERROR_SIZE 512   /* "file:line:column: message" */

enum document_kind
{
    DOCUMENT_SCALAR,
    DOCUMENT_LIST,
    DOCUMENT_MAP,
};

/* Owned by its document, as all that it points to. */
struct document_node
{
    enum document_kind kind;
    int line, column; /* of its first character, from 1; a column is a character, not a byte */
    bool quoted;      /* a scalar in quotes, or a block: text, never a number or a truth value */
    const char *text; /* a scalar's; valid UTF-8 without control characters; NULL for the others */
    const struct document_node *key;    /* the scalar before the colon, of a value in a map; else NULL */
    const struct document_node *parent; /* the list or map that it was read in */
    const struct document_node *first;  /* the first value in a list or map, in the order of the file */
    const struct document_node *next;   /* the next value of the same list or map */
    int n;                              /* how many are in the list or map */
};

#define FOR_VALUES(value, container)                                                                         \
    for (const struct document_node *value = (container)->first; value != NULL; value = value->next)

struct document
{
    char name[DOCUMENT_NAME_MAX_LEN + 1];
    struct document_node *root;
};

/* The outermost node; NULL for a file that holds nothing but blanks and comments. */
const struct document_node *document_root(const struct document *document);

/* Write "file:line:column: message" into error, for a node of the document, and return -EINVAL. */
int document_fault(const struct document *document, const struct document_node *at,
                   char error[DOCUMENT_ERROR_SIZE], const char *format, ...) PRINTF(4, 5);

/* "a value", "a list", "a map": what stands there, for messages. */
const char *document_kind_text(enum document_kind kind);

#endif
