/* Values as they stand in a document: words, lists, and those of attributes, by their rows. What they write, cluster_attribute.c reads as the same. */

#include <stdlib.h>
#include <string.h>

#include "base/yaml_scalar.h"
#include "document/cluster_document.h"
#include "table/defaults.h"
#include "table/service_text.h"
#include "table/timing.h"
#include "table/vmac.h"

/* A name or an address; in quotes where a reader could take it for something else. */
void cluster_put_word(struct buffer *to, const char *word)
{
    yaml_append_scalar(to, word);
}

static void put_ms(struct buffer *to, uint32_t ms)
{
    if (ms % 60000 == 0 && ms > 60000) {
        buffer_print(to, "%um", ms / 60000);
    } else if (ms % 1000 == 0) {
        buffer_print(to, "%us", ms / 1000);
    } else {
        buffer_print(to, "%ums", ms);
    }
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

/* "[a, b]" of "a,b" */
static void put_list(struct buffer *to, const char *list)
{
    char item[ROUTES_SIZE];

    buffer_append(to, "[");
    for (const char *at = list; *at != '\0';) {
        int n = (int)strcspn(at, ",");
        TEXT_PRINT(item, "%.*s", n, at);
        buffer_append(to, at > list ? ", " : "");
        cluster_put_word(to, item);
        at += n;
        if (*at == ',') {
            at++;
        }
    }
    buffer_append(to, "]");
}

const char *cluster_vip_name(const struct table *table, const struct cluster_document *document, int slot)
{
    return document != NULL && document->has_vips ? document->vips[document->by_slot[slot]].item.spec.name : table->vips[slot].name;
}

const char *cluster_check_name(const struct table *table, const struct cluster_document *document, int slot)
{
    return document != NULL && document->has_checks ? document->checks[slot].spec.name : table->checks[slot].spec.name;
}

/* ------------------------------------------------------------------ by type: `of` is the struct that the row is of */

const char *cluster_failback(uint32_t failback_ms, char ret[CLUSTER_SETTING_SIZE])
{
    struct buffer to = buffer_from_array(ret, CLUSTER_SETTING_SIZE);

    if (failback_ms == 0) {
        buffer_append(&to, "never");
    } else if (failback_ms == 1) {
        buffer_append(&to, "auto");
    } else {
        buffer_append(&to, "after ");
        put_ms(&to, failback_ms);
    }
    return ret;
}

/* Of a set of nodes, in the order of their slots, or of checks, or of `n` VIPs. */
static void put_names(struct cluster_text *text, enum attribute_type type, uint64_t set, const uint16_t vips[], size_t n)
{
    const char *names[64];

    for (size_t i = 0; i < n; i++) {
        names[i] = cluster_vip_name(text->table, text->document, vips[i]);
    }
    FOR_BITS(slot, set) {
        names[n++] = type == ATTRIBUTE_NODES ? text->table->nodes[slot].name : cluster_check_name(text->table, text->document, slot);
    }
    if (type != ATTRIBUTE_NODES) {
        cluster_sort_names(names, n);
    }
    buffer_append(&text->to, "[");
    for (size_t i = 0; i < n; i++) {
        buffer_append(&text->to, i > 0 ? ", " : "");
        cluster_put_word(&text->to, names[i]);
    }
    buffer_append(&text->to, "]");
}

static void put_prefers(struct buffer *to, const struct table *table, const struct prefer prefers[], int n)
{
    buffer_append(to, "{");
    for (int i = 0; i < n; i++) {
        cluster_put_word(to, table->nodes[prefers[i].node].name);
        buffer_print(to, ": %u%s", prefers[i].weight, i + 1 < n ? ", " : "");
    }
    buffer_append(to, "}");
}

/* {after-take: {run: notify, timeout: 5s}}; a hook with the default timeout is its name alone */
static void put_hooks(struct buffer *to, const struct hook hooks[HOOK_POINTS_N])
{
    const char *between = "{";

    for (int i = 0; i < HOOK_POINTS_N; i++) {
        bool usual = hooks[i].timeout_ms == HOOK_TIMEOUT_DEFAULT_MS;

        if (hooks[i].program[0] == '\0') {
            continue;
        }
        buffer_print(to, usual ? "%s%s: " : "%s%s: {run: ", between, hook_point_text((enum hook_point)i));
        cluster_put_word(to, hooks[i].program);
        if (!usual) {
            buffer_append(to, ", timeout: ");
            put_ms(to, hooks[i].timeout_ms);
            buffer_append(to, "}");
        }
        between = ", ";
    }
    buffer_append(to, "}");
}

/* A profile's name, or all that there is to say; `auto`, with its bounds where they are not the usual ones. */
static void put_timing(struct cluster_text *text, const struct settings *settings)
{
    const struct timing_range *range = &settings->range, usual = timing_range_default();
    char name[TIMING_TEXT_SIZE];

    timing_format(&settings->timing, name);
    if (timing_is_auto(settings)) {
        buffer_print(&text->to, range->fastest_ms == usual.fastest_ms && range->slowest_ms == usual.slowest_ms ? "auto" : "{fastest: %s, slowest: %s}",
                     timing_get_step_name(range->fastest_ms), timing_get_step_name(range->slowest_ms));
    } else if (timing_find_profile(name) != NULL) {
        buffer_append(&text->to, name);
    } else {
        cluster_put_attributes(text, TIMING_ATTRIBUTES, TIMING_ATTRIBUTES_N, &settings->timing);
    }
}

/* Returns true if the attribute is an empty list, an empty string, or a number with its default value. */
static bool is_empty_or_default_number(const struct attribute *row, const void *of, bool can_omit_number)
{
    if (row->n_offset != 0) {
        return *((const uint8_t *)of + row->n_offset) == 0;
    }
    if (row->size > sizeof(uint64_t)) {
        return *((const char *)of + row->offset) == '\0';
    }
    return can_omit_number && attribute_get_number(row, of) == row->standard;
}

/* Settings, times and counts are written always: what they are is worth seeing. What is written as a text says so itself. */
bool cluster_is_default(const struct attribute *row, const void *of)
{
    if (row >= SETTING_ATTRIBUTES && row < SETTING_ATTRIBUTES + SETTING_ATTRIBUTES_N) {
        if (defaults_find_change(row) != NULL) {
            return false; /* A document without this setting would not restore it. */
        }
        /* Settings of format 6 are left out, so that an older version can read the document of a cluster that does not use them. */
        return row->since >= 6 && is_empty_or_default_number(row, of, true);
    }
    switch (row->type) {
    case ATTRIBUTE_TARGET:
        return CHECK_ATTRIBUTES + ((const struct check_spec *)of)->kind != row;
    case ATTRIBUTE_HOOKS:
        return !hooks_any((const struct hook *)((const char *)of + row->offset));
    case ATTRIBUTE_PINNED:
        return true; /* A pin is state, not configuration. */
    case ATTRIBUTE_NUMBER:
        return is_empty_or_default_number(row, of, row->standard == 0);
    case ATTRIBUTE_BOOL:
    case ATTRIBUTE_NEGATED_BOOL:
    case ATTRIBUTE_WORD:
    case ATTRIBUTE_FAILBACK:
    case ATTRIBUTE_DEV:
    case ATTRIBUTE_VMAC:
    case ATTRIBUTE_NODES:
    case ATTRIBUTE_CHECKS:
    case ATTRIBUTE_PREFERS:
    case ATTRIBUTE_APART:
    case ATTRIBUTE_PROGRAM:
    case ATTRIBUTE_LINKS:
    case ATTRIBUTE_ROUTES:
    case ATTRIBUTE_RULES:
    case ATTRIBUTE_UNITS:
    case ATTRIBUTE_COMMUNITIES:
    case ATTRIBUTE_ADDRESS:
    case ATTRIBUTE_NAME:
    case ATTRIBUTE_GROUP:
    case ATTRIBUTE_CLUSTER_FAILBACK:
    case ATTRIBUTE_TIMING:
        return is_empty_or_default_number(row, of, true);
    case ATTRIBUTE_TIME:
    case ATTRIBUTE_SECTION:
    case ATTRIBUTE_SERVICE_VIPS:
    case ATTRIBUTE_SERVICE_WORD:
    case ATTRIBUTE_SERVICE_TIME:
    case ATTRIBUTE_SERVICE_NUMBER:
    case ATTRIBUTE_SERVICE_PROBE:
    case ATTRIBUTE_SERVICE_LIST:
    case ATTRIBUTE_SERVICE_BACKENDS:
    case ATTRIBUTE_RECEIVER:
    case ATTRIBUTE_RECEIVER_LIST:
        break;
    }
    return false;
}

/* Writes an attribute of a service, or nothing if it has its default value. Only a probe's target may need quotes. */
static void put_service_value(struct cluster_text *text, const struct attribute *row, const struct service *service)
{
    char value[SERVICE_VALUE_SIZE];

    service_format_attribute(service, (int)(row - SERVICE_ATTRIBUTES), value);
    if (value[0] != '\0' && row->type == ATTRIBUTE_SERVICE_PROBE) {
        cluster_put_word(&text->to, value);
    } else {
        buffer_append(&text->to, value);
    }
}

/* Writes an attribute of a notification, or nothing if it is empty. */
static void put_receiver_value(struct cluster_text *text, const struct attribute *row, const struct receiver *receiver)
{
    char redacted[RECEIVER_TARGET_SIZE];
    const char *value = receiver_get_attribute(receiver, (int)(row - RECEIVER_ATTRIBUTES));

    if (value[0] == '\0') {
        return;
    }
    if (row->type == ATTRIBUTE_RECEIVER_LIST) {
        put_list(&text->to, value);
    } else if (row == &RECEIVER_ATTRIBUTES[RECEIVER_KEY_WEBHOOK] && text->hides) {
        cluster_put_word(&text->to, receiver_redact_target(receiver, redacted));
    } else {
        cluster_put_word(&text->to, value);
    }
}

void cluster_put_value(struct cluster_text *text, const struct attribute *row, const void *of)
{
    struct buffer *to = &text->to;
    const void *field = (const char *)of + row->offset;
    uint64_t number = attribute_get_number(row, of);
    uint8_t n = ((const uint8_t *)of)[row->n_offset];
    char failback[CLUSTER_SETTING_SIZE];

    switch (row->type) {
    case ATTRIBUTE_BOOL:
    case ATTRIBUTE_NEGATED_BOOL:
        buffer_append(to, attribute_get_bool(row, of) ? "true" : "false");
        break;
    case ATTRIBUTE_WORD:
        buffer_append(to, row->words[number]);
        break;
    case ATTRIBUTE_VMAC:
    case ATTRIBUTE_NUMBER:
        buffer_print(to, row->type == ATTRIBUTE_VMAC && number == VMAC_FROM_ADDRESS ? "true" : "%ju", number);
        break;
    case ATTRIBUTE_TIME:
        put_ms(to, (uint32_t)number);
        break;
    case ATTRIBUTE_FAILBACK:
        buffer_append(to, cluster_failback((uint32_t)number - 1, failback));
        break;
    case ATTRIBUTE_CLUSTER_FAILBACK:
        buffer_append(to, cluster_failback((uint32_t)number, failback));
        break;
    case ATTRIBUTE_DEV:
    case ATTRIBUTE_PROGRAM:
    case ATTRIBUTE_NAME:
    case ATTRIBUTE_GROUP:
        cluster_put_word(to, field);
        break;
    case ATTRIBUTE_TARGET:
        cluster_put_word(to, ((const struct check_spec *)of)->target);
        break;
    case ATTRIBUTE_ADDRESS:
        if (text->is_file) {
            cluster_put_word(to, PREFIX_TEXT(field));
        } else {
            buffer_append(to, PREFIX_TEXT(field));
        }
        break;
    case ATTRIBUTE_LINKS:
    case ATTRIBUTE_ROUTES:
    case ATTRIBUTE_RULES:
    case ATTRIBUTE_UNITS:
    case ATTRIBUTE_COMMUNITIES:
        put_list(to, field);
        break;
    case ATTRIBUTE_NODES:
    case ATTRIBUTE_CHECKS:
        put_names(text, row->type, number, NULL, 0);
        break;
    case ATTRIBUTE_APART:
        put_names(text, row->type, 0, field, n);
        break;
    case ATTRIBUTE_SERVICE_VIPS:
        put_names(text, row->type, 0, ((const struct service *)of)->vips, ((const struct service *)of)->n_vips);
        break;
    case ATTRIBUTE_PREFERS:
        put_prefers(to, text->table, field, n);
        break;
    case ATTRIBUTE_HOOKS:
        put_hooks(to, field);
        break;
    case ATTRIBUTE_TIMING:
        put_timing(text, of);
        break;
    case ATTRIBUTE_SECTION: /* nothing where there is nothing in it */
        cluster_put_attributes(text, row + 1, (int)row->max, of);
        if (to->used >= 2 && to->bytes[to->used - 2] == '{') {
            buffer_truncate(to, to->used - 2);
        }
        break;
    case ATTRIBUTE_PINNED:
        break;
    case ATTRIBUTE_SERVICE_WORD:
    case ATTRIBUTE_SERVICE_TIME:
    case ATTRIBUTE_SERVICE_NUMBER:
    case ATTRIBUTE_SERVICE_PROBE:
    case ATTRIBUTE_SERVICE_LIST:
    case ATTRIBUTE_SERVICE_BACKENDS:
        put_service_value(text, row, of);
        break;
    case ATTRIBUTE_RECEIVER:
    case ATTRIBUTE_RECEIVER_LIST:
        put_receiver_value(text, row, of);
        break;
    }
}

/* Returns whether a line break precedes the attribute in a file, so that the settings fit into 80 columns. */
static bool begins_new_line(const struct attribute *row)
{
    return row == &TIMING_ATTRIBUTES[TIMING_MARGIN] || streq(row->name, "bgp.as-path");
}

void cluster_put_attributes(struct cluster_text *text, const struct attribute rows[], int n, const void *of)
{
    struct buffer *to = &text->to;

    buffer_append(to, "{");
    size_t begin = to->used;
    for (const struct attribute *row = rows; row < rows + n; row = attribute_next_sibling(row)) {
        const void *part = (const char *)of + attribute_get_struct_offset(row);
        size_t before = to->used;

        if (row->type == ATTRIBUTE_NAME || row->since > text->table->format || cluster_is_default(row, part)) {
            continue;
        }
        if (before != begin) {
            buffer_append(to, text->is_file && begins_new_line(row) ? ",\n    " : ", ");
        }
        buffer_append(to, attribute_get_short_name(row));
        buffer_append(to, ": ");
        size_t start = to->used;
        cluster_put_value(text, row, part);
        if (to->used <= start) {
            buffer_truncate(to, before);
        }
    }
    buffer_append(to, "}");
}

void cluster_value(const struct table *table, const struct cluster_document *document, const struct attribute *row, const void *of, char ret[CLUSTER_VALUE_SIZE])
{
    struct cluster_text text = {.to = buffer_from_array(ret, CLUSTER_VALUE_SIZE), .table = table, .document = document, .hides = true};

    if (of == NULL) {
        return;
    }
    of = (const char *)of + attribute_get_struct_offset(row);
    if (!cluster_is_default(row, of)) {
        cluster_put_value(&text, row, of);
    }
}
