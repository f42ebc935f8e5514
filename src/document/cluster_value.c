/* Writes the values of attributes in YAML's flow style. */

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/yaml_scalar.h"
#include "document/cluster_document.h"

/* A name or an address; in quotes where a reader could take it for something else. */
void cluster_put_word(struct buffer *to, const char *word)
{
    yaml_append_scalar(to, word);
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Whatever has a slot is written in the order of names: equal clusters have equal texts. */
void cluster_sort_names(const char *names[], size_t n)
{
    qsort(names, n, sizeof names[0], compare_texts);
}

const char *cluster_vip_name(const struct table *table, const struct cluster_document *document, int slot)
{
    if (document == NULL || !document->has_vips || object_is_managed(table, OBJECT_VIP, slot)) {
        return table->vips[slot].name;
    }
    return document->vips[document->by_slot[slot]].item.spec.name;
}

const char *cluster_check_name(const struct table *table, const struct cluster_document *document, int slot)
{
    if (document != NULL) {
        FOR_FIRST(check, document->sections[OBJECT_CHECK].objects, document->sections[OBJECT_CHECK].n) {
            if (check->slot == slot) {
                return check->spec.name;
            }
        }
    }
    return table->checks[slot].spec.name;
}

#define NAMES_MAX 64 /* No attribute lists more VIPs or checks. */

struct yaml_writer
{
    struct attribute_writer writer;
    struct cluster_text *text;
    bool needs_comma; /* The next key or item is not the first one of its map or list. */
    int depth;
    const char *closers[ATTRIBUTE_DEPTH_MAX];
};

static struct yaml_writer *get_yaml_writer(struct attribute_writer *writer)
{
    return (struct yaml_writer *)writer;
}

/* Writes the comma before a value, if it needs one. Returns the buffer for the value. */
static struct buffer *begin_value(struct attribute_writer *writer)
{
    struct yaml_writer *yaml = get_yaml_writer(writer);

    if (yaml->needs_comma) {
        buffer_append(&yaml->text->to, ", ");
    }
    yaml->needs_comma = true;
    return &yaml->text->to;
}

static void put_string(struct attribute_writer *writer, const char *text)
{
    yaml_append_scalar(begin_value(writer), text);
}

static void put_keyword(struct attribute_writer *writer, const char *text)
{
    buffer_append(begin_value(writer), text);
}

static void put_bool(struct attribute_writer *writer, bool value)
{
    put_keyword(writer, value ? "true" : "false");
}

static void put_number(struct attribute_writer *writer, uint64_t number)
{
    buffer_print(begin_value(writer), "%ju", number);
}

static void begin_collection(struct attribute_writer *writer, const char *opener, const char *closer)
{
    struct yaml_writer *yaml = get_yaml_writer(writer);

    assert(yaml->depth < ATTRIBUTE_DEPTH_MAX);
    put_keyword(writer, opener);
    yaml->closers[yaml->depth++] = closer;
    yaml->needs_comma = false;
}

static void begin_list(struct attribute_writer *writer)
{
    begin_collection(writer, "[", "]");
}

static void begin_map(struct attribute_writer *writer)
{
    begin_collection(writer, "{", "}");
}

static void end_collection(struct attribute_writer *writer)
{
    struct yaml_writer *yaml = get_yaml_writer(writer);

    assert(yaml->depth > 0);
    buffer_append(&yaml->text->to, yaml->closers[--yaml->depth]);
    yaml->needs_comma = true;
}

/* Returns whether a line break precedes the key, so that the settings `timing` and `bgp` fit into 80 columns. */
static bool begins_new_line(const struct yaml_writer *yaml, const char *key)
{
    return yaml->text->is_file && yaml->depth == 1 && (streq(key, "margin") || streq(key, "as-path"));
}

static void put_key(struct attribute_writer *writer, const char *key)
{
    struct yaml_writer *yaml = get_yaml_writer(writer);
    struct buffer *to = &yaml->text->to;

    if (yaml->needs_comma) {
        buffer_append(to, begins_new_line(yaml, key) ? ",\n    " : ", ");
    }
    yaml_append_scalar(to, key);
    buffer_append(to, ": ");
    yaml->needs_comma = false;
}

static void put_sorted_names(struct attribute_writer *writer, const char *names[], size_t n)
{
    cluster_sort_names(names, n);
    begin_list(writer);
    for (size_t i = 0; i < n; i++) {
        put_string(writer, names[i]);
    }
    end_collection(writer);
}

static void put_vips(struct attribute_writer *writer, const uint16_t slots[], size_t n)
{
    const char *names[NAMES_MAX];

    assert(n <= NAMES_MAX);
    for (size_t i = 0; i < n; i++) {
        names[i] = cluster_vip_name(writer->table, get_yaml_writer(writer)->text->document, slots[i]);
    }
    put_sorted_names(writer, names, n);
}

static void put_checks(struct attribute_writer *writer, uint64_t slots)
{
    const char *names[NAMES_MAX];
    size_t n = 0;

    FOR_BITS(slot, slots) {
        names[n++] = cluster_check_name(writer->table, get_yaml_writer(writer)->text->document, slot);
    }
    put_sorted_names(writer, names, n);
}

static struct yaml_writer make_yaml_writer(struct cluster_text *text)
{
    const struct attribute_writer writer = {
        .table = text->table,
        .is_file = text->is_file,
        .hides_secrets = text->hides,
        .defaults = text->defaults,
        .put_string = put_string,
        .put_keyword = put_keyword,
        .put_bool = put_bool,
        .put_number = put_number,
        .put_vips = put_vips,
        .put_checks = put_checks,
        .begin_list = begin_list,
        .begin_map = begin_map,
        .put_key = put_key,
        .end = end_collection,
    };

    return (struct yaml_writer){.writer = writer, .text = text};
}

void cluster_put_value(struct cluster_text *text, const struct attribute *row, const void *of)
{
    struct yaml_writer yaml = make_yaml_writer(text);

    row->type->format(&yaml.writer, row, of);
}

void cluster_put_attributes(struct cluster_text *text, const struct attribute rows[], int n, const void *of)
{
    struct yaml_writer yaml = make_yaml_writer(text);

    attribute_format_map(&yaml.writer, rows, n, of);
}

void cluster_value(const struct table *table, const struct cluster_document *document, const struct attribute *row, const void *of, char ret[CLUSTER_VALUE_SIZE])
{
    struct cluster_text text = {.to = buffer_from_array(ret, CLUSTER_VALUE_SIZE), .table = table, .document = document, .hides = true};

    if (of == NULL) {
        return;
    }
    of = (const char *)of + attribute_get_struct_offset(row);
    if (!attribute_is_omitted(row, of)) {
        cluster_put_value(&text, row, of);
    }
}
