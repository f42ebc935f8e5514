/* The types of attributes for booleans, keywords, numbers, durations and names. */

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/duration.h"
#include "table/apply/apply.h"
#include "table/attribute/type.h"

#define NUMBER_DIGITS_MAX 11 /* A number with more digits is out of range, and is not converted. */

/* ------------------------------------------------------------------ booleans and keywords */

static int parse_boolean(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;
    bool is_true;

    int err = config_parse_bool(reader, value, &is_true);
    if (err != 0) {
        return err;
    }
    attribute_set_number(row, object, row->type == &ATTRIBUTE_NEGATED_BOOL ? !is_true : is_true);
    return 0;
}

static void format_boolean(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    writer->put_bool(writer, attribute_get_number(row, object) != 0);
}

const struct attribute_type ATTRIBUTE_BOOL = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_BOOL,
    .expects = "true or false",
    .parse = parse_boolean,
    .format = format_boolean,
};

static void format_negated_boolean(struct attribute_writer *writer, const struct attribute *row,
                                   const void *object)
{
    writer->put_bool(writer, attribute_get_number(row, object) == 0);
}

const struct attribute_type ATTRIBUTE_NEGATED_BOOL = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_BOOL,
    .expects = "true or false",
    .parse = parse_boolean,
    .format = format_negated_boolean,
};

static int count_keywords(const struct attribute *row)
{
    int n = 0;

    while (n < ATTRIBUTE_WORDS_MAX && row->words[n] != NULL) {
        n++;
    }
    return n;
}

static const char *describe_keywords(const struct attribute *row, char ret[ATTRIBUTE_EXPECTED_SIZE])
{
    struct buffer text = buffer_from_array(ret, ATTRIBUTE_EXPECTED_SIZE);
    int n = count_keywords(row);

    for (int i = 0; i < n; i++) {
        buffer_append(buffer_append_separator(&text, i == n - 1 ? " or " : ", "), row->words[i]);
    }
    return ret;
}

static int parse_keyword(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;
    int n = count_keywords(row);

    for (int i = 0; i < n; i++) {
        if (streq(value->text, row->words[i]) ||
            (row->is_lenient && strcasecmp(value->text, row->words[i]) == 0)) {
            attribute_set_number(row, object, (uint64_t)i);
            return 0;
        }
    }
    return config_refuse_word(reader, value, FORMAT_TEMP("a value of %s", row->name), row->words, n);
}

static void format_keyword(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    uint64_t index = attribute_get_number(row, object);

    assert(index < (uint64_t)count_keywords(row));
    writer->put_keyword(writer, row->words[index]);
}

const struct attribute_type ATTRIBUTE_WORD = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_WORD,
    .parse = parse_keyword,
    .format = format_keyword,
    .describe = describe_keywords,
};

/* ------------------------------------------------------------------ numbers */

static bool is_number_allowed(const struct attribute *row, unsigned long number)
{
    if (number < row->min) {
        return false;
    }
    if (number > row->max) {
        return false;
    }
    return !row->odd || number % 2 != 0;
}

int cluster_read_number(struct config_reader *reader, const struct document_node *value,
                        const struct attribute *row, uint32_t *ret)
{
    size_t n_digits = strspn(value->text, "0123456789");
    char expected[ATTRIBUTE_EXPECTED_SIZE];
    unsigned long number = UINT32_MAX + 1ul;

    int err = config_refuse_octal(reader, value);
    if (err != 0) {
        return err;
    }
    if (n_digits == 0 || value->text[n_digits] != '\0') {
        return config_refuse(reader, value, "'%.40s' is not a number: expected %s", value->text,
                             attribute_describe_valid_values(row, expected));
    }
    if (value->quoted && !row->is_lenient) {
        return config_refuse(reader, value, "'%.40s' in quotes is not a number: expected %s, without quotes",
                             value->text, attribute_describe_valid_values(row, expected));
    }
    if (n_digits <= NUMBER_DIGITS_MAX) {
        number = strtoul(value->text, NULL, 10);
    }
    if (!is_number_allowed(row, number)) {
        return config_refuse(reader, value, "%.40s is out of range: expected %s", value->text,
                             attribute_describe_valid_values(row, expected));
    }
    *ret = (uint32_t)number;
    return 0;
}

static int parse_number(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;
    uint32_t number = 0;

    int err = cluster_read_number(reader, value, row, &number);
    if (err != 0) {
        return err;
    }
    attribute_set_number(row, object, number);
    return 0;
}

static const char *describe_numbers(const struct attribute *row, char ret[ATTRIBUTE_EXPECTED_SIZE])
{
    return text_format(ret, ATTRIBUTE_EXPECTED_SIZE, "a number from %u to %u", row->min, row->max);
}

static void format_number(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    writer->put_number(writer, attribute_get_number(row, object));
}

/* A default other than 0 is worth seeing. */
static bool is_number_omitted(const struct attribute *row, const void *object)
{
    return (row->is_lenient || row->standard == 0) && attribute_get_number(row, object) == row->standard;
}

const struct attribute_type ATTRIBUTE_NUMBER = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_NUMBER,
    .parse = parse_number,
    .format = format_number,
    .describe = describe_numbers,
    .is_omitted = is_number_omitted,
};

/* ------------------------------------------------------------------ durations */

/* Returns whether `text` is a number without a unit that counts as seconds. */
static bool is_bare_seconds(const struct config_reader *reader, const char *text)
{
    size_t n_digits = strspn(text, "0123456789");

    return reader->key->attribute->is_lenient && config_is_request(reader) && n_digits > 0 &&
           text[n_digits] == '\0';
}

static int read_duration(struct config_reader *reader, const struct document_node *value, uint32_t *ret_ms)
{
    if (!is_bare_seconds(reader, value->text)) {
        return config_read_time(reader, value, ret_ms);
    }
    int err = config_refuse_octal(reader, value);
    if (err != 0) {
        return err;
    }
    struct document_node with_unit = *value;
    with_unit.text = FORMAT_TEMP("%ss", value->text);
    return config_read_time(reader, &with_unit, ret_ms);
}

static bool is_duration_allowed(const struct attribute *row, uint32_t ms)
{
    if (ms == 0 && row->or_zero) {
        return true;
    }
    if (ms < row->min) {
        return false;
    }
    return ms <= row->max;
}

static int parse_duration(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;
    uint32_t ms = 0;

    int err = read_duration(reader, value, &ms);
    if (err != 0) {
        return err;
    }
    if (!is_duration_allowed(row, ms)) {
        char expected[ATTRIBUTE_EXPECTED_SIZE];
        char duration[DURATION_TEXT_SIZE];
        const char *shown = value->text;

        /* UINT32_MAX stands for every duration that is too long to be represented. */
        if (ms < UINT32_MAX) {
            shown = duration_format(ms, DURATION_DAYS, duration);
        }
        return config_refuse(reader, value, "%.40s is out of range: expected %s", shown,
                             attribute_describe_valid_values(row, expected));
    }
    attribute_set_number(row, object, ms);
    return 0;
}

static const char *describe_durations(const struct attribute *row, char ret[ATTRIBUTE_EXPECTED_SIZE])
{
    char min[DURATION_TEXT_SIZE];
    char max[DURATION_TEXT_SIZE];

    return text_format(ret, ATTRIBUTE_EXPECTED_SIZE, "a time from %s to %s",
                       duration_format(row->min, DURATION_DAYS, min),
                       duration_format(row->max, DURATION_DAYS, max));
}

static void format_duration(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    uint32_t ms = (uint32_t)attribute_get_number(row, object);
    char text[DURATION_TEXT_SIZE];

    if (writer->is_reply) {
        writer->put_number(writer, ms);
    } else if (row->is_lenient) {
        writer->put_keyword(writer, duration_format(ms, DURATION_SECONDS, text));
    } else {
        writer->put_keyword(writer, duration_format(ms, DURATION_MINUTES, text));
    }
}

static bool is_duration_omitted(const struct attribute *row, const void *object)
{
    return row->is_lenient && attribute_get_number(row, object) == row->standard;
}

const struct attribute_type ATTRIBUTE_TIME = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_TIME,
    .parse = parse_duration,
    .format = format_duration,
    .describe = describe_durations,
    .is_omitted = is_duration_omitted,
};

/* ------------------------------------------------------------------ names */

static int parse_vip_name(struct config_reader *reader, const struct document_node *value, void *object)
{
    return cluster_read_name(reader, value, "a VIP", attribute_get_parsed_field(reader, object));
}

const struct attribute_type ATTRIBUTE_NAME = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_WORD,
    .expects = "a name",
    .parse = parse_vip_name,
    .format = attribute_format_string,
};

static int parse_group_name(struct config_reader *reader, const struct document_node *value, void *object)
{
    return cluster_read_name(reader, value, "a group", attribute_get_parsed_field(reader, object));
}

const struct attribute_type ATTRIBUTE_GROUP = {
    .kinds = CONFIG_SCALAR | CONFIG_NONE,
    .form = FORM_TEXT,
    .expects = "a group name",
    .parse = parse_group_name,
    .format = attribute_format_string,
};

static int parse_manager(struct config_reader *reader, const struct document_node *value, void *object)
{
    char *manager = attribute_get_parsed_field(reader, object);

    if (config_is_none(value)) {
        memset(manager, 0, NAME_SIZE);
        return 0;
    }
    if (!config_is_request(reader)) {
        return config_refuse(reader, value,
                             "a document cannot contain a managed object: expected no 'managed-by', which "
                             "only a command can set");
    }
    return cluster_read_name(reader, value, "a managing program", manager);
}

static bool validate_manager(const struct apply *apply, const struct attribute *row, const void *object)
{
    return check_manager(apply, attribute_get_field(row, object));
}

const struct attribute_type ATTRIBUTE_MANAGER = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_TEXT,
    .expects = "the name of a program, or none",
    .parse = parse_manager,
    .format = attribute_format_string,
    .validate = validate_manager,
};
