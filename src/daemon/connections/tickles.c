#include "daemon/connections/tickles.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/timer.h"
#include "io/net/tickle.h"

/* The first tickle ACKs are sent after this delay, so that the VIP's ARP or ND announcement reaches the
 * clients before them. */
#define FIRST_PASS_DELAY_MS 20
#define TICK_MS 10
#define TICKLES_PER_TICK 128
#define ENTRIES_PER_TICK 8192
#define NEVER UINT64_MAX

/* The pauses between the tickle ACKs of one connection. Linux replies to at most two a second. */
static const uint32_t RETRY_DELAYS_MS[] = {1000, 3000, 9000};

static_assert(CONNECTIONS_MAX > UINT16_MAX, "every index that a datagram can name is in the table");

struct remote_socket
{
    uint64_t due_ms;
    struct connection connection;
    uint8_t n_attempts;
    bool is_kept;
    bool is_used;
};

/* This node's copy of the socket table of another node. In its own slot, it has only the connections that it
 * has reset. */
struct remote_table
{
    struct remote_socket *entries; /* CONNECTIONS_MAX entries, or NULL */
    uint32_t end;                  /* one past the highest index that was ever used */
    uint32_t n_used;
};

/* The state of one pass over the socket tables of all nodes, which sends the tickle ACKs that are due.
 * A pass may take many timer ticks. */
struct tickle_pass
{
    bool is_running;
    int node;
    uint32_t index;
    uint64_t next_pass_ms;
    uint32_t n_first_tickles;
    uint32_t n_failed;
    int last_error;
};

struct tickles
{
    const struct context *context;
    const struct tickles_listener *listener;
    void *ud;
    struct timer timer;
    struct tickle_pass pass;
    int fds[2]; /* for IPv4 and IPv6; they are open only during a pass */
    bool has_stored_entries;
    uint64_t n_learned;
    uint64_t n_tickled;
    struct remote_table tables[NODES_MAX];
};

static void run_tickle_tick(void *ud);

/* Returns the slot of the VIP with the address `addr`, if this node holds that VIP and the VIP's settings
 * allow tickle ACKs. Returns SLOT_NONE otherwise. */
static int find_held_vip(const struct context *context, const struct addr *addr)
{
    int slot = table_vip_by_addr(context->table, addr);

    if (slot == SLOT_NONE) {
        return SLOT_NONE;
    }
    const struct vip *vip = &context->table->vips[slot];
    bool has_right = context_owns_vip(context, vip) || core_holds_by_link(context->core, slot);
    if (!has_right || vip->settings.no_reset || !context_host_has_vip(context, vip)) {
        return SLOT_NONE;
    }
    return slot;
}

/* Returns the interface that a connection with a link-local end needs, or 0 for any other connection. */
static unsigned find_scope_ifindex(const struct context *context, int slot,
                                   const struct connection *connection)
{
    if (!addr_is_link_local(&connection->local.addr) && !addr_is_link_local(&connection->remote.addr)) {
        return 0;
    }
    if (addr_zone(&connection->local.addr) != 0) {
        return (unsigned)netlink_zone_ifindex(context->netlink, &connection->local.addr);
    }
    const struct link *link = core_link_for(context->core, slot);
    if (!link) {
        return 0;
    }
    return netlink_index(context->netlink, link->name);
}

/* Returns how many variants of the tickle ACK the next attempt for `entry` sends. The first attempt sends
 * only one, which is enough for most clients. */
static unsigned count_tickle_segments(const struct remote_socket *entry)
{
    return entry->n_attempts == 0 ? 1 : TICKLE_VARIANTS;
}

/* Sends the client of one connection a tickle ACK, in one or several variants. Returns 0, or a negative errno
 * if no TCP segment could be sent. */
static int send_tickle(struct tickles *tickles, int slot, const struct remote_socket *entry)
{
    const struct connection *connection = &entry->connection;
    int *fd = &tickles->fds[connection->local.addr.family == 6];
    bool has_sent = false;
    int result = 0;

    if (*fd < 0) {
        *fd = tickle_open_socket(connection->local.addr.family);
    }
    if (*fd < 0) {
        return *fd;
    }
    unsigned ifindex = find_scope_ifindex(tickles->context, slot, connection);
    for (unsigned variant = 0; variant < count_tickle_segments(entry); variant++) {
        int err = tickle_send(*fd, connection, ifindex, variant);
        if (err < 0) {
            result = err; /* This host's own firewall may refuse some variants, and pass another. */
            continue;
        }
        has_sent = true;
    }
    return has_sent ? 0 : result;
}

static void close_sockets(struct tickles *tickles)
{
    FOR_ALL(fd, tickles->fds) {
        if (*fd >= 0) {
            close(*fd);
        }
        *fd = -1;
    }
}

static void clear_entry(struct remote_table *table, uint32_t index)
{
    if (index < table->end && table->entries[index].is_used) {
        table->entries[index].is_used = false;
        table->n_used--;
    }
}

/* Sends a tickle ACK for the connection that the running pass has reached, if one is due. Returns how many
 * TCP segments it has tried to send. */
static unsigned tickle_current_entry(struct tickles *tickles, uint64_t now_ms)
{
    struct tickle_pass *pass = &tickles->pass;
    struct remote_table *table = &tickles->tables[pass->node];
    struct remote_socket *entry = &table->entries[pass->index];

    if (!entry->is_used) {
        return 0;
    }
    int slot = find_held_vip(tickles->context, &entry->connection.local.addr);
    if (slot == SLOT_NONE) {
        return 0;
    }
    if (tickles->listener->defers_tickle(tickles->ud, pass->node, slot, entry->is_kept)) {
        return 0;
    }
    entry->is_kept = false; /* The client is about to be reset, even if the node returns. */
    if (now_ms < entry->due_ms) {
        pass->next_pass_ms = MIN(entry->due_ms, pass->next_pass_ms);
        return 0;
    }
    unsigned n_segments = count_tickle_segments(entry);
    int err = send_tickle(tickles, slot, entry);
    if (entry->n_attempts == 0) {
        pass->n_first_tickles++;
        tickles->n_tickled++;
    }
    if (entry->n_attempts < countof(RETRY_DELAYS_MS)) {
        entry->due_ms = now_ms + RETRY_DELAYS_MS[entry->n_attempts];
        entry->n_attempts++;
        pass->next_pass_ms = MIN(entry->due_ms, pass->next_pass_ms);
        return n_segments;
    }
    if (err < 0) { /* Only the failure of the last attempt is worth a warning. */
        pass->n_failed++;
        pass->last_error = err;
    }
    clear_entry(table, pass->index);
    return n_segments;
}

static void finish_tickle_pass(struct tickles *tickles, uint64_t now_ms)
{
    struct tickle_pass *pass = &tickles->pass;

    close_sockets(tickles);
    if (pass->n_first_tickles > 0) {
        log_write(LOG_TICKLED, "connections=%u", pass->n_first_tickles);
    }
    if (pass->n_failed > 0) {
        log_write(LOG_TICKLE_FAILED, "what=send connections=%u error=\"%s\"", pass->n_failed,
                  strerror(-pass->last_error));
    }
    for (int node = 0; node < NODES_MAX; node++) {
        if (tickles->tables[node].n_used == 0) {
            tickles_forget_node(tickles, node);
        }
    }
    pass->is_running = false;
    if (pass->next_pass_ms != NEVER) {
        timer_start(&tickles->timer, run_tickle_tick, MAX(pass->next_pass_ms, now_ms + TICK_MS) - now_ms);
    }
}

static void run_tickle_tick(void *ud)
{
    struct tickles *tickles = ud;
    struct tickle_pass *pass = &tickles->pass;
    uint64_t now_ms = daemon_now_ms();
    unsigned n_sent = 0;
    int n_visited = 0;

    if (!pass->is_running) {
        *pass = (struct tickle_pass){.is_running = true, .next_pass_ms = NEVER};
    }
    while (pass->node < NODES_MAX) {
        if (pass->index >= tickles->tables[pass->node].end) {
            pass->node++;
            pass->index = 0;
            continue;
        }
        if (n_sent >= TICKLES_PER_TICK || n_visited == ENTRIES_PER_TICK) {
            timer_start(&tickles->timer, run_tickle_tick, TICK_MS);
            return;
        }
        n_sent += tickle_current_entry(tickles, now_ms);
        n_visited++;
        pass->index++;
    }
    finish_tickle_pass(tickles, now_ms);
}

static void schedule_tickle_pass(struct tickles *tickles)
{
    if (tickles->pass.is_running) {
        tickles->pass.next_pass_ms = 0; /* The running pass may have missed entries that are due now. */
        return;
    }
    timer_start_unless_due_sooner(&tickles->timer, run_tickle_tick, FIRST_PASS_DELAY_MS);
}

void tickles_schedule_acks(struct tickles *tickles)
{
    if (tickles->has_stored_entries) {
        schedule_tickle_pass(tickles);
    }
}

/* Replaces the entry with that index. Returns 0 or -ENOMEM. */
static int store_entry(struct tickles *tickles, struct remote_table *table, uint32_t index,
                       const struct connection *connection, bool is_kept)
{
    if (!table->entries) {
        table->entries = calloc(CONNECTIONS_MAX, sizeof *table->entries);
    }
    if (!table->entries) {
        return -ENOMEM;
    }
    clear_entry(table, index);
    table->end = MAX(index + 1, table->end);
    table->entries[index] =
        (struct remote_socket){.connection = *connection, .is_kept = is_kept, .is_used = true};
    table->n_used++;
    tickles->has_stored_entries = true;
    if (find_held_vip(tickles->context, &connection->local.addr) != SLOT_NONE) {
        schedule_tickle_pass(tickles); /* This node got the VIP before it learned of the connection. */
    }
    return 0;
}

int tickles_store_connection_updates(struct tickles *tickles, int node, const struct flow_copy *updates,
                                     size_t n)
{
    struct remote_table *table = &tickles->tables[node];

    FOR_FIRST(update, updates, n) {
        uint32_t index = update->port;
        if (update->ended) {
            clear_entry(table, index);
            tickles->listener->entry_changed(tickles->ud, NULL);
            continue;
        }
        const struct connection connection = {.local = update->vip, .remote = update->client};
        int err = store_entry(tickles, table, index, &connection, update->kept);
        if (err < 0) {
            return err;
        }
        tickles->listener->entry_changed(tickles->ud, tickles_get_kept_connection(tickles, node, index));
        tickles->n_learned++;
    }
    return 0;
}

void tickles_store_own_connection(struct tickles *tickles, uint32_t index,
                                  const struct connection *connection)
{
    int self = context_own_slot(tickles->context);

    if (self == SLOT_NONE) {
        return;
    }
    if (connection == nullptr) {
        clear_entry(&tickles->tables[self], index);
        return;
    }
    /* Without memory, the client depends on the reset that the kernel has sent. */
    (void)store_entry(tickles, &tickles->tables[self], index, connection, false);
}

void tickles_forget_node(struct tickles *tickles, int node)
{
    bool had_entries = tickles->tables[node].n_used > 0;

    free(tickles->tables[node].entries);
    tickles->tables[node] = (struct remote_table){0};
    if (had_entries) {
        tickles->listener->table_cleared(tickles->ud, node);
    }
}

void tickles_set_listener(struct tickles *tickles, const struct tickles_listener *listener, void *ud)
{
    tickles->listener = listener;
    tickles->ud = ud;
}

uint32_t tickles_get_end_index(const struct tickles *tickles, int node)
{
    return tickles->tables[node].end;
}

const struct connection *tickles_get_kept_connection(const struct tickles *tickles, int node, uint32_t index)
{
    const struct remote_table *table = &tickles->tables[node];

    if (index >= table->end || !table->entries[index].is_used || !table->entries[index].is_kept) {
        return NULL;
    }
    return &table->entries[index].connection;
}

uint64_t tickles_count_learned(const struct tickles *tickles)
{
    return tickles->n_learned;
}

uint64_t tickles_count_tickled(const struct tickles *tickles)
{
    return tickles->n_tickled;
}

struct tickles *tickles_new(const struct context *context)
{
    struct tickles *tickles = daemon_alloc(sizeof *tickles);

    tickles->context = context;
    FOR_ALL(fd, tickles->fds) {
        *fd = -1;
    }
    timer_init(&tickles->timer, context, tickles);
    return tickles;
}

void tickles_free(struct tickles *tickles)
{
    close_sockets(tickles);
    FOR_ALL(table, tickles->tables) {
        free(table->entries);
    }
    free(tickles);
}
