#ifndef VIPD_DAEMON_SERVICES_REPLY_ROUTES_H
#define VIPD_DAEMON_SERVICES_REPLY_ROUTES_H

/* Reads the host's routes on a worker, and gives them to the eBPF programs, whose replies follow them. */

#include "daemon/context.h"
#include "daemon/services/datapath.h"

struct reply_routes;

struct reply_routes *reply_routes_new(const struct context *context, struct datapath *datapath);
void reply_routes_free(struct reply_routes *routes);

/* Starts to read the routes, unless that is in progress. */
void reply_routes_refresh(struct reply_routes *routes);

/* Waits for the worker's job to end, and discards its result. */
void reply_routes_cancel(struct reply_routes *routes);

#endif
