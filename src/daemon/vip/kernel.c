/* The node's state in the kernel: interfaces and addresses as netlink tells them, the lease's end, and that all is released at the end.
 *
 * Happy path: ACT_LEASE stores the lease's end for the fence; addresses.c puts addresses on their links, renews and announces
 * them. Failure modes: an address vanishes or appears (reported by netlink); an interface comes back or is new (the fence is attached
 * before the link is reported, and the announcements are sent again). */

#include "daemon/vip/kernel.h"

#include "daemon/services/services.h"

#define BACK_MS 10
#define PATIENCE 4 /* of a heartbeat's interval */

void kernel_lease(struct daemon *d, time_ns end)
{
    if (!d->stopping) { /* who has a lease does not wait long for the kernel: heartbeats are in time */
        requester_set_patience(d->requester, (int)MAX(d->table->timing.interval_ms / PATIENCE, 1));
    }
    if (d->fence) {
        fence_set_lease(d->fence, end);
    }
}

/* ---------------------------------------------------------------- the node's own address */

const char *kernel_dev_of(const struct daemon *d, const struct addr *addr)
{
    const struct mirror_address *at = mirror_find(netlink_mirror(d->netlink), addr);
    return at ? mirror_name(netlink_mirror(d->netlink), at->ifindex) : "";
}

bool kernel_has_own_address(const struct daemon *d)
{
    const struct addr *own = &d->config->listen.addr;
    return netlink_has(d->netlink, own) || sockaddr_is_local(own); /* netlink leaves out what is on a loopback interface */
}

bool kernel_lost_own_address(const struct daemon *d)
{
    const struct mirror_address *at = mirror_find(netlink_mirror(d->netlink), &d->config->listen.addr);
    return at && at->duplicate;
}

static void check_own_address(const struct daemon *d)
{
    if (kernel_lost_own_address(d) || !kernel_has_own_address(d)) {
        log_write(kernel_lost_own_address(d) ? LOG_ADDRESS_TAKEN : LOG_ADDRESS_GONE, "address=%s", ADDR_TEXT(&d->config->listen.addr));
    }
}

/* ---------------------------------------------------------------- what the kernel tells */

static void tell_address(struct daemon *d, const struct addr *addr)
{
    bool present = netlink_has(d->netlink, addr);

    guard_address_changed(d, addr);
    if (!present) {
        guard_address_gone(d, addr);
    }
    /* of one that an earlier run left the core learns when the table has caught up */
    if (!present || (!adopt_has(d, addr) && table_vip_by_addr(d->table, addr) != SLOT_NONE)) {
        TELL_CORE(d, EV_KERNEL, .kernel = {.addr = *addr, .present = present});
    }
}

/* Of the VIPs that the kernel has, or of those that it has not. */
static void tell_addresses(struct daemon *d, bool present)
{
    FOR_USED_VIPS(slot, vip, d->table) {
        if (host_has_vip(d, vip) == present) {
            tell_address(d, &vip->address.addr);
        }
    }
}

/* A moment after something has gone: what came with it goes, too, and what is wanted is put back. */
static void on_back(struct daemon *d)
{
    bool path_gone = d->path_gone, taken_away = d->taken_away;

    d->path_gone = d->taken_away = false;
    (path_gone ? brought_repair : brought_follow)(d);
    if (path_gone) {
        host_look_at_source(d);
    }
    if (taken_away) { /* routes and rules go more often: each address is a step of the core */
        tell_addresses(d, false);
    }
}

/* Services of the host remove routes and rules that they do not know, too. */
static void on_path_gone(void *ud)
{
    struct daemon *d = ud;

    d->path_gone = true;
    timer_within(d, &d->back_timer, on_back, BACK_MS);
}

static void on_address(void *ud, const struct addr *addr, bool present, bool marked)
{
    struct daemon *d = ud;

    if (!present) {
        timer_within(d, &d->back_timer, on_back, BACK_MS);
    }
    if (addr_equal(addr, &d->config->listen.addr)) {
        check_own_address(d);
    }
    /* What this node may hold and somebody took away is put back when he is done: `ip addr flush` fails where an address comes back each time. */
    if (!present && may_hold(d, table_vip_by_addr(d->table, addr))) {
        d->taken_away = true;
    } else {
        tell_address(d, addr);
    }
    /* The kernel puts a new address of the host after the VIPs, which must then move behind it. */
    bool is_own_address = present && !marked && table_vip_by_addr(d->table, addr) == SLOT_NONE;
    if (is_own_address && addr->family == 4 && own_link(d, kernel_dev_of(d, addr))) {
        brought_repair_next(d);
    }
    if (addr->family == 6 && !marked) {
        host_look_at_source(d);
    }
}

/* It comes back as others do that somebody took away, and its route with it. */
static void on_deaf(void *ud, const struct addr *addr)
{
    const struct daemon *d = ud;
    (void)!netlink_address_del(d->netlink, addr);
}

static void on_links(void *d)
{
    guard_follow_interfaces(d);
    links_changed(d);
    attachment_round(d, false);
    host_look(d);
}

static void on_hardware(void *ud, const char *dev)
{
    struct daemon *d = ud;

    FOR_FIRST(link, d->report.links, d->report.n_links) { /* VIPs may be on it by another name */
        if (netlink_index(d->netlink, link->name) == netlink_index(d->netlink, dev)) {
            announce_again(d->announce, link->name);
        }
    }
}

static void on_resync(void *d)
{
    on_path_gone(d);
    tell_addresses(d, false);
    tell_addresses(d, true);
    on_links(d);
}

void kernel_requester_free(void *ud, uint64_t ms)
{
    struct daemon *d = ud;

    if (ms >= d->table->timing.interval_ms) {
        log_write(LOG_NETLINK, "what=\"the kernel took long to change an address, route or interface: another program was at it\" ms=%ju", ms);
    }
    if (!d->stopping) {
        on_path_gone(d);
        links_changed(d);
    }
}

/* ---------------------------------------------------------------- what the table says */

void kernel_table_changed(struct daemon *d)
{
    if (d->fenced_changed == d->table->changed) {
        return;
    }
    d->fenced_changed = d->table->changed;
    bool added = guard_table_changed(d);
    if (foreign_table_changed(d)) {
        links_changed(d);
    }
    services_look(d);
    addresses_renew_in_time(d, false);
    host_look_at_source(d);
    bgp_table_changed(d);
    if (added) {
        tell_addresses(d, true); /* it may have been there before it was a VIP */
    }
}

void kernel_caught_up(struct daemon *d)
{
    services_caught_up(d);
    attachment_begin(d);
    addresses_renew_in_time(d, true); /* those that an earlier run left */
    links_changed(d);
}

/* ---------------------------------------------------------------- begin and end */

int kernel_open(struct daemon *d)
{
    static const struct netlink_ops NETLINK = {
        .links = on_links, .hardware = on_hardware, .address = on_address, .filter_gone = guard_filter_gone, .path_gone = on_path_gone,
        .deaf = on_deaf, .resync = on_resync};
    const struct netlink_config config = {.interfaces = d->config->interfaces, .n = d->config->n_interfaces, .worker = d->workers[WORKER_RENEWALS],
                                          .requester = d->requester};
    int rv = log_error(LOG_FATAL, "netlink", netlink_init(&d->netlink, &d->loop, &config, &NETLINK, d));

    if (rv) {
        return rv;
    }
    d->fenced_changed = UINT64_MAX;
    check_own_address(d);
    rv = host_open(d);
    rv = rv ? rv : brought_open(d);
    rv = log_error(LOG_FATAL, "routes", rv ? rv : bgp_open(d));
    rv = rv ? rv : guard_open(d);
    if ((rv = rv ? rv : adopt_open(d))) {
        return rv;
    }
    guard_earlier_gone(d);
    rv = addresses_open(d);
    return log_error(LOG_FATAL, "packet sockets", rv ? rv : foreign_open(d));
}

/* A VIP's address without the mark, put there by hand: without the fence it would be answered for. Whether all are gone. */
static bool remove_unmarked(struct daemon *d)
{
    bool gone = true;

    FOR_USED_VIPS(slot, vip, d->table) {
        gone &= !host_has_vip(d, vip) || !netlink_address_del(d->netlink, &vip->address.addr);
    }
    FOR_FIRST(addr, d->kept, d->n_kept) {
        gone &= !netlink_has(d->netlink, addr) || !netlink_address_del(d->netlink, addr);
    }
    return gone;
}

void kernel_release(struct daemon *d)
{
    requester_set_patience(d->requester, -1);
    requester_settle(d->requester); /* an addition may be under way */
    if (d->handing) {
        d->left_behind = true; /* all stays as it is, until the lease's end, for the run that comes next */
        return;
    }
    if (!d->fence && !d->fence_locked) {
        return; /* it never had the fence here: what there is belongs to another daemon, or is behind an earlier run's */
    }
    services_look(d); /* nothing is sent on any more */
    /* Until the loop is done, the core may go on asking, with a lease that still runs: for what comes next nothing is added and
     * the gate stays shut, or an address would be there when the fence is taken away. */
    if (d->fence) {
        fence_seal(d->fence);
    }
    netlink_seal(d->netlink);
    d->left_behind = netlink_flush_marked(d->netlink, NULL, NULL) < 0 || !remove_unmarked(d);
    if (d->left_behind) {
        log_write(LOG_ADDR_FAILED, "what=\"releasing all\"");
    }
}

void kernel_close(struct daemon *d)
{
    announce_close(d->announce);
    watch_close(d->watch);
    probe_close(d->probe);
    adopt_forget(d);
    bgp_close(d);
    worker_forget(d->workers[WORKER_RENEWALS], d->netlink);
    worker_forget(d->workers[WORKER_KERNEL], d);
    brought_close(d, d->left_behind);
    host_close(d, d->left_behind);
    netlink_close(d->netlink);
    requester_close(d->requester);
    d->requester = NULL;
    attachment_close(d);
    services_close(d);
    guard_close(d);
}
