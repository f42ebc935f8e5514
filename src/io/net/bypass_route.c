/* Adds and deletes bypass routes and their rules; see bypass_route.h. */

#include "io/net/bypass_route.h"

#include <errno.h>

#include "io/net/gateway.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"
#include "io/net/route.h"

static uint32_t get_table(const struct bypass_route *bypass)
{
    return BYPASS_TABLE_BASE + (uint32_t)bypass->ifindex;
}

/* ---------------------------------------------------------------- Rules with the priority 0 */

struct first_rule
{
    uint8_t family;
    uint8_t protocol;
    uint32_t table;
    const char *except_dev; /* The rule does not apply to packets from this interface. It may be NULL. */
};

static int send_rule(int type, int flags, const struct first_rule *rule)
{
    const struct fib_rule_hdr header = {.family = socket_family(rule->family),
                                        .action = FR_ACT_TO_TBL,
                                        .flags = rule->except_dev != NULL ? FIB_RULE_INVERT : 0};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(type, flags, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    NLA_PUT_U32(request, FRA_PRIORITY, 0);
    NLA_PUT_U32(request, FRA_TABLE, rule->table);
    NLA_PUT_U8(request, FRA_PROTOCOL, rule->protocol);
    if (rule->except_dev != NULL) {
        NLA_PUT_STRING(request, FRA_IIFNAME, rule->except_dev);
    }
    return nlsock_send_change(request, NULL);

nla_put_failure:
    return -EMSGSIZE;
}

/* What precedes one of vipd's rules. */
struct rule_order
{
    uint32_t table; /* of that rule */
    int n_local_rules;
    uint8_t local_protocol;
    bool has_foreign_rule; /* Moving the rule for the table `local` could change what another rule does. */
};

static bool record_preceding_rule(void *ud, const struct nlmsghdr *message)
{
    struct rule_order *order = ud;
    struct parsed_rule rule;

    if (!nlparse_rule(message, &rule)) {
        return true;
    }
    if (rule.priority != 0 || rule.table == order->table) {
        return false;
    }
    if (rule.table == RT_TABLE_LOCAL && rule.source.len == 0 && !rule.has_other_selectors) {
        order->n_local_rules++;
        order->local_protocol = rule.protocol;
    } else if (rule.table == RT_TABLE_LOCAL || (order->n_local_rules > 0 && rule.protocol != GATEWAY_MARK)) {
        order->has_foreign_rule = true;
    }
    return true;
}

/* The kernel's rule for the table `local` has the best priority, and a new rule follows those with its own
 * priority. So this function appends a copy of the kernel's rule, and then deletes the first of the two. */
static int move_local_rule_behind(const struct bypass_route *bypass)
{
    const struct fib_rule_hdr header = {.family = socket_family(bypass->vip.family)};
    AUTO_NLMSG struct nl_msg *dump = nlsock_new_message(RTM_GETRULE, 0, &header, sizeof header);
    struct rule_order order = {.table = get_table(bypass)};

    int err = nlsock_dump_family(dump, ROUTE_DUMP_MESSAGES_MAX, record_preceding_rule, &order);
    if (err < 0 || order.n_local_rules == 0) {
        return err;
    }
    if (order.has_foreign_rule) {
        return -EBUSY;
    }
    const struct first_rule local = {
        .family = bypass->vip.family, .protocol = order.local_protocol, .table = RT_TABLE_LOCAL};
    err = send_rule(RTM_NEWRULE, NLM_F_CREATE, &local);
    /* There are two if a daemon was killed between these requests. */
    for (int i = 0; i < order.n_local_rules && err == 0; i++) {
        err = send_rule(RTM_DELRULE, 0, &local);
    }
    return err;
}

/* ---------------------------------------------------------------- The route */

static int set_route(const struct bypass_route *bypass, bool adds)
{
    const struct gateway gateway = {
        .family = bypass->vip.family,
        .ifindex = {bypass->ifindex},
        .route = {.table = get_table(bypass),
                  .to = {.addr = bypass->vip, .len = addr_bits(&bypass->vip)},
                  .scope = VIP_SCOPE_UNSPECIFIED,
                  .n_hops = 1},
    };

    return gateway_set_route(&gateway, adds, NULL);
}

int bypass_route_add(const struct bypass_route *bypass)
{
    const struct first_rule rule = {.family = bypass->vip.family,
                                    .protocol = GATEWAY_MARK,
                                    .table = get_table(bypass),
                                    .except_dev = bypass->dev};

    int err = set_route(bypass, true);
    if (err < 0) {
        return err;
    }
    err = send_rule(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, &rule);
    if (err < 0 && err != -EEXIST) {
        return err;
    }
    return move_local_rule_behind(bypass);
}

static bool record_route(void *ud, const struct route *route)
{
    bool *has_route = ud;

    *has_route = true;
    return false;
}

int bypass_route_delete(const struct bypass_route *bypass)
{
    const struct first_rule rule = {
        .family = bypass->vip.family, .protocol = GATEWAY_MARK, .table = get_table(bypass)};
    bool has_route = false;

    int err = set_route(bypass, false);
    if (err < 0) {
        return err;
    }
    err = route_for_each_hop(rule.family, rule.table, GATEWAY_MARK, record_route, &has_route);
    if (has_route) {
        return 0;
    }
    if (err < 0 && err != -ENOENT) { /* The kernel creates the table with its first route. */
        return err;
    }
    err = send_rule(RTM_DELRULE, 0, &rule);
    return err == -ENOENT || err == -EOPNOTSUPP || err == -EAFNOSUPPORT ? 0 : err;
}
