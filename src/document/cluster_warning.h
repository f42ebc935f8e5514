#ifndef VIPD_DOCUMENT_CLUSTER_WARNING_H
#define VIPD_DOCUMENT_CLUSTER_WARNING_H

/* Warnings about values in a cluster document that are valid, but may not mean what their author intended. */

#include "document/document.h"
#include "wire/value.h"

#define CLUSTER_WARNINGS_MAX 20

/*
 * Appends a message to the array `warnings` for each key whose value lifts a restriction although it does not
 * look like it, such as `allow: none`, which admits every client. Adds at most CLUSTER_WARNINGS_MAX messages,
 * and one more that counts the rest. Does nothing if `document` is NULL. The messages belong to `arena`.
 */
void cluster_warn_of_lifted_restrictions(const struct document *document, struct value_arena *arena,
                                         struct value *warnings);

/* Appends a notice to the array `warnings` for each retired setting that `document`, which may be NULL,
 * names. */
void cluster_note_retired_settings(const struct document *document, struct value_arena *arena,
                                   struct value *warnings);

#endif
