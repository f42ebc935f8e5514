#ifndef VIPD_IO_FENCE_NFT_NFT_CHANNEL_H
#define VIPD_IO_FENCE_NFT_NFT_CHANNEL_H

/* Sends commands to the tables of the nftables fence, and reads their acknowledgements.
 *
 * The inet tables get a command as a UDP datagram, and the arp tables as an ARP packet, both on the loopback
 * interface. No lock of nftables is involved. A channel belongs to one thread. */

#include "io/fence/nft/nft_ruleset.h"

struct nft_channel;

/* Opens a channel to the nftables tables of the daemon process whose random number is `run`. Returns 0 or a
 * negative errno. */
[[nodiscard]] int nft_channel_open(uint32_t run, bool has_spare, struct nft_channel **ret);

/* Closes a channel, which may be NULL. */
void nft_channel_close(struct nft_channel *channel);

/*
 * Sends a command, and waits until the main tables have executed it. The kernel normally does that within the
 * system call. If `timer_end_ns` is not 0, the command also restarts the lease timer (the element of
 * NFT_SET_TIMER), which then expires before this time of CLOCK_BOOTTIME. Returns 0, -ETIMEDOUT after two
 * seconds, or another negative errno.
 */
[[nodiscard]] int nft_channel_execute_command(struct nft_channel *channel, const struct nft_command *command,
                                              uint64_t timer_end_ns);

/* Sends a command like nft_channel_execute_command(), but does not wait. Returns whether it has been
 * executed. */
[[nodiscard]] bool nft_channel_try_command_without_waiting(struct nft_channel *channel,
                                                           const struct nft_command *command,
                                                           uint64_t timer_end_ns);

/* Sends a command like nft_channel_try_command_without_waiting(), but does not ask whether it has been
 * executed, which halves the cost. Returns whether the kernel has accepted the packets. */
[[nodiscard]] bool nft_channel_send_command(struct nft_channel *channel, const struct nft_command *command,
                                            uint64_t timer_end_ns);

/* Counts how many of the two main tables, or of the two spare tables, currently let the packets of VIPs pass.
 * Returns 0 to 2, or a negative errno. */
[[nodiscard]] int nft_channel_count_tables_passing_traffic(struct nft_channel *channel, enum nft_copy copy);

/* Returns whether a table has the element of NFT_SET_DROPPED. If the query fails, the result is false. */
bool nft_channel_has_dropped_packets(const struct nft_channel *channel);

/* Returns whether a spare table has missed a command, or was found missing, since the last call of
 * nft_channel_mark_spare_tables_in_sync(). */
bool nft_channel_is_spare_table_stale(const struct nft_channel *channel);
void nft_channel_mark_spare_tables_in_sync(struct nft_channel *channel);

#endif
