/* The types of attributes whose values are maps of other attributes. */

#include <string.h>

#include "table/attribute/type.h"
#include "table/format.h"
#include "table/timing.h"

/* ------------------------------------------------------------------ sections */

/*
 * Parses a map such as `announce: {count: 5}`. The permitted keys are described by the rows that follow the
 * attribute's own row; the attribute's `max` is their number.
 */
static int parse_nested_attributes(struct config_reader *reader, const struct document_node *value,
                                   void *object)
{
    const struct attribute *row = reader->key->attribute;
    struct config_key keys[ATTRIBUTES_MAX];
    int n_keys = cluster_keys(row + 1, (int)row->max, keys);

    return config_read_map(reader, value, keys, n_keys, object, NULL);
}

static void format_section(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    attribute_format_map(writer, row + 1, (int)row->max, object);
}

static bool is_section_omitted(const struct attribute *row, const void *object)
{
    for (uint32_t i = 1; i <= row->max; i++) {
        if (!attribute_is_omitted(&row[i], object)) {
            return false;
        }
    }
    return true;
}

static bool are_sections_equal(const struct attribute *row, const void *a, const void *b)
{
    return true; /* A section has no value of its own. Its rows are compared one by one. */
}

const struct attribute_type ATTRIBUTE_SECTION = {
    .kinds = CONFIG_MAP,
    .parse = parse_nested_attributes,
    .format = format_section,
    .is_omitted = is_section_omitted,
    .equal = are_sections_equal,
};

/* ------------------------------------------------------------------ timing */

/*
 * Parses the setting `timing`, the profile of heartbeat and lease times, into a struct settings. It has the
 * same syntax as in the node's file.
 */
static int parse_timing_setting(struct config_reader *reader, const struct document_node *value, void *object)
{
    struct settings *settings = object;
    struct timing timing = settings->timing;
    struct timing_range range = settings->range;

    int err = config_parse_chosen_timing(reader, value, &timing, &range);
    if (err != 0) {
        return err;
    }
    settings->timing = timing;
    settings->range = range;
    return 0;
}

static bool are_timing_ranges_equal(const struct timing_range *a, const struct timing_range *b)
{
    return a->fastest_ms == b->fastest_ms && a->slowest_ms == b->slowest_ms;
}

static void format_automatic_timing(struct attribute_writer *writer, const struct timing_range *range)
{
    const struct timing_range default_range = timing_range_default();

    if (are_timing_ranges_equal(range, &default_range)) {
        writer->put_keyword(writer, "auto");
        return;
    }
    writer->begin_map(writer);
    writer->put_key(writer, "fastest");
    writer->put_keyword(writer, timing_get_step_name(range->fastest_ms));
    writer->put_key(writer, "slowest");
    writer->put_keyword(writer, timing_get_step_name(range->slowest_ms));
    writer->end(writer);
}

static void format_timing_setting(struct attribute_writer *writer, const struct attribute *row,
                                  const void *object)
{
    const struct settings *settings = object;
    char name[TIMING_TEXT_SIZE];

    timing_format(&settings->timing, name);
    if (timing_is_auto(settings)) {
        format_automatic_timing(writer, &settings->range);
    } else if (timing_find_profile(name) != NULL) {
        writer->put_keyword(writer, name);
    } else {
        attribute_format_map(writer, TIMING_ATTRIBUTES, TIMING_ATTRIBUTES_N, &settings->timing);
    }
}

static bool are_timing_settings_equal(const struct attribute *row, const void *a, const void *b)
{
    const struct settings *in_a = a;
    const struct settings *in_b = b;

    return timing_equal(&in_a->timing, &in_b->timing) && are_timing_ranges_equal(&in_a->range, &in_b->range);
}

const struct attribute_type ATTRIBUTE_TIMING = {
    .kinds = CONFIG_SCALAR | CONFIG_MAP,
    .expects = "fast, default, wan, auto or a map of durations",
    .parse = parse_timing_setting,
    .format = format_timing_setting,
    .equal = are_timing_settings_equal,
};
