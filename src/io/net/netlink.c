/* The kernel's own journal, the monitor socket, keeps a mirror of links and addresses; a second socket has requests.
 *
 * Happy path: init subscribes, dumps; the loop reads notifications, changes of the mirror are queued, and `deliver`
 * calls the ops at the end of the same turn. An operation first reads the journal to its end, sends its requests in one
 * system call, reads the answers, puts them into the mirror, reads the journal again. rtnetlink queues a notification
 * before the operation that caused it returns, so after that the mirror is what a question to the kernel would answer;
 * the exception is an IPv6 addition, which is announced by a work queue later: its acknowledgement stands for it, and a
 * deletion asks the kernel for IPv6 addresses directly.
 *
 * Failure modes:
 * - the journal overran (ENOBUFS): it is emptied, everything is dumped and compared, the differences are queued like
 *   other changes and ops.resync is called;
 * - that dump fails: `stale` is set, netlink_sync says so to whoever asks, and it is tried again every RETRY_MS;
 * - no memory for the queue: ops.resync takes the place of what is lost;
 * - a request takes long (requester.h): the loop goes on, and reads the journal again when its answer is in the mirror;
 * - an interface goes: the kernel reports its addresses and then the link; what it did not report goes with it. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/net/netlink_private.h"

#define READS_PER_TURN 1024 /* datagrams; the rest waits for the next turn */
#define JOURNAL_MAX 65536   /* datagrams; an end of the journal must come: if it does not, a dump is as good */
#define CHANGES_MAX (2 * MIRROR_ADDRESSES_MAX)
#define DUMPS_MAX 20 /* attempts at a dump that nothing interrupted */
#define ENTRIES_MAX (2 * (MIRROR_LINKS_MAX + MIRROR_ADDRESSES_MAX))
#define PORT_MS 5000 /* in which the addresses follow an interface that was put into a bridge */

/* ------------------------------------------------------------------ what the kernel tells becomes the mirror */

static void queue_change_in_zone(struct netlink *nl, const struct mirror_address *address, uint32_t zone, bool deaf)
{
    if (nl->n_changes < CHANGES_MAX && HEAP_GROW(nl->changes, nl->n_changes)) {
        nl->changes[nl->n_changes++] = (struct change){.addr = addr_with_zone(&address->addr, zone), .marked = address->marked, .deaf = deaf};
    } else {
        nl->resynced = true;
    }
}

void netlink_queue_change(struct netlink *nl, const struct mirror_address *address, bool deaf)
{
    const struct mirror_link *link = mirror_link(&nl->mirror, address->ifindex);
    uint32_t zones[MIRROR_NAMES_MAX] = {address->zone};
    int n_zones = 1;

    /* Another program's link-local address may be the address of a VIP under any name of its interface. */
    if (address->zone == 0 && addr_needs_zone(&address->addr) && link) {
        n_zones = mirror_link_zones(link, zones);
    }
    for (int i = 0; i < n_zones; i++) {
        queue_change_in_zone(nl, address, zones[i], deaf);
    }
}

/* Whether a put has changed something. What the mirror has no room for it would lie about. */
static bool has_changed(struct netlink *nl, int outcome)
{
    if (outcome < 0) {
        nl->stale = true;
        log_write(LOG_NETLINK, "what=mirror error=\"%s\"", strerror(-outcome));
    }
    return outcome == MIRROR_CHANGED;
}

void netlink_take_address(struct netlink *nl, const struct mirror_address *address, bool gone)
{
    const struct mirror_link *link = mirror_link(&nl->mirror, address->ifindex); /* which is always told before its addresses */
    const struct mirror_address told = *address;

    if (!link) {
        return;
    }
    if (link->loopback) {
        mirror_set_loopback_address(&nl->mirror, &told.addr, !gone);
        return;
    }
    bool changed;
    if (gone) {
        changed = mirror_remove_address(&nl->mirror, &told);
    } else {
        changed = has_changed(nl, mirror_put_address(&nl->mirror, &told));
    }
    if (changed) {
        netlink_queue_change(nl, &told, false);
        nl->links_dirty |= !told.marked;
        if (!told.marked || told.len < addr_bits(&told.addr)) { /* The summaries ignore VIPs that are a /32. */
            nl->summaries_valid = false;
        }
    }
}

void netlink_take_link(struct netlink *nl, const struct mirror_link *link, bool gone)
{
    const struct mirror_link *before = mirror_link(&nl->mirror, link->ifindex);
    struct mirror_link now = *link;

    if (gone || !before) {
        nl->summaries_valid = false;
    }
    if (gone) {
        FOR_ADDRESSES(at, &nl->mirror) {
            if (at->ifindex == now.ifindex) {
                netlink_take_address(nl, at, true);
            }
        }
        nl->links_dirty |= mirror_remove_link(&nl->mirror, now.ifindex);
        return;
    }
    bool renamed = before && !streq(before->name, now.name);
    now.mac_changed = before && (before->mac_changed || memcmp(before->mac, now.mac, sizeof now.mac) != 0);
    nl->macs_dirty |= now.mac_changed;
    nl->links_new |= !before || before->up != now.up || renamed;
    if (renamed) {
        nl->renamed_ms = clock_ms() + RETRY_MS;
        nl->look_ms = MAX(nl->renamed_ms, nl->look_ms);
    }
    if (now.port && before) {
        now.port_ms = before->port ? before->port_ms : clock_ms() + PORT_MS;
        nl->look_ms = MAX(now.port_ms, nl->look_ms);
    }
    nl->links_dirty |= has_changed(nl, mirror_put_link(&nl->mirror, &now));
}

/* Returns the entry whose local route was deleted, or NULL. Each interface has its own route for a link-local address. */
static const struct mirror_address *find_unrouted(const struct mirror *mirror, const struct mirror_address *route)
{
    FOR_ENTRIES_OF(at, mirror, &route->addr) {
        if (!addr_is_link_local(&at->addr) || at->ifindex == route->ifindex) {
            return at;
        }
    }
    return NULL;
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
    case RTSOCK_LOCAL_GONE: {
        /* The kernel reports a deleted address before its route, so an entry that is found here still exists. */
        const struct mirror_address *entry = find_unrouted(&nl->mirror, &news->address);
        if (entry && entry->marked) {
            netlink_queue_change(nl, entry, true);
        }
        break;
    }
    }
}

/* ------------------------------------------------------------------ all anew
 * When the kernel's notifications do not tell everything. The requester keeps the answers in a list; the mirror takes them from there. */

struct dump
{
    struct rtsock *sock;
    struct rtsock_news *entries;
    int n;
    bool full;
};

static void keep(void *ud, const struct rtsock_news *news)
{
    struct dump *dump = ud;

    if (dump->n < ENTRIES_MAX && HEAP_GROW(dump->entries, dump->n)) {
        dump->entries[dump->n++] = *news;
    } else {
        dump->full = true;
    }
}

static int read_all(void *arg)
{
    struct dump *dump = arg;
    int err = NLSOCK_INTERRUPTED;

    for (int i = 0; i < DUMPS_MAX && err == NLSOCK_INTERRUPTED; i++) {
        dump->n = 0;
        err = rtsock_dump(dump->sock, RTM_GETLINK, keep, dump);
        if (err == 0) {
            err = rtsock_dump(dump->sock, RTM_GETADDR, keep, dump);
        }
    }
    if (dump->full) {
        return -ENOMEM;
    }
    return err == NLSOCK_INTERRUPTED ? -EAGAIN : err;
}

static int take_dump(struct netlink *nl, const struct dump *dump, int err)
{
    AUTO_FREE struct rtsock_news *entries = dump->entries;

    if (err) {
        return err;
    }
    nl->stale = false;
    nl->summaries_valid = false;
    FOR_MIRROR_LINKS(link, &nl->mirror) {
        link->seen = false;
    }
    FOR_ADDRESSES(at, &nl->mirror) {
        at->seen = false;
    }
    mirror_clear_loopback_addresses(&nl->mirror);
    FOR_FIRST(news, entries, dump->n) {
        take(nl, news);
    }
    if (nl->stale) {
        return -ENOSPC;
    }
    FOR_ADDRESSES(at, &nl->mirror) {
        if (!at->seen) {
            netlink_take_address(nl, at, true);
        }
    }
    for (int p = nl->mirror.n_links - 1; p >= 0; p--) {
        if (!nl->mirror.links[p].seen) {
            netlink_take_link(nl, &nl->mirror.links[p], true);
        }
    }
    return 0;
}

static void dumped_late(void *ud, void *arg, int err)
{
    struct netlink *nl = ud;
    const struct dump *dump = arg;

    (void)take_dump(nl, dump, err); /* a failure is tried again by the timer */
    netlink_resume(nl);
}

static void skip(void *ud, const struct rtsock_news *news)
{
}

/* What the journal has is older than the dump. Nothing is lost between the two, for what happens in between stays in the journal. */
int netlink_dump(struct netlink *nl)
{
    struct dump dump = {.sock = &nl->requests};
    int err = 0;

    nl->stale = true;
    for (int i = 0; i < JOURNAL_MAX && (err == 0 || err == -ENOBUFS); i++) {
        err = rtsock_read(&nl->monitor, skip, NULL);
    }
    err = requester_run_request(nl->config.requester, read_all, &dump, sizeof dump);
    if (err == REQUESTER_LATE) {
        netlink_pause(nl, dumped_late);
    }
    return take_dump(nl, &dump, err);
}

static int resync(struct netlink *nl)
{
    int err = netlink_dump(nl);

    nl->resynced = nl->links_dirty = nl->path_gone = true;
    log_write(LOG_NETLINK, "what=resync error=\"%s\"", err < 0 ? strerror(-err) : "none");
    return err;
}

/* ------------------------------------------------------------------ the loop's side */

void netlink_take_routes(struct netlink *nl, const struct route_list *on_link)
{
    if (memcmp(on_link, &nl->on_link, sizeof *on_link) != 0) {
        nl->on_link = *on_link;
        nl->links_dirty = true;
        netlink_arm(nl);
    }
}

/* Whether it was due, and is to be told now. */
static bool take_due(const struct netlink *nl, bool *due)
{
    bool was = *due;

    *due = false;
    return was && !nl->handles.closed;
}

static void tell(const struct netlink *nl, bool *due, void (*op)(void *ud))
{
    if (take_due(nl, due) && op) {
        op(nl->ud);
    }
}

/* Ops may call back into this file and queue more; that is for the next turn. */
static void deliver(struct netlink *nl)
{
    AUTO_FREE struct change *changes = nl->changes;
    int n = nl->n_changes;

    nl->changes = NULL;
    nl->n_changes = 0;
    FOR_FIRST(change, changes, n) {
        if (nl->handles.closed) {
            break;
        }
        if (change->deaf && nl->ops.deaf) {
            nl->ops.deaf(nl->ud, &change->addr);
        }
        nl->ops.address(nl->ud, &change->addr, netlink_has(nl, &change->addr), change->marked);
    }
    tell(nl, &nl->filter_gone, nl->ops.filter_gone);
    tell(nl, &nl->path_gone, nl->ops.path_gone);
    /* An interface that is new, or has another name, is told of even where the ones that carry VIPs look as before: it may be none of those, or have
     * taken the place of one. */
    if (take_due(nl, &nl->links_dirty)) {
        struct link *now = nl->current_links;
        n = netlink_links(nl, now, LINK_NAMES_MAX);
        nl->links_new |= n != nl->n_last || memcmp(now, nl->last, (size_t)n * sizeof *now) != 0;
        memcpy(nl->last, now, (size_t)n * sizeof *now);
        nl->n_last = n;
        tell(nl, &nl->links_new, nl->ops.links);
    }
    if (take_due(nl, &nl->macs_dirty)) {
        FOR_MIRROR_LINKS(link, &nl->mirror) {
            struct mirror_link copy = *link;
            if (take_due(nl, &link->mac_changed) && nl->ops.hardware) {
                nl->ops.hardware(nl->ud, copy.name);
            }
        }
    }
    if (!nl->stale) {
        tell(nl, &nl->resynced, nl->ops.resync);
    }
    netlink_arm(nl);
}

static void on_timer(uv_timer_t *timer)
{
    struct netlink *nl = timer->data;

    if (nl->look_ms != 0 && clock_ms() >= nl->look_ms) {
        nl->look_ms = 0;
        nl->links_dirty = true;
    }
    if (nl->stale && nl->late) {
        return; /* netlink_resume() goes on */
    }
    if (nl->stale && resync(nl) < 0) {
        netlink_arm(nl);
        return;
    }
    deliver(nl);
}

void netlink_arm(struct netlink *nl)
{
    bool now = !nl->stale && (nl->n_changes > 0 || nl->links_dirty || nl->macs_dirty || nl->filter_gone || nl->path_gone || nl->resynced);

    if (now || ((nl->stale || nl->look_ms != 0) && !uv_is_active((uv_handle_t *)&nl->timer))) {
        (void)uv_timer_start(&nl->timer, on_timer, now ? 0 : RETRY_MS, 0); /* refused once it is closed */
    }
}

/* At most `reads` datagrams. 0: the journal is at its end, or was replaced by a dump; 1: there is more; -errno. */
static int read_journal(struct netlink *nl, int reads)
{
    for (int i = 0; i < reads && !nl->late; i++) {
        int err = rtsock_read(&nl->monitor, take, nl);
        if (err == -EAGAIN && !nl->stale) {
            return 0;
        }
        if (err < 0) {
            return resync(nl);
        }
    }
    return nl->late ? REQUESTER_BUSY : 1;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct netlink *nl = poll->data;

    (void)read_journal(nl, READS_PER_TURN); /* a failed dump is retried by the timer */
    deliver(nl);
}

void netlink_pause(struct netlink *nl, void (*late)(void *ud, void *arg, int result))
{
    nl->late = true;
    (void)uv_poll_stop(&nl->poll.handle);
    requester_set_late_callback(nl->config.requester, late, nl);
}

void netlink_resume(struct netlink *nl)
{
    nl->late = false;
    if (!nl->handles.closed) {
        (void)handles_start_lasting_poll(&nl->poll, on_readable);
    }
    (void)!netlink_sync(nl); /* a failed dump is retried by the timer */
}

int netlink_sync(struct netlink *nl)
{
    int err = read_journal(nl, JOURNAL_MAX);

    if (err > 0) {
        err = resync(nl);
    }
    netlink_arm(nl);
    return err;
}

/* ------------------------------------------------------------------ beginning and end */

static void release(void *self)
{
    struct netlink *nl = self;

    rtsock_close(&nl->monitor);
    rtsock_close(&nl->requests);
    rtsock_close(&nl->renewal.sock);
    free(nl->changes);
    addr_set_clear(&nl->interim_routes);
}

static int open_sockets(struct netlink *nl)
{
    int err = rtsock_open(&nl->requests, false);
    if (err < 0) {
        return err;
    }
    err = rtsock_open(&nl->renewal.sock, false);
    if (err < 0) {
        return err;
    }
    err = rtsock_open(&nl->monitor, true);
    if (err < 0) {
        return err;
    }
    /* libnl owns the descriptor, so handles_add_poll() must not take it over. */
    err = uv_poll_init(nl->handles.loop, &nl->poll.handle, nl_socket_get_fd(nl->monitor.sock));
    if (err < 0) {
        return err;
    }
    handles_add(nl, &nl->poll);
    return handles_start_lasting_poll(&nl->poll, on_readable);
}

int netlink_init(struct netlink **ret, uv_loop_t *loop, const struct netlink_config *config, const struct netlink_ops *ops, void *ud)
{
    if (config->n < 0 || config->n > LINKS_MAX) {
        return -EINVAL;
    }
    struct netlink *nl = HANDLES_NEW(struct netlink, loop, release);
    if (!nl) {
        return -ENOMEM;
    }
    nl->config = *config;
    nl->ops = *ops;
    nl->ud = ud;
    for (int i = 0; i < config->n; i++) {
        TEXT_COPY(nl->interfaces[i], config->interfaces[i]);
    }
    handles_add_timer(nl, &nl->timer);
    int err = open_sockets(nl);
    if (err < 0) {
        handles_close(nl);
        return err;
    }
    /* Kernels before 5.18 keep no mark, unless their distribution has taken that over; a version does not tell. */
    if (rtsock_keeps_marks(&nl->requests) == RTSOCK_NONE) {
        nl->monitor.markless = nl->requests.markless = nl->renewal.sock.markless = true;
        log_write(LOG_NETLINK, "what=\"this kernel cannot mark addresses (IFA_PROTO), so vipd recognises its VIPs by their metric\"");
    }
    err = netlink_dump(nl);
    if (err < 0) {
        handles_close(nl);
        return err;
    }
    if (route_read_subnets_and_gateways(&nl->on_link) < 0) {
        nl->on_link.n = 0; /* then addresses alone tell of subnets */
    }
    nl->n_changes = 0; /* what is there at the start is no change */
    nl->links_dirty = nl->links_new = nl->resynced = false;
    nl->n_last = netlink_links(nl, nl->last, LINK_NAMES_MAX);
    *ret = nl;
    return 0;
}

void netlink_close(struct netlink *nl)
{
    handles_close(nl);
}
