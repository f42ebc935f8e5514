#ifndef VIPD_DAEMON_SERVICES_PUBLISHED_PORTS_H
#define VIPD_DAEMON_SERVICES_PUBLISHED_PORTS_H

/* Finds the backends on this host that are published ports, and that this host's own clients cannot use. Only
 * `vipctl doctor` needs the result. A port counts as published if conntrack has a translated connection to
 * it, such as that of a health check. */

#include "daemon/context.h"
#include "daemon/services/datapath.h"

struct published_ports;

struct published_ports *published_ports_new(const struct context *context, struct datapath *datapath);
void published_ports_free(struct published_ports *ports);

/* Starts a search on a worker if one is due. Call it about once a second. */
void published_ports_refresh(struct published_ports *ports);

/* Waits for the worker's job to end, and discards its result. */
void published_ports_cancel(struct published_ports *ports);

#endif
