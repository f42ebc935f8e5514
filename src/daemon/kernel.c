/* The node's state in the kernel: interfaces and addresses as netlink tells them, the lease's end, and that all is released at the end.
 *
 * Happy path: ACT_LEASE stores the lease's end for the fence; addresses.c puts addresses on their links, renews and announces
 * them. Failure modes: an address vanishes or appears (reported by netlink); an interface comes back or is new (the fence is attached
 * before the link is reported, and the announcements are sent again). */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "daemon/bgp.h"
#include "daemon/brought.h"
#include "daemon/carrier.h"
#include "daemon/daemon.h"
#include "daemon/guard.h"
#include "daemon/attachment.h"
#include "daemon/link_local.h"
#include "daemon/services.h"
#include "daemon/routes.h"
#include "io/net/requester.h"
#include "io/net/sockaddr.h"
#include "io/peers/credential.h"
#include "table/lookup.h"

#define BACK_MS 10
#define PATIENCE 4 /* of a heartbeat's interval */

static void on_back(uv_timer_t *timer);
static void on_lingered(uv_timer_t *timer);

/* ---------------------------------------------------------------- actions */

void kernel_lease(struct daemon *d, time_ns end)
{
    if (!d->stopping) { /* who has a lease does not wait long for the kernel: heartbeats are in time */
        uint32_t ms = d->table->timing.interval_ms / PATIENCE;
        requester_set_patience(d->requester, ms > 0 ? (int)ms : 1);
    }
    if (d->fence) {
        fence_set_lease(d->fence, end);
    }
}

/* ---------------------------------------------------------------- what the kernel tells */

static const struct link *find_link(const struct report *report, const char *name)
{
    return link_named(report->links, report->n_links, name);
}

/* Those that have come up are announced on, those that have gone are told of; of containers and the like nobody wants to hear. */
static void compare_links(struct daemon *d, const struct report *now)
{
    for (unsigned i = 0; i < now->n_links; i++) {
        const struct link *before = find_link(&d->report, now->links[i].name);
        if (now->links[i].up && (!before || !before->up)) {
            announce_again(d->announce, now->links[i].name);
            announcements_again(d, now->links[i].name);
        }
    }
    for (unsigned i = 0; i < d->report.n_links; i++) {
        const struct link *before = &d->report.links[i], *link = find_link(now, before->name);
        if (before->up && link_has_subnet(before) && (!link || !link->up)) {
            log_write(LOG_LINK_DOWN, "dev=%s", before->name);
        }
    }
}

/* Of an interface that comes up it is not known yet whether anybody answers there. */
static void fill_alone(const struct daemon *d, struct report *report)
{
    for (unsigned i = 0; i < report->n_links; i++) {
        struct link *link = &report->links[i];
        const struct link *before = find_link(&d->report, link->name);
        bool stays_up = before && before->up && link->up;
        link->answered = !d->reach || (stays_up && before->answered); /* who cannot ask is taken at the interface's word */
        link->alone_ms = stays_up && !d->config->witness ? before->alone_ms : 0;
    }
}

void kernel_link_heard(struct daemon *d, const char *dev, bool answered, bool alone)
{
    struct link *link = (struct link *)find_link(&d->report, dev);
    if (link && link->up && (link->answered != answered || alone != (link->alone_ms != 0))) {
        link->answered = answered;
        link->alone_ms = !alone ? 0 : link->alone_ms ? link->alone_ms : daemon_wall_ms();
        struct event event = {.type = EV_LINKS, .report = &d->report};
        daemon_event(d, &event);
    }
}

static bool own_link_is_down(const struct daemon *d)
{
    for (unsigned i = 0; i < d->report.n_links; i++) {
        const struct link *link = &d->report.links[i];
        for (unsigned k = 0; k < link->n_prefixes; k++) {
            if (addr_equal(&link->prefixes[k].addr, &d->config->listen.addr)) {
                return !link->up;
            }
        }
    }
    return false;
}

/* Reports the links that can carry VIPs: with the fence, those that it is in force on. */
void kernel_links_changed(struct daemon *d)
{
    if (!d->replica.caught_up) {
        adopt_links_changed(d);
        return; /* an earlier run's fence, which knows its VIPs, stays in force until this run knows them */
    }
    struct link links[LINKS_MAX];
    struct report report = {
        .node = d->self, .identity = d->identity, .run = d->run, .witness = d->config->witness};
    snprintf(report.version, sizeof report.version, "%s", VIPD_VERSION);
    memcpy(report.credential, credential_public(d->credential), sizeof report.credential);
    report.reads_first = FORMAT_FIRST;
    report.reads_last = FORMAT_LAST;
    int n = netlink_links(d->netlink, links, LINKS_MAX);
    uint64_t lingers_ms = subnets_linger(d, links, n);
    char names[LINKS_MAX][DEV_SIZE];
    int n_names = 0;
    for (int i = 0; i < n; i++) {
        links[i].up = links[i].up && attachment_covers(d, links[i].name);
        if (!netlink_is_altname(d->netlink, links[i].name)) {
            memcpy(names[n_names++], links[i].name, DEV_SIZE);
        }
        report.links[report.n_links++] = links[i];
    }
    uint64_t shared_ms = shared_subnets_order(d, report.links, (int)report.n_links);
    lingers_ms = lingers_ms == 0 || (shared_ms && shared_ms < lingers_ms) ? shared_ms : lingers_ms;
    if (lingers_ms) {
        uv_timer_start(&d->linger_timer, on_lingered, lingers_ms, 0);
    }
    fill_alone(d, &report);
    bgp_fill(d, &report);
    tracked_fill(d, &report);
    compare_links(d, &report);
    int rv = watch_set_links(d->watch, (const char (*)[DEV_SIZE])names, n_names);
    if (rv) {
        log_write(LOG_NETLINK, "what=watch error=\"%s\"", strerror(-rv));
    }
    bool changed = memcmp(report.links, d->report.links, sizeof report.links) != 0;
    if (changed) {
        routes_links_changed(d, report.links, report.n_links);
    }
    d->report = report;
    if (changed) {
        guard_update_here(d);
    }
    bool cut = own_link_is_down(d);
    d->cut_ms = !cut ? 0 : d->cut_ms ? d->cut_ms : daemon_now_ms();
    struct event event = {.type = EV_LINKS, .report = &d->report};
    daemon_event(d, &event);
    if (changed) {
        kernel_interfaces_changed(d);
    }
}

void kernel_caught_up(struct daemon *d)
{
    services_caught_up(d);
    attachment_begin(d);
    kernel_links_changed(d);
}

static void on_lingered(uv_timer_t *timer)
{
    kernel_links_changed(timer->data);
}

static void on_links(void *ud)
{
    kernel_links_changed(ud);
    attachment_round(ud, false);
    routes_look(ud);
}

static void on_hardware(void *ud, const char *dev)
{
    struct daemon *d = ud;
    for (unsigned i = 0; i < d->report.n_links; i++) { /* VIPs may be on it by another name */
        if (netlink_index(d->netlink, d->report.links[i].name) == netlink_index(d->netlink, dev)) {
            announce_again(d->announce, d->report.links[i].name);
        }
    }
}

static void on_filter_gone(void *ud)
{
    guard_filter_gone(ud);
}

static void put_back_soon(struct daemon *d)
{
    if (!uv_is_active((uv_handle_t *)&d->back_timer) || uv_timer_get_due_in(&d->back_timer) > BACK_MS) {
        uv_timer_start(&d->back_timer, on_back, BACK_MS, 0);
    }
}

/* Services of the host remove routes and rules that they do not know, too. */
static void on_path_gone(void *ud)
{
    struct daemon *d = ud;
    d->path_gone = true;
    put_back_soon(d);
}

static void tell_address(struct daemon *d, const struct addr *addr)
{
    struct event event = {.type = EV_KERNEL};
    event.kernel.addr = *addr;
    event.kernel.present = netlink_has(d->netlink, addr);
    guard_address_changed(d, addr);
    if (!event.kernel.present) {
        guard_address_gone(d, addr);
    }
    if (event.kernel.present && adopt_has(d, addr)) {
        return; /* the core learns of it when the table has caught up */
    }
    if (!event.kernel.present || table_vip_by_addr(d->table, addr) != SLOT_NONE) {
        daemon_event(d, &event);
    }
}

bool kernel_has_own_address(const struct daemon *d)
{
    const struct addr *own = &d->config->listen.addr;
    return netlink_has(d->netlink, own) || sockaddr_is_local(own); /* netlink leaves out what is on a loopback interface */
}

static void check_own_address(const struct daemon *d)
{
    char text[ADDR_TEXT_MAX];
    if (!kernel_has_own_address(d)) {
        log_write(LOG_ADDRESS_GONE, "address=%s", addr_format(&d->config->listen.addr, text));
    } else if (netlink_is_duplicate(d->netlink, &d->config->listen.addr)) {
        log_write(LOG_ADDRESS_TAKEN, "address=%s", addr_format(&d->config->listen.addr, text));
    }
}

static void on_back(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    if (d->path_left && !d->stopping) {
        d->path_left = false;
        brought_tidy(d, NULL, 0);
        (void)!netlink_vmac_tidy(d->netlink); /* logged there; the next address that goes has it tried again */
    }
    if (d->path_gone && !d->stopping) {
        uint64_t next_ms = brought_again(d);
        d->path_gone = next_ms != UINT64_MAX;
        if (d->path_gone) {
            uv_timer_start(timer, on_back, next_ms > BACK_MS ? next_ms : BACK_MS, 0);
        }
        link_local_look(d);
    }
    int end = d->taken_away ? d->table->vips_end : 0; /* routes and rules go more often: each address is a step of the core */
    d->taken_away = false;
    for (int i = 0; i < end; i++) {
        const struct vip *vip = &d->table->vips[i];
        if (vip->used && !netlink_has(d->netlink, &vip->address.addr)) {
            tell_address(d, &vip->address.addr);
        }
    }
}

void kernel_requester_free(void *ud, uint64_t ms)
{
    struct daemon *d = ud;
    if (ms >= d->table->timing.interval_ms) {
        log_write(LOG_NETLINK, "what=\"the kernel took long to change an address, route or interface: another program was at it\" ms=%llu", (unsigned long long)ms);
    }
    if (!d->stopping) {
        d->path_left = true;
        on_path_gone(d);
        renewal_soon(d);
        kernel_links_changed(d);
    }
}

/* What this node may hold and somebody took away is put back when he is done: `ip addr flush` fails where an address comes back each time. */
static bool await_return(struct daemon *d, const struct addr *addr)
{
    int vip = table_vip_by_addr(d->table, addr);
    if (netlink_has(d->netlink, addr) || !core_may_hold(d->core, vip, daemon_now())) {
        return false;
    }
    d->taken_away = true;
    put_back_soon(d);
    return true;
}

static void on_address(void *ud, const struct addr *addr, bool present, bool marked)
{
    (void)present; /* the mirror is as new as any notification */
    struct daemon *d = ud;
    if (!netlink_has(d->netlink, addr)) {
        d->path_left = true; /* however it went, what came with it goes, too */
        put_back_soon(d);
    }
    if (addr_equal(addr, &d->config->listen.addr)) {
        check_own_address(d);
    }
    if (!await_return(d, addr)) {
        tell_address(d, addr);
    }
    if (addr->family == 6 && !marked) {
        link_local_look(d);
    }
}

/* It comes back as others do that somebody took away, and its route with it. */
static void on_deaf(void *ud, const struct addr *addr)
{
    const struct daemon *d = ud;
    (void)!netlink_address_del(d->netlink, addr);
}

static void on_resync(void *ud)
{
    struct daemon *d = ud;
    d->path_left = true;
    put_back_soon(d);
    for (int i = 0; i < d->table->vips_end; i++) {
        if (d->table->vips[i].used) {
            tell_address(d, &d->table->vips[i].address.addr);
        }
    }
    on_links(d);
}

void kernel_table_changed(struct daemon *d)
{
    if (d->fenced_changed == d->table->changed || !d->netlink) {
        return;
    }
    d->fenced_changed = d->table->changed;
    bool added = guard_table_changed(d);
    if (foreign_table_changed(d)) {
        kernel_links_changed(d);
    }
    services_look(d);
    addresses_renew_in_time(d);
    link_local_look(d);
    bgp_table_changed(d);
    for (int i = 0; added && i < d->table->vips_end; i++) {
        if (d->table->vips[i].used && netlink_has(d->netlink, &d->table->vips[i].address.addr)) {
            tell_address(d, &d->table->vips[i].address.addr); /* it was there before it was a VIP */
        }
    }
}

/* ---------------------------------------------------------------- begin and end */

int kernel_open(struct daemon *d)
{
    static const struct netlink_ops NETLINK = {
        .links = on_links, .hardware = on_hardware, .address = on_address, .filter_gone = on_filter_gone, .path_gone = on_path_gone,
        .deaf = on_deaf, .resync = on_resync};
    struct netlink_config config = {
        .interfaces = d->config->interfaces, .n = d->config->n_interfaces, .worker = d->renewer, .requester = d->requester};
    int rv = netlink_init(&d->netlink, &d->loop, &config, &NETLINK, d);
    if (rv) {
        log_write(LOG_FATAL, "what=netlink error=\"%s\"", strerror(-rv));
        return rv;
    }
    check_own_address(d);
    routes_open(d);
    attachment_open(d);
    rv = brought_open(d);
    rv = rv ? rv : link_local_begin(d);
    rv = rv ? rv : bgp_open(d);
    if (rv) {
        log_write(LOG_FATAL, "what=routes error=\"%s\"", strerror(-rv));
        return rv;
    }
    rv = guard_open(d);
    rv = rv ? rv : adopt_open(d);
    if (rv) {
        return rv;
    }
    guard_earlier_gone(d);
    rv = announcements_open(d);
    rv = rv ? rv : foreign_open(d);
    if (rv) {
        log_write(LOG_FATAL, "what=\"packet sockets\" error=\"%s\"", strerror(-rv));
        return rv;
    }
    timer_open(d, &d->linger_timer, d);
    timer_open(d, &d->back_timer, d);
    addresses_open(d);
    d->fenced_changed = UINT64_MAX;
    return 0;
}

/* A VIP's address without the mark, put there by hand: without the fence it would be answered for. */
static int remove_unmarked(struct daemon *d)
{
    int first = 0;
    for (int i = 0; i < d->table->vips_end; i++) {
        const struct vip *vip = &d->table->vips[i];
        if (vip->used && netlink_has(d->netlink, &vip->address.addr)) {
            int rv = netlink_address_del(d->netlink, &vip->address.addr);
            first = first ? first : rv;
        }
    }
    for (uint32_t i = 0; i < d->n_kept; i++) {
        if (netlink_has(d->netlink, &d->kept[i])) {
            int rv = netlink_address_del(d->netlink, &d->kept[i]);
            first = first ? first : rv;
        }
    }
    return first;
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
    if (d->netlink) {
        netlink_seal(d->netlink);
    }
    d->left_behind = d->netlink && (netlink_flush_marked(d->netlink, NULL, NULL) < 0 || remove_unmarked(d));
    if (d->left_behind) {
        log_write(LOG_ADDR_FAILED, "what=\"releasing all\"");
    }
}

void kernel_close(struct daemon *d)
{
    announce_close(d->announce);
    foreign_close(d);
    adopt_forget(d);
    bgp_close(d);
    worker_stop(d->renewer);
    worker_stop(d->finder);
    brought_close(d, d->left_behind);
    routes_close(d);
    link_local_end(d, d->left_behind);
    netlink_close(d->netlink);
    requester_close(d->requester);
    d->requester = NULL;
    attachment_close(d);
    services_close(d);
    guard_close(d);
}
