#ifndef VIPD_API_DISPATCH_WAIT_H
#define VIPD_API_DISPATCH_WAIT_H

/* The "wait" operation, by which a client learns that a committed change has taken effect. */

#include "api/request/call.h"

/*
 * Handles "wait". Returns {settled}, which says whether the change has taken effect. If it has, the result
 * also describes what was changed; if not, it gives the reason. Returns NULL after rejecting the request.
 */
struct value *api_show_wait_state(const struct api_call *call);

/*
 * Returns the arguments that a client has to send in a "wait" request, in order to wait until the change
 * made by `request` has taken effect.
 */
struct value *api_make_wait_args(struct value_arena *arena, const struct control_request *request);

#endif
