#ifndef VIPD_API_SERVICE_SERVICE_EXPLAIN_H
#define VIPD_API_SERVICE_SERVICE_EXPLAIN_H

/* Explains which backend a client of a service gets, and why. */

#include "api/request/call.h"

/* Handles "explain" for the service `name`, for a client that would connect now.
 *
 * Returns {service, client, node, allowed, any, backends, why, backend, slot}, or NULL after rejecting the
 * request. `why` is set if the client gets no backend. `any` is true if the request says too little about the
 * client to select one backend. */
struct value *api_explain_service(const struct api_call *call, const char *name);

#endif
