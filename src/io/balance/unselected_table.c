/* Finds a policy routing table that misleads the eBPF program. The program takes a route in any table as a
 * reason to reply through its interface (reply_routes.c), but the kernel then follows the rules. */

#include "io/balance/private.h"

#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

#define RULES_MAX 1024
#define EXAMINED_ROUTES_MAX 64 /* Each one is compared with all routes. */

struct rules
{
    size_t n;
    bool has_overflowed;
    struct
    {
        struct prefix source; /* The length 0 matches every address. */
        uint32_t table;       /* 0 stands for the table of any VRF. */
        uint8_t family;
    } of[RULES_MAX];
};

/* Collects the rules that a reply from a VIP is known to match if its source does. */
static bool collect_rule(void *ud, const struct nlmsghdr *message)
{
    struct rules *rules = ud;
    struct parsed_rule parsed;

    if (!nlparse_rule(message, &parsed) || parsed.header.action != FR_ACT_TO_TBL) {
        return true;
    }
    bool matches_most = (parsed.header.flags & FIB_RULE_INVERT) != 0 || parsed.table == RT_TABLE_UNSPEC;
    if (parsed.has_other_selectors && !matches_most) {
        return true;
    }
    if (rules->n == RULES_MAX) {
        rules->has_overflowed = true;
        return false;
    }
    rules->of[rules->n].source = matches_most ? (struct prefix){0} : parsed.source;
    rules->of[rules->n].table = parsed.table;
    rules->of[rules->n].family = parsed.header.family == AF_INET ? 4 : 6;
    rules->n++;
    return true;
}

static bool read_rules(struct rules *rules)
{
    static const uint8_t FAMILIES[] = {AF_INET, AF_INET6};

    FOR_ALL(family, FAMILIES) {
        const struct fib_rule_hdr header = {.family = *family};
        AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETRULE, 0, &header, sizeof header);

        if (nlsock_dump_family(request, 0, collect_rule, rules) < 0) {
            return false;
        }
    }
    return !rules->has_overflowed;
}

static bool is_table_selected(const struct rules *rules, uint32_t table, const struct addr *vip)
{
    for (size_t i = 0; i < rules->n; i++) {
        const struct prefix *source = &rules->of[i].source;
        bool is_for_table = rules->of[i].table == table || rules->of[i].table == RT_TABLE_UNSPEC;

        if (is_for_table && rules->of[i].family == vip->family &&
            (source->len == 0 || prefix_contains(source, vip))) {
            return true;
        }
    }
    return false;
}

static bool covers(const struct prefix *outer, const struct prefix *inner)
{
    return outer->addr.family == inner->addr.family && outer->len <= inner->len &&
           prefix_contains(outer, &inner->addr);
}

/* Returns whether only another interface leads to some destinations of the route. */
static bool is_route_misleading(const struct balance_routes *routes, const struct rules *rules,
                                const struct balance_route *route, const struct addr *vip)
{
    bool leads_elsewhere = false;

    FOR_FIRST(other, routes->of, routes->n) {
        if (other->ifindex != route->ifindex) {
            leads_elsewhere |= other->table == RT_TABLE_MAIN &&
                               (covers(&other->to, &route->to) || covers(&route->to, &other->to));
        } else if (other->table != RT_TABLE_UNSPEC && covers(&other->to, &route->to) &&
                   is_table_selected(rules, other->table, vip)) {
            return false;
        }
    }
    return leads_elsewhere;
}

static bool is_policy_route_of_vip(const struct balance_route *route, const struct balance_vip_interface *vip)
{
    return route->ifindex == vip->ifindex && route->to.addr.family == vip->addr.family &&
           route->table != RT_TABLE_MAIN && route->table != RT_TABLE_UNSPEC;
}

uint32_t balance_find_unselected_table(const struct balance_routes *routes,
                                       const struct balance_vip_interface *vips, size_t n_vips,
                                       struct addr *ret_vip)
{
    struct rules rules = {0};
    int n_examined = 0;

    FOR_FIRST(route, routes->of, routes->n) {
        FOR_FIRST(vip, vips, n_vips) {
            if (!is_policy_route_of_vip(route, vip)) {
                continue;
            }
            /* Every host has rules, so none have been read yet. */
            if (rules.n == 0 && !read_rules(&rules)) {
                return 0;
            }
            if (is_table_selected(&rules, route->table, &vip->addr)) {
                continue;
            }
            if (is_route_misleading(routes, &rules, route, &vip->addr)) {
                *ret_vip = vip->addr;
                return route->table;
            }
            n_examined++;
            if (n_examined == EXAMINED_ROUTES_MAX) {
                return 0;
            }
        }
    }
    return 0;
}
