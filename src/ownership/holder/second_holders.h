#ifndef VIPD_OWNERSHIP_HOLDER_SECOND_HOLDERS_H
#define VIPD_OWNERSHIP_HOLDER_SECOND_HOLDERS_H

/* Corrects the clients' caches when another node holds this node's stateless VIPs too
 * (docs/design/stateless.md). The winner announces such a VIP at once, and again when the other node has let
 * go, so that its announcement is the last one.
 *
 * A node that resumes after a pause is a second holder too, of both kinds of VIP: if its clock stood still,
 * it answers the requests that have waited for it (docs/design/addresses.md). */

#include "ownership/core.h"

/* Announces the VIPs that are due, and repeats their hooks. */
void second_holders_step(struct core *core, time_ns now, struct actions *actions);

/* Has the VIPs that `node` may have held announced again, if this heartbeat ends a silence of its daemon. */
void second_holders_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat,
                                     time_ns now);

/* Records that another node may hold this node's VIPs too, whose connections must then not be reset. */
void second_holders_record_suspicion(struct core *core, time_ns now);

/* Has the VIP in the slot `vip` announced again. */
void second_holders_announce_vip(struct core *core, unsigned vip);

/* Records that the VIP's second holder has let go. */
void second_holders_record_end(struct core *core, unsigned vip, time_ns now);

/* Returns the nodes that need this node's next heartbeat for that purpose, even if they do not vote. */
uint64_t second_holders_list_recipients(const struct core *core);

#endif
