#ifndef VIPD_DAEMON_DOCUMENT_H
#define VIPD_DAEMON_DOCUMENT_H

/* A YAML file (the node's own, or the cluster's document) as a tree whose every node knows where it stands, so that whoever judges it can point at it.
 *
 * The subset is the one that a person can read without knowing YAML: maps, lists, scalars, comments; and anchors with their aliases, which
 * libraries write by themselves. Merge keys, tags, several documents in a file, duplicate keys and control characters are refused. */

#include "base/document_tree.h"

#define DOCUMENT_SIZE_MAX (8 * 1024 * 1024) /* bytes of a file */
#define DOCUMENT_DEPTH_MAX 8            /* maps and lists within each other */
#define DOCUMENT_NODES_MAX 1048576      /* keys and values */
#define DOCUMENT_ANCHORS_MAX 4096       /* in one file */
#define DOCUMENT_TEXT_MAX 4095          /* bytes of one key or value, without the NUL */

/* Read the file at path (document_load) or `size` bytes that are called name in messages (document_parse). 0 with a new
 * document in *ret, which the caller frees; else error says why, *ret untouched: -EINVAL (the text), -EFBIG (a limit
 * above), -ENOMEM, or what open(2) and read(2) return. */
[[nodiscard]] int document_load(const char *path, struct document **ret, char error[DOCUMENT_ERROR_SIZE]);
[[nodiscard]] int document_parse(const char *name, const void *bytes, size_t size, struct document **ret,
    char error[DOCUMENT_ERROR_SIZE]);
/* The same, with a call of may_go_on(ud) after every few bytes. That function may sleep. If it returns false, the result is -ECANCELED. */
[[nodiscard]] int document_parse_slowly(const char *name, const void *bytes, size_t size, bool (*may_go_on)(void *ud), void *ud, struct document **ret,
    char error[DOCUMENT_ERROR_SIZE]);
void document_free(struct document *document);

#endif
