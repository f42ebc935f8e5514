/* Looks up routes, with a cache; see route_finder.h. */

#include "io/net/route_finder.h"

#include <errno.h>
#include <stdlib.h>

#include "base/fnv.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

#define CACHE_ENTRIES 256
#define REQUEST_BYTES 96

struct cached_route
{
    struct addr from;
    struct addr to; /* The address has family 0 in an empty entry. */
    struct found_route route;
};

struct route_finder
{
    struct nl_sock *sock;
    struct cached_route cache[CACHE_ENTRIES];
};

int route_finder_open(struct route_finder **ret)
{
    struct route_finder *finder = calloc(1, sizeof *finder);

    if (finder == NULL) {
        return -ENOMEM;
    }
    int err = nlsock_open(NETLINK_ROUTE, &finder->sock);
    if (err < 0) {
        free(finder);
        return err;
    }
    *ret = finder;
    return 0;
}

void route_finder_close(struct route_finder **finder)
{
    if (*finder == NULL) {
        return;
    }
    nlsock_close(&(*finder)->sock);
    free(*finder);
    *finder = NULL;
}

static bool store_route(void *ud, const struct nlmsghdr *message)
{
    struct found_route *found = ud;
    struct parsed_route route;

    if (!nlparse_route(message, &route)) {
        return false;
    }
    found->is_local = route.header.rtm_type == RTN_LOCAL;
    found->exists = found->is_local || route.header.rtm_type == RTN_UNICAST;
    found->has_gateway = route.hops[0].has_gateway;
    found->gateway = route.hops[0].gateway;
    found->ifindex = route.hops[0].ifindex;
    return false;
}

static struct found_route ask_kernel(struct nl_sock *sock, const struct addr *from, const struct addr *to)
{
    const struct rtmsg header = {.rtm_family = socket_family(to->family),
                                 .rtm_dst_len = addr_bits(to),
                                 .rtm_src_len = from->family != 0 ? addr_bits(from) : 0};
    AUTO_NLMSG struct nl_msg *request =
        nlsock_new_sized_message(REQUEST_BYTES, RTM_GETROUTE, 0, &header, sizeof header);
    struct found_route found = {.exists = false};

    if (request == NULL || nlsock_put_addr(request, RTA_DST, to) < 0) {
        return found;
    }
    if (from->family != 0 && nlsock_put_addr(request, RTA_SRC, from) < 0) {
        return found;
    }
    if (nlsock_send_request(sock, request, store_route, &found) < 0) {
        found.exists = false; /* Each type of route that rejects packets has its own error. */
    }
    return found;
}

struct found_route route_finder_look_up(struct route_finder *finder, const struct addr *from,
                                        const struct addr *to)
{
    const struct addr source = from != NULL ? *from : (struct addr){0};
    struct cached_route *cached = &finder->cache[fnv32_hash(to->bytes, addr_size(to)) % CACHE_ENTRIES];

    if (!addr_equal(&cached->to, to) || !addr_equal(&cached->from, &source)) {
        *cached =
            (struct cached_route){.from = source, .to = *to, .route = ask_kernel(finder->sock, &source, to)};
    }
    return cached->route;
}
