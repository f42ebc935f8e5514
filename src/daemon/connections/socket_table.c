/* Decides which VIPs the socket table tracks, and when it is scanned; see socket_table.h. */

#include "daemon/connections/socket_table.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/connections/socket_table_private.h"
#include "table/vip/keeping.h"
#include "table/vip/stateless.h"

#define ROUND_INTERVAL_MS 1000
#define ROUND_INTERVAL_MAX_MS 10000
#define PAUSE_PER_SCAN_TIME 100 /* The scans use at most 1 % of a processor. */
/* A drain waits for the end of kept connections, so they are scanned more often. */
#define KEPT_ROUND_INTERVAL_MS 250
#define KEPT_PAUSE_PER_SCAN_TIME 20
/* A handshake that takes longer after a move is probably a scan or a flood, and must not delay a drain. */
#define HANDSHAKE_MS 4000
#define NS_PER_MS 1000000

/* Returns whether this node tracks the TCP connections on the VIP, so that the VIP's next owner can send
 * their clients tickle ACKs. */
static bool should_track_vip_connections(const struct context *context, const struct vip *vip)
{
    /* The connections of a VIP that every node announces do not end when its owner changes. */
    return vip_is_there(vip) && context_owns_vip(context, vip) && !vip->settings.no_reset &&
           !vip_is_everywhere(vip);
}

static void collect_stateless_vip(struct socket_table *table, int slot)
{
    const struct addr *addr = context_vip_addr(table->context, slot);
    enum socket_tracking tracking = table->tracking[slot];
    struct scan_job *scan = &table->scan;

    scan->stateless_addrs[scan->n_stateless_addrs++] = *addr;
    if (!has_departed(tracking)) {
        return;
    }
    scan->kept_addrs[scan->n_kept_addrs++] = *addr;
    scan->has_departed_vip |= tracking == TRACKING_DEPARTED;
    kept_needs_add_vip(scan->needs, table->context, slot,
                       tracking == TRACKING_ROUTED || tracking == TRACKING_KEPT);
}

static void collect_unkept_vip(struct socket_table *table, int slot)
{
    const struct vip *vip = &table->context->table->vips[slot];

    if (vip_is_there(vip) && !context_owns_vip(table->context, vip)) {
        table->scan.unkept_addrs[table->scan.n_unkept_addrs++] = vip->address.addr;
    }
}

/* Collects the addresses of the VIPs whose connections are tracked, and the set of the other nodes that may
 * hold those VIPs. */
static void collect_tracked_vips(struct socket_table *table)
{
    const struct context *context = table->context;
    struct scan_job *scan = &table->scan;

    table->table_changed = context->table->changed;
    table->candidates = 0;
    if (table->end == 0) {
        table->standby_nodes = 0; /* Otherwise the entries may belong to a VIP that has left. */
    }
    scan->n_addrs = 0;
    scan->n_stateless_addrs = 0;
    scan->n_kept_addrs = 0;
    scan->n_unkept_addrs = 0;
    scan->has_departed_vip = false;
    kept_needs_clear(scan->needs);
    table->has_stateless_vips = false;
    if (table->has_tracking_changed) {
        table->has_tracking_changed = false;
        memset(table->is_scan_outdated, 0, sizeof table->is_scan_outdated);
    }
    scan->is_forced = true;
    FOR_OTHERS(slot, node, context) {
        if (!node->witness) {
            table->candidates |= UINT64_C(1) << slot;
        }
    }
    FOR_USED_VIPS(slot, vip, context->table) {
        uint64_t standby_nodes = get_standby_nodes(table, vip);
        if (keeping_suits_vip(context->table, vip)) {
            table->has_stateless_vips = true;
            table->standby_nodes |= standby_nodes;
        }
        if (table->tracking[slot] != TRACKING_ORDINARY) {
            collect_stateless_vip(table, slot);
        } else if (standby_nodes != 0 && should_track_vip_connections(context, vip)) {
            scan->addrs[scan->n_addrs++] = vip->address.addr;
            table->standby_nodes |= standby_nodes;
        } else if (bitset_test(table->awaits_forwards, slot)) {
            collect_unkept_vip(table, slot);
        }
        if (stateless_applies_to_vip(context->table, vip) && vip->prev == context_own_slot(context)) {
            table->standby_nodes |= standby_nodes; /* Its port forwards may be the first entries. */
        }
    }
    if (scan->n_kept_addrs > 0 || scan->n_unkept_addrs > 0) {
        kept_needs_copy_cluster(scan->needs, context);
    }
}

static void begin_socket_scan(void *ud)
{
    struct socket_table *table = ud;
    struct scan_job *scan = &table->scan;

    table->is_scan_urgent = false;
    if (table->table_changed != table->context->table->changed || table->has_tracking_changed) {
        collect_tracked_vips(table);
    }
    scan->resets = table->waiting_resets;
    scan->has_resets = scan->resets.n_items > 0;
    table->waiting_resets = (struct connection_list){};
    bool has_work = scan->n_addrs > 0 || scan->n_unkept_addrs > 0 || scan->has_resets;
    if (!has_work && table->end == 0 && !table->has_stateless_vips) {
        return;
    }
    if (scan->has_resets || (table->next_expiry_ms != 0 && daemon_now_ms() >= table->next_expiry_ms)) {
        scan->is_forced = true;
    }
    if (scan->has_departed_vip) {
        table->departure_ms = daemon_now_ms();
        scan->probes = (struct forward_probes){0};
    }
    scan->since_departure_ms = daemon_now_ms() - table->departure_ms;
    scan->with_handshakes = scan->n_kept_addrs == 0 || scan->since_departure_ms < HANDSHAKE_MS;
    scan->end = table->end;
    worker_queue(table->context->workers[WORKER_TABLES], &scan->job);
}

static uint64_t compute_pause_ms(const struct socket_table *table)
{
    uint64_t scan_time_ns = table->scan.cpu_time_ns;

    if (table->is_scan_urgent) {
        return 0;
    }
    if (table->scan.n_kept_addrs > 0) {
        return MAX(scan_time_ns * KEPT_PAUSE_PER_SCAN_TIME / NS_PER_MS, KEPT_ROUND_INTERVAL_MS);
    }
    return MAX(scan_time_ns * PAUSE_PER_SCAN_TIME / NS_PER_MS, ROUND_INTERVAL_MS);
}

static void finish_socket_scan(void *ud)
{
    struct socket_table *table = ud;
    struct scan_job *scan = &table->scan;

    if (scan->has_resets) {
        socket_table_apply_resets(table);
    }
    if (scan->has_listed) {
        socket_table_apply_scan(table);
    }
    free(scan->resets.items);
    scan->resets = (struct connection_list){};
    free(scan->added.items);
    scan->added = (struct connection_list){0};
    free(scan->forwards_from_owner.items);
    scan->forwards_from_owner = (struct connection_list){0};
    table->ops->round_done(table->ud);
    table->on_scanned(table->listener_ud);
    timer_start(&table->timer, begin_socket_scan, MIN(compute_pause_ms(table), ROUND_INTERVAL_MAX_MS));
}

void socket_table_poll(struct socket_table *table)
{
    const struct context *context = table->context;

    if (!context->caught_up || context_is_stopping(context)) {
        return;
    }
    if (table->table_changed != context->table->changed && !timer_is_active(&table->timer) &&
        !job_is_pending(&table->scan.job)) {
        timer_start(&table->timer, begin_socket_scan, ROUND_INTERVAL_MS);
    }
}

const struct connection *socket_table_get_connection(const struct socket_table *table, uint32_t index)
{
    return table->entries[index].is_used ? &table->entries[index].connection : NULL;
}

bool socket_table_is_kept(const struct socket_table *table, uint32_t index)
{
    return table->entries[index].is_kept;
}

uint32_t socket_table_count_kept(const struct socket_table *table, int slot)
{
    return table->n_kept[slot];
}

bool socket_table_is_vip_needed(const struct socket_table *table, int slot)
{
    return bitset_test(table->is_needed, slot);
}

static void schedule_scan(struct socket_table *table, bool is_urgent)
{
    table->is_scan_urgent |= is_urgent;
    if (!job_is_pending(&table->scan.job)) {
        timer_start_unless_due_sooner(&table->timer, begin_socket_scan,
                                      table->is_scan_urgent ? 0 : ROUND_INTERVAL_MS);
    }
}

/* Discards what a running scan finds for the VIP, and schedules another scan. */
static void rescan_vip(struct socket_table *table, int slot, bool is_urgent)
{
    table->has_tracking_changed = true;
    bitset_assign(table->is_scan_outdated, slot, true);
    schedule_scan(table, is_urgent);
}

void socket_table_add_resets(struct socket_table *table, struct connection_list *connections)
{
    int err = connections_append(&table->waiting_resets, connections);

    if (err < 0) {
        log_write(LOG_TICKLE_FAILED, "what=list error=\"%s\"", strerror(-err));
    }
    schedule_scan(table, true);
}

void socket_table_add_port_forwards(struct socket_table *table, int slot)
{
    bitset_assign(table->awaits_forwards, slot, true);
    if (!has_departed(table->tracking[slot])) { /* Otherwise a scan that lists them is due already. */
        rescan_vip(table, slot, true);
    }
}

void socket_table_retain_closed(struct socket_table *table, uint64_t until_ms)
{
    table->retain_until_ms = until_ms;
}

bool socket_table_owes_scan(const struct socket_table *table)
{
    const struct scan_job *scan = &table->scan;

    return table->is_scan_urgent ||
           (job_is_pending(&scan->job) && (scan->n_unkept_addrs > 0 || scan->has_resets));
}

void socket_table_set_tracking(struct socket_table *table, int slot, enum socket_tracking tracking)
{
    if (table->tracking[slot] == tracking) {
        return;
    }
    table->tracking[slot] = (uint8_t)tracking;
    if (!has_departed(tracking)) {
        bitset_assign(table->is_needed, slot, false);
    }
    rescan_vip(table, slot, tracking != TRACKING_HELD); /* The holder waits for the result. */
}

enum socket_tracking socket_table_get_tracking(const struct socket_table *table, int slot)
{
    return (enum socket_tracking)table->tracking[slot];
}

void socket_table_set_listener(struct socket_table *table, void (*on_scanned)(void *ud), void *ud)
{
    table->on_scanned = on_scanned;
    table->listener_ud = ud;
}

bool socket_table_has_stateless_vips(const struct socket_table *table)
{
    return table->has_stateless_vips;
}

uint32_t socket_table_get_end_index(const struct socket_table *table)
{
    return table->end;
}

uint64_t socket_table_get_standby_nodes(const struct socket_table *table)
{
    return table->standby_nodes;
}

struct socket_table *socket_table_new(const struct context *context, const struct socket_table_ops *ops,
                                      void *ud)
{
    struct socket_table *table = daemon_alloc(sizeof *table);

    table->context = context;
    table->ops = ops;
    table->ud = ud;
    table->scan.job =
        (struct job){.work = socket_scan_run, .data = &table->scan, .done = finish_socket_scan, .ud = table};
    table->scan.entries = table->entries;
    table->scan.needs = kept_needs_new();
    timer_init(&table->timer, context, table);
    return table;
}

void socket_table_close(struct socket_table *table)
{
    worker_cancel(table->context->workers[WORKER_TABLES], &table->scan.job);
}

void socket_table_free(struct socket_table *table)
{
    free(table->waiting_resets.items);
    free(table->scan.resets.items);
    free(table->scan.added.items);
    free(table->scan.forwards_from_owner.items);
    kept_needs_free(table->scan.needs);
    free(table);
}
