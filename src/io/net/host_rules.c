#include "io/net/host_rules.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "io/net/gateway.h"
#include "io/net/rtnetlink.h"

/* ------------------------------------------------------------------ where a table leads */

struct search
{
    bool only_default;
    int32_t ifindex;
};

/* Of the main table's default route with several hops nobody knows by which interface an answer leaves. */
static bool look_at(void *ud, const struct route *route)
{
    struct search *search = ud;
    bool counts = search->only_default ? route_is_default(route) && route->hop == 0
                                       : route_is_default(route) || (!route->direct && route->protocol != GATEWAY_MARK);

    search->ifindex = counts ? route->ifindex : 0;
    return search->ifindex == 0;
}

static int32_t leads_by(uint32_t table, uint8_t family, bool only_default)
{
    struct search search = {.only_default = only_default};

    return route_each(family, table, 0, look_at, &search) == 0 ? search.ifindex : 0; /* -ENOENT: no such table */
}

/* ------------------------------------------------------------------ rules */

/* From one address to a table; *ret_more: it asks for something else besides. */
static bool parse(const struct nlmsghdr *header, struct vip_rule *ret, bool *ret_more)
{
    static const uint8_t MORE[] = {FRA_IIFNAME, FRA_OIFNAME, FRA_FWMARK, FRA_IP_PROTO, FRA_SPORT_RANGE, FRA_DPORT_RANGE, FRA_UID_RANGE, FRA_TUN_ID};
    const struct fib_rule_hdr *message = NLMSG_DATA(header);
    const struct rtattr *at[FRA_MAX + 1];
    uint8_t protocol = 0;

    memset(ret, 0, sizeof *ret);
    ret->table = message->table;
    ret->suppress = -1;
    rtnl_attributes(header, at, FRA_MAX + 1);
    *ret_more = message->dst_len != 0 || message->tos != 0;
    for (size_t i = 0; i < sizeof MORE; i++) {
        *ret_more = *ret_more || at[MORE[i]] != NULL;
    }
    (void)rtnl_read(at[FRA_PROTOCOL], &protocol, sizeof protocol);
    (void)rtnl_read(at[FRA_TABLE], &ret->table, sizeof ret->table);
    (void)rtnl_read(at[FRA_PRIORITY], &ret->priority, sizeof ret->priority);
    (void)rtnl_read(at[FRA_SUPPRESS_PREFIXLEN], &ret->suppress, sizeof ret->suppress);
    ret->from.len = message->src_len;
    return header->nlmsg_type == RTM_NEWRULE && message->action == FR_ACT_TO_TBL && (message->flags & FIB_RULE_INVERT) == 0 && protocol != GATEWAY_MARK &&
           rtnl_read_addr(at[FRA_SRC], &ret->from.addr) && ret->from.len == addr_bits(&ret->from.addr) && ret->table != 0 && ret->table != RT_TABLE_MAIN &&
           ret->table != RT_TABLE_LOCAL && ret->priority > 1;
}

static bool take(void *ud, const struct nlmsghdr *message)
{
    struct host_rules *rules = ud;
    struct vip_rule rule;
    bool more;

    if (!parse(message, &rule, &more)) {
        return true;
    }
    if (!more && rules->n < HOST_RULES_MAX) {
        memcpy(&rules->of[rules->n++].rule, &rule, sizeof rule);
    } else if (rules->n_left < HOST_RULES_LEFT_MAX) {
        memcpy(&rules->left[rules->n_left++].rule, &rule, sizeof rule);
    }
    return rules->n < HOST_RULES_MAX || rules->n_left < HOST_RULES_LEFT_MAX;
}

static void find_ways(struct host_rules *rules, struct host_rule *of, int n)
{
    for (int i = 0; i < n; i++) {
        uint8_t family = of[i].rule.from.addr.family;
        rules->main[family == 6] = leads_by(RT_TABLE_MAIN, family, true);
        of[i].ifindex = leads_by(of[i].rule.table, family, false);
    }
}

int host_rules_read(struct host_rules *ret)
{
    memset(ret, 0, sizeof *ret);
    for (int i = 0; i < 2; i++) {
        struct rtnl_message request = rtnl_message(RTM_GETRULE, 0);
        request.route.rtm_family = i == 0 ? AF_INET : AF_INET6;
        int err = rtnl_list(&request, HOST_RULES_READ_MAX, take, ret);
        if (err != 0 && err != -EAFNOSUPPORT && err != -EOPNOTSUPP) {
            return err;
        }
    }
    find_ways(ret, ret->of, ret->n);
    find_ways(ret, ret->left, ret->n_left);
    return 0;
}
