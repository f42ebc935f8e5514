#ifndef VIPD_DAEMON_CONNECTIONS_KEPT_NEEDS_H
#define VIPD_DAEMON_CONNECTIONS_KEPT_NEEDS_H

/* Asks the kernel whether this host still has what the connections of departed VIPs need, and resets those
 * for which it has not (docs/design/kept-connections.md).
 *
 * The event loop describes the VIPs, a worker makes any number of passes, and the loop reads the results
 * between them. */

#include "daemon/connections/keep_rules.h"
#include "daemon/connections/topology.h"
#include "daemon/context.h"
#include "io/net/connections.h"

struct kept_needs;

struct kept_needs *kept_needs_new(void);
void kept_needs_free(struct kept_needs *needs);

/* ---------------------------------------------------------------- On the event loop */

/* Forgets all VIPs. */
void kept_needs_clear(struct kept_needs *needs);

/* Adds a VIP that has left this node. Once the VIP has its local route, its connections can be judged. */
void kept_needs_add_vip(struct kept_needs *needs, const struct context *context, int slot, bool has_route);

/* Copies what the passes must know about the cluster. Call it after the last VIP has been added. */
void kept_needs_copy_cluster(struct kept_needs *needs, const struct context *context);

/* Returns whether the last pass has found that this host opens connections from the VIP or from another one
 * of its group, or waits for one at a new port there. */
bool kept_needs_is_vip_needed(const struct kept_needs *needs, int slot);

/* Returns how many connections the last pass has reset with that verdict. */
uint32_t kept_needs_count_verdicts(const struct kept_needs *needs, enum connection_verdict verdict);

/* ---------------------------------------------------------------- On the worker */

const struct topology *kept_needs_get_topology(const struct kept_needs *needs);

/* Returns whether the owner of a departed VIP has the address. */
bool kept_needs_is_on_owner(struct kept_needs *needs, const struct addr *vip, const struct addr *addr);

/* Begins a pass, and examines the connections that this host has opened. There must be a VIP. Returns 0 or
 * -errno. */
[[nodiscard]] int kept_needs_begin_pass(struct kept_needs *needs);

/* Returns whether a connection may stay. If not, the end of the pass resets it. */
bool kept_needs_judge_connection(struct kept_needs *needs, const struct connection *connection);

/* Ends a pass that has begun successfully. */
void kept_needs_end_pass(struct kept_needs *needs);

#endif
