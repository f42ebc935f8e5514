#ifndef VIPD_DAEMON_SERVICES_FLOW_COUNT_H
#define VIPD_DAEMON_SERVICES_FLOW_COUNT_H

/* Counts the flows of each backend on a worker thread, for `service show`, drains and the metrics.
 *
 * The same scan probes the idle clients of connections that are being reset, and ends the flows of those that
 * do not reply. */

#include "daemon/context.h"
#include "daemon/services/backends.h"
#include "daemon/services/datapath.h"
#include "daemon/services/flows.h"

struct flow_counter;

struct flow_counter *flow_counter_new(const struct context *context, struct datapath *datapath,
                                      struct backends *backends, struct flows *flows);
void flow_counter_free(struct flow_counter *counter);

/* Waits for a running scan, and drops its result. */
void flow_counter_cancel(struct flow_counter *counter);

/* Starts a scan, unless one is running or the last one was too recent. */
void flow_counter_start(struct flow_counter *counter);

/* Permits the next scans sooner than usual, because there are connections to reset. */
void flow_counter_shorten_scan_pause(struct flow_counter *counter);

/*
 * Returns the start time of the last scan that found no connection left to reset, in the time of
 * daemon_now_ms().
 */
uint64_t flow_counter_get_resets_done_ms(const struct flow_counter *counter);

#endif
