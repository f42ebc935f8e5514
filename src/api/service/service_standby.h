#ifndef VIPD_API_SERVICE_SERVICE_STANDBY_H
#define VIPD_API_SERVICE_SERVICE_STANDBY_H

/* Predicts from a standby's health checks whether a service would work on it (docs/design/survival.md). */

#include "api/request/call.h"

/* Returns the bit set of the backends of the service in `slot` that work on the owner of `vip`, but not on
 * `standby`. A backend is left out if the VIP may bring the path to it, because the standby's check then
 * predicts nothing. */
uint32_t api_find_backends_lost_by_move(const struct api_call *call, int slot, const struct vip *vip,
                                        int standby);

/* Returns whether that service works on the owner of `vip`, but would have no backend on `standby`. Backends
 * on the bit set `lost_nodes` do not count. */
bool api_standby_lacks_backends(const struct api_call *call, int slot, const struct vip *vip, int standby,
                                uint64_t lost_nodes);

/* A service that works on its VIP's owner, and a standby on which it would have no backend. */
struct unfit_standby
{
    const struct service *service; /* NULL if there is no such service */
    int node;
};

/* Finds an unfit standby among the nodes that may get a VIP from `owner`. */
struct unfit_standby api_find_unfit_standby(const struct api_call *call, int owner);

/* Finds a service of the VIP in `vip_slot` for which `standby` is unfit. */
struct unfit_standby api_judge_standby_of_vip(const struct api_call *call, int vip_slot, int standby);

/* Returns a sentence that names the service and the standby. `unfit->service` must not be NULL. */
const char *api_describe_unfit_standby(const struct api_call *call, const struct unfit_standby *unfit);

#endif
