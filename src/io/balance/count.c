/* Scans the flow map: counts the flows of each backend, probes idle clients, and finds the clients that use
 * more than their fair share of ports or flow entries. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/balance/private.h"

#include <netinet/in.h>

#include "io/balance/flow_open.h"
#include "placement/slots.h"

#define LOOKUP_BATCH_SIZE 4096
#define PORT_CACHE_SIZE 64
#define ROUTE_PROBES_MAX 8 /* probes of its route that a backend gets during one scan */

/* time for a removed UDP backend to reply to the datagrams that it has received */
#define UDP_REPLY_GRACE_S 5

#define NAT_PORTS_N (65536 - 1024) /* source ports that distinguish a VIP's clients at one backend */
#define SCARCITY_THRESHOLD(capacity) ((capacity) / 4 * 3)

struct counted_backend
{
    uint64_t id;
    struct balance_count *count;
    struct backend_value value; /* zero if the maps do not have the backend */
    bool keeps_flows;
    unsigned n_route_probes;
    struct silence_pass silence;
};

struct lookup_batch
{
    struct tuple keys[LOOKUP_BATCH_SIZE];
    struct flow_value values[LOOKUP_BATCH_SIZE];
};

static int compare_u64(uint64_t a, uint64_t b)
{
    if (a == b) {
        return 0;
    }
    return a < b ? -1 : 1;
}

static int compare_backend_ids(const void *a, const void *b)
{
    return compare_u64(((const struct counted_backend *)a)->id, ((const struct counted_backend *)b)->id);
}

/* The entries of the maps `places` and `services` for one port of a VIP, or for a range of ports. */
struct port_info
{
    struct service_key port;
    struct place place;
    struct service_value service; /* zero if `served` is false */
    bool served;
};

/*
 * Caches the map entries of the first PORT_CACHE_SIZE service ports that a scan of the flow map encounters,
 * so that not every flow needs two system calls.
 */
struct port_cache
{
    int places_fd, services_fd;
    struct port_info entries[PORT_CACHE_SIZE];
    struct port_info overflow; /* holds the last result when the cache is full */
    size_t n;
};

static bool is_info_for_port(const struct port_info *info, const struct service_key *key)
{
    const uint16_t port = ntohs(key->port);
    const bool is_in_range = port >= info->service.first_port && port <= info->service.last_port;

    return (is_in_range || key->port == info->port.port) &&
           memcmp(&info->port, key, offsetof(struct service_key, port)) == 0;
}

static const struct port_info *lookup_service_port_cached(struct port_cache *cache, const struct tuple *key)
{
    const struct service_key port = {.bits = SERVICE_KEY_BITS,
                                     .vip = {key->target[0], key->target[1]},
                                     .port = key->target_port,
                                     .protocol = key->protocol,
                                     .family = key->family};
    const struct fence_key vip = tuple_get_vip(key);
    for (size_t i = 0; i < cache->n; i++) {
        if (is_info_for_port(&cache->entries[i], &port)) {
            return &cache->entries[i];
        }
    }
    struct port_info *info = &cache->overflow;
    if (cache->n < PORT_CACHE_SIZE) {
        info = &cache->entries[cache->n];
        cache->n++;
    }
    *info = (struct port_info){.port = port};
    info->served = bpf_map_lookup_elem(cache->services_fd, &port, &info->service) == 0;
    if (bpf_map_lookup_elem(cache->places_fd, &vip, &info->place) != 0) {
        info->place = (struct place){0};
    }
    return info;
}

/*
 * The callback that scan_open_flows() calls for each open flow. That includes flows of VIPs on other nodes:
 * such a flow was received from the VIP's owner, or has its backend on this host.
 */
typedef void flow_visitor(void *ud, const struct tuple *key, const struct flow_value *flow,
                          const struct port_info *port);

/*
 * Returns whether a flow was missing from the last full synchronisation of flows by the VIP's owner. Such a
 * flow ended while this node missed the owner's updates. A flow to a backend on this host is never stale,
 * because this host sees its packets.
 */
static bool is_stale_flow(const struct flow_value *flow, const struct place *place)
{
    return flow->kind != FLOW_LOCAL && flow->seen_s < place->since_s;
}

/* Calls `visit` for every open flow. `ret_known` receives the number of all entries, open or not. */
static int scan_open_flows(const struct balance *balance, flow_visitor *visit, void *ud, size_t *ret_known)
{
    AUTO_FREE struct lookup_batch *batch = malloc(sizeof *batch);
    struct port_cache cache = {.places_fd = MAP_FD(balance, places),
                               .services_fd = MAP_FD(balance, services)};
    const uint32_t now_s = read_boottime_s();
    const int fd = MAP_FD(balance, flows);
    uint32_t cursor = 0;

    *ret_known = 0;
    if (!batch) {
        return fence_set_error_if_failed(-ENOMEM, "cannot read the flows of services");
    }
    for (uint32_t *start = NULL;; start = &cursor) {
        uint32_t n = LOOKUP_BATCH_SIZE;
        int err = bpf_map_lookup_batch(fd, start, &cursor, batch->keys, batch->values, &n, NULL);
        bool is_last_batch = err == -ENOENT;
        if (err && !is_last_batch) {
            return fence_set_error_if_failed(err, "cannot read the flows of services");
        }
        for (uint32_t i = 0; i < n; i++) {
            const struct port_info *port = lookup_service_port_cached(&cache, &batch->keys[i]);
            const struct flow_value *flow = &batch->values[i];
            if (flow_is_open(batch->keys[i].protocol, flow, now_s) && !is_stale_flow(flow, &port->place)) {
                visit(ud, &batch->keys[i], flow, port);
            }
        }
        *ret_known += n;
        if (is_last_batch) {
            return 0;
        }
    }
}

static_assert(BALANCE_FLOW_CAPACITY == BALANCE_FLOWS_MAX, "one limit");

struct flow_tally
{
    struct counted_backend *backends; /* sorted by id */
    size_t n;
    size_t n_open_flows; /* open flows of all VIPs, on any node */
    struct keepalive_pass keepalive;
};

static struct counted_backend *find_backend_by_id(const struct flow_tally *tally, uint64_t id)
{
    const struct counted_backend key = {.id = id};
    return bsearch(&key, tally->backends, tally->n, sizeof key, compare_backend_ids);
}

/* Returns whether a flow cannot continue. The eBPF program makes the same decision in flow_must_end() when
 * the client sends a packet. */
static bool flow_must_end(const struct balance *balance, const struct tuple *key,
                          const struct flow_value *flow, const struct port_info *port,
                          const struct counted_backend *backend)
{
    if (flow->flags & FLOW_MUST_RESET || !port->served || port->service.flags & SERVICE_RESETTING) {
        return true;
    }
    if (!backend || !backend->keeps_flows) {
        return true;
    }
    if (!(port->service.flags & SERVICE_ALLOW)) {
        return false;
    }
    const struct allow_key client = {.bits = TRIE_KEY_HEADER_BITS + (key->family == 4 ? 32 : 128),
                                     .table = port->service.table,
                                     .client = {key->source[0], key->source[1]}};
    uint32_t unused;
    return bpf_map_lookup_elem(MAP_FD(balance, allowed), &client, &unused) != 0;
}

/* Deletes a flow and its reply entry, so that later replies of the backend reach nobody. The reply entry of a
 * FLOW_MUST_RESET flow stays, because its port may belong to another client by now. Errors are ignored, as
 * the entries may have been evicted. */
static void delete_flow(const struct balance *balance, const struct tuple *key, const struct flow_value *flow)
{
    struct backend_value backend;
    if (!(flow->flags & FLOW_MUST_RESET) &&
        bpf_map_lookup_elem(MAP_FD(balance, backends), &flow->backend, &backend) == 0) {
        const struct tuple reply = make_reply_tuple(key, &backend, flow);
        (void)bpf_map_delete_elem(MAP_FD(balance, replies), &reply);
    }
    (void)bpf_map_delete_elem(MAP_FD(balance, flows), key);
}

/* Probes the backend's route to the client of a FLOW_DNAT that has seen no reply, and reports a missing route
 * if the earlier probes got no reply either. */
static void test_route_to_client(const struct flow_tally *tally, const struct tuple *key,
                                 const struct flow_value *flow, struct counted_backend *backend)
{
    if (flow->kind != FLOW_DNAT || flow->answer_flags & FLOW_ROUTED_BACK) {
        return;
    }
    /* The backend's replies may bypass this host, so unanswered datagrams do not show that it hangs. */
    if (key->protocol == IPPROTO_UDP && flow->answer_flags & FLOW_ROUTE_PROBED) {
        backend->count->silence.n_requests = 0;
    }
    if (backend->n_route_probes == ROUTE_PROBES_MAX) {
        return;
    }
    backend->n_route_probes++;
    if (flow->answer_flags & FLOW_ROUTE_PROBED_TWICE) {
        if (neighbours_add_client(tally->keepalive.balance, key, flow)) {
            delete_flow(tally->keepalive.balance, key, flow);
            return;
        }
        backend->count->lacks_route = true;
    }
    if (tally->keepalive.dead_flows) {
        inject_route_probe(tally->keepalive.balance, key);
    }
}

/* The owner of an anycast VIP never learns of a flow that this node began just before its service was
 * removed. */
static bool is_co_forwarded_flow_of_removed_service(const struct flow_value *flow,
                                                    const struct port_info *port)
{
    return port->place.state == PLACE_CO_FORWARDING && port->service.flags & SERVICE_GONE &&
           flow->ifindex != 0;
}

static void count_and_probe_open_flow(void *ud, const struct tuple *key, const struct flow_value *flow,
                                      const struct port_info *port)
{
    struct flow_tally *tally = ud;
    struct counted_backend *backend = find_backend_by_id(tally, flow->backend);
    const struct balance *balance = tally->keepalive.balance;
    const uint32_t now_s = tally->keepalive.now_s;

    tally->n_open_flows++;
    if (backend) {
        sticky_update_flow(balance, key, flow, &backend->value, true);
    }
    if (is_co_forwarded_flow_of_removed_service(flow, port)) {
        inject_keepalive_if_due(&tally->keepalive, key, flow, KEEPALIVE_RESET);
    }
    if (port->place.state != PLACE_HERE) {
        return;
    }
    bool must_end = tally->keepalive.dead_flows && flow_must_end(balance, key, flow, port, backend);
    if (key->protocol == IPPROTO_UDP) {
        /* If the backend does not keep its flows, the client's next datagram goes to another one. */
        bool will_move = backend && !backend->keeps_flows;
        if (must_end && !will_move) {
            delete_flow(balance, key, flow);
            return;
        }
        if (will_move && now_s >= flow->seen_s + UDP_REPLY_GRACE_S) {
            return;
        }
    }
    if (must_end && flow->flags & FLOW_ANSWERED) {
        tally->keepalive.dead_flows->ending++;
    }

    enum keepalive_reason reason = KEEPALIVE_IDLE;
    if (must_end) {
        reason = KEEPALIVE_RESET;
    } else if (backend && backend->count->drains) {
        reason = KEEPALIVE_DRAINING;
    }
    inject_keepalive_if_due(&tally->keepalive, key, flow, reason);

    if (!backend) {
        return;
    }
    test_route_to_client(tally, key, flow, backend);
    backend->count->open++;
    silence_count_flow(&tally->keepalive, key, flow, &backend->silence);
}

/* The number of flows that a client has at a backend, or in the whole flow map if `backend` is 0. */
struct client_usage
{
    uint64_t backend, client;
    uint32_t n;
};

struct usage_list
{
    const struct flow_tally *tally;
    struct client_usage *entries;
    size_t n, capacity;
};

static bool are_flow_entries_scarce(const struct flow_tally *tally)
{
    return tally->n_open_flows >= SCARCITY_THRESHOLD(BALANCE_FLOWS_MAX);
}

static bool are_backend_ports_scarce(const struct counted_backend *backend)
{
    return backend->count->open >= SCARCITY_THRESHOLD(NAT_PORTS_N);
}

static void append_client_usage(struct usage_list *usages, uint64_t backend, uint64_t client)
{
    if (usages->n < usages->capacity) {
        usages->entries[usages->n++] = (struct client_usage){.backend = backend, .client = client, .n = 1};
    }
}

static void charge_flow_to_client(void *ud, const struct tuple *key, const struct flow_value *flow,
                                  const struct port_info *port)
{
    struct usage_list *usages = ud;
    const struct counted_backend *backend = find_backend_by_id(usages->tally, flow->backend);
    if (are_flow_entries_scarce(usages->tally)) {
        append_client_usage(usages, 0, key->source[0]);
    }
    if (backend && port->place.state == PLACE_HERE && flow->kind == FLOW_NAT &&
        are_backend_ports_scarce(backend)) {
        append_client_usage(usages, flow->backend, key->source[0]);
    }
}

static int compare_usage_by_client(const void *a, const void *b)
{
    const struct client_usage *x = a;
    const struct client_usage *y = b;

    if (x->backend != y->backend) {
        return compare_u64(x->backend, y->backend);
    }
    return compare_u64(x->client, y->client);
}

static int compare_usage_by_flow_count(const void *a, const void *b)
{
    const struct client_usage *x = a;
    const struct client_usage *y = b;

    if (x->backend != y->backend) {
        return compare_u64(x->backend, y->backend);
    }
    return compare_u64(x->n, y->n);
}

/* Merges the entries into one for each backend and client, and sorts them by backend and number of flows. */
static void sum_usage_by_client(struct usage_list *usages)
{
    size_t n = 0;
    qsort(usages->entries, usages->n, sizeof *usages->entries, compare_usage_by_client);
    for (size_t i = 0; i < usages->n; i++) {
        if (n > 0 && compare_usage_by_client(&usages->entries[n - 1], &usages->entries[i]) == 0) {
            usages->entries[n - 1].n++;
        } else {
            usages->entries[n++] = usages->entries[i];
        }
    }
    usages->n = n;
    qsort(usages->entries, n, sizeof *usages->entries, compare_usage_by_flow_count);
}

/*
 * Finds the clients of one backend that exceed their max-min fair share, and adds them to the map `greedy`.
 * A client that uses less than an equal part leaves the rest to the others. `clients` is sorted by the
 * number of flows, the smallest first.
 */
static int add_clients_above_fair_share(struct shadow_map *greedy, const struct client_usage *clients,
                                        size_t n)
{
    size_t available =
        clients->backend ? SCARCITY_THRESHOLD(NAT_PORTS_N) : SCARCITY_THRESHOLD(BALANCE_FLOWS_MAX);
    size_t i = 0;

    for (; i < n && clients[i].n <= available / (n - i); i++) {
        available -= clients[i].n;
    }
    for (; i < n && greedy->n_desired < BALANCE_GREEDY_MAX; i++) {
        const struct share_key key = {.client = clients[i].client, .backend = clients[i].backend};
        int err = shadow_map_add(greedy, &key, MAP_SET_VALUE);
        if (err) {
            return err;
        }
    }
    return 0;
}

static int find_clients_above_fair_share(struct balance *balance, const struct flow_tally *tally)
{
    /* A flow may need two entries: one for the share of its backend's ports, one for that of the flow map. */
    const size_t capacity = 2 * BALANCE_FLOWS_MAX;
    AUTO_FREE struct client_usage *entries = HEAP_NEW(struct client_usage, capacity);
    struct usage_list usages = {.tally = tally, .entries = entries, .capacity = capacity};
    size_t n_known;

    if (!entries) {
        return fence_set_error(-ENOMEM, "cannot distribute flows: out of memory");
    }
    int err = scan_open_flows(balance, charge_flow_to_client, &usages, &n_known);
    if (err) {
        return err;
    }
    sum_usage_by_client(&usages);

    size_t first = 0;
    while (first < usages.n) {
        size_t end = first + 1;
        while (end < usages.n && entries[end].backend == entries[first].backend) {
            end++;
        }
        err = add_clients_above_fair_share(&balance->greedy, &entries[first], end - first);
        if (err) {
            return err;
        }
        first = end;
    }
    return 0;
}

static bool are_ports_or_entries_scarce(const struct flow_tally *tally)
{
    for (size_t i = 0; i < tally->n; i++) {
        if (are_backend_ports_scarce(&tally->backends[i])) {
            return true;
        }
    }
    return are_flow_entries_scarce(tally);
}

/*
 * Rewrites the map `greedy`, which lists the clients that exceed their fair share. The map is empty unless
 * source ports or flow entries are scarce.
 */
static int update_greedy_clients_map(struct balance *balance, const struct flow_tally *tally)
{
    if (are_ports_or_entries_scarce(tally)) {
        int err = find_clients_above_fair_share(balance, tally);
        if (err) {
            shadow_map_discard(&balance->greedy);
            return err;
        }
    }
    return shadow_map_commit(&balance->greedy);
}

/* Reads the kernel's counters of a backend into `count`, and zeroes the fields that the scan adds up. */
static int read_backend_counters(const struct balance *balance, struct balance_count *count,
                                 struct counted_backend *ret)
{
    const uint64_t id = slots_compute_backend_id(&count->at, count->seed);
    uint64_t traffic[2] = {0}; /* the two fields of struct traffic */

    *ret = (struct counted_backend){.id = id, .count = count};
    if (bpf_map_lookup_elem(MAP_FD(balance, backends), &id, &ret->value) == 0) {
        ret->keeps_flows = ret->value.flags & BACKEND_KEEPS_FLOWS;
    }
    count->total = 0;
    count->open = 0;
    silence_begin_pass(balance, id, count, &ret->silence);
    count->lacks_route = false;
    /* A backend without an entry has had no flows. */
    (void)bpf_map_lookup_elem(MAP_FD(balance, totals), &id, &count->total);
    int err = fence_sum_per_cpu_counters(MAP_FD(balance, traffic), &id, traffic, countof(traffic));
    count->packets = traffic[0];
    count->bytes = traffic[1];
    return err;
}

int balance_count_and_probe_flows(struct balance *balance, struct balance_count *backends, size_t n,
                                  struct balance_dead_flows *silent, size_t *ret_known)
{
    AUTO_FREE struct counted_backend *counted = HEAP_NEW(struct counted_backend, n + 1);
    struct flow_tally tally = {
        .backends = counted,
        .n = n,
        .keepalive = {.balance = balance, .now_s = read_boottime_s(), .dead_flows = silent}};

    if (silent) {
        silent->n = 0;
        silent->ending = 0;
    }
    if (!counted) {
        return fence_set_error(-ENOMEM, "cannot count the flows of services: out of memory");
    }
    for (size_t i = 0; i < n; i++) {
        int err = read_backend_counters(balance, &backends[i], &counted[i]);
        if (err) {
            return err;
        }
    }
    qsort(counted, n, sizeof *counted, compare_backend_ids);
    int err = scan_open_flows(balance, count_and_probe_open_flow, &tally, ret_known);
    if (err) {
        return err;
    }
    neighbours_expire(balance);
    return update_greedy_clients_map(balance, &tally);
}

struct flow_exporter
{
    const struct balance *balance;
    balance_flow_callback *each;
    void *ud;
};

static void export_open_flow(void *ud, const struct tuple *key, const struct flow_value *value,
                             const struct port_info *port)
{
    const struct flow_exporter *exporter = ud;
    struct flow_copy flow;
    make_flow_sync_record(key, value, &flow);
    transit_export_flow(exporter->balance, key, value, &port->place, &flow);
    exporter->each(exporter->ud, &flow);
}

int balance_export_open_flows(const struct balance *balance, balance_flow_callback *each, void *ud)
{
    struct flow_exporter exporter = {.balance = balance, .each = each, .ud = ud};
    size_t n_known;
    return scan_open_flows(balance, export_open_flow, &exporter, &n_known);
}
