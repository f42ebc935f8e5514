#ifndef VIPD_API_SERVICE_SERVICE_STANDBY_H
#define VIPD_API_SERVICE_SERVICE_STANDBY_H

/* Predicts from a standby's health checks whether a service would work on it (docs/design/survival.md). */

#include "api/request/call.h"

/* Returns whether the service in `slot` works on the owner of `vip`, but would have no backend on `standby`.
 * Backends on the bit set `lost_nodes` do not count. The result is false if the VIP may bring the path to a
 * backend with it, because the standby's checks then predict nothing. */
bool api_standby_lacks_backends(const struct api_call *call, int slot, const struct vip *vip, int standby,
                                uint64_t lost_nodes);

/* Returns a service that may have no backend on the next owner of its VIP if `node` fails, or NULL. With
 * `backend-redundancy: off`, the result is always NULL. */
const struct service *api_find_service_with_unfit_standby(const struct api_call *call, int node);

#endif
