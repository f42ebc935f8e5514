#ifndef VIPD_TABLE_ATTRIBUTE_READER_H
#define VIPD_TABLE_ATTRIBUTE_READER_H

/* Gives the parsers of attributes access to the cluster. Each function that returns an int returns 0, or a
 * negative errno after writing a message to the reader's `error`. */

#include "base/error_cause.h"
#include "table/attribute/config_map.h"

#define CLUSTER_HINT_SIZE 192

struct cluster_document;

/* What becomes of a setting that a section of the document omits. */
enum cluster_omission
{
    OMISSION_KEEPS = 0,  /* It keeps its value. */
    OMISSION_RESETS,     /* It gets its default, as with --prune. */
    OMISSION_ROLLS_BACK, /* It gets the value that it had in the release that kept the document. */
};

struct cluster_reader
{
    struct config_reader config; /* This member must come first, because parsers receive its address. */
    const struct table *table;
    /* Without a cluster, this is the same table, and gets each node that the document names. */
    struct table *offline_table;
    struct cluster_document *into; /* NULL while a request is read */
    /* The names of the health checks that the document defines, by slot. Where one is NULL, the table's
     * name applies. */
    const char *check_names[CHECKS_MAX];
    enum cluster_omission omission;
    bool force;
    bool when_free;               /* An address that a host still has as its own may soon be free. */
    bool previews_when_free;      /* Nothing is changed, and such an address counts as free already. */
    enum error_cause cause;       /* the cause of the error, which determines the exit code */
    char hint[CLUSTER_HINT_SIZE]; /* advice about the error, or "" */
    bool retry;                   /* The rejected value may soon become valid. */
};

/* Returns the reader that contains `reader`. There is none while a node's configuration file is read. */
static inline struct cluster_reader *cluster_of(struct config_reader *reader)
{
    return (struct cluster_reader *)reader;
}

/* Validates and copies the name of an object. `what` is the kind of object, such as "a VIP". */
[[nodiscard]] int cluster_read_name(struct config_reader *reader, const struct document_node *at,
                                    const char *what, char ret[NAME_SIZE]);

/* Rejects a list or a map. `expected` describes the valid values. */
[[nodiscard]] int cluster_read_scalar(struct config_reader *reader, const struct document_node *value,
                                      const char *expected);

/* Returns the slot of the node with this name or address, or SLOT_NONE. */
int cluster_find_node(struct config_reader *reader, const char *name);

/* Resolves the name of a node that may hold VIPs to its slot. */
[[nodiscard]] int cluster_read_node(struct config_reader *reader, const struct document_node *at, int *ret);

/* Adds a cause and advice to the error `rv`, and returns `rv`. */
int cluster_hint(struct cluster_reader *reader, enum error_cause cause, int rv, const char *format, ...)
    PRINTF(4, 5);

/* Rejects a name that is not in `names`. For a request, the advice is to run `vipctl NOUN list`. */
int cluster_refuse_unknown(struct config_reader *reader, const struct document_node *at, const char *what,
                           const char *noun, const char *const names[], int n);

/* Rejects a value if the cluster's data format is older than `since`. */
[[nodiscard]] int cluster_refuse_format(struct cluster_reader *reader, const struct document_node *at,
                                        uint32_t since);

#endif
