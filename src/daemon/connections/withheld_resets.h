#ifndef VIPD_DAEMON_CONNECTIONS_WITHHELD_RESETS_H
#define VIPD_DAEMON_CONNECTIONS_WITHHELD_RESETS_H

/* Sends the resets that the packet fence has withheld during a grace, unless a node keeps the connection.
 * Its client would otherwise wait for its own next retransmission, whose delay has doubled several times by
 * then (docs/design/kept-connections.md). */

#include "daemon/context.h"
#include "daemon/fence/packet_fence.h"

struct withheld_resets;

/* Returns whether a node may yet report that it keeps connections of the VIP in that slot. */
typedef bool withheld_resets_must_wait(void *ud, int slot);

struct withheld_resets *withheld_resets_new(const struct context *context, const struct packet_fence *fence,
                                            withheld_resets_must_wait *must_wait, void *ud);
void withheld_resets_free(struct withheld_resets *resets);

/* Sends or discards all withheld resets, each as soon as it may. Call it when a grace has ended. */
void withheld_resets_schedule(struct withheld_resets *resets);

#endif
