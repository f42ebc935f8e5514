#ifndef VIPD_TABLE_SERVICE_RESTING_H
#define VIPD_TABLE_SERVICE_RESTING_H

/* During a node's turn in a rolling maintenance, the backends at that node's addresses rest: they get new
 * connections only if no other backend is healthy. See docs/design/maintenance.md. */

#include "table/table.h"

struct apply;

/* Returns the bitmap of the service's backends that rest. */
uint32_t resting_get_backends(const struct service *service);

/* Returns whether the service would have no working backend of some address family without the bit set
 * `nodes`. A service with a role check never counts, because another backend may take the role. */
bool resting_depends_on_nodes(const struct table *table, const struct service *service, uint64_t nodes);

/* Returns a service that depends on `node` in that way, or NULL. */
const struct service *resting_find_dependent_service(const struct table *table, int node);

/* Lets the backends on `node` rest. */
void resting_begin_turn(const struct apply *apply, int node);

/* Makes all nodes count the successful checks of resting backends anew, because the command has ended. */
void resting_discard_evidence(const struct apply *apply);

/* Puts all resting backends back into service. */
void resting_end_turn(const struct apply *apply);

#endif
