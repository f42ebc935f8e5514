/* Identifies and deletes vipd's routes and rules; see marked_routes.h. */

#include "io/net/marked_routes.h"

#include <errno.h>

#include "base/fnv.h"
#include "io/net/gateway.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

/* A dump can miss entries while others are deleted, so a sweep repeats it until it deletes nothing. */
constexpr int SWEEP_ROUNDS_MAX = 16;

/* ---------------------------------------------------------------- Digests */

/* The digest is a sum, because the kernel lists attributes in an order of its own. */
static uint64_t digest_attribute(const struct nlattr *attribute)
{
    const uint8_t *bytes = nla_data(attribute);
    int type = nla_type(attribute);

    for (int i = 0; i < nla_len(attribute); i++) {
        if (bytes[i] != 0) {
            uint64_t digest = fnv64_update(FNV64_OFFSET_BASIS, &type, sizeof type);
            return fnv64_update(digest, bytes, (size_t)nla_len(attribute));
        }
    }
    return 0; /* The kernel lists some attributes only if they are not zero, and others always. */
}

static uint64_t digest_numbers(const uint32_t *numbers, size_t n)
{
    uint64_t digest = FNV64_OFFSET_BASIS;

    FOR_FIRST(number, numbers, n) {
        digest = (digest ^ *number) * FNV64_PRIME;
    }
    return digest;
}

static uint64_t add_address(uint64_t digest, const struct addr *addr)
{
    return addr->family == 0 ? digest : fnv64_update(digest, addr->bytes, addr_size(addr));
}

static uint64_t digest_route(const struct parsed_route *route)
{
    const struct rtmsg *header = &route->header;
    const uint32_t fields[] = {
        header->rtm_family, header->rtm_dst_len,
        header->rtm_tos,    header->rtm_protocol,
        header->rtm_type,   header->rtm_family == AF_INET ? header->rtm_scope : 0, /* IPv6 stores no scope. */
        route->table,       route->priority,
    };
    uint64_t digest = digest_numbers(fields, countof(fields));

    digest = add_address(digest, &route->destination.addr);
    digest = add_address(digest, &route->preferred_source);
    FOR_FIRST(hop, route->hops, route->n_hops) {
        if (hop->has_gateway) {
            digest = add_address(digest, &hop->gateway);
        } else if (header->rtm_type == RTN_UNICAST) {
            digest = fnv64_update(digest, &hop->ifindex, sizeof hop->ifindex);
        }
    }
    if (route->metrics == nullptr) {
        return digest;
    }
    struct nlattr *metric = nullptr;
    int n_left = 0;
    nla_for_each_nested(metric, route->metrics, n_left)
    {
        digest += digest_attribute(metric);
    }
    return digest;
}

/* Returns whether vipd sets this attribute of a rule. Newer kernels list further ones. */
static bool is_own_rule_attribute(int type)
{
    static const int TYPES[] = {FRA_SRC,    FRA_DST,    FRA_IIFNAME,  FRA_OIFNAME,     FRA_UID_RANGE,
                                FRA_FWMARK, FRA_FWMASK, FRA_IP_PROTO, FRA_SPORT_RANGE, FRA_DPORT_RANGE,
                                FRA_GOTO,   FRA_L3MDEV, FRA_TABLE,    FRA_PRIORITY};

    FOR_ALL(own, TYPES) {
        if (*own == type) {
            return true;
        }
    }
    return false;
}

static uint64_t digest_rule(const struct nlmsghdr *message, const struct parsed_rule *rule)
{
    const struct fib_rule_hdr *header = &rule->header;
    const uint32_t fields[] = {header->family,
                               header->src_len,
                               header->dst_len,
                               header->tos,
                               header->action,
                               header->flags & FIB_RULE_INVERT,
                               (uint32_t)rule->suppress_prefixlen};
    uint64_t digest = digest_numbers(fields, countof(fields));
    struct nlattr *attribute = nullptr;
    int n_left = 0;

    nlmsg_for_each_attr(attribute, message, sizeof *header, n_left)
    {
        if (is_own_rule_attribute(nla_type(attribute))) {
            digest += digest_attribute(attribute);
        }
    }
    return digest;
}

/* Returns the protocol number of a route or rule, or 0 for another message. */
static uint8_t identify_message(const struct nlmsghdr *message, struct marked_route *ret)
{
    struct parsed_route route;
    struct parsed_rule rule;

    *ret = (struct marked_route){};
    if (nlparse_route(message, &route) && (route.header.rtm_flags & RTM_F_CLONED) == 0) {
        *ret = (struct marked_route){.table = route.table, .digest = digest_route(&route)};
        return route.header.rtm_protocol;
    }
    if (nlparse_rule(message, &rule)) {
        *ret = (struct marked_route){
            .table = rule.table, .rule_priority = rule.priority, .digest = digest_rule(message, &rule)};
        return rule.protocol;
    }
    return 0;
}

uint64_t marked_routes_digest_message(const struct nlmsghdr *message)
{
    struct marked_route found;

    (void)identify_message(message, &found);
    return found.digest;
}

/* ---------------------------------------------------------------- The sweep */

struct sweep
{
    marked_route_filter *stays;
    void *ud;
    uint8_t mark; /* that of the current dump */
    bool has_deleted;
    int first_err;
};

static void record_result(struct sweep *sweep, int err)
{
    if (sweep->first_err == 0 && err != -ESRCH && err != -ENOENT) {
        sweep->first_err = err;
    }
}

/* The request repeats the dumped message, so that it matches that route or rule. */
static bool delete_unless_it_stays(void *ud, const struct nlmsghdr *message)
{
    struct sweep *sweep = ud;
    struct marked_route found;

    if (identify_message(message, &found) != sweep->mark) {
        return true;
    }
    if (sweep->stays != nullptr && sweep->stays(sweep->ud, &found)) {
        return true;
    }
    int type = message->nlmsg_type == RTM_NEWROUTE ? RTM_DELROUTE : RTM_DELRULE;
    AUTO_NLMSG struct nl_msg *deletion =
        nlsock_new_message(type, 0, nlmsg_data(message), (size_t)nlmsg_datalen(message));
    int err = nlsock_send_change(deletion, nullptr);

    sweep->has_deleted |= err == 0;
    record_result(sweep, err);
    return true;
}

static void sweep_list(struct sweep *sweep, int dump_type, uint8_t family, uint8_t mark)
{
    /* A struct rtmsg also serves as the header of a rule dump, because struct fib_rule_hdr has the same size
     * and also begins with the family. The kernel filters only routes by protocol. */
    const struct rtmsg header = {.rtm_family = family, .rtm_protocol = dump_type == RTM_GETROUTE ? mark : 0};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(dump_type, 0, &header, sizeof header);

    sweep->mark = mark;
    sweep->has_deleted = true;
    for (int round = 0; round < SWEEP_ROUNDS_MAX && sweep->has_deleted; round++) {
        sweep->has_deleted = false;
        record_result(sweep, nlsock_dump_family(request, 0, delete_unless_it_stays, sweep));
    }
}

int marked_routes_sweep(marked_route_filter *stays, void *ud)
{
    static const uint8_t FAMILIES[] = {AF_INET, AF_INET6};
    static const uint8_t MARKS[] = {GATEWAY_MARK_BGP, GATEWAY_MARK, ROUTE_MARK};
    struct sweep sweep = {.stays = stays, .ud = ud};

    FOR_ALL(family, FAMILIES) {
        sweep_list(&sweep, RTM_GETRULE, *family, GATEWAY_MARK);
        FOR_ALL(mark, MARKS) {
            sweep_list(&sweep, RTM_GETROUTE, *family, *mark);
        }
    }
    return sweep.first_err;
}
