/* Notices the loss of an own address or a default route. See uplinks.h. */

#include "daemon/reach/uplinks.h"

#include "base/base.h"

static uint8_t find_address_families(const struct link *link)
{
    uint8_t families = 0;

    FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
        /* A subnet that the interface has only by a route, such as that of a VIP, is listed too. */
        const struct prefix network = prefix_network(*prefix);

        if (prefix_is_host(prefix) || !addr_equal(&prefix->addr, &network.addr)) {
            families |= link_family_bit(prefix->addr.family);
        }
    }
    return families;
}

uint8_t uplinks_find_losses(struct uplinks *known, const struct link *links, unsigned n_links)
{
    struct uplinks present = {0};

    FOR_FIRST(link, links, n_links) {
        uint8_t addresses = find_address_families(link);

        present.addresses |= addresses;
        present.routes |= link->out;
        present.routes_with_address |= link->out & addresses;
    }
    known->addresses |= present.addresses;
    known->routes |= present.routes;
    known->routes_with_address |= present.routes_with_address;
    return (known->addresses ^ present.addresses) | (known->routes ^ present.routes) |
           (known->routes_with_address ^ present.routes_with_address);
}
