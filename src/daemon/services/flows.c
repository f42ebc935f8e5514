#include "daemon/services/flows.h"

#include <stdlib.h>

#include "wire/heartbeat.h"

struct flows
{
    const struct context *context;
    struct sync_sessions *sessions;
    struct datapath *datapath;
    size_t n_batched;
    struct flow_copy batch[FLOWS_MAX];
};

struct flows *flows_new(const struct context *context, struct datagrams *datagrams, struct datapath *datapath)
{
    struct flows *flows = daemon_alloc(sizeof *flows);

    flows->context = context;
    flows->sessions = sync_sessions_new(context, datagrams, FLOWS_OF_SERVICES);
    flows->datapath = datapath;
    return flows;
}

void flows_free(struct flows *flows)
{
    sync_sessions_free(flows->sessions);
    free(flows);
}

struct sync_sessions *flows_get_sessions(const struct flows *flows)
{
    return flows->sessions;
}

size_t flows_send_datagram(struct flows *flows, uint64_t nodes, const struct flow_copy *list, size_t n)
{
    uint8_t bytes[DATAGRAM_MAX];
    size_t n_encoded;

    size_t len = flows_encode(list, n, flows->context->table->cluster_id, bytes, &n_encoded);
    FOR_BITS(node, nodes) {
        sync_sessions_send(flows->sessions, node, bytes, len);
    }
    return n_encoded;
}

static void send_to_standby_nodes(struct flows *flows, const struct flow_copy *list, size_t n)
{
    uint64_t nodes = datapath_get_standby_nodes(flows->datapath);

    if (nodes == 0) {
        return;
    }
    for (size_t n_sent = 0; n_sent < n;) {
        n_sent += flows_send_datagram(flows, nodes, list + n_sent, n - n_sent);
    }
}

static void flush_batch(struct flows *flows)
{
    send_to_standby_nodes(flows, flows->batch, flows->n_batched);
    flows->n_batched = 0;
}

static void add_flow_update_to_batch(void *ud, const struct flow_copy *flow)
{
    struct flows *flows = ud;
    const struct served_vip *vip = datapath_find_vip(flows->datapath, &flow->vip.addr);
    bool is_forwarded_here = vip && (vip->is_anycast || vip->state == BALANCE_HERE);

    /*
     * A node that does not forward the VIP, and is only a backend, sends only the flows that have ended. The
     * forwarding node learns from them which connections were refused.
     */
    if (!is_forwarded_here && !flow->ended) {
        return;
    }
    flows->n_batched = flows_queue_update(flows->batch, flows->n_batched, flow);
    if (flows->n_batched == FLOWS_MAX) {
        flush_batch(flows);
    }
}

bool flows_send_updates(struct flows *flows, uint32_t budget_us)
{
    int result = balance_poll_flow_events(datapath_get_load_balancer(flows->datapath),
                                          add_flow_update_to_batch, flows, budget_us);

    datapath_record_error_if_failed(flows->datapath, result);
    flush_batch(flows);
    return result > 0;
}

void flows_end_and_notify_standby_nodes(struct flows *flows, struct flow_copy *list, size_t n)
{
    datapath_record_error_if_failed(flows->datapath,
                                    balance_end_flows(datapath_get_load_balancer(flows->datapath), list, &n));
    if (n == 0) {
        return;
    }
    /* The queued updates go first, because they may say that one of these flows has begun. */
    (void)flows_send_updates(flows, FLOWS_ROUTINE_BUDGET_US);
    send_to_standby_nodes(flows, list, n);
}

bool flows_receive(struct flows *flows, int node, struct flow_copy *list, size_t n)
{
    struct balance *balance = datapath_get_load_balancer(flows->datapath);
    struct flow_copy ended[FLOWS_MAX];
    size_t n_to_store = 0;
    size_t n_ended = 0;

    if (!balance) {
        return false;
    }
    FOR_FIRST(flow, list, n) {
        const struct served_vip *vip = datapath_find_vip(flows->datapath, &flow->vip.addr);
        bool is_only_forwarder = vip && !vip->is_anycast && vip->state == BALANCE_HERE;
        if (!is_only_forwarder) {
            list[n_to_store++] = *flow;
        } else if (flow->ended) { /* This node alone forwards the VIP, so only ended flows count. */
            ended[n_ended++] = *flow;
        }
    }
    if (n_to_store > 0) {
        datapath_record_error_if_failed(flows->datapath, balance_import_flows(balance, list, n_to_store));
    }
    if (n_ended > 0) {
        flows_end_and_notify_standby_nodes(flows, ended, n_ended);
    }
    return flows->context->caught_up;
}
