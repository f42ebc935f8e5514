#ifndef VIPD_TABLE_VIP_FALLBACK_H
#define VIPD_TABLE_VIP_FALLBACK_H

/* A move that does not end in service is undone: the VIP falls back to the node on which it worked, even a
 * drained one. A move of a VIP with units is on trial until the leader has seen them run.
 * table/vip/provider.h knows where a VIP of a provider worked. See docs/design/serving.md. */

#include "table/table.h"

/* Returns the node that the VIP left by a move which is still on trial, or SLOT_NONE. */
int fallback_get_trial_origin(const struct vip *vip);

/* Returns the node on which the VIP worked, if its move has failed on the new owner. Otherwise SLOT_NONE. */
int fallback_find_node_to_return_to(const struct vip *vip);

/* Returns whether the VIP works on its owner, while its units or its attach program have failed elsewhere. */
bool fallback_has_failed_elsewhere(const struct vip *vip);

/* Returns whether the VIP's units fail on its owner, which is still more promising than the nodes on which
 * they failed earlier. */
bool fallback_should_retry_on_owner(const struct table *table, const struct vip *vip);

/* Returns the other nodes that cannot run the VIP's units, provided that these run on the owner and no move
 * is on trial. Otherwise returns 0. */
uint64_t fallback_get_unit_failures(const struct vip *vip);

/* Returns a VIP that stays on `node` because its units run on no other node that could hold it, or NULL. */
const struct vip *fallback_find_stuck_vip(const struct table *table, int node);

/* Returns the nodes on which the VIP's units have failed, and that a drain of its owner would try again. A
 * drain does so if no other node could hold the VIP, and unless the setting `unit-failure-expiry` is 0. */
uint64_t fallback_find_nodes_for_drain_to_retry(const struct table *table, const struct vip *vip);

/* Returns whether a drain of a node that is drained already would try such nodes again. */
bool fallback_does_repeated_drain_retry(const struct table *table, int node);

/* Forgets those failures for the VIPs of `node`. */
void fallback_apply_drain(struct table *table, int node);

/* Writes why a VIP with fallback_get_unit_failures() stays on its owner. Returns `ret`. */
const char *fallback_describe_unit_failures(const struct table *table, const struct vip *vip, char *ret,
                                            size_t size);

/* Begins, continues or ends the trial of a VIP that has just moved from the node `from`. */
void fallback_apply_move(const struct table *table, struct vip *vip, int from);

#endif
