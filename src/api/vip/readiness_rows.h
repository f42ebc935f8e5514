#ifndef VIPD_API_VIP_READINESS_ROWS_H
#define VIPD_API_VIP_READINESS_ROWS_H

/* Shows each node's verdict on each port of a VIP. */

#include "api/request/call.h"

/* Adds the key `readiness` of the VIP in `slot` to `row`. */
void api_put_readiness(const struct api_call *call, struct value *row, int slot);

/* Appends this node's samples of the metric vipd_vip_port_ready to the array `samples`. */
void api_append_readiness_samples(const struct api_call *call, struct value *samples);

#endif
