/* Chooses the sender's address of a probe. See probe_source.h. */

#include "daemon/vip/probe_source.h"

/* The hosts that receive a request learn its sender, so an address that has left this host must not be used.
 */
static bool is_own_address(const struct context *context, const struct addr *address)
{
    return netlink_has(context->netlink, address) && table_vip_by_addr(context->table, address) == SLOT_NONE;
}

/* Returns this host's own IPv6 link-local address on `link`, or an address of the family 0. */
static struct addr find_link_local_address(const struct context *context, const struct link *link)
{
    int ifindex = (int)netlink_index(context->netlink, link->name);

    FOR_ADDRESSES(own, netlink_mirror(context->netlink)) {
        if (own->ifindex == ifindex && own->addr.family == 6 && addr_is_link_local(&own->addr) &&
            !own->marked) {
            return own->addr;
        }
    }
    return (struct addr){0};
}

struct addr probe_source_choose(const struct context *context, const struct link *link,
                                const struct addr *target)
{
    struct addr source = {0};

    FOR_FIRST(own, link->prefixes, link->n_prefixes) {
        if (own->addr.family != target->family || !is_own_address(context, &own->addr)) {
            continue;
        }
        if (prefix_contains(own, target)) {
            return own->addr;
        }
        if (source.family == 0) {
            source = own->addr;
        }
    }
    /* A host can reply to a link-local address even if it has no route to this host's other subnets. */
    if (target->family == 6) {
        const struct addr link_local = find_link_local_address(context, link);
        return link_local.family != 0 ? link_local : source;
    }
    return source;
}
