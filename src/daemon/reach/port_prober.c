/* Probes the ports of other nodes. See port_prober.h. */

#include "daemon/reach/port_prober.h"

#include "daemon/cluster/forward.h"
#include "wire/port_messages.h"

constexpr unsigned PROBE_TIMEOUT_MS = 700;
constexpr size_t REQUESTS_MAX = 128; /* The engine's limit keeps fewer in flight. */
constexpr size_t MESSAGE_ARENA_BYTES = 1 << 16;

struct request
{
    uint64_t from; /* 0 if the place is free */
    struct port_probe_message message;
};

struct port_prober
{
    const struct context *context;
    struct port_prober_deps deps;
    struct request requests[REQUESTS_MAX];
};

struct port_prober *port_prober_new(const struct context *context, const struct port_prober_deps *deps)
{
    struct port_prober *prober = daemon_alloc(sizeof *prober);

    prober->context = context;
    prober->deps = *deps;
    return prober;
}

void port_prober_free(struct port_prober *prober)
{
    free(prober);
}

static void send_result(const struct port_prober *prober, struct request *request, enum probe_result result)
{
    AUTO_ARENA(arena, MESSAGE_ARENA_BYTES);

    request->message.result = (uint8_t)result;
    /* The node asks again if it gets no result. */
    (void)forward_notify_node(prober->deps.members, request->from, "ports.probed",
                              port_probe_message_encode(&request->message, &arena), &arena);
    request->from = 0;
}

static void on_result(const struct probe_request *probe, enum probe_result result)
{
    struct port_prober *prober = probe->ud;

    send_result(prober, &prober->requests[probe->tag], result);
}

static bool is_own_address(const struct node *node, const struct addr *addr)
{
    FOR_FIRST(link, node->links, node->n_links) {
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            if (addr_equal(&prefix->addr, addr)) {
                return true;
            }
        }
    }
    return false;
}

/* A node is probed only at its own addresses and VIPs. The probe must not reach the server of
 * this node. */
static bool can_probe(const struct port_prober *prober, uint64_t from, const struct addr *addr)
{
    const struct table *table = prober->context->table;
    int node = table_node_by_id(table, from);
    int slot = table_vip_by_addr(table, addr);

    if (node == SLOT_NONE) {
        return false;
    }
    if (slot == SLOT_NONE) {
        return is_own_address(&table->nodes[node], addr);
    }
    const struct vip *vip = &table->vips[slot];
    return vip->owner == node && !context_host_has_vip(prober->context, vip) &&
           !prober->deps.is_diverted(prober->deps.ud, slot);
}

static struct request *find_free_request(struct port_prober *prober)
{
    FOR_ALL(request, prober->requests) {
        if (request->from == 0) {
            return request;
        }
    }
    return nullptr;
}

/* The kernel may have to resolve a VIP for the probe. The owner is timing the silence, so that frame cannot
 * wait, and the others of the queue make room for it. */
static void book_kernel_request(const struct port_prober *prober, const struct addr *addr)
{
    int slot = table_vip_by_addr(prober->context->table, addr);
    const struct link *link = slot != SLOT_NONE ? core_link_for(prober->context->core, slot) : nullptr;

    if (link != nullptr) {
        arp_queue_count_frame(prober->deps.arp_queue, link->name);
    }
}

void port_prober_receive(struct port_prober *prober, uint64_t from, const struct value *args)
{
    struct request *request = find_free_request(prober);

    if (request == nullptr || !port_probe_message_parse(args, &request->message)) {
        return;
    }
    request->from = from;
    if (!can_probe(prober, from, &request->message.at.addr)) {
        send_result(prober, request, PROBE_NOT_SENT);
        return;
    }
    const struct probe_request probe = {.kind = request->message.is_udp ? PROBE_DNS : PROBE_SYN,
                                        .class = PROBE_CLASS_PORTS,
                                        .to = request->message.at,
                                        .timeout_ms = PROBE_TIMEOUT_MS,
                                        .on_result = on_result,
                                        .ud = prober,
                                        .tag = (uint64_t)(request - prober->requests)};
    if (!probe_engine_send(prober->deps.engine, &probe)) {
        request->from = 0;
        return;
    }
    book_kernel_request(prober, &probe.to.addr);
}
