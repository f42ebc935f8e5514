#ifndef VIPD_API_SERVICE_SERVICE_PLAN_H
#define VIPD_API_SERVICE_SERVICE_PLAN_H

/*
 * Predicts what happens to the connections of services when VIPs move, nodes fail or the configuration
 * changes.
 *
 * The predictions return an array with a row for each affected service: {name, connections, ended,
 * moved_percent, text}. `moved_percent` is the share of new connections that would go to another backend.
 */

#include "api/request/call.h"

/* Returns the effects of `moves` on services. `unheld_vips` is the bit set of the VIPs that would have no
 * owner, and `failed_nodes` the bit set of the nodes that would be gone. */
struct value *api_predict_move_effects_on_services(const struct api_call *call, const struct move *moves,
                                                   uint32_t n_moves, const uint64_t *unheld_vips,
                                                   uint64_t failed_nodes);

/* Returns the effects on services if the table `after` replaced the current table. */
struct value *api_predict_change_effects_on_services(const struct api_call *call, const struct table *after);

/* Returns whether `after` may shut out clients that `before` allows. */
bool api_service_narrows_allow(const struct service *before, const struct service *after);

#endif
