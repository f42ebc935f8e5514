/* Looks up routes, with a cache; see route_finder.h. */

#include "io/net/route_finder.h"

#include <errno.h>
#include <stdlib.h>

#include "base/fnv.h"
#include "io/net/nlsock.h"

#define CACHE_ENTRIES 256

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

struct found_route route_finder_look_up(struct route_finder *finder, const struct addr *from,
                                        const struct addr *to)
{
    const struct addr source = from != NULL ? *from : (struct addr){0};
    struct cached_route *cached = &finder->cache[fnv32_hash(to->bytes, addr_size(to)) % CACHE_ENTRIES];

    if (!addr_equal(&cached->to, to) || !addr_equal(&cached->from, &source)) {
        *cached = (struct cached_route){.from = source, .to = *to};
        /* After an error, the route does not exist. */
        (void)route_look_up(finder->sock, &(struct route_query){.from = source, .to = *to}, &cached->route);
    }
    return cached->route;
}
