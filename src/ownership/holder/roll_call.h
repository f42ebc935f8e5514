#ifndef VIPD_OWNERSHIP_HOLDER_ROLL_CALL_H
#define VIPD_OWNERSHIP_HOLDER_ROLL_CALL_H

/* Finds out whether the cluster has gone on without this node while it was off (rule N8, and
 * docs/design/returning-nodes.md). A daemon is "returning" from its start until it is confirmed. Meanwhile
 * each VIP is probed before it is taken (rival.h). Where a probe proves nothing, the node first waits
 * for the absent members, whose refusal would stop it. */

#include "ownership/core.h"

#define ROLL_CALL_NS (2000 * MS) /* how long a returning node waits for the absent members */

/* Records that the member `id` stopped an earlier process of this node by excluding it. The wait for that
 * member has no time limit. This function must be called before the first event. */
void roll_call_require_member(struct core *core, uint64_t id);

/* Returns the end of this node's lease if the next process needs to know it, or else 0. A process that adopts
 * the addresses before that time keeps them without a wait or a probe. */
time_ns roll_call_get_inheritable_lease(const struct core *core);

/* Passes that time to the next process. This function must be called before the first event. */
void roll_call_inherit_lease(struct core *core, time_ns end);

/* Records a heartbeat of the member in the slot `node`. `is_split_brain` says that both have taken over. */
void roll_call_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat,
                                bool is_split_brain);

/* Records that the daemon has not run for `length` until `now`. */
void roll_call_record_pause(struct core *core, time_ns length, time_ns now);

/* Records a voter's answer. */
void roll_call_record_answer(struct core *core, const struct answer *answer);

/* Records that an administrator takes over on this node, which ends the wait. If the takeover `is_forced`,
 * replies from the absent members' MAC addresses do not count either. */
void roll_call_record_takeover(struct core *core, bool is_forced);

/* Begins the wait if it is needed. It is called once, when the node has applied the log on its disk. */
void roll_call_begin(struct core *core, time_ns now);

void roll_call_table_changed(struct core *core);

/* Ends the wait and confirms this node as soon as that is allowed, or lets the confirmation lapse. */
void roll_call_step(struct core *core, time_ns now, struct actions *actions);

/* Returns whether the VIP in this slot must wait for the absent members. */
bool roll_call_delays_vip(const struct core *core, unsigned vip);

/* Returns whether this node must probe a VIP before it takes it, even if a node has held that VIP before. */
bool roll_call_must_probe(const struct core *core);

/* Returns whether the member in the slot `node` is known not to serve in another branch. */
bool roll_call_is_accounted_for(const struct core *core, int node);

/* Returns whether a member that this node should hear has never responded to this process in this epoch. */
bool roll_call_has_absent_member(const struct core *core);

/* Returns whether a member has been absent ever since this voter's branch started. That member may have gone
 * on in another branch, and have added nodes there that this node does not know. */
bool roll_call_may_lack_members(const struct core *core);

/* Returns whether this node's branch serves, as far as this node knows (table/branch.h). */
bool roll_call_is_serving(const struct core *core, time_ns now);

#endif
