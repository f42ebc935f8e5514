/* Parses the section `bgp` of the node's file, which configures how the node announces routed VIPs. */

#include <string.h>

#include "document/cluster_read_private.h"

/* The kernel reserves this range of routing tables for "default", "main" and "local". */
#define RESERVED_TABLE_FIRST 253
#define RESERVED_TABLE_LAST 255

#define MULTIHOP_DEFAULT_TTL 64 /* for `multihop: true` */

static int parse_as_number(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const struct attribute AS_RANGE = {.type = &ATTRIBUTE_NUMBER, .min = 1, .max = UINT32_MAX};

    return cluster_read_number(reader, value, &AS_RANGE, field);
}

/* ------------------------------------------------------------------ neighbors */

/* Parses a link-local address with its interface, such as fe80::1%eth0. */
static bool parse_link_local_address(const char *text, struct config_neighbor *neighbor)
{
    const char *percent = strchr(text, '%');
    char address[ADDR_TEXT_MAX];

    if (percent == NULL) {
        return false;
    }
    const char *dev = percent + 1;
    if (dev[0] == '\0' || strlen(dev) >= DEV_SIZE || strpbrk(dev, "/\" \t\n") != NULL) {
        return false;
    }
    if (TEXT_PRINT(address, "%.*s", (int)(percent - text), text) >= ADDR_TEXT_MAX) {
        return false;
    }
    if (addr_parse(address, &neighbor->addr) != 0 || !addr_is_link_local(&neighbor->addr)) {
        return false;
    }
    TEXT_COPY(neighbor->dev, dev);
    return true;
}

/* Parses the address of a BGP neighbor into `field`, a struct config_neighbor. */
static int parse_neighbor_address(struct config_reader *reader, const struct document_node *value,
                                  void *field)
{
    struct config_neighbor *neighbor = field;

    if (value->kind != DOCUMENT_SCALAR) {
        return config_refuse(reader, value, "expected a router's address, like 10.1.0.1, found '%.40s'",
                             document_kind_text(value->kind));
    }
    if (parse_link_local_address(value->text, neighbor)) {
        return 0;
    }
    bool is_address = addr_parse(value->text, &neighbor->addr) == 0;
    if (is_address && addr_is_link_local(&neighbor->addr)) {
        return config_refuse(reader, value, "%s is link-local: expected it with its interface, like %s%%eth0",
                             value->text, value->text);
    }
    if (!is_address || !addr_is_unicast(&neighbor->addr)) {
        return config_refuse(reader, value, "expected a router's address, like 10.1.0.1, found '%.40s'",
                             value->text);
    }
    return 0;
}

static int parse_source_address(struct config_reader *reader, const struct document_node *value, void *field)
{
    if (addr_parse(value->text, field) != 0 || !addr_is_unicast(field)) {
        return config_refuse(reader, value, "expected an address of this node, found '%.40s'", value->text);
    }
    return 0;
}

/* Parses `multihop`, a boolean or a number of hops, into `field`, a uint32_t that gets the TTL. */
static int parse_multihop(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const struct attribute TTL_RANGE = {.type = &ATTRIBUTE_NUMBER,
                                               .min = 1,
                                               .max = UINT8_MAX,
                                               .expected = "true, or a number of hops from 1 to 255"};
    uint32_t *ttl = field;

    if (strcasecmp(value->text, "true") == 0) {
        *ttl = MULTIHOP_DEFAULT_TTL;
        return 0;
    }
    if (strcasecmp(value->text, "false") == 0) {
        return 0;
    }
    return cluster_read_number(reader, value, &TTL_RANGE, ttl);
}

/* Parses a list of "ipv4" and "ipv6" into `field`, a uint8_t with the bits LINK_IPV4 and LINK_IPV6. */
static int parse_families(struct config_reader *reader, const struct document_node *value, void *field)
{
    uint8_t *families = field;

    FOR_VALUES(item, value) {
        const char *word = item->kind == DOCUMENT_SCALAR ? item->text : document_kind_text(item->kind);
        if (streq(word, "ipv4")) {
            *families |= LINK_IPV4;
        } else if (streq(word, "ipv6")) {
            *families |= LINK_IPV6;
        } else {
            return config_refuse(reader, item, "expected ipv4 or ipv6, found '%.40s'", word);
        }
    }
    if (*families == 0) {
        return config_refuse(reader, value, "no address family: expected [ipv4], [ipv6] or [ipv4, ipv6]");
    }
    return 0;
}

static int parse_neighbor_map(struct config_reader *reader, const struct document_node *map,
                              struct config_neighbor *neighbor)
{
    static const struct config_key NEIGHBOR_KEYS[] = {
        {"address", CONFIG_SCALAR, true, parse_neighbor_address, 0, "an address, like 10.1.0.1",
         "the router's address", NULL},
        {"as", CONFIG_SCALAR, false, parse_as_number, offsetof(struct config_neighbor, as),
         "an AS number from 1 to 4294967295", "the router's AS number; default: any but the node's", NULL},
        {"multihop", CONFIG_SCALAR, false, parse_multihop, offsetof(struct config_neighbor, multihop_ttl),
         "true, or a number of hops", "the router is outside the node's subnets", NULL},
        {"source", CONFIG_SCALAR, false, parse_source_address, offsetof(struct config_neighbor, source),
         "an address of this node", "this node's source address for the BGP session", NULL},
        {"families", CONFIG_LIST, false, parse_families, offsetof(struct config_neighbor, families),
         "a list, like [ipv4, ipv6]", "the address families that the session carries", NULL},
    };

    int err = config_read_map(reader, map, NEIGHBOR_KEYS, countof(NEIGHBOR_KEYS), neighbor, NULL);
    if (err != 0) {
        return err;
    }
    if (neighbor->source.family != 0 && neighbor->source.family != neighbor->addr.family) {
        return config_refuse(reader, map, "'source' is an IPv%u address: expected IPv%u, like 'address'",
                             neighbor->source.family, neighbor->addr.family);
    }
    if (neighbor->multihop_ttl != 0 && addr_is_link_local(&neighbor->addr)) {
        return config_refuse(reader, map,
                             "a link-local router is directly connected: expected no 'multihop'");
    }
    return 0;
}

static int parse_neighbor(struct config_reader *reader, const struct document_node *value,
                          struct config_neighbor *neighbor)
{
    if (value->kind == DOCUMENT_MAP) {
        return parse_neighbor_map(reader, value, neighbor);
    }
    return parse_neighbor_address(reader, value, neighbor);
}

static int parse_neighbors(struct config_reader *reader, const struct document_node *value, void *field)
{
    struct config_bgp *bgp = field;

    if (value->n == 0 || value->n > NEIGHBORS_MAX) {
        return config_refuse(reader, value, "%d routers: expected 1 to %d", value->n, NEIGHBORS_MAX);
    }
    FOR_VALUES(item, value) {
        int err = parse_neighbor(reader, item, &bgp->neighbors[bgp->n]);
        if (err != 0) {
            return err;
        }
        bgp->n++;
    }
    return 0;
}

/* ------------------------------------------------------------------ The keys of the section `bgp` itself */

static int parse_routing_table_number(struct config_reader *reader, const struct document_node *value,
                                      void *field)
{
    static const struct attribute TABLE_RANGE = {.type = &ATTRIBUTE_NUMBER,
                                                 .min = 1,
                                                 .max = UINT32_MAX,
                                                 .expected = "a routing table number other than 253 to 255"};
    uint32_t number = 0;

    int err = cluster_read_number(reader, value, &TABLE_RANGE, &number);
    if (err != 0) {
        return err;
    }
    if (number >= RESERVED_TABLE_FIRST && number <= RESERVED_TABLE_LAST) {
        return config_refuse(
            reader, value,
            "routing table %u is reserved for the host: expected a different number, or no 'table' key",
            number);
    }
    memcpy(field, &number, sizeof number);
    return 0;
}

/* Parses who runs the routing daemon, "vipd" or "own", into `field`, a bool that is true for "own". */
static int parse_routing_daemon_choice(struct config_reader *reader, const struct document_node *value,
                                       void *field)
{
    bool *uses_host_daemon = field;

    if (!streq(value->text, "vipd") && !streq(value->text, "own")) {
        return config_refuse(
            reader, value,
            "expected vipd (vipd runs BIRD) or own (you run the routing daemon), found '%.40s'", value->text);
    }
    *uses_host_daemon = streq(value->text, "own");
    return 0;
}

/* Parses the key `echo` into `field`, a bool that is true for `echo: false`. */
static int parse_echo_setting(struct config_reader *reader, const struct document_node *value, void *field)
{
    bool *skips_echoes = field;
    bool sends_echoes = true;

    int err = config_parse_bool(reader, value, &sends_echoes);
    if (err != 0) {
        return err;
    }
    *skips_echoes = !sends_echoes;
    return 0;
}

static int parse_include_path(struct config_reader *reader, const struct document_node *value, void *field)
{
    /* BIRD's strings have no escapes, and BIRD expands wildcards in the path of an included file. */
    if (strpbrk(value->text, "\"\n\\*?[") != NULL) {
        return config_refuse(reader, value, "expected a path without quotes, backslashes or wildcards");
    }
    return config_parse_path(reader, value, field);
}

int config_parse_bgp(struct config_reader *reader, const struct document_node *value, void *field)
{
    static const struct config_key BGP_KEYS[] = {
        {"neighbors", CONFIG_LIST, false, parse_neighbors, 0, "a list of addresses, like [10.1.0.1]",
         "the routers; default: the default gateways", NULL},
        {"as", CONFIG_SCALAR, false, parse_as_number, offsetof(struct config_bgp, as),
         "an AS number from 1 to 4294967295", "this node's AS number; default: the cluster's", NULL},
        {"password-file", CONFIG_SCALAR, false, config_parse_password, offsetof(struct config_bgp, password),
         "an absolute path", "a file with the password of the sessions, mode 0600", NULL},
        /** Default: a separate table, or the main table with `daemon: own` or the setting `bgp.table=main`.
         * The kernel's routing table for the VIPs' routes. Unless you set `daemon: own`, no other BIRD may
         * use it. */
        {"table", CONFIG_SCALAR, false, parse_routing_table_number, offsetof(struct config_bgp, table),
         "a number", "the kernel routing table for the VIPs' routes", NULL},
        /** Default: `vipd`. With `own`, [the host's own BIRD or
         * FRR](../configure/bgp.md#use-the-hosts-own-routing-daemon) announces the routes. */
        {"daemon", CONFIG_SCALAR, false, parse_routing_daemon_choice,
         offsetof(struct config_bgp, uses_host_daemon), "vipd or own",
         "own: the host's BIRD or FRR announces the routes", NULL},
        {"include", CONFIG_SCALAR, false, parse_include_path, offsetof(struct config_bgp, include),
         "an absolute path", "a file with additional BIRD options for each session", NULL},
        {"echo", CONFIG_SCALAR, false, parse_echo_setting, offsetof(struct config_bgp, skips_echoes),
         "true or false", "whether to test the routes by pinging the routers; default: true", NULL},
    };
    const struct config_bgp *bgp = field;

    int err = config_read_map(reader, value, BGP_KEYS, countof(BGP_KEYS), field, NULL);
    if (err != 0) {
        return err;
    }
    if (bgp->uses_host_daemon && (bgp->password[0] != '\0' || bgp->include[0] != '\0')) {
        return config_refuse(reader, value,
                             "with 'daemon: own', vipd does not configure BGP sessions: expected neither "
                             "'password-file' nor 'include'");
    }
    return 0;
}
