#ifndef VIPD_OWNERSHIP_HOLDER_SILENT_OWNER_H
#define VIPD_OWNERSHIP_HOLDER_SILENT_OWNER_H

/* Finds out whether the owner of stateless VIPs has failed, before its lease ends (docs/design/stateless.md).
 * After two missed heartbeats, this node probes one of the owner's VIPs on each link. If the owner's kernel
 * answers, only its daemon or its heartbeats are late. This applies where two nodes can hold VIPs, because
 * the successor is then certain. In all functions, `vip` is the slot of a VIP. */

#include "ownership/core.h"

/* Finds the other node's VIPs that may fail over early. */
void silent_owner_table_changed(struct core *core);

/* Starts and evaluates the probes. */
void silent_owner_step(struct core *core, time_ns now, struct actions *actions);

/* Records that some host has answered for the VIP, or that its probe could not be sent. */
void silent_owner_record_answer(struct core *core, unsigned vip, time_ns now);

/* Returns whether a probe for the VIP is running. */
bool silent_owner_probes_vip(const struct core *core, unsigned vip);

/* Returns whether the owner has been found to have failed. */
bool silent_owner_has_failed(const struct core *core);

/* Returns whether that is so, and this node may take the VIP without a probe of its own. */
bool silent_owner_has_lost_vip(const struct core *core, unsigned vip);

/* Returns whether the other node may have taken this node's VIPs early, because the two do not hear each
 * other. */
bool silent_owner_may_be_this_node(const struct core *core, time_ns now);

#endif
