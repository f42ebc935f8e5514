#ifndef VIPD_DAEMON_FENCE_NFTABLES_H
#define VIPD_DAEMON_FENCE_NFTABLES_H

/*
 * Runs the nftables variant of the packet fence. This module activates the fence, checks it every second, and
 * has a worker thread make the repairs that need an nftables transaction.
 *
 * While commands cannot be sent to the fence, the node reports a fault: it votes, but holds no VIP. The fence
 * then blocks VIP traffic when its last lease expires.
 */

#include "daemon/fence/backend.h"
#include "daemon/own_report.h"

/* Takes over the socket that owns the tables of an earlier process, if systemd has kept it. Call this before
 * any other process is started. */
void nftables_inherit(void);

/* Creates the fence, which is not in force yet. Returns 0, or the error of nft_fence_open(). The caller
 * closes the backend, and frees it with free(). */
[[nodiscard]] int nftables_backend_open(const struct context *context, struct own_report *own_report,
                                        const struct fence_listener *listener, struct fence_backend **ret);

/* Deletes the tables of earlier processes, for a node that does not use this fence. An error is logged. */
void nftables_delete_leftovers(void);

#endif
