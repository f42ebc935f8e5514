/* Flows of services as they begin and end, which the nodes that may hold their VIPs are told; and their number. */

#include "daemon/services/services.h"
#include "table/service_pool.h"

#define COUNT_SHARE 50  /* counting takes one part of so many of a processor's time */
#define ENDS_SHARE 4 /* ... while connections are ended, whose clients are asked with each count: soon, and then for some seconds */
#define ENDS_MS 50
#define ENDS_MAX_MS 1000

/* ---------------------------------------------------------------- flows on other nodes */

enum forwarder
{
    BY_ANOTHER,
    BY_THIS_NODE,
    BY_EVERY_NODE, /* or it was so until the VIP was disabled */
};

static enum forwarder forwarder_of(const struct services *s, const struct addr *addr)
{
    FOR_FIRST(vip, s->vips, s->n_vips) {
        if (addr_equal(&vip->addr, addr)) {
            return vip->shared ? BY_EVERY_NODE : vip->state == BALANCE_HERE ? BY_THIS_NODE : BY_ANOTHER;
        }
    }
    return BY_ANOTHER;
}

size_t flows_send(struct daemon *d, uint64_t nodes, const struct flow_copy *flows, size_t n)
{
    uint8_t bytes[DATAGRAM_MAX];
    size_t taken, len = flows_encode(flows, n, d->table->cluster_id, bytes, &taken);

    FOR_BITS(node, nodes) {
        members_tell_flows(d, node, bytes, len); /* copies.c finds out what is lost */
        d->services->copies[node].sent++;
    }
    return taken;
}

static void send_all(struct daemon *d, const struct flow_copy *flows, size_t n)
{
    for (size_t sent = 0; sent < n && d->services->heirs;) {
        sent += flows_send(d, d->services->heirs, flows + sent, n - sent);
    }
}

static void on_flow(void *ud, const struct flow_copy *flow)
{
    struct daemon *d = ud;
    struct services *s = d->services;

    if (forwarder_of(s, &flow->vip.addr) == BY_ANOTHER && !flow->ended) {
        return; /* this node is a backend of another one, which hears of what was refused here */
    }
    s->n_batch = flows_add(s->batch, s->n_batch, flow);
    if (s->n_batch == FLOWS_MAX) {
        send_all(d, s->batch, s->n_batch);
        s->n_batch = 0;
    }
}

bool flows_tell(struct daemon *d, uint32_t within_us)
{
    struct services *s = d->services;
    int r = balance_news(s->balance, on_flow, d, within_us);

    services_check(s, r);
    send_all(d, s->batch, s->n_batch);
    s->n_batch = 0;
    return r > 0;
}

/* Tells them again, behind what the others hear from here: that such a flow began. */
static void end_flows(struct daemon *d, struct flow_copy *flows, size_t n)
{
    struct services *s = d->services;
    services_check(s, balance_end(s->balance, flows, &n));
    if (n > 0) {
        (void)flows_tell(d, FLOWS_TURN_US);
    }
    send_all(d, flows, n);
}

void flows_learn(struct daemon *d, int node, struct flow_copy *flows, size_t n)
{
    struct services *s = d->services;
    struct flow_copy ended[FLOWS_MAX];
    size_t kept = 0, n_ended = 0;

    if (!s->balance) {
        return;
    }
    s->copies[node].got += d->replica.caught_up;
    FOR_FIRST(flow, flows, n) {
        if (forwarder_of(s, &flow->vip.addr) != BY_THIS_NODE) {
            flows[kept++] = *flow;
        } else if (flow->ended) { /* of the others this node knows better */
            ended[n_ended++] = *flow;
        }
    }
    services_check(s, kept ? balance_learn(s->balance, flows, kept) : 0);
    if (n_ended) {
        end_flows(d, ended, n_ended);
    }
}

/* ---------------------------------------------------------------- how many there are */

static void count(void *ud)
{
    struct services *s = ((struct daemon *)ud)->services;
    uint64_t began_ms = clock_ns(CLOCK_THREAD_CPUTIME_ID) / MS;
    s->counted = balance_count(s->balance, s->counts, s->n_counts, &s->silent, &s->n_flows);
    s->count_took_ms = clock_ns(CLOCK_THREAD_CPUTIME_ID) / MS - began_ms;
    s->counted = s->counted ? s->counted : balance_stats(s->balance, &s->stats);
}

static void take_stats(struct api_metrics *metrics, const struct services *s)
{
    if (s->n_flows >= BALANCE_ROOM && s->stats.flows > metrics->flows) {
        metrics->flows_forgotten += s->stats.flows - metrics->flows;
    }
    metrics->flows_max = BALANCE_ROOM;
    metrics->flows_open = 0;
    FOR_FIRST(count, s->counts, s->n_counts) {
        metrics->flows_open += count->open;
    }
    metrics->packets = s->stats.packets;
    metrics->flows = s->stats.flows;
    metrics->flows_moved = s->stats.moved;
    metrics->flows_known = s->n_flows;
    metrics->dropped[API_DROP_NO_BACKEND] = s->stats.no_backend;
    metrics->dropped[API_DROP_NO_PORT] = s->stats.no_port;
    metrics->dropped[API_DROP_NOT_ALLOWED] = s->stats.not_allowed;
    metrics->dropped[API_DROP_UNKNOWN] = s->stats.unknown;
    metrics->dropped[API_DROP_UNREADABLE] = s->stats.unreadable;
}

static void on_counted(void *ud)
{
    struct daemon *d = ud;
    struct services *s = d->services;
    if (s->counted == 0) {
        take_stats(&d->metrics, s);
        end_flows(d, s->silent.flows, s->silent.n);
    }
    uint64_t now_ms = daemon_now_ms();
    bool ends = balance_ends(s->balance);
    uint64_t rest_ms = s->count_took_ms * (ends ? ENDS_SHARE : COUNT_SHARE);
    s->count_after_ms = now_ms + (ends && rest_ms < s->ends_rest_ms ? s->ends_rest_ms : rest_ms);
    s->ends_rest_ms = MIN(s->ends_rest_ms * 4, ENDS_MAX_MS);
    s->none_ends_ms = s->counted || s->silent.ending ? s->none_ends_ms : s->count_began_ms;
    FOR_FIRST(one, s->counts, s->counted == 0 ? s->n_counts : 0) {
        if (one->service < d->table->services_end && d->table->services[one->service].seed == one->seed) {
            backends_counted(d, one, s->count_of);
        }
    }
}

void flows_end(struct daemon *d)
{
    struct services *s = d->services;
    s->ends_rest_ms = ENDS_MS;
    s->count_after_ms = 0;
    copies_soon(d);
}

void flows_count(struct daemon *d)
{
    struct services *s = d->services;
    uint64_t now_ms = daemon_now_ms();
    if (worker_has(d->workers[WORKER_TABLES], count) || now_ms < s->count_after_ms) {
        return;
    }
    s->n_counts = 0;
    for (int i = 0; i < d->table->services_end; i++) {
        const struct service *service = &d->table->services[i];
        for (int k = 0; service->name[0] && k < service_n_known(service); k++) {
            const struct backend *backend = &service->backends[k];
            s->counts[s->n_counts++] = (struct balance_count){.service = (uint16_t)i, .at = backend->at, .seed = service->seed,
                                                              .drains = k < service->n_backends && backend->draining};
        }
    }
    s->count_of = d->table->applied;
    s->count_began_ms = now_ms;
    worker_run(d->workers[WORKER_TABLES], count, on_counted, d);
}

/* ----------------------------------------------------------------
 * Clients behind this host, like containers, go on with their connections when a VIP of services comes here (io/balance/transit.c). */

static void adopt(void *ud)
{
    struct services *s = ud;
    int r = balance_adopt(s->balance);
    TEXT_COPY(s->adopted, r ? fence_error() : "");
}

static void on_adopted(void *ud)
{
    const struct services *s = ud;
    if (s->adopted[0]) {
        log_write(LOG_SERVICES, "why=\"%s\"", s->adopted);
    }
}

void transit_look(struct daemon *d)
{
    struct services *s = d->services;
    if (balance_has_arrivals(s->balance) && !worker_has(d->workers[WORKER_TABLES], adopt)) {
        worker_run(d->workers[WORKER_TABLES], adopt, on_adopted, s);
    }
}
