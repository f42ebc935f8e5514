#ifndef VIPD_API_SERVICE_SERVICE_STATUS_H
#define VIPD_API_SERVICE_SERVICE_STATUS_H

/* Summarises services for `vipctl status` and `vipctl doctor`. */

#include "api/request/call.h"

/* Puts the numbers of services and backends into `result` as `services`, unless the cluster has no
 * service. */
void api_put_service_summary(const struct api_call *call, struct value *result);

/*
 * Adds diagnostic results for a nearly full flow table, and for backends that are drained, fail their health
 * check or do not respond to clients.
 */
void api_add_service_findings(const struct api_call *call);

#endif
