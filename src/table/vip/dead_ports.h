#ifndef VIPD_TABLE_VIP_DEAD_PORTS_H
#define VIPD_TABLE_VIP_DEAD_PORTS_H

/* A node reports a port of a VIP as dead if the server there has stopped, and clients are refused
 * (docs/design/serving.md, "Clients are the evidence"). */

#include "table/condition.h"
#include "table/table.h"

/* Returns whether refused clients count for the VIP. Units and services have evidence of their own. */
bool dead_ports_apply_to_vip(const struct table *table, int slot);

/* Returns the entry for the VIP in `slot`, or NULL. */
const struct dead_port *dead_ports_find(const struct dead_ports *ports, int slot);

/* Returns that entry if the port has died since the VIP's last move, or NULL. */
const struct dead_port *dead_ports_find_current(const struct dead_ports *ports, const struct table *table,
                                                int slot);

/* Returns the set of nodes that report a dead port of the VIP in `slot`, among those in `nodes`. */
uint64_t dead_ports_find_nodes(const struct table *table, int slot, uint64_t nodes);

/* Returns the fault of the port's VIP on that node. */
struct condition dead_port_to_condition(const struct dead_port *port, int node);

bool dead_ports_equal(const struct dead_ports *a, const struct dead_ports *b);

#endif
