#ifndef VIPD_TABLE_PROVIDER_H
#define VIPD_TABLE_PROVIDER_H

/* Records to which node a provider sends a VIP, so that a move that fails at the provider can be undone. See
 * docs/design/provider-addresses.md. */

#include "table/table.h"

/* the first data format with `provider_node`, and with the conflict kinds after CONFLICT_ATTACHING */
#define PROVIDER_FORMAT 6

struct apply;

/* Returns whether the kind describes a VIP that its owner holds, and that has news from its provider. */
bool provider_is_kind_of_held_vip(enum conflict_kind kind);

/* Returns whether the kind says that the VIP has returned to its owner, whose program has yet to succeed. */
bool provider_is_unconfirmed(enum conflict_kind kind);

/* Returns the slot of the node on which the VIP's program succeeded last, or SLOT_NONE. */
int provider_get_node(const struct vip *vip);

/* Returns whether the node could hold the VIP. A drained node could, but not one that shuts down. */
bool provider_can_fall_back_to(const struct table *table, int node, const struct vip *vip);

/* Returns whether a move has failed on other nodes, and the VIP is on the node to which it is still sent. */
bool provider_has_move_failed(const struct vip *vip);

/* Updates a VIP that was just moved. `from` and `from_kind` are its owner and conflict before the move. */
void provider_apply_move(const struct table *table, struct vip *vip, int from, enum conflict_kind from_kind);

/* Applies what the owner's report of `kind` says about the provider, before the VIP's conflict is replaced.
 * Returns true if the report needs no event besides those that this function has added to the history. */
bool provider_apply_report(const struct apply *apply, struct vip *vip, enum conflict_kind kind);

#endif
