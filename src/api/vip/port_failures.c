/* Groups and describes the failing ports. See port_failures.h. */

#include "api/vip/port_failures.h"

#include "wire/value.h"

static bool fails_on(const struct learnt_port *port, int node)
{
    return port_sign_get_state(learnt_port_get_sign(port, node)) == PORT_FAILS;
}

static uint64_t find_running_holders(const struct table *table)
{
    uint64_t nodes = 0;

    FOR_EACH_NODE(slot, node, table) {
        nodes |= (uint64_t)(node->status == NODE_ADMITTED && !node->witness) << slot;
    }
    return nodes;
}

static uint64_t select_allowed_nodes(const struct vip *vip, uint64_t nodes)
{
    if (!vip->settings.enabled) {
        return 0;
    }
    if (vip_is_paused(vip) && vip->owner != SLOT_NONE) {
        nodes &= ~(UINT64_C(1) << vip->owner);
    }
    return vip->settings.nodes != 0 ? nodes & vip->settings.nodes : nodes;
}

uint64_t api_find_nodes_for_ports(const struct table *table, const struct vip *vip)
{
    return select_allowed_nodes(vip, find_running_holders(table));
}

static void add_failure(const struct table *table, struct port_failures *list, int node, int slot,
                        const struct learnt_port *port)
{
    bool is_paused = vip_is_paused(&table->vips[slot]);

    FOR_FIRST(failure, list->items, list->n) {
        if (failure->node != node || failure->port->number != port->number ||
            failure->port->is_udp != port->is_udp) {
            continue;
        }
        failure->n_vips++;
        failure->is_paused &= is_paused;
        if (table->vips[slot].owner == node && table->vips[failure->vip].owner != node) {
            failure->vip = slot;
            failure->port = port;
        }
        return;
    }
    if (list->n == PORT_FAILURES_MAX) {
        list->further_nodes |= (uint64_t)!is_paused << node;
        return;
    }
    list->items[list->n] =
        (struct port_failure){.node = node, .vip = slot, .port = port, .n_vips = 1, .is_paused = is_paused};
    list->n++;
}

void api_list_port_failures(const struct table *table, uint64_t nodes, struct port_failures *ret)
{
    uint64_t running = nodes & find_running_holders(table);

    *ret = (struct port_failures){};
    FOR_VIPS(slot, vip, table) {
        const struct learnt_port *ports;
        unsigned n_ports = readiness_get_ports(table, slot, &ports);

        FOR_FIRST(port, ports, n_ports) {
            FOR_BITS(node, learnt_port_get_failing_nodes(port) & select_allowed_nodes(vip, running)) {
                add_failure(table, ret, node, slot, port);
            }
        }
    }
}

static bool is_lost_by_move(const struct vip *vip, const struct learnt_port *port, int node)
{
    return node >= 0 && fails_on(port, node) && (vip->owner == SLOT_NONE || !fails_on(port, vip->owner));
}

const struct learnt_port *api_find_port_lost_by_move(const struct table *table, int slot, int node)
{
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(table, slot, &ports);

    FOR_FIRST(port, ports, n_ports) {
        if (is_lost_by_move(&table->vips[slot], port, node)) {
            return port;
        }
    }
    return nullptr;
}

void api_list_ports_lost_by_moves(const struct table *table, const struct move *moves, uint32_t n_moves,
                                  struct port_failures *ret)
{
    *ret = (struct port_failures){};
    FOR_FIRST(move, moves, n_moves) {
        const struct learnt_port *ports;
        unsigned n_ports = readiness_get_ports(table, move->vip, &ports);

        FOR_FIRST(port, ports, n_ports) {
            if (is_lost_by_move(&table->vips[move->vip], port, move->to)) {
                add_failure(table, ret, move->to, move->vip, port);
            }
        }
    }
}

const char *api_format_port(const struct api_call *call, const struct learnt_port *port)
{
    return api_format(call, "%u/%s", port->number, port->is_udp ? "udp" : "tcp");
}

static const char *describe_sign(const struct port_failure *failure)
{
    return port_sign_describe(learnt_port_get_sign(failure->port, failure->node));
}

const char *api_describe_port_failure(const struct api_call *call, const struct port_failure *failure)
{
    const char *others = failure->n_vips > 1 ? api_format(call, " and %u more", failure->n_vips - 1) : "";

    return api_format(call, "port %s of VIP %s%s fails on node %s: %s", api_format_port(call, failure->port),
                      call->table->vips[failure->vip].name, others, call->table->nodes[failure->node].name,
                      describe_sign(failure));
}

struct value *api_make_port_failure_row(const struct api_call *call, const struct port_failure *failure)
{
    return value_row(call->arena, "node %s, vip %s, n_vips %u, protocol %s, port %u, why %s, text %s",
                     call->table->nodes[failure->node].name, call->table->vips[failure->vip].name,
                     failure->n_vips, failure->port->is_udp ? "udp" : "tcp", failure->port->number,
                     describe_sign(failure), api_describe_port_failure(call, failure));
}
