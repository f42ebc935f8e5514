/* The types of the attributes that decide which node holds a VIP. */

#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/duration.h"
#include "base/near.h"
#include "table/apply/apply.h"
#include "table/attribute/type.h"

/* These failback values are special. A larger value is the delay in milliseconds. */
#define FAILBACK_VALUE_NEVER 0
#define FAILBACK_VALUE_AUTO 1

/* ------------------------------------------------------------------ failback */

/* Parses a failback delay such as "after 10m" or "10m": the time for which a preferred node must be healthy
 * before a VIP returns to it. */
static int parse_failback_delay(struct config_reader *reader, const struct document_node *value,
                                uint32_t *ret_ms)
{
    static const char *const SUGGESTIONS[] = {"never", "auto", "after 10m"};
    static const char PREFIX[] = "after ";
    struct document_node delay = *value;
    uint32_t ms = 0;

    if (strncmp(delay.text, PREFIX, strlen(PREFIX)) == 0) {
        delay.text += strlen(PREFIX);
        delay.text += strspn(delay.text, " ");
    }
    if (delay.text[0] < '0' || delay.text[0] > '9') {
        char hint[NEAR_HINT_SIZE];

        return config_refuse(
            reader, value,
            "'%.40s' is not a valid failback: expected never, auto, or a time like 'after 10m'%s",
            value->text, near_hint(near_name(value->text, SUGGESTIONS, countof(SUGGESTIONS)), '\'', hint));
    }
    int err = config_read_time(reader, &delay, &ms);
    if (err != 0) {
        return err;
    }
    if (ms > FAILBACK_MAX_MS) {
        return config_refuse(reader, value, "%.40s is too long: expected at most 1d", value->text);
    }
    /*
     * In a document, a delay of 0 means "auto". A request instead uses the encoding of struct settings, in
     * which 0 means "never".
     */
    if (ms == 0 && !config_is_request(reader)) {
        ms = FAILBACK_VALUE_AUTO;
    }
    *ret_ms = ms;
    return 0;
}

static int parse_failback(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;
    bool is_of_vip_or_group = row->type == &ATTRIBUTE_FAILBACK;
    uint32_t ms = 0;

    /* As in `vipctl vip set --failback default`, this selects the cluster's setting. */
    if (is_of_vip_or_group && streq(value->text, "default")) {
        attribute_set_number(row, object, 0);
        return 0;
    }
    if (streq(value->text, "never")) {
        ms = FAILBACK_VALUE_NEVER;
    } else if (streq(value->text, "auto")) {
        ms = FAILBACK_VALUE_AUTO;
    } else {
        int err = parse_failback_delay(reader, value, &ms);
        if (err != 0) {
            return err;
        }
    }
    attribute_set_number(row, object, is_of_vip_or_group ? own_failback(ms) : ms);
    return 0;
}

const char *cluster_failback(uint32_t failback_ms, char ret[CLUSTER_SETTING_SIZE])
{
    char delay[DURATION_TEXT_SIZE];

    if (failback_ms == FAILBACK_VALUE_NEVER) {
        return text_format(ret, CLUSTER_SETTING_SIZE, "never");
    }
    if (failback_ms == FAILBACK_VALUE_AUTO) {
        return text_format(ret, CLUSTER_SETTING_SIZE, "auto");
    }
    return text_format(ret, CLUSTER_SETTING_SIZE, "after %s",
                       duration_format(failback_ms, DURATION_MINUTES, delay));
}

static void format_own_failback(struct attribute_writer *writer, const struct attribute *row,
                                const void *object)
{
    uint32_t stored = (uint32_t)attribute_get_number(row, object);
    char mode[CLUSTER_SETTING_SIZE] = "";

    /* The field is 0 if the object has no failback mode of its own, and otherwise the mode plus 1. */
    if (stored != 0) {
        cluster_failback(stored - 1, mode);
    }
    writer->put_keyword(writer, mode);
}

static bool validate_own_failback(const struct apply *apply, const struct attribute *row, const void *object)
{
    return check_failback(apply, (uint32_t)attribute_get_number(row, object));
}

const struct attribute_type ATTRIBUTE_FAILBACK = {
    .kinds = CONFIG_SCALAR | CONFIG_NONE,
    .form = FORM_FAILBACK,
    .expects = "never, auto or a time like 'after 10m'",
    .parse = parse_failback,
    .format = format_own_failback,
    .validate = validate_own_failback,
};

static void format_cluster_failback(struct attribute_writer *writer, const struct attribute *row,
                                    const void *object)
{
    char mode[CLUSTER_SETTING_SIZE];

    cluster_failback((uint32_t)attribute_get_number(row, object), mode);
    if (!writer->is_reply) {
        writer->put_keyword(writer, mode);
        return;
    }
    writer->begin_map(writer);
    writer->put_key(writer, "mode");
    writer->put_keyword(writer, mode);
    writer->end(writer);
}

const struct attribute_type ATTRIBUTE_CLUSTER_FAILBACK = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_FAILBACK,
    .expects = "never, auto or a time like 'after 10m'",
    .parse = parse_failback,
    .format = format_cluster_failback,
};

/* ------------------------------------------------------------------ allowed nodes */

/* Parses a list of nodes into a bit mask of node slots. The word "all" is stored as the empty mask. */
static int parse_node_set(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;
    uint64_t nodes = 0;

    if (value->kind == DOCUMENT_SCALAR && strcasecmp(value->text, "all") == 0) {
        attribute_set_number(row, object, 0);
        return 0;
    }
    if (value->kind != DOCUMENT_SCALAR && value->n == 0 && !config_is_request(reader)) {
        return config_refuse(reader, value,
                             "the list is empty: write 'all', or leave the key out, to allow every node");
    }
    FOR_LISTED(item, value) {
        int node;

        int err = cluster_read_scalar(reader, item, "a node name");
        if (err != 0) {
            return err;
        }
        err = cluster_read_node(reader, item, &node);
        if (err != 0) {
            return err;
        }
        if (has_bit(nodes, node)) {
            return config_refuse(reader, item, "node '%s' is listed twice", item->text);
        }
        nodes |= 1ull << node;
    }
    attribute_set_number(row, object, nodes);
    return 0;
}

static void format_node_set(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    uint64_t nodes = attribute_get_number(row, object);

    writer->begin_list(writer);
    FOR_NODES(node, writer->table) {
        if (has_bit(nodes, node)) {
            writer->put_string(writer, writer->table->nodes[node].name);
        }
    }
    writer->end(writer);
}

static bool validate_node_set(const struct apply *apply, const struct attribute *row, const void *object)
{
    return check_nodes(apply, attribute_get_number(row, object));
}

const struct attribute_type ATTRIBUTE_NODES = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE,
    .form = FORM_NAMES,
    .expects = "a list of nodes, like [a, b], or all",
    .parse = parse_node_set,
    .format = format_node_set,
    .validate = validate_node_set,
};

/* ------------------------------------------------------------------ preferred nodes */

int cluster_compare_prefers(const void *a, const void *b)
{
    return ((const struct prefer *)a)->node - ((const struct prefer *)b)->node;
}

static const struct attribute WEIGHT_RANGE = {.type = &ATTRIBUTE_NUMBER, .min = 1, .max = UINT16_MAX};

/* Resolves a key of `prefer` to a set of nodes. The key "*" stands for all nodes that can hold VIPs. */
static int resolve_preferred_nodes(struct config_reader *reader, const struct document_node *key,
                                   uint64_t *ret)
{
    const struct table *table = cluster_of(reader)->table;
    uint64_t nodes = 0;

    if (!streq(key->text, "*")) {
        int node;

        int err = cluster_read_node(reader, key, &node);
        if (err != 0) {
            return err;
        }
        *ret = 1ull << node;
        return 0;
    }
    FOR_NODES(node, table) {
        if (!table->nodes[node].witness) {
            nodes |= 1ull << node;
        }
    }
    *ret = nodes;
    return 0;
}

/* Parses the attribute `prefer`, a map of node names to weights. The entries are stored sorted by node slot.
 */
static int parse_preferences(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = reader->key->attribute;
    struct prefer prefers[PREFERS_MAX] = {{0}};
    uint8_t n_prefers = 0;
    uint64_t named = 0;

    if (value->n > PREFERS_MAX) {
        return config_refuse(reader, value, "%d preferred nodes: expected at most %d", value->n, PREFERS_MAX);
    }
    FOR_VALUES(item, value) {
        int node = cluster_find_node(reader, item->key->text);
        if (node != SLOT_NONE) {
            named |= 1ull << node;
        }
    }
    FOR_VALUES(item, value) {
        uint32_t weight = 0;
        uint64_t nodes = 0;

        int err = resolve_preferred_nodes(reader, item->key, &nodes);
        if (err != 0) {
            return err;
        }
        err = cluster_read_scalar(reader, item, "a weight from 1 to 65535");
        if (err != 0) {
            return err;
        }
        err = cluster_read_number(reader, item, &WEIGHT_RANGE, &weight);
        if (err != 0) {
            return err;
        }
        if (streq(item->key->text, "*")) {
            nodes &= ~named;
        }
        FOR_FIRST(prefer, prefers, n_prefers) {
            if (has_bit(nodes, prefer->node)) {
                return config_refuse(reader, item->key, "node '%s' is listed twice",
                                     cluster_of(reader)->table->nodes[prefer->node].name);
            }
        }
        FOR_BITS(node, nodes) {
            if (n_prefers == PREFERS_MAX) {
                return config_refuse(reader, item->key,
                                     "'*' stands for too many nodes: expected the names of at most %d",
                                     PREFERS_MAX);
            }
            prefers[n_prefers].node = (int8_t)node;
            prefers[n_prefers].weight = (uint16_t)weight;
            n_prefers++;
        }
    }
    qsort(prefers, n_prefers, sizeof prefers[0], cluster_compare_prefers);
    memcpy(attribute_get_parsed_field(reader, object), prefers, sizeof prefers);
    *((uint8_t *)object + row->n_offset) = n_prefers;
    return 0;
}

static void format_preferences(struct attribute_writer *writer, const struct attribute *row,
                               const void *object)
{
    const struct prefer *prefers = attribute_get_field(row, object);

    writer->begin_map(writer);
    FOR_FIRST(prefer, prefers, attribute_count_items(row, object)) {
        if (writer->table->nodes[prefer->node].used) {
            writer->put_key(writer, writer->table->nodes[prefer->node].name);
            writer->put_number(writer, prefer->weight);
        }
    }
    writer->end(writer);
}

static bool are_preferences_equal(const struct attribute *row, const void *a, const void *b)
{
    const struct prefer *in_a = attribute_get_field(row, a);
    const struct prefer *in_b = attribute_get_field(row, b);
    unsigned n = attribute_count_items(row, a);

    if (n != attribute_count_items(row, b)) {
        return false;
    }
    for (unsigned i = 0; i < n; i++) {
        if (in_a[i].node != in_b[i].node || in_a[i].weight != in_b[i].weight) {
            return false;
        }
    }
    return true;
}

/* Copies the list field by field, so that its padding bytes stay zero. */
static void copy_preferences(const struct attribute *row, void *to, const void *from)
{
    struct vip_settings *target = to;
    const struct vip_settings *source = from;

    memset(target->prefers, 0, sizeof target->prefers);
    for (unsigned i = 0; i < source->n_prefers; i++) {
        target->prefers[i].node = source->prefers[i].node;
        target->prefers[i].weight = source->prefers[i].weight;
    }
    target->n_prefers = source->n_prefers;
}

static bool validate_preferences(const struct apply *apply, const struct attribute *row, const void *object)
{
    return check_prefers(apply, attribute_get_field(row, object), attribute_count_items(row, object));
}

const struct attribute_type ATTRIBUTE_PREFERS = {
    .kinds = CONFIG_MAP | CONFIG_NONE,
    .form = FORM_WEIGHTS,
    .expects = "a map of nodes to weights, like {a: 100}",
    .parse = parse_preferences,
    .format = format_preferences,
    .equal = are_preferences_equal,
    .copy = copy_preferences,
    .validate = validate_preferences,
};

/* ------------------------------------------------------------------ required checks */

/* Looks up a health check by the name in `item`. If the document has a section `checks`, which is parsed
 * first, the name must be there, and otherwise in the table. Returns the check's slot, or a negative errno.
 */
static int resolve_check_name(struct config_reader *reader, const struct document_node *item)
{
    const struct cluster_reader *cluster = cluster_of(reader);
    const char *names[CHECKS_MAX];
    int n_names = 0;

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        const char *name = cluster->check_names[slot];

        if (name == NULL) {
            name = cluster->table->checks[slot].spec.name;
        }
        if (name[0] == '\0') {
            continue;
        }
        if (streq(name, item->text)) {
            return slot;
        }
        names[n_names++] = name;
    }
    return cluster_refuse_unknown(reader, item, "a check", "check", names, n_names);
}

/* Parses the attribute `require`, a list of health checks, into a bit mask of check slots. */
static int parse_required_checks(struct config_reader *reader, const struct document_node *value,
                                 void *object)
{
    uint64_t checks = 0;

    FOR_LISTED(item, value) {
        int err = cluster_read_scalar(reader, item, "a check name");
        if (err != 0) {
            return err;
        }
        int slot = resolve_check_name(reader, item);
        if (slot < 0) {
            return slot;
        }
        if (has_bit(checks, slot)) {
            return config_refuse(reader, item, "check '%s' is listed twice", item->text);
        }
        checks |= 1ull << slot;
    }
    attribute_set_number(reader->key->attribute, object, checks);
    return 0;
}

static void format_required_checks(struct attribute_writer *writer, const struct attribute *row,
                                   const void *object)
{
    writer->put_checks(writer, attribute_get_number(row, object));
}

static bool validate_required_checks(const struct apply *apply, const struct attribute *row,
                                     const void *object)
{
    return check_checks(apply, attribute_get_number(row, object));
}

const struct attribute_type ATTRIBUTE_CHECKS = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE,
    .form = FORM_NAMES,
    .expects = "a list of checks, like [haproxy]",
    .parse = parse_required_checks,
    .format = format_required_checks,
    .validate = validate_required_checks,
};

/* ------------------------------------------------------------------ VIPs that are kept apart */

/* Validates only the form of `apart-from`. cluster_settle_apart() resolves the names when all VIPs are known.
 */
static int validate_apart_from_list(struct config_reader *reader, const struct document_node *value,
                                    void *object)
{
    if (value->n > APART_MAX) {
        return config_refuse(reader, value, "apart-from lists %d VIPs: expected at most %d", value->n,
                             APART_MAX);
    }
    FOR_LISTED(item, value) {
        int err = cluster_read_scalar(reader, item, "a VIP name");
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

static void format_apart_from_list(struct attribute_writer *writer, const struct attribute *row,
                                   const void *object)
{
    writer->put_vips(writer, attribute_get_field(row, object), attribute_count_items(row, object));
}

static bool are_apart_from_lists_equal(const struct attribute *row, const void *a, const void *b)
{
    size_t n = attribute_count_items(row, a);

    return n == attribute_count_items(row, b) &&
           memcmp(attribute_get_field(row, a), attribute_get_field(row, b), n * sizeof(uint16_t)) == 0;
}

static void copy_apart_from_list(const struct attribute *row, void *to, const void *from)
{
    struct vip_settings *target = to;
    const struct vip_settings *source = from;

    memset(target->apart, 0, sizeof target->apart);
    memcpy(target->apart, source->apart, source->n_apart * sizeof target->apart[0]);
    target->n_apart = source->n_apart;
}

const struct attribute_type ATTRIBUTE_APART = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE,
    .form = FORM_NAMES,
    .expects = "a list of VIPs, like [web]",
    .parse = validate_apart_from_list,
    .format = format_apart_from_list,
    .equal = are_apart_from_lists_equal,
    .copy = copy_apart_from_list,
};

/* ------------------------------------------------------------------ pins */

/* The attribute `pinned` can only unpin a VIP. Pinning is left to `vipctl vip move`, which validates the
 * node. */
static int parse_pinned_attribute(struct config_reader *reader, const struct document_node *value,
                                  void *object)
{
    bool is_pinned = true;

    int err = config_parse_bool(reader, value, &is_pinned);
    if (err != 0) {
        return err;
    }
    if (is_pinned) {
        return config_refuse(reader, value, "only vipctl vip move can pin a VIP: expected false");
    }
    attribute_set_number(reader->key->attribute, object, (uint8_t)SLOT_NONE);
    return 0;
}

static void format_pin(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    int8_t node = (int8_t)attribute_get_number(row, object);

    writer->put_string(writer, node != SLOT_NONE ? writer->table->nodes[node].name : "");
}

static bool is_pin_omitted(const struct attribute *row, const void *object)
{
    return true; /* A pin is state, not configuration. */
}

static bool validate_pin(const struct apply *apply, const struct attribute *row, const void *object)
{
    int8_t node = (int8_t)attribute_get_number(row, object);

    return node == SLOT_NONE || (check_node(apply, node) && check_nodes(apply, 1ull << node));
}

const struct attribute_type ATTRIBUTE_PINNED = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_BOOL,
    .expects = "false",
    .parse = parse_pinned_attribute,
    .format = format_pin,
    .is_omitted = is_pin_omitted,
    .validate = validate_pin,
};
