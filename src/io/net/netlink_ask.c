/* Questions to the mirror, the copy of the kernel's interfaces and addresses. */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "io/net/device.h"
#include "io/net/interfaces.h"
#include "io/net/netlink_private.h"

/* Switched off by hand, or the interface has no IPv6 at all: its MTU is below 1280, or the kernel has none. The kernel tells when it
 * is back (on_ipv6), not when it goes: that shows by addresses that went or were refused. It also tells of an interface's new name before that is
 * in its files. */
static bool refuses_ipv6(const struct netlink *nl, const char *dev)
{
    int value = device_switch(6, dev, "disable_ipv6");
    return value == -ENOENT ? netlink_now_ms() >= nl->renamed_ms : value > '0';
}

/* The configured interfaces by the names under which the kernel tells of them: it knows an interface by further ones, too (altname). */
static void own_names(const struct netlink *nl, char ret[LINKS_MAX][DEV_SIZE])
{
    memcpy(ret, nl->interfaces, sizeof(nl->interfaces));
    for (int i = 0; i < nl->n_interfaces; i++) {
        const struct mirror_link *link = mirror_link_named(nl->mirror, ret[i]);
        if (link != NULL) {
            memcpy(ret[i], link->name, DEV_SIZE);
        }
    }
}

bool netlink_is_up(const struct netlink *nl, const char *name)
{
    const struct mirror_link *link = mirror_link_named(nl->mirror, name);

    return link != NULL && link->up;
}

unsigned netlink_names(const struct netlink *nl, const char **ret, unsigned max)
{
    unsigned n = 0;

    for (int p = 0; p < mirror_links_n(nl->mirror) && n < max; p++) {
        const struct mirror_link *link = mirror_link_at(nl->mirror, p);
        if (!link->loopback && !mirror_is_vmac(link)) {
            ret[n++] = link->name;
        }
    }
    return n;
}

bool netlink_has_arp(const struct netlink *nl, const char *name)
{
    const struct mirror_link *link = mirror_link_named(nl->mirror, name);

    return link == NULL || !link->no_arp;
}

/* The same interfaces again, behind all others, by the names that they have besides, as far as there is room; the last place stays free, for
 * where all are taken there may be more interfaces than are looked at. */
static int add_altnames(const struct netlink *nl, struct link *ret, int n, int max)
{
    int all = n;
    for (int i = 0; i < n; i++) {
        const struct mirror_link *link = mirror_link_named(nl->mirror, ret[i].name);
        for (int k = 0; k < MIRROR_ALTNAMES_MAX && link != NULL && link->altnames[k][0] != '\0' && all < max && all < LINKS_MAX - 1; k++) {
            ret[all] = ret[i];
            memset(ret[all].name, 0, DEV_SIZE);
            snprintf(ret[all].name, DEV_SIZE, "%s", link->altnames[k]);
            all++;
        }
    }
    return all;
}

int netlink_read_links(const struct netlink *nl, struct link *ret, int max)
{
    char names[LINKS_MAX][DEV_SIZE];
    own_names(nl, names);
    int n = interfaces_fill(nl->mirror, (const char (*)[DEV_SIZE])names, nl->n_interfaces, &nl->on_link, ret, max);
    for (int i = 0; i < n; i++) {
        const struct mirror_link *link = mirror_link_named(nl->mirror, ret[i].name);
        ret[i].up = ret[i].up && !(link != NULL && link->port && netlink_now_ms() >= link->port_ms);
        ret[i].no_ipv6 = ret[i].up && refuses_ipv6(nl, ret[i].name);
    }
    return n < 0 ? n : add_altnames(nl, ret, n, max);
}

bool netlink_is_altname(const struct netlink *nl, const char *dev)
{
    const struct mirror_link *link = mirror_link_named(nl->mirror, dev);
    return link != NULL && strcmp(link->name, dev) != 0;
}

unsigned netlink_index(const struct netlink *nl, const char *dev)
{
    const struct mirror_link *link = mirror_link_named(nl->mirror, dev);
    return link == NULL ? 0 : (unsigned)link->ifindex;
}

bool netlink_comes(const struct netlink *nl, const struct addr *addr)
{
    for (int i = 0; nl->submission != NULL && i < nl->submission->n; i++) {
        const struct rtsock_request *request = &nl->submission->requests[i];
        if (request->act != RTSOCK_DELETE && addr_equal(&request->address.addr, addr)) {
            return true;
        }
    }
    return false;
}

bool netlink_has(const struct netlink *nl, const struct addr *addr)
{
    return mirror_find(nl->mirror, addr, 0) != NULL || netlink_comes(nl, addr);
}

const char *netlink_dev_of(const struct netlink *nl, const struct addr *addr)
{
    const struct mirror_address *at = mirror_find(nl->mirror, addr, 0);
    const struct mirror_link *link = at == NULL ? NULL : mirror_link(nl->mirror, at->ifindex);
    return link == NULL ? "" : link->name;
}

bool netlink_expires(const struct netlink *nl, const struct addr *addr)
{
    const struct mirror_address *at;
    for (int i = 0; (at = mirror_find(nl->mirror, addr, i)) != NULL; i++) {
        if (!at->marked) {
            return false;
        }
    }
    return true;
}

bool netlink_is_duplicate(const struct netlink *nl, const struct addr *addr)
{
    const struct mirror_address *at = mirror_find(nl->mirror, addr, 0);
    return at != NULL && at->duplicate;
}

void netlink_each(const struct netlink *nl,
                  void (*cb)(void *ud, const struct addr *addr, const char *dev, bool marked), void *ud)
{
    for (int p = 0; p < mirror_addresses_end(nl->mirror); p++) {
        const struct mirror_address *at = mirror_address_at(nl->mirror, p);
        const struct mirror_link *link = at == NULL ? NULL : mirror_link(nl->mirror, at->ifindex);
        if (link != NULL) {
            cb(ud, &at->addr, link->name, at->marked);
        }
    }
}

int netlink_subnets(const struct netlink *nl, struct subnet *ret, int max)
{
    int n = 0;
    for (int p = 0; p < mirror_addresses_end(nl->mirror) && n < max; p++) {
        const struct mirror_address *at = mirror_address_at(nl->mirror, p);
        if (at != NULL && !at->marked) {
            ret[n++] = (struct subnet){.address = {.addr = at->addr, .len = at->len}, .ifindex = (unsigned)at->ifindex};
        }
    }
    return n;
}
