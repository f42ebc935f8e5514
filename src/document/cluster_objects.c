/* Reads the sections of a cluster document that have plain objects (table/object.h), and compares them with
 * the table. */

#include <stdlib.h>
#include <string.h>

#include "document/cluster_read_private.h"

/* How a document gives the objects of one plain kind. */
struct document_kind_row
{
    cluster_reads *read;
    const char *example;

    /* This optional function completes and validates an object once the document's VIPs have their slots. */
    int (*settle)(struct cluster_reader *reader, struct wanted_object *wanted);

    /* This optional function refuses to delete an object that something outside the document refers to. */
    int (*validate_deletion)(struct cluster_reader *reader, int slot);
};

static const struct document_kind_row KINDS[] = {
    [OBJECT_CHECK] = {cluster_read_check, "{tcp: \"127.0.0.1:5432\"},", NULL, cluster_refuse_required_check},
    [OBJECT_SERVICE] = {cluster_read_service, "{vips: [web], ports: [443], to: [10.0.0.11]},",
                        cluster_settle_service, NULL},
    [OBJECT_NOTIFICATION] = {cluster_read_receiver, "{mail: ops@example.com},", cluster_settle_url, NULL},
};
static_assert(countof(KINDS) == OBJECT_PLAIN_KINDS_N, "each plain kind has a row");

cluster_reads *cluster_get_object_reader(enum object_kind kind)
{
    return KINDS[kind].read;
}

/* ------------------------------------------------------------------ reading */

static bool map_has_key(const struct document_node *map, const char *key)
{
    FOR_VALUES(value, map) {
        if (streq(value->key->text, key)) {
            return true;
        }
    }
    return false;
}

/* Returns a slot that no check of the document has yet. That is an empty one, or else that of a check which
 * the `section` deletes. Returns SLOT_NONE if there is none. */
static int find_slot_for_new_check(const struct cluster_reader *reader, const struct document_node *section)
{
    const struct table *table = reader->table;
    int vacated = SLOT_NONE;

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        if (reader->check_names[slot] == NULL || reader->check_names[slot][0] != '\0') {
            continue;
        }
        if (!object_exists(table, OBJECT_CHECK, slot)) {
            return slot;
        }
        if (!map_has_key(section, table->checks[slot].spec.name)) {
            vacated = slot;
        }
    }
    return vacated;
}

static int assign_check_slot(struct cluster_reader *reader, const struct document_node *section,
                             struct wanted_object *check)
{
    int slot = table_check_by_name(reader->table, check->spec.name);

    if (slot == SLOT_NONE) {
        slot = find_slot_for_new_check(reader, section);
    }
    if (slot == SLOT_NONE) {
        return config_refuse(&reader->config, check->at->key,
                             "cannot add check '%s': expected at most %d checks", check->spec.name,
                             CHECKS_MAX);
    }
    check->slot = (uint8_t)slot;
    reader->check_names[slot] = check->spec.name;
    return 0;
}

static int read_object(struct cluster_reader *reader, enum object_kind kind, const struct document_node *item,
                       struct wanted_object *ret)
{
    const struct object_type *type = object_get_type(kind);

    memset(ret, 0, sizeof *ret);
    type->init(&ret->spec);
    ret->at = item;
    int err = cluster_read_item(&reader->config, item, type->name, KINDS[kind].example, ret->spec.name);
    if (err != 0) {
        return err;
    }
    err = cluster_refuse_managed_name(reader, kind, item, ret->spec.name);
    if (err != 0) {
        return err;
    }
    return KINDS[kind].read(reader, item, &ret->spec);
}

int cluster_parse_section(struct config_reader *config, const struct document_node *value, void *field)
{
    struct cluster_reader *reader = cluster_of(config);
    struct wanted_section *section = field;
    enum object_kind kind = (enum object_kind)(section - reader->into->sections);
    const struct object_type *type = object_get_type(kind);

    if (section->is_given) {
        return 0; /* The checks are read before the other sections. */
    }
    section->is_given = true;
    if (kind == OBJECT_CHECK) {
        for (int slot = 0; slot < CHECKS_MAX; slot++) {
            reader->check_names[slot] = object_is_managed(reader->table, OBJECT_CHECK, slot) ? NULL : "";
        }
    } else if (value->n > type->n_slots) {
        return config_refuse(config, value, "%d %s: expected at most %d", value->n, type->section,
                             type->n_slots);
    }
    FOR_VALUES(item, value) {
        struct wanted_object *wanted = &section->objects[section->n];

        int err = read_object(reader, kind, item, wanted);
        if (config_defer_error(config, err) != 0) {
            return err;
        }
        wanted->is_invalid = err != 0;
        if (wanted->spec.name[0] == '\0') {
            continue;
        }
        err = kind == OBJECT_CHECK ? assign_check_slot(reader, value, wanted) : 0;
        if (err != 0) {
            return config_defer_error(config, err);
        }
        section->n++;
    }
    return 0;
}

/* ------------------------------------------------------------------ comparing */

static int compare_items(const void *a, const void *b)
{
    const struct object_item *left = a;
    const struct object_item *right = b;

    return strcmp(left->spec.name, right->spec.name);
}

/* A check that is deleted precedes the one that gets its slot. */
static int compare_checks(const void *a, const void *b)
{
    const struct object_item *left = a;
    const struct object_item *right = b;

    return left->slot != right->slot ? left->slot - right->slot : right->gone - left->gone;
}

static bool section_has_name(const struct wanted_section *section, const char *name)
{
    FOR_FIRST(wanted, section->objects, section->n) {
        if (streq(wanted->spec.name, name)) {
            return true;
        }
    }
    return false;
}

static void append_item(struct cluster_document *document, enum object_kind kind, int slot, const void *spec,
                        bool is_deletion)
{
    struct object_item *item = &document->sections[kind].changes[document->changes.objects[kind].n++];

    *item = (struct object_item){.slot = kind == OBJECT_CHECK ? (uint8_t)slot : 0, .gone = is_deletion};
    memcpy(&item->spec, spec, object_get_type(kind)->spec_size);
}

static int list_deletions(struct cluster_reader *reader, enum object_kind kind)
{
    for (int slot = 0; slot < object_get_slots_end(reader->table, kind); slot++) {
        const char *name = object_get_name(reader->table, kind, slot);

        if (!object_is_configuration(reader->table, kind, slot) ||
            section_has_name(&reader->into->sections[kind], name)) {
            continue;
        }
        int err = KINDS[kind].validate_deletion != NULL ? KINDS[kind].validate_deletion(reader, slot) : 0;
        if (err != 0) {
            return err;
        }
        append_item(reader->into, kind, slot, name, true);
    }
    return 0;
}

int cluster_compare_section(struct cluster_reader *reader, enum object_kind kind)
{
    struct cluster_document *document = reader->into;
    struct wanted_section *section = &document->sections[kind];

    document->changes.objects[kind] = (struct object_list){.items = section->changes};
    if (!section->is_given) {
        return 0;
    }
    FOR_FIRST(wanted, section->objects, section->n) {
        if (!wanted->is_invalid && KINDS[kind].settle != NULL) {
            int err = KINDS[kind].settle(reader, wanted);
            if (config_defer_error(&reader->config, err) != 0) {
                return err;
            }
            wanted->is_invalid = err != 0;
        }
        if (wanted->is_invalid) {
            continue;
        }
        const void *current = object_find(reader->table, kind, wanted->spec.name);
        if (current == NULL || !object_get_type(kind)->is_equal(current, &wanted->spec)) {
            append_item(document, kind, wanted->slot, &wanted->spec, false);
        }
    }
    int err = list_deletions(reader, kind);
    if (err != 0) {
        return err;
    }
    qsort(section->changes, document->changes.objects[kind].n, sizeof section->changes[0],
          kind == OBJECT_CHECK ? compare_checks : compare_items);
    return 0;
}
