/* What an attribute may be: the one place that says it for options of vipctl, requests and documents. Each parser reads the value of a row
 * (reader->key) into the struct that the row is of. */

#include "document/cluster_read_private.h"

#include "base/addr_trouble.h"
#include "base/buffer.h"
#include "base/near.h"
#include "table/route.h"
#include "table/service_text.h"
#include "table/target.h"
#include "table/timing.h"
#include "table/track.h"
#include "table/vmac.h"
#include "table/zone.h"

static const struct attribute *row_of(const struct config_reader *reader)
{
    return reader->key->attribute;
}

/* ------------------------------------------------------------------ numbers, times, words */

int cluster_read_number(struct config_reader *reader, const struct document_node *value, const struct attribute *row, uint32_t *ret)
{
    size_t digits = strspn(value->text, "0123456789");
    char expected[ATTRIBUTE_EXPECTED_SIZE];
    int rv = config_refuse_octal(reader, value);

    if (rv != 0) {
        return rv;
    }
    bool is_number = digits > 0 && value->text[digits] == '\0';
    if (!is_number || value->quoted) {
        return config_refuse(reader, value, "'%.40s'%s is not a number: expected %s%s", value->text, is_number ? " in quotes" : "",
                             attribute_expected(row, expected), is_number ? ", without quotes" : "");
    }
    unsigned long number = digits < 12 ? strtoul(value->text, NULL, 10) : UINT32_MAX + 1ul;
    if (number < row->min || number > row->max || (row->odd && number % 2 == 0)) {
        return config_refuse(reader, value, "%.40s is out of range: expected %s", value->text, attribute_expected(row, expected));
    }
    *ret = (uint32_t)number;
    return 0;
}

static int parse_number(struct config_reader *reader, const struct document_node *value, void *of)
{
    uint32_t number = 0;
    int rv = cluster_read_number(reader, value, row_of(reader), &number);

    if (rv == 0) {
        attribute_put(row_of(reader), of, number);
    }
    return rv;
}

static int parse_time(struct config_reader *reader, const struct document_node *value, void *of)
{
    const struct attribute *row = row_of(reader);
    char expected[ATTRIBUTE_EXPECTED_SIZE], time[ATTRIBUTE_TIME_SIZE];
    uint32_t ms = 0;
    int rv = config_read_time(reader, value, &ms);

    if (rv == 0 && (ms < row->min || ms > row->max) && !(row->or_zero && ms == 0)) {
        return config_refuse(reader, value, "%.40s is out of range: expected %s", ms < UINT32_MAX ? attribute_time(ms, time) : value->text,
            attribute_expected(row, expected));
    }
    if (rv == 0) {
        attribute_put(row, of, ms);
    }
    return rv;
}

static int parse_word(struct config_reader *reader, const struct document_node *value, void *of)
{
    const struct attribute *row = row_of(reader);
    bool yes = streq(value->text, row->words[1]);

    if (!yes && !streq(value->text, row->words[0])) {
        return config_refuse_word(reader, value, PHRASE("a value of %s", row->name), row->words, 2);
    }
    attribute_put(row, of, yes);
    return 0;
}

static int parse_flag(struct config_reader *reader, const struct document_node *value, void *of)
{
    bool yes;
    int rv = config_parse_bool(reader, value, &yes);

    if (rv == 0) {
        attribute_put(row_of(reader), of, yes != (row_of(reader)->type == ATTRIBUTE_NOT));
    }
    return rv;
}

/* never, auto, or for how long a preferred node has to be well: "after 10m". In a request a number: 0, 1, or milliseconds. */
static int parse_failback(struct config_reader *reader, const struct document_node *value, void *of)
{
    static const char *const words[] = {"never", "auto", "after 10m"};
    const struct attribute *row = row_of(reader);
    struct document_node time = *value;
    uint32_t ms = 0;

    if (row->type == ATTRIBUTE_FAILBACK && streq(value->text, "default")) {
        attribute_put(row, of, 0); /* as `vipctl vip set --failback` calls it */
        return 0;
    }
    if (!streq(value->text, words[0]) && !streq(value->text, words[1])) {
        time.text += strncmp(value->text, "after ", 6) == 0 ? 6 + strspn(value->text + 6, " ") : 0;
        if (time.text[0] < '0' || time.text[0] > '9') {
            char hint[NEAR_HINT_SIZE];

            return config_refuse(reader, value, "'%.40s' is no failback: expected never, auto, or a time like 'after 10m'%s", value->text,
                                 near_hint(near_name(value->text, words, LENGTH(words)), '\'', hint));
        }
        int rv = config_read_time(reader, &time, &ms);
        if (rv != 0) {
            return rv;
        }
        if (ms > FAILBACK_MAX_MS) {
            return config_refuse(reader, value, "%.40s is too long: expected at most 1d", value->text);
        }
        ms = ms == 0 && !config_is_request(reader) ? 1 : ms; /* a request's 0 is never, as struct settings has it */
    } else {
        ms = value->text[0] == 'a';
    }
    attribute_put(row, of, row->type == ATTRIBUTE_FAILBACK ? own_failback(ms) : ms);
    return 0;
}

/* ------------------------------------------------------------------ names */

/* char[NAME_SIZE] */
static int parse_name(struct config_reader *reader, const struct document_node *value, void *of)
{
    const struct attribute *row = row_of(reader);

    return cluster_read_name(reader, value, row->type == ATTRIBUTE_GROUP ? "a group" : "a VIP", (char *)of + row->offset);
}

/* uint64_t, a set of slots */
static int parse_nodes(struct config_reader *reader, const struct document_node *value, void *of)
{
    uint64_t nodes = 0;

    if (value->kind == DOCUMENT_SCALAR && strcasecmp(value->text, "all") == 0) {
        attribute_put(row_of(reader), of, 0);
        return 0;
    }
    if (value->kind != DOCUMENT_SCALAR && value->n == 0 && !config_is_request(reader)) {
        return config_refuse(reader, value, "an empty list: leave the key out to allow every node");
    }
    FOR_LISTED(item, value) {
        int node, rv = cluster_read_scalar(reader, item, "a node's name");

        rv = rv != 0 ? rv : cluster_read_node(reader, item, &node);
        if (rv != 0) {
            return rv;
        }
        if (has_bit(nodes, node)) {
            return config_refuse(reader, item, "node '%s' is listed twice", item->text);
        }
        nodes |= 1ull << node;
    }
    attribute_put(row_of(reader), of, nodes);
    return 0;
}

int cluster_compare_prefers(const void *a, const void *b)
{
    return ((const struct prefer *)a)->node - ((const struct prefer *)b)->node;
}

/* A map of nodes to weights, in the order of the nodes' slots. */
static int parse_prefers(struct config_reader *reader, const struct document_node *value, void *of)
{
    static const struct attribute weights = {.min = 1, .max = UINT16_MAX};
    const struct attribute *row = row_of(reader);
    struct prefer prefers[PREFERS_MAX] = {{0}};
    uint8_t n = 0;

    if (value->n > PREFERS_MAX) {
        return config_refuse(reader, value, "%d preferred nodes: expected at most %d", value->n, PREFERS_MAX);
    }
    FOR_VALUES(item, value) {
        uint32_t weight = 0;
        int node, rv = cluster_read_node(reader, item->key, &node);

        rv = rv != 0 ? rv : cluster_read_scalar(reader, item, "a weight from 1 to 65535");
        rv = rv != 0 ? rv : cluster_read_number(reader, item, &weights, &weight);
        if (rv != 0) {
            return rv;
        }
        FOR_FIRST(prefer, prefers, n) {
            if (prefer->node == node) {
                return config_refuse(reader, item->key, "node '%s' is listed twice", item->key->text);
            }
        }
        prefers[n].node = (int8_t)node;
        prefers[n++].weight = (uint16_t)weight;
    }
    qsort(prefers, n, sizeof prefers[0], cluster_compare_prefers);
    memcpy((char *)of + row->offset, prefers, sizeof prefers);
    *((uint8_t *)of + row->n_offset) = n;
    return 0;
}

/* uint64_t, a set of checks: of this document where it has checks (they are read first), else of the table */
static int parse_checks(struct config_reader *reader, const struct document_node *value, void *of)
{
    const struct cluster_reader *from = cluster_of(reader);
    const char *names[CHECKS_MAX];
    uint64_t checks = 0;
    int n = 0, slots[CHECKS_MAX];

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        names[n] = cluster_check_name(from->table, from->into, slot);
        slots[n] = slot;
        n += names[n][0] != '\0';
    }
    FOR_LISTED(item, value) {
        int i = 0, rv = cluster_read_scalar(reader, item, "a check's name");

        while (rv == 0 && i < n && !streq(names[i], item->text)) {
            i++;
        }
        if (rv == 0 && i == n) {
            rv = cluster_refuse_unknown(reader, item, "a check", "check", names, n);
        } else if (rv == 0 && has_bit(checks, slots[i])) {
            rv = config_refuse(reader, item, "check '%s' is listed twice", item->text);
        }
        if (rv != 0) {
            return rv;
        }
        checks |= 1ull << slots[i];
    }
    attribute_put(row_of(reader), of, checks);
    return 0;
}

/* Only its form; cluster_settle_apart() looks the names up, once all VIPs are known. */
static int parse_apart(struct config_reader *reader, const struct document_node *value, void *of)
{
    int rv = 0;

    if (value->n > APART_MAX) {
        return config_refuse(reader, value, "%d VIPs to be apart from: expected at most %d", value->n, APART_MAX);
    }
    for (const struct document_node *item = cluster_first(value); item != NULL && rv == 0; item = cluster_next(value, item)) {
        rv = cluster_read_scalar(reader, item, "a VIP's name");
    }
    return rv;
}

/* ------------------------------------------------------------------ addresses, interfaces, routes, rules */

static int parse_address(struct config_reader *reader, const struct document_node *value, void *of)
{
    struct cluster_reader *from = cluster_of(reader);
    const struct table *table = from->table;
    struct prefix prefix;

    if (prefix_parse(value->text, &prefix, NULL) < 0) {
        const char *trouble = prefix_trouble(value->text);

        return config_refuse(reader, value, "'%.60s' is not an address: expected one like 10.0.0.50/24 or 2001:db8::50/64%s%s",
            value->text, trouble != NULL ? "; " : "", trouble != NULL ? trouble : "");
    }
    if (!prefix_is_host(&prefix) && !zone_can_be_vip(&prefix)) {
        return config_refuse(reader, value,
            "%.60s is not an address that one host can be given: expected no network, broadcast, multicast or loopback "
            "address, and a link-local one only in fe80::/64",
            value->text);
    }
    int among = table_node_by_network(table, &prefix.addr);
    if (among != SLOT_NONE) {
        return config_refuse(reader, value,
            "%.60s is not an address that one host can be given in the network of node '%s': expected neither that network's "
            "own nor its broadcast address",
            value->text, table->nodes[among].name);
    }
    int owner = table_node_by_addr(table, &prefix.addr);
    if (owner != SLOT_NONE) {
        from->retry = from->when_free;
        int rv = config_refuse(reader, value, "%.60s is the own address of node '%s': expected one that no host has", value->text, table->nodes[owner].name);

        return cluster_hint(from, config_is_request(reader) ? CONTROL_CONFLICT : CONTROL_USAGE, rv, "vipctl node show %s lists its addresses", table->nodes[owner].name);
    }
    memcpy((char *)of + row_of(reader)->offset, &prefix, sizeof prefix);
    return 0;
}

static int read_dev(struct config_reader *reader, const struct document_node *value, char ret[DEV_SIZE])
{
    size_t len = strlen(value->text);

    for (const char *c = value->text; *c != '\0'; c++) {
        len = *c <= ' ' || *c > '~' || *c == '/' ? DEV_SIZE : len;
    }
    if (len == 0 || len >= DEV_SIZE) {
        return config_refuse(reader, value,
            "'%.40s' is not an interface's name: expected 1 to %d printable ASCII characters without '/' and blanks",
            value->text, DEV_SIZE - 1);
    }
    text_fill(ret, DEV_SIZE, value->text, len);
    return 0;
}

static int parse_dev(struct config_reader *reader, const struct document_node *value, void *of)
{
    return read_dev(reader, value, (char *)of + row_of(reader)->offset);
}

static int parse_route(struct config_reader *reader, const struct document_node *item, bool is_rule)
{
    const char *what = is_rule ? "a rule" : "a route", *example = is_rule ? "from 10.0.0.50 table 100" : "default via 10.0.0.1";
    struct route_error error = {.expected = NULL};

    if (vip_path_is(is_rule, item->text, &error)) {
        return 0;
    }
    if (error.expected == NULL) {
        return config_refuse(reader, item, "'%.60s' is not %s: expected one like '%s'", item->text, what, example);
    }
    return config_refuse(reader, item, "'%.60s' is not %s like '%s': expected %s, found %s%s%s", item->text, what, example, error.expected,
        error.word[0] != '\0' ? "'" : "", error.word[0] != '\0' ? error.word : "its end", error.word[0] != '\0' ? "'" : "");
}

static int parse_link(struct config_reader *reader, const struct document_node *item, const char *list)
{
    char name[DEV_SIZE];
    int rv = read_dev(reader, item, name);

    if (rv != 0) {
        return rv;
    }
    bool none = strcasecmp(name, "none") == 0;
    if (none || strchr(name, ',') != NULL) {
        return config_refuse(reader, item, "'%s' %s", name, none ? "means that there is none: expected it alone" : "has a comma, and cannot be tracked");
    }
    for (const char *at = list; track_next(&at, name);) {
        if (streq(name, item->text)) {
            return config_refuse(reader, item, "'%s' is listed twice", name);
        }
    }
    return 0;
}

/* Interfaces, routes or rules as one text with commas between */
static int parse_texts(struct config_reader *reader, const struct document_node *value, void *of)
{
    const struct attribute *row = row_of(reader);
    bool links = row->type == ATTRIBUTE_LINKS;
    char *list = (char *)of + row->offset;
    size_t used = 0;

    memset(list, 0, row->size);
    FOR_LISTED(item, value) {
        int rv = cluster_read_scalar(reader, item, links ? "an interface's name" : row->type == ATTRIBUTE_RULES ? "a rule" : "a route");

        rv = rv != 0 ? rv : links ? parse_link(reader, item, list) : parse_route(reader, item, row->type == ATTRIBUTE_RULES);
        if (rv != 0) {
            return rv;
        }
        used += (size_t)snprintf(list + used, used < row->size ? row->size - used : 0, "%s%s", used > 0 ? "," : "", item->text);
        if (used >= row->size) {
            return config_refuse(reader, item, "'%.60s' makes the list longer than %zu characters%s", item->text, row->size - 1,
                links ? "" : "; VIPs of a group share what their node has");
        }
    }
    return 0;
}

static int parse_vmac(struct config_reader *reader, const struct document_node *value, void *of)
{
    uint16_t vmac = 0;
    int rv = config_refuse_octal(reader, value);

    if (rv == 0 && !vmac_parse(value->text, &vmac)) {
        return config_refuse(reader, value, "'%.40s' is no virtual MAC address: expected true (the last byte of the VIP's address), false, "
            "or the number of the virtual router, 1 to %d", value->text, VMAC_MAX);
    }
    attribute_put(row_of(reader), of, vmac);
    return rv;
}

/* ------------------------------------------------------------------ hooks */

/* char[HOOK_PROGRAM_SIZE] */
static int parse_program(struct config_reader *reader, const struct document_node *value, void *field)
{
    size_t len = strlen(value->text);

    if (len > HOOK_PROGRAM_MAX_LEN || !target_is_program(value->text)) {
        return config_refuse(reader, value,
            "'%.70s' is not a program's name: expected 1 to %d letters, digits, '.', '_' and '-', of a file in the nodes' "
            "hooks-dir; no path and no arguments",
            value->text, HOOK_PROGRAM_MAX_LEN);
    }
    text_fill(field, HOOK_PROGRAM_SIZE, value->text, len);
    return 0;
}

static int parse_attach(struct config_reader *reader, const struct document_node *value, void *of)
{
    return parse_program(reader, value, (char *)of + row_of(reader)->offset);
}

/* struct hook: a program, or a map of program and timeout */
static int parse_hook(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const struct attribute timeout = {"timeout", .type = ATTRIBUTE_TIME, .offset = offsetof(struct hook, timeout_ms),
        .size = sizeof(uint32_t), .min = HOOK_TIMEOUT_MIN_MS, .max = HOOK_TIMEOUT_MAX_MS};
    static const struct config_key keys[] = {
        {"run", CONFIG_SCALAR | CONFIG_NONE, true, parse_program, offsetof(struct hook, program), "a program's name",
         "of the nodes' hooks-dir", NULL},
        {"timeout", CONFIG_SCALAR, false, parse_time, 0, NULL, "then it is killed", &timeout},
    };
    struct hook *hook = field;

    hook->timeout_ms = HOOK_TIMEOUT_DEFAULT_MS;
    int rv = value->kind == DOCUMENT_SCALAR ? parse_program(reader, value, hook->program)
                                        : config_read_map(reader, value, keys, LENGTH(keys), hook, NULL);
    hook->timeout_ms = hook->program[0] != '\0' ? hook->timeout_ms : 0;
    return rv;
}

/* struct hook[HOOK_POINTS_N] */
static int parse_hooks(struct config_reader *reader, const struct document_node *value, void *of)
{
    struct config_key keys[HOOK_POINTS_N];

    for (int i = 0; i < HOOK_POINTS_N; i++) {
        keys[i] = (struct config_key){hook_point_text((enum hook_point)i), CONFIG_SCALAR | CONFIG_MAP | CONFIG_NONE, false, parse_hook,
            row_of(reader)->offset + (size_t)i * sizeof(struct hook), "a program's name, or a map like {run: NAME, timeout: 2s}", "", NULL};
    }
    return config_read_map(reader, value, keys, HOOK_POINTS_N, of, NULL);
}

/* ------------------------------------------------------------------ what a check looks at */

static int parse_target(struct config_reader *reader, const struct document_node *value, void *of)
{
    struct check_spec *spec = of;
    enum check_kind kind = (enum check_kind)(row_of(reader) - CHECK_ATTRIBUTES);
    struct target target;
    char meant[CHECK_TARGET_SIZE];
    const char *text = target_meant(kind, value->text, meant);
    const char *wrong = strlen(text) > CHECK_TARGET_MAX_LEN ? "at most 255 bytes" : target_parse(kind, text, &target);

    if (wrong != NULL) {
        return config_refuse(reader, value, "'%.60s' is nothing that %s can look at: expected %s", value->text, row_of(reader)->name, wrong);
    }
    spec->kind = kind;
    text_fill(spec->target, sizeof spec->target, text, strlen(text));
    return 0;
}

/* ------------------------------------------------------------------ rows as keys */

/* `vip move` judges where to; an attribute only ends that. */
static int parse_pinned(struct config_reader *reader, const struct document_node *value, void *of)
{
    bool yes = true;
    int rv = config_parse_bool(reader, value, &yes);

    attribute_put(row_of(reader), of, (uint8_t)SLOT_NONE);
    return rv != 0 || !yes ? rv : config_refuse(reader, value, "a VIP is moved by vipctl vip move: expected false");
}

/* As in the node's file; in a document, what is not said stays as it is. */
static int parse_timing(struct config_reader *reader, const struct document_node *value, void *of)
{
    const struct table *table = cluster_of(reader)->table;
    struct settings *settings = of;
    struct timing timing = settings->timing;
    struct timing_range range = settings->range;
    int rv = config_parse_chosen_timing(reader, value, &timing, &range);

    if (rv == 0 && (range.slowest_ms != 0 || !timing_equal(&timing, &table->timing))) {
        rv = cluster_refuse_format(cluster_of(reader), value, 2);
    }
    if (rv == 0) {
        settings->timing = timing;
        settings->range = range;
    }
    return rv;
}

/* `announce: {count: 5}`, by the rows behind its own */
static int parse_section(struct config_reader *reader, const struct document_node *value, void *of)
{
    struct config_key keys[ATTRIBUTES_MAX];

    return config_read_map(reader, value, keys, cluster_keys(row_of(reader) + 1, (int)row_of(reader)->max, keys), of, NULL);
}

/* ------------------------------------------------------------------ services, notifications */

/* cluster_services.c looks them up, once all VIPs are known. */
static int parse_later(struct config_reader *reader, const struct document_node *value, void *of)
{
    return 0;
}

/* "10.0.0.11:8443": {weight: 50} as "10.0.0.11:8443=50" */
static int read_backend(struct config_reader *reader, const struct document_node *item, char *ret, size_t size)
{
    const struct document_node *weight = item->kind == DOCUMENT_MAP ? item->first : NULL;

    if (!config_is_nothing(item) && (item->kind != DOCUMENT_MAP || item->n > 1 ||
                                     (weight != NULL && (!streq(weight->key->text, "weight") || weight->kind != DOCUMENT_SCALAR)))) {
        return config_refuse(reader, item, "backend '%.60s': expected {} or {weight: 50}", item->key->text);
    }
    snprintf(ret, size, "%.60s%s%.16s", item->key->text, weight != NULL ? "=" : "", weight != NULL ? weight->text : "");
    return weight != NULL ? config_refuse_octal(reader, weight) : 0;
}

static int read_text(struct config_reader *reader, const struct document_node *at, const char *text, void *of)
{
    const struct attribute *row = row_of(reader);
    bool of_service = row->type < ATTRIBUTE_RECEIVER, is_time = row->type == ATTRIBUTE_SERVICE_TIME;
    uint32_t ms;
    int rv = of_service ? config_refuse_octal(reader, at) : 0;

    if (is_time && !config_is_request(reader) && strlen(text) > 2 && text[strspn(text, "0123456789")] == '\0') {
        return config_read_time(reader, at, &ms); /* it lacks a unit */
    }
    text = row->type == ATTRIBUTE_SERVICE_PROBE && strcasecmp(text, "true") == 0 ? "true" : text; /* True and TRUE are YAML, too */
    const char *item = text, *wrong = of_service ? service_read_item(of, (int)(row - SERVICE_ATTRIBUTES), text, &item)
                                                 : receiver_read(of, (int)(row - RECEIVER_ATTRIBUTES), text);
    if (rv == 0 && wrong != NULL && row == &RECEIVER_ATTRIBUTES[RECEIVER_KEY_WEBHOOK]) { /* not quoted: it may be a password */
        return config_refuse(reader, at, wrong == row->expected ? "expected %s" : "the URL %s", wrong);
    }
    int len = (int)strcspn(item, row->type == ATTRIBUTE_SERVICE_LIST || row->type == ATTRIBUTE_SERVICE_BACKENDS ? "," : "");
    return rv != 0 || wrong == NULL ? rv
           : wrong == row->expected ? config_refuse(reader, at, "expected %s, found '%.60s'", wrong, text)
                                    : config_refuse(reader, at, "'%.*s' %s", MIN(len, 60), item, wrong);
}

/* One text, or each of a list: they take the place of what there was. */
static int parse_texts_of(struct config_reader *reader, const struct document_node *value, void *of)
{
    const struct attribute *row = row_of(reader);
    bool backends = value->kind == DOCUMENT_MAP && row->type == ATTRIBUTE_SERVICE_BACKENDS;
    char backend[ENDPOINT_TEXT_MAX + 24];
    int rv = value->kind == DOCUMENT_MAP && !backends ? cluster_read_scalar(reader, value, row->expected) : 0;

    if (row->type < ATTRIBUTE_RECEIVER) {
        service_empty(of, (int)(row - SERVICE_ATTRIBUTES));
    } else {
        receiver_empty(of, (int)(row - RECEIVER_ATTRIBUTES));
    }
    for (const struct document_node *item = cluster_first(value); item != NULL && rv == 0; item = cluster_next(value, item)) {
        rv = backends ? read_backend(reader, item, backend, sizeof backend) : cluster_read_scalar(reader, item, row->expected);
        rv = rv != 0 ? rv : read_text(reader, backends ? item->key : item, backends ? backend : item->text, of);
    }
    return rv;
}

/* How each type of attribute is written; what `expects` leaves out follows from the row. */
static const struct
{
    unsigned kinds;
    config_parser *parse;
    const char *expects;
} FORMS[] = {
    [ATTRIBUTE_BOOL] = {CONFIG_SCALAR, parse_flag, "true or false"},
    [ATTRIBUTE_NOT] = {CONFIG_SCALAR, parse_flag, "true or false"},
    [ATTRIBUTE_WORD] = {CONFIG_SCALAR, parse_word, NULL},
    [ATTRIBUTE_FAILBACK] = {CONFIG_SCALAR | CONFIG_NONE, parse_failback, "never, auto or a time like 'after 10m'"},
    [ATTRIBUTE_DEV] = {CONFIG_SCALAR | CONFIG_NONE, parse_dev, "an interface's name, like eth0"},
    [ATTRIBUTE_LINKS] = {CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_texts, "a list of interfaces, like [eth0]"},
    [ATTRIBUTE_ROUTES] = {CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_texts,
                          "a route, like 'default via 10.0.0.1', or a list of them"},
    [ATTRIBUTE_RULES] = {CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_texts,
                         "a rule, like 'from 10.0.0.50 table 100', or a list of them"},
    [ATTRIBUTE_VMAC] = {CONFIG_SCALAR | CONFIG_NONE, parse_vmac, "true, or the number of a virtual router, 1 to 255"},
    [ATTRIBUTE_NODES] = {CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_nodes, "a list of nodes, like [a, b], or all"},
    [ATTRIBUTE_CHECKS] = {CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_checks, "a list of checks, like [haproxy]"},
    [ATTRIBUTE_PREFERS] = {CONFIG_MAP | CONFIG_NONE, parse_prefers, "a map of nodes to weights, like {a: 100}"},
    [ATTRIBUTE_APART] = {CONFIG_LIST | CONFIG_SCALAR | CONFIG_NONE, parse_apart, "a list of VIPs, like [web]"},
    [ATTRIBUTE_PROGRAM] = {CONFIG_SCALAR | CONFIG_NONE, parse_attach, "a program's name"},
    [ATTRIBUTE_GROUP] = {CONFIG_SCALAR | CONFIG_NONE, parse_name, "a group's name"},
    [ATTRIBUTE_HOOKS] = {CONFIG_MAP | CONFIG_NONE, parse_hooks, "a map like {after-take: NAME}"},
    [ATTRIBUTE_ADDRESS] = {CONFIG_SCALAR, parse_address, "an address, like 10.0.0.50/24"},
    [ATTRIBUTE_NAME] = {CONFIG_SCALAR, parse_name, "a name"},
    [ATTRIBUTE_PINNED] = {CONFIG_SCALAR, parse_pinned, "false"},
    [ATTRIBUTE_NUMBER] = {CONFIG_SCALAR, parse_number, NULL},
    [ATTRIBUTE_TIME] = {CONFIG_SCALAR, parse_time, NULL},
    [ATTRIBUTE_TARGET] = {CONFIG_SCALAR | CONFIG_NONE, parse_target, NULL},
    [ATTRIBUTE_FAILBACK_OF_ALL] = {CONFIG_SCALAR, parse_failback, "never, auto or a time like 'after 10m'"},
    [ATTRIBUTE_TIMING] = {CONFIG_SCALAR | CONFIG_MAP, parse_timing, "fast, default, wan, auto or a map of durations"},
    [ATTRIBUTE_SECTION] = {CONFIG_MAP, parse_section, NULL},
    [ATTRIBUTE_SERVICE_VIPS] = {CONFIG_SCALAR | CONFIG_LIST, parse_later, NULL},
    [ATTRIBUTE_SERVICE_WORD] = {CONFIG_SCALAR | CONFIG_NONE | CONFIG_AS_GIVEN, parse_texts_of, NULL},
    [ATTRIBUTE_SERVICE_TIME] = {CONFIG_SCALAR | CONFIG_NONE | CONFIG_AS_GIVEN, parse_texts_of, NULL},
    [ATTRIBUTE_SERVICE_NUMBER] = {CONFIG_SCALAR | CONFIG_NONE | CONFIG_AS_GIVEN, parse_texts_of, NULL},
    [ATTRIBUTE_SERVICE_PROBE] = {CONFIG_SCALAR | CONFIG_NONE | CONFIG_AS_GIVEN, parse_texts_of, NULL},
    [ATTRIBUTE_SERVICE_LIST] = {CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE | CONFIG_AS_GIVEN, parse_texts_of, NULL},
    [ATTRIBUTE_SERVICE_BACKENDS] = {CONFIG_SCALAR | CONFIG_LIST | CONFIG_MAP | CONFIG_NONE | CONFIG_AS_GIVEN, parse_texts_of, NULL},
    [ATTRIBUTE_RECEIVER] = {CONFIG_SCALAR | CONFIG_NONE | CONFIG_AS_GIVEN, parse_texts_of, NULL},
    [ATTRIBUTE_RECEIVER_LIST] = {CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE | CONFIG_AS_GIVEN, parse_texts_of, NULL},
};

/* What came with a newer format waits for that. Of a request's VIP, cluster_read_vip() says so: even the default is one attribute more. */
static int parse_row(struct config_reader *reader, const struct document_node *value, void *of)
{
    const struct attribute *row = row_of(reader);
    struct cluster_reader *from = cluster_of(reader);
    int rv = FORMS[row->type].parse(reader, value, of);

    if (rv != 0 || row->since == 0 /* the node's file has no table */ || row->since <= from->table->format || row->type >= ATTRIBUTE_TIMING || (row->bit != 0 && config_is_request(reader))) {
        return rv;
    }
    bool usual = row->size > sizeof(uint64_t) ? cluster_is_default(row, of) : attribute_number(row, of) == row->standard;
    return usual ? 0 : cluster_refuse_format(from, value, row->since);
}

int cluster_keys(const struct attribute rows[], int n, struct config_key ret[])
{
    int n_keys = 0;

    for (const struct attribute *row = rows; row < rows + n; row = attribute_next(row)) {
        unsigned kinds = FORMS[row->type].kinds | (row->type == ATTRIBUTE_SECTION && row->or_zero ? CONFIG_NONE : 0);

        ret[n_keys++] = (struct config_key){attribute_short(row),     kinds,     false, parse_row, attribute_base(row),
                                            FORMS[row->type].expects, row->help, row};
    }
    return n_keys;
}

int cluster_refuse_both(struct config_reader *reader, const struct document_node *map, const struct attribute rows[], int n,
                        const char *why)
{
    const struct document_node *first = NULL;

    for (const struct document_node *value = map->kind == DOCUMENT_MAP ? map->first : NULL; value != NULL; value = value->next) {
        bool is_one = false;

        FOR_FIRST(row, rows, n) {
            is_one |= config_key_is(row->name, value->key->text) && !config_is_none(value);
        }
        if (is_one && first != NULL) {
            return config_refuse(reader, value->key, "'%s' and '%s': expected one of them, as %s", first->key->text, value->key->text, why);
        }
        first = is_one ? value : first;
    }
    return 0;
}
