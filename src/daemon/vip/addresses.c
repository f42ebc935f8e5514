#include "daemon/vip/addresses.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/timer.h"
#include "daemon/vip/interim.h"
#include "io/net/announcer.h"
#include "table/managed.h"
#include "table/pair.h"
#include "table/timing.h"
#include "table/vip/stateless.h"
#include "table/vip/vmac.h"

#define BATCH_MAX NETLINK_RENEW_MAX
#define BATCH_BUDGET_MS 8          /* The loop waits at most this long for one batch. */
#define RENEW_BATCH_INTERVAL_MS 20 /* time between two batches of lifetime renewals */
#define RENEWALS_PER_LIFETIME 3
#define RENEWAL_RESERVE_MIN_MS 4000
#define LIFETIME_MIN_S 3
#define LIFETIME_MARGIN_S 2
/* With the eBPF fence, a stateless VIP stays up this long while the kernel is too busy to renew its address.
 */
constexpr uint32_t STATELESS_LIFETIME_S = 30;
/* A stateless VIP that no other node could take over stays up this long while vipd hangs. */
#define ALONE_LIFETIME_S 300
#define ALONE_ROUNDS 3         /* A whole round of renewals ends before the third one begins. */
#define VIPS_PER_LIFETIME_S 80 /* The lifetime grows by one second for this many VIPs in the table. */

/*
 * To renew one address, the kernel walks the list of all addresses, so the total cost is quadratic. The
 * lifetime is therefore at least this much times the square of the number of VIPs of the family.
 */
#define LIFETIME_PER_IPV4_PAIR_US 10
#define LIFETIME_PER_IPV6_PAIR_US 75

/* The gateway must answer for the length of its promise, and the first announcements may cost it a round. */
#define PENDING_TAKEOVER_MS 2500

struct addresses
{
    const struct context *context;
    struct addresses_deps deps;
    const struct addresses_ops *ops;
    void *ud;
    struct announcer *announcer; /* nullptr unless the module is open */
    struct interim *interim;
    struct timer renew_timer;
    int next_renewed_slot; /* The next batch of renewals begins at this VIP. */
    /* The addresses that were added or renewed in the current round need their next renewal this soon. */
    uint64_t shortest_interval_ms;
    /* No address has ALONE_LIFETIME_S any more when this many rounds of renewals have begun. */
    int alone_rounds_left;
    struct netlink_item batch[BATCH_MAX];
    /* The core may start another batch while it gets the results of this one. */
    struct netlink_item background_batch[INTERIM_BATCH_MAX];
};

/* ---------------------------------------------------------------- The interface and form of an address
 *
 * A VIP goes on the interface whose network contains it. A VIP with a virtual MAC address goes on a macvlan
 * device on top of that interface, which is created and deleted with the address. */

/*
 * Chooses the form of a VIP's address: whether it has the subnet's prefix length, and whether it is
 * preferred or deprecated. That depends on the host's own addresses on the interface
 * (docs/design/addresses.md).
 */
static void choose_prefix_length_and_deprecation(const struct link *link, struct netlink_item *item)
{
    const struct prefix *vip = &item->address;
    bool has_own_address = false;
    bool has_own_in_vip_subnet = false;

    if (addr_zone(&vip->addr) != 0) {
        item->with_subnet_length =
            true; /* The VIP stays deprecated, so the host's own link-local address is the source. */
        return;
    }
    if (vip->len == 0 || !prefix_is_subnet(vip)) {
        return;
    }
    FOR_FIRST(own, link->prefixes, link->n_prefixes) {
        /*
         * An entry of link->prefixes that is not a host address stands for an on-link route, and is skipped.
         */
        if (own->addr.family == vip->addr.family && prefix_is_host(own)) {
            has_own_address = true;
            has_own_in_vip_subnet |= prefix_contains(vip, &own->addr);
        }
    }
    bool shares_subnet_with_host =
        has_own_in_vip_subnet || (has_own_address && link_carries(link, &vip->addr));
    item->with_subnet_length = !shares_subnet_with_host;
    item->preferred = !has_own_address;
}

/*
 * Returns the netlink request for a VIP's address on `link`, which may be NULL. If the VIP has a virtual MAC
 * address, `ret_mac` receives it.
 */
static struct netlink_item make_address_request(const struct addresses *addresses, int slot,
                                                const struct link *link, uint8_t ret_mac[MAC_SIZE])
{
    const struct vip *vip = &addresses->context->table->vips[slot];
    struct netlink_item item = {.address = vip->address};

    if (!link) {
        return item;
    }
    choose_prefix_length_and_deprecation(link, &item);
    if (vip->settings.vmac) {
        vmac_compute_address(&vip->address.addr, vip->settings.vmac, ret_mac);
        netlink_vmac_name((unsigned)slot, ret_mac, item.dev);
    } else {
        TEXT_COPY(item.dev, link->name);
    }
    return item;
}

/* Fills in the request for a VIP's address, and creates its macvlan device if it needs one.
 * Returns 0 or a negative errno. */
static int prepare_interface(struct addresses *addresses, int slot, struct netlink_item *ret)
{
    const struct context *context = addresses->context;
    const struct link *link = core_link_for(context->core, slot);
    uint8_t mac[MAC_SIZE];

    *ret = make_address_request(addresses, slot, link, mac);
    if (packet_fence_has_fault(addresses->deps.fence)) {
        return -ENETDOWN; /* The fence may lack this VIP, and the core may not know of the fault yet. */
    }
    if (!link || !context->table->vips[slot].settings.vmac) {
        return 0;
    }
    if (!packet_fence_exists(addresses->deps.fence)) {
        return -EOPNOTSUPP; /* Without the packet fence the host would also answer with its own MAC address.
                             */
    }
    return netlink_vmac_add(context->netlink, ret->dev, link->name, mac, &ret->reason);
}

/* ----------------------------------------- Announcing VIPs by gratuitous ARP and neighbour advertisements */

static bool may_announce_vip(void *ud, uint16_t slot)
{
    const struct addresses *addresses = ud;
    const struct context *context = addresses->context;
    const struct link *link = core_link_for(context->core, slot);

    return !context_is_stopping(context) && link && link->up && context_may_hold(context, slot);
}

static void probe_for_conflict(void *ud, uint16_t slot)
{
    struct addresses *addresses = ud;

    conflict_probe_held_vip(addresses->deps.conflict, slot);
}

static bool find_next_client(void *ud, uint16_t slot, uint32_t *cursor, struct vip_client *ret)
{
    const struct addresses *addresses = ud;

    return conflict_find_next_client(addresses->deps.conflict, slot, cursor, ret);
}

/* A node that holds a VIP without its peer is about to probe the gateway, for the exclusive VIPs. */
static void reserve_room_for_takeover(const struct addresses *addresses, uint16_t slot)
{
    const struct context *context = addresses->context;

    if (pair_get_arbiter_kind(&context->table->pair) == ARBITER_GATEWAY &&
        core_holds_by_link(context->core, slot)) {
        arp_queue_reserve(conflict_get_arp_queue(addresses->deps.conflict), PENDING_TAKEOVER_MS);
    }
}

void addresses_announce(struct addresses *addresses, uint16_t slot)
{
    const struct context *context = addresses->context;
    const struct settings *settings = &context->table->settings;
    const struct vip *vip = &context->table->vips[slot];
    uint8_t mac[MAC_SIZE];
    const struct netlink_item item =
        make_address_request(addresses, slot, core_link_for(context->core, slot), mac);

    /* Some VIPs get no ARP or ND announcements, because BGP or a cloud provider directs their traffic. */
    if (!addresses->announcer || item.dev[0] == '\0' || !vip_is_announced(vip)) {
        return;
    }
    const struct announce_burst burst = {.count = settings->announce_count,
                                         .interval_ms = settings->announce_interval_ms,
                                         .refresh_ms = settings->announce_refresh_ms};
    conflict_update_arp_limit(addresses->deps.conflict);
    reserve_room_for_takeover(addresses, slot);
    int err = announcer_start(addresses->announcer, slot, item.dev, &vip->address.addr, &burst);
    if (err < 0) {
        log_write(LOG_NETLINK, "what=announce vip=%s error=\"%s\"", vip->name, strerror(-err));
    }
}

void addresses_defend_vip(struct addresses *addresses, uint16_t slot)
{
    if (addresses->announcer) {
        announcer_defend(addresses->announcer, slot);
    }
}

void addresses_stop_announcing(struct addresses *addresses, uint16_t slot)
{
    if (addresses->announcer) {
        announcer_stop(addresses->announcer, slot);
    }
}

void addresses_announce_vips_on_link(struct addresses *addresses, const char *dev)
{
    const struct context *context = addresses->context;

    if (!addresses->announcer) {
        return;
    }
    announcer_restart_link(addresses->announcer, dev);
    FOR_USED_VIPS(slot, vip, context->table) {
        if (!vip->settings.vmac) {
            continue;
        }
        const struct link *link = core_link_for(context->core, slot);
        if (link && streq(link->name, dev) && context_host_has_vip(context, vip)) {
            addresses_announce(addresses, (uint16_t)slot);
        }
    }
}

void addresses_announce_new_mac(struct addresses *addresses, const char *dev)
{
    const struct netlink *netlink = addresses->context->netlink;
    const struct report *report = own_report_get(addresses->deps.own_report);

    if (!addresses->announcer) {
        return;
    }
    /* VIPs may refer to the interface by any of its names. */
    FOR_FIRST(link, report->links, report->n_links) {
        if (netlink_index(netlink, link->name) == netlink_index(netlink, dev)) {
            announcer_restart_link(addresses->announcer, link->name);
        }
    }
}

void addresses_update_metrics(const struct addresses *addresses)
{
    struct api_metrics *metrics = addresses->context->metrics;

    if (!addresses->announcer) {
        return;
    }
    metrics->announcements = announcer_get_stats(addresses->announcer).n_sent;
    metrics->announcements_failed = announcer_get_stats(addresses->announcer).n_failed;
}

/* ---------------------------------------------------------------- Lifetimes and renewals */

/*
 * Returns the lifetime of an address in seconds, unless the lease needs a longer one.
 *
 * Without the packet fence, only the lifetime limits how long a host keeps answering for a VIP after its
 * daemon has died. It is then as short as whole seconds permit.
 *
 * With the fence, the lifetime merely removes leftover addresses. It then grows with the number of VIPs, so
 * that renewals take about 0.3 % of a processor even if one node holds all of them.
 */
static uint32_t compute_base_lifetime_s(const struct addresses *addresses)
{
    const struct table *table = addresses->context->table;

    if (!packet_fence_exists(addresses->deps.fence)) {
        return table->timing.promise_ms / 1000 + LIFETIME_MARGIN_S;
    }
    uint64_t n_ipv6 = fence_map_count_ipv6(addresses->deps.map);
    uint64_t n_ipv4 = (uint64_t)table->n_vips - n_ipv6;
    uint64_t linear_s = (n_ipv4 + n_ipv6) / VIPS_PER_LIFETIME_S;
    uint64_t quadratic_us =
        n_ipv4 * n_ipv4 * LIFETIME_PER_IPV4_PAIR_US + n_ipv6 * n_ipv6 * LIFETIME_PER_IPV6_PAIR_US;
    return (uint32_t)MAX(MAX(linear_s, quadratic_us / 1000000), LIFETIME_MIN_S);
}

static uint64_t compute_renewal_interval_ms(const struct addresses *addresses)
{
    uint64_t part_ms = (uint64_t)compute_base_lifetime_s(addresses) * 1000 / RENEWALS_PER_LIFETIME;

    /* The last part of a long lifetime is reserve enough for a daemon that restarts or stalls. */
    if (part_ms >= MAX(RENEWAL_RESERVE_MIN_MS, addresses->context->table->timing.promise_ms)) {
        return (RENEWALS_PER_LIFETIME - 1) * part_ms;
    }
    return part_ms;
}

/*
 * Returns the lifetime of an address in seconds. With a packet fence, the address outlasts the lease of a
 * daemon that restarts or stalls just before a renewal. No other node may take the VIP until then.
 */
static uint32_t compute_lifetime_s(const struct addresses *addresses)
{
    uint32_t base_s = compute_base_lifetime_s(addresses);

    if (!packet_fence_exists(addresses->deps.fence)) {
        return base_s;
    }
    const struct table *table = addresses->context->table;
    uint64_t needed_ms =
        compute_renewal_interval_ms(addresses) + MAX(table->timing.promise_ms, timing_get_restart_ms(table));
    return MAX(base_s, (uint32_t)((needed_ms + 999) / 1000));
}

/* Returns the lifetime for addresses that are added or renewed now, and tells the fence when they will have
 * expired. */
static uint32_t grant_lifetime_s(struct addresses *addresses)
{
    uint32_t lifetime_s = compute_lifetime_s(addresses);

    addresses->shortest_interval_ms =
        MIN(compute_renewal_interval_ms(addresses), addresses->shortest_interval_ms);
    packet_fence_set_address_lifetime(addresses->deps.fence,
                                      ((uint64_t)lifetime_s + LIFETIME_MARGIN_S) * 1000);
    return lifetime_s;
}

/* Returns the longer lifetime of a stateless VIP's address, or 0, and tells the fence of it. The fence has
 * one expiry time for all addresses, and another program may have to serve a managed VIP soon after this
 * daemon's end. So beside managed VIPs, only a VIP that no other node could take over has a longer lifetime.
 */
static uint32_t grant_longer_lifetime_s(struct addresses *addresses, int slot, bool has_managed_vips)
{
    const struct context *context = addresses->context;
    const struct table *table = context->table;
    struct fence *fence = packet_fence_get_ebpf(addresses->deps.fence);
    uint32_t lifetime_s = STATELESS_LIFETIME_S;

    if (fence == nullptr || !stateless_applies_to_vip(table, &table->vips[slot])) {
        return 0;
    }
    if (core_outlasts_hang(context->core, slot)) {
        lifetime_s = ALONE_LIFETIME_S;
        addresses->alone_rounds_left = ALONE_ROUNDS;
        fence_set_alone_deadline(fence, daemon_now() + (uint64_t)ALONE_LIFETIME_S * 1000 * MS);
    } else if (has_managed_vips) {
        return 0;
    }
    fence_set_lifetime(fence, daemon_now() + ((uint64_t)lifetime_s + LIFETIME_MARGIN_S) * 1000 * MS);
    return lifetime_s;
}

/* Tells the fence when the long lifetimes have been replaced, because it treats an address as local until it
 * has expired. */
static void count_round_of_renewals(struct addresses *addresses)
{
    struct fence *fence = packet_fence_get_ebpf(addresses->deps.fence);

    if (addresses->alone_rounds_left == 0 || fence == NULL) {
        return;
    }
    addresses->alone_rounds_left--;
    if (addresses->alone_rounds_left == 0) {
        uint64_t lifetime_s =
            (uint64_t)MAX(compute_lifetime_s(addresses), STATELESS_LIFETIME_S) + LIFETIME_MARGIN_S;
        fence_set_alone_deadline(fence, 0);
        fence_replace_lifetime(fence, daemon_now() + lifetime_s * 1000 * MS);
    }
}

static void renew_next_batch(void *ud);

static void on_batch_renewed(void *ud)
{
    struct addresses *addresses = ud;
    uint64_t delay_ms = RENEW_BATCH_INTERVAL_MS;

    if (addresses->next_renewed_slot == 0) {
        delay_ms = MIN(compute_renewal_interval_ms(addresses), addresses->shortest_interval_ms);
    }
    timer_start(&addresses->renew_timer, renew_next_batch, delay_ms);
}

/*
 * Puts the next held addresses whose lifetimes are to be renewed into addresses->batch. Returns their
 * number.
 */
static int collect_renewals(struct addresses *addresses)
{
    const struct context *context = addresses->context;
    time_ns now = daemon_now();
    bool has_managed_vips = managed_has_vips(context->table);
    int slot = addresses->next_renewed_slot;
    int n = 0;

    /* A renewed address would outlast the expiry time that the previous process's packet fence has (N7). */
    if (own_report_awaits_fence(addresses->deps.own_report)) {
        return 0;
    }
    for (; slot < context->table->vips_end && n < BATCH_MAX; slot++) {
        const struct vip *vip = &context->table->vips[slot];
        if (vip->used && core_link_for(context->core, slot) && core_may_hold(context->core, slot, now) &&
            context_host_has_vip(context, vip)) {
            addresses->batch[n].address = vip->address;
            addresses->batch[n].min_lifetime_s = grant_longer_lifetime_s(addresses, slot, has_managed_vips);
            n++;
        }
    }
    addresses->next_renewed_slot = slot < context->table->vips_end ? slot : 0;
    return n;
}

/*
 * Renews the lifetimes of the next batch of addresses. A failed renewal needs no handling: the address
 * expires, netlink reports that, and the ownership state machine adds it again.
 */
static void renew_next_batch(void *ud)
{
    struct addresses *addresses = ud;

    if (addresses->next_renewed_slot == 0) {
        addresses->shortest_interval_ms = UINT64_MAX;
        count_round_of_renewals(addresses);
        addresses->ops->renewal_begins(addresses->ud);
    }
    int n = collect_renewals(addresses);
    /*
     * grant_lifetime_s() is called even for an empty batch: the fence needs an expiry time for the addresses
     * that an earlier process has left, too.
     */
    uint32_t lifetime_s = grant_lifetime_s(addresses);
    if (n == 0 || !netlink_renew(addresses->context->netlink, addresses->batch, n, lifetime_s,
                                 on_batch_renewed, addresses)) {
        on_batch_renewed(addresses);
    }
}

static void schedule_renewal_within(struct addresses *addresses, uint64_t delay_ms)
{
    /* The timer is inactive while the worker renews a batch. */
    if (timer_is_active(&addresses->renew_timer)) {
        timer_start_unless_due_sooner(&addresses->renew_timer, renew_next_batch, delay_ms);
    }
}

void addresses_reschedule_renewal(struct addresses *addresses)
{
    schedule_renewal_within(addresses, compute_renewal_interval_ms(addresses));
}

void addresses_renew_soon(struct addresses *addresses)
{
    schedule_renewal_within(addresses, RENEW_BATCH_INTERVAL_MS);
}

/* --------------------------------------------- Correcting addresses that have the wrong interface or form */

/* Deletes a VIP's address that is misplaced or that another program has written, and adds it again with
 * vipd's mark and lifetime. item->result receives the outcome. */
static void replace_address(struct addresses *addresses, int slot, struct netlink_item *item)
{
    struct netlink *netlink = addresses->context->netlink;

    item->result = netlink_address_del(netlink, &item->address.addr);
    if (item->result != 0) {
        return;
    }
    int err = prepare_interface(addresses, slot, item);
    item->result = err;
    if (err != 0) {
        return;
    }
    fence_map_prepare_address(addresses->deps.map, slot);
    (void)!netlink_add(netlink, item, 1, grant_lifetime_s(addresses), 0);
}

static enum netlink_form compare_address_with_kernel(const struct context *context, int slot,
                                                     const struct link *link, const struct netlink_item *item)
{
    enum netlink_form form = netlink_check_form(context->netlink, item);

    if (form == NETLINK_FORM_NEEDS_REPLACING || !context->table->vips[slot].settings.vmac) {
        return form;
    }
    int parent = netlink_link(context->netlink, item->dev)->parent;
    bool is_on_right_parent = parent == (int)netlink_index(context->netlink, link->name);
    return is_on_right_parent ? form : NETLINK_FORM_NEEDS_REPLACING;
}

enum netlink_form addresses_repair_vip_address(struct addresses *addresses, int slot, bool *ret_is_delayed)
{
    const struct context *context = addresses->context;
    const struct link *link = core_link_for(context->core, slot);
    uint8_t mac[MAC_SIZE];

    *ret_is_delayed = false;
    if (!link) {
        return NETLINK_FORM_CORRECT;
    }
    if (netlink_has_interim_route(context->netlink, context_vip_addr(context, slot)) &&
        mirror_find(netlink_mirror(context->netlink), context_vip_addr(context, slot)) == NULL) {
        return NETLINK_FORM_CORRECT; /* The address has yet to be added. */
    }
    if (own_report_awaits_fence(addresses->deps.own_report)) {
        return NETLINK_FORM_CORRECT; /* A correction would renew the address, which rule N7 forbids. */
    }
    struct netlink_item item = make_address_request(addresses, slot, link, mac);
    enum netlink_form form = compare_address_with_kernel(context, slot, link, &item);

    switch (form) {
    case NETLINK_FORM_CORRECT:
        break;
    case NETLINK_FORM_NEEDS_CONVERTING:
        netlink_convert(context->netlink, &item, grant_lifetime_s(addresses));
        break;
    case NETLINK_FORM_NEEDS_REPLACING:
        replace_address(addresses, slot, &item);
        break;
    }
    /* The VIP may have moved to another interface, or its interface may have been renamed. */
    if (addresses->announcer && announcer_is_elsewhere(addresses->announcer, (uint16_t)slot, item.dev)) {
        addresses_announce(addresses, (uint16_t)slot);
    }
    *ret_is_delayed = requester_is_overdue_or_busy(item.result);
    return item.result == 0 ? form : NETLINK_FORM_CORRECT;
}

/* ------------------------------------------ Adding and removing addresses for the ownership state machine */

/* Adds the addresses of `n` VIPs to the kernel. Returns how many were handled within BATCH_BUDGET_MS. */
static int add_address_batch(struct addresses *addresses, const uint16_t *slots, int n,
                             struct netlink_item *batch)
{
    int interface_errors[BATCH_MAX] = {0};

    bool has_managed_vips = managed_has_vips(addresses->context->table);
    addresses->ops->batch_begins(addresses->ud);
    for (int i = 0; i < n; i++) {
        interface_errors[i] = prepare_interface(addresses, slots[i], &batch[i]);
        batch[i].min_lifetime_s = grant_longer_lifetime_s(addresses, slots[i], has_managed_vips);
        fence_map_prepare_address(addresses->deps.map, slots[i]);
        addresses->ops->before_add(addresses->ud, slots[i]);
    }
    int n_done =
        netlink_add(addresses->context->netlink, batch, n, grant_lifetime_s(addresses), BATCH_BUDGET_MS);
    for (int i = 0; i < n_done; i++) {
        if (batch[i].result == NETLINK_FOREIGN) {
            replace_address(addresses, slots[i], &batch[i]);
        }
        if (interface_errors[i] != 0) {
            batch[i].result = interface_errors[i];
        }
        if (batch[i].result == 0) {
            addresses->ops->after_add(addresses->ud, slots[i]);
        }
    }
    return n_done;
}

/*
 * Removes the addresses of `n` actions from the kernel. Returns how many were handled within
 * BATCH_BUDGET_MS.
 */
static int remove_address_batch(struct addresses *addresses, const struct action *actions, int n)
{
    struct netlink *netlink = addresses->context->netlink;

    for (int i = 0; i < n; i++) {
        const struct addr *addr = &actions[i].addr;
        addresses->batch[i] = (struct netlink_item){.address = {.addr = *addr, .len = addr_bits(addr)}};
        addresses->ops->before_remove(addresses->ud, addr);
    }
    int n_done = netlink_del(netlink, addresses->batch, n, BATCH_BUDGET_MS);
    /*
     * Only the kernel's own notification proves a removal (N3), so the pending notifications are read now.
     * After an error, the netlink cache is reloaded from the kernel.
     */
    int err = netlink_sync(netlink);
    if (err != 0 && !requester_is_overdue_or_busy(err)) {
        log_write(LOG_NETLINK, "what=sync");
    }
    return n_done;
}

/*
 * Reports the outcome of adding or removing an address to the ownership state machine, the packet fence, the
 * log and the cluster.
 */
static void report_address_result(struct addresses *addresses, const struct netlink_item *item,
                                  bool is_addition)
{
    const struct context *context = addresses->context;
    const struct addr *addr = &item->address.addr;
    struct event event = interim_make_kernel_event(context->netlink, addr);
    bool is_overdue = netlink_comes(context->netlink, addr);

    if (item->result == REQUESTER_BUSY || (item->result == REQUESTER_LATE && !is_overdue)) {
        /*
         * The outcome is unknown. The ownership state machine repeats the action when the requester thread
         * is free again.
         */
        return;
    }
    event.kernel.failed = event.kernel.present != is_addition;
    fence_map_address_changed(addresses->deps.map, addr);

    bool is_refused = item->result < 0 && item->result != -ETIMEDOUT && item->result != -ESHUTDOWN;
    if (is_addition && event.kernel.failed && is_refused) {
        event.kernel.error = (uint16_t)-item->result;
        own_report_add_kernel_error(addresses->deps.own_report, addr, true,
                                    kernel_reason_to_string(&item->reason, item->result));
    } else if (is_addition && item->result == 0) {
        own_report_clear_kernel_error(addresses->deps.own_report, addr, true);
    }
    if (item->result != 0 && !is_overdue) {
        const char *error =
            item->result < 0 ? kernel_reason_to_string(&item->reason, item->result) : "no such interface";
        log_write(LOG_ADDR_FAILED, "what=%s address=%s dev=%s error=\"%s\"", is_addition ? "add" : "remove",
                  PREFIX_TEXT(&item->address), item->dev, error);
    }
    context_post_result(context, &event);
}

/* Adds the addresses of VIPs that have interim routes; see interim_add_addresses_fn. */
static int add_addresses_in_background(void *ud, const uint16_t *slots, int n)
{
    struct addresses *addresses = ud;
    int n_done = add_address_batch(addresses, slots, n, addresses->background_batch);

    FOR_FIRST(item, addresses->background_batch, n_done) {
        if (item->result != 0 && !requester_is_overdue_or_busy(item->result)) {
            /* If the route stays, the next pass tries both again. */
            (void)!netlink_del_interim_routes(addresses->context->netlink, item, 1, 0);
        }
        report_address_result(addresses, item, true);
    }
    return n_done;
}

/* Gives interim routes to those of `n` VIPs that can use one, within BATCH_BUDGET_MS. Leaves the VIPs that
 * need their address instead at the front of `slots`, and returns their number. */
static int add_interim_routes(struct addresses *addresses, uint16_t *slots, int n)
{
    const struct context *context = addresses->context;
    uint16_t routed[BATCH_MAX] = {0};
    uint8_t mac[MAC_SIZE];
    int n_routed = 0;
    int n_left = 0;

    for (int i = 0; i < n; i++) {
        uint16_t slot = slots[i];
        if (!interim_suits_vip(addresses->interim, slot)) {
            slots[n_left++] = slot;
            continue;
        }
        fence_map_prepare_interim_route(addresses->deps.map, slot);
        addresses->batch[n_routed] =
            make_address_request(addresses, slot, core_link_for(context->core, slot), mac);
        routed[n_routed++] = slot;
    }
    int n_done = netlink_add_interim_routes(context->netlink, addresses->batch, n_routed, BATCH_BUDGET_MS);
    for (int i = 0; i < n_routed; i++) {
        const struct addr *addr = &addresses->batch[i].address.addr;
        if (netlink_has_interim_route(context->netlink, addr)) {
            const struct event event = interim_make_kernel_event(context->netlink, addr);
            addresses->ops->after_add(addresses->ud, routed[i]); /* Replies may need a route or a rule. */
            context_post_result(context, &event);
            continue;
        }
        fence_map_address_changed(addresses->deps.map, addr);
        if (i < n_done) {
            slots[n_left++] = routed[i];
        }
    }
    return n_left;
}

/* Executes `n` additions. Returns how many items of addresses->batch have a result to report. */
static int execute_additions(struct addresses *addresses, const struct action *actions, int n)
{
    uint16_t slots[BATCH_MAX] = {0};

    for (int i = 0; i < n; i++) {
        slots[i] = actions[i].vip;
    }
    if (interim_begin_additions(addresses->interim, n)) {
        n = add_interim_routes(addresses, slots, n);
    }
    return add_address_batch(addresses, slots, n, addresses->batch);
}

unsigned addresses_execute_actions(struct addresses *addresses, const struct action *actions,
                                   unsigned n_actions)
{
    bool is_addition = actions[0].type == ACT_ADDR_ADD;
    unsigned n = 0;
    int n_done = 0;

    while (n < MIN(n_actions, BATCH_MAX) && actions[n].type == actions[0].type) {
        n++;
    }
    /* The core repeats its additions at every event, and preparing hundreds in vain would stall the loop. */
    if (is_addition && requester_has_overdue_request(addresses->context->requester)) {
        return n;
    }
    if (!is_addition) {
        n_done = remove_address_batch(addresses, actions, (int)n);
    } else if (!context_is_stopping(addresses->context)) {
        n_done = execute_additions(addresses, actions, (int)n);
    }
    FOR_FIRST(item, addresses->batch, n_done) {
        report_address_result(addresses, item, is_addition);
    }
    return n; /* The ownership state machine repeats the actions that did not fit into the time budget. */
}

/* ---------------------------------------------------------------- Start and stop */

struct addresses *addresses_new(const struct context *context, const struct addresses_deps *deps,
                                const struct addresses_ops *ops, void *ud)
{
    struct addresses *addresses = daemon_alloc(sizeof *addresses);

    addresses->context = context;
    addresses->deps = *deps;
    addresses->ops = ops;
    addresses->ud = ud;
    addresses->interim = interim_new(context, deps->fence, add_addresses_in_background, addresses);
    timer_init(&addresses->renew_timer, context, addresses);
    return addresses;
}

void addresses_free(struct addresses *addresses)
{
    interim_free(addresses->interim);
    free(addresses);
}

int addresses_open(struct addresses *addresses)
{
    static const struct announcer_ops OPS = {.may_claim = may_announce_vip,
                                             .send_probe = probe_for_conflict,
                                             .find_next_client = find_next_client};

    timer_start(&addresses->renew_timer, renew_next_batch, RENEW_BATCH_INTERVAL_MS);
    addresses->announcer = announcer_new(conflict_get_arp_queue(addresses->deps.conflict), &OPS, addresses);
    return addresses->announcer != nullptr ? 0 : -ENOMEM;
}

void addresses_close(struct addresses *addresses)
{
    announcer_free(addresses->announcer);
    addresses->announcer = nullptr;
}
