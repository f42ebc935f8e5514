#ifndef VIPD_TABLE_VIP_EARLY_MOVE_H
#define VIPD_TABLE_VIP_EARLY_MOVE_H

/* In an early move, a stateless VIP leaves a server that has stopped listening, before any check counts as
 * failed (docs/design/early-moves.md). */

#include "table/table.h"

/* What a node reports about its servers that have stopped listening. */
struct stopped_servers
{
    uint64_t checks; /* the checks that have failed after a client was refused, and have not passed since */
    uint64_t index;  /* the last log entry that the node had applied at the latest such failure */
};

/* Returns whether the VIP is of a kind that moves early, regardless of its checks. */
bool early_move_suits_vip(const struct table *table, const struct vip *vip);

/* Returns the checks whose failure can move the VIP early. The set is empty if the VIP never moves early. */
uint64_t early_move_get_checks(const struct table *table, const struct vip *vip);

/* Returns whether a move with that cause is an early one. */
bool early_move_has_cause(enum condition_kind cause);

/* Returns whether the VIP's last move was an early one. */
bool early_move_was_last(const struct vip *vip);

/* Returns whether the VIP has left the node in its last move, and that move was an early one. */
bool early_move_has_left(const struct vip *vip, int node);

/* Returns whether the VIP's last move was a planned or an early one, in which the address stays on the
 * previous owner until the next one is ready. */
bool early_or_planned_move_was_last(const struct vip *vip);

#endif
