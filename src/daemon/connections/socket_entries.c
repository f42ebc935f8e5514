/* Applies a scan's results to the entries of the socket table, on the event loop. */

#include <stdlib.h>
#include <string.h>

#include "daemon/connections/socket_table_private.h"

/*
 * The connections of a VIP that has left are kept until it has had another owner for this long. Their resets
 * may not have reached the clients.
 */
#define LEFT_VIP_KEEP_MS 120000
/* Closed connections of a VIP that is here, or that has no owner, must leave room for open ones. */
#define RETAINING_END_MAX (CONNECTIONS_MAX / 2)

/* Returns whether that time is still to come. If so, a scan is due then. */
static bool await_expiry(struct socket_table *table, uint64_t expiry_ms, uint64_t now_ms)
{
    if (now_ms >= expiry_ms) {
        return false;
    }
    if (table->next_expiry_ms == 0 || expiry_ms < table->next_expiry_ms) {
        table->next_expiry_ms = expiry_ms;
    }
    return true;
}

/* Returns whether an entry that the scan has not found must stay, because its client may have got no reset.
 */
static bool must_keep_entry(struct socket_table *table, const struct local_socket *entry, uint64_t now_ms)
{
    const struct vip *vip = &table->context->table->vips[entry->vip];
    uint64_t *left_ms = &table->left_ms[entry->vip];

    if (has_departed(table->tracking[entry->vip]) && !entry->is_abandoned) {
        return false; /* The connection has ended in the ordinary way. */
    }
    if (has_departed(table->tracking[entry->vip]) && table->scan.added.n_omitted > 0) {
        return false; /* The table is full, and the connections that are still open need the room. */
    }
    if (!vip_is_there(vip) || !addr_equal(&vip->address.addr, &entry->connection.local.addr)) {
        return false;
    }
    if (context_owns_vip(table->context, vip)) {
        return table->end <= RETAINING_END_MAX && await_expiry(table, table->retain_until_ms, now_ms);
    }
    if (vip->owner == SLOT_NONE && table->end <= RETAINING_END_MAX) {
        *left_ms = 0;
        return true;
    }
    if (*left_ms == 0) {
        *left_ms = now_ms;
    }
    return await_expiry(table, *left_ms + LEFT_VIP_KEEP_MS, now_ms);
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

static void remove_entry(struct socket_table *table, uint32_t index)
{
    struct local_socket *entry = &table->entries[index];

    /* If the VIP has returned, this node may have yet to send the tickle ACKs. */
    if (entry->is_reset && !context_owns_vip(table->context, &table->context->table->vips[entry->vip])) {
        table->ops->tickle_owed(table->ud, index, nullptr);
    }
    entry->is_used = false;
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
            remove_entry(table, i);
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

/* Fills the lowest free index from `first` on. Returns that index, or CONNECTIONS_MAX if the table is full.
 */
static uint32_t insert_entry(struct socket_table *table, uint32_t first, const struct local_socket *entry)
{
    uint32_t index = first;

    while (index < CONNECTIONS_MAX && table->entries[index].is_used) {
        index++;
    }
    if (index == CONNECTIONS_MAX) {
        return index;
    }
    table->entries[index] = *entry;
    table->left_ms[entry->vip] = 0;
    table->end = MAX(index + 1, table->end);
    table->ops->entry_changed(table->ud, index);
    return index;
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
        const struct local_socket entry = {.connection = added->items[i],
                                           .is_used = true,
                                           .is_abandoned =
                                               is_forward_from_owner(&table->scan, &added->items[i]),
                                           .vip = (uint16_t)slot};
        index = insert_entry(table, index, &entry);
        if (index == CONNECTIONS_MAX) {
            return added->n_items - i;
        }
        set_entry_flags(table, index, can_keep_connection(table, &entry), false);
    }
    return 0;
}

/* Any node that may hold the VIP next must know of the connection, and that includes this node. */
static void record_reset(struct socket_table *table, uint32_t index)
{
    struct local_socket *entry = &table->entries[index];

    entry->is_reset = true;
    table->standby_nodes |= get_standby_nodes(table, &table->context->table->vips[entry->vip]);
    table->ops->tickle_owed(table->ud, index, &entry->connection);
}

void socket_table_apply_resets(struct socket_table *table)
{
    const struct scan_job *scan = &table->scan;
    uint32_t index = 0;

    for (uint32_t i = 0; i < scan->end; i++) {
        if (bitset_test(scan->is_reset, (int)i)) {
            record_reset(table, i);
        }
    }
    FOR_FIRST(connection, scan->resets.items, scan->resets.n_items) {
        int slot = table_vip_by_addr(table->context->table, &connection->local.addr);
        if (slot == SLOT_NONE) {
            continue;
        }
        const struct local_socket entry = {
            .connection = *connection, .is_used = true, .is_abandoned = true, .vip = (uint16_t)slot};
        index = insert_entry(table, index, &entry);
        if (index == CONNECTIONS_MAX) {
            return;
        }
        record_reset(table, index);
    }
}

/* Records what this scan has found out about each departed VIP. */
static void advance_departures(struct socket_table *table)
{
    for (int slot = 0; slot < table->context->table->vips_end; slot++) {
        if (!has_departed(table->tracking[slot]) || bitset_test(table->is_scan_outdated, slot)) {
            continue;
        }
        if (kept_needs_is_vip_needed(table->scan.needs, slot)) {
            bitset_assign(table->is_needed, slot, true);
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

void socket_table_apply_scan(struct socket_table *table)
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

bool socket_table_needs_forwarding(const struct socket_table *table, uint32_t index)
{
    return is_kept_for_client(&table->entries[index]);
}
