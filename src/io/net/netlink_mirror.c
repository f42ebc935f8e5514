/* What the kernel says of links and addresses becomes the mirror, and each change is queued for the loop. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "io/net/requester.h"
#include "io/net/netlink_private.h"
#include "io/net/rtnetlink.h"

#define CHANGES_MAX (2 * MIRROR_ADDRESSES_MAX)
#define DUMPS_MAX 20 /* attempts at a dump that nothing interrupted */
#define ENTRIES_MAX (MIRROR_LINKS_MAX + MIRROR_ADDRESSES_MAX)
#define PORT_MS 5000 /* in which the addresses follow an interface that was put into a bridge */

uint64_t netlink_now_ms(void)
{
    return uv_hrtime() / 1000000;
}

void netlink_queue_change(struct netlink *nl, const struct mirror_address *address, bool deaf)
{
    if (nl->changes_n == nl->changes_size) {
        int size = nl->changes_size == 0 ? 256 : nl->changes_size * 2;
        struct change *changes =
            size > CHANGES_MAX ? NULL : realloc(nl->changes, (size_t)size * sizeof(*changes));
        if (changes == NULL) {
            nl->resynced = true;
            return;
        }
        nl->changes = changes;
        nl->changes_size = size;
    }
    nl->changes[nl->changes_n++] = (struct change){.addr = address->addr, .marked = address->marked, .deaf = deaf};
}

static void address_changed(struct netlink *nl, const struct mirror_address *address)
{
    netlink_queue_change(nl, address, false);
    if (!address->marked) {
        nl->links_dirty = true;
    }
}

void netlink_take_address(struct netlink *nl, const struct mirror_address *address, bool gone)
{
    const struct mirror_link *link = mirror_link(nl->mirror, address->ifindex);
    if (link == NULL || link->loopback) {
        return; /* a link is always told before its addresses */
    }
    if (gone) {
        struct mirror_address copy = *address;
        if (mirror_remove_address(nl->mirror, &copy)) {
            address_changed(nl, &copy);
        }
        return;
    }
    int err = mirror_put_address(nl->mirror, address);
    if (err == MIRROR_CHANGED) {
        address_changed(nl, address);
    } else if (err < 0) {
        nl->stale = true; /* an address that we do not know of: has() would lie */
        log_write(LOG_NETLINK, "what=mirror error=\"%s\"", strerror(-err));
    }
}

static void drop_addresses_of(struct netlink *nl, int ifindex)
{
    for (int p = 0; p < mirror_addresses_end(nl->mirror); p++) {
        const struct mirror_address *at = mirror_address_at(nl->mirror, p);
        if (at != NULL && at->ifindex == ifindex) {
            struct mirror_address copy = *at;
            mirror_remove_address(nl->mirror, &copy);
            address_changed(nl, &copy);
        }
    }
}

void netlink_take_link(struct netlink *nl, const struct mirror_link *link, bool gone)
{
    if (gone) {
        if (mirror_remove_link(nl->mirror, link->ifindex)) {
            drop_addresses_of(nl, link->ifindex);
            nl->links_dirty = true;
        }
        return;
    }
    const struct mirror_link *before = mirror_link(nl->mirror, link->ifindex);
    struct mirror_link now = *link;
    now.mac_changed =
        before != NULL && (before->mac_changed || memcmp(before->mac, link->mac, sizeof(link->mac)) != 0);
    nl->macs_dirty = nl->macs_dirty || now.mac_changed;
    nl->links_new = nl->links_new || before == NULL || before->up != link->up || strcmp(before->name, link->name) != 0;
    if (before != NULL && strcmp(before->name, link->name) != 0) {
        nl->renamed_ms = netlink_now_ms() + RETRY_MS;
        nl->look_ms = nl->renamed_ms > nl->look_ms ? nl->renamed_ms : nl->look_ms;
    }
    if (link->port && before != NULL) {
        now.port_ms = before->port ? before->port_ms : netlink_now_ms() + PORT_MS;
        nl->look_ms = now.port_ms > nl->look_ms ? now.port_ms : nl->look_ms;
    }
    int err = mirror_put_link(nl->mirror, &now);
    if (err == MIRROR_CHANGED) {
        nl->links_dirty = true;
    } else if (err < 0) {
        nl->stale = true;
        log_write(LOG_NETLINK, "what=mirror error=\"%s\"", strerror(-err));
    }
}

/* An address that goes is told of before its route. */
static void local_gone(struct netlink *nl, const struct addr *addr)
{
    const struct mirror_address *at = mirror_find(nl->mirror, addr, 0);
    if (at != NULL && at->marked) {
        netlink_queue_change(nl, at, true);
    }
}

static void take(void *ud, const struct rtsock_news *news)
{
    struct netlink *nl = ud;
    switch (news->what) {
    case RTSOCK_LINK:
        netlink_take_link(nl, &news->link, news->gone);
        break;
    case RTSOCK_ADDRESS:
        netlink_take_address(nl, &news->address, news->gone);
        break;
    case RTSOCK_IPV6:
        nl->links_dirty = true;
        break;
    case RTSOCK_FILTER_GONE:
        nl->filter_gone = true;
        break;
    case RTSOCK_PATH_GONE:
        nl->path_gone = true;
        break;
    case RTSOCK_LOCAL_GONE:
    default:
        local_gone(nl, &news->address.addr);
    }
}

int netlink_read(struct netlink *nl)
{
    return rtsock_read(nl->monitor, take, nl);
}

void netlink_pause(struct netlink *nl)
{
    nl->late = true;
    if (nl->handles == 2) {
        (void)uv_poll_stop(&nl->poll);
    }
}

/* ------------------------------------------------------------------ all anew
 * When the kernel's notifications do not tell everything. The thread that asks the kernel (requester.h) keeps the answers in a list; the mirror takes
 * them from there. */

struct dump
{
    struct rtsock *sock;
    struct rtsock_news *entries;
    int n, size, err;
    bool full;
};

/* In the thread. */
static void keep(void *ud, const struct rtsock_news *news)
{
    struct dump *dump = ud;
    if (dump->n == dump->size) {
        int size = dump->size == 0 ? 64 : dump->size * 2;
        struct rtsock_news *entries = size > 2 * ENTRIES_MAX ? NULL : realloc(dump->entries, (size_t)size * sizeof(*entries));
        if (entries == NULL) {
            dump->full = true;
            return;
        }
        dump->entries = entries;
        dump->size = size;
    }
    dump->entries[dump->n++] = *news;
}

/* Likewise. */
static void read_all(void *job)
{
    struct dump *dump = job;
    dump->err = RTNL_INTERRUPTED;
    for (int i = 0; i < DUMPS_MAX && dump->err == RTNL_INTERRUPTED; i++) {
        dump->n = 0;
        dump->err = rtsock_dump(dump->sock, keep, dump);
    }
    dump->err = dump->full ? -ENOMEM : dump->err == RTNL_INTERRUPTED ? -EAGAIN : dump->err;
}

static void sweep(struct netlink *nl)
{
    for (int p = 0; p < mirror_addresses_end(nl->mirror); p++) {
        const struct mirror_address *at = mirror_address_at(nl->mirror, p);
        if (at != NULL && !at->seen) {
            netlink_take_address(nl, &(struct mirror_address){.addr = at->addr, .ifindex = at->ifindex, .len = at->len, .marked = at->marked}, true);
        }
    }
    for (int p = mirror_links_n(nl->mirror) - 1; p >= 0; p--) {
        const struct mirror_link *at = mirror_link_at(nl->mirror, p);
        if (!at->seen) {
            netlink_take_link(nl, &(struct mirror_link){.ifindex = at->ifindex}, true);
        }
    }
}

static int take_dump(struct netlink *nl, struct dump *dump)
{
    int err = dump->err;
    nl->stale = err < 0;
    if (err == 0) {
        mirror_unsee(nl->mirror);
        for (int i = 0; i < dump->n; i++) {
            take(nl, &dump->entries[i]);
        }
        err = nl->stale ? -ENOSPC : 0;
    }
    if (err == 0) {
        sweep(nl);
    }
    free(dump->entries);
    free(dump);
    return err;
}

static void taken_late(void *ud, void *job)
{
    struct netlink *nl = ud;
    (void)take_dump(nl, job); /* a failure is tried again by the timer */
    netlink_resume(nl);
}

static void skip(void *ud, const struct rtsock_news *news)
{
}

/* Empties the journal: what is in it is older than the dump that follows. */
static void discard_journal(struct netlink *nl)
{
    for (int i = 0; i < JOURNAL_MAX; i++) {
        int err = rtsock_read(nl->monitor, skip, NULL);
        if (err < 0 && err != -ENOBUFS) {
            return;
        }
    }
}

/* Nothing is lost between the journal's emptying and the dump, for what happens in between stays in the journal. */
int netlink_dump(struct netlink *nl)
{
    struct dump *dump = calloc(1, sizeof(*dump));
    nl->stale = true;
    if (dump == NULL) {
        return -ENOMEM;
    }
    dump->sock = nl->requests;
    discard_journal(nl);
    int err = requester_run(nl->requester, read_all, taken_late, nl, dump);
    if (err == REQUESTER_LATE) {
        netlink_pause(nl);
    } else if (err != 0) {
        free(dump);
    }
    return err != 0 ? err : take_dump(nl, dump);
}

int netlink_resync(struct netlink *nl)
{
    int err = netlink_dump(nl);
    nl->resynced = true;
    nl->links_dirty = nl->path_gone = true;
    log_write(LOG_NETLINK, "what=resync error=\"%s\"", err < 0 ? strerror(-err) : "none");
    return err;
}
