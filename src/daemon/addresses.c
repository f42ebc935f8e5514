/* The addresses of the VIPs that this node holds: added and removed as the core asks, and renewed, so that they go away by themselves if this
 * process never comes back. */

#include "daemon/daemon.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "daemon/brought.h"
#include "daemon/carrier.h"
#include "daemon/guard.h"
#include "daemon/services.h"
#include "io/net/requester.h"

#define RENEW_TICK_MS 20 /* from one portion of a round to the next */
#define BATCH_MAX NETLINK_RENEW_MAX
#define BUDGET_MS 8 /* away from the loop with addresses, at a time */
#define RENEW_PER_S 80  /* VIPs of the table for each second that addresses live longer, beyond three */
#define RENEW_IPV4_US 10 /* for each pair of them, as the kernel walks those that it has for each that is renewed */
#define RENEW_IPV6_US 75

static struct netlink_item items[BATCH_MAX];

/* Seconds. With the kernel fence the lease's end is kept elsewhere, and this is for hosts whose daemon never comes back:
 * longer where there are many, so that renewing costs little, 0.3 % of a processor even where one node has all of them.
 * Without the fence it is the last line: as short as whole seconds permit. */
static uint32_t valid_s(const struct daemon *d)
{
    if (!d->fence) {
        return d->table->timing.promise_ms / 1000 + 2;
    }
    uint64_t seconds = (uint64_t)d->table->n_vips / RENEW_PER_S;
    uint64_t n6 = d->n_vips6, n4 = (uint64_t)d->table->n_vips - n6;
    uint64_t walks = (n4 * n4 * RENEW_IPV4_US + n6 * n6 * RENEW_IPV6_US) / 1000000;
    seconds = seconds > walks ? seconds : walks;
    return seconds < 3 ? 3 : (uint32_t)seconds;
}

/* From one round of renewals to the next. */
static uint64_t renew_ms(const struct daemon *d)
{
    return (uint64_t)valid_s(d) * 1000 / 3;
}

/* The fence knows when what it was told of is gone, should nobody renew it. */
static void note_lifetime(struct daemon *d)
{
    if (d->fence) {
        fence_set_lifetime(d->fence, daemon_now() + (valid_s(d) + 2ull) * 1000 * MS);
    }
}

/* Collects up to a batch of held addresses from `*slot` on, below `end`. */
static int collect(struct daemon *d, uint32_t *slot, uint32_t end)
{
    time_ns now = daemon_now();
    int n = 0;
    for (; *slot < end && n < BATCH_MAX; ++*slot) {
        const struct vip *vip = &d->table->vips[*slot];
        const struct link *link = core_link_for(d->core, (int)*slot);
        if (!vip->used || !link || !core_may_hold(d->core, (int)*slot, now) ||
            !netlink_has(d->netlink, &vip->address.addr)) {
            continue;
        }
        (void)carrier_name(d, (int)*slot, link, items[n].dev);
        items[n].address = vip->address;
        items[n].result = carrier_has(d, (int)*slot, link) ? 0 : NETLINK_FOREIGN;
        brought_need(d, (int)*slot, link);
        n++;
    }
    return n;
}

/* It is the address of a VIP, whoever put it there, or wrote over what this node had put there: from now on it is ours to take away,
 * and goes away by itself. */
static void take_over(struct daemon *d, int n)
{
    for (int i = 0; i < n; i++) {
        if (items[i].result == NETLINK_FOREIGN) {
            int slot = table_vip_by_addr(d->table, &items[i].address.addr);
            const struct link *link = slot == SLOT_NONE ? NULL : core_link_for(d->core, slot);
            items[i].result = netlink_address_del(d->netlink, &items[i].address.addr);
            if (!items[i].result && link) {
                items[i].result = carrier_make(d, slot, link);
            }
            if (!items[i].result) {
                items[i].result =
                    netlink_address_add(d->netlink, items[i].dev, &items[i].address, valid_s(d), true);
            }
        }
    }
}

/* The interface of a VIP is another one than before, or has another name: neighbours hear of it there. */
static void announce_moved(struct daemon *d, int n)
{
    for (int i = 0; i < n; i++) {
        int vip = table_vip_by_addr(d->table, &items[i].address.addr);
        if (vip != SLOT_NONE && announce_is_elsewhere(d->announce, (uint16_t)vip, items[i].dev)) {
            kernel_announce(d, (uint16_t)vip);
        }
    }
}

/* Gives a batch of held VIPs the interface, routes and rules that the table says; how many are in `items` then. */
static int correct(struct daemon *d, uint32_t *slot, uint32_t end)
{
    int n = collect(d, slot, end);
    take_over(d, n);
    announce_moved(d, n);
    note_lifetime(d);
    return n;
}

static void on_renew(uv_timer_t *timer);

static void on_renewed(void *ud)
{
    struct daemon *d = ud;
    uv_timer_start(&d->renew_timer, on_renew, d->renew_at == 0 && !d->renew_again ? renew_ms(d) : RENEW_TICK_MS, 0);
}

/* Whatever goes wrong shows as an address that is gone, which netlink reports and the core mends. */
static void on_renew(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    d->renew_again = d->renew_again && d->renew_at != 0;
    int n = correct(d, &d->renew_at, (uint32_t)d->table->vips_end);
    if (d->renew_at >= (uint32_t)d->table->vips_end) {
        d->renew_at = 0;
    }
    if (n == 0 || !netlink_renew(d->netlink, items, n, valid_s(d), on_renewed, d)) {
        on_renewed(d);
    }
}

/* Of fewer VIPs each one lives shorter: those that come now would not live until the time that was set when there were many. */
void addresses_renew_in_time(struct daemon *d)
{
    if (uv_timer_get_due_in(&d->renew_timer) > renew_ms(d)) {
        uv_timer_start(&d->renew_timer, on_renew, renew_ms(d), 0);
    }
}

void kernel_interfaces_changed(struct daemon *d)
{
    brought_tidy(d, NULL, 0);
    renewal_soon(d);
}

void kernel_vips_changed(struct daemon *d, uint32_t first, uint32_t end)
{
    kernel_interfaces_changed(d);
    if (d->replica.caught_up && !d->stopping) {
        kernel_table_changed(d); /* the fence first */
        (void)correct(d, &first, end);
    }
}

void addresses_open(struct daemon *d)
{
    timer_open(d, &d->renew_timer, d);
    uv_timer_start(&d->renew_timer, on_renew, RENEW_TICK_MS, 0);
}

static int add_batch(struct daemon *d, const struct action *list, int n)
{
    int refused[BATCH_MAX] = {0};
    for (int i = 0; i < n; i++) {
        const struct link *link = core_link_for(d->core, list[i].vip);
        memset(&items[i], 0, sizeof items[i]);
        refused[i] = link ? carrier_make(d, list[i].vip, link) : 0;
        if (link) {
            (void)carrier_name(d, list[i].vip, link, items[i].dev);
        }
        items[i].address = d->table->vips[list[i].vip].address;
        guard_address_comes(d, list[i].vip);
    }
    note_lifetime(d);
    int done = netlink_address_add_some(d->netlink, items, n, valid_s(d), true, BUDGET_MS);
    take_over(d, done);
    for (int i = 0; i < done; i++) {
        items[i].result = refused[i] ? refused[i] : items[i].result;
        const struct link *link = core_link_for(d->core, list[i].vip);
        if (link && items[i].result == 0) {
            brought_need(d, list[i].vip, link);
        }
    }
    return done;
}

/* Whether it tells anything: else the core asks again when kernel_requester_free() tells it to. */
static bool is_answer(const struct daemon *d, const struct netlink_item *item)
{
    return item->result != REQUESTER_BUSY && (item->result != REQUESTER_LATE || netlink_comes(d->netlink, &item->address.addr));
}

static void log_failure(const char *what, const struct netlink_item *item)
{
    log_write(LOG_ADDR_FAILED, "what=%s address=%s dev=%s error=\"%s\"", what, PREFIX_TEXT(&item->address), item->dev,
              item->result < 0 ? strerror(-item->result) : "no such interface");
}

static void report_results(struct daemon *d, const char *what, bool wanted, int n)
{
    for (int i = 0; i < n; i++) {
        struct event event = {.type = EV_KERNEL};
        if (!is_answer(d, &items[i])) {
            continue;
        }
        event.kernel.addr = items[i].address.addr;
        event.kernel.late = netlink_comes(d->netlink, &items[i].address.addr);
        event.kernel.present = netlink_has(d->netlink, &items[i].address.addr);
        event.kernel.failed = event.kernel.present != wanted;
        guard_address_changed(d, &items[i].address.addr);
        bool asked = items[i].result < 0 && items[i].result != -ETIMEDOUT && items[i].result != -ESHUTDOWN;
        if (wanted && event.kernel.failed && asked) {
            event.kernel.error = (uint16_t)-items[i].result;
        }
        if (items[i].result && !event.kernel.late) {
            log_failure(what, &items[i]);
        }
        daemon_result(d, &event);
    }
}

unsigned kernel_addresses(struct daemon *d, const struct action *list, unsigned left)
{
    enum action_type type = list[0].type;
    int n = 0;
    if (d->stopping && type == ACT_ADDR_ADD) {
        return 1; /* kernel_release() */
    }
    while ((unsigned)n < left && n < BATCH_MAX && list[n].type == type) {
        n++;
    }
    int done;
    if (type == ACT_ADDR_ADD) {
        services_look(d); /* whoever finds the address finds its services */
        done = add_batch(d, list, n);
    } else {
        for (int i = 0; i < n; i++) {
            memset(&items[i], 0, sizeof items[i]);
            items[i].address.addr = list[i].addr;
            items[i].address.len = addr_bits(&list[i].addr);
            services_leave(d, &list[i].addr);
        }
        done = netlink_address_del_some(d->netlink, items, n, BUDGET_MS);
        int synced = netlink_sync(d->netlink);
        if (synced && synced != REQUESTER_LATE && synced != REQUESTER_BUSY) {
            log_write(LOG_NETLINK, "what=sync"); /* N3: the kernel's word; a resync follows by itself */
        }
    }
    report_results(d, type == ACT_ADDR_ADD ? "add" : "remove", type == ACT_ADDR_ADD, done);
    return (unsigned)n; /* the core asks again for what there was no time for */
}

void renewal_soon(struct daemon *d)
{
    d->renew_again = true;
    if (d->renew_at == 0 && uv_is_active((uv_handle_t *)&d->renew_timer)) {
        uv_timer_set_repeat(&d->renew_timer, RENEW_TICK_MS); /* it is due then, once */
        (void)!uv_timer_again(&d->renew_timer);
        uv_timer_set_repeat(&d->renew_timer, 0);
    }
}

/* ----------------------------------------------------------------
 * VIPs are announced on the wire, for as long as this node may hold them. */

static bool may_announce(void *ud, uint16_t vip)
{
    struct daemon *d = ud;
    const struct link *link = core_link_for(d->core, vip);
    return !d->stopping && link && link->up && core_may_hold(d->core, vip, daemon_now());
}

static int users(void *ud, uint16_t vip, uint32_t *at, struct announce_user ret[ANNOUNCE_USERS_MAX])
{
    return foreign_users(ud, vip, at, ret);
}

static void doubt(void *ud, uint16_t vip)
{
    foreign_doubt(ud, vip);
}

void kernel_announce(struct daemon *d, uint16_t vip)
{
    const struct settings *settings = &d->table->settings;
    const struct link *link = core_link_for(d->core, vip);
    if (!link || !vip_is_announced(&d->table->vips[vip])) {
        return; /* its routers or its provider know where it is */
    }
    struct announce_burst burst = {
        .count = settings->announce_count,
        .interval_ms = settings->announce_interval_ms,
        .refresh_ms = settings->announce_refresh_ms,
        .per_s = settings->announce_rate,
    };
    char dev[DEV_SIZE];
    int rv = announce_start(d->announce, vip, carrier_name(d, vip, link, dev), &d->table->vips[vip].address.addr, &burst);
    if (rv < 0) {
        log_write(LOG_NETLINK, "what=announce vip=%s error=\"%s\"", d->table->vips[vip].name, strerror(-rv));
    }
}

void kernel_silence(struct daemon *d, uint16_t vip)
{
    announce_stop(d->announce, vip);
}

void announcements_again(struct daemon *d, const char *name)
{
    for (int slot = 0; slot < d->table->vips_end; slot++) {
        const struct vip *vip = &d->table->vips[slot];
        const struct link *link = vip->used && vip->settings.vmac != 0 ? core_link_for(d->core, slot) : NULL;

        if (link && strcmp(link->name, name) == 0 && netlink_has(d->netlink, &vip->address.addr)) {
            kernel_announce(d, (uint16_t)slot);
        }
    }
}

int announcements_open(struct daemon *d)
{
    static const struct announce_ops OPS = {.may = may_announce, .doubt = doubt, .users = users};
    return announce_init(&d->announce, &d->loop, &OPS, d);
}
