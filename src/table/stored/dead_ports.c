/* Keeps what format 10 knows of ports. See dead_ports.h. */

#include "table/stored/dead_ports.h"

#include "table/table.h"
#include "table/vip/refusal.h"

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

void dead_ports_drop(struct table *table)
{
    FOR_NODES(node, table) {
        table->nodes[node].faults.dead_ports = (struct dead_ports){};
    }
    FOR_FIRST(vip, table->vips, table->vips_end) {
        vip->refused &= ~vip_get_refusing_nodes(vip, REFUSAL_CLIENTS);
        vip->refused_for[REFUSAL_SET(REFUSAL_CLIENTS)] = 0;
        if (vip->obstacles.refusal.kind == REFUSAL_CLIENTS) {
            vip->obstacles.refusal = (struct refusal){};
            vip->refusal_ms = 0;
        }
    }
}
