/* Interfaces for virtual MAC addresses. Each carries one VIP, and is there for as long as that: what takes the address away takes the
 * interface with it, before anybody is told that the VIP has been released. */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "io/net/device.h"
#include "io/net/requester.h"
#include "io/net/macvlan.h"
#include "io/net/netlink_private.h"

#define ANNOUNCE_BEST '2'
#define OWN_ADDRESSES '1' /* arp_ignore, which is set together with arp_announce */

void netlink_vmac_name(unsigned slot, const uint8_t mac[6], char ret[DEV_SIZE])
{
    snprintf(ret, DEV_SIZE, MIRROR_VMAC_PREFIX "%u.%u", mac[5], slot % 100000);
}

bool netlink_vmac_is_on(const struct netlink *nl, const char *name, const char *parent)
{
    const struct mirror_link *link = mirror_link_named(nl->mirror, name), *on = mirror_link_named(nl->mirror, parent);

    return link != NULL && on != NULL && link->parent == on->ifindex;
}

/* ------------------------------------------------------------------ arp_announce of the interface below
 * Answers leave by it. When it asks for a client's MAC address it must not do so as the VIP, or the client would learn the host's MAC
 * address for it. So arp_announce is 2 there as long as it carries a virtual MAC address, and then what it was before. The interfaces
 * above keep that, as their own arp_announce: it is there after a crash, and gone with them after a reboot. */

static char read_setting(const char *dev, const char *setting)
{
    int value = device_switch(4, dev, setting);

    return (char)(value > 0 ? value : 0);
}

static void write_announce(const char *dev, char value)
{
    (void)!device_set_switch(4, dev, "arp_announce", value);
}

/* The next one for a virtual MAC address on the interface, from position *p on; NULL behind the last one. */
static const struct mirror_link *next_above(const struct mirror *mirror, int ifindex, int *p)
{
    while (*p < mirror_links_n(mirror)) {
        const struct mirror_link *link = mirror_link_at(mirror, (*p)++);

        if (link != NULL && link->parent == ifindex && mirror_is_vmac(link)) {
            return link;
        }
    }
    return NULL;
}

/* What the interface has to have again later. Where it is 2, those above know whether that is the administrator's value. */
static char announce_before(const struct mirror *mirror, const struct mirror_link *on)
{
    char now = read_setting(on->name, "arp_announce");
    int p = 0;

    for (const struct mirror_link *above = next_above(mirror, on->ifindex, &p); above != NULL; above = next_above(mirror, on->ifindex, &p)) {
        if (now == ANNOUNCE_BEST) {
            return read_setting(above->name, "arp_announce");
        }
        write_announce(above->name, now); /* somebody has changed it meanwhile */
    }
    return now;
}

/* What is to become of an interface, and of arp_announce on the one below. */
struct vmac_change
{
    unsigned ifindex; /* of the one to remove, or of the one below a new one */
    char name[DEV_SIZE];
    uint8_t mac[6];
    char kept;           /* arp_announce of the new one */
    char on[DEV_SIZE];   /* "": nothing is written there */
    char announce;
};

static void write_below(const struct vmac_change *change)
{
    if (change->on[0] != '\0') {
        write_announce(change->on, change->announce);
    }
}

static int remove_it(void *arg)
{
    const struct vmac_change *change = arg;
    int err = macvlan_del(change->ifindex);

    if (err == 0) {
        write_below(change);
    }
    return err;
}

static int add_it(void *arg)
{
    const struct vmac_change *change = arg;
    int err = macvlan_add(change->ifindex, change->name, change->mac, change->kept);

    if (err == 0) {
        write_below(change);
    }
    return err;
}

static int del(struct netlink *nl, const struct mirror_link *link)
{
    const struct mirror_link *on = mirror_link(nl->mirror, link->parent);
    char before = read_setting(link->name, "arp_ignore") == OWN_ADDRESSES ? read_setting(link->name, "arp_announce") : '\0';
    struct vmac_change change = {.ifindex = (unsigned)link->ifindex, .announce = before};
    int p = 0;
    bool is_last = next_above(nl->mirror, link->parent, &p) == link && next_above(nl->mirror, link->parent, &p) == NULL;

    if (is_last && on != NULL && before != '\0' && before != ANNOUNCE_BEST && read_setting(on->name, "arp_announce") == ANNOUNCE_BEST) {
        memcpy(change.on, on->name, DEV_SIZE);
    }
    return requester_ask(nl->requester, remove_it, &change, sizeof change);
}

/* ------------------------------------------------------------------ the interfaces */

int netlink_vmac_add(struct netlink *nl, const char *name, const char *parent, const uint8_t mac[6])
{
    const struct mirror_link *link = mirror_link_named(nl->mirror, name), *on = mirror_link_named(nl->mirror, parent);

    if (nl->sealed) {
        return -ESHUTDOWN;
    }
    if (on == NULL) {
        return -ENODEV;
    }
    if (link != NULL && link->parent == on->ifindex && memcmp(link->mac, mac, sizeof link->mac) == 0) {
        return 0;
    }
    int err = link != NULL ? del(nl, link) : 0;
    err = err != 0 || link == NULL ? err : netlink_sync(nl);
    on = mirror_link_named(nl->mirror, parent);
    if (err != 0 || on == NULL) {
        return err != 0 ? err : -ENODEV;
    }
    char before = announce_before(nl->mirror, on);
    struct vmac_change change = {
        .ifindex = (unsigned)on->ifindex, .announce = ANNOUNCE_BEST, .kept = before >= '0' && before <= ANNOUNCE_BEST ? before : ANNOUNCE_BEST};
    memcpy(change.mac, mac, sizeof change.mac);
    snprintf(change.name, sizeof change.name, "%s", name);
    if (before != ANNOUNCE_BEST) {
        memcpy(change.on, on->name, DEV_SIZE); /* `parent` can be another name of it */
    }
    err = requester_ask(nl->requester, add_it, &change, sizeof change);
    return err != 0 ? err : netlink_sync(nl);
}

static bool has_address(const struct mirror *mirror, int ifindex)
{
    for (int p = 0; p < mirror_addresses_end(mirror); p++) {
        const struct mirror_address *at = mirror_address_at(mirror, p);

        if (at != NULL && at->ifindex == ifindex && at->marked) {
            return true;
        }
    }
    return false;
}

int netlink_vmac_tidy(struct netlink *nl)
{
    int first = 0;

    for (int p = mirror_links_n(nl->mirror) - 1; p >= 0; p--) {
        const struct mirror_link *link = mirror_link_at(nl->mirror, p);

        if (link != NULL && mirror_is_vmac(link) && !has_address(nl->mirror, link->ifindex)) {
            int err = del(nl, link);
            if (err != 0 && err != REQUESTER_LATE && err != REQUESTER_BUSY) {
                log_write(LOG_NETLINK, "what=\"removing a virtual MAC address\" dev=%s error=\"%s\"", link->name, strerror(-err));
            }
            first = first != 0 ? first : err;
            err = netlink_sync(nl); /* the mirror's links have changed: those before this one are where they were */
            first = first != 0 ? first : err;
        }
    }
    return first;
}
