#ifndef VIPD_OWNERSHIP_VIEW_LOST_VIPS_H
#define VIPD_OWNERSHIP_VIEW_LOST_VIPS_H

/* Predicts which VIPs would have no holder after the failure of a node. See docs/design/survival.md. */

#include "ownership/core.h"
#include "placement/plan.h"

/*
 * Finds the VIPs that no node would hold after the failure of `node`, assuming that a majority is left. A
 * VIP that `node` does not own and that already has no holder is left out. `scratch` and `moves`, with
 * VIPS_MAX entries, are the caller's working memory. Returns the number of VIPs in the bit set `ret_vips`.
 */
uint32_t lost_vips_find(const struct core *core, int node, time_ns now, struct plan_scratch *scratch,
                        struct move *moves, uint64_t ret_vips[VIPS_MAX / 64]);

#endif
