#ifndef VIPD_OWNERSHIP_HOLDER_RELEASE_H
#define VIPD_OWNERSHIP_HOLDER_RELEASE_H

/* The release of the VIPs that moves have taken from this node (docs/design/release.md). */

#include "ownership/core_state.h"

/* The slowest supported disk may need three syncs of 5 s: the write under way, a new term, and the move. */
#define HANDOVER_MAX (17000 * MS)
#define HANDOVER_EXCUSE_MAX (24000 * MS) /* The leader also allows for the previous owner's disk. */

/* Decides which releases are delayed. It must be called before release_advance() in the same step. */
void release_update_delays(struct core *core, time_ns now);

/*
 * Takes a VIP that this node must give up to the next stage that it can reach, and counts the requested
 * actions in `n_actions`. Returns whether the address is to be removed now.
 */
bool release_advance(struct core *core, unsigned slot, unsigned *n_actions, time_ns now,
                     struct actions *actions);

/* Handles the end of the hook or of the resets that release_advance() has requested for the move `moved`. */
void release_end_stage(struct core *core, unsigned slot, uint64_t moved, enum release_stage stage);

/* Updates what this node's heartbeats report as released (rule N3). */
void release_update_report(struct core *core);

/* Returns whether this node still holds a VIP that has moved away, as if it had not applied the move. */
bool release_keeps_vip(const struct core *core, unsigned slot, time_ns now);

/* Returns how long the previous owner of a VIP may keep it for its before-release hook and its units. */
time_ns release_get_longest_preparation(const struct table *table, const struct vip *vip);

#endif
