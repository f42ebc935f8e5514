/* The types of attributes for addresses, interfaces, routes, rules, BGP communities and open ports. */

#include <stdio.h>
#include <string.h>

#include "base/addr_error.h"
#include "base/buffer.h"
#include "table/apply/apply.h"
#include "table/attribute/type.h"
#include "table/vip/community.h"
#include "table/detail.h"
#include "table/vip/open_ports.h"
#include "table/format.h"
#include "table/vip/route.h"
#include "table/vip/track.h"
#include "table/vip/vmac.h"
#include "table/zone.h"

/* ------------------------------------------------------------------ addresses */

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
    memcpy(attribute_get_parsed_field(reader, object), &prefix, sizeof prefix);
    return 0;
}

static void format_vip_address(struct attribute_writer *writer, const struct attribute *row,
                               const void *object)
{
    const char *text = PREFIX_TEXT(attribute_get_field(row, object));

    if (writer->is_file) {
        writer->put_string(writer, text);
    } else {
        writer->put_keyword(writer, text);
    }
}

static bool are_vip_addresses_equal(const struct attribute *row, const void *a, const void *b)
{
    const struct prefix *in_a = attribute_get_field(row, a);
    const struct prefix *in_b = attribute_get_field(row, b);

    return addr_equal(&in_a->addr, &in_b->addr) && in_a->len == in_b->len;
}

const struct attribute_type ATTRIBUTE_ADDRESS = {
    .kinds = CONFIG_SCALAR,
    .form = FORM_WORD,
    .expects = "an address, like 10.0.0.50/24",
    .parse = parse_vip_address,
    .format = format_vip_address,
    .equal = are_vip_addresses_equal,
};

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
    attribute_set_number(reader->key->attribute, object, vmac);
    return 0;
}

static void format_vmac(struct attribute_writer *writer, const struct attribute *row, const void *object)
{
    uint64_t vmac = attribute_get_number(row, object);

    if (vmac == VMAC_FROM_ADDRESS) {
        writer->put_bool(writer, true);
    } else {
        writer->put_number(writer, vmac);
    }
}

const struct attribute_type ATTRIBUTE_VMAC = {
    .kinds = CONFIG_SCALAR | CONFIG_NONE,
    .form = FORM_TEXT,
    .expects = "true, or a virtual router ID from 1 to 255",
    .parse = parse_vmac,
    .format = format_vmac,
};

/* ------------------------------------------------------------------ interfaces, routes and rules */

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
    return read_interface_name(reader, value, attribute_get_parsed_field(reader, object));
}

static bool validate_interface(const struct apply *apply, const struct attribute *row, const void *object)
{
    return check_dev(apply, attribute_get_field(row, object));
}

const struct attribute_type ATTRIBUTE_DEV = {
    .kinds = CONFIG_SCALAR | CONFIG_NONE,
    .form = FORM_TEXT,
    .expects = "an interface name, like eth0",
    .parse = parse_interface,
    .format = attribute_format_string,
    .validate = validate_interface,
};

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

/* Parses a list of tracked interfaces, routes or rules, and stores it as one comma-separated string. */
static int parse_interface_or_route_list(struct config_reader *reader, const struct document_node *value,
                                         void *object)
{
    const struct attribute *row = reader->key->attribute;
    bool is_interface_list = row->type == &ATTRIBUTE_LINKS;
    char *list = attribute_get_parsed_field(reader, object);
    size_t len = 0;

    memset(list, 0, row->size);
    FOR_LISTED(item, value) {
        int err;

        if (is_interface_list) {
            err = validate_tracked_interface(reader, item, list);
        } else {
            err = validate_route_or_rule(reader, item, row->type == &ATTRIBUTE_RULES);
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

static bool validate_interface_list(const struct apply *apply, const struct attribute *row,
                                    const void *object)
{
    const char *track = attribute_get_field(row, object);
    char names[TRACKED_MAX][DEV_SIZE];

    if (!track_is_valid_interface_list(track)) {
        return refuse(apply, OUTCOME_INVALID, "%s is not a valid list of interfaces", track);
    }
    /* Since that format, the review applies this limit to the result of the change. */
    if (apply->command->format < RESULT_LIMITS_FORMAT && track[0] != '\0' &&
        track_collect_interface_names(apply->table, names) >= TRACKED_MAX) {
        return refuse(apply, OUTCOME_LIMIT,
                      "the VIPs of a cluster can track at most 16 different interfaces");
    }
    return true;
}

const struct attribute_type ATTRIBUTE_LINKS = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE,
    .form = FORM_NAMES,
    .expects = "a list of interfaces, like [eth0]",
    .parse = parse_interface_or_route_list,
    .format = attribute_format_comma_list,
    .validate = validate_interface_list,
};

static bool validate_route_list(const struct apply *apply, const struct attribute *row, const void *object)
{
    return check_routes(apply, attribute_get_field(row, object));
}

const struct attribute_type ATTRIBUTE_ROUTES = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE,
    .form = FORM_NAMES,
    .expects = "a route, like 'default via 10.0.0.1', or a list of them",
    .parse = parse_interface_or_route_list,
    .format = attribute_format_comma_list,
    .validate = validate_route_list,
};

static bool validate_rule_list(const struct apply *apply, const struct attribute *row, const void *object)
{
    return check_rules(apply, attribute_get_field(row, object));
}

const struct attribute_type ATTRIBUTE_RULES = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE,
    .form = FORM_NAMES,
    .expects = "a rule, like 'from 10.0.0.50 table 100', or a list of them",
    .parse = parse_interface_or_route_list,
    .format = attribute_format_comma_list,
    .validate = validate_rule_list,
};

/* ------------------------------------------------------------------ BGP communities */

/* Parses a list of BGP communities, and stores it as one comma-separated string. An item may be such a string
 * itself, as `vipctl settings set` sends it. */
static int parse_community_list(struct config_reader *reader, const struct document_node *value, void *object)
{
    struct buffer list = buffer_from_array(attribute_get_parsed_field(reader, object), COMMUNITIES_SIZE);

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

static bool validate_community_list(const struct apply *apply, const struct attribute *row,
                                    const void *object)
{
    const char *list = attribute_get_field(row, object);

    if (!community_list_is_valid(list)) {
        return refuse(apply, OUTCOME_INVALID, "%s is not a valid list of BGP communities", list);
    }
    return true;
}

const struct attribute_type ATTRIBUTE_COMMUNITIES = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST | CONFIG_NONE,
    .form = FORM_NAMES,
    .expects = "a list of BGP communities, like ['65000:100', no-export]",
    .parse = parse_community_list,
    .format = attribute_format_comma_list,
    .validate = validate_community_list,
};

/* ------------------------------------------------------------------ open ports */

#define OPEN_PORTS_EXAMPLE "[80, 443, 53/udp, 10000-20000/udp]"

/* Parses up to `max` ports or ranges, and stores them as one comma-separated string. `all` is stored as it
 * is. */
static int parse_port_list(struct config_reader *reader, const struct document_node *value, void *object,
                           int max)
{
    struct buffer list =
        buffer_from_array(attribute_get_parsed_field(reader, object), reader->key->attribute->size);
    int n_ranges = 0;

    memset(list.bytes, 0, list.size);
    FOR_LISTED(item, value) {
        int err = cluster_read_scalar(reader, item, "a port");
        if (err != 0) {
            return err;
        }
        if (strcasecmp(item->text, "all") == 0) {
            if (value->kind == DOCUMENT_LIST && value->n > 1) {
                return config_refuse(reader, item, "'all' cannot be combined with other ports");
            }
            buffer_append(&list, "all");
            return 0;
        }
        int n_added = open_ports_count(item->text);
        if (n_added <= 0) {
            return config_refuse(reader, item,
                                 "'%.60s' is not a port: expected a number from 1 to 65535 or a range like "
                                 "8000-8099, optionally followed by /tcp, /udp or /sctp",
                                 item->text);
        }
        n_ranges += n_added;
        if (n_ranges > max) {
            return config_refuse(reader, item,
                                 "'%.60s' exceeds the limit of %d ports or ranges of ports for a VIP",
                                 item->text, max);
        }
        buffer_append(buffer_append_separator(&list, ","), item->text);
    }
    return 0;
}

/* `all` is stored as "". */
static int parse_open_ports(struct config_reader *reader, const struct document_node *value, void *object)
{
    char *list = attribute_get_parsed_field(reader, object);
    int err = parse_port_list(reader, value, object, OPEN_PORTS_MAX);

    if (err != 0) {
        return err;
    }
    if (list[0] == '\0') {
        return config_refuse(reader, value,
                             "an empty list of ports is ambiguous: expected 'all', or a list like %s",
                             OPEN_PORTS_EXAMPLE);
    }
    if (streq(list, "all")) {
        memset(list, 0, OPEN_PORTS_SIZE);
    }
    return 0;
}

static bool validate_open_ports(const struct apply *apply, const struct attribute *row, const void *object)
{
    const char *list = attribute_get_field(row, object);
    int n_ranges = open_ports_count(list);

    if (n_ranges < 0 || n_ranges > OPEN_PORTS_MAX) {
        return refuse(apply, OUTCOME_INVALID, "%.60s is not a valid list of ports", list);
    }
    return true;
}

static void format_open_ports(struct attribute_writer *writer, const struct attribute *row,
                              const void *object)
{
    const char *list = attribute_get_field(row, object);

    if (list[0] == '\0') {
        writer->put_keyword(writer, "all");
        return;
    }
    attribute_format_comma_list(writer, row, object);
}

const struct attribute_type ATTRIBUTE_OPEN_PORTS = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST,
    .form = FORM_NAMES,
    .expects = "'all', or a list of ports like " OPEN_PORTS_EXAMPLE,
    .parse = parse_open_ports,
    .format = format_open_ports,
    .validate = validate_open_ports,
};

/* ------------------------------------------------------------------ ignored ports */

static bool is_keyword_none(const struct document_node *value)
{
    FOR_LISTED(item, value) {
        if (item->kind != DOCUMENT_SCALAR || strcasecmp(item->text, "none") != 0) {
            return false;
        }
    }
    return true; /* An empty list means the same. */
}

/* The default is stored as "", however it is spelt, so that exports and diffs leave it out. */
static int parse_ignored_ports(struct config_reader *reader, const struct document_node *value, void *object)
{
    char *list = attribute_get_parsed_field(reader, object);

    if (is_keyword_none(value)) {
        strncpy(list, "none", IGNORED_PORTS_SIZE);
        return 0;
    }
    int err = parse_port_list(reader, value, object, IGNORED_PORTS_MAX);
    if (strcasecmp(list, IGNORED_PORTS_DEFAULT) == 0 || streq(list, "22")) {
        memset(list, 0, IGNORED_PORTS_SIZE);
    }
    return err;
}

static bool validate_ignored_ports(const struct apply *apply, const struct attribute *row, const void *object)
{
    const char *list = attribute_get_field(row, object);

    if (!ignored_ports_are_valid(list)) {
        return refuse(apply, OUTCOME_INVALID, "%.60s is not a valid list of ports", list);
    }
    return true;
}

static void format_ignored_ports(struct attribute_writer *writer, const struct attribute *row,
                                 const void *object)
{
    const char *list = attribute_get_field(row, object);

    if (list[0] == '\0') {
        writer->put_keyword(writer, IGNORED_PORTS_DEFAULT);
    } else if (streq(list, "all")) {
        writer->put_keyword(writer, "all");
    } else if (streq(list, "none")) {
        writer->put_keyword(writer, "none");
    } else {
        attribute_format_comma_list(writer, row, object);
    }
}

const struct attribute_type ATTRIBUTE_IGNORED_PORTS = {
    .kinds = CONFIG_SCALAR | CONFIG_LIST,
    .form = FORM_NAMES,
    .expects = "'all', 'none', or a list of ports like [22, 5060/udp]",
    .parse = parse_ignored_ports,
    .format = format_ignored_ports,
    .validate = validate_ignored_ports,
};
