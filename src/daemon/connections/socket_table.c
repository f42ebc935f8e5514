#include "daemon/connections/socket_table.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/connections/kept_needs.h"
#include "daemon/connections/port_forwards.h"
#include "daemon/timer.h"
#include "table/format.h"
#include "table/keeping.h"
#include "table/stateless.h"

#define ROUND_INTERVAL_MS 1000
#define ROUND_INTERVAL_MAX_MS 10000
#define PAUSE_PER_SCAN_TIME 100 /* The scans use at most 1 % of a processor. */
/* A drain waits for the end of kept connections, so they are scanned more often. */
#define KEPT_ROUND_INTERVAL_MS 250
#define KEPT_PAUSE_PER_SCAN_TIME 20
/* A handshake that takes longer after a move is probably a scan or a flood, and must not delay a drain. */
#define HANDSHAKE_MS 4000
#define NS_PER_MS 1000000
/*
 * The connections of a VIP that has left are kept for this long. Their resets may not have reached the
 * clients, and the VIP may have no next owner yet.
 */
#define LEFT_VIP_KEEP_MS 120000
#define BITSET_WORDS (CONNECTIONS_MAX / 64)

struct local_socket
{
    struct connection connection;
    bool is_used;
    bool is_kept;
    bool is_abandoned; /* The connection could not work without the VIP. */
    bool is_inner;     /* A port forward leads to this socket, and has its own entry. */
    uint16_t vip;      /* the slot of the VIP with the local address */
};

/* The worker job that compares the kernel's sockets with the table. */
struct scan_job
{
    struct job job;

    /* The following fields are the scan's input. The event loop does not change them while the job is
     * pending. */
    const struct local_socket *entries;
    uint32_t end;
    bool is_forced; /* The sockets are listed even if the kernel's counters have not changed. */
    uint32_t n_addrs;
    struct addr addrs[VIPS_MAX];
    bool has_departed_vip;
    bool with_handshakes;
    uint32_t n_stateless_addrs;
    uint32_t n_kept_addrs;
    struct addr stateless_addrs[VIPS_MAX]; /* of the VIPs whose tracking is not ordinary */
    struct addr kept_addrs[VIPS_MAX];      /* of those among them that have left */
    struct kept_needs *needs;              /* describes those, and has results too */
    uint32_t n_unkept_addrs;
    struct addr unkept_addrs[VIPS_MAX]; /* of the VIPs that have just left, and keep no connections */

    /* The scan stores its results in the following fields. */
    struct connection_counters counters;
    bool has_listed;
    int err;
    struct connection_list added;
    struct connection_list forwards_from_owner; /* see struct port_forwards */
    uint64_t is_open[BITSET_WORDS];             /* bit set of the entries whose connections still exist */
    uint64_t is_abandoned[BITSET_WORDS];        /* bit set of the open ones that this scan has given up */
    uint64_t is_inner[BITSET_WORDS];            /* bit set of the sockets to which a port forward leads */
    uint64_t cpu_time_ns;
};

struct socket_table
{
    const struct context *context;
    const struct socket_table_ops *ops;
    void *ud;
    struct timer timer;
    uint64_t table_changed; /* the cluster table's `changed` when the VIPs were last collected */
    uint64_t standby_nodes;
    uint64_t departure_ms;   /* when a scan for a departed VIP began last */
    uint64_t next_expiry_ms; /* when the entries of a VIP that has left are due to be removed, or 0 */
    int last_logged_error;
    bool has_logged_overflow;
    bool has_stateless_vips;
    bool has_tracking_changed; /* since the VIPs were last collected */
    bool is_scan_urgent;
    void (*on_scanned)(void *ud);
    void *listener_ud;
    uint8_t tracking[VIPS_MAX]; /* enum socket_tracking */
    uint64_t
        is_scan_outdated[VIPS_MAX / 64]; /* the VIPs whose tracking has changed since they were collected */
    uint64_t is_source[VIPS_MAX / 64];   /* see socket_table_is_source() */
    uint64_t awaits_forwards[VIPS_MAX / 64]; /* see socket_table_add_port_forwards() */
    uint32_t n_kept[VIPS_MAX];
    uint32_t end;
    struct scan_job scan;
    uint64_t left_ms[VIPS_MAX]; /* when a scan first found that the VIP is not this node's any more, or 0 */
    struct local_socket entries[CONNECTIONS_MAX];
};

/* ---------------------------------------------------- Scanning the kernel's sockets, on the worker thread */

/* Compares the table's entries with the connections that the kernel has listed in `scan->added`. An entry
 * that is in the list is marked as open and removed from the list, so only new connections remain there. */
static void match_entries_with_kernel_sockets(struct scan_job *scan)
{
    struct connection_list *list = &scan->added;
    uint64_t is_known[BITSET_WORDS] = {0};
    uint32_t n_added = 0;

    qsort(list->items, list->n_items, sizeof *list->items, connections_compare);
    for (uint32_t i = 0; i < scan->end; i++) {
        if (!scan->entries[i].is_used) {
            continue;
        }
        const struct connection *found = bsearch(&scan->entries[i].connection, list->items, list->n_items,
                                                 sizeof *list->items, connections_compare);
        if (found) {
            bitset_assign(scan->is_open, (int)i, true);
            bitset_assign(is_known, (int)(found - list->items), true);
        }
    }
    for (uint32_t i = 0; i < list->n_items; i++) {
        if (!bitset_test(is_known, (int)i)) {
            list->items[n_added++] = list->items[i];
        }
    }
    list->n_items = n_added;
}

/* Reads the kernel's counters. Returns whether a connection may have begun or ended since the last call. */
static bool update_connection_counters(struct scan_job *scan)
{
    const struct connection_counters previous = scan->counters;

    if (connections_read_counters(&scan->counters) < 0) {
        return true;
    }
    return memcmp(&previous, &scan->counters, sizeof previous) != 0;
}

/* Appends a list to scan->added, and takes its items. */
static int append_list(struct scan_job *scan, struct connection_list more)
{
    struct connection_list *all = &scan->added;

    if (all->items == NULL) {
        *all = more;
        return 0;
    }
    AUTO_FREE struct connection *items = more.items;
    uint32_t n_appended = MIN(more.n_items, CONNECTIONS_MAX - all->n_items);
    all->n_omitted += more.n_omitted + more.n_items - n_appended;
    if (n_appended == 0) {
        return 0;
    }
    struct connection *grown = reallocarray(all->items, all->n_items + n_appended, sizeof *grown);
    if (grown == NULL) {
        return -ENOMEM;
    }
    memcpy(grown + all->n_items, items, n_appended * sizeof *grown);
    all->items = grown;
    all->n_items += n_appended;
    return 0;
}

/* Lists the sockets of `n` addresses with `list_connections`, and appends them to scan->added. */
static int append_connections(struct scan_job *scan, struct addr *addrs, uint32_t n,
                              int (*list_connections)(struct addr *addrs, uint32_t n,
                                                      struct connection_list *ret))
{
    struct connection_list more;

    if (n == 0) {
        return 0;
    }
    int err = list_connections(addrs, n, &more);
    if (err < 0) {
        return err;
    }
    return append_list(scan, more);
}

static void mark_inner_sockets(struct scan_job *scan, const struct connection_list *inner)
{
    if (inner->n_items == 0) {
        return;
    }
    for (uint32_t i = 0; i < scan->end; i++) {
        const struct connection *found = bsearch(&scan->entries[i].connection, inner->items, inner->n_items,
                                                 sizeof *inner->items, connections_compare);
        bitset_assign(scan->is_inner, (int)i, found != NULL);
    }
}

/* Appends the port forwards of VIPs that keep no connections, so that their clients get tickle ACKs. */
static int append_unkept_forwards(struct scan_job *scan)
{
    struct port_forwards forwards;

    int err = port_forwards_list(scan->needs, scan->unkept_addrs, scan->n_unkept_addrs, false, &forwards);
    if (err < 0) {
        return err;
    }
    free(forwards.inner.items);
    free(forwards.from_owner.items);
    return append_list(scan, forwards.outer);
}

static int list_all_connections(struct scan_job *scan)
{
    int err = append_connections(scan, scan->addrs, scan->n_addrs, connections_list_established);
    if (err < 0) {
        return err;
    }
    err = append_connections(scan, scan->stateless_addrs, scan->n_stateless_addrs,
                             scan->with_handshakes ? connections_list_open : connections_list_synchronized);
    if (err < 0) {
        return err;
    }
    struct port_forwards forwards;
    err = port_forwards_list(scan->needs, scan->kept_addrs, scan->n_kept_addrs, scan->with_handshakes,
                             &forwards);
    if (err < 0) {
        return err;
    }
    mark_inner_sockets(scan, &forwards.inner);
    free(forwards.inner.items);
    scan->forwards_from_owner = forwards.from_owner;
    err = append_list(scan, forwards.outer);
    if (err < 0) {
        return err;
    }
    return append_unkept_forwards(scan);
}

/* Resets the kept connections that cannot work without their VIP. */
static int abandon_hopeless_connections(struct scan_job *scan)
{
    int err = kept_needs_begin_pass(scan->needs);

    if (err < 0) {
        return err;
    }
    for (uint32_t i = 0; i < scan->end; i++) {
        if (scan->entries[i].is_kept && bitset_test(scan->is_open, (int)i)) {
            bool may_stay = kept_needs_judge_connection(scan->needs, &scan->entries[i].connection);
            bitset_assign(scan->is_abandoned, (int)i, !may_stay);
        }
    }
    kept_needs_end_pass(scan->needs);
    return 0;
}

/* Resets the connections of departed VIPs for which the table has no room. */
static void reset_omitted_connections(struct scan_job *scan)
{
    struct connections_result result; /* After a failure, the VIP's holder resets a client that sends. */

    qsort(scan->added.items, scan->added.n_items, sizeof *scan->added.items, connections_compare);
    connections_reset_except(scan->kept_addrs, scan->n_kept_addrs, &scan->added, &result);
}

static void socket_scan_run(void *data)
{
    struct scan_job *scan = data;
    uint64_t begin_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID);

    scan->err = 0;
    scan->has_listed = update_connection_counters(scan) || scan->is_forced ||
                       scan->n_kept_addrs > 0; /* The counters omit port forwards and closing sockets. */
    if (scan->has_listed) {
        memset(scan->is_open, 0, sizeof scan->is_open);
        memset(scan->is_abandoned, 0, sizeof scan->is_abandoned);
        memset(scan->is_inner, 0, sizeof scan->is_inner);
        scan->err = list_all_connections(scan);
        if (scan->err == 0 && scan->has_departed_vip && scan->added.n_omitted > 0) {
            reset_omitted_connections(scan);
        }
        if (scan->added.n_items > 0) {
            match_entries_with_kernel_sockets(scan);
        }
        if (scan->err == 0 && scan->n_kept_addrs > 0) {
            scan->err = abandon_hopeless_connections(scan);
        }
    }
    scan->cpu_time_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID) - begin_ns;
}

/* ---------------------------------------------- Applying a scan's results to the table, on the event loop */

/* Returns whether this node tracks the TCP connections on the VIP, so that the VIP's next owner can send
 * their clients tickle ACKs. */
static bool should_track_vip_connections(const struct context *context, const struct vip *vip)
{
    /* The connections of a VIP that every node announces do not end when its owner changes. */
    return vip_is_there(vip) && context_owns_vip(context, vip) && !vip->settings.no_reset &&
           !vip_is_everywhere(vip);
}

static bool has_departed(enum socket_tracking tracking)
{
    return tracking != TRACKING_ORDINARY && tracking != TRACKING_HELD;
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
    uint64_t candidates = 0;

    table->table_changed = context->table->changed;
    table->standby_nodes = 0;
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
            candidates |= UINT64_C(1) << slot;
        }
    }
    FOR_USED_VIPS(slot, vip, context->table) {
        uint64_t standby_nodes = vip->settings.nodes == 0 ? candidates : candidates & vip->settings.nodes;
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

/* Returns whether an entry that the scan has not found must stay, because its VIP has left only recently. */
static bool must_keep_entry(struct socket_table *table, const struct local_socket *entry, uint64_t now_ms)
{
    const struct vip *vip = &table->context->table->vips[entry->vip];
    uint64_t *left_ms = &table->left_ms[entry->vip];

    if (has_departed(table->tracking[entry->vip]) && !entry->is_abandoned) {
        return false; /* The connection has ended in the ordinary way. */
    }
    if (!vip_is_there(vip) || !addr_equal(&vip->address.addr, &entry->connection.local.addr) ||
        context_owns_vip(table->context, vip)) {
        return false;
    }
    if (*left_ms == 0) {
        *left_ms = now_ms;
    }
    uint64_t expiry_ms = *left_ms + LEFT_VIP_KEEP_MS;
    if (now_ms >= expiry_ms) {
        return false;
    }
    if (table->next_expiry_ms == 0 || expiry_ms < table->next_expiry_ms) {
        table->next_expiry_ms = expiry_ms;
    }
    return true;
}

/* Returns whether this node serves an open connection even without its VIP. */
static bool can_keep_connection(const struct socket_table *table, const struct local_socket *entry)
{
    return table->tracking[entry->vip] != TRACKING_ORDINARY && !entry->is_abandoned;
}

/* Returns whether the entry stands for a client's connection that this node keeps. */
static bool is_kept_for_client(const struct local_socket *entry)
{
    return entry->is_kept && !entry->is_inner;
}

static void set_entry_flags(struct socket_table *table, uint32_t index, bool is_kept, bool is_inner)
{
    struct local_socket *entry = &table->entries[index];

    if (entry->is_kept == is_kept && entry->is_inner == is_inner) {
        return;
    }
    if (is_kept_for_client(entry)) {
        table->n_kept[entry->vip]--;
    }
    entry->is_kept = is_kept;
    entry->is_inner = is_inner;
    if (is_kept_for_client(entry)) {
        table->n_kept[entry->vip]++;
    }
    table->ops->entry_changed(table->ud, index);
}

static void remove_closed_entries(struct socket_table *table)
{
    uint64_t now_ms = daemon_now_ms();

    table->next_expiry_ms = 0;
    for (uint32_t i = 0; i < table->end; i++) {
        struct local_socket *entry = &table->entries[i];
        if (!entry->is_used) {
            continue;
        }
        entry->is_abandoned |= bitset_test(table->scan.is_abandoned, (int)i);
        if (table->tracking[entry->vip] == TRACKING_HELD) {
            entry->is_abandoned = false; /* A new connection may get the same ports. */
        }
        if (bitset_test(table->is_scan_outdated, entry->vip)) {
            continue;
        }
        bool is_open = bitset_test(table->scan.is_open, (int)i);
        /* A socket that has closed before the VIP had its local route could not send its reset. */
        if (!is_open && has_departed(table->tracking[entry->vip]) &&
            table->tracking[entry->vip] != TRACKING_KEPT) {
            entry->is_abandoned = true;
        }
        set_entry_flags(table, i, is_open && can_keep_connection(table, entry),
                        bitset_test(table->scan.is_inner, (int)i));
        if (is_open) {
            table->left_ms[entry->vip] = 0;
        } else if (!must_keep_entry(table, entry, now_ms)) {
            entry->is_used = false;
            table->ops->entry_changed(table->ud, i);
        }
    }
    while (table->end > 0 && !table->entries[table->end - 1].is_used) {
        table->end--;
    }
}

/* Such a connection is listed only for its tickle ACKs. If it were kept even for a moment, its client could
 * get a reply, and then wait without retransmitting anything. */
static bool is_forward_from_owner(const struct scan_job *scan, const struct connection *connection)
{
    const struct connection_list *list = &scan->forwards_from_owner;

    return list->n_items > 0 &&
           bsearch(connection, list->items, list->n_items, sizeof *list->items, connections_compare) != NULL;
}

/* Adds each new connection to the socket table, at the lowest free index. Returns the number of connections
 * that were left out because the table is full. */
static uint32_t add_new_entries(struct socket_table *table)
{
    const struct connection_list *added = &table->scan.added;
    uint32_t index = 0;

    for (uint32_t i = 0; i < added->n_items; i++) {
        int slot = table_vip_by_addr(table->context->table, &added->items[i].local.addr);
        if (slot == SLOT_NONE || bitset_test(table->is_scan_outdated, slot)) {
            continue;
        }
        if (has_departed(table->tracking[slot]) && table->tracking[slot] != TRACKING_DEPARTED) {
            continue; /* The set is fixed. */
        }
        while (index < CONNECTIONS_MAX && table->entries[index].is_used) {
            index++;
        }
        if (index == CONNECTIONS_MAX) {
            return added->n_items - i;
        }
        table->entries[index] =
            (struct local_socket){.connection = added->items[i],
                                  .is_used = true,
                                  .is_abandoned = is_forward_from_owner(&table->scan, &added->items[i]),
                                  .vip = (uint16_t)slot};
        table->left_ms[slot] = 0;
        table->end = MAX(index + 1, table->end);
        set_entry_flags(table, index, can_keep_connection(table, &table->entries[index]), false);
        table->ops->entry_changed(table->ud, index);
    }
    return 0;
}

/* Records what this scan has found out about each departed VIP. */
static void advance_departures(struct socket_table *table)
{
    for (int slot = 0; slot < table->context->table->vips_end; slot++) {
        if (!has_departed(table->tracking[slot]) || bitset_test(table->is_scan_outdated, slot)) {
            continue;
        }
        if (kept_needs_is_source(table->scan.needs, slot)) {
            bitset_assign(table->is_source, slot, true);
        }
        if (table->tracking[slot] == TRACKING_DEPARTED) {
            table->tracking[slot] = TRACKING_LISTED;
        } else if (table->tracking[slot] == TRACKING_ROUTED) {
            table->tracking[slot] = TRACKING_KEPT;
        }
    }
    table->scan.has_departed_vip = false;
}

/* Records that this scan has listed the port forwards that were awaited. One scan is enough, because a VIP
 * that has left gets no new ones. */
static void finish_awaited_forwards(struct socket_table *table)
{
    for (int slot = 0; slot < table->context->table->vips_end; slot++) {
        if (table->tracking[slot] != TRACKING_HELD && !bitset_test(table->is_scan_outdated, slot)) {
            bitset_assign(table->awaits_forwards, slot, false);
        }
    }
    table->scan.n_unkept_addrs = 0;
}

static void log_abandoned_connections(const struct kept_needs *needs)
{
    for (int verdict = VERDICT_KEEP + 1; verdict < CONNECTION_VERDICTS_N; verdict++) {
        uint32_t n = kept_needs_count_verdicts(needs, verdict);
        if (n > 0) {
            log_write(LOG_CONNECTIONS_NOT_KEPT, "connections=%u why=\"%s\"", n,
                      keep_describe_verdict(verdict));
        }
    }
}

static void socket_table_apply_scan(struct socket_table *table)
{
    struct scan_job *scan = &table->scan;

    if (scan->err < 0) {
        if (scan->err != table->last_logged_error) {
            log_write(LOG_TICKLE_FAILED, "what=list error=\"%s\"", strerror(-scan->err));
        }
        table->last_logged_error = scan->err;
        return;
    }
    remove_closed_entries(table);
    scan->is_forced = false;
    uint32_t n_omitted = add_new_entries(table) + scan->added.n_omitted;
    if (scan->has_departed_vip && n_omitted > 0) {
        log_write(LOG_KEEPING_FAILED,
                  "what=list connections=%u error=\"the node has more than %u connections\"", n_omitted,
                  CONNECTIONS_MAX);
    }
    finish_awaited_forwards(table);
    if (scan->n_kept_addrs > 0) {
        log_abandoned_connections(scan->needs);
        advance_departures(table);
    }
    if (n_omitted > 0 && !table->has_logged_overflow) {
        log_write(LOG_TICKLE_FAILED,
                  "what=list connections=%u error=\"the node has more than %u connections\"", n_omitted,
                  CONNECTIONS_MAX);
        table->has_logged_overflow = true;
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
    if (scan->n_addrs == 0 && scan->n_unkept_addrs == 0 && table->end == 0 && !table->has_stateless_vips) {
        return;
    }
    if (table->next_expiry_ms != 0 && daemon_now_ms() >= table->next_expiry_ms) {
        scan->is_forced = true;
    }
    if (scan->has_departed_vip) {
        table->departure_ms = daemon_now_ms();
    }
    scan->with_handshakes = scan->n_kept_addrs == 0 || daemon_now_ms() < table->departure_ms + HANDSHAKE_MS;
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

    if (scan->has_listed) {
        socket_table_apply_scan(table);
    }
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

    if (!context->caught_up || context_is_stopping(context) || context->table->format < TICKLES_FORMAT) {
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

bool socket_table_needs_forwarding(const struct socket_table *table, uint32_t index)
{
    return is_kept_for_client(&table->entries[index]);
}

uint32_t socket_table_count_kept(const struct socket_table *table, int slot)
{
    return table->n_kept[slot];
}

bool socket_table_is_source(const struct socket_table *table, int slot)
{
    return bitset_test(table->is_source, slot);
}

/* Discards what a running scan finds for the VIP, and schedules another scan. */
static void rescan_vip(struct socket_table *table, int slot, bool is_urgent)
{
    table->has_tracking_changed = true;
    bitset_assign(table->is_scan_outdated, slot, true);
    table->is_scan_urgent |= is_urgent;
    if (!job_is_pending(&table->scan.job)) {
        timer_start_unless_due_sooner(&table->timer, begin_socket_scan,
                                      table->is_scan_urgent ? 0 : ROUND_INTERVAL_MS);
    }
}

void socket_table_add_port_forwards(struct socket_table *table, int slot)
{
    bitset_assign(table->awaits_forwards, slot, true);
    if (!has_departed(table->tracking[slot])) { /* Otherwise a scan that lists them is due already. */
        rescan_vip(table, slot, true);
    }
}

bool socket_table_owes_scan(const struct socket_table *table)
{
    return table->is_scan_urgent || (job_is_pending(&table->scan.job) && table->scan.n_unkept_addrs > 0);
}

void socket_table_set_tracking(struct socket_table *table, int slot, enum socket_tracking tracking)
{
    if (table->tracking[slot] == tracking) {
        return;
    }
    table->tracking[slot] = (uint8_t)tracking;
    if (!has_departed(tracking)) {
        bitset_assign(table->is_source, slot, false);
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
    free(table->scan.added.items);
    free(table->scan.forwards_from_owner.items);
    kept_needs_free(table->scan.needs);
    free(table);
}
