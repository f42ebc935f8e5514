#ifndef VIPD_DAEMON_FENCE_NFTABLES_H
#define VIPD_DAEMON_FENCE_NFTABLES_H

/*
 * Runs the nftables variant of the packet fence. This module activates the fence, checks it every second, and
 * has a worker thread make the repairs that need an nftables transaction.
 *
 * If the fence stops executing commands, the daemon exits. The fence then blocks VIP traffic when the lease
 * expires.
 */

#include "daemon/context.h"
#include "io/fence/nft_fence.h"

struct nftables;

/* Takes over the socket that owns the tables of an earlier process, if systemd has kept it. Call this before
 * any other process is started. */
void nftables_inherit(void);

/* Creates the fence, which is not in force yet. Returns 0, or the error of nft_fence_open(). */
NODISCARD int nftables_open(struct nftables *nftables);

struct nftables *nftables_new(const struct context *context);
void nftables_free(struct nftables *nftables);

/* Closes the fence, if there is one. With `keeps_tables` it stays in force. */
void nftables_close(struct nftables *nftables, bool keeps_tables);

/* Deletes the tables of earlier processes, for a node that does not use this fence. An error is logged. */
void nftables_delete_leftovers(void);

/* Returns the fence, or NULL if it is not open. */
struct nft_fence *nftables_fence(const struct nftables *nftables);

/* Puts the fence in force, in place of that of an earlier process. Later, `on_change` is called whenever the
 * result of nftables_is_interface_fenced() may have changed. */
void nftables_begin(struct nftables *nftables, void (*on_change)(void *ud), void *ud);

/* Sets the end of the lease, in nanoseconds of CLOCK_BOOTTIME. */
void nftables_set_lease(struct nftables *nftables, time_ns end);

/* Returns whether the interface can carry VIPs. Before nftables_begin(), the result describes the fence of an
 * earlier process. */
bool nftables_is_interface_fenced(const struct nftables *nftables, const char *dev);

/* Returns why the last repair has failed, or "". */
const char *nftables_last_error(const struct nftables *nftables);

#endif
