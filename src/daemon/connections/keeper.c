/* Creates the keeper, and answers the modules that it connects; see keeper.h. */

#include "daemon/connections/keeper.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/connections/keeper_private.h"

/* A grace does not end this soon after a keeper has reported more. */
#define GRACE_AFTER_UPDATE_MS 1000

/* ---------------------------------------------------------------- Callbacks of the other modules */

static uint32_t get_end_index(void *ud, int node)
{
    const struct keeper *keeper = ud;

    if (node == context_own_slot(keeper->context)) {
        return keeper->keeps_any ? socket_table_get_end_index(keeper->deps.sockets) : 0;
    }
    return keeper->holds_any ? tickles_get_end_index(keeper->deps.tickles, node) : 0;
}

static const struct connection *get_connection(void *ud, int node, uint32_t index)
{
    const struct keeper *keeper = ud;

    if (node != context_own_slot(keeper->context)) {
        return tickles_get_kept_connection(keeper->deps.tickles, node, index);
    }
    if (!socket_table_is_kept(keeper->deps.sockets, index)) {
        return NULL;
    }
    return socket_table_get_connection(keeper->deps.sockets, index);
}

static bool find_path(void *ud, int node, int slot, struct fence_kept_path *ret_path)
{
    const struct keeper *keeper = ud;
    const struct context *context = keeper->context;
    const struct kept_vip *kept = &keeper->vips[slot];

    if (node == context_own_slot(context)) {
        return kept->state == STATE_KEEPING && kept->route == ROUTE_PRESENT;
    }
    if (kept->state != STATE_HOLDING || has_bit(keeper->lost_nodes, node)) {
        return false;
    }
    const struct link *own = core_link_for(context->core, slot);
    const struct link *other = keeping_find_link(context->table, node, &context->table->vips[slot]);
    if (own == NULL || other == NULL) {
        return false;
    }
    ret_path->ifindex = netlink_index(context->netlink, own->name);
    memcpy(ret_path->own_mac, own->mac, MAC_SIZE);
    memcpy(ret_path->keeper_mac, other->mac, MAC_SIZE);
    return true;
}

static void on_kernel_changed(void *ud)
{
    keeper_schedule_update(ud);
}

static void on_sockets_scanned(void *ud)
{
    struct keeper *keeper = ud;

    if (keeper->keeps_any) {
        kept_entries_schedule_update(keeper->entries);
        keeper_schedule_update(keeper);
    }
}

static bool defers_tickle(void *ud, int node, int slot, bool is_kept)
{
    const struct keeper *keeper = ud;
    struct fence_kept_path path;

    return keeper->vips[slot].grace_end_ms != 0 || (is_kept && find_path(ud, node, slot, &path));
}

/* The former owner's own time without a lease begins later than the grace, if the failover was early. */
static bool may_learn_of_connections(void *ud, int slot)
{
    const struct keeper *keeper = ud;
    int node = (int)keeper->context->table->vips[slot].prev;

    if (keeper->vips[slot].grace_end_ms != 0) {
        return true;
    }
    if (node == SLOT_NONE) {
        return false;
    }
    if (keeper->absent_since_ms[node] != 0) {
        return daemon_now_ms() < keeper->absent_since_ms[node] + KEEP_GRACE_MS;
    }
    return daemon_now_ms() < keeper->returned_ms[node] + GRACE_AFTER_UPDATE_MS;
}

static void on_remote_entry_changed(void *ud, const struct connection *kept)
{
    struct keeper *keeper = ud;

    if (!keeper->holds_any) {
        return;
    }
    kept_entries_schedule_update(keeper->entries);
    int slot = kept != NULL ? table_vip_by_addr(keeper->context->table, &kept->local.addr) : SLOT_NONE;
    if (slot == SLOT_NONE || keeper->vips[slot].grace_end_ms == 0) {
        return;
    }
    if (keeper->vips[slot].grace_end_ms < daemon_now_ms() + GRACE_AFTER_UPDATE_MS) {
        keeper_extend_grace(keeper, slot, 2 * (uint64_t)GRACE_AFTER_UPDATE_MS);
    }
}

/* The node sends its table anew, and the connections must not be reset meanwhile. */
static void on_remote_table_cleared(void *ud, int node)
{
    struct keeper *keeper = ud;

    if (!kept_entries_include_node(keeper->entries, node) || context_is_stopping(keeper->context)) {
        return;
    }
    for (int slot = 0; slot < keeper->vips_end; slot++) {
        if (keeper->vips[slot].state == STATE_HOLDING && kept_entries_include_vip(keeper->entries, slot)) {
            keeper_extend_grace(keeper, slot, KEEP_GRACE_MS);
        }
    }
    kept_entries_schedule_update(keeper->entries);
}

/* ---------------------------------------------------------------- Start and stop */

struct keeper *keeper_new(const struct context *context, const struct keeper_deps *deps)
{
    static const struct kept_entries_ops ENTRIES_OPS = {.get_end_index = get_end_index,
                                                        .get_connection = get_connection,
                                                        .find_path = find_path,
                                                        .vips_changed = on_kernel_changed};
    static const struct tickles_listener TICKLES_LISTENER = {.defers_tickle = defers_tickle,
                                                             .entry_changed = on_remote_entry_changed,
                                                             .table_cleared = on_remote_table_cleared};
    struct keeper *keeper = daemon_alloc(sizeof *keeper);

    keeper->context = context;
    keeper->deps = *deps;
    keeper->entries = kept_entries_new(context, deps->fence, &ENTRIES_OPS, keeper);
    keeper->exemptions = nat_exemptions_new(context, on_kernel_changed, keeper);
    keeper->withheld_resets = withheld_resets_new(context, deps->fence, may_learn_of_connections, keeper);
    timer_init(&keeper->timer, context, keeper);
    timer_init(&keeper->probe_timer, context, keeper);
    tickles_set_listener(deps->tickles, &TICKLES_LISTENER, keeper);
    socket_table_set_listener(deps->sockets, on_sockets_scanned, keeper);
    return keeper;
}

void keeper_close(struct keeper *keeper)
{
    /* The local routes have gone with the addresses. After a restart, the next daemon deletes the bypasses.
     */
    if (!keeper->context->is_restart) {
        FOR_FIRST(kept, keeper->vips, keeper->vips_end) {
            keeper->n_route_requests = 0;
            keeper_remove_bypass(keeper, kept);
        }
    }
    nat_exemptions_close(keeper->exemptions);
}

void keeper_free(struct keeper *keeper)
{
    withheld_resets_free(keeper->withheld_resets);
    nat_exemptions_free(keeper->exemptions);
    kept_entries_free(keeper->entries);
    free(keeper);
}
