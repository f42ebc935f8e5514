/* Chooses and validates the form of a VIP's address: its prefix length, its scope, whether it is deprecated,
 * and its position in the interface's address list. docs/design/addresses.md has the reasons. This file only
 * reads the netlink cache (mirror.h); netlink_address.c changes the kernel. */

#include "io/net/netlink_private.h"

/* ---------------------------------------------------- A cached summary of each interface's IPv4 addresses */

static void add_address_to_link_summary(struct link_summary *summary, const struct mirror_address *address)
{
    if (address->marked) {
        if (address->len < addr_bits(&address->addr)) {
            summary->n_subnet_vips++;
        }
        return;
    }
    bool is_global_primary = address->global_scope && !address->secondary;
    if (is_global_primary && address->position < summary->first_own_position) {
        summary->first_own_position = address->position;
    }
}

/* Returns the summary of the interface's IPv4 addresses. All summaries are recomputed on the first call after
 * the netlink cache has changed. */
static const struct link_summary *get_link_summary(struct netlink *nl, const struct mirror_link *link)
{
    const struct mirror *mirror = &nl->mirror;

    if (!nl->summaries_valid) {
        for (int i = 0; i < mirror->n_links; i++) {
            nl->summaries[i] = (struct link_summary){.first_own_position = UINT64_MAX};
        }
        FOR_ADDRESSES(address, mirror) {
            if (address->addr.family == 4) {
                ptrdiff_t position = mirror_link(mirror, address->ifindex) - mirror->links;
                add_address_to_link_summary(&nl->summaries[position], address);
            }
        }
        nl->summaries_valid = true;
    }
    return &nl->summaries[link - mirror->links];
}

/* ------------------------------------------------------------------ Choosing the prefix length */

/*
 * Returns whether `entry` is a VIP on the interface `ifindex` that lies in `subnet` and is configured with
 * the subnet's prefix length.
 */
static bool is_vip_with_subnet_prefix(const struct mirror_address *entry, int ifindex,
                                      const struct prefix *subnet)
{
    return entry->marked && entry->ifindex == ifindex && entry->len == subnet->len &&
           prefix_contains(subnet, &entry->addr);
}

bool netlink_has_vip_with_subnet_prefix(struct netlink *nl, int ifindex, const struct prefix *subnet)
{
    for (int i = 0; i < nl->submission.n; i++) {
        if (is_vip_with_subnet_prefix(&nl->submission.requests[i].address, ifindex, subnet)) {
            return true;
        }
    }
    /* Consecutive calls usually concern the same subnet, so the search begins where the last one ended. */
    for (int i = 0; i < nl->mirror.end; i++) {
        int index = (nl->last_subnet_vip + i) % nl->mirror.end;
        if (is_vip_with_subnet_prefix(&nl->mirror.addresses[index], ifindex, subnet)) {
            nl->last_subnet_vip = index;
            return true;
        }
    }
    return false;
}

/*
 * Counts the interface's IPv4 VIPs that are configured with their subnet's prefix length instead of /32. The
 * VIPs in the batch that is being built count too.
 */
static int count_vips_with_subnet_prefix(struct netlink *nl, const struct mirror_link *link)
{
    int count = get_link_summary(nl, link)->n_subnet_vips;

    for (int i = 0; i < nl->submission.n; i++) {
        const struct mirror_address *pending = &nl->submission.requests[i].address;
        if (pending->ifindex == link->ifindex && pending->addr.family == 4 &&
            pending->len < addr_bits(&pending->addr)) {
            count++;
        }
    }
    return count;
}

static uint8_t choose_prefix_length(struct netlink *nl, const struct netlink_item *item,
                                    const struct mirror_link *link)
{
    const struct prefix *vip = &item->address;
    const struct mirror_address *current = mirror_find(&nl->mirror, &vip->addr);

    if (!item->with_subnet_length) {
        return addr_bits(&vip->addr);
    }
    if (vip->addr.family == 6 || (current != NULL && current->len == vip->len)) {
        return vip->len;
    }
    if (count_vips_with_subnet_prefix(nl, link) < NETLINK_SUBNET_VIPS_MAX ||
        !netlink_has_vip_with_subnet_prefix(nl, link->ifindex, vip)) {
        return vip->len;
    }
    return addr_bits(&vip->addr);
}

/* ---------------------------------------------- Choosing and validating all attributes of a VIP's address */

struct mirror_address netlink_desired_entry(struct netlink *nl, const struct netlink_item *item,
                                            const struct mirror_link *link)
{
    return (struct mirror_address){
        .addr = addr_without_zone(&item->address.addr),
        .peer = addr_without_zone(&item->address.addr),
        .zone = addr_zone(&item->address.addr),
        .ifindex = link->ifindex,
        .len = choose_prefix_length(nl, item, link),
        .marked = true,
        .global_scope = true,
        .deprecated = !item->preferred,
    };
}

/* Returns whether the kernel lists the VIP `entry` before the host's own IPv4 address. That order is harmful,
 * because many programs and the kernel's source selection use the first address of an interface. */
static bool precedes_host_address(struct netlink *nl, const struct mirror_link *link,
                                  const struct mirror_address *entry)
{
    if (entry->addr.family != 4 || entry->secondary) {
        return false;
    }
    uint64_t first_own_position = get_link_summary(nl, link)->first_own_position;
    return first_own_position != UINT64_MAX && entry->position < first_own_position;
}

enum netlink_form netlink_check_form(struct netlink *nl, const struct netlink_item *item)
{
    const struct addr *addr = &item->address.addr;
    const struct mirror_link *link = netlink_link(nl, item->dev);
    const struct mirror_address *entry = mirror_find(&nl->mirror, addr);

    if (link == NULL || entry == NULL || !entry->marked || entry->ifindex != link->ifindex) {
        return NETLINK_FORM_NEEDS_REPLACING;
    }
    if (mirror_next(&nl->mirror, entry->next, addr) != NULL) {
        return NETLINK_FORM_NEEDS_REPLACING;
    }
    const struct mirror_address desired = netlink_desired_entry(nl, item, link);
    if (addr->family == 6 && entry->len != desired.len) {
        /*
         * Changing the prefix length without removing the address needs a temporary second entry, but an
         * interface cannot have the same IPv6 address twice.
         */
        return NETLINK_FORM_NEEDS_REPLACING;
    }
    bool has_desired_attributes = entry->len == desired.len && entry->deprecated == desired.deprecated &&
                                  (addr->family == 6 || entry->global_scope) &&
                                  addr_equal(&entry->peer, &desired.peer);
    if (!has_desired_attributes || precedes_host_address(nl, link, entry)) {
        return NETLINK_FORM_NEEDS_CONVERTING;
    }
    return NETLINK_FORM_CORRECT;
}
