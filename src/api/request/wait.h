#ifndef VIPD_API_REQUEST_WAIT_H
#define VIPD_API_REQUEST_WAIT_H

/* The "wait" operation, by which a client learns that a committed change has taken effect. */

#include "api/request/call.h"

/* Handles "wait". Returns {settled}, with the reason if the change is not in effect yet and with the affected
 * objects if it is. Returns NULL after rejecting the request. */
struct value *api_show_wait_state(const struct api_call *call);

/* Returns the arguments of the "wait" request that a client sends to wait for the change `request`. */
struct value *api_make_wait_args(struct value_arena *arena, const struct control_request *request);

#endif
