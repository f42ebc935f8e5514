#ifndef VIPD_DAEMON_SERVICES_MAPS_H
#define VIPD_DAEMON_SERVICES_MAPS_H

/* Translates the table's services, the nodes and the health of backends into the maps of the eBPF programs.
 */

#include "daemon/context.h"
#include "daemon/services/backends.h"
#include "daemon/services/datapath.h"
#include "daemon/services/flow_sync.h"

struct service_maps;

struct service_maps *service_maps_new(const struct context *context, struct datapath *datapath,
                                      const struct backends *backends, const struct flow_sync *flow_sync);
void service_maps_free(struct service_maps *maps);

/*
 * Writes all maps of the loaded eBPF programs; io/balance changes only the entries that differ. An error of
 * the kernel is passed to datapath_set_error(). Returns false if there was no memory, and nothing was done.
 */
bool service_maps_write(struct service_maps *maps);

#endif
