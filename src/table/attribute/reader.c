/* Validates names, resolves nodes, and reports errors for the parsers of attributes. */

#include "table/attribute/reader.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "table/upgrade.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:-"
#define FORMAT_REASON_SIZE 192 /* size of the buffer that format_lacks() fills */

static bool table_has_object_named(const struct table *table, const char *name)
{
    for (enum object_kind kind = 0; kind < OBJECT_KINDS_N; kind++) {
        if (kind != OBJECT_NODE && object_find_slot(table, kind, name) != SLOT_NONE) {
            return true;
        }
    }
    return false;
}

static bool is_valid_object_name(const char *name)
{
    size_t len = strlen(name);

    if (len == 0) {
        return false;
    }
    if (len > NAME_MAX_LEN) {
        return false;
    }
    return name[0] != '-' && strspn(name, NAME_CHARS) == len;
}

int cluster_read_name(struct config_reader *reader, const struct document_node *at, const char *what,
                      char ret[NAME_SIZE])
{
    if (!is_valid_object_name(at->text)) {
        return config_refuse(reader, at,
                             "'%.70s' is not a valid name for %s: expected 1 to %d letters, digits, '.', "
                             "'_', ':' and '-', not beginning with '-'",
                             at->text, what, NAME_MAX_LEN);
    }
    /* Older versions allowed the name "none", so an existing object may keep it. */
    if (strcasecmp(at->text, "none") == 0 && !table_has_object_named(cluster_of(reader)->table, at->text)) {
        return config_refuse(reader, at, "'%s' cannot be the name of %s: it is a reserved word", at->text,
                             what);
    }
    text_copy_padded(ret, NAME_SIZE, at->text, strlen(at->text));
    return 0;
}

int cluster_read_scalar(struct config_reader *reader, const struct document_node *value, const char *expected)
{
    if (value->kind != DOCUMENT_SCALAR) {
        return config_refuse(reader, value, "expected %s, found %s", expected, config_found(value));
    }
    return 0;
}

int cluster_refuse_format(struct cluster_reader *reader, const struct document_node *at, uint32_t since)
{
    char reason[FORMAT_REASON_SIZE];

    if (!format_lacks(reader->table, since, reason)) {
        return 0;
    }
    reader->cause = ERROR_NEEDS_NEWER_FORMAT;
    return config_refuse(
        &reader->config, at, "%s",
        reason[0] != '\0'
            ? reason
            : "the cluster is about to switch to the data format that supports this; try again in a moment");
}

int cluster_hint(struct cluster_reader *reader, enum error_cause cause, int rv, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(reader->hint, sizeof reader->hint, format, args);
    va_end(args);
    reader->cause = cause;
    return rv;
}

int cluster_refuse_unknown(struct config_reader *reader, const struct document_node *at, const char *what,
                           const char *noun, const char *const names[], int n)
{
    int err;

    if (n > 0) {
        err = config_refuse_word(reader, at, what, names, n);
    } else {
        err = config_refuse(reader, at, "'%.63s' is not %s: none exists yet", at->text, what);
    }
    if (config_is_request(reader)) {
        return cluster_hint(cluster_of(reader), ERROR_NOT_FOUND, err,
                            "vipctl %s list shows the existing names", noun);
    }
    return err;
}

int cluster_find_node(struct config_reader *reader, const char *name)
{
    struct table *offline_table = cluster_of(reader)->offline_table;
    int slot = table_node_find(cluster_of(reader)->table, name);
    struct endpoint at;

    if (slot != SLOT_NONE || offline_table == NULL) {
        return slot;
    }
    if (!is_valid_object_name(name) && endpoint_parse(name, &at) != 0) {
        return SLOT_NONE;
    }
    FOR_ALL(node, offline_table->nodes) {
        if (!node->used) {
            slot = (int)(node - offline_table->nodes);
            node->used = true;
            node->id = (uint64_t)slot + 1;
            TEXT_COPY(node->name, name);
            break;
        }
    }
    return slot;
}

int cluster_read_node(struct config_reader *reader, const struct document_node *at, int *ret)
{
    const struct table *table = cluster_of(reader)->table;
    int node = cluster_find_node(reader, at->text);

    if (node == SLOT_NONE) {
        const char *names[NODES_MAX];
        int n_names = 0;

        FOR_NODES(slot, table) {
            names[n_names++] = table->nodes[slot].name;
        }
        return cluster_refuse_unknown(reader, at, "a node", "node", names, n_names);
    }
    if (table->nodes[node].witness) {
        cluster_of(reader)->cause = ERROR_WRONG_ROLE;
        return config_refuse(reader, at, "node '%s' is a witness: it votes and never holds a VIP", at->text);
    }
    *ret = node;
    return 0;
}
