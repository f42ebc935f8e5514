/* Builds, recognizes and flushes interim routes; see interim_route.h. */

#include "io/net/interim_route.h"

#include <errno.h>

#include "io/net/route.h"

#define REQUEST_BYTES 96
#define LOOPBACK_IFINDEX 1
/* A dump can miss routes while others are deleted, so a flush repeats until it finds none. */
#define FLUSH_ROUNDS_MAX 32

/* The metric keeps the route apart from the one that the kernel adds for the address, and which wins. */
static struct nl_msg *build_request(int type, int flags, const struct addr *addr)
{
    const struct rtmsg header = {
        .rtm_family = socket_family(addr->family),
        .rtm_dst_len = addr_bits(addr),
        .rtm_table = RT_TABLE_LOCAL,
        .rtm_protocol = ROUTE_MARK,
        .rtm_scope = RT_SCOPE_HOST,
        .rtm_type = RTN_LOCAL,
    };
    struct nl_msg *request = nlsock_new_sized_message(REQUEST_BYTES, type, flags, &header, sizeof header);

    if (request == NULL) {
        return NULL;
    }
    if (nlsock_put_addr(request, RTA_DST, addr) < 0 || nla_put_u32(request, RTA_PRIORITY, ROUTE_METRIC) < 0) {
        nlsock_free_message(&request);
    }
    return request;
}

struct nl_msg *interim_route_build_addition(const struct addr *addr, int ifindex)
{
    struct nl_msg *request = build_request(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, addr);

    if (request != NULL && nla_put_u32(request, RTA_OIF, (uint32_t)ifindex) < 0) {
        nlsock_free_message(&request);
    }
    return request;
}

struct nl_msg *interim_route_build_deletion(const struct addr *addr)
{
    return build_request(RTM_DELROUTE, 0, addr);
}

bool interim_route_matches(const struct parsed_route *route)
{
    return route->header.rtm_type == RTN_LOCAL && route->header.rtm_protocol == ROUTE_MARK &&
           route->priority == ROUTE_METRIC && route->destination.addr.family != 0 &&
           (route->header.rtm_flags & RTM_F_CLONED) == 0;
}

int interim_route_add_on_loopback(const struct addr *addr)
{
    AUTO_NLMSG struct nl_msg *request = interim_route_build_addition(addr, LOOPBACK_IFINDEX);

    return nlsock_send_change(request, NULL);
}

int interim_route_delete(const struct addr *addr)
{
    AUTO_NLMSG struct nl_msg *request = interim_route_build_deletion(addr);
    int err = nlsock_send_change(request, NULL);

    return err == -ESRCH ? 0 : err;
}

struct flush_round
{
    bool has_found;
    int err;
};

static bool delete_route_if_interim(void *ud, const struct nlmsghdr *message)
{
    struct flush_round *round = ud;
    struct parsed_route route;

    if (!nlparse_route(message, &route) || !interim_route_matches(&route)) {
        return true;
    }
    round->has_found = true;
    round->err = interim_route_delete(&route.destination.addr);
    return round->err == 0;
}

static int flush_family(uint8_t family)
{
    const struct rtmsg filter = {
        .rtm_family = family, .rtm_table = RT_TABLE_LOCAL, .rtm_protocol = ROUTE_MARK};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETROUTE, 0, &filter, sizeof filter);

    for (int i = 0; i < FLUSH_ROUNDS_MAX; i++) {
        struct flush_round round = {.has_found = false};
        int err = nlsock_dump_family(request, 0, delete_route_if_interim, &round);

        if (err < 0) {
            return err == -ENOENT ? 0 : err; /* The kernel creates the table with its first route. */
        }
        if (round.err < 0 || !round.has_found) {
            return round.err;
        }
    }
    return -EBUSY;
}

int interim_route_flush(void)
{
    int err = flush_family(AF_INET);

    if (err < 0) {
        return err;
    }
    return flush_family(AF_INET6);
}
