#ifndef VIPD_API_SERVICE_SERVICE_REPORT_H
#define VIPD_API_SERVICE_SERVICE_REPORT_H

/* Access to the reports that nodes send about the backends of services. service.h has their structs. */

#include "api/request/call.h"

/* Returns the report of `node` on the service in `slot`. Returns NULL if `node` is SLOT_NONE or has sent no
 * recent report with the results of health checks. */
const struct api_service_report *api_get_service_report(const struct api_call *call, int node, int slot);

/*
 * Returns whether `backend` cannot serve clients yet because its node is not ready. That is the case if the
 * backend runs on a node that may own a VIP of the service with the index `slot`, and that node has not run
 * a health check on the backend yet. Such a backend receives the clients' packets unchanged, so it works
 * only after its node has loaded the service.
 */
bool api_is_backend_node_unready(const struct api_call *call, int slot, const struct backend *backend);

/*
 * Returns whether `backend` runs on a node that may own no VIP of the service, and that has not set up the
 * service's current definition yet.
 */
bool api_is_backend_only_node_unready(const struct api_call *call, int slot, const struct backend *backend);

/* Returns the Unix time since which all backends that get the new flows of an address family have been
 * silent, or 0 if they are not. `report` may be NULL. */
int64_t api_find_service_silence_ms(const struct service *service, const struct api_service_report *report,
                                    unsigned family);

/* Returns whether only a client's connection can show that the backends of that family answer, and none has
 * shown it yet. `report` may be NULL. */
bool api_service_awaits_first_answer(const struct service *service, const struct api_service_report *report,
                                     unsigned family);

#endif
