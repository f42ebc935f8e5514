#ifndef VIPD_TABLE_VIP_READINESS_H
#define VIPD_TABLE_VIP_READINESS_H

/* For each port that clients use, each node works, fails or is unknown. The nodes
 * judge themselves, and the table has only their settled verdicts. `slot` is that of a VIP. */

#include "table/table.h"

struct apply;

enum port_state port_sign_get_state(enum port_sign sign);

/* Returns the sign's stable word, such as "no-socket". */
const char *port_sign_to_name(enum port_sign sign);

/* Returns a clause for people, such as "no server listens there". */
const char *port_sign_describe(enum port_sign sign);

enum port_sign learnt_port_get_sign(const struct learnt_port *port, int node);

/* Returns the set of nodes on which the port fails. */
uint64_t learnt_port_get_failing_nodes(const struct learnt_port *port);

/* Returns the number of the VIP's ports. They follow each other from *ret on, ordered by number and protocol,
 * and are valid until the table changes. */
unsigned readiness_get_ports(const struct table *table, int slot, const struct learnt_port **ret);

/* Returns that port of the VIP, or nullptr. */
const struct learnt_port *readiness_find_port(const struct table *table, int slot, bool is_udp,
                                              uint16_t number);

unsigned readiness_count_failing_ports(const struct table *table, int slot, int node);

bool readiness_is_port_of_service(const struct table *table, int slot, bool is_udp, uint16_t number);

/* Returns whether the table may have the port. It may not if the VIP is managed, or if the port is ignored,
 * closed, or that of a service. */
bool readiness_applies_to_port(const struct table *table, int slot, bool is_udp, uint16_t number);

/* Returns false if the VIP or its group has units, hooks or a role check, because its server may then start
 * on arrival. */
bool readiness_judges_standbys(const struct table *table, int slot);

/* Returns whether that node's update would change the table. */
bool readiness_update_is_news(const struct table *table, int node, const struct port_update *update);

/* Returns whether the ports of a decoded snapshot are in order, within their limits, and of VIPs and nodes
 * that exist. */
bool readiness_is_valid(const struct table *table);

/* ------------------------------------------------------------------ for table/apply/ */

/* Applies COMMAND_PORTS. */
void readiness_apply_updates(const struct apply *apply);

/* Resets what the ports say about the holder of a VIP that has just moved. */
void readiness_apply_move(struct table *table, int slot);

void readiness_forget_node(struct table *table, int node);

/* Removes the ports for which readiness_applies_to_port() has become false. */
void readiness_remove_obsolete_ports(struct table *table);

#endif
