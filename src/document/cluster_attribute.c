/* Parses and validates the values of attributes. This is the only place that decides which values are valid,
 * for the options of vipctl, for requests and for cluster documents.
 *
 * Each attribute is described by a row (struct attribute, table/attribute/attribute.h). A parser finds its row in
 * reader->key, and stores the value in `object`, the struct that the row's offset refers to. It returns 0, or
 * a negative errno after writing the message to reader->error. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "document/cluster_read_private.h"

#include "base/addr_error.h"
#include "base/buffer.h"
#include "base/near.h"
#include "table/community.h"
#include "table/defaults.h"
#include "table/route.h"
#include "table/service_text.h"
#include "table/target.h"
#include "table/timing.h"
#include "table/track.h"
#include "table/units.h"
#include "table/vmac.h"
#include "table/zone.h"

#define NUMBER_DIGITS_MAX 11   /* A number with more digits is out of range, and is not converted. */
#define QUOTED_ITEM_MAX_LEN 60 /* number of characters of an invalid list item that a message shows */
#define BACKEND_TEXT_SIZE (ENDPOINT_TEXT_MAX + 24) /* enough for "ADDRESS:PORT=WEIGHT" */
/* The first format version in which the heartbeat and lease times of a running cluster can be changed. */
#define TIMING_CHANGE_FORMAT 2

/* These failback values are special. A larger value is the delay in milliseconds. */
#define FAILBACK_VALUE_NEVER 0
#define FAILBACK_VALUE_AUTO 1

static const struct attribute *get_current_attribute(const struct config_reader *reader)
{
    return reader->key->attribute;
}

/* Returns the address of the field of `object` that holds the attribute which is being parsed. */
static char *get_attribute_field(const struct config_reader *reader, void *object)
{
    return (char *)object + get_current_attribute(reader)->offset;
}

/* ------------------------------------------------------------------ numbers, durations and keywords */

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
    if (value->quoted) {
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
    const struct attribute *row = get_current_attribute(reader);
    uint32_t number = 0;

    int err = cluster_read_number(reader, value, row, &number);
    if (err != 0) {
        return err;
    }
    attribute_set_number(row, object, number);
    return 0;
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
    const struct attribute *row = get_current_attribute(reader);
    uint32_t ms = 0;

    int err = config_read_time(reader, value, &ms);
    if (err != 0) {
        return err;
    }
    if (!is_duration_allowed(row, ms)) {
        char expected[ATTRIBUTE_EXPECTED_SIZE];
        char duration[ATTRIBUTE_TIME_SIZE];
        const char *shown = value->text;

        /* UINT32_MAX stands for every duration that is too long to be represented. */
        if (ms < UINT32_MAX) {
            shown = attribute_format_duration(ms, duration);
        }
        return config_refuse(reader, value, "%.40s is out of range: expected %s", shown,
                             attribute_describe_valid_values(row, expected));
    }
    attribute_set_number(row, object, ms);
    return 0;
}

/* Parses a boolean attribute whose two values are written as the keywords in the attribute's `words`. */
static int parse_boolean_keyword(struct config_reader *reader, const struct document_node *value,
                                 void *object)
{
    const struct attribute *row = get_current_attribute(reader);
    bool is_true = streq(value->text, row->words[1]);

    if (!is_true && !streq(value->text, row->words[0])) {
        return config_refuse_word(reader, value, FORMAT_TEMP("a value of %s", row->name), row->words,
                                  LENGTH(row->words));
    }
    attribute_set_number(row, object, is_true);
    return 0;
}

static int parse_boolean(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = get_current_attribute(reader);
    bool is_true;

    int err = config_parse_bool(reader, value, &is_true);
    if (err != 0) {
        return err;
    }
    attribute_set_number(row, object, row->type == ATTRIBUTE_NEGATED_BOOL ? !is_true : is_true);
    return 0;
}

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
            value->text, near_hint(near_name(value->text, SUGGESTIONS, LENGTH(SUGGESTIONS)), '\'', hint));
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
    const struct attribute *row = get_current_attribute(reader);
    bool is_of_vip_or_group = row->type == ATTRIBUTE_FAILBACK;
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

/* ------------------------------------------------------------------ names */

/* Parses the name of a VIP or group into a field of type char[NAME_SIZE]. */
static int parse_vip_or_group_name(struct config_reader *reader, const struct document_node *value,
                                   void *object)
{
    const char *what = get_current_attribute(reader)->type == ATTRIBUTE_GROUP ? "a group" : "a VIP";

    return cluster_read_name(reader, value, what, get_attribute_field(reader, object));
}

/* Parses a list of nodes into a bit mask of node slots. The word "all" is stored as the empty mask. */
static int parse_node_set(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = get_current_attribute(reader);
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

int cluster_compare_prefers(const void *a, const void *b)
{
    return ((const struct prefer *)a)->node - ((const struct prefer *)b)->node;
}

/* Parses the attribute `prefer`, a map of node names to weights. The entries are stored sorted by node slot.
 */
static int parse_preferences(struct config_reader *reader, const struct document_node *value, void *object)
{
    static const struct attribute WEIGHT_RANGE = {.min = 1, .max = UINT16_MAX};
    const struct attribute *row = get_current_attribute(reader);
    struct prefer prefers[PREFERS_MAX] = {{0}};
    uint8_t n_prefers = 0;

    if (value->n > PREFERS_MAX) {
        return config_refuse(reader, value, "%d preferred nodes: expected at most %d", value->n, PREFERS_MAX);
    }
    FOR_VALUES(item, value) {
        uint32_t weight = 0;
        int node;

        int err = cluster_read_node(reader, item->key, &node);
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
        FOR_FIRST(prefer, prefers, n_prefers) {
            if (prefer->node == node) {
                return config_refuse(reader, item->key, "node '%s' is listed twice", item->key->text);
            }
        }
        prefers[n_prefers].node = (int8_t)node;
        prefers[n_prefers].weight = (uint16_t)weight;
        n_prefers++;
    }
    qsort(prefers, n_prefers, sizeof prefers[0], cluster_compare_prefers);
    memcpy(get_attribute_field(reader, object), prefers, sizeof prefers);
    *((uint8_t *)object + row->n_offset) = n_prefers;
    return 0;
}

/* Looks up a health check by the name in `item`. If the document has a section `checks`, which is parsed
 * first, the name must be there, and otherwise in the table. Returns the check's slot, or a negative errno.
 */
static int resolve_check_name(struct config_reader *reader, const struct document_node *item)
{
    const struct cluster_reader *cluster = cluster_of(reader);
    const char *names[CHECKS_MAX];
    int n_names = 0;

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        const char *name = cluster_check_name(cluster->table, cluster->into, slot);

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
    attribute_set_number(get_current_attribute(reader), object, checks);
    return 0;
}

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

/* ------------------------------------------------------------------ addresses, interfaces, routes and rules
 */

/* Returns whether an address is an IPv4 netmask of at least 8 bits, such as 255.255.255.0. */
static bool is_netmask(const struct addr *addr)
{
    const uint8_t *bytes = addr->bytes;
    uint32_t host_bits =
        ~((uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3]);

    return addr->family == 4 && bytes[0] == UINT8_MAX && (host_bits & (host_bits + 1)) == 0;
}

/* Returns whether an address that `node` has now may be accepted for a VIP, because the request is only a
 * preview (a diff, or a dry run with `when_free`). The address at which the other nodes reach `node` is never
 * accepted, because a node does not give it up. */
static bool preview_accepts_node_address(const struct cluster_reader *cluster, int node,
                                         const struct addr *addr)
{
    return cluster->previews_when_free && !addr_equal(&cluster->table->nodes[node].at.addr, addr);
}

static int parse_vip_address(struct config_reader *reader, const struct document_node *value, void *object)
{
    struct cluster_reader *cluster = cluster_of(reader);
    const struct table *table = cluster->table;
    struct prefix prefix;

    if (prefix_parse(value->text, &prefix, NULL) < 0) {
        const char *advice = prefix_explain_error(value->text);

        return config_refuse(
            reader, value, "'%.60s' is not an address: expected one like 10.0.0.50/24 or 2001:db8::50/64%s%s",
            value->text, advice != NULL ? "; " : "", advice != NULL ? advice : "");
    }
    if (!prefix_is_host(&prefix) && !zone_is_valid_link_local_vip(&prefix)) {
        return config_refuse(
            reader, value,
            "%.60s is not a valid host address: expected one that is not a network, "
            "broadcast, multicast or loopback address; a link-local address must be in fe80::/64",
            value->text);
    }
    /* An earlier version may have accepted a VIP whose address looks like a netmask. An existing one stays
     * valid, so that the cluster's exported document can be applied again. */
    if (is_netmask(&prefix.addr) && table_vip_by_addr(table, &prefix.addr) == SLOT_NONE) {
        return config_refuse(
            reader, value,
            "%.60s is a netmask: expected an address with its prefix length, like 10.0.0.50/24", value->text);
    }
    int node = table_node_by_network(table, &prefix.addr);
    if (node != SLOT_NONE) {
        return config_refuse(
            reader, value,
            "%.60s is the network or broadcast address of a subnet of node '%s': expected a host address",
            value->text, table->nodes[node].name);
    }
    node = table_node_by_addr(table, &prefix.addr);
    if (node != SLOT_NONE && !preview_accepts_node_address(cluster, node, &prefix.addr)) {
        const char *name = table->nodes[node].name;
        int err = config_refuse(reader, value,
                                "%.60s is already an address of node '%s': expected an unused address",
                                value->text, name);

        cluster->retry = cluster->when_free;
        return cluster_hint(cluster,
                            config_is_request(reader) ? ERROR_ADDRESS_IN_USE : ERROR_INVALID_DOCUMENT, err,
                            "vipctl node show %s lists its addresses", name);
    }
    memcpy(get_attribute_field(reader, object), &prefix, sizeof prefix);
    return 0;
}

static bool is_valid_interface_name(const char *name)
{
    size_t len = strlen(name);

    if (len == 0) {
        return false;
    }
    if (len >= DEV_SIZE) {
        return false;
    }
    for (const char *c = name; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~' || *c == '/') {
            return false;
        }
    }
    return true;
}

static int read_interface_name(struct config_reader *reader, const struct document_node *value,
                               char ret[DEV_SIZE])
{
    if (!is_valid_interface_name(value->text)) {
        return config_refuse(reader, value,
                             "'%.40s' is not a valid interface name: expected 1 to %d printable ASCII "
                             "characters, without '/' or spaces",
                             value->text, DEV_SIZE - 1);
    }
    text_copy_padded(ret, DEV_SIZE, value->text, strlen(value->text));
    return 0;
}

static int parse_interface(struct config_reader *reader, const struct document_node *value, void *object)
{
    return read_interface_name(reader, value, get_attribute_field(reader, object));
}

static int validate_route_or_rule(struct config_reader *reader, const struct document_node *item,
                                  bool is_rule)
{
    const char *what = is_rule ? "a rule" : "a route";
    const char *example = is_rule ? "from 10.0.0.50 table 100" : "default via 10.0.0.1";
    struct route_error error = {.expected = NULL};

    int err = cluster_read_scalar(reader, item, what);
    if (err != 0) {
        return err;
    }
    if (vip_route_or_rule_is_valid(is_rule, item->text, &error)) {
        return 0;
    }
    if (error.expected == NULL) {
        return config_refuse(reader, item, "'%.60s' is not %s: expected one like '%s'", item->text, what,
                             example);
    }
    if (error.word[0] == '\0') {
        return config_refuse(reader, item,
                             "'%.60s' is not %s like '%s': expected %s, but the text ends there", item->text,
                             what, example, error.expected);
    }
    return config_refuse(reader, item, "'%.60s' is not %s like '%s': expected %s, found '%s'", item->text,
                         what, example, error.expected, error.word);
}

/* Validates one item of the attribute `track`. `earlier_items` has the items before it, separated by commas.
 */
static int validate_tracked_interface(struct config_reader *reader, const struct document_node *item,
                                      const char *earlier_items)
{
    char name[DEV_SIZE];

    int err = cluster_read_scalar(reader, item, "an interface name");
    if (err != 0) {
        return err;
    }
    err = read_interface_name(reader, item, name);
    if (err != 0) {
        return err;
    }
    if (strcasecmp(name, "none") == 0) {
        return config_refuse(reader, item, "'%s' stands for an empty list: expected no other items with it",
                             name);
    }
    if (strchr(name, ',') != NULL) {
        return config_refuse(reader, item, "'%s' cannot be tracked, because its name contains a comma", name);
    }
    while (track_parse_next_interface(&earlier_items, name)) {
        if (streq(name, item->text)) {
            return config_refuse(reader, item, "'%s' is listed twice", name);
        }
    }
    return 0;
}

/* Appends one item of the attribute `unit` to `list`. As for systemctl, a name without a type is a service.
 */
static int append_unit(struct config_reader *reader, const struct document_node *item, struct buffer *list)
{
    int err = cluster_read_scalar(reader, item, "the name of a systemd unit");
    if (err != 0) {
        return err;
    }
    if (strcasecmp(item->text, "none") == 0) {
        return config_refuse(reader, item, "'%s' stands for an empty list: expected no other items with it",
                             item->text);
    }
    const char *name = FORMAT_TEMP("%s%s", item->text, unit_name_has_type(item->text) ? "" : ".service");
    if (!unit_name_is_valid(name)) {
        return config_refuse(reader, item,
                             "'%.60s' is not the name of a systemd unit: expected one like app.service",
                             item->text);
    }
    if (units_list_contains(list->bytes, name)) {
        return config_refuse(reader, item, "'%.60s' is listed twice", name);
    }
    buffer_append(buffer_append_separator(list, ","), name);
    if (list->lost > 0) {
        return config_refuse(reader, item, "'%.60s' makes the list longer than %zu characters", name,
                             list->size - 1);
    }
    return 0;
}

/* Parses a list of systemd units, and stores it as one comma-separated string. */
static int parse_unit_list(struct config_reader *reader, const struct document_node *value, void *object)
{
    char *field = get_attribute_field(reader, object);

    memset(field, 0, UNITS_SIZE);
    struct buffer list = buffer_from_array(field, UNITS_SIZE);
    FOR_LISTED(item, value) {
        int err = append_unit(reader, item, &list);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

/* Parses a list of tracked interfaces, routes or rules, and stores it as one comma-separated string. */
static int parse_interface_or_route_list(struct config_reader *reader, const struct document_node *value,
                                         void *object)
{
    const struct attribute *row = get_current_attribute(reader);
    bool is_interface_list = row->type == ATTRIBUTE_LINKS;
    char *list = get_attribute_field(reader, object);
    size_t len = 0;

    memset(list, 0, row->size);
    FOR_LISTED(item, value) {
        int err;

        if (is_interface_list) {
            err = validate_tracked_interface(reader, item, list);
        } else {
            err = validate_route_or_rule(reader, item, row->type == ATTRIBUTE_RULES);
        }
        if (err != 0) {
            return err;
        }
        len += (size_t)snprintf(list + len, row->size - len, "%s%s", len > 0 ? "," : "", item->text);
        if (len >= row->size) {
            return config_refuse(
                reader, item, "'%.60s' makes the list longer than %zu characters%s", item->text,
                row->size - 1,
                is_interface_list ? "" : "; to have more, spread them over several VIPs of one group");
        }
    }
    return 0;
}

/* Parses a list of BGP communities, and stores it as one comma-separated string. An item may be such a string
 * itself, as `vipctl settings set` sends it. */
static int parse_community_list(struct config_reader *reader, const struct document_node *value, void *object)
{
    struct buffer list = buffer_from_array(get_attribute_field(reader, object), COMMUNITIES_SIZE);

    memset(list.bytes, 0, list.size);
    FOR_LISTED(item, value) {
        int err = cluster_read_scalar(reader, item, "a BGP community");
        if (err != 0) {
            return err;
        }
        if (item->text[0] == '\0' || !community_list_is_valid(item->text)) {
            return config_refuse(reader, item,
                                 "'%.60s' is not a BGP community: expected two numbers up to 65535 like "
                                 "65000:100, three numbers like 4200000000:1:2, no-export or no-advertise",
                                 item->text);
        }
        buffer_append(buffer_append_separator(&list, ","), item->text);
        if (list.lost > 0) {
            return config_refuse(reader, item, "'%.60s' makes the list longer than %d characters", item->text,
                                 COMMUNITIES_SIZE - 1);
        }
    }
    return 0;
}

static int parse_vmac(struct config_reader *reader, const struct document_node *value, void *object)
{
    uint16_t vmac = 0;

    int err = config_refuse_octal(reader, value);
    if (err != 0) {
        return err;
    }
    if (!vmac_parse(value->text, &vmac)) {
        return config_refuse(reader, value,
                             "'%.40s' is not a valid vmac: expected a virtual router ID from 1 to %d, true "
                             "(use the last byte of the VIP's address), or false",
                             value->text, VMAC_MAX);
    }
    attribute_set_number(get_current_attribute(reader), object, vmac);
    return 0;
}

/* ------------------------------------------------------------------ user hooks */

static bool is_valid_hook_program_name(const char *name)
{
    if (strlen(name) > HOOK_PROGRAM_MAX_LEN) {
        return false;
    }
    return target_is_program(name);
}

/* Parses the name of a program in hooks-dir into a field of type char[HOOK_PROGRAM_SIZE]. */
static int parse_hook_program_name(struct config_reader *reader, const struct document_node *value,
                                   void *field)
{
    if (!is_valid_hook_program_name(value->text)) {
        return config_refuse(reader, value,
                             "'%.70s' is not a valid program name: expected a file in the nodes' hooks-dir "
                             "(1 to %d letters, digits, '.', '_' and '-'), without a path or arguments",
                             value->text, HOOK_PROGRAM_MAX_LEN);
    }
    text_copy_padded(field, HOOK_PROGRAM_SIZE, value->text, strlen(value->text));
    return 0;
}

/* Parses an attribute whose value is a file name without a path. That is a program in hooks-dir, unless the
 * field `expected` of the attribute's row describes another kind of file. */
static int parse_program_attribute(struct config_reader *reader, const struct document_node *value,
                                   void *object)
{
    const struct attribute *row = get_current_attribute(reader);

    if (row->expected == NULL) {
        return parse_hook_program_name(reader, value, get_attribute_field(reader, object));
    }
    if (!target_is_program(value->text)) {
        return config_refuse(reader, value, "expected %s, without a path, found '%.60s'", row->expected,
                             value->text);
    }
    text_copy_padded(get_attribute_field(reader, object), row->size, value->text, strlen(value->text));
    return 0;
}

/* Parses one user hook into a struct hook. The value is a program's name, or a map with `run` and `timeout`.
 */
static int parse_user_hook(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const struct attribute TIMEOUT_ATTRIBUTE = {
        .name = "timeout",
        .type = ATTRIBUTE_TIME,
        .offset = offsetof(struct hook, timeout_ms),
        .size = sizeof(uint32_t),
        .min = HOOK_TIMEOUT_MIN_MS,
        .max = HOOK_TIMEOUT_MAX_MS,
    };
    static const struct config_key HOOK_KEYS[] = {
        {"run", CONFIG_SCALAR | CONFIG_NONE, true, parse_hook_program_name, offsetof(struct hook, program),
         "a program name", "a file in the nodes' hooks-dir", NULL},
        {"timeout", CONFIG_SCALAR, false, parse_duration, 0, NULL,
         "the time after which the program is killed", &TIMEOUT_ATTRIBUTE},
    };
    struct hook *hook = field;
    int err;

    hook->timeout_ms = HOOK_TIMEOUT_DEFAULT_MS;
    if (value->kind == DOCUMENT_SCALAR) {
        err = parse_hook_program_name(reader, value, hook->program);
    } else {
        err = config_read_map(reader, value, HOOK_KEYS, LENGTH(HOOK_KEYS), hook, NULL);
    }
    if (hook->program[0] == '\0') {
        hook->timeout_ms = 0;
    }
    return err;
}

/* Parses the attribute `hooks` into a field of type struct hook[HOOK_POINTS_N]. */
static int parse_hooks(struct config_reader *reader, const struct document_node *value, void *object)
{
    struct config_key keys[HOOK_POINTS_N];

    for (int i = 0; i < HOOK_POINTS_N; i++) {
        keys[i] = (struct config_key){
            .name = hook_point_text((enum hook_point)i),
            .kinds = CONFIG_SCALAR | CONFIG_MAP | CONFIG_NONE,
            .parse = parse_user_hook,
            .offset = get_current_attribute(reader)->offset + (size_t)i * sizeof(struct hook),
            .expects = "a program name, or a map like {run: NAME, timeout: 2s}",
            .help = "",
        };
    }
    return config_read_map(reader, value, keys, HOOK_POINTS_N, object, NULL);
}

/* ------------------------------------------------------------------ targets of health checks */

/* Returns NULL if `text` is a valid target for this kind of check, or else a description of what is expected.
 */
static const char *validate_check_target(enum check_kind kind, const char *text)
{
    struct target target;

    if (strlen(text) > CHECK_TARGET_MAX_LEN) {
        return "at most 255 bytes";
    }
    return target_parse(kind, text, &target);
}

static int parse_check_target(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = get_current_attribute(reader);
    struct check_spec *spec = object;
    /* The first rows of CHECK_ATTRIBUTES are indexed by enum check_kind. */
    enum check_kind kind = (enum check_kind)(row - CHECK_ATTRIBUTES);
    char normalized[CHECK_TARGET_SIZE];
    const char *text = target_meant(kind, value->text, normalized);
    const char *expected = validate_check_target(kind, text);

    if (expected != NULL) {
        return config_refuse(reader, value, "'%.60s' is not a valid target for %s: expected %s", value->text,
                             row->name, expected);
    }
    spec->kind = kind;
    text_copy_padded(spec->target, sizeof spec->target, text, strlen(text));
    return cluster_refuse_format(cluster_of(reader), value, target_get_min_format(spec));
}

/* ------------------------------------------------------------------ pinning and settings */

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
    attribute_set_number(get_current_attribute(reader), object, (uint8_t)SLOT_NONE);
    return 0;
}

/*
 * Parses the setting `timing`, the profile of heartbeat and lease times, into a struct settings. It has the
 * same syntax as in the node's file.
 */
static int parse_timing_setting(struct config_reader *reader, const struct document_node *value, void *object)
{
    struct cluster_reader *cluster = cluster_of(reader);
    struct settings *settings = object;
    struct timing timing = settings->timing;
    struct timing_range range = settings->range;

    int err = config_parse_chosen_timing(reader, value, &timing, &range);
    if (err != 0) {
        return err;
    }
    if (range.slowest_ms != 0 || !timing_equal(&timing, &cluster->table->timing)) {
        err = cluster_refuse_format(cluster, value, TIMING_CHANGE_FORMAT);
        if (err != 0) {
            return err;
        }
    }
    settings->timing = timing;
    settings->range = range;
    return 0;
}

/*
 * Parses a map such as `announce: {count: 5}`. The permitted keys are described by the rows that follow the
 * attribute's own row; the attribute's `max` is their number.
 */
static int parse_nested_attributes(struct config_reader *reader, const struct document_node *value,
                                   void *object)
{
    const struct attribute *row = get_current_attribute(reader);
    struct config_key keys[ATTRIBUTES_MAX];
    int n_keys = cluster_keys(row + 1, (int)row->max, keys);

    return config_read_map(reader, value, keys, n_keys, object, NULL);
}

/* ------------------------------------------------------------------ services and notification receivers */

/* A service's `vips` is not parsed here: cluster_services.c resolves the names when all VIPs are known. */
static int skip_service_vips(struct config_reader *reader, const struct document_node *value, void *object)
{
    return 0;
}

/* Returns whether the value of a backend is empty, or a map whose only key is `weight`. */
static bool is_valid_backend_value(const struct document_node *value)
{
    if (config_is_nothing(value)) {
        return true;
    }
    if (value->kind != DOCUMENT_MAP) {
        return false;
    }
    if (value->n > 1) {
        return false;
    }
    const struct document_node *weight = value->first;
    return weight == NULL || (streq(weight->key->text, "weight") && weight->kind == DOCUMENT_SCALAR);
}

/* Converts the map entry `"10.0.0.11:8443": {weight: 50}` to the string "10.0.0.11:8443=50". */
static int format_backend_entry(struct config_reader *reader, const struct document_node *item,
                                char ret[BACKEND_TEXT_SIZE])
{
    const struct document_node *weight = item->kind == DOCUMENT_MAP ? item->first : NULL;

    if (!is_valid_backend_value(item)) {
        return config_refuse(reader, item, "backend '%.60s': expected {} or {weight: 50}", item->key->text);
    }
    if (weight == NULL) {
        snprintf(ret, BACKEND_TEXT_SIZE, "%.60s", item->key->text);
        return 0;
    }
    snprintf(ret, BACKEND_TEXT_SIZE, "%.60s=%.16s", item->key->text, weight->text);
    return config_refuse_octal(reader, weight);
}

/* Parses one string of a service's attribute, and stores it in `service`. Errors are reported at the node
 * `at`. */
static int parse_service_string(struct config_reader *reader, const struct document_node *at,
                                const char *text, struct service *service)
{
    const struct attribute *row = get_current_attribute(reader);
    bool is_long_number = strlen(text) > 2 && text[strspn(text, "0123456789")] == '\0';

    /*
     * In a document, a duration of three or more digits and nothing else lacks its unit. config_read_time()
     * rejects it, and suggests a unit.
     */
    if (row->type == ATTRIBUTE_SERVICE_TIME && !config_is_request(reader) && is_long_number) {
        uint32_t ms;

        return config_read_time(reader, at, &ms);
    }
    int err = config_refuse_octal(reader, at);
    if (err != 0) {
        return err;
    }
    /* YAML also allows the spellings True and TRUE. */
    if (row->type == ATTRIBUTE_SERVICE_PROBE && strcasecmp(text, "true") == 0) {
        text = "true";
    }
    const char *invalid_item = text;
    const char *problem =
        service_parse_attribute_locating_error(service, (int)(row - SERVICE_ATTRIBUTES), text, &invalid_item);
    if (problem == NULL) {
        return 0;
    }
    if (problem == row->expected) {
        return config_refuse(reader, at, "expected %s, found '%.60s'", problem, text);
    }
    bool is_list = row->type == ATTRIBUTE_SERVICE_LIST || row->type == ATTRIBUTE_SERVICE_BACKENDS;
    int len = (int)strcspn(invalid_item, is_list ? "," : "");
    return config_refuse(reader, at, "'%.*s' %s", MIN(len, QUOTED_ITEM_MAX_LEN), invalid_item, problem);
}

/* Parses one item of a service's attribute: a string, or an entry in a map of backends. */
static int parse_service_item(struct config_reader *reader, const struct document_node *item,
                              bool is_backend_entry, struct service *service)
{
    if (is_backend_entry) {
        char backend[BACKEND_TEXT_SIZE];

        int err = format_backend_entry(reader, item, backend);
        if (err != 0) {
            return err;
        }
        return parse_service_string(reader, item->key, backend, service);
    }
    int err = cluster_read_scalar(reader, item, get_current_attribute(reader)->expected);
    if (err != 0) {
        return err;
    }
    return parse_service_string(reader, item, item->text, service);
}

/* Parses an attribute of a service, which is one string or a list. The new value replaces the old one. */
static int parse_service_attribute(struct config_reader *reader, const struct document_node *value,
                                   void *object)
{
    const struct attribute *row = get_current_attribute(reader);
    struct service *service = object;
    bool is_map = value->kind == DOCUMENT_MAP;

    if (is_map && row->type != ATTRIBUTE_SERVICE_BACKENDS) {
        return cluster_read_scalar(reader, value, row->expected);
    }
    service_clear_list_attribute(service, (int)(row - SERVICE_ATTRIBUTES));
    FOR_LISTED(item, value) {
        int err = parse_service_item(reader, item, is_map, service);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

/* Parses one string of a notification receiver's attribute, and stores it in `receiver`. */
static int parse_receiver_item(struct config_reader *reader, const struct document_node *item,
                               struct receiver *receiver)
{
    const struct attribute *row = get_current_attribute(reader);

    int err = cluster_read_scalar(reader, item, row->expected);
    if (err != 0) {
        return err;
    }
    const char *problem = receiver_parse_attribute(receiver, (int)(row - RECEIVER_ATTRIBUTES), item->text);
    if (problem == NULL) {
        return 0;
    }
    /* The message never quotes the URL of a webhook, because that may contain a secret. */
    if (row == &RECEIVER_ATTRIBUTES[RECEIVER_KEY_WEBHOOK]) {
        return config_refuse(reader, item, "%s %s", problem == row->expected ? "expected" : "the URL",
                             problem);
    }
    if (problem == row->expected) {
        return config_refuse(reader, item, "expected %s, found '%.60s'", problem, item->text);
    }
    return config_refuse(reader, item, "'%.*s' %s", QUOTED_ITEM_MAX_LEN, item->text, problem);
}

/* Parses an attribute of a notification receiver, which is one string or a list. The new value replaces the
 * old one. */
static int parse_receiver_attribute(struct config_reader *reader, const struct document_node *value,
                                    void *object)
{
    const struct attribute *row = get_current_attribute(reader);
    struct receiver *receiver = object;

    if (value->kind == DOCUMENT_MAP) {
        return cluster_read_scalar(reader, value, row->expected);
    }
    receiver_reset_attribute(receiver, (int)(row - RECEIVER_ATTRIBUTES));
    FOR_LISTED(item, value) {
        int err = parse_receiver_item(reader, item, receiver);
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

/* --------------------------------------------------- Choosing the parser for each attribute in a YAML map */

/* The syntax of one type of attribute in a document. */
struct attribute_syntax
{
    unsigned kinds; /* set of CONFIG_* flags: the kinds of YAML value that are accepted */
    config_parser *parse;
    const char
        *expects; /* text after "expected" in messages, or NULL to use attribute_describe_valid_values() */
};

static struct attribute_syntax get_attribute_syntax(enum attribute_type type)
{
    switch (type) {
    case ATTRIBUTE_BOOL:
    case ATTRIBUTE_NEGATED_BOOL:
        return (struct attribute_syntax){CONFIG_SCALAR, parse_boolean, "true or false"};
    case ATTRIBUTE_WORD:
        return (struct attribute_syntax){CONFIG_SCALAR, parse_boolean_keyword, NULL};
    case ATTRIBUTE_FAILBACK:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_NONE, parse_failback,
                                         "never, auto or a time like 'after 10m'"};
    case ATTRIBUTE_DEV:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_NONE, parse_interface,
                                         "an interface name, like eth0"};
    case ATTRIBUTE_UNITS:
        return (struct attribute_syntax){CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_unit_list,
                                         "a list of systemd units, like [app.service]"};
    case ATTRIBUTE_LINKS:
        return (struct attribute_syntax){CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE,
                                         parse_interface_or_route_list, "a list of interfaces, like [eth0]"};
    case ATTRIBUTE_ROUTES:
        return (struct attribute_syntax){CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE,
                                         parse_interface_or_route_list,
                                         "a route, like 'default via 10.0.0.1', or a list of them"};
    case ATTRIBUTE_RULES:
        return (struct attribute_syntax){CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE,
                                         parse_interface_or_route_list,
                                         "a rule, like 'from 10.0.0.50 table 100', or a list of them"};
    case ATTRIBUTE_COMMUNITIES:
        return (struct attribute_syntax){CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_community_list,
                                         "a list of BGP communities, like ['65000:100', no-export]"};
    case ATTRIBUTE_VMAC:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_NONE, parse_vmac,
                                         "true, or a virtual router ID from 1 to 255"};
    case ATTRIBUTE_NODES:
        return (struct attribute_syntax){CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_node_set,
                                         "a list of nodes, like [a, b], or all"};
    case ATTRIBUTE_CHECKS:
        return (struct attribute_syntax){CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_required_checks,
                                         "a list of checks, like [haproxy]"};
    case ATTRIBUTE_PREFERS:
        return (struct attribute_syntax){CONFIG_MAP | CONFIG_NONE, parse_preferences,
                                         "a map of nodes to weights, like {a: 100}"};
    case ATTRIBUTE_APART:
        return (struct attribute_syntax){CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, validate_apart_from_list,
                                         "a list of VIPs, like [web]"};
    case ATTRIBUTE_PROGRAM:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_NONE, parse_program_attribute,
                                         "a program name"};
    case ATTRIBUTE_GROUP:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_NONE, parse_vip_or_group_name,
                                         "a group name"};
    case ATTRIBUTE_HOOKS:
        return (struct attribute_syntax){CONFIG_MAP | CONFIG_NONE, parse_hooks,
                                         "a map like {after-take: NAME}"};
    case ATTRIBUTE_ADDRESS:
        return (struct attribute_syntax){CONFIG_SCALAR, parse_vip_address, "an address, like 10.0.0.50/24"};
    case ATTRIBUTE_NAME:
        return (struct attribute_syntax){CONFIG_SCALAR, parse_vip_or_group_name, "a name"};
    case ATTRIBUTE_PINNED:
        return (struct attribute_syntax){CONFIG_SCALAR, parse_pinned_attribute, "false"};
    case ATTRIBUTE_NUMBER:
        return (struct attribute_syntax){CONFIG_SCALAR, parse_number, NULL};
    case ATTRIBUTE_TIME:
        return (struct attribute_syntax){CONFIG_SCALAR, parse_duration, NULL};
    case ATTRIBUTE_TARGET:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_NONE, parse_check_target, NULL};
    case ATTRIBUTE_CLUSTER_FAILBACK:
        return (struct attribute_syntax){CONFIG_SCALAR, parse_failback,
                                         "never, auto or a time like 'after 10m'"};
    case ATTRIBUTE_TIMING:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_MAP, parse_timing_setting,
                                         "fast, default, wan, auto or a map of durations"};
    case ATTRIBUTE_SECTION:
        return (struct attribute_syntax){CONFIG_MAP, parse_nested_attributes, NULL};
    case ATTRIBUTE_SERVICE_VIPS:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_LIST, skip_service_vips, NULL};
    case ATTRIBUTE_SERVICE_WORD:
    case ATTRIBUTE_SERVICE_TIME:
    case ATTRIBUTE_SERVICE_NUMBER:
    case ATTRIBUTE_SERVICE_PROBE:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_NONE | CONFIG_AS_GIVEN,
                                         parse_service_attribute, NULL};
    case ATTRIBUTE_SERVICE_LIST:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE | CONFIG_AS_GIVEN,
                                         parse_service_attribute, NULL};
    case ATTRIBUTE_SERVICE_BACKENDS:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_LIST | CONFIG_MAP | CONFIG_NONE |
                                             CONFIG_AS_GIVEN,
                                         parse_service_attribute, NULL};
    case ATTRIBUTE_RECEIVER:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_NONE | CONFIG_AS_GIVEN,
                                         parse_receiver_attribute, NULL};
    case ATTRIBUTE_RECEIVER_LIST:
        return (struct attribute_syntax){CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE | CONFIG_AS_GIVEN,
                                         parse_receiver_attribute, NULL};
    }
    abort();
}

/* Returns whether a value other than the default must be rejected here, because the cluster's format is older
 * than the attribute. */
static bool attribute_needs_newer_format(struct config_reader *reader, const struct attribute *row)
{
    /* This test comes first because there is no cluster table while a node's configuration file is parsed. */
    if (row->since == 0) {
        return false;
    }
    /* parse_timing_setting() and cluster_read_service() test the format themselves. The other types after
     * ATTRIBUTE_TIMING, which are nested maps and attributes of notification receivers, are not tested. */
    if (row->type >= ATTRIBUTE_TIMING) {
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
        return cluster_is_default(row, object);
    }
    return attribute_get_number(row, object) == defaults_get_value(row, format);
}

/* Parses any attribute with the parser for its type, and rejects a value that the cluster's format cannot
 * store. */
static int parse_attribute(struct config_reader *reader, const struct document_node *value, void *object)
{
    const struct attribute *row = get_current_attribute(reader);
    struct attribute_syntax syntax = get_attribute_syntax(row->type);

    int err = syntax.parse(reader, value, object);
    if (err != 0) {
        return err;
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
        struct attribute_syntax syntax = get_attribute_syntax(row->type);

        if (row->type == ATTRIBUTE_SECTION && row->or_zero) {
            syntax.kinds |= CONFIG_NONE;
        }
        ret[n_keys++] = (struct config_key){
            .name = attribute_get_short_name(row),
            .kinds = syntax.kinds,
            .parse = parse_attribute,
            .offset = attribute_get_struct_offset(row),
            .expects = syntax.expects,
            .help = row->help,
            .attribute = row,
        };
    }
    return n_keys;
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
