#ifndef VIPD_DAEMON_PORTS_REMOTE_PROBES_H
#define VIPD_DAEMON_PORTS_REMOTE_PROBES_H

/* Asks other nodes to probe this node's ports, at its own addresses and at its VIPs, and keeps the results.
 */

#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "daemon/ports/port_list.h"

/* A node is probed at this many combinations of own address and port. Further ones have no such probe. */
constexpr size_t NODE_PORTS_MAX = 256;

struct remote_probes;

struct remote_probes *remote_probes_new(const struct context *context, const struct members *members);
void remote_probes_free(struct remote_probes *probes);

/* Adds the results that the entry shares with other VIPs to `sample`. */
void remote_probes_fill_sample(const struct remote_probes *probes, const struct port_entry *entry,
                               struct port_sample *sample);

/* Asks for the probes that are due, as far as the limits allow. Returns the need of those that still wait. */
enum probe_need remote_probes_ask(struct remote_probes *probes, const struct port_list *list);

/* Makes the probes of this node's own addresses due, unless they are recent. */
void remote_probes_expire(struct remote_probes *probes);

/* Stores the arguments of a "ports.probed". Returns whether the result can change a verdict. */
bool remote_probes_receive(struct remote_probes *probes, const struct port_list *list,
                           const struct value *args);

#endif
