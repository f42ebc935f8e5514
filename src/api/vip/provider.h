#ifndef VIPD_API_VIP_PROVIDER_H
#define VIPD_API_VIP_PROVIDER_H

/* Describes the faults of VIPs that a provider's API moves (docs/design/provider-addresses.md). */

#include "api/request/call.h"

/* Writes why a VIP for which provider_has_move_failed() is true has stayed on its owner. Returns `ret`. */
const char *api_describe_failed_provider_move(const struct table *table, const struct vip *vip, char *ret,
                                              size_t size);

/* Adds a problem if VIPs wait for their provider's API, or cannot leave a drained node. */
void api_add_provider_findings(const struct api_call *call);

/* Appends a warning to `warnings` if two VIPs are in the same floating IPv6 /64 at Hetzner but not in the
 * same group. Hetzner routes the whole /64 to one server, so the VIPs must move together. If `vip_rows` is
 * not NULL, only pairs with a VIP in that array are considered. */
void api_warn_of_shared_floating_network(const struct table *table, struct value_arena *arena,
                                         const struct value *vip_rows, struct value *warnings);

#endif
