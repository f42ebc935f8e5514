#ifndef VIPD_API_REQUEST_REFUSAL_H
#define VIPD_API_REQUEST_REFUSAL_H

/* Functions that reject a request by storing an error in its reply. */

#include "api/request/call.h"

/* Rejects the request with `cause`, its exit code and a formatted error message. `hint` suggests what the
 * user can do; it may be NULL or empty, and must live as long as the reply. */
void api_reject(const struct api_call *call, enum error_cause cause, const char *hint, const char *format,
                ...) PRINTF(4, 5);

/*
 * Turns the "not found" error in the call's reply into a retryable "no quorum" error. A node without a
 * leader may have a stale copy of the configuration, so what the request names may exist after all.
 */
void api_turn_not_found_into_no_quorum(const struct api_call *call);

#endif
