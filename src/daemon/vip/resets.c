/* Resets the connections of VIPs that are about to move away, as the core asks.
 *
 * Happy path: what the core asked for in one turn of the pump is one sweep over the sockets of the host, by a thread; when it is over
 * each VIP is reported, and the core has its address removed at once. Failure modes: this kernel cannot, or the sockets cannot
 * be listed (reported all the same, told); the core waits no longer (the sweep goes on, and is of no harm: the addresses are
 * gone, or the VIPs have come back and their clients connect anew). */

#include "daemon/daemon.h"
#include "io/net/connections.h"

struct asked
{
    uint16_t vip;
    uint64_t moved;
    struct addr addr;
};

struct resets
{
    struct daemon *d;
    struct connections_result result;
    struct asked waiting[VIPS_MAX], at_work[VIPS_MAX];
    struct addr addrs[VIPS_MAX];
    uint32_t n_waiting, n_at_work;
    time_ns begun;
};

/* All of them, as one decision: the core looks once. What that leads to waits until they are told. */
static void report(struct resets *r)
{
    FOR_FIRST(asked, r->at_work, r->n_at_work) {
        TELL_CORE(r->d, EV_RESET, .reset = {.vip = asked->vip, .moved = asked->moved, .more = asked + 1 < r->at_work + r->n_at_work});
    }
    r->n_at_work = 0;
}

/* In the thread. */
static void reset(void *ud)
{
    struct resets *r = ud;
    connections_reset(r->addrs, r->n_at_work, &r->result);
}

/* A reset cannot be sent from an address that the kernel no longer has. */
static bool is_too_late(const struct resets *r)
{
    for (uint32_t i = 0; i < r->n_at_work; i++) {
        if (!netlink_has(r->d->netlink, &r->addrs[i])) {
            return true;
        }
    }
    return false;
}

static void on_done(void *ud)
{
    struct resets *r = ud;
    const struct connections_result *result = &r->result;
    uint32_t n = r->n_at_work;
    r->d->n_reset += result->reset;
    if (result->reset > 0) {
        log_write(LOG_RESET, "connections=%u vips=%u us=%ju", result->reset, n, (daemon_now() - r->begun) / 1000);
    }
    if (result->err || result->failed || result->left) {
        log_write(LOG_RESET_FAILED, "vips=%u failed=%u left=%u error=\"%s\"", n, result->failed, result->left,
                  result->err ? strerror(-result->err) : "");
    } else if (result->reset > 0 && is_too_late(r)) {
        log_write(LOG_RESET_FAILED, "vips=%u failed=0 left=0 error=\"an address was removed before the resets were done\"", n);
    }
    report(r);
    resets_poll(r->d);
}

void resets_ask(struct daemon *d, const struct action *action)
{
    struct resets *r = d->resets;
    uint16_t vip = action->reset.vip;
    if (r->n_waiting < VIPS_MAX) {
        r->waiting[r->n_waiting++] =
            (struct asked){.vip = vip, .moved = action->reset.moved, .addr = d->table->vips[vip].address.addr};
    }
}

void resets_poll(struct daemon *d)
{
    struct resets *r = d->resets;

    while (r && r->n_waiting > 0 && r->n_at_work == 0) {
        for (; r->n_at_work < r->n_waiting; r->n_at_work++) {
            r->at_work[r->n_at_work] = r->waiting[r->n_at_work];
            r->addrs[r->n_at_work] = r->waiting[r->n_at_work].addr;
        }
        r->n_waiting = 0;
        r->begun = daemon_now();
        if (d->no_reset || d->closed) {
            report(r);
        } else {
            worker_run(d->workers[WORKER_RESETS], reset, on_done, r);
        }
    }
}

void resets_open(struct daemon *d)
{
    struct resets *r = d->resets = parts_memory(d, sizeof *r);
    r->d = d;
    int rv = connections_can_reset();
    if (rv) {
        d->no_reset = rv == -EOPNOTSUPP ? "this kernel has no CONFIG_INET_DIAG_DESTROY, or could not load the module tcp_diag when vipd started" : strerrordesc_np(-rv);
    }
}

void resets_close(struct daemon *d)
{
    worker_forget(d->workers[WORKER_RESETS], d->resets);
}
