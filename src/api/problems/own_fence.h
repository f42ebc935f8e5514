#ifndef VIPD_API_PROBLEMS_OWN_FENCE_H
#define VIPD_API_PROBLEMS_OWN_FENCE_H

/* Diagnoses this node's packet fence. */

#include "api/request/call.h"

/* Adds a problem if another host keeps sending this node the packets of a VIP that it does not hold. */
void api_diagnose_dropped_vip_packets(const struct api_call *call);

/* Adds a finding that says whether the packet fence works. */
void api_diagnose_packet_fence(const struct api_call *call);

/* Adds a problem if this node may hold a VIP whose ports it cannot close. */
void api_diagnose_unclosed_ports(const struct api_call *call);

#endif
