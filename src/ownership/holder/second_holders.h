#ifndef VIPD_OWNERSHIP_HOLDER_SECOND_HOLDERS_H
#define VIPD_OWNERSHIP_HOLDER_SECOND_HOLDERS_H

/* Corrects the clients' caches when heartbeats show that another node holds this node's stateless VIPs too
 * (docs/design/stateless.md). A leased owner announces such a VIP at once, which makes the other node yield.
 * Every holder announces it when the other node has let go, so that its announcement is the last one. */

#include "ownership/core.h"

/* Compares the other nodes' holdings with those of the last step, and announces the VIPs that differ. */
void second_holders_step(struct core *core, time_ns now, struct actions *actions);

/* Returns the nodes that need this node's next heartbeat for that purpose, even if they do not vote. */
uint64_t second_holders_list_recipients(const struct core *core);

#endif
