#ifndef VIPD_IO_MIRROR_H
#define VIPD_IO_MIRROR_H

/* What the kernel has by its own account: interfaces, and the addresses on those that are not loopback. A plain
 * container without I/O, which is zeros at first and takes memory only for what it has; io/net/netlink keeps it true. */

#include <net/if.h>

#include "base/addr.h"

#define MIRROR_ADDRESSES_MAX 131072 /* eight times VIPS_MAX: beyond it the host is no host for VIPs */
#define MIRROR_LINKS_MAX 16384
#define MIRROR_LOOPBACK_MAX 16384
#define MIRROR_ALTNAMES_MAX 4 /* of one interface, of those that are as short as a name */
#define MIRROR_NAMES_MAX (1 + MIRROR_ALTNAMES_MAX)

struct mirror_link
{
    int ifindex;
    char name[IFNAMSIZ];
    char altnames[MIRROR_ALTNAMES_MAX][IFNAMSIZ]; /* "" = no more */
    bool up; /* administratively, operationally (up or unknown) and with a carrier */
    bool loopback;
    bool no_arp; /* it is told to answer nobody who looks for its addresses */
    bool port;        /* of a bridge, bond or the like, which takes what comes for its addresses */
    uint64_t port_ms; /* from when on that counts; for the owner of the mirror, too */
    bool in_vrf; /* Its master is a VRF, whose table has its local routes. */
    int bridge; /* the index of the bridge whose port it is, or 0 */
    int parent; /* ifindex of the interface that it is on, as of VLANs and macvlans; 0 = none */
    uint8_t mac[6]; /* zero where it has none of six bytes */
    bool mac_changed; /* for the owner of the mirror; no part of "just so" */
    bool seen; /* since a dump began */
};

/* One address of one interface. Its key is address, interface, length and, for IPv4, the peer: the kernel allows an IPv4 address
 * several times on an interface with different lengths or peers. */
struct mirror_address
{
    struct addr addr;
    struct addr peer; /* IFA_ADDRESS of IPv4: the same, but on point-to-point addresses; with it a deletion is exact */
    int ifindex;
    uint8_t len;
    uint32_t zone;  /* of a link-local VIP with our mark (table/zone.h), else 0; `addr` itself has no zone */
    uint32_t born;  /* hundredths of a second, by the kernel's clock; no part of "just so" */
    uint64_t position; /* Of two primary IPv4 addresses with one scope, the kernel lists the one with the lower position first. */
    bool marked;    /* carries our mark */
    bool global_scope;
    bool secondary; /* IPv4: goes when its primary goes */
    bool temporary; /* IPv6 privacy address */
    bool deprecated; /* its preferred lifetime is over; IPv6 then avoids it as source */
    bool duplicate; /* IPv6: another host had it first, so the kernel does not use it */
    bool tentative; /* IPv6: it is not known yet whether that is so; no part of "just so" */
    bool seen;      /* since a dump began */
    struct mirror_address *next; /* with the same hash, or the next free one */
};

struct mirror
{
    int n_links, end;
    uint64_t last_position;
    int n_loopback;
    uint64_t loopback_version; /* grows whenever `loopback` changes */
    struct mirror_address *free, *hashed[8192];
    struct mirror_link links[MIRROR_LINKS_MAX];            /* by ifindex */
    struct mirror_address addresses[MIRROR_ADDRESSES_MAX]; /* up to `end`; of family 0: free */
    struct addr loopback[MIRROR_LOOPBACK_MAX];             /* the addresses on loopback interfaces, sorted */
};

/* Loops, which declare the pointer: over all interfaces; over all addresses, of which some may be removed meanwhile; over the entries of one. */
#define FOR_MIRROR_LINKS(link, mirror) FOR_FIRST(link, (mirror)->links, (mirror)->n_links)
#define FOR_ADDRESSES(at, mirror) FOR_FIRST(at, (mirror)->addresses, (mirror)->end) if ((at)->addr.family != 0)
#define FOR_ENTRIES_OF(at, mirror, address) \
    for (const struct mirror_address *at = mirror_find(mirror, address); at; at = mirror_next(mirror, (at)->next, address)) // NOLINT(bugprone-macro-parentheses)

/* Outcome of a put that changed something. */
#define MIRROR_CHANGED 1

/* Inserts or updates; 0 when it was just so before, MIRROR_CHANGED, or -ENOSPC beyond the limit. A put marks the entry as seen. */
[[nodiscard]] int mirror_put_link(struct mirror *mirror, const struct mirror_link *link);
[[nodiscard]] int mirror_put_address(struct mirror *mirror, const struct mirror_address *address);

/* False: there was none. */
bool mirror_remove_link(struct mirror *mirror, int ifindex);
bool mirror_remove_address(struct mirror *mirror, const struct mirror_address *address);

/* Records whether a loopback interface has the address. Addresses beyond MIRROR_LOOPBACK_MAX are ignored. */
void mirror_set_loopback_address(struct mirror *mirror, const struct addr *addr, bool is_present);
void mirror_clear_loopback_addresses(struct mirror *mirror);
bool mirror_has_loopback_address(const struct mirror *mirror, const struct addr *addr);

/* NULL: there is none. */
const struct mirror_link *mirror_link(const struct mirror *mirror, int ifindex);
/* By its name, or an alternative one. */
const struct mirror_link *mirror_link_named(const struct mirror *mirror, const char *name);
/* Returns the index of the interface below all VLANs and macvlans that the named one is on, or 0 if the name is unknown. */
int mirror_find_physical_port(const struct mirror *mirror, const char *name);
/* The name of that interface; "": there is none. */
const char *mirror_name(const struct mirror *mirror, int ifindex);
/* Whether it is there for the virtual MAC address of a VIP (netlink_vmac_add()). */
#define MIRROR_VMAC_PREFIX "vipd."
bool mirror_is_vmac(const struct mirror_link *link);

/* Returns the interface that has a name with that zone (table/zone.h), or NULL. */
const struct mirror_link *mirror_link_in_zone(const struct mirror *mirror, uint32_t zone);
/* Stores the zone of each name of the interface, its own name first. Returns how many there are. */
int mirror_link_zones(const struct mirror_link *link, uint32_t ret[MIRROR_NAMES_MAX]);

/* Returns whether the entry is an instance of the address.
 *
 * For an address with a zone, that is the entry that vipd added for that zone, even if its interface has been renamed
 * since, or an entry of another program on the interface that has the zone's name. */
bool mirror_matches(const struct mirror *mirror, const struct mirror_address *entry, const struct addr *addr);

/* An entry of the address; the next one, from that entry on. NULL: there is none. */
const struct mirror_address *mirror_find(const struct mirror *mirror, const struct addr *addr);
const struct mirror_address *mirror_next(const struct mirror *mirror, const struct mirror_address *from, const struct addr *addr);

#endif
