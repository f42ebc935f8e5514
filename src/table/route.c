#include "table/route.h"

#include "table/route_words.h"

#define KINDS "unicast blackhole unreachable prohibit throw"
#define METRICS "mtu advmss window hoplimit initcwnd initrwnd quickack"
#define METRIC_MAX 65535

/* The families of gateways tell that of "default", which stands before them. */
static bool see_family(struct vip_route *route, uint8_t family)
{
    if (route->to.addr.family == 0) {
        route->to.addr.family = family;
    }
    return route->to.addr.family == family;
}

static bool read_via(struct route_words *words, struct vip_route *route, struct vip_hop *hop)
{
    struct route_words before = *words;

    (void)route_words_next(words);
    if (route_word_among(words, "inet inet6") < 0) { /* `ip route` takes them there */
        *words = before;
    }
    return route_take_addr(words, route->to.addr.family, &hop->via) && see_family(route, hop->via.family);
}

/* What may stand in a hop, at the current word: 1 read, 0 something else, -1 wrong. */
static int read_hop_word(struct route_words *words, struct vip_route *route, struct vip_hop *hop)
{
    uint32_t weight;

    if (route_word_among(words, "via gw") >= 0) {
        return read_via(words, route, hop) ? 1 : -1;
    }
    if (route_word_is(words, "dev") || route_word_is(words, "oif")) {
        return route_take_dev(words, hop->dev) ? 1 : -1;
    }
    if (route_word_is(words, "onlink")) {
        hop->onlink = true;
        return 1;
    }
    if (route_word_is(words, "weight") && route->n_hops > 0) {
        if (!route_take_number(words, 1, 256, "a weight from 1 to 256", &weight)) {
            return -1;
        }
        hop->weight = (uint16_t)weight;
        return 1;
    }
    return 0;
}

static bool read_metric(struct route_words *words, uint32_t *ret)
{
    struct route_words next = *words;

    if (route_words_next(&next) && route_word_is(&next, "lock")) {
        return route_refuse(&next, "a number: nothing is locked");
    }
    return route_take_number(words, 1, METRIC_MAX, "a number from 1 to 65535", ret);
}

/* What belongs to the route as a whole, at the current word. */
static bool read_option(struct route_words *words, struct vip_route *route)
{
    int metric = route_word_among(words, METRICS);

    if (metric >= 0) {
        return read_metric(words, &route->metrics[metric]);
    }
    if (route_word_is(words, "table") || route_word_is(words, "vrf")) {
        if (route->table != 0 || route->vrf[0] != '\0') {
            return route_refuse(words, "one table, or one VRF");
        }
        return route_word_is(words, "vrf") ? route_take_dev(words, route->vrf) : route_take_table(words, &route->table);
    }
    if (route_word_among(words, "metric priority preference") >= 0) {
        return route_take_number(words, 1, UINT32_MAX, "a number from 1 on", &route->priority);
    }
    if (route_word_is(words, "src")) {
        return route_take_addr(words, route->to.addr.family, &route->source) && see_family(route, route->source.family);
    }
    if (route_word_is(words, "scope")) {
        return route_take_named(words, "global universe site link host nowhere", (const uint8_t[]){0, 0, 200, 253, 254, 255}, &route->scope) ||
               route_take_byte(words, 0, "global, site, link or host", &route->scope);
    }
    if (route_word_among(words, "tos dsfield") >= 0) {
        return route_take_byte(words, 0, "a number up to 255", &route->tos);
    }
    return route_refuse(words, "one of via, dev, src, table, vrf, metric, scope, onlink, mtu or nexthop");
}

static bool read_options(struct route_words *words, struct vip_route *route)
{
    struct vip_hop only, *hop = &only;
    int rv;

    memset(&only, 0, sizeof only);
    only.weight = 1;
    for (; words->word[0] != '\0'; (void)route_words_next(words)) {
        if (route_word_is(words, "nexthop")) {
            if (route->n_hops == VIP_HOPS_MAX) {
                return route_refuse(words, "at most 8 of them");
            }
            hop = &route->hops[route->n_hops++];
            hop->weight = 1;
            continue;
        }
        rv = read_hop_word(words, route, hop);
        if (rv < 0 || (rv == 0 && !read_option(words, route))) {
            return false;
        }
    }
    bool has_only = only.via.family != 0 || only.dev[0] != '\0';
    if (has_only && route->n_hops > 0) {
        return route_refuse(words, "via and dev behind each nexthop, or no nexthop");
    }
    if (has_only) {
        memcpy(&route->hops[route->n_hops++], &only, sizeof only);
    }
    return true;
}

/* The current word is the first one. */
static bool read_route(struct route_words *words, struct vip_route *route)
{
    int kind = route_word_among(words, KINDS);

    memset(route, 0, sizeof *route);
    route->scope = VIP_SCOPE_UNSAID;
    if (kind >= 0) {
        route->kind = (uint32_t)kind;
        (void)route_words_next(words);
    }
    if (route_word_is(words, "src")) { /* keepalived has it there, too */
        if (!route_take_addr(words, 0, &route->source)) {
            return false;
        }
        (void)route_words_next(words);
    }
    if (route_word_is(words, "to")) {
        (void)route_words_next(words);
    }
    if (!route_read_prefix(words, route->source.family, &route->to)) {
        return false;
    }
    (void)route_words_next(words);
    if (!read_options(words, route)) {
        return false;
    }
    if (route->kind == VIP_ROUTE_UNICAST && route->n_hops == 0) {
        return route_refuse(words, "via GATEWAY, or dev INTERFACE");
    }
    if (route->kind != VIP_ROUTE_UNICAST && route->n_hops > 0) {
        return route_refuse(words, "no gateway and no interface of a route that leads nowhere");
    }
    return true;
}

static bool next(const char **at, struct route_words *words, struct route_error *error)
{
    *words = route_words_begin(*at);
    words->error = error;
    return **at != '\0' && (words->word[0] != '\0' || route_refuse(words, "a word"));
}

static void go_behind(const char **at, const struct route_words *words)
{
    *at = words->end + (*words->end == ',');
}

bool vip_route_next(const char **at, struct vip_route *ret, struct route_error *error)
{
    struct route_words words;

    if (!next(at, &words, error) || !read_route(&words, ret)) {
        return false;
    }
    go_behind(at, &words);
    return true;
}

bool vip_rule_next(const char **at, struct vip_rule *ret, struct route_error *error)
{
    struct route_words words;

    if (!next(at, &words, error) || !route_read_rule(&words, ret)) {
        return false;
    }
    go_behind(at, &words);
    return true;
}

/* Whether nothing is left of the list. */
static bool is_end(const char *list, const char *at)
{
    return *at == '\0' && (at == list || at[-1] != ',');
}

bool vip_routes_are(const char *routes, uint8_t family)
{
    const char *at = routes;
    struct vip_route route;

    while (vip_route_next(&at, &route, NULL)) {
        uint8_t own = route.to.addr.family;

        if (family != 0 && own != 0 && own != family) {
            return false;
        }
        family = own != 0 ? own : family;
    }
    return is_end(routes, at);
}

bool vip_rules_are(const char *rules, uint8_t family)
{
    const char *at = rules;
    struct vip_rule rule;

    while (vip_rule_next(&at, &rule, NULL)) {
        if (family != 0 && rule.family != 0 && rule.family != family) {
            return false;
        }
        family = rule.family != 0 ? rule.family : family;
    }
    return is_end(rules, at);
}

bool vip_path_is(bool is_rule, const char *text, struct route_error *error)
{
    const char *at = text;
    struct vip_route route;
    struct vip_rule rule;

    return text[strcspn(text, ",")] == '\0' && (is_rule ? vip_rule_next(&at, &rule, error) : vip_route_next(&at, &route, error));
}
