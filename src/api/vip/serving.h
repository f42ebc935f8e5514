#ifndef VIPD_API_VIP_SERVING_H
#define VIPD_API_VIP_SERVING_H

/* Reports the VIPs that are held, but not serving (table/serving.h). */

#include "api/request/call.h"

/* Adds `serving` to the row of a VIP. If the VIP is held but not serving, `serving_why` says why. */
void api_put_serving(const struct api_call *call, struct value *row, int slot, bool is_held);

/* Adds one problem for all VIPs that are held, but not serving. */
void api_add_serving_finding(const struct api_call *call);

#endif
