/* This file parses routes in the syntax of ip-route(8), and iterates over lists of routes and rules. */

#include "table/vip/route.h"

#include <string.h>

#include "table/vip/route_words.h"

#define METRIC_MAX 65535
#define HOP_WEIGHT_MAX 256

static const char *const KIND_KEYWORDS[] = {
    [VIP_ROUTE_UNICAST] = "unicast",
    [VIP_ROUTE_BLACKHOLE] = "blackhole",
    [VIP_ROUTE_UNREACHABLE] = "unreachable",
    [VIP_ROUTE_PROHIBIT] = "prohibit",
    [VIP_ROUTE_THROW] = "throw",
};
static_assert(countof(KIND_KEYWORDS) == VIP_ROUTE_KINDS_N, "each kind of route has a keyword");

static const char *const METRIC_KEYWORDS[] = {
    [VIP_ROUTE_MTU] = "mtu",           [VIP_ROUTE_ADVMSS] = "advmss",     [VIP_ROUTE_WINDOW] = "window",
    [VIP_ROUTE_HOPLIMIT] = "hoplimit", [VIP_ROUTE_INITCWND] = "initcwnd", [VIP_ROUTE_INITRWND] = "initrwnd",
    [VIP_ROUTE_QUICKACK] = "quickack",
};
static_assert(countof(METRIC_KEYWORDS) == VIP_ROUTE_METRICS_N, "each metric has a keyword");

/* The numbers of the scopes are those of the kernel's RT_SCOPE_* constants. */
static const struct route_named_number SCOPES[] = {
    {"global", 0}, {"universe", 0}, {"site", 200}, {"link", 253}, {"host", 254}, {"nowhere", 255},
};

/*
 * Parses the next word as a gateway or source address, which must have the route's IP version. A route to
 * "default" has no IP version at first, and gets the version of its first gateway or source address.
 */
static bool parse_route_address(struct route_words *words, struct vip_route *route, struct addr *ret)
{
    if (!route_parse_next_address(words, route->to.addr.family, ret)) {
        return false;
    }
    route->to.addr.family = ret->family;
    return true;
}

static bool parse_gateway(struct route_words *words, struct vip_route *route, struct vip_hop *hop)
{
    struct route_words lookahead = *words;

    /* As in `ip route`, an address family may come between "via" and the address. */
    route_words_read_next_word(&lookahead);
    if (route_word_equals(&lookahead, "inet") || route_word_equals(&lookahead, "inet6")) {
        *words = lookahead;
    }
    return parse_route_address(words, route, &hop->via);
}

static bool parse_hop_weight(struct route_words *words, struct vip_hop *hop)
{
    uint32_t weight = 0;

    if (!route_parse_next_number(words, 1, HOP_WEIGHT_MAX, "a weight from 1 to 256", &weight)) {
        return false;
    }
    hop->weight = (uint16_t)weight;
    return true;
}

static bool parse_route_metric_value(struct route_words *words, uint32_t *ret)
{
    struct route_words lookahead = *words;

    route_words_read_next_word(&lookahead);
    if (route_word_equals(&lookahead, "lock")) {
        return route_set_parse_error(&lookahead, "a number ('lock' is not supported)");
    }
    return route_parse_next_number(words, 1, METRIC_MAX, "a number from 1 to 65535", ret);
}

static bool parse_table_or_vrf(struct route_words *words, struct vip_route *route)
{
    if (route->table != 0 || route->vrf[0] != '\0') {
        return route_set_parse_error(words, "only one table or VRF");
    }
    if (route_word_equals(words, "vrf")) {
        return route_parse_next_interface(words, route->vrf);
    }
    return route_parse_next_table(words, &route->table);
}

static bool parse_route_scope(struct route_words *words, struct vip_route *route)
{
    if (route_try_parse_next_named_number(words, SCOPES, countof(SCOPES), &route->scope)) {
        return true;
    }
    return route_parse_next_byte(words, 0, "global, site, link or host", &route->scope);
}

/* Parses the option at the current word and its argument. Options of a next hop are stored in `hop`. */
static bool parse_route_option(struct route_words *words, struct vip_route *route, struct vip_hop *hop)
{
    if (route_word_equals(words, "via") || route_word_equals(words, "gw")) {
        return parse_gateway(words, route, hop);
    }
    if (route_word_equals(words, "dev") || route_word_equals(words, "oif")) {
        return route_parse_next_interface(words, hop->dev);
    }
    if (route_word_equals(words, "onlink")) {
        hop->onlink = true;
        return true;
    }
    if (route_word_equals(words, "weight") && route->n_hops > 0) {
        return parse_hop_weight(words, hop);
    }

    int metric = route_word_find_in_keywords(words, METRIC_KEYWORDS, countof(METRIC_KEYWORDS));
    if (metric >= 0) {
        return parse_route_metric_value(words, &route->metrics[metric]);
    }
    if (route_word_equals(words, "table") || route_word_equals(words, "vrf")) {
        return parse_table_or_vrf(words, route);
    }
    if (route_word_equals(words, "metric") || route_word_equals(words, "priority") ||
        route_word_equals(words, "preference")) {
        return route_parse_next_number(words, 1, UINT32_MAX, "a number of at least 1", &route->priority);
    }
    if (route_word_equals(words, "src")) {
        return parse_route_address(words, route, &route->source);
    }
    if (route_word_equals(words, "scope")) {
        return parse_route_scope(words, route);
    }
    if (route_word_equals(words, "tos") || route_word_equals(words, "dsfield")) {
        return route_parse_next_byte(words, 0, "a number up to 255", &route->tos);
    }
    return route_set_parse_error(words,
                                 "one of via, dev, src, table, vrf, metric, scope, onlink, mtu or nexthop");
}

/* Parses everything after a route's destination. The route has either one next hop that is given by plain
 * "via" and "dev", or several that each begin with "nexthop". */
static bool parse_route_options(struct route_words *words, struct vip_route *route)
{
    struct vip_hop plain_hop;
    struct vip_hop *hop = &plain_hop;

    memset(&plain_hop, 0, sizeof plain_hop);
    plain_hop.weight = 1;
    for (; !route_words_at_end(words); route_words_read_next_word(words)) {
        if (route_word_equals(words, "nexthop")) {
            if (route->n_hops == VIP_HOPS_MAX) {
                return route_set_parse_error(words, "at most 8 next hops");
            }
            hop = &route->hops[route->n_hops];
            hop->weight = 1;
            route->n_hops++;
            continue;
        }
        if (!parse_route_option(words, route, hop)) {
            return false;
        }
    }
    if (plain_hop.via.family == 0 && plain_hop.dev[0] == '\0') {
        return true;
    }
    if (route->n_hops > 0) {
        return route_set_parse_error(words, "via and dev only after a nexthop, in a route that uses nexthop");
    }
    memcpy(&route->hops[0], &plain_hop, sizeof plain_hop);
    route->n_hops = 1;
    return true;
}

/* Parses a whole route, starting at the current word. Returns false after recording an error. */
static bool parse_route(struct route_words *words, struct vip_route *route)
{
    int kind = route_word_find_in_keywords(words, KIND_KEYWORDS, countof(KIND_KEYWORDS));

    memset(route, 0, sizeof *route);
    route->scope = VIP_SCOPE_UNSPECIFIED;
    if (kind >= 0) {
        route->kind = (uint32_t)kind;
        route_words_read_next_word(words);
    }
    /* For compatibility with keepalived, the source address may come before the destination. */
    if (route_word_equals(words, "src")) {
        if (!route_parse_next_address(words, 0, &route->source)) {
            return false;
        }
        route_words_read_next_word(words);
    }
    if (route_word_equals(words, "to")) {
        route_words_read_next_word(words);
    }
    if (!route_parse_prefix(words, route->source.family, &route->to)) {
        return false;
    }
    route_words_read_next_word(words);
    if (!parse_route_options(words, route)) {
        return false;
    }
    if (route->kind == VIP_ROUTE_UNICAST && route->n_hops == 0) {
        return route_set_parse_error(words, "via GATEWAY, or dev INTERFACE");
    }
    if (route->kind != VIP_ROUTE_UNICAST && route->n_hops > 0) {
        return route_set_parse_error(words, "neither via nor dev in a route of this type");
    }
    return true;
}

/*
 * Initialises the tokenizer *ret for the first route or rule of a comma-separated list. Returns false if the
 * list is empty. If the first item is blank, it records a syntax error and returns false.
 */
static bool begin_tokenizing_list_item(const char *list, struct route_error *error, struct route_words *ret)
{
    *ret = route_words_start_parsing(list);
    ret->error = error;
    if (list[0] == '\0') {
        return false;
    }
    if (route_words_at_end(ret)) {
        return route_set_parse_error(ret, "a word");
    }
    return true;
}

/*
 * Returns a pointer to the rest of the comma-separated list, after the route or rule that `words` tokenizes
 * and after its comma.
 */
static const char *skip_list_item(const struct route_words *words)
{
    return *words->end == ',' ? words->end + 1 : words->end;
}

bool vip_route_parse_next(const char **cursor, struct vip_route *ret, struct route_error *error)
{
    struct route_words words;

    if (!begin_tokenizing_list_item(*cursor, error, &words)) {
        return false;
    }
    if (!parse_route(&words, ret)) {
        return false;
    }
    *cursor = skip_list_item(&words);
    return true;
}

bool vip_rule_parse_next(const char **cursor, struct vip_rule *ret, struct route_error *error)
{
    struct route_words words;

    if (!begin_tokenizing_list_item(*cursor, error, &words)) {
        return false;
    }
    if (!route_parse_rule(&words, ret)) {
        return false;
    }
    *cursor = skip_list_item(&words);
    return true;
}

/* Returns whether the cursor has reached the end of the list, and the list has no trailing comma. */
static bool is_list_fully_parsed(const char *list, const char *cursor)
{
    return *cursor == '\0' && (cursor == list || cursor[-1] != ',');
}

bool vip_route_list_is_valid(const char *routes, uint8_t family)
{
    const char *cursor = routes;
    struct vip_route route;

    while (vip_route_parse_next(&cursor, &route, NULL)) {
        uint8_t route_family = route.to.addr.family;

        if (family != 0 && route_family != 0 && route_family != family) {
            return false;
        }
        if (route_family != 0) {
            family = route_family;
        }
    }
    return is_list_fully_parsed(routes, cursor);
}

bool vip_rule_list_is_valid(const char *rules, uint8_t family)
{
    const char *cursor = rules;
    struct vip_rule rule;

    while (vip_rule_parse_next(&cursor, &rule, NULL)) {
        if (family != 0 && rule.family != 0 && rule.family != family) {
            return false;
        }
        if (rule.family != 0) {
            family = rule.family;
        }
    }
    return is_list_fully_parsed(rules, cursor);
}

bool vip_route_or_rule_is_valid(bool is_rule, const char *text, struct route_error *error)
{
    const char *cursor = text;
    struct vip_route route;
    struct vip_rule rule;

    if (strchr(text, ',') != NULL) {
        return false;
    }
    if (is_rule) {
        return vip_rule_parse_next(&cursor, &rule, error);
    }
    return vip_route_parse_next(&cursor, &route, error);
}
