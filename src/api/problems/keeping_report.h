#ifndef VIPD_API_PROBLEMS_KEEPING_REPORT_H
#define VIPD_API_PROBLEMS_KEEPING_REPORT_H

/* Tells the user in advance what a move does to the connections of a stateless VIP. */

#include "api/request/call.h"

/* Adds `keeps_connections`, and perhaps `keeps_connections_why`, to the row of a stateless VIP that has an
 * owner. */
void api_put_vip_keeping(const struct api_call *call, const struct vip *vip, struct value *row);

/* Adds findings that say whether this node can keep the connections of the stateless VIPs. */
void api_diagnose_keeping(const struct api_call *call);

#endif
