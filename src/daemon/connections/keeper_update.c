/* Decides when the keeper updates its VIPs, and sums up their states; see keeper_private.h. */

#include "daemon/connections/keeper_private.h"
#include "table/vip/stateless.h"

/* The grace is renewed this often while a second holder is suspected. */
#define SECOND_HOLDER_RENEWAL_MS 500
#define TICK_MS 100
/* An update visits every VIP. The pause after it grows by 1 ms for this many VIPs. */
#define VIPS_PER_PAUSE_MS 100

static void update_vips(void *ud);

void keeper_schedule_update(struct keeper *keeper)
{
    uint64_t now_ms = daemon_now_ms();

    timer_start_unless_due_sooner(&keeper->timer, update_vips,
                                  MAX(keeper->paused_until_ms, now_ms + 1) - now_ms);
}

uint64_t keeper_measure_duration_ms(uint64_t *since_ms, bool is_true, uint64_t now_ms)
{
    if (!is_true) {
        *since_ms = 0;
        return 0;
    }
    if (*since_ms == 0) {
        *since_ms = now_ms;
    }
    return now_ms - *since_ms;
}

static void update_lost_nodes(struct keeper *keeper, uint64_t now_ms)
{
    const struct context *context = keeper->context;
    /* Without a quorum, the table does not show who has failed, however long this node's own lease lasts. */
    bool has_quorum = core_has_quorum(context->core, daemon_now());
    uint64_t lost_nodes = 0;

    for (int node = 0; node < NODES_MAX; node++) {
        const struct node *member = &context->table->nodes[node];
        bool is_absent = !has_quorum || !member->used || member->status != NODE_ADMITTED;
        if (!is_absent && keeper->absent_since_ms[node] != 0) {
            keeper->returned_ms[node] = now_ms;
        }
        if (keeper_measure_duration_ms(&keeper->absent_since_ms[node], is_absent, now_ms) >= KEEP_GRACE_MS) {
            lost_nodes |= UINT64_C(1) << node;
        }
    }
    if (lost_nodes != keeper->lost_nodes) {
        keeper->lost_nodes = lost_nodes;
        kept_entries_schedule_update(keeper->entries);
        tickles_schedule_acks(keeper->deps.tickles);
    }
}

/* Adds a VIP to the summary of all VIPs. Returns whether its state can change as time passes. */
static bool add_to_summary(struct keeper *keeper, int slot)
{
    const struct kept_vip *kept = &keeper->vips[slot];
    const struct vip *vip = &keeper->context->table->vips[slot];

    switch (kept->state) {
    case STATE_IDLE:
        return false;
    case STATE_HOLDING:
        keeper->holds_any = true;
        keeper->awaits_removal |= !context_owns_vip(keeper->context, vip);
        keeper->count.is_incomplete |= context_host_has_vip(keeper->context, vip);
        return kept->is_in_fence || kept->route != ROUTE_ABSENT || kept->bypass_ifindex != 0 ||
               keeper->awaits_removal;
    case STATE_KEEPING:
        keeper->keeps_any = true;
        if (socket_table_get_tracking(keeper->deps.sockets, slot) == TRACKING_KEPT) {
            keeper->count.n_connections += socket_table_count_kept(keeper->deps.sockets, slot);
        } else {
            keeper->count.is_incomplete = true;
        }
        return true;
    case STATE_RESETTING:
        keeper->count.is_incomplete = true;
        return true;
    }
    return false;
}

/* Deletes the port forwards that have outlasted a drain, so that the next drain does not wait for them again.
 * In all other cases they are left alone, as those of an exclusive VIP are. */
static void delete_timed_out_forwards(struct keeper *keeper)
{
    const struct socket_table *sockets = keeper->deps.sockets;

    if (!keeper->has_timeouts) {
        return;
    }
    for (uint32_t i = 0; i < socket_table_get_end_index(sockets); i++) {
        if (!socket_table_is_kept(sockets, i)) {
            continue;
        }
        const struct connection *connection = socket_table_get_connection(sockets, i);
        int slot = table_vip_by_addr(keeper->context->table, &connection->local.addr);
        if (slot != SLOT_NONE && keeper->vips[slot].has_timed_out) {
            resets_queue_port_forward(keeper->deps.resets, connection);
        }
    }
    keeper->has_timeouts = false;
    FOR_FIRST(kept, keeper->vips, keeper->vips_end) {
        kept->has_timed_out = false;
    }
}

static void update_vips(void *ud)
{
    struct keeper *keeper = ud;
    const struct context *context = keeper->context;
    int self = context_own_slot(context);
    uint64_t now_ms = daemon_now_ms();
    bool needs_tick = false;

    if (context_is_stopping(context)) {
        return;
    }
    bool is_draining =
        context->phase == PHASE_SHUTTING_DOWN || (self != SLOT_NONE && context->table->nodes[self].draining);
    (void)keeper_measure_duration_ms(&keeper->draining_since_ms, is_draining,
                                     now_ms); /* Its start is needed. */
    update_lost_nodes(keeper, now_ms);
    keeper_survey_table(keeper);
    keeper->n_route_requests = 0;
    keeper->count = (struct kept_count){.n_timed_out = is_draining ? keeper->count.n_timed_out : 0};
    keeper->holds_any = false;
    keeper->keeps_any = false;
    keeper->awaits_removal = false;
    for (int slot = 0; slot < MAX(context->table->vips_end, keeper->vips_end); slot++) {
        if (keeper_advance_vip(keeper, slot, now_ms)) {
            (void)keeper_advance_vip(keeper, slot, now_ms); /* A further change waits for the next update. */
        }
        keeper_update_fence_entry(keeper, slot);
        needs_tick |= add_to_summary(keeper, slot);
    }
    keeper->has_started = true;
    keeper->paused_until_ms = now_ms + (uint64_t)context->table->n_vips / VIPS_PER_PAUSE_MS;
    if (core_is_leased(context->core, daemon_now())) {
        keeper->was_absent_too_long = false;
    }
    if (needs_tick) {
        timer_start_unless_due_sooner(&keeper->timer, update_vips,
                                      TICK_MS + keeper->paused_until_ms - now_ms);
    }
    delete_timed_out_forwards(keeper);
    resets_poll(keeper->deps.resets);
    nat_exemptions_poll(keeper->exemptions);
}

/* Returns for how long this node has had no lease. Only the table knows that of the time before the start. */
static int64_t measure_own_absence_ms(const struct keeper *keeper)
{
    const struct context *context = keeper->context;
    int self = context_own_slot(context);

    if (keeper->has_had_lease) {
        return (int64_t)core_get_ms_without_lease(context->core, daemon_now());
    }
    if (self == SLOT_NONE || context->table->nodes[self].status == NODE_ADMITTED) {
        return 0;
    }
    return daemon_wall_ms() - context->table->nodes[self].since_ms;
}

/* A second holder accepts connections, whose clients return to this owner before it has learnt of them. */
static void begin_grace_for_second_holder(struct keeper *keeper)
{
    const struct context *context = keeper->context;
    time_ns suspected_at = core_get_second_holder_time(context->core);

    if (suspected_at < keeper->second_holder_time + SECOND_HOLDER_RENEWAL_MS * MS) {
        return;
    }
    keeper->second_holder_time = suspected_at;
    keeper_survey_table(keeper);
    for (int slot = 0; slot < keeper->vips_end; slot++) {
        const struct vip *vip = &context->table->vips[slot];

        if (keeper->vips[slot].state == STATE_HOLDING && context_owns_vip(context, vip) &&
            !keeper_has_limit(keeper, slot)) {
            keeper_extend_grace(keeper, slot, KEEP_PLANNED_GRACE_MS);
        }
    }
}

void keeper_poll(struct keeper *keeper)
{
    const struct context *context = keeper->context;
    bool has_table_changed = keeper->table_changed != context->table->changed;

    if (keeper->definitions_index != table_get_definitions_index(context->table)) {
        keeper->definitions_index = table_get_definitions_index(context->table);
        keeper->has_stateless_vips = stateless_is_used(context->table);
    }
    if (!context->caught_up) {
        keeper->count.is_incomplete = keeper->has_stateless_vips;
        return;
    }
    if (!keeper->has_stateless_vips && keeper->vips_end == 0) {
        keeper->has_started = true;
        keeper->count.is_incomplete = false;
        nat_exemptions_poll(keeper->exemptions);
        return;
    }
    begin_grace_for_second_holder(keeper);
    keeper->has_had_lease |= core_is_leased(context->core, daemon_now());
    keeper->was_absent_too_long |= measure_own_absence_ms(keeper) >= KEEP_GRACE_MS;
    if (keeper->has_started && !has_table_changed && !keeper->awaits_removal &&
        !keeper->was_absent_too_long) {
        return;
    }
    if (has_table_changed) {
        keeper->table_changed = context->table->changed;
        kept_entries_schedule_update(keeper->entries); /* A node's MAC address may have changed. */
    }
    if (daemon_now_ms() < keeper->paused_until_ms) {
        keeper_schedule_update(keeper);
        return;
    }
    update_vips(keeper);
}

struct kept_count keeper_get_count(const struct keeper *keeper)
{
    return keeper->count;
}
