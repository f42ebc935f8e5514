/* Copies kept connections into the packet fence; see kept_entries.h. A pass compares each index of each
 * socket table with a record of what the fence has got for it. */

#include "daemon/connections/kept_entries.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/fnv.h"
#include "daemon/timer.h"

/* A batch takes about a millisecond of the event loop. */
#define BATCH_COST_MAX 8192
#define WRITE_COST 32 /* The comparison of one index costs 1. */
#define PAUSE_MS 1

struct written_entry
{
    struct connection connection;
    uint64_t path_hash;
    uint16_t slot;
    bool is_used;
};

struct written_table
{
    struct written_entry *entries; /* CONNECTIONS_MAX entries, or NULL */
    uint32_t end;
    uint32_t n_used;
};

/* The result of ops->find_path(). Consecutive entries are mostly of one VIP. */
struct cached_path
{
    int slot;
    bool exists;
    struct fence_kept_path path;
    uint64_t hash;
};

struct kept_entries
{
    const struct context *context;
    const struct packet_fence *fence;
    const struct kept_entries_ops *ops;
    void *ud;
    struct timer timer;
    bool is_running;
    bool needs_another_pass;
    bool have_vips_changed;
    int last_err;
    int node;
    uint32_t index;
    uint32_t cost; /* of the running batch */
    struct written_table tables[NODES_MAX];
    uint32_t n_of_vip[VIPS_MAX];
};

/* A connection may move to another index, or be listed by two nodes. The tag says which one the fence has. */
static uint64_t make_tag(const struct kept_entries *entries)
{
    return (uint64_t)entries->node * CONNECTIONS_MAX + entries->index;
}

static void delete_current_entry(struct kept_entries *entries)
{
    struct written_table *table = &entries->tables[entries->node];
    struct written_entry *written = &table->entries[entries->index];

    fence_delete_kept_connection(packet_fence_get_ebpf(entries->fence), &written->connection,
                                 make_tag(entries));
    written->is_used = false;
    table->n_used--;
    entries->n_of_vip[written->slot]--;
    entries->have_vips_changed |= entries->n_of_vip[written->slot] == 0;
    entries->cost += WRITE_COST;
}

static int add_current_entry(struct kept_entries *entries, const struct connection *connection,
                             const struct cached_path *cached)
{
    struct written_table *table = &entries->tables[entries->node];
    bool is_own = entries->node == context_own_slot(entries->context);

    entries->cost += WRITE_COST;
    if (table->entries == NULL) {
        table->entries = calloc(CONNECTIONS_MAX, sizeof *table->entries);
    }
    if (table->entries == NULL) {
        return -ENOMEM;
    }
    int err = fence_set_kept_connection(packet_fence_get_ebpf(entries->fence), connection,
                                        is_own ? NULL : &cached->path, make_tag(entries));
    if (err < 0) {
        return err;
    }
    table->entries[entries->index] = (struct written_entry){.connection = *connection,
                                                            .path_hash = cached->hash,
                                                            .slot = (uint16_t)cached->slot,
                                                            .is_used = true};
    table->end = MAX(entries->index + 1, table->end);
    table->n_used++;
    entries->have_vips_changed |= entries->n_of_vip[cached->slot] == 0;
    entries->n_of_vip[cached->slot]++;
    return 0;
}

/* Returns the connection that the fence needs for the current index, or NULL. */
static const struct connection *find_wanted_connection(struct kept_entries *entries,
                                                       struct cached_path *cached)
{
    const struct connection *connection =
        entries->ops->get_connection(entries->ud, entries->node, entries->index);

    if (connection == NULL) {
        return NULL;
    }
    int slot = table_vip_by_addr(entries->context->table, &connection->local.addr);
    if (slot == SLOT_NONE) {
        return NULL;
    }
    if (slot != cached->slot) {
        *cached = (struct cached_path){.slot = slot};
        cached->exists = entries->ops->find_path(entries->ud, entries->node, slot, &cached->path);
        cached->hash = fnv64_update(FNV64_OFFSET_BASIS, &cached->path, sizeof cached->path);
    }
    return cached->exists ? connection : NULL;
}

static void update_current_entry(struct kept_entries *entries, struct cached_path *cached)
{
    const struct written_table *table = &entries->tables[entries->node];
    const struct connection *wanted = find_wanted_connection(entries, cached);

    if (entries->index < table->end && table->entries[entries->index].is_used) {
        const struct written_entry *written = &table->entries[entries->index];
        if (wanted != NULL && written->path_hash == cached->hash &&
            endpoint_equal(&written->connection.local, &wanted->local) &&
            endpoint_equal(&written->connection.remote, &wanted->remote)) {
            return;
        }
        delete_current_entry(entries);
    }
    if (wanted == NULL) {
        return;
    }
    int err = add_current_entry(entries, wanted, cached);
    if (err < 0 && err != entries->last_err) {
        log_write(LOG_KEEPING_FAILED, "what=fence error=\"%s\"", strerror(-err));
        entries->last_err = err;
    }
}

/* Continues the pass over the current node's table. Returns whether it has reached the end. */
static bool update_current_table(struct kept_entries *entries)
{
    struct written_table *table = &entries->tables[entries->node];
    uint32_t end = MAX(entries->ops->get_end_index(entries->ud, entries->node), table->end);
    struct cached_path cached = {.slot = SLOT_NONE};

    for (; entries->index < end; entries->index++) {
        if (entries->cost >= BATCH_COST_MAX) {
            return false;
        }
        entries->cost++;
        update_current_entry(entries, &cached);
    }
    if (table->n_used == 0) {
        free(table->entries);
        *table = (struct written_table){0};
    }
    return true;
}

static void run_batch(void *ud)
{
    struct kept_entries *entries = ud;

    if (context_is_stopping(entries->context)) {
        return;
    }
    entries->cost = 0;
    while (entries->node < NODES_MAX && update_current_table(entries)) {
        entries->node++;
        entries->index = 0;
    }
    if (entries->node == NODES_MAX) {
        entries->node = 0;
        entries->is_running = entries->needs_another_pass;
        entries->needs_another_pass = false;
    }
    if (entries->is_running) {
        timer_start(&entries->timer, run_batch, PAUSE_MS);
    }
    if (entries->have_vips_changed) {
        entries->have_vips_changed = false;
        entries->ops->vips_changed(entries->ud);
    }
}

void kept_entries_schedule_update(struct kept_entries *entries)
{
    if (entries->is_running) {
        entries->needs_another_pass = true;
        return;
    }
    entries->is_running = true;
    timer_start(&entries->timer, run_batch, NEXT_TURN);
}

bool kept_entries_include_vip(const struct kept_entries *entries, int slot)
{
    return entries->n_of_vip[slot] > 0;
}

bool kept_entries_include_node(const struct kept_entries *entries, int node)
{
    return entries->tables[node].n_used > 0;
}

struct kept_entries *kept_entries_new(const struct context *context, const struct packet_fence *fence,
                                      const struct kept_entries_ops *ops, void *ud)
{
    struct kept_entries *entries = daemon_alloc(sizeof *entries);

    entries->context = context;
    entries->fence = fence;
    entries->ops = ops;
    entries->ud = ud;
    timer_init(&entries->timer, context, entries);
    return entries;
}

void kept_entries_free(struct kept_entries *entries)
{
    FOR_ALL(table, entries->tables) {
        free(table->entries);
    }
    free(entries);
}
