#ifndef VIPD_API_VIP_EXCLUSIVITY_H
#define VIPD_API_VIP_EXCLUSIVITY_H

/* Reports the VIPs that are configured as exclusive while some node may still take them for stateless
 * (table/vip/kind_change.h). */

#include "api/request/call.h"

/* Returns whether the change that a wait request with the arguments `args` is about has given its VIPs their
 * kind on every node. Otherwise it writes the reason to `why`. */
bool api_are_kinds_in_effect(const struct api_view *view, const struct value *args, char *why, size_t size);

/* Adds a problem if a VIP has not become exclusive. */
void api_add_exclusivity_finding(const struct api_call *call);

#endif
