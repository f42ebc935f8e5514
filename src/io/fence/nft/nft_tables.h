#ifndef VIPD_IO_FENCE_NFT_NFT_TABLES_H
#define VIPD_IO_FENCE_NFT_NFT_TABLES_H

/* Finds and deletes the tables that runs of the daemon have left in this network namespace.
 *
 * The caller must have the namespace's lock (fence_lock()). Only the socket that owns a table can delete it,
 * unless that socket has been closed. */

#include "io/fence/nft/nft_ruleset.h"

#define NFT_NO_RUN 0 /* the random number that no daemon process uses */

/* Returns whether a daemon process other than the one with the number `own_run` has left an inet and an arp
 * table that have been filled. Returns false after an error. */
[[nodiscard]] bool nft_tables_has_previous_daemon_fence(struct nl_sock *sock, uint32_t own_run);

/* Deletes one table. Returns 0, even if the table does not exist, or a negative errno. */
[[nodiscard]] int nft_tables_delete(struct nl_sock *sock, const struct nft_table *table);

/* Deletes the tables of all daemon processes except the one with the number `own_run`. Returns 0 or a
 * negative errno. */
[[nodiscard]] int nft_tables_delete_from_previous_daemons(struct nl_sock *sock, uint32_t own_run);

/* Deletes the tables that have never been filled. Returns 0 or a negative errno. */
[[nodiscard]] int nft_tables_delete_unfilled(struct nl_sock *sock);

/* Deletes the tables of all runs. `inherited_fd` is the socket of an earlier run, or -1. Returns 0, also if
 * the kernel has no nftables, or a negative errno that fence_error() describes. */
[[nodiscard]] int nft_tables_delete_all(int inherited_fd);

#endif
