#ifndef VIPD_TABLE_VIP_PORT_MOVES_H
#define VIPD_TABLE_VIP_PORT_MOVES_H

/* Says what a VIP's failing ports mean for its moves (docs/design/placement.md#failing-ports). A move *harms*
 * a port that fails on its target, and not on the node that the VIP leaves. `slot` is that of a VIP. */

#include "table/command.h"

/* The failures on a VIP's owner that can make the VIP leave. */
struct owner_failures
{
    bool has_new_one;   /* A port has failed since the VIP's arrival. */
    bool clients_try;   /* Clients try a port that fails. */
    bool has_later_one; /* They try one that had worked on this owner. */
    bool is_router;     /* The owner translates connections that would end with a move. */
};

/* Returns nothing for a paused VIP. */
struct owner_failures port_moves_find_owner_failures(const struct table *table, int slot);

/* Returns the nodes on which any port of the VIP fails. */
uint64_t port_moves_find_failing_nodes(const struct table *table, int slot);

/* Returns the nodes to which a move from `from` would harm a port. */
uint64_t port_moves_find_harmful_nodes(const struct table *table, int slot, int from);

/* Returns the first port that a move between these nodes harms, or nullptr. */
const struct learnt_port *port_moves_find_harmed_port(const struct table *table, int slot, int from, int to);

/* Returns the node that the VIP has left by a planned move, if that move can be undone, or SLOT_NONE. */
int port_moves_get_origin(const struct vip *vip);

/* Returns whether a port has failed since the VIP's planned move, and the origin fails fewer. */
bool port_moves_has_move_failed(const struct table *table, int slot);

/* Returns whether the VIP stays on its drained owner if every move would harm a port. */
bool port_moves_can_outstay_drain(const struct table *table, const struct vip *vip);

/* Writes which VIP stays on the drained node for that reason. Returns false if there is none. */
bool port_moves_describe_stuck_drain(const struct table *table, int node, char *ret, size_t size);

/* Writes "port 80/tcp of VIP web fails on b: no server listens there". Returns `ret`. */
const char *port_moves_describe_failure(const struct table *table, const struct learnt_port *port, int node,
                                        char *ret, size_t size);

/* ------------------------------------------------------------------ for table/apply/ */

/* Returns whether the command adds --force to the drain or the removal of this node. */
bool port_moves_forces_drain(const struct table *table, int node, const struct command *command);

/* Records whether the move that the VIP has just made from the node `from` can be undone. */
void port_moves_apply_move(struct table *table, struct vip *vip, int from);

#endif
