/*
 * Flow synchronisation: exports flows to other nodes and imports theirs, so that connections survive the
 * failure of the node that forwards them.
 */

#include <errno.h>

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "io/balance/flow_open.h"

static void translate_transit_client(const struct balance *balance, const struct tuple *key,
                                     const struct flow_value *value, struct flow_copy *flow)
{
    const struct fence_key vip = tuple_get_vip(key);
    const struct place *place = shadow_map_lookup(&balance->places, &vip);
    if (place) {
        transit_export_flow(balance, key, value, place, flow);
    }
}

/*
 * Marks a flow as reset in the map `flows`. If the flow has FLOW_MUST_RESET and has not been reset yet, also
 * sends a RST to both ends. `value` is the flow's current entry.
 */
static int mark_flow_reset(const struct balance *balance, const struct tuple *key, struct flow_value *value)
{
    /*
     * If FLOW_RESET is set, the client has sent a RST, or this node has sent one with the client's address.
     */
    bool needs_resets = (value->flags & (FLOW_MUST_RESET | FLOW_RESET)) == FLOW_MUST_RESET;
    value->answer_flags |= FLOW_RESET;
    if (bpf_map_update_elem(MAP_FD(balance, flows), key, value, BPF_EXIST) != 0 && errno != ENOENT) {
        return fence_set_error_if_failed(-errno, "cannot close a flow");
    }
    if (needs_resets) {
        inject_tcp_resets(balance, key, value);
    }
    return 0;
}

/* Handles one event of the ring buffer. Returns 0, or -EAGAIN to stop reading when the deadline has passed.
 */
static int dispatch_ring_buffer_event(void *ud, void *data, size_t size)
{
    struct balance *balance = ud;
    const struct flow_news *news = data;
    struct flow_copy flow;
    if (size >= sizeof(struct too_big) && size < sizeof *news) {
        inject_packet_too_big(balance, data);
    } else if (size >= sizeof *news) {
        struct flow_value value = news->value;
        make_flow_sync_record(&news->key, &value, &flow);
        translate_transit_client(balance, &news->key, &value, &flow);
        balance->listener(balance->listener_ud, &flow);
        if (value.flags & FLOW_MUST_RESET && mark_flow_reset(balance, &news->key, &value)) {
            return 0; /* The error is ignored, because the next balance_count_and_probe_flows() finds the flow
                         again. */
        }
    }
    return clock_ns(CLOCK_MONOTONIC) < balance->poll_deadline_ns ? 0 : -EAGAIN;
}

int balance_poll_flow_events(struct balance *balance, balance_flow_callback *each, void *ud,
                             uint32_t within_us)
{
    if (!balance->ring) {
        balance->ring = ring_buffer__new(MAP_FD(balance, news), dispatch_ring_buffer_event, balance, NULL);
    }
    if (!balance->ring) {
        return fence_set_error_if_failed(-errno, "cannot read flow events");
    }
    balance->listener = each;
    balance->listener_ud = ud;
    balance->poll_deadline_ns = clock_ns(CLOCK_MONOTONIC) + within_us * 1000ull;
    int err = ring_buffer__consume(balance->ring);
    if (err == -EAGAIN) {
        return 1;
    }
    return fence_set_error_if_failed(MIN(err, 0), "cannot read flow events");
}

/* Flows received from another node, prepared for batch updates of the maps `flows` and `replies`. */
struct import_batch
{
    struct tuple keys[FLOWS_MAX];
    struct flow_value values[FLOWS_MAX];
    uint32_t n_flows;
    struct tuple reply_keys[FLOWS_MAX];
    struct origin origins[FLOWS_MAX];
    uint32_t n_replies;
};

static struct tuple make_flow_key(const struct flow_copy *flow)
{
    return make_tuple(&flow->client, &flow->vip, flow->udp ? IPPROTO_UDP : IPPROTO_TCP);
}

static uint16_t get_flags_of_received_flow(const struct flow_copy *flow)
{
    uint16_t flags = FLOW_ANSWERED;

    if (flow->ended) {
        flags |= FLOW_FIN_CLIENT | FLOW_FIN_BACKEND;
    }
    if (flow->began_in_drain) {
        flags |= FLOW_BEGAN_IN_DRAIN;
    }
    return flags;
}

/*
 * Adds a received flow to the batch. If the flow's client is behind this host, such as a container,
 * `transit_ifindex` is the interface that leads to it. Otherwise it is 0.
 */
static void add_flow_to_batch(const struct backend_value *backend, const struct flow_copy *flow,
                              uint32_t transit_ifindex, uint32_t now_s, struct import_batch *batch)
{
    const struct tuple key = make_flow_key(flow);
    struct flow_value value = {.backend = flow->backend,
                               .ifindex = transit_ifindex,
                               .seen_s = now_s,
                               .port = htons(flow->port),
                               .flags = get_flags_of_received_flow(flow)};

    if (flow->seen && !flow->dnat) {
        value.kind = transit_ifindex ? FLOW_TRANSIT : FLOW_LINK;
    } else {
        value.kind = flow->dnat ? FLOW_DNAT : FLOW_NAT;
        value.answer_flags = flow->dnat ? FLOW_ROUTED_BACK : 0;
        batch->reply_keys[batch->n_replies] = make_reply_tuple(&key, backend, &value);
        batch->origins[batch->n_replies] = make_rewrite_entry(&flow->vip, &flow->client);
        batch->n_replies++;
    }
    batch->keys[batch->n_flows] = key;
    batch->values[batch->n_flows] = value;
    batch->n_flows++;
}

static int write_import_batch(const struct balance *balance, struct import_batch *batch)
{
    if (batch->n_replies > 0) {
        int err = bpf_map_update_batch(MAP_FD(balance, replies), batch->reply_keys, batch->origins,
                                       &batch->n_replies, NULL);
        if (err) {
            return err;
        }
    }
    if (batch->n_flows == 0) {
        return 0;
    }
    return bpf_map_update_batch(MAP_FD(balance, flows), batch->keys, batch->values, &batch->n_flows, NULL);
}

int balance_import_flows(struct balance *balance, const struct flow_copy *flows, size_t n)
{
    static struct import_batch batch; /* Only the event loop calls this function. */
    const uint32_t now_s = read_boottime_s();

    batch.n_flows = 0;
    batch.n_replies = 0;
    for (size_t i = 0; i < n && i < FLOWS_MAX; i++) {
        const struct backend_value *backend = shadow_map_lookup(&balance->backends, &flows[i].backend);
        struct flow_copy flow = flows[i];
        uint32_t transit_ifindex = transit_import_flow(balance, &flow);
        if (backend) {
            const struct tuple key = make_flow_key(&flow);
            const struct flow_value value = {.flags = get_flags_of_received_flow(&flow)};
            sticky_update_flow(balance, &key, &value, backend, !flow.ended);
        }
        /*
         * A flow is skipped if its backend is on this host and sees the client's address, because this host
         * has then recorded the flow itself.
         */
        if (backend && !(backend->flags & BACKEND_LOCAL && flows[i].seen)) {
            add_flow_to_batch(backend, &flow, transit_ifindex, now_s, &batch);
        }
    }
    return fence_set_error_if_failed(write_import_batch(balance, &batch), "cannot take over flows");
}

int balance_end_flows(struct balance *balance, struct flow_copy *flows, size_t *n)
{
    int fd = MAP_FD(balance, flows);
    size_t n_given = *n;
    *n = 0;
    FOR_FIRST(flow, flows, n_given) {
        const struct tuple key = make_flow_key(flow);
        struct flow_value value;
        if (!flow->ended || bpf_map_lookup_elem(fd, &key, &value) != 0 || value.backend != flow->backend) {
            continue; /* The flow has not ended, is unknown, or a newer connection uses the client's port. */
        }
        if (flow_get_flags(&value) & (value.kind == FLOW_LINK ? FLOW_RESET | FLOW_FIN_CLIENT : FLOW_RESET)) {
            continue; /* The flow is already marked as ended. */
        }
        int err = mark_flow_reset(balance, &key, &value);
        if (err) {
            return err;
        }
        flows[*n] = *flow;
        translate_transit_client(balance, &key, &value, &flows[*n]);
        (*n)++;
    }
    return 0;
}
