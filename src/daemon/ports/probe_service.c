/* Probes the ports of other nodes. See probe_service.h. */

#include "daemon/ports/probe_service.h"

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

struct probe_service
{
    const struct context *context;
    const struct members *members;
    struct probe_engine *engine;
    const struct keeper *keeper;
    struct request requests[REQUESTS_MAX];
};

struct probe_service *probe_service_new(const struct context *context, const struct members *members,
                                        struct probe_engine *engine, const struct keeper *keeper)
{
    struct probe_service *service = daemon_alloc(sizeof *service);

    service->context = context;
    service->members = members;
    service->engine = engine;
    service->keeper = keeper;
    return service;
}

void probe_service_free(struct probe_service *service)
{
    free(service);
}

static void send_result(const struct probe_service *service, struct request *request,
                        enum probe_result result)
{
    AUTO_ARENA(arena, MESSAGE_ARENA_BYTES);

    request->message.result = (uint8_t)result;
    /* The node asks again if it gets no result. */
    (void)forward_notify_node(service->members, request->from, "ports.probed",
                              port_probe_message_encode(&request->message, &arena), &arena);
    request->from = 0;
}

static void on_result(const struct probe_request *probe, enum probe_result result)
{
    struct probe_service *service = probe->ud;

    send_result(service, &service->requests[probe->tag], result);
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
static bool can_probe(const struct probe_service *service, uint64_t from, const struct addr *addr)
{
    const struct table *table = service->context->table;
    int node = table_node_by_id(table, from);
    int slot = table_vip_by_addr(table, addr);

    if (node == SLOT_NONE) {
        return false;
    }
    if (slot == SLOT_NONE) {
        return is_own_address(&table->nodes[node], addr);
    }
    const struct vip *vip = &table->vips[slot];
    return vip->owner == node && !context_host_has_vip(service->context, vip) &&
           !keeper_diverts_vip(service->keeper, slot);
}

static struct request *find_free_request(struct probe_service *service)
{
    FOR_ALL(request, service->requests) {
        if (request->from == 0) {
            return request;
        }
    }
    return nullptr;
}

void probe_service_receive(struct probe_service *service, uint64_t from, const struct value *args)
{
    struct request *request = find_free_request(service);

    if (request == nullptr || !port_probe_message_parse(args, &request->message)) {
        return;
    }
    request->from = from;
    if (!can_probe(service, from, &request->message.at.addr)) {
        send_result(service, request, PROBE_NOT_SENT);
        return;
    }
    const struct probe_request probe = {.kind = request->message.is_udp ? PROBE_DNS : PROBE_SYN,
                                        .class = PROBE_CLASS_PORTS,
                                        .to = request->message.at,
                                        .timeout_ms = PROBE_TIMEOUT_MS,
                                        .on_result = on_result,
                                        .ud = service,
                                        .tag = (uint64_t)(request - service->requests)};
    if (!probe_engine_send(service->engine, &probe)) {
        request->from = 0;
    }
}
