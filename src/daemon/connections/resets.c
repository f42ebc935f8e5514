/* Resets the connections of VIPs that are about to move away, as the core asks, and those that are left after a move.
 *
 * Happy path: what the core asked for in one iteration of the loop is one sweep over the sockets of the host, by a thread; when it is over
 * each VIP is reported, and the core has its address removed at once. Failure modes: this kernel cannot, or the sockets cannot
 * be listed (reported all the same, told); the core waits no longer (the sweep goes on, but a socket without its address
 * cannot send a RST). So the connections of every sweep go into the socket table, and the VIP's next holder sends their clients tickle ACKs. */

#include "daemon/connections/resets.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/heap.h"
#include "daemon/connections/port_forwards.h"
#include "io/net/connections.h"

struct asked
{
    uint16_t vip;
    uint64_t moved; /* 0: the VIP has departed, and the core does not wait */
    struct addr addr;
    bool is_skipped;
};

/* Resets the connections of `n_addrs` addresses. */
struct sweep_job
{
    struct job job;
    struct connections_result result;
    struct connection_list connections; /* those that it has reset */
    uint32_t n_addrs;
    struct addr addrs[VIPS_MAX];
    struct connection_list forwards; /* Their conntrack entries are deleted. */
};

struct resets
{
    const struct context *context;
    struct socket_table *sockets;
    uint64_t n_reset;     /* connections, since the start */
    const char *no_reset; /* why they cannot be reset here; NULL: they can */
    uint32_t n_waiting, n_at_work;
    time_ns begun;
    struct sweep_job sweep;
    struct connection_list waiting_forwards;
    struct asked waiting[VIPS_MAX], at_work[VIPS_MAX];
};

/* All of them, as one decision: the core looks once. What that leads to waits until they are told. */
static void report(struct resets *r)
{
    uint32_t n_awaited = 0;
    FOR_FIRST(asked, r->at_work, r->n_at_work) {
        if (asked->moved != 0) {
            r->at_work[n_awaited++] = *asked;
        }
    }
    FOR_FIRST(asked, r->at_work, n_awaited) {
        POST_EVENT(r->context, EV_RESET, .reset = {.vip = asked->vip, .moved = asked->moved, .more = asked + 1 < r->at_work + n_awaited});
    }
    r->n_at_work = 0;
}

/* In the thread. */
static void reset(void *data)
{
    struct sweep_job *sweep = data;
    connections_reset(sweep->addrs, sweep->n_addrs, &sweep->result, &sweep->connections);
    int err = port_forwards_delete(&sweep->forwards);
    if (sweep->result.err == 0) {
        sweep->result.err = err;
    }
}

static void on_done(void *ud)
{
    struct resets *r = ud;
    const struct connections_result *result = &r->sweep.result;
    uint32_t n = r->n_at_work;
    r->n_reset += result->reset;
    if (result->reset > 0) {
        log_write(LOG_RESET, "connections=%u vips=%u us=%ju", result->reset, n, (daemon_now() - r->begun) / 1000);
    }
    if (result->err || result->failed || result->left) {
        log_write(LOG_RESET_FAILED, "vips=%u failed=%u left=%u error=\"%s\"", n, result->failed, result->left,
                  result->err ? strerror(-result->err) : "");
    }
    if (r->sweep.connections.n_items > 0) {
        socket_table_add_resets(r->sockets, &r->sweep.connections);
    }
    free(r->sweep.connections.items);
    r->sweep.connections = (struct connection_list){};
    report(r);
    resets_poll(r);
}

static void queue_request(struct resets *r, struct asked asked)
{
    if (r->n_waiting < VIPS_MAX) {
        r->waiting[r->n_waiting++] = asked;
    }
}

static void queue_vip(struct resets *r, uint16_t vip, uint64_t moved)
{
    queue_request(r, (struct asked){.vip = vip, .moved = moved, .addr = r->context->table->vips[vip].address.addr});
}

void resets_skip(struct resets *r, const struct action *action)
{
    queue_request(r, (struct asked){.vip = action->reset.vip, .moved = action->reset.moved, .is_skipped = true});
}

void resets_queue_abandoned(struct resets *r, const struct addr *addr)
{
    queue_request(r, (struct asked){.addr = *addr});
}

void resets_queue_port_forward(struct resets *r, const struct connection *connection)
{
    struct connection_list *list = &r->waiting_forwards;

    if (HEAP_GROW(list->items, list->n_items)) {
        list->items[list->n_items++] = *connection;
    }
}

bool resets_are_done(const struct resets *r)
{
    return r->n_waiting == 0 && r->n_at_work == 0;
}

void resets_queue(struct resets *r, const struct action *action)
{
    queue_vip(r, action->reset.vip, action->reset.moved);
}

void resets_queue_departed(struct resets *r, int slot)
{
    queue_vip(r, (uint16_t)slot, 0);
}

void resets_poll(struct resets *r)
{
    while (r->n_waiting > 0 && r->n_at_work == 0) {
        r->sweep.n_addrs = 0;
        FOR_FIRST(asked, r->waiting, r->n_waiting) {
            r->at_work[r->n_at_work++] = *asked;
            if (!asked->is_skipped) {
                r->sweep.addrs[r->sweep.n_addrs++] = asked->addr;
            }
        }
        free(r->sweep.forwards.items);
        r->sweep.forwards = r->waiting_forwards;
        r->waiting_forwards = (struct connection_list){0};
        r->n_waiting = 0;
        r->begun = daemon_now();
        if (r->no_reset || r->sweep.n_addrs == 0 || context_is_closed(r->context)) {
            report(r);
        } else {
            worker_queue(r->context->workers[WORKER_RESETS], &r->sweep.job);
        }
    }
}

uint64_t resets_count(const struct resets *r)
{
    return r->n_reset;
}

const char *resets_why_unsupported(const struct resets *r)
{
    return r->no_reset;
}

struct resets *resets_new(const struct context *context, struct socket_table *sockets)
{
    struct resets *r = daemon_alloc(sizeof *r);

    r->context = context;
    r->sockets = sockets;
    r->sweep.job = (struct job){.work = reset, .data = &r->sweep, .done = on_done, .ud = r};
    return r;
}

void resets_free(struct resets *r)
{
    free(r->waiting_forwards.items);
    free(r->sweep.forwards.items);
    free(r->sweep.connections.items);
    free(r);
}

void resets_open(struct resets *r)
{
    int rv = connections_can_reset();
    if (rv) {
        r->no_reset = rv == -EOPNOTSUPP ? "this kernel lacks CONFIG_INET_DIAG_DESTROY, or could not load the module tcp_diag when vipd started" : strerrordesc_np(-rv);
    }
}

void resets_close(struct resets *r)
{
    worker_cancel(r->context->workers[WORKER_RESETS], &r->sweep.job);
}
