#include <errno.h>
#include <string.h>

#include "base/fnv.h"
#include "io/net/mirror.h"

#include "table/lookup.h"
#include "table/zone.h"

/* ------------------------------------------------------------------ addresses */

/* The addresses are this host's own: nobody outside chooses enough of them to make it slow. */
static size_t hash_of(const struct mirror *mirror, const struct addr *addr)
{
    return fnv64_update(FNV64_OFFSET_BASIS, addr->bytes, addr_size(addr)) % countof(mirror->hashed);
}

static bool is_in_zone(const struct mirror_link *link, uint32_t zone)
{
    uint32_t zones[MIRROR_NAMES_MAX];
    int n = mirror_link_zones(link, zones);

    for (int i = 0; i < n; i++) {
        if (zones[i] == zone) {
            return true;
        }
    }
    return false;
}

bool mirror_matches(const struct mirror *mirror, const struct mirror_address *entry, const struct addr *addr)
{
    uint32_t zone = addr_zone(addr);

    if (zone == 0) {
        return addr_equal(&entry->addr, addr);
    }
    const struct addr plain = addr_without_zone(addr);
    if (!addr_equal(&entry->addr, &plain)) {
        return false;
    }
    if (entry->zone != 0) {
        return entry->zone == zone;
    }
    const struct mirror_link *link = mirror_link(mirror, entry->ifindex);
    return link != NULL && is_in_zone(link, zone);
}

const struct mirror_address *mirror_next(const struct mirror *mirror, const struct mirror_address *from, const struct addr *addr)
{
    while (from && !mirror_matches(mirror, from, addr)) {
        from = from->next;
    }
    return from;
}

const struct mirror_address *mirror_find(const struct mirror *mirror, const struct addr *addr)
{
    const struct addr plain = addr_without_zone(addr);

    return mirror_next(mirror, mirror->hashed[hash_of(mirror, &plain)], addr);
}

static bool has_same_key(const struct mirror_address *a, const struct mirror_address *b)
{
    return a->ifindex == b->ifindex && a->len == b->len && addr_equal(&a->addr, &b->addr) && (a->addr.family == 6 || addr_equal(&a->peer, &b->peer));
}

/* What points to its entry, or the NULL behind those with its hash. */
static struct mirror_address **place_of(struct mirror *mirror, const struct mirror_address *address)
{
    struct mirror_address **at = &mirror->hashed[hash_of(mirror, &address->addr)];

    while (*at && !has_same_key(*at, address)) {
        at = &(*at)->next;
    }
    return at;
}

int mirror_put_address(struct mirror *mirror, const struct mirror_address *address)
{
    struct mirror_address **place = place_of(mirror, address), *at = *place, *next = at ? at->next : NULL;
    bool same = at && at->marked == address->marked && at->secondary == address->secondary && at->temporary == address->temporary &&
                at->deprecated == address->deprecated && at->duplicate == address->duplicate && addr_equal(&at->peer, &address->peer) &&
                at->global_scope == address->global_scope && at->zone == address->zone;
    /* The kernel appends a new or promoted address to the primary ones, and a dump lists all in their order.
     * An entry that is known only from an ack has no creation time yet, and gets its final position from the notification. */
    bool keeps_position = at && at->seen && at->born != 0 && at->secondary == address->secondary;
    uint64_t position = keeps_position ? at->position : mirror->last_position + 1;

    if (!at && mirror->free) {
        at = mirror->free;
        mirror->free = at->next;
    } else if (!at && mirror->end < MIRROR_ADDRESSES_MAX) {
        at = &mirror->addresses[mirror->end++];
    } else if (!at) {
        return -ENOSPC;
    }
    *at = *address;
    at->position = position;
    mirror->last_position = MAX(position, mirror->last_position);
    at->seen = true;
    at->next = next;
    *place = at;
    return same ? 0 : MIRROR_CHANGED;
}

bool mirror_remove_address(struct mirror *mirror, const struct mirror_address *address)
{
    struct mirror_address **place = place_of(mirror, address), *at = *place;

    if (at) {
        *place = at->next;
        *at = (struct mirror_address){.next = mirror->free};
        mirror->free = at;
    }
    return at != NULL;
}

/* ------------------------------------------------------------------ addresses on loopback interfaces */

/* Returns the address's position, or where it would be inserted. */
static int find_loopback_position(const struct mirror *mirror, const struct addr *addr)
{
    int low = 0;
    int high = mirror->n_loopback;

    while (low < high) {
        int middle = low + (high - low) / 2;
        if (addr_compare(&mirror->loopback[middle], addr) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool mirror_has_loopback_address(const struct mirror *mirror, const struct addr *addr)
{
    int position = find_loopback_position(mirror, addr);

    return position < mirror->n_loopback && addr_equal(&mirror->loopback[position], addr);
}

void mirror_set_loopback_address(struct mirror *mirror, const struct addr *addr, bool is_present)
{
    int position = find_loopback_position(mirror, addr);
    struct addr *at = mirror->loopback + position;

    if (is_present == mirror_has_loopback_address(mirror, addr)) {
        return;
    }
    if (!is_present) {
        mirror->n_loopback--;
        memmove(at, at + 1, (size_t)(mirror->n_loopback - position) * sizeof *at);
    } else if (mirror->n_loopback < MIRROR_LOOPBACK_MAX) {
        memmove(at + 1, at, (size_t)(mirror->n_loopback - position) * sizeof *at);
        *at = *addr;
        mirror->n_loopback++;
    }
    mirror->loopback_version++;
}

void mirror_clear_loopback_addresses(struct mirror *mirror)
{
    mirror->n_loopback = 0;
    mirror->loopback_version++;
}

/* ------------------------------------------------------------------ interfaces */

/* Its position, or where it would be inserted. */
static int link_position(const struct mirror *mirror, int ifindex)
{
    int low = 0, high = mirror->n_links;

    while (low < high) {
        int middle = low + (high - low) / 2;
        if (mirror->links[middle].ifindex < ifindex) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct mirror_link *mirror_link(const struct mirror *mirror, int ifindex)
{
    int p = link_position(mirror, ifindex);
    return p < mirror->n_links && mirror->links[p].ifindex == ifindex ? &mirror->links[p] : NULL;
}

int mirror_find_physical_port(const struct mirror *mirror, const char *name)
{
    constexpr int NESTING_MAX = 8; /* This is the kernel's limit. */
    const struct mirror_link *link = mirror_link_named(mirror, name);

    for (int i = 0; link != NULL && i < NESTING_MAX; i++) {
        const struct mirror_link *lower = mirror_link(mirror, link->parent);
        if (lower == NULL || lower->parent == link->ifindex) { /* The ends of a veth pair name each other. */
            break;
        }
        link = lower;
    }
    return link != NULL ? link->ifindex : 0;
}

int mirror_put_link(struct mirror *mirror, const struct mirror_link *link)
{
    int p = link_position(mirror, link->ifindex);
    struct mirror_link *at = mirror->links + p;
    bool is_new = !mirror_link(mirror, link->ifindex);
    bool same = !is_new && at->up == link->up && at->port == link->port && at->loopback == link->loopback && streq(at->name, link->name) &&
                memcmp(at->mac, link->mac, sizeof at->mac) == 0 && memcmp(at->altnames, link->altnames, sizeof at->altnames) == 0;

    if (is_new && mirror->n_links == MIRROR_LINKS_MAX) {
        return -ENOSPC;
    }
    if (is_new) {
        memmove(at + 1, at, (size_t)(mirror->n_links - p) * sizeof *at);
        mirror->n_links++;
    }
    *at = *link;
    at->seen = true;
    return same ? 0 : MIRROR_CHANGED;
}

bool mirror_remove_link(struct mirror *mirror, int ifindex)
{
    int p = link_position(mirror, ifindex);

    if (!mirror_link(mirror, ifindex)) {
        return false;
    }
    mirror->n_links--;
    memmove(mirror->links + p, mirror->links + p + 1, (size_t)(mirror->n_links - p) * sizeof *mirror->links);
    return true;
}

const struct mirror_link *mirror_link_named(const struct mirror *mirror, const char *name)
{
    const struct mirror_link *by_altname = NULL;

    FOR_MIRROR_LINKS(link, mirror) {
        if (streq(link->name, name)) {
            return link;
        }
        for (int i = 0; i < MIRROR_ALTNAMES_MAX && link->altnames[i][0]; i++) {
            if (streq(link->altnames[i], name)) {
                by_altname = link;
            }
        }
    }
    return by_altname;
}

int mirror_link_zones(const struct mirror_link *link, uint32_t ret[MIRROR_NAMES_MAX])
{
    int n = 0;

    ret[n++] = zone_of_interface(link->name);
    for (int i = 0; i < MIRROR_ALTNAMES_MAX && link->altnames[i][0] != '\0'; i++) {
        ret[n++] = zone_of_interface(link->altnames[i]);
    }
    return n;
}

const struct mirror_link *mirror_link_in_zone(const struct mirror *mirror, uint32_t zone)
{
    FOR_MIRROR_LINKS(link, mirror) {
        if (is_in_zone(link, zone)) {
            return link;
        }
    }
    return NULL;
}

const char *mirror_name(const struct mirror *mirror, int ifindex)
{
    const struct mirror_link *link = mirror_link(mirror, ifindex);
    return link ? link->name : "";
}

bool mirror_is_vmac(const struct mirror_link *link)
{
    static const uint8_t VRRP[] = {0, 0, 0x5e, 0};
    return strncmp(link->name, MIRROR_VMAC_PREFIX, strlen(MIRROR_VMAC_PREFIX)) == 0 && memcmp(link->mac, VRRP, sizeof VRRP) == 0;
}
