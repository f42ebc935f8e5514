#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_DECISION_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_DECISION_H

/* If the cluster cannot give a stateless VIP a holder, and nobody answers for the VIP on its link, this node
 * may take it (rules S1 to S3, and docs/design/stateless.md). That decision writes no log entry, and affects
 * no vote, promise or lease. In all functions, `vip` is the slot of a VIP. */

#include "ownership/core.h"

/* Finds the VIPs that the link may decide, and gives up those that are no longer among them. */
void link_decision_table_changed(struct core *core);

/* Has the link decide on a VIP whose address an earlier process has left. */
void link_decision_adopt_vip(struct core *core, unsigned vip);

/* Takes and gives up VIPs, and renews the deadline of those that this node holds. */
void link_decision_step(struct core *core, time_ns now, struct actions *actions);

/* Returns whether this node may hold the VIP by the link's decision, and the deadline has not passed. */
bool link_decision_holds_vip(const struct core *core, unsigned vip, time_ns now);

/* Returns whether the answer to a SYN would show that the VIP's last holder serves. A firewall answers in the
 * name of a dead host, so that is only so until the holder's lease or deadline ends. */
bool link_decision_trusts_syn(const struct core *core, unsigned vip, time_ns now);

/* Returns whether a holder whose daemon hangs may still serve, because this node is no successor for it
 * (docs/design/last-holder.md). */
bool link_decision_may_find_last_holder(const struct core *core, unsigned vip, time_ns now);

/* Returns whether this node must not hold the VIP under its lease, because it leaves it to a fitter node.
 * Under a lease that it continues alone, that is also so if it may not hold the VIP or has yielded it. */
bool link_decision_blocks_vip(const struct core *core, unsigned vip, time_ns now);

/* Returns whether this node, as the VIP's owner, leaves the VIP for now to a node that may be serving it by
 * the link's decision. The leader then gives the VIP to that node. */
bool link_decision_delays_vip(const struct core *core, unsigned vip, time_ns now);

/* Returns whether this node, as the VIP's owner, need not hold the VIP, because another node serves it. The
 * leader can give the VIP to that node only if the last move is complete. */
bool link_decision_excuses_vip(const struct core *core, unsigned vip, time_ns now);

/* Returns how many VIPs in the kernel are held by the link's decision. */
uint32_t link_decision_count_addresses(const struct core *core);

#endif
