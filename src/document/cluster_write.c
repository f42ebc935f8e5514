/* The table as a document. What it writes, cluster_read() reads as the same. */

#include <string.h>

#include "document/cluster_document.h"

#include "table/arbiter.h"
#include "table/attribute/type.h"

/* A line for each setting; those of a section are a map. */
static void put_settings(const struct table *table, struct cluster_text *text)
{
    bool is_empty = true;

    buffer_append(&text->to, "settings:");
    for (const struct attribute *row = SETTING_ATTRIBUTES; row < SETTING_ATTRIBUTES + SETTING_ATTRIBUTES_N; row = attribute_next_sibling(row)) {
        bool is_default = text->defaults != NULL && attribute_is_setting_equal(row, &table->settings, text->defaults);

        if (!is_default) {
            buffer_print(&text->to, "\n  %s: ", row->name);
            cluster_put_value(text, row, &table->settings);
            is_empty = false;
        }
    }
    if (is_empty) {
        buffer_append(&text->to, " {}");
    }
    buffer_append(&text->to, "\nvoters: ");
    cluster_put_attributes(text, VOTING_ATTRIBUTES, VOTING_ATTRIBUTES_N, &table->voting);
    buffer_append(&text->to, "\n");
}

static void put_head(struct cluster_text *text, const char *section, bool any)
{
    buffer_print(&text->to, any ? "%s:\n" : "%s: {}\n", section);
}

static void put_object(struct cluster_text *text, const char *name, const struct attribute rows[], int n, const void *of)
{
    buffer_append(&text->to, "  ");
    cluster_put_word(&text->to, name);
    buffer_append(&text->to, ": ");
    cluster_put_attributes(text, rows, n, of);
    buffer_append(&text->to, "\n");
}

static void put_capacities(const struct table *table, struct cluster_text *text)
{
    uint64_t nodes = 0;

    FOR_NODES(slot, table) {
        if (table->nodes[slot].capacity != 0) {
            nodes |= 1ull << slot;
        }
    }
    put_head(text, "nodes", nodes != 0);
    FOR_BITS(slot, nodes) {
        put_object(text, table->nodes[slot].name, &NODE_CAPACITY, 1, &table->nodes[slot].capacity);
    }
}

/* `names` become the section: each is where its object begins. */
static void put_section(struct cluster_text *text, enum object_kind kind, const char *names[], size_t n)
{
    const struct object_type *type = object_get_type(kind);

    cluster_sort_names(names, n);
    put_head(text, type->section, n > 0);
    FOR_FIRST(name, names, n) {
        put_object(text, *name, type->rows, *type->n_rows, *name);
    }
}

static void put_plain_objects(const struct table *table, struct cluster_text *text, enum object_kind kind)
{
    const char *names[OBJECT_PLAIN_SLOTS_MAX];
    size_t n = 0;

    for (int slot = 0; slot < object_get_slots_end(table, kind); slot++) {
        if (object_is_configuration(table, kind, slot)) {
            names[n++] = object_get_name(table, kind, slot);
        }
    }
    put_section(text, kind, names, n);
}

/* A group that only deleted VIPs are in is there for what they run when they are released, and goes with them. Likewise, a group
 * that only managed VIPs are in is no configuration unless it has attributes. */
static void put_groups(const struct table *table, struct cluster_text *text)
{
    const char *names[GROUPS_MAX];
    bool has_vips[GROUPS_MAX] = {false};
    size_t n = 0;

    FOR_VIPS(slot, vip, table) {
        if (vip->group != SLOT_NONE && object_is_configuration(table, OBJECT_VIP, slot)) {
            has_vips[vip->group] = true;
        }
    }
    for (int i = 0; i < GROUPS_MAX; i++) {
        if (has_vips[i] || group_says(&table->groups[i])) {
            names[n++] = table->groups[i].name;
        }
    }
    put_section(text, OBJECT_GROUP, names, n);
}

static int compare_names(const void *a, const void *b, void *table)
{
    const struct table *of = table;

    return strcmp(of->vips[*(const uint16_t *)a].name, of->vips[*(const uint16_t *)b].name);
}

static void put_vips(const struct table *table, struct cluster_text *text)
{
    uint16_t order[VIPS_MAX];
    struct vip_spec spec;
    size_t n = 0;

    for (int slot = 0; slot < table->vips_end; slot++) {
        if (object_is_configuration(table, OBJECT_VIP, slot)) {
            order[n++] = (uint16_t)slot;
        }
    }
    qsort_r(order, n, sizeof order[0], compare_names, (void *)table);
    put_head(text, "vips", n > 0);
    for (size_t i = 0; i < n; i++) {
        cluster_spec(table, order[i], &spec);
        put_object(text, spec.name, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N, &spec);
    }
}

void cluster_write(const struct table *table, struct cluster_text *text)
{
    text->table = table;
    text->is_file = true;
    put_settings(table, text);
    put_capacities(table, text);
    put_plain_objects(table, text, OBJECT_CHECK);
    put_groups(table, text);
    put_vips(table, text);
    FOR_PLAIN_KINDS(kind) {
        if (kind != OBJECT_CHECK) {
            put_plain_objects(table, text, kind);
        }
    }
}
