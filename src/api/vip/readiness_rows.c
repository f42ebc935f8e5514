/* Shows the verdicts on ports. See readiness_rows.h. */

#include "api/vip/readiness_rows.h"

#include "api/vip/port_failures.h"
#include "wire/value.h"

/** A reply has no room for more. Failing ports come first. */
constexpr uint32_t READINESS_SAMPLES_MAX = 16384;

static const char *get_state_name(enum port_state state)
{
    switch (state) {
    case PORT_WORKS:
        return "works";
    case PORT_FAILS:
        return "fails";
    case PORT_UNKNOWN:
        break;
    }
    return "unknown";
}

/* Returns why the table's verdicts of a node say nothing about the present, or NULL if they do. */
static const char *explain_outdated_verdicts(const struct api_call *call, const struct vip *vip, int node)
{
    if (!api_has_quorum(call->view)) {
        return "this node has no quorum";
    }
    if (!vip->settings.enabled) {
        return "the VIP is disabled";
    }
    return call->table->nodes[node].status != NODE_ADMITTED ? "the node is down" : nullptr;
}

static struct value *make_row(const struct api_call *call, int slot, const struct learnt_port *port, int node)
{
    const struct vip *vip = &call->table->vips[slot];
    const char *why = explain_outdated_verdicts(call, vip, node);
    enum port_sign sign = why == nullptr ? learnt_port_get_sign(port, node) : PORT_SIGN_NONE;

    if (why == nullptr) {
        bool is_untested =
            sign == PORT_SIGN_NONE && node != vip->owner && !readiness_judges_standbys(call->table, slot);

        why = is_untested ? "its server may start only when the VIP arrives" : port_sign_describe(sign);
    }
    return value_row(call->arena, "node %s, protocol %s, port %u, state %s, why %s",
                     call->table->nodes[node].name, port->is_udp ? "udp" : "tcp", port->number,
                     get_state_name(port_sign_get_state(sign)), why);
}

void api_put_readiness(const struct api_call *call, struct value *row, int slot)
{
    uint64_t allowed = call->table->vips[slot].settings.nodes;
    struct value *rows = value_array(call->arena);
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(call->table, slot, &ports);

    FOR_FIRST(port, ports, n_ports) {
        FOR_EACH_NODE(index, node, call->table) {
            if (!node->witness && (allowed == 0 || has_bit(allowed, index))) {
                value_push(call->arena, rows, make_row(call, slot, port, index));
            }
        }
    }
    value_put(call->arena, row, "readiness", rows);
}

static void append_samples(const struct api_call *call, int self, enum port_state state,
                           struct value *samples)
{
    FOR_VIPS(slot, vip, call->table) {
        const struct learnt_port *ports;
        unsigned n_ports = readiness_get_ports(call->table, slot, &ports);

        if (n_ports == 0 || !has_bit(api_find_nodes_for_ports(call->table, vip), self)) {
            continue;
        }
        FOR_FIRST(port, ports, n_ports) {
            if (port_sign_get_state(learnt_port_get_sign(port, self)) != state ||
                samples->n >= READINESS_SAMPLES_MAX) {
                continue;
            }
            struct value *labels = value_row(call->arena, "vip %s, protocol %s, port %s", vip->name,
                                             port->is_udp ? "udp" : "tcp", FORMAT_TEMP("%u", port->number));
            value_push(call->arena, samples,
                       value_row(call->arena, "value %u, labels %p", state == PORT_WORKS, labels));
        }
    }
}

void api_append_readiness_samples(const struct api_call *call, struct value *samples)
{
    int self = table_node_by_id(call->table, call->daemon->id);

    if (samples == nullptr || self == SLOT_NONE || !api_has_quorum(call->view)) {
        return;
    }
    append_samples(call, self, PORT_FAILS, samples);
    append_samples(call, self, PORT_WORKS, samples);
}
