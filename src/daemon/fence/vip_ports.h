#ifndef VIPD_DAEMON_FENCE_VIP_PORTS_H
#define VIPD_DAEMON_FENCE_VIP_PORTS_H

/* Derives the packet fence's rules for ports from the table (docs/design/ports.md). */

#include "io/fence/port_rules.h"
#include "table/table.h"

/* Returns a hash of everything on which the rules depend. It is 0 if no VIP has closed ports. Other nodes
 * probe VIPs at `cluster_port`. */
uint64_t vip_ports_hash_inputs(const struct table *table, uint16_t cluster_port);

/* Fills an empty list with the sorted rules of all VIPs. Returns false if memory runs out. */
[[nodiscard]] bool vip_ports_list_rules(const struct table *table, uint16_t cluster_port,
                                        struct port_rules *ret);

#endif
