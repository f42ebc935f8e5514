/* Replaces the interim routes of VIPs with addresses; see interim.h.
 *
 * Two cursors pass over the table. The first adds addresses, and the second follows it and deletes routes.
 * Only the netlink cache records which VIPs have a route, so a VIP that is released meanwhile needs no
 * handling here. Passes repeat until no route is left. */

#include "daemon/vip/interim.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/timer.h"
#include "table/vip/units.h"
#include "table/vip/vip_texts.h"

#define DIRECT_ADDRESSES_MAX 64 /* For so few VIPs, routes would save no noticeable time. */
#define BATCH_MIN 8
#define PAUSE_MS 4
/* The addresses wait 1 ms for this many new routes. Further routes go first, and so do the returning clients,
 * from whom the daemon's real-time threads would take a processor. */
#define ROUTES_PER_WAIT_MS 32
#define DELETION_BUDGET_MS 4
/* The core visits all VIPs whenever some have become held, so it learns of them only this often. */
#define REPORT_INTERVAL_MS 100

struct interim
{
    const struct context *context;
    const struct packet_fence *fence;
    interim_add_addresses_fn *add_addresses;
    void *ud;
    struct timer timer;
    bool is_running;
    bool has_new_batch; /* The core has requested a large batch since the timer last fired. */
    int n_new_routes;   /* in large batches, since the last work on addresses */
    int next_added_slot;
    int next_deleted_slot;
    int batch_size;
    uint64_t report_due_ms;
    uint64_t table_changed; /* table->changed as of `group_needs_addresses` */
    bool group_needs_addresses[GROUPS_MAX];
    struct netlink_item deletions[INTERIM_BATCH_MAX];
};

/* ---------------------------------------------------------------- Which VIPs get a route */

/* Returns whether the VIP has a feature that depends on its address, or on being held. */
static bool needs_address_at_once(const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];

    if (!vip_is_announced(vip) || vip->settings.vmac || addr_zone(&vip->address.addr) != 0) {
        return true;
    }
    if (vip->settings.source || vip->settings.source_subnet ||
        table_get_vip_string(table, vip, VIP_SET_ROUTE)[0] != '\0') {
        return true;
    }
    return units_follow_vip(table, vip) || table_service_of_vip(table, slot) != NULL;
}

/* The units or routes of one VIP may use all addresses of its group. */
static void find_groups_that_need_addresses(struct interim *interim)
{
    const struct table *table = interim->context->table;

    interim->table_changed = table->changed;
    memset(interim->group_needs_addresses, 0, sizeof interim->group_needs_addresses);
    FOR_USED_VIPS(slot, vip, table) {
        if (vip->group != SLOT_NONE && needs_address_at_once(table, slot)) {
            interim->group_needs_addresses[vip->group] = true;
        }
    }
}

bool interim_suits_vip(const struct interim *interim, int slot)
{
    const struct table *table = interim->context->table;
    const struct vip *vip = &table->vips[slot];

    assert(interim->table_changed == table->changed);
    if (vip->group != SLOT_NONE) {
        return !interim->group_needs_addresses[vip->group];
    }
    return !needs_address_at_once(table, slot);
}

/* ---------------------------------------------------------------- Replacing routes with addresses */

enum next_step
{
    STEP_NONE,
    STEP_ADD_ADDRESS,
    STEP_AWAIT_ADDRESS,
    STEP_DELETE_ROUTE,
};

static enum next_step find_next_step(const struct context *context, int slot)
{
    const struct vip *vip = &context->table->vips[slot];

    if (!vip->used || !netlink_has_interim_route(context->netlink, &vip->address.addr)) {
        return STEP_NONE;
    }
    if (!context_may_hold(context, slot)) {
        return STEP_NONE; /* The core removes the route, unless the packet fence opens again. */
    }
    const struct link *link = core_link_for(context->core, slot);
    if (link == NULL || !link->up) {
        return STEP_DELETE_ROUTE;
    }
    const struct mirror_address *entry = mirror_find(netlink_mirror(context->netlink), &vip->address.addr);
    if (entry == NULL || !entry->marked) {
        return STEP_ADD_ADDRESS;
    }
    /* An IPv6 address works only once a work queue has sent its notification, which has the creation time. */
    bool is_pending = entry->addr.family == 6 && (entry->born == 0 || entry->tentative);
    return is_pending ? STEP_AWAIT_ADDRESS : STEP_DELETE_ROUTE;
}

struct event interim_make_kernel_event(const struct netlink *netlink, const struct addr *addr)
{
    bool is_overdue = netlink_comes(netlink, addr);
    bool has_route = netlink_has_interim_route(netlink, addr);

    return (struct event){.type = EV_KERNEL,
                          .kernel = {.addr = *addr,
                                     .present = netlink_has(netlink, addr),
                                     .late = is_overdue || has_route,
                                     .interim = has_route && !is_overdue}};
}

/* Returns whether there was an address to add. */
static bool add_next_addresses(struct interim *interim)
{
    uint16_t slots[INTERIM_BATCH_MAX];
    int slot = interim->next_added_slot;
    int n = 0;

    for (; slot < interim->context->table->vips_end && n < interim->batch_size; slot++) {
        if (find_next_step(interim->context, slot) == STEP_ADD_ADDRESS) {
            slots[n++] = (uint16_t)slot;
        }
    }
    interim->next_added_slot = slot;
    if (n == 0) {
        return false;
    }
    int n_done = interim->add_addresses(interim->ud, slots, n);
    if (n_done < n) {
        interim->next_added_slot = slots[n_done];
    }
    interim->batch_size = MIN(2 * n_done + BATCH_MIN, INTERIM_BATCH_MAX);
    return true;
}

/* Returns whether there was a route to delete. */
static bool delete_next_routes(struct interim *interim)
{
    const struct context *context = interim->context;
    uint16_t slots[INTERIM_BATCH_MAX];
    int slot = interim->next_deleted_slot;
    int n = 0;

    for (; slot < interim->next_added_slot && n < INTERIM_BATCH_MAX; slot++) {
        enum next_step step = find_next_step(context, slot);
        if (step == STEP_AWAIT_ADDRESS) {
            break;
        }
        if (step == STEP_DELETE_ROUTE) {
            interim->deletions[n].address = context->table->vips[slot].address;
            slots[n++] = (uint16_t)slot;
        }
    }
    int n_done = netlink_del_interim_routes(context->netlink, interim->deletions, n, DELETION_BUDGET_MS);
    interim->next_deleted_slot = n_done < n ? slots[n_done] : slot;

    /* The netlink cache reports these changes too, but the core would take a whole step for each. */
    for (int i = 0; i < n_done; i++) {
        struct event event = interim_make_kernel_event(context->netlink, &interim->deletions[i].address.addr);
        event.kernel.more = i + 1 < n_done;
        context_post_result(context, &event);
    }
    return n > 0;
}

/* Makes one batch of changes. Returns whether the next one can follow at once. */
static bool advance_pass(struct interim *interim)
{
    int vips_end = interim->context->table->vips_end;

    if (interim->next_added_slot >= vips_end || daemon_now_ms() >= interim->report_due_ms) {
        if (delete_next_routes(interim)) {
            return true;
        }
        interim->report_due_ms = daemon_now_ms() + REPORT_INTERVAL_MS;
    }
    if (interim->next_deleted_slot >= vips_end) {
        interim->next_added_slot = 0;
        interim->next_deleted_slot = 0;
        return false;
    }
    return add_next_addresses(interim);
}

static void on_timer(void *ud)
{
    struct interim *interim = ud;
    const struct context *context = interim->context;
    bool continues = false;

    if (context_is_stopping(context) || !netlink_has_any_interim_route(context->netlink)) {
        interim->is_running = false;
        interim->n_new_routes = 0;
        return;
    }
    if (interim->has_new_batch) {
        interim->has_new_batch = false;
        timer_start(&interim->timer, on_timer,
                    PAUSE_MS + (uint64_t)interim->n_new_routes / ROUTES_PER_WAIT_MS);
        return;
    }
    if (!requester_has_overdue_request(context->requester)) {
        interim->n_new_routes = 0;
        continues = advance_pass(interim);
    }
    timer_start(&interim->timer, on_timer, continues ? NEXT_TURN : PAUSE_MS);
}

bool interim_begin_additions(struct interim *interim, int n)
{
    const struct table *table = interim->context->table;

    if (n <= DIRECT_ADDRESSES_MAX && !interim->is_running) {
        return false;
    }
    /* A route has no lifetime, and only the eBPF fence reliably outlasts a daemon that has died. */
    if (packet_fence_get_ebpf(interim->fence) == NULL || packet_fence_has_fault(interim->fence)) {
        return false;
    }
    if (interim->table_changed != table->changed) {
        find_groups_that_need_addresses(interim);
    }
    if (n > DIRECT_ADDRESSES_MAX) {
        interim->has_new_batch = true;
        /* The core repeats what has not fit into the time budget, so the sum needs a limit. */
        interim->n_new_routes = MIN(interim->n_new_routes + n, (int)table->n_vips);
    }
    if (!interim->is_running) {
        interim->is_running = true;
        interim->next_added_slot = 0;
        interim->next_deleted_slot = 0;
        interim->batch_size = DIRECT_ADDRESSES_MAX;
        timer_start(&interim->timer, on_timer, NEXT_TURN);
    }
    return true;
}

/* ---------------------------------------------------------------- Start and stop */

struct interim *interim_new(const struct context *context, const struct packet_fence *fence,
                            interim_add_addresses_fn *add_addresses, void *ud)
{
    struct interim *interim = daemon_alloc(sizeof *interim);

    interim->context = context;
    interim->fence = fence;
    interim->add_addresses = add_addresses;
    interim->ud = ud;
    timer_init(&interim->timer, context, interim);
    return interim;
}

void interim_free(struct interim *interim)
{
    free(interim);
}
