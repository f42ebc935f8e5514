#ifndef VIPD_API_VIP_PAUSE_H
#define VIPD_API_VIP_PAUSE_H

/* Describes the pauses of VIPs. See docs/design/pause.md. */

#include "api/request/call.h"

/* Adds the end of the VIP's pause to its row, if it is paused. */
void api_put_pause(const struct api_call *call, struct value *row, int slot);

/* Adds the number of paused VIPs, and the first of them, to the reply to "status". */
void api_put_pause_summary(const struct api_call *call, struct value *result);

#endif
