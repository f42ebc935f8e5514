#ifndef VIPD_TABLE_ROLE_H
#define VIPD_TABLE_ROLE_H

/* A role check is a health check that tests whether a node has a role that exactly one node should have, such
 * as that of a database's primary. Another program assigns the role, and the VIPs that require the check move
 * to the node that has it. */

#include "table/table.h"

/* Returns those of the nodes that are admitted, and are no witnesses. The results of others are out of date.
 */
uint64_t role_keep_admitted_nodes(const struct table *table, uint64_t nodes);

/* Returns the set of admitted nodes that pass the check. */
uint64_t role_find_holders(const struct table *table, const struct check *check);

/* Returns whether too many of the servers in `passing` have the role. With a program, a contender is part of
 * a switchover until it is barred. */
bool role_is_duplicated(const struct check_spec *spec, uint64_t passing, uint64_t contenders);

/* Returns those of the servers in `down` that should be replicas. */
uint64_t role_select_dead_replicas(const struct role_state *state, uint64_t down);

/* Returns the nodes that should be replicas, but have last said `down`. */
uint64_t role_find_dead_replicas(const struct check *check);

/* Returns the primaries that keep their VIPs although they fail the check, because they only say `unknown`.
 */
uint64_t role_find_busy_nodes(const struct check *check);

/* Stores in `*ret` whether no node or several nodes have the role. A barred node (table/role_bar.h)
 * alone does not have it. Returns false if the check is no role check, or if no admitted node has a result.
 */
bool role_find_alarm(const struct table *table, const struct check *check, enum alarm *ret);

/* Returns the first role check that `node` passes, or NULL if there is none. */
const struct check *role_find_check_held_by(const struct table *table, int node);

/* Returns whether the VIP requires a role check, and one of `nodes` could own the VIP if that node passed the
 * role check. */
bool role_can_move_vip(const struct table *table, const struct vip *vip, uint64_t nodes);

/* Gives every role check `all-failed: release`, and every service with one `all-failed: refuse`. This is part
 * of the switch to format 10. Earlier formats do not record whether a user chose the other value. */
void role_switch_to_safe_defaults(struct table *table);

/* The rounds of a rolling maintenance, in their order. */
enum turn_rank
{
    TURN_ORDINARY,
    TURN_OF_LEADER,
    TURN_OF_RUNNER, /* The command reboots the host on which the maintenance runs. */
    TURN_OF_ROLE,
};
#define ROLE_MAINTENANCE_ROUNDS (TURN_OF_ROLE + 1)

/* Returns the round in which a node is maintained: TURN_OF_ROLE if the node passes a role check (for example
 * as a database's primary), and otherwise `rank`. */
int role_get_maintenance_round(const struct table *table, int node, enum turn_rank rank);

#endif
