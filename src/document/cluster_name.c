/* Validates the names in cluster documents and requests, and resolves them to the slots of VIPs.
 * The functions are declared in cluster_read_private.h and cluster_document.h. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "document/cluster_read_private.h"

#define OBJECT_KIND_SIZE 32 /* enough for a kind of object with its article, such as "a notification" */
/* An error message searches at most this many VIP names for a similar one. */
#define SUGGESTED_NAMES_MAX 512

const struct document_node *cluster_place(const struct document_node *map, const char *key)
{
    if (map->kind != DOCUMENT_MAP) {
        return map;
    }
    FOR_VALUES(value, map) {
        if (config_key_is(key, value->key->text)) {
            return value;
        }
    }
    return map;
}

/* Returns whether a scalar looks like "key:value", which YAML does not read as a map without a blank. */
static bool lacks_blank_after_colon(const struct document_node *value)
{
    struct prefix address;

    if (value->kind != DOCUMENT_SCALAR || prefix_parse(value->text, &address, NULL) == 0) {
        return false;
    }
    const char *colon = strchr(value->text, ':');
    return colon != NULL && colon[1] != ' ';
}

int cluster_read_item(struct config_reader *reader, const struct document_node *item, const char *what,
                      const char *example, char *name)
{
    if (name != NULL) {
        char with_article[OBJECT_KIND_SIZE];

        TEXT_PRINT(with_article, "a %s", what);
        int err = cluster_read_name(reader, item->key, with_article, name);
        if (err != 0) {
            return err;
        }
    }
    if (item->kind == DOCUMENT_MAP || config_is_nothing(item)) {
        return 0;
    }
    return config_refuse(reader, item, "expected a map, like %s for %s '%s', found %s%s", example, what,
                         item->key->text, document_kind_text(item->kind),
                         lacks_blank_after_colon(item) ? "; put a space after the key's colon" : "");
}

int cluster_hint_at_manager(struct cluster_reader *reader, enum error_cause cause, int err,
                            enum object_kind kind, int slot)
{
    return cluster_hint(reader, cause, err, "%s %s is managed by %s, so no document can change or delete it",
                        object_get_type(kind)->name, object_get_name(reader->table, kind, slot),
                        object_get_manager(reader->table, kind, slot));
}

int cluster_refuse_managed_name(struct cluster_reader *reader, enum object_kind kind,
                                const struct document_node *item, const char *name)
{
    const struct table *table = reader->table;

    if (table->managed_index == 0) {
        return 0;
    }
    int slot = kind == OBJECT_VIP ? table_vip_by_name(table, name) : object_find_slot(table, kind, name);
    if (!object_is_managed(table, kind, slot)) {
        return 0;
    }
    int err = config_refuse(&reader->config, item->key,
                            "the name '%s' is in use by a managed %s: expected a different name", name,
                            object_get_type(kind)->name);
    return cluster_hint_at_manager(reader, ERROR_NAME_IN_USE, err, kind, slot);
}

static int compare_name_with_vip(const void *name, const void *vip)
{
    return strcmp(name, ((const struct wanted_vip *)vip)->item.spec.name);
}

/* Returns the document's VIP that has `text` as its name or its address, or NULL if there is none. */
static const struct wanted_vip *find_vip_in_document(const struct cluster_document *document,
                                                     const char *text)
{
    const struct wanted_vip *named =
        bsearch(text, document->vips, document->n_vips, sizeof document->vips[0], compare_name_with_vip);
    struct prefix prefix;

    if (named != NULL) {
        return named;
    }
    if (prefix_parse(text, &prefix, NULL) != 0) {
        return NULL;
    }
    FOR_FIRST(vip, document->vips, document->n_vips) {
        if (addr_equal(&vip->item.spec.address.addr, &prefix.addr)) {
            return vip;
        }
    }
    return NULL;
}

static int find_vip_in_table(const struct table *table, const char *text)
{
    int slot = table_vip_find(table, text);
    struct prefix prefix;

    if (slot == SLOT_NONE && prefix_parse(text, &prefix, NULL) == 0) {
        return table_vip_by_addr(table, &prefix.addr);
    }
    return slot;
}

/* Resolves a VIP's name or address among the VIPs of the table. Returns its slot, or a negative errno. */
static int resolve_vip_in_table(struct cluster_reader *reader, const struct document_node *at,
                                struct service_vip *ret)
{
    const struct table *table = reader->table;
    int slot = find_vip_in_table(table, at->text);

    if (slot != SLOT_NONE && !table->vips[slot].deleted) {
        *ret = (struct service_vip){.name = table->vips[slot].name, .addr = table->vips[slot].address.addr};
        return slot;
    }
    const char *names[SUGGESTED_NAMES_MAX];
    int n_names = 0;

    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (n_names == SUGGESTED_NAMES_MAX) {
            break;
        }
        if (vip_is_there(vip)) {
            names[n_names++] = vip->name;
        }
    }
    return cluster_refuse_unknown(&reader->config, at, "a VIP", "vip", names, n_names);
}

/* Resolves a VIP's name or address among the VIPs of the document. Returns its slot, or a negative errno. */
static int resolve_vip_in_document(struct cluster_reader *reader, const struct document_node *at,
                                   struct service_vip *ret)
{
    const struct cluster_document *document = reader->into;
    const struct wanted_vip *vip = find_vip_in_document(document, at->text);

    if (vip != NULL) {
        *ret = (struct service_vip){.name = vip->item.spec.name, .addr = vip->item.spec.address.addr};
        return vip->item.slot;
    }
    /* The review refuses a reference to a managed VIP, and says why. */
    if (object_is_managed(reader->table, OBJECT_VIP, find_vip_in_table(reader->table, at->text))) {
        return resolve_vip_in_table(reader, at, ret);
    }
    const char *names[SUGGESTED_NAMES_MAX];
    int n_names = (int)MIN(document->n_vips, SUGGESTED_NAMES_MAX);

    for (int i = 0; i < n_names; i++) {
        names[i] = document->vips[i].item.spec.name;
    }
    return cluster_refuse_unknown(&reader->config, at, "a VIP", "vip", names, n_names);
}

int cluster_read_vip_name(struct cluster_reader *reader, const struct document_node *at,
                          struct service_vip *ret)
{
    if (at->kind != DOCUMENT_SCALAR) {
        return config_refuse(&reader->config, at, "expected a VIP name, found %s",
                             document_kind_text(at->kind));
    }
    if (reader->into != NULL && reader->into->has_vips) {
        return resolve_vip_in_document(reader, at, ret);
    }
    return resolve_vip_in_table(reader, at, ret);
}

int cluster_compare_slots(const void *a, const void *b)
{
    return *(const uint16_t *)a - *(const uint16_t *)b;
}

/* Resolves one item of `apart-from`, and adds the slot to the VIP `spec`. */
static int add_vip_to_apart_from_list(struct cluster_reader *reader, const struct document_node *item,
                                      struct vip_spec *spec, int own_slot)
{
    struct vip_settings *settings = &spec->settings;
    struct service_vip vip;
    int slot = cluster_read_vip_name(reader, item, &vip);

    if (slot < 0) {
        return slot;
    }
    if (slot == own_slot) {
        return config_refuse(&reader->config, item, "VIP '%s' cannot be kept apart from itself", item->text);
    }
    for (int i = 0; i < settings->n_apart; i++) {
        if (settings->apart[i] == slot) {
            return config_refuse(&reader->config, item, "VIP '%s' is listed twice", item->text);
        }
    }
    settings->apart[settings->n_apart++] = (uint16_t)slot;
    return 0;
}

int cluster_settle_apart(struct cluster_reader *reader, const struct document_node *map,
                         struct vip_spec *spec, int self)
{
    const struct document_node *list = cluster_place(map, "apart-from");
    struct vip_settings *settings = &spec->settings;

    if (list != map && !config_is_none(list)) {
        FOR_LISTED(item, list) {
            int err = add_vip_to_apart_from_list(reader, item, spec, self);
            if (err != 0) {
                return err;
            }
        }
    }
    qsort(settings->apart, settings->n_apart, sizeof settings->apart[0], cluster_compare_slots);
    return 0;
}

static bool key_names_any_attribute(const char *key, const struct attribute rows[], int n)
{
    FOR_FIRST(row, rows, n) {
        if (config_key_is(row->name, key)) {
            return true;
        }
    }
    return false;
}

int cluster_refuse_both(struct config_reader *reader, const struct document_node *map,
                        const struct attribute rows[], int n, const char *why)
{
    const struct document_node *first = NULL;

    if (map->kind != DOCUMENT_MAP) {
        return 0;
    }
    FOR_VALUES(value, map) {
        if (!key_names_any_attribute(value->key->text, rows, n) || config_is_none(value)) {
            continue;
        }
        if (first != NULL) {
            return config_refuse(reader, value->key,
                                 "'%s' and '%s' are both given: expected only one, because %s",
                                 first->key->text, value->key->text, why);
        }
        first = value;
    }
    return 0;
}
