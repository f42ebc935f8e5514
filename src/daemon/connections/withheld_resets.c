/* Empties the packet fence's map of withheld resets in paced passes; see withheld_resets.h. */

#include "daemon/connections/withheld_resets.h"

#include <stdlib.h>
#include <unistd.h>

#include "daemon/timer.h"
#include "io/fence/ebpf/kept.h"
#include "io/net/tickle.h"

#define TICK_MS 10
#define RESETS_PER_TICK 128
#define PAUSE_BETWEEN_PASSES_MS 100

struct withheld_resets
{
    const struct context *context;
    const struct packet_fence *fence;
    withheld_resets_must_wait *must_wait;
    void *ud;
    struct timer timer;
    bool needs_another_pass;
    bool has_skipped;
    struct connection last_skipped; /* The running pass continues after this entry, which is still there. */
    int fds[2];                     /* for IPv4 and IPv6; they are open only during a tick */
};

/* Errors are ignored, because the client's next retransmission gets a reset too. */
static void send_reset(struct withheld_resets *resets, const struct fence_withheld_reset *reset)
{
    uint8_t family = reset->connection.local.addr.family;
    int *fd = &resets->fds[family == 6];

    if (*fd < 0) {
        *fd = tickle_open_socket(family);
    }
    if (*fd >= 0) {
        (void)!tickle_send_reset(*fd, &reset->connection, reset->sequence);
    }
}

static void close_sockets(struct withheld_resets *resets)
{
    FOR_ALL(fd, resets->fds) {
        if (*fd >= 0) {
            close(*fd);
        }
        *fd = -1;
    }
}

/* Sends, discards or skips the next reset of the running pass. Returns false at the end of the pass. */
static bool handle_next_reset(struct withheld_resets *resets, struct fence *fence)
{
    const struct context *context = resets->context;
    struct fence_withheld_reset reset;

    if (!fence_find_withheld_reset(fence, resets->has_skipped ? &resets->last_skipped : NULL, &reset)) {
        return false;
    }
    int slot = table_vip_by_addr(context->table, &reset.connection.local.addr);
    bool is_held = slot != SLOT_NONE && context_host_has_vip(context, &context->table->vips[slot]);
    if (is_held && resets->must_wait(resets->ud, slot)) {
        resets->last_skipped = reset.connection;
        resets->has_skipped = true;
        resets->needs_another_pass = true;
        return true;
    }
    fence_delete_withheld_reset(fence, &reset.connection);
    if (is_held && !fence_has_kept_connection(fence, &reset.connection)) {
        send_reset(resets, &reset);
    }
    return true;
}

static void run_tick(void *ud)
{
    struct withheld_resets *resets = ud;
    struct fence *fence = packet_fence_get_ebpf(resets->fence);
    int n_handled = 0;

    if (fence == NULL || context_is_stopping(resets->context)) {
        return;
    }
    while (n_handled < RESETS_PER_TICK && handle_next_reset(resets, fence)) {
        n_handled++;
    }
    close_sockets(resets);
    if (n_handled == RESETS_PER_TICK) {
        timer_start(&resets->timer, run_tick, TICK_MS);
        return;
    }
    resets->has_skipped = false;
    if (resets->needs_another_pass) {
        resets->needs_another_pass = false;
        timer_start(&resets->timer, run_tick, PAUSE_BETWEEN_PASSES_MS);
    }
}

void withheld_resets_schedule(struct withheld_resets *resets)
{
    resets->needs_another_pass = true; /* A running pass may have gone past new entries. */
    timer_start_unless_due_sooner(&resets->timer, run_tick, TICK_MS);
}

struct withheld_resets *withheld_resets_new(const struct context *context, const struct packet_fence *fence,
                                            withheld_resets_must_wait *must_wait, void *ud)
{
    struct withheld_resets *resets = daemon_alloc(sizeof *resets);

    resets->context = context;
    resets->fence = fence;
    resets->must_wait = must_wait;
    resets->ud = ud;
    FOR_ALL(fd, resets->fds) {
        *fd = -1;
    }
    timer_init(&resets->timer, context, resets);
    return resets;
}

void withheld_resets_free(struct withheld_resets *resets)
{
    free(resets);
}
