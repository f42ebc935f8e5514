/* Reads the nodes' reports of dead ports. See dead_ports.h. */

#include "table/vip/dead_ports.h"

#include "table/vip/units.h"

bool dead_ports_apply_to_vip(const struct table *table, int slot)
{
    return !units_follow_vip(table, &table->vips[slot]) && table_service_of_vip(table, slot) == NULL;
}

const struct dead_port *dead_ports_find(const struct dead_ports *ports, int slot)
{
    FOR_FIRST(port, ports->items, ports->n) {
        if (port->vip == slot) {
            return port;
        }
    }
    return NULL;
}

const struct dead_port *dead_ports_find_current(const struct dead_ports *ports, const struct table *table,
                                                int slot)
{
    const struct dead_port *port = dead_ports_find(ports, slot);

    return port != NULL && port->moved == table->vips[slot].moved ? port : NULL;
}

uint64_t dead_ports_find_nodes(const struct table *table, int slot, uint64_t nodes)
{
    uint64_t reporting = 0;

    FOR_BITS(node, nodes) {
        if (dead_ports_find(&table->nodes[node].faults.dead_ports, slot) != NULL) {
            reporting |= 1ull << node;
        }
    }
    return reporting;
}

struct condition dead_port_to_condition(const struct dead_port *port, int node)
{
    struct condition condition = {.kind = CONDITION_PORT_DEAD, .node = node, .vip = port->vip};

    TEXT_PRINT(condition.detail, "%s port %u", port->is_udp ? "UDP" : "TCP", port->number);
    return condition;
}

bool dead_ports_equal(const struct dead_ports *a, const struct dead_ports *b)
{
    if (a->n != b->n) {
        return false;
    }
    for (unsigned i = 0; i < a->n; i++) {
        const struct dead_port *first = &a->items[i];
        const struct dead_port *second = &b->items[i];

        if (first->vip != second->vip || first->moved != second->moved) {
            return false;
        }
        if (first->number != second->number || first->is_udp != second->is_udp) {
            return false;
        }
    }
    return true;
}
