#ifndef VIPD_TABLE_VIP_PROVIDER_H
#define VIPD_TABLE_VIP_PROVIDER_H

/* Records to which node a cloud provider sends a VIP's traffic, so that a move that fails at the provider can
 * be undone. The VIP's attach program is the one that calls the provider's API to redirect the traffic. See
 * docs/design/provider-addresses.md. */

#include "table/format.h"
#include "table/table.h"

#define ATTACH_TIME_MS 20000 /* An attach program is killed after this time. */

struct apply;
struct conflict_item;

/* Returns whether `state` says that the VIP has returned to its previous node after a failed move, and that
 * its attach program has not succeeded there since. */
bool provider_is_unconfirmed(enum provider_state state);

/* Returns the slot of the node on which the VIP's attach program succeeded last, or SLOT_NONE. */
int provider_get_node(const struct vip *vip);

/* Returns whether the VIP could return to `node` after a move that failed at the cloud provider. It can
 * return to a drained node, but not to one that is shutting down. */
bool provider_can_fall_back_to(const struct table *table, int node, const struct vip *vip);

/* Works like provider_can_fall_back_to(), but accepts a node that has refused the VIP. */
bool provider_can_retry_on(const struct table *table, int node, const struct vip *vip);

/* Returns the nodes to which an attached VIP could not be moved. */
uint64_t provider_get_failed_nodes(const struct vip *vip);

#define PROVIDER_RESULT_SIZE 32

/* Describes how an attach program has ended. Returns a static string or `buf`. */
const char *provider_describe_result(struct program_result result, char buf[PROVIDER_RESULT_SIZE]);

/* Returns whether moving the VIP to other nodes has failed, and the VIP is on the node to which the cloud
 * provider still sends its traffic. */
bool provider_has_move_failed(const struct vip *vip);

/* Updates vip->provider_node and the provider's state of a VIP that was just moved away from the node `from`.
 * `had_obstacle` says whether that node had reported any obstacle. */
void provider_apply_move(const struct table *table, struct vip *vip, int from, bool had_obstacle);

/* Records the state of the VIP's attach program that the owner has reported. The report's other obstacles
 * must have been recorded already. `before` has the obstacles from before the report. */
void provider_apply_report(const struct apply *apply, struct vip *vip, const struct obstacles *before,
                           enum provider_state state);

/* Returns the slot of the node that was asked for a dry run of the VIP's program, or SLOT_NONE. */
int provider_get_dry_run_node(const struct vip *vip);

/* Returns whether the step `item->dry_run` on `node` is about the VIP's last move, and may happen now. */
bool provider_is_dry_run_step_valid(const struct table *table, int node, const struct conflict_item *item);

/* Applies a step for which provider_is_dry_run_step_valid() is true. */
void provider_apply_dry_run_step(const struct apply *apply, int node, const struct conflict_item *item);

#endif
