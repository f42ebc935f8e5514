/* The cluster's document, section by section, and the same objects one by one, as requests change them. What an attribute may be is in
 * table/attribute/; here is what holds between the attributes of an object, and its name. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "document/cluster_read_private.h"

#include "base/retired_setting.h"
#include "table/compact_spec.h"
#include "table/vip/route.h"
#include "table/service/service_text.h"
#include "table/target.h"
#include "table/zone.h"

/* The attributes of a map into the struct that the rows are of. */
static int read_rows(struct config_reader *reader, const struct document_node *map, const struct attribute rows[], int n, void *into)
{
    struct config_key keys[ATTRIBUTES_MAX];

    return config_read_map(reader, map, keys, cluster_keys(rows, n, keys), into, NULL);
}

/* ------------------------------------------------------------------ settings, voters, nodes */

/* struct voting */
static int parse_voting(struct config_reader *reader, const struct document_node *value, void *field)
{
    return read_rows(reader, value, VOTING_ATTRIBUTES, VOTING_ATTRIBUTES_N, field);
}

static int ignore_value(struct config_reader *reader, const struct document_node *value, void *field)
{
    return 0;
}

/* Writes a key for each retired setting in `map`, and returns their number. The others get no key, so that no error suggests them. */
static int make_retired_keys(const struct document_node *map, struct config_key ret[RETIRED_SETTINGS_N])
{
    int n = 0;

    FOR_ALL(retired, RETIRED_SETTINGS) {
        if (cluster_place(map, retired->name) != map) {
            ret[n++] = (struct config_key){.name = retired->name, .kinds = CONFIG_SCALAR, .parse = ignore_value, .expects = "a single value"};
        }
    }
    return n;
}

/* The parser leaves a field as it is for `none`, so the strings that `map` names must be empty beforehand. */
static void clear_named_strings(const struct document_node *map, struct settings *settings)
{
    const struct document_node *bgp = cluster_place(map, "bgp");

    if (cluster_place(map, "arbiter") != map) {
        memset(settings->arbiter, 0, sizeof settings->arbiter);
    }
    if (bgp != map && cluster_place(bgp, "communities") != bgp) {
        memset(settings->bgp_communities, 0, sizeof settings->bgp_communities);
    }
}

int cluster_read_settings(struct cluster_reader *reader, const struct document_node *map, void *into)
{
    struct cluster_settings *ret = into;
    const struct document_node *hold = cluster_place(map, "hold-down");
    struct config_reader *config = &reader->config;
    struct settings *settings = &ret->settings;
    struct config_key keys[ATTRIBUTES_MAX + RETIRED_SETTINGS_N];
    int n = cluster_keys(SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N, keys);

    clear_named_strings(map, settings);
    n += make_retired_keys(map, keys + n);
    if (config_is_request(config)) {
        keys[n++] = (struct config_key){"voters", CONFIG_MAP, false, parse_voting, offsetof(struct cluster_settings, voting), "a map with the keys count and replace", "", NULL};
    }
    int err = config_read_map(config, map, keys, n, ret, NULL);
    if (err != 0) {
        return err;
    }
    if (settings->hold_max_ms == 0) {
        settings->hold_first_ms = 0;
    }
    if (settings->hold_first_ms > settings->hold_max_ms) {
        const struct document_node *max = cluster_place(hold, "max");

        return config_refuse(config, max != hold ? max : cluster_place(hold, "first"),
            "the first hold-down is longer than the maximum: expected 'first' to be at most 'max'");
    }
    return 0;
}

static int parse_settings(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct cluster_settings wanted = {.settings = cluster_get_omitted_settings(cluster_of(reader))};
    struct cluster_document *into = field;

    int rv = cluster_read_settings(cluster_of(reader), value, &wanted);
    into->has_settings = rv == 0;
    into->settings = wanted.settings;
    return rv;
}

static int parse_voters(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct cluster_document *into = field;

    into->voting = (struct voting){.replace_ms = VOTER_REPLACE_MS};
    if (cluster_of(reader)->omission == OMISSION_KEEPS) {
        into->voting.replace_ms = cluster_of(reader)->table->voting.replace_ms;
    }
    int err = parse_voting(reader, value, &into->voting);
    if (err != 0) {
        return err;
    }
    if (into->voting.count == 0) {
        return config_refuse(reader, value, "key 'count' is missing: expected the number of voters (3, 5 or 7)");
    }
    into->has_voters = true;
    return 0;
}

static int read_capacity(struct config_reader *reader, const struct document_node *item, struct cluster_document *into)
{
    int node;

    int err = cluster_read_node(reader, item->key, &node);
    if (err != 0) {
        return err;
    }
    err = cluster_read_item(reader, item, "node", "{capacity: 200},", NULL);
    if (err != 0) {
        return err;
    }
    err = read_rows(reader, item, &NODE_CAPACITY, 1, &into->capacities[node]);
    if (into->capacities[node] == CAPACITY_DEFAULT) {
        into->capacities[node] = 0;
    }
    return err;
}

static int parse_nodes(struct config_reader *reader, const struct document_node *value, void *field)
{
    const struct cluster_reader *cluster = cluster_of(reader);
    struct cluster_document *into = field;

    into->has_nodes = true;
    for (int node = 0; node < NODES_MAX; node++) {
        into->capacities[node] = cluster->omission == OMISSION_KEEPS ? cluster->table->nodes[node].capacity : 0;
    }
    FOR_VALUES(item, value) {
        int err = config_defer_error(reader, read_capacity(reader, item, into));
        if (err != 0) {
            return err;
        }
    }
    return 0;
}

/* ------------------------------------------------------------------ checks */

/* A key of `map` replaces the earlier value of the other one. */
static int settle_verification(struct config_reader *reader, const struct document_node *map, bool is_https, check_file_name ca, bool *insecure)
{
    const struct document_node *given_ca = cluster_place(map, "ca");
    bool sets_ca = given_ca != map && !config_is_none(given_ca);
    bool sets_insecure = *insecure && cluster_place(map, "insecure") != map;

    if (is_https && given_ca != map && config_is_blank(given_ca) && !config_is_request(reader)) {
        return config_refuse(reader, given_ca->key,
            "'ca' is empty: expected the name of a file in checks-dir, or 'ca: none' to trust the system's certificate authorities");
    }
    if (sets_ca && sets_insecure) {
        return config_refuse(reader, cluster_place(map, "insecure"), "'ca' and 'insecure' are both given: expected only one, because 'insecure' turns verification off");
    }
    if (!is_https && (sets_ca || sets_insecure)) {
        return config_refuse(reader, cluster_place(map, sets_ca ? "ca" : "insecure"), "'ca' and 'insecure' apply only to an HTTPS check");
    }
    if (!is_https || sets_insecure || (given_ca != map && !sets_ca)) {
        memset(ca, 0, sizeof(check_file_name));
    }
    if (!is_https || sets_ca) {
        *insecure = false;
    }
    return 0;
}

static int settle_http_option(struct config_reader *reader, const struct document_node *map, bool is_http, const char *key, check_text value)
{
    const struct document_node *given = cluster_place(map, key);
    bool is_cleared = given != map && config_is_none(given);

    if (!is_http && given != map && !is_cleared) {
        return config_refuse(reader, given, "'%s' applies only to an HTTP or HTTPS check", key);
    }
    if (is_http && given != map && config_is_blank(given) && !config_is_request(reader)) {
        return config_refuse(reader, given->key, "'%s' is empty: expected a value, or '%s: none'", key, key);
    }
    if (!is_http || is_cleared) {
        memset(value, 0, sizeof(check_text));
    }
    return 0;
}

int cluster_settle_check_options(struct config_reader *reader, const struct document_node *map, struct check_spec *spec)
{
    bool is_http = spec->kind == CHECK_HTTP || spec->kind == CHECK_HTTPS;

    int err = settle_http_option(reader, map, is_http, "host", spec->host);
    if (err != 0) {
        return err;
    }
    err = settle_http_option(reader, map, is_http, "expect", spec->expect);
    if (err != 0) {
        return err;
    }
    return settle_verification(reader, map, target_is_https(spec), spec->ca, &spec->insecure);
}

void cluster_settle_all_failed(const struct document_node *map, bool had_role, bool has_role, bool *leads_nowhere)
{
    const struct document_node *given = cluster_place(map, "all-failed");
    bool wants_default = given == map ? had_role != has_role : config_is_none(given);

    if (wants_default) {
        *leads_nowhere = has_role;
    }
}

int cluster_read_check(struct cluster_reader *reader, const struct document_node *map, void *into)
{
    struct check_spec *spec = into;
    struct config_reader *config = &reader->config;
    bool had_role = spec->role;

    int err = read_rows(config, map, CHECK_ATTRIBUTES, CHECK_ATTRIBUTES_N, spec);
    if (err != 0) {
        return err;
    }
    err = cluster_refuse_both(config, map, CHECK_ATTRIBUTES, NODE_CHECK_KINDS_N, "a check has one target");
    if (err != 0) {
        return err;
    }
    if (spec->target[0] == '\0') {
        return config_refuse(config, map, "check '%s' has no target: expected one of the keys http, tcp, exec, process, file, ping, unit or dns", map->key->text);
    }
    err = cluster_settle_check_options(config, map, spec);
    if (err != 0) {
        return err;
    }
    cluster_settle_all_failed(map, had_role, spec->role, &spec->release);
    const struct document_node *every = cluster_place(map, "every"), *timeout = cluster_place(map, "timeout");
    if (every != map && timeout == map && spec->timeout_ms > spec->every_ms) {
        spec->timeout_ms = spec->every_ms;
    }
    const char *wrong = check_spec_validate_scope(spec);
    if (wrong != NULL) {
        return config_refuse(config, cluster_place(map, "scope"), "%s", wrong);
    }
    wrong = target_wrong_numbers(spec);
    if (wrong == NULL) {
        return 0;
    }
    bool is_interval_wrong = spec->every_ms < target_least_ms(spec->kind) || timeout == map;
    return config_refuse(config, is_interval_wrong ? every : timeout, "%s", wrong);
}

/* ------------------------------------------------------------------ groups */

static int parse_groups(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct cluster_document *into = field;

    into->has_groups = true;
    if (value->n > GROUPS_IN_USE_MAX) {
        return config_refuse(reader, value, "%d groups: expected at most %d", value->n, GROUPS_IN_USE_MAX);
    }
    FOR_VALUES(item, value) {
        struct wanted_group *wanted = &into->groups[into->n_groups];

        memset(wanted, 0, sizeof *wanted);
        wanted->at = item;
        int err = cluster_read_item(reader, item, "group", "{prefer: {a: 100}}, or {}", wanted->group.name);
        struct group group = wanted->group;
        if (err == 0) {
            err = read_rows(reader, item, GROUP_ATTRIBUTES, GROUP_ATTRIBUTES_N, &group);
        }
        if (config_defer_error(reader, err) != 0) {
            return err;
        }
        if (err == 0) {
            wanted->group = group;
        }
        if (group.name[0] != '\0') {
            into->n_groups++;
        }
    }
    return 0;
}

/* ------------------------------------------------------------------ notifications */

int cluster_read_receiver(struct cluster_reader *reader, const struct document_node *map, void *into)
{
    struct receiver *receiver = into;

    int err = read_rows(&reader->config, map, RECEIVER_ATTRIBUTES, RECEIVER_KEYS_N, receiver);
    if (err != 0) {
        return err;
    }
    err = cluster_refuse_both(&reader->config, map, RECEIVER_ATTRIBUTES, RECEIVER_METHODS_N, "a notification has one delivery method");
    if (err != 0) {
        return err;
    }
    if (receiver->target[0] == '\0') {
        return config_refuse(&reader->config, map, "notification '%.63s' has no destination: expected mail, webhook or exec", receiver->name);
    }
    return 0;
}

/* ------------------------------------------------------------------ VIPs */

/* A VIP's attributes, the address first; without those that only requests have, in a document. */
static int vip_keys(const struct config_reader *reader, bool has_address, struct config_key ret[ATTRIBUTES_MAX])
{
    int n = cluster_keys(VIP_ATTRIBUTES, VIP_ATTRIBUTES_N, ret), n_keys = 0;

    ret[0].required = !has_address;
    for (int i = 0; i < n; i++) {
        const struct attribute *row = ret[i].attribute;
        if (config_is_request(reader) || (row->type != &ATTRIBUTE_NAME && row->type != &ATTRIBUTE_PINNED)) {
            ret[n_keys++] = ret[i];
        }
    }
    return n_keys;
}

/* Gives a link-local address the zone of the VIP's interface. The address of a VIP that is being changed has its zone already. */
static int settle_zone(struct config_reader *reader, const struct document_node *map, struct vip_spec *spec)
{
    const struct document_node *at = cluster_place(map, "address");

    if (!addr_needs_zone(&spec->address.addr)) {
        return 0;
    }
    if (spec->settings.dev[0] == '\0') {
        return config_refuse(reader, at, "%s is a link-local address, which needs an interface: expected %s", PREFIX_TEXT(&spec->address),
            config_is_request(reader) ? "--dev INTERFACE" : "'dev: INTERFACE'");
    }
    spec->address.addr = addr_with_zone(&spec->address.addr, zone_of_interface(spec->settings.dev));
    if (spec->name[0] == '\0') {
        zone_make_default_vip_name(&spec->address.addr, spec->settings.dev, spec->name);
    }
    const char *error = zone_validate_vip_settings(&spec->address.addr, &spec->settings);
    if (error != NULL) {
        return config_refuse(reader, at, "%s", error);
    }
    return 0;
}

/* What holds between its name, its address, its routes and rules. */
static int settle_vip(struct config_reader *reader, const struct document_node *map, struct vip_spec *spec)
{
    const struct document_node *named = config_is_request(reader) ? cluster_place(map, "name") : map->key;
    uint8_t family = spec->address.addr.family;
    const struct addr own = addr_without_zone(&spec->address.addr);
    struct addr addr;

    int rv = settle_zone(reader, map, spec);
    if (rv != 0) {
        return rv;
    }
    if (!vip_route_list_is_valid(spec->texts.route, family)) {
        return config_refuse(reader, cluster_place(map, "route"), "'%s' is not a valid route for an IPv%u VIP", spec->texts.route, family);
    }
    if (!vip_rule_list_is_valid(spec->texts.rule, family)) {
        return config_refuse(reader, cluster_place(map, "rule"), "'%s' is not a valid rule for an IPv%u VIP", spec->texts.rule, family);
    }
    if (addr_parse(spec->name, &addr) != 0) {
        return 0;
    }
    if (!addr_equal(&addr, &own)) {
        return config_refuse(reader, named, "the name '%s' is an IP address, but not the address of this VIP: expected %s, or a name that is not an address",
            spec->name, ADDR_TEXT(&spec->address.addr));
    }
    strncpy(spec->name, ADDR_TEXT(&addr), sizeof spec->name - 1);
    return 0;
}

int cluster_read_vip(struct cluster_reader *reader, const struct document_node *map, void *into)
{
    struct given_vip *item = into;
    struct vip_spec *spec = &item->spec;
    const struct document_node *values[ATTRIBUTES_MAX];
    struct config_key keys[ATTRIBUTES_MAX];
    int n = vip_keys(&reader->config, spec->address.addr.family != 0, keys);

    item->set = 0;
    int err = config_read_map(&reader->config, map, keys, n, spec, values);
    if (err != 0) {
        return err;
    }
    for (int i = 1; i < n; i++) {
        if (values[i] != NULL) {
            item->set |= keys[i].attribute->bit;
        }
    }
    err = cluster_settle_apart(reader, map, spec, table_vip_by_addr(reader->table, &spec->address.addr));
    if (err != 0) {
        return err;
    }
    return settle_vip(&reader->config, map, spec);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct wanted_vip *)a)->item.spec.name, ((const struct wanted_vip *)b)->item.spec.name);
}

static int read_listed_vip(struct config_reader *reader, const struct document_node *item, const struct config_key keys[], int n, struct vip_spec *spec)
{
    int err = cluster_read_item(reader, item, "VIP", "{address: 10.0.0.50/24},", spec->name);
    if (err != 0) {
        return err;
    }
    err = config_read_map(reader, item, keys, n, spec, NULL);
    if (err != 0) {
        return err;
    }
    return settle_vip(reader, item, spec);
}

static void reduce_to_name_and_address(struct vip_spec *spec)
{
    struct vip_spec reduced = {.settings = vip_settings_default()};

    TEXT_COPY(reduced.name, spec->name);
    if (addr_is_unicast(&spec->address.addr)) {
        reduced.address = spec->address;
    }
    *spec = reduced;
}

static int parse_vips(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct cluster_document *into = field;
    struct config_key keys[ATTRIBUTES_MAX];
    int n = vip_keys(reader, false, keys);

    into->has_vips = true;
    if (value->n > VIPS_MAX) {
        return config_refuse(reader, value, "%d VIPs: expected at most %d", value->n, VIPS_MAX);
    }
    FOR_VALUES(item, value) {
        struct vip_spec spec = {.settings = vip_settings_default()};

        int err = read_listed_vip(reader, item, keys, n, &spec);
        if (config_defer_error(reader, err) != 0) {
            return err;
        }
        if (spec.name[0] == '\0') {
            continue;
        }
        if (err != 0) {
            reduce_to_name_and_address(&spec);
        }
        into->vips[into->n_vips] =
            (struct wanted_vip){.item.spec = vip_spec_compact(&spec, &into->texts[into->n_vips]), .at = item, .is_invalid = err != 0};
        into->n_vips++;
    }
    qsort(into->vips, into->n_vips, sizeof into->vips[0], compare_names);
    for (uint32_t i = 1; i < into->n_vips; i++) { /* "2001:db8::1" and "2001:DB8::1" are different keys and one name */
        if (compare_names(&into->vips[i - 1], &into->vips[i]) == 0) {
            return config_refuse(reader, into->vips[i].at->key, "the name '%s' is already used by the VIP in line %d",
                into->vips[i].item.spec.name, into->vips[i - 1].at->key->line);
        }
    }
    return 0;
}

/* ------------------------------------------------------------------ the whole */

#define SECTION(kind) cluster_parse_section, offsetof(struct cluster_document, sections[kind])

static const struct config_key KEYS[] = {
    {"settings", CONFIG_MAP, false, parse_settings, 0, "a map of settings", "the cluster's settings", NULL},
    {"voters", CONFIG_MAP, false, parse_voters, 0, "a map with the keys count and replace", "how many nodes vote", NULL},
    {"nodes", CONFIG_MAP, false, parse_nodes, 0, "a map of nodes, or {} for none", "the capacity of each node", NULL},
    {"checks", CONFIG_MAP, false, SECTION(OBJECT_CHECK), "a map of checks, or {} for none", "all health checks of the cluster", NULL},
    {"groups", CONFIG_MAP, false, parse_groups, 0, "a map of groups, or {} for none", "VIPs that move together", NULL},
    {"vips", CONFIG_MAP, false, parse_vips, 0, "a map of VIPs, like {web: {address: 10.0.0.50/24}}, or {} for none",
     "all VIPs of the cluster", NULL},
    {"services", CONFIG_MAP, false, SECTION(OBJECT_SERVICE), "a map of services, or {} for none", "all services of the cluster", NULL},
    {"notifications", CONFIG_MAP, false, SECTION(OBJECT_NOTIFICATION), "a map of notifications, or {} for none", "where the cluster reports events", NULL},
};

int cluster_read(struct cluster_reader *reader)
{
    struct config_reader *config = &reader->config;
    const struct document_node *root = document_root(config->document);
    struct cluster_document *into = reader->into;

    memset(reader->check_names, 0, sizeof reader->check_names);
    into->has_settings = into->has_voters = into->has_nodes = into->has_groups = into->has_vips = false;
    FOR_ALL(section, into->sections) {
        section->is_given = false;
        section->n = 0;
    }
    into->n_groups = 0;
    into->n_vips = 0;
    reader->cause = ERROR_INVALID_DOCUMENT;
    if (config_check_root(config, "vips: {web: {address: 10.0.0.50/24}}") != 0) {
        return -EINVAL;
    }
    /* groups and VIPs refer to checks, wherever in the document these stand */
    const struct document_node *checks = cluster_place(root, "checks");
    if (checks != root && checks->kind == DOCUMENT_MAP) {
        int err = cluster_parse_section(config, checks, &into->sections[OBJECT_CHECK]);
        if (err != 0) {
            return err;
        }
    }
    return config_read_map(config, root, KEYS, countof(KEYS), into, NULL);
}
