#ifndef VIPD_API_SERVICE_SERVICE_EXPLAIN_H
#define VIPD_API_SERVICE_SERVICE_EXPLAIN_H

/* Explains to which backend a service forwards a given client, and why. */

#include "api/request/call.h"

/*
 * Handles "explain" for the service `name`, for a client that would connect now.
 *
 * Returns {service, client, node, allowed, any, backends, why, backend, slot}, or NULL after rejecting the
 * request. `why` is set if the client would reach no backend. `any` is true if several backends are
 * possible, because the request does not give the client's address or port.
 */
struct value *api_explain_service(const struct api_call *call, const char *name);

#endif
