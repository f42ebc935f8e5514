/* How many flows each backend has, and which clients have more than their share. */

#include "io/balance/private.h"

#include <netinet/in.h>

#include "io/balance/flow_open.h"
#include "placement/slots.h"

#define BATCH 4096

struct numbered
{
    uint64_t number;
    struct balance_count *count;
    bool keeps; /* its flows */
};

struct batch
{
    struct tuple keys[BATCH];
    struct flow_value values[BATCH];
};

static int order(uint64_t a, uint64_t b)
{
    return a < b ? -1 : a > b;
}

static int compare(const void *a, const void *b)
{
    return order(((const struct numbered *)a)->number, ((const struct numbered *)b)->number);
}

#define SEEN_MAX 64

/* How it stands with a port of a VIP. */
struct seen_port
{
    struct service_key port;
    struct place place;
    struct service_value service; /* no table: it has none */
    bool served;
};

/* The first ones, so that not each flow takes a system call. */
struct seen_ports
{
    int places, services;
    struct seen_port all[SEEN_MAX], other;
    size_t n;
};

static const struct seen_port *look_at(struct seen_ports *seen, const struct tuple *key)
{
    const struct service_key port = {.vip = {key->target[0], key->target[1]}, .port = key->target_port, .protocol = key->protocol, .family = key->family};
    const struct fence_key vip = tuple_vip(key);
    for (size_t i = 0; i < seen->n; i++) {
        if (memcmp(&seen->all[i].port, &port, sizeof port) == 0) {
            return &seen->all[i];
        }
    }
    struct seen_port *now = seen->n < SEEN_MAX ? &seen->all[seen->n++] : &seen->other;
    *now = (struct seen_port){.port = port};
    now->served = bpf_map_lookup_elem(seen->services, &port, &now->service) == 0;
    if (bpf_map_lookup_elem(seen->places, &vip, &now->place) != 0) {
        now->place = (struct place){0};
    }
    return now;
}

/* Flows of VIPs elsewhere are what this host was told of, or has the backend of. */
typedef void visit_fn(void *ud, const struct tuple *key, const struct flow_value *flow, const struct seen_port *port);

/* Nobody told of its end when it ended while another node had the VIP and this one was not heard. What goes to a backend here was seen here. */
static bool is_forgotten(const struct flow_value *flow, const struct place *place)
{
    return flow->kind != FLOW_LOCAL && flow->seen_s < place->since_s;
}

/* The open ones. */
static int walk(const struct balance *balance, visit_fn *visit, void *ud, size_t *ret_known)
{
    AUTO_FREE struct batch *batch = malloc(sizeof *batch);
    struct seen_ports seen = {.places = MAP_FD(balance, places), .services = MAP_FD(balance, services)};
    const uint32_t now_s = boottime_s();
    uint32_t cursor = 0;
    int fd = MAP_FD(balance, flows), r = batch ? 0 : -ENOMEM;
    *ret_known = 0;
    for (bool first = true; r == 0; first = false) {
        uint32_t n = BATCH;
        r = bpf_map_lookup_batch(fd, first ? NULL : &cursor, &cursor, batch->keys, batch->values, &n, NULL);
        for (uint32_t i = 0; (r == 0 || r == -ENOENT) && i < n; i++) { /* which says: that was all */
            const struct seen_port *port = look_at(&seen, &batch->keys[i]);
            const struct flow_value *flow = &batch->values[i];
            if (flow_is_open(batch->keys[i].protocol, flow, now_s) && !is_forgotten(flow, &port->place)) {
                visit(ud, &batch->keys[i], flow, port);
            }
            ++*ret_known;
        }
    }
    return r == -ENOENT ? 0 : fence_if_failed(r, "cannot read the flows of services");
}

_Static_assert(BALANCE_ROOM == BALANCE_FLOWS_MAX, "one limit");

struct tally
{
    struct numbered *all;
    size_t n;
    size_t open; /* flows, of any VIP */
    struct asking asking;
};

static struct numbered *find_backend(const struct tally *tally, uint64_t number)
{
    const struct numbered wanted = {.number = number};
    return bsearch(&wanted, tally->all, tally->n, sizeof wanted, compare);
}

#define ANSWERS_S 5 /* a UDP server that gets nothing new may have so long for what it got */
#define WAITS_S 2 /* longer than a good answer takes */

static bool awaits_answer(const struct tuple *key, const struct flow_value *flow)
{
    return key->protocol == IPPROTO_TCP && !(flow_flags(flow) & FLOW_ANSWERED);
}

static bool is_unanswered(const struct tuple *key, const struct flow_value *flow, uint32_t now_s)
{
    return awaits_answer(key, flow) && now_s >= flow->seen_s + WAITS_S;
}

/* As the kernel's program finds it when the client speaks (has_ended()). */
static bool has_ended(const struct balance *balance, const struct tuple *key, const struct flow_value *flow, const struct seen_port *port,
                      const struct numbered *backend)
{
    struct allow_key client = {.bits = key->family == 4 ? 64 : 160, .table = port->service.table, .client = {key->source[0], key->source[1]}};
    uint32_t any;
    return flow->flags & FLOW_OVER || !port->served || port->service.flags & SERVICE_ENDS || !backend || !backend->keeps ||
           (port->service.flags & SERVICE_ALLOW && bpf_map_lookup_elem(MAP_FD(balance, allowed), &client, &any) != 0);
}

/* What its backend says yet goes to nobody. The port of one that is over is another client's. */
static void forget(const struct balance *balance, const struct tuple *key, const struct flow_value *flow)
{
    struct backend_value backend;
    if (!(flow->flags & FLOW_OVER) && bpf_map_lookup_elem(MAP_FD(balance, backends), &flow->backend, &backend) == 0) {
        const struct tuple answer = answer_tuple(key, &backend, flow->port);
        (void)bpf_map_delete_elem(MAP_FD(balance, replies), &answer);
    }
    (void)bpf_map_delete_elem(MAP_FD(balance, flows), key);
}

static void count_one(void *ud, const struct tuple *key, const struct flow_value *flow, const struct seen_port *port)
{
    struct tally *tally = ud;
    const struct numbered *found = find_backend(tally, flow->backend);
    tally->open++;
    if (port->place.state != PLACE_HERE) {
        return;
    }
    bool ends = tally->asking.ret && has_ended(tally->asking.balance, key, flow, port, found);
    if (ends && key->protocol == IPPROTO_UDP && !(found && !found->keeps)) { /* those of a backend that fails go elsewhere, when the client speaks */
        forget(tally->asking.balance, key, flow);
        return;
    }
    if (key->protocol == IPPROTO_UDP && found && !found->keeps && tally->asking.now_s >= flow->seen_s + ANSWERS_S) {
        return; /* its next datagram goes elsewhere */
    }
    if (ends && flow->flags & FLOW_ANSWERED) {
        tally->asking.ret->ending++;
    }
    ask_client(&tally->asking, key, flow, ends ? ASK_ENDS : found && found->count->drains ? ASK_DRAINS : ASK_OPEN);
    if (found) {
        found->count->open++;
        found->count->unanswered += is_unanswered(key, flow, tally->asking.now_s);
        found->count->awaiting += awaits_answer(key, flow);
    }
}

/* ---------------------------------------------------------------- fair shares */

#define PORTS_N (65536 - 1024) /* by which a backend tells the clients of a VIP apart */
#define SCARCE(room) ((room) / 4 * 3)

/* A client's flows at a backend; 0: in the whole table. */
struct holder
{
    uint64_t backend, client;
    uint32_t n;
};

struct holders
{
    const struct tally *tally;
    struct holder *all;
    size_t n, room;
};

static bool is_scarce(const struct tally *tally, const struct numbered *backend)
{
    return backend ? backend->count->open >= SCARCE(PORTS_N) : tally->open >= SCARCE(BALANCE_FLOWS_MAX);
}

static void add_holder(struct holders *holders, uint64_t backend, uint64_t client)
{
    if (holders->n < holders->room) {
        holders->all[holders->n++] = (struct holder){.backend = backend, .client = client, .n = 1};
    }
}

static void hold_one(void *ud, const struct tuple *key, const struct flow_value *flow, const struct seen_port *port)
{
    struct holders *holders = ud;
    const struct numbered *backend = find_backend(holders->tally, flow->backend);
    if (is_scarce(holders->tally, NULL)) {
        add_holder(holders, 0, key->source[0]);
    }
    if (backend && port->place.state == PLACE_HERE && flow->kind == FLOW_NAT && is_scarce(holders->tally, backend)) {
        add_holder(holders, flow->backend, key->source[0]);
    }
}

static int by_client(const void *a, const void *b)
{
    const struct holder *x = a, *y = b;
    return x->backend != y->backend ? order(x->backend, y->backend) : order(x->client, y->client);
}

static int by_number(const void *a, const void *b)
{
    const struct holder *x = a, *y = b;
    return x->backend != y->backend ? order(x->backend, y->backend) : order(x->n, y->n);
}

/* One for each client and backend. */
static void join(struct holders *holders)
{
    size_t n = 0;
    qsort(holders->all, holders->n, sizeof *holders->all, by_client);
    for (size_t i = 0; i < holders->n; i++) {
        if (n > 0 && by_client(&holders->all[n - 1], &holders->all[i]) == 0) {
            holders->all[n - 1].n++;
        } else {
            holders->all[n++] = holders->all[i];
        }
    }
    holders->n = n;
    qsort(holders->all, n, sizeof *holders->all, by_number);
}

/* Those of one backend, the smallest first. What is not scarce is shared out among them: who wants less than an equal part leaves the rest to the others. */
static int want_greedy(struct mirror *greedy, const struct holder *holders, size_t n)
{
    size_t room = holders->backend ? SCARCE(PORTS_N) : SCARCE(BALANCE_FLOWS_MAX), i = 0;
    int r = 0;
    for (; i < n && holders[i].n <= room / (n - i); i++) {
        room -= holders[i].n;
    }
    for (; r == 0 && i < n && greedy->n_wanted < BALANCE_GREEDY_MAX; i++) {
        const struct share_key key = {.client = holders[i].client, .backend = holders[i].backend};
        r = mirror_want(greedy, &key, MAP_ANY);
    }
    return r;
}

static int find_greedy(struct balance *balance, const struct tally *tally)
{
    struct holders holders = {.tally = tally, .room = 2 * BALANCE_FLOWS_MAX};
    size_t known;
    holders.all = calloc(holders.room, sizeof *holders.all);
    if (!holders.all) {
        return fence_fail(-ENOMEM, "cannot share out flows: out of memory");
    }
    int r = walk(balance, hold_one, &holders, &known);
    if (r == 0) {
        join(&holders);
    }
    for (size_t i = 0, end; r == 0 && i < holders.n; i = end) {
        for (end = i + 1; end < holders.n && holders.all[end].backend == holders.all[i].backend;) {
            end++;
        }
        r = want_greedy(&balance->greedy, &holders.all[i], end - i);
    }
    free(holders.all);
    return r;
}

static int share_out(struct balance *balance, const struct tally *tally)
{
    bool scarce = is_scarce(tally, NULL);
    for (size_t i = 0; i < tally->n; i++) {
        scarce = scarce || is_scarce(tally, &tally->all[i]);
    }
    return mirror_sync(&balance->greedy, scarce ? find_greedy(balance, tally) : 0);
}

/* ---------------------------------------------------------------- all of it */

int balance_count(struct balance *balance, struct balance_count *backends, size_t n, struct balance_silent *silent, size_t *ret_known)
{
    AUTO_FREE struct numbered *all = HEAP_NEW(struct numbered, n + 1);
    struct tally tally = {.all = all, .n = n, .asking = {.balance = balance, .now_s = boottime_s(), .ret = silent}};
    int r = all ? 0 : fence_fail(-ENOMEM, "cannot count the flows of services: out of memory");

    for (size_t i = 0; r == 0 && i < n; i++) {
        const uint64_t number = slots_backend_id(&backends[i].at, backends[i].seed);
        struct backend_value backend;
        uint64_t traffic[2] = {0}; /* as struct traffic */
        all[i] = (struct numbered){.number = number, .count = &backends[i]};
        all[i].keeps = bpf_map_lookup_elem(MAP_FD(balance, backends), &number, &backend) == 0 && backend.flags & BACKEND_KEEPS;
        backends[i].total = backends[i].open = backends[i].unanswered = backends[i].awaiting = 0;
        (void)bpf_map_lookup_elem(MAP_FD(balance, totals), &number, &backends[i].total); /* not there: it has had none */
        r = fence_sum(MAP_FD(balance, traffic), &number, traffic, LENGTH(traffic));
        backends[i].packets = traffic[0];
        backends[i].bytes = traffic[1];
    }
    if (silent) {
        silent->n = silent->ending = 0;
    }
    if (r < 0) {
        return r;
    }
    qsort(all, n, sizeof *all, compare);
    r = walk(balance, count_one, &tally, ret_known);
    return r ? r : share_out(balance, &tally);
}

struct teller
{
    const struct balance *balance;
    balance_flow *each;
    void *ud;
};

static void tell_one(void *ud, const struct tuple *key, const struct flow_value *value, const struct seen_port *port)
{
    const struct teller *teller = ud;
    struct flow_copy flow;
    copy_make(key, value, &flow);
    transit_tell(teller->balance, key, value, &port->place, &flow);
    teller->each(teller->ud, &flow);
}

int balance_each(const struct balance *balance, balance_flow *each, void *ud)
{
    struct teller teller = {.balance = balance, .each = each, .ud = ud};
    size_t known;
    return walk(balance, tell_one, &teller, &known);
}
