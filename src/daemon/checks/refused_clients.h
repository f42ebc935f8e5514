#ifndef VIPD_DAEMON_CHECKS_REFUSED_CLIENTS_H
#define VIPD_DAEMON_CHECKS_REFUSED_CLIENTS_H

/* Has the packet fence watch this node's VIPs, and runs the checks of those that another node could take
 * when a client is refused (docs/design/early-moves.md). */

#include "daemon/checks/health.h"
#include "daemon/fence/packet_fence.h"

struct refused_clients;

struct refused_clients *refused_clients_new(const struct context *context, const struct packet_fence *fence,
                                            struct health_checks *health);
void refused_clients_free(struct refused_clients *refused);

/* Ends all watches. Call it before the packet fence is closed. */
void refused_clients_close(struct refused_clients *refused);

/* Updates the watches if the table or the set of running nodes has changed since the last call. */
void refused_clients_poll(struct refused_clients *refused);

/* Handles the result of an extra run of a check. */
void refused_clients_handle_run(struct refused_clients *refused, int check, bool has_failed);

#endif
