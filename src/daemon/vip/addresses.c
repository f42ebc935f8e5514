/* The addresses of the VIPs that this node holds: added and removed as the core asks, which waits for the kernel's answer (N3); announced; and renewed, so
 * that they go away by themselves if this process never comes back. What else becomes of them is the pass of brought.c. */

#include "daemon/vip/kernel.h"
#include "daemon/own_report.h"
#include "daemon/services/services.h"
#include "table/vmac.h"

#define RENEW_TICK_MS 20 /* from one portion of a round to the next */
#define BATCH_MAX NETLINK_RENEW_MAX
#define BUDGET_MS 8      /* away from the loop with addresses, at a time */
#define RENEW_PER_S 80   /* VIPs of the table for each second that addresses live longer, beyond three */
#define RENEW_IPV4_US 10 /* for each pair of them, as the kernel walks those that it has for each that is renewed */
#define RENEW_IPV6_US 75

static struct netlink_item items[BATCH_MAX];

/* ----------------------------------------------------------------
 * Which interface carries a VIP: the one whose network contains it or, for a VIP with a virtual MAC address, one with that address on it, which comes and
 * goes with the VIP. */

/* Chooses the form of a VIP's address by the host's own addresses on the interface (docs/design/addresses.md). */
static void choose_form(const struct link *link, struct netlink_item *item)
{
    const struct prefix *vip = &item->address;
    bool has_own_address = false;
    bool has_own_in_vip_subnet = false;

    if (addr_zone(&vip->addr) != 0) {
        item->with_subnet_length = true; /* It stays deprecated, so the host's own link-local address remains the source. */
        return;
    }
    if (vip->len == 0 || !prefix_is_subnet(vip)) {
        return;
    }
    FOR_FIRST(own, link->prefixes, link->n_prefixes) {
        /* A prefix that is no host's address stands for an on-link route. */
        if (own->addr.family == vip->addr.family && prefix_is_host(own)) {
            has_own_address = true;
            has_own_in_vip_subnet |= prefix_contains(vip, &own->addr);
        }
    }
    bool shares_subnet_with_host = has_own_in_vip_subnet || (has_own_address && link_carries(link, &vip->addr));
    item->with_subnet_length = !shares_subnet_with_host;
    item->preferred = !has_own_address;
}

/* Its name and the VIP's address; *ret_mac: the virtual one, if it has one. */
static struct netlink_item carrier_of(const struct daemon *d, int slot, const struct link *link, uint8_t ret_mac[MAC_SIZE])
{
    const struct vip *vip = &d->table->vips[slot];
    struct netlink_item item = {.address = vip->address, .keeps_form = d->keeps_form[slot]};

    if (link) {
        choose_form(link, &item);
    }
    if (link && vip->settings.vmac) {
        vmac_make(&vip->address.addr, vip->settings.vmac, ret_mac);
        netlink_vmac_name((unsigned)slot, ret_mac, item.dev);
    } else if (link) {
        TEXT_COPY(item.dev, link->name);
    }
    return item;
}

/* Sees to it that it is there. 0, or -errno; -EOPNOTSUPP: without the kernel fence the host would answer with its own MAC address as well. */
static int make_carrier(struct daemon *d, int slot, struct netlink_item *ret)
{
    const struct link *link = core_link_for(d->core, slot);
    uint8_t mac[MAC_SIZE];

    *ret = carrier_of(d, slot, link, mac);
    return !link || !d->table->vips[slot].settings.vmac ? 0 : d->fence ? netlink_vmac_add(d->netlink, ret->dev, link->name, mac, &ret->reason) : -EOPNOTSUPP;
}

/* ---------------------------------------------------------------- announcements, for as long as this node may hold the VIP */

static bool may_announce(void *ud, uint16_t vip)
{
    struct daemon *d = ud;
    const struct link *link = core_link_for(d->core, vip);

    return !d->stopping && link && link->up && may_hold(d, vip);
}

void addresses_announce(struct daemon *d, uint16_t slot)
{
    const struct settings *settings = &d->table->settings;
    const struct vip *vip = &d->table->vips[slot];
    const struct announce_burst burst = {.count = settings->announce_count,
                                         .interval_ms = settings->announce_interval_ms,
                                         .refresh_ms = settings->announce_refresh_ms,
                                         .per_s = settings->announce_rate};
    const struct netlink_item on = carrier_of(d, slot, core_link_for(d->core, slot), (uint8_t[MAC_SIZE]){0});
    /* of others their routers or their provider know where they are */
    int rv = on.dev[0] && vip_is_announced(vip) ? announce_start(d->announce, slot, on.dev, &vip->address.addr, &burst) : 0;

    if (rv < 0) {
        log_write(LOG_NETLINK, "what=announce vip=%s error=\"%s\"", vip->name, strerror(-rv));
    }
}

void addresses_announce_on(struct daemon *d, const char *name)
{
    announce_again(d->announce, name);
    FOR_USED_VIPS(slot, vip, d->table) {
        const struct link *link = vip->settings.vmac ? core_link_for(d->core, slot) : NULL;
        if (link && streq(link->name, name) && host_has_vip(d, vip)) {
            addresses_announce(d, (uint16_t)slot);
        }
    }
}

/* ---------------------------------------------------------------- renewals */

/* Seconds. With the kernel fence the lease's end is kept elsewhere, and this is for hosts whose daemon never comes back:
 * longer where there are many, so that renewing costs little, 0.3 % of a processor even where one node has all of them.
 * Without the fence it is the last line: as short as whole seconds permit. */
static uint32_t valid_s(const struct daemon *d)
{
    uint64_t n6 = d->n_vips6, n4 = (uint64_t)d->table->n_vips - n6, walks = (n4 * n4 * RENEW_IPV4_US + n6 * n6 * RENEW_IPV6_US) / 1000000;

    return d->fence ? (uint32_t)MAX(MAX((n4 + n6) / RENEW_PER_S, walks), 3) : d->table->timing.promise_ms / 1000 + 2;
}

/* valid_s(), for addresses that get it now. The fence knows when what it was told of is gone, should nobody renew it. */
static uint32_t give_lifetime(struct daemon *d)
{
    uint32_t s = valid_s(d);

    d->shortest_s = MIN(s, d->shortest_s);
    if (d->fence) {
        fence_set_lifetime(d->fence, daemon_now() + (s + 2ull) * 1000 * MS);
    }
    return s;
}

static daemon_fn on_renew;

/* The next round comes after a third of the shortest lifetime. */
static void on_renewed(void *ud)
{
    struct daemon *d = ud;
    timer_start(d, &d->renew_timer, on_renew, d->renew_at ? RENEW_TICK_MS : MIN(valid_s(d), d->shortest_s) * 1000ull / 3);
}

/* Whatever goes wrong shows as an address that is gone, which netlink reports and the core mends. */
static void on_renew(struct daemon *d)
{
    int n = 0;

    if (d->renew_at == 0) {
        d->shortest_s = UINT32_MAX;
        brought_repair_some(d); /* the kernel removes some routes without a word */
    }
    for (time_ns now = daemon_now(); d->renew_at < d->table->vips_end && n < BATCH_MAX; d->renew_at++) {
        const struct vip *vip = &d->table->vips[d->renew_at];
        if (vip->used && core_link_for(d->core, d->renew_at) && core_may_hold(d->core, d->renew_at, now) && host_has_vip(d, vip)) {
            items[n++].address = vip->address;
        }
    }
    d->renew_at = d->renew_at < d->table->vips_end ? d->renew_at : 0;
    uint32_t s = give_lifetime(d); /* also if none is renewed: the fence has to know of those that an earlier run left */
    if (n == 0 || !netlink_renew(d->netlink, items, n, s, on_renewed, d)) {
        on_renewed(d);
    }
}

void addresses_renew_in_time(struct daemon *d, bool at_once)
{
    if (timer_runs(&d->renew_timer)) { /* not while the worker renews */
        timer_within(d, &d->renew_timer, on_renew, at_once ? RENEW_TICK_MS : valid_s(d) * 1000ull / 3);
    }
}

int addresses_open(struct daemon *d)
{
    static const struct announce_ops OPS = {.may = may_announce, .doubt = foreign_doubt, .users = foreign_users};

    timer_start(d, &d->renew_timer, on_renew, RENEW_TICK_MS);
    return announce_init(&d->announce, &d->loop, &OPS, d);
}

/* ---------------------------------------------------------------- what the pass asks */

/* It is the address of a VIP, whoever put it there, or wrote over what this node had put there: from now on it is ours to take away,
 * and goes away by itself. */
static void take_over(struct daemon *d, int slot, struct netlink_item *item)
{
    int rv = netlink_address_del(d->netlink, &item->address.addr);

    item->result = rv ? rv : make_carrier(d, slot, item);
    if (!item->result) {
        guard_address_comes(d, slot);
        (void)!netlink_add(d->netlink, item, 1, give_lifetime(d), 0);
    }
}

static enum netlink_form check_form(struct daemon *d, int slot, const struct link *link, const struct netlink_item *item)
{
    enum netlink_form form = netlink_check_form(d->netlink, item);

    if (form == NETLINK_FORM_NEEDS_REPLACING || !d->table->vips[slot].settings.vmac) {
        return form;
    }
    bool is_on_right_parent = netlink_link(d->netlink, item->dev)->parent == (int)netlink_index(d->netlink, link->name);
    return is_on_right_parent ? form : NETLINK_FORM_NEEDS_REPLACING;
}

enum netlink_form addresses_place(struct daemon *d, int slot)
{
    const struct link *link = core_link_for(d->core, slot);

    if (!link) {
        return NETLINK_FORM_CORRECT;
    }
    struct netlink_item item = carrier_of(d, slot, link, (uint8_t[MAC_SIZE]){0});
    enum netlink_form form = check_form(d, slot, link, &item);

    switch (form) {
    case NETLINK_FORM_CORRECT:
        break;
    case NETLINK_FORM_NEEDS_CONVERTING:
        netlink_convert(d->netlink, &item, give_lifetime(d));
        break;
    case NETLINK_FORM_NEEDS_REPLACING:
        take_over(d, slot, &item);
        break;
    }
    if (announce_is_elsewhere(d->announce, (uint16_t)slot, item.dev)) { /* its interface is another one, or has another name */
        addresses_announce(d, (uint16_t)slot);
    }
    return item.result == 0 ? form : NETLINK_FORM_CORRECT;
}

/* ---------------------------------------------------------------- what the core asks */

static int add_batch(struct daemon *d, const struct action *list, int n)
{
    int refused[BATCH_MAX] = {0};

    services_look(d); /* whoever finds the address finds its services */
    for (int i = 0; i < n; i++) {
        d->keeps_form[list[i].vip] = false;
        refused[i] = make_carrier(d, list[i].vip, &items[i]);
        guard_address_comes(d, list[i].vip);
        services_arrive(d, list[i].vip);
    }
    n = netlink_add(d->netlink, items, n, give_lifetime(d), BUDGET_MS);
    for (int i = 0; i < n; i++) {
        if (items[i].result == NETLINK_FOREIGN) {
            take_over(d, list[i].vip, &items[i]);
        }
        items[i].result = refused[i] ? refused[i] : items[i].result;
        if (items[i].result == 0) {
            brought_need(d, list[i].vip);
        }
    }
    return n;
}

static int remove_batch(struct daemon *d, const struct action *list, int n)
{
    for (int i = 0; i < n; i++) {
        items[i] = (struct netlink_item){.address = {.addr = list[i].addr, .len = addr_bits(&list[i].addr)}};
        services_leave(d, &list[i].addr);
    }
    n = netlink_del(d->netlink, items, n, BUDGET_MS);
    int synced = netlink_sync(d->netlink);
    if (synced && !requester_is_unanswered(synced)) {
        log_write(LOG_NETLINK, "what=sync"); /* N3: the kernel's word; a resync follows by itself */
    }
    return n;
}

static void report_result(struct daemon *d, const struct netlink_item *item, bool wanted)
{
    const struct addr *addr = &item->address.addr;
    struct event event = {.type = EV_KERNEL, .kernel = {.addr = *addr, .late = netlink_comes(d->netlink, addr), .present = netlink_has(d->netlink, addr)}};

    if (item->result == REQUESTER_BUSY || (item->result == REQUESTER_LATE && !event.kernel.late)) {
        return; /* that tells nothing: the core asks again when kernel_requester_free() tells it to */
    }
    event.kernel.failed = event.kernel.present != wanted;
    guard_address_changed(d, addr);
    if (wanted && event.kernel.failed && item->result < 0 && item->result != -ETIMEDOUT && item->result != -ESHUTDOWN) {
        event.kernel.error = (uint16_t)-item->result;
        kernel_errors_record(d, addr, true, kernel_reason_text(&item->reason, item->result));
    } else if (wanted && item->result == 0) {
        kernel_errors_clear(d, addr, true);
    }
    if (item->result && !event.kernel.late) {
        log_write(LOG_ADDR_FAILED, "what=%s address=%s dev=%s error=\"%s\"", wanted ? "add" : "remove", PREFIX_TEXT(&item->address), item->dev,
                  item->result < 0 ? kernel_reason_text(&item->reason, item->result) : "no such interface");
    }
    daemon_result(d, &event);
}

unsigned addresses_change(struct daemon *d, const struct action *list, unsigned left)
{
    bool adds = list->type == ACT_ADDR_ADD;
    unsigned n = 0;

    while (n < MIN(left, BATCH_MAX) && list[n].type == list->type) {
        n++;
    }
    int done = !adds ? remove_batch(d, list, (int)n) : d->stopping ? 0 /* kernel_release() */ : add_batch(d, list, (int)n);
    FOR_FIRST(item, items, done) {
        report_result(d, item, adds);
    }
    return n; /* the core asks again for what there was no time for */
}
