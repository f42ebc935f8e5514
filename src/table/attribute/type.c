/* Parses, formats and compares any attribute by calling the functions of its type. */

#include <assert.h>
#include <string.h>

#include "base/buffer.h"
#include "table/attribute/type.h"
#include "table/stored/defaults.h"

#define QUOTED_ITEM_MAX_LEN 60 /* number of characters of an invalid item that a message shows */
#define LIST_ITEM_SIZE 1024
static_assert(ROUTES_SIZE <= LIST_ITEM_SIZE && RECEIVER_TARGET_SIZE <= LIST_ITEM_SIZE,
              "the longest lists fit");

/* ------------------------------------------------------------------ comparing */

static bool is_empty_or_default(const struct attribute *row, const void *object)
{
    if (row->n_offset != 0) {
        return attribute_count_items(row, object) == 0;
    }
    const char *string = attribute_get_string(row, object);
    if (string != NULL) {
        return string[0] == '\0';
    }
    return attribute_get_number(row, object) == row->standard;
}

static bool is_setting(const struct attribute *row)
{
    return row >= SETTING_ATTRIBUTES && row < SETTING_ATTRIBUTES + SETTING_ATTRIBUTES_N;
}

bool attribute_is_omitted(const struct attribute *row, const void *object)
{
    if (is_setting(row)) {
        /* The JSON of a diff has null for an unused setting of format 6 or later. */
        return row->since >= 6 && defaults_find_change(row) == NULL && is_empty_or_default(row, object);
    }
    if (row->role_offset != 0 && *(const bool *)((const char *)object + row->role_offset)) {
        return false;
    }
    if (row->type->is_omitted != NULL) {
        return row->type->is_omitted(row, object);
    }
    return is_empty_or_default(row, object);
}

bool attribute_is_equal(const struct attribute *row, const void *a, const void *b)
{
    if (row->type->equal != NULL) {
        return row->type->equal(row, a, b);
    }
    assert(row->size > 0);
    const char *string = attribute_get_string(row, a);
    if (string != NULL) {
        return strncmp(string, attribute_get_field(row, b), row->size) == 0;
    }
    return attribute_get_number(row, a) == attribute_get_number(row, b);
}

bool attribute_is_setting_equal(const struct attribute *row, const struct settings *a,
                                const struct settings *b)
{
    for (const struct attribute *inner = row; inner < attribute_next_sibling(row); inner++) {
        if (!attribute_is_equal(inner, a, b)) {
            return false;
        }
    }
    return true;
}

void attribute_copy(const struct attribute *row, void *to, const void *from)
{
    if (row->type->copy != NULL) {
        row->type->copy(row, to, from);
        return;
    }
    assert(row->size > 0);
    memcpy((char *)to + row->offset, attribute_get_field(row, from), row->size);
}

/* ------------------------------------------------------------------ parsing */

const char *attribute_describe_valid_values(const struct attribute *attribute,
                                            char ret[ATTRIBUTE_EXPECTED_SIZE])
{
    if (attribute->expected != NULL) {
        return attribute->expected;
    }
    if (attribute->type->describe != NULL) {
        return attribute->type->describe(attribute, ret);
    }
    assert(attribute->type->expects != NULL);
    return attribute->type->expects;
}

const char *attribute_add_item(const struct attribute *row, void *object, const char *text)
{
    const char *invalid = NULL;

    assert(row->type->add_item != NULL);
    return row->type->add_item(row, object, text, &invalid);
}

int attribute_parse_item(struct config_reader *reader, const struct document_node *at, const char *text,
                         void *object)
{
    const struct attribute *row = reader->key->attribute;
    const char *invalid = NULL;
    const char *problem = row->type->add_item(row, object, text, &invalid);

    if (problem == NULL) {
        return 0;
    }
    if (row->type->secret_name != NULL) {
        return config_refuse(reader, at, "%s %s",
                             problem == row->expected ? "expected" : row->type->secret_name, problem);
    }
    if (problem == row->expected) {
        return config_refuse(reader, at, "expected %s, found '%.*s'", problem, QUOTED_ITEM_MAX_LEN, text);
    }
    if (invalid == NULL) {
        return config_refuse(reader, at, "'%.*s' %s", QUOTED_ITEM_MAX_LEN, text, problem);
    }
    int len = (int)strcspn(invalid, ",");
    return config_refuse(reader, at, "'%.*s' %s", MIN(len, QUOTED_ITEM_MAX_LEN), invalid, problem);
}

/* Calls `parse` for a string, or for each string of a list. */
static int parse_each_string(struct config_reader *reader, const struct document_node *value, void *object,
                             config_parser *parse)
{
    char text[ATTRIBUTE_EXPECTED_SIZE];
    const char *expected = attribute_describe_valid_values(reader->key->attribute, text);

    if (value->kind == DOCUMENT_MAP) {
        return cluster_read_scalar(reader, value, expected);
    }
    FOR_LISTED(item, value) {
        int err = cluster_read_scalar(reader, item, expected);
        if (err != 0) {
            return err;
        }
        err = parse(reader, item, object);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

static int parse_string_as_item(struct config_reader *reader, const struct document_node *value, void *object)
{
    return attribute_parse_item(reader, value, value->text, object);
}

int attribute_parse_items(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;

    if (row->type->clear != NULL) {
        row->type->clear(row, object);
    }
    return parse_each_string(reader, value, object, parse_string_as_item);
}

/* Returns whether a value other than the default must be rejected here, because the cluster's format is older
 * than the attribute. */
static bool attribute_needs_newer_format(struct config_reader *reader, const struct attribute *row)
{
    /* This test comes first because there is no cluster table while a node's configuration file is parsed. */
    if (row->since == 0) {
        return false;
    }
    /* cluster_read_vip() validates the attributes of a VIP in a request, and rejects even the default value.
     */
    if (row->bit != 0 && config_is_request(reader)) {
        return false;
    }
    return row->since > cluster_of(reader)->table->format;
}

static bool attribute_has_default_value(const struct attribute *row, const void *object, uint32_t format)
{
    if (row->size > sizeof(uint64_t)) {
        return is_empty_or_default(row, object);
    }
    return attribute_get_number(row, object) == defaults_get_value(row, format);
}

/* Parses any attribute with the parser for its type, and rejects a value that the cluster's format cannot
 * store. */
static int parse_attribute(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;
    int err;

    /* A request repeats the value of a lenient attribute as often as its option was given. */
    if (row->is_lenient && (row->type->kinds & (CONFIG_LIST | CONFIG_MAP)) == 0) {
        err = parse_each_string(reader, value, object, row->type->parse);
    } else {
        err = row->type->parse(reader, value, object);
    }
    if (err != 0) {
        return err;
    }
    if (row->standard_since != 0 && row->standard_since > cluster_of(reader)->table->format &&
        attribute_get_number(row, object) == row->standard) {
        return cluster_refuse_format(cluster_of(reader), value, row->standard_since);
    }
    if (attribute_needs_newer_format(reader, row) &&
        !attribute_has_default_value(row, object, cluster_of(reader)->table->format)) {
        return cluster_refuse_format(cluster_of(reader), value, row->since);
    }
    return 0;
}

int cluster_keys(const struct attribute rows[], int n, struct config_key ret[])
{
    int n_keys = 0;

    for (const struct attribute *row = rows; row < rows + n; row = attribute_next_sibling(row)) {
        unsigned kinds = row->type->kinds;

        if (row->is_lenient) {
            kinds |= CONFIG_NONE | CONFIG_AS_GIVEN;
        }
        if (row->type == &ATTRIBUTE_SECTION && row->or_zero) {
            kinds |= CONFIG_NONE;
        }
        ret[n_keys++] = (struct config_key){
            .name = attribute_get_short_name(row),
            .kinds = kinds,
            .parse = parse_attribute,
            .offset = attribute_get_struct_offset(row),
            .expects = row->type->expects,
            .help = row->help,
            .attribute = row,
        };
    }
    return n_keys;
}

/* ------------------------------------------------------------------ formatting */

void attribute_format_string(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    writer->put_string(writer, attribute_get_field(row, object));
}

void attribute_format_comma_list(struct attribute_writer *writer, const struct attribute *row,
                                 const void *object)
{
    const char *rest = attribute_get_field(row, object);
    char item[LIST_ITEM_SIZE];

    writer->begin_list(writer);
    while (*rest != '\0') {
        int len = (int)strcspn(rest, ",");

        writer->put_string(writer, text_format(item, sizeof item, "%.*s", len, rest));
        rest += len;
        if (*rest == ',') {
            rest++;
        }
    }
    writer->end(writer);
}

static bool is_left_out_of_map(const struct attribute_writer *writer, const struct attribute *row,
                               const void *object)
{
    /* An object's name is the key of its map. */
    if (row->type == &ATTRIBUTE_NAME || row->since > writer->table->format) {
        return true;
    }
    if (is_setting(row)) {
        return writer->defaults != NULL && attribute_is_setting_equal(row, object, writer->defaults);
    }
    return !row->is_always_exported && attribute_is_omitted(row, object);
}

void attribute_format_map(struct attribute_writer *writer, const struct attribute rows[], int n,
                          const void *object)
{
    writer->begin_map(writer);
    for (const struct attribute *row = rows; row < rows + n; row = attribute_next_sibling(row)) {
        const void *part = (const char *)object + attribute_get_struct_offset(row);

        if (is_left_out_of_map(writer, row, part)) {
            continue;
        }
        writer->put_key(writer, attribute_get_short_name(row));
        row->type->format(writer, row, part);
    }
    writer->end(writer);
}
