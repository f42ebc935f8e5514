#ifndef VIPD_OWNERSHIP_HOLDER_SECOND_HOLDERS_H
#define VIPD_OWNERSHIP_HOLDER_SECOND_HOLDERS_H

/* Corrects the clients' caches when another node holds this node's stateless VIPs too
 * (docs/design/stateless.md). The winner announces such a VIP at once, and again when the other node has let
 * go, so that its announcement is the last one.
 *
 * A node that resumes after a pause is a second holder too, of both kinds of VIP: if its clock stood still,
 * it answers the requests that have waited for it (docs/design/addresses.md). */

#include "ownership/core.h"

/* Compares the other nodes' holdings with those of the last step, and announces the VIPs that differ. */
void second_holders_step(struct core *core, time_ns now, struct actions *actions);

/* Has the VIPs that `node` may have held announced again, if this heartbeat ends a silence of its daemon. */
void second_holders_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat,
                                     time_ns now);

/* Records that this node has defended a VIP against `member`. Unless that node's heartbeats say which other
 * VIPs it holds, all of them are announced. */
void second_holders_record_claim(struct core *core, int member, time_ns now);

/* Returns the nodes that need this node's next heartbeat for that purpose, even if they do not vote. */
uint64_t second_holders_list_recipients(const struct core *core);

#endif
