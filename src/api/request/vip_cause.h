#ifndef VIPD_API_REQUEST_VIP_CAUSE_H
#define VIPD_API_REQUEST_VIP_CAUSE_H

/* Classifies why a VIP is not held, or is held but unreachable. */

#include "api/request/call.h"

/* Returns the static code for the VIP in `slot`, whose current state is `state`. Returns NULL if the VIP is
 * disabled, or is simply held. */
const char *api_get_vip_cause(const struct api_call *call, int slot, enum vip_state state);

#endif
