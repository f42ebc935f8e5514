#ifndef VIPD_DAEMON_PORTS_PROBE_SERVICE_H
#define VIPD_DAEMON_PORTS_PROBE_SERVICE_H

/* Probes the ports of other nodes at their request, and returns the results. */

#include "daemon/cluster/members.h"
#include "daemon/connections/keeper.h"
#include "daemon/reach/probe_engine.h"

struct probe_service;

struct probe_service *probe_service_new(const struct context *context, const struct members *members,
                                        struct probe_engine *engine, const struct keeper *keeper);
void probe_service_free(struct probe_service *service);

/* Handles the arguments of a "ports.probe" from the node with the id `from`. */
void probe_service_receive(struct probe_service *service, uint64_t from, const struct value *args);

#endif
