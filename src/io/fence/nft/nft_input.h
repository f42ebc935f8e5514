#ifndef VIPD_IO_FENCE_NFT_NFT_INPUT_H
#define VIPD_IO_FENCE_NFT_NFT_INPUT_H

/* The nftables table of the input filter, which keeps the host's own servers from receiving new connections
 * to some addresses (docs/design/ports.md#the-input-filter). These functions may wait for other programs'
 * transactions. */

#include "base/addr.h"
#include "io/fence/nft/nft_message.h"

/*
 * Replaces the table without a gap, or deletes it if there are no addresses. TCP to `probed_port` passes. On
 * Linux 5.13 and later, the table ends with the socket. Returns 0 or a negative errno.
 */
[[nodiscard]] int nft_input_replace(struct nl_sock *sock, const struct addr *addresses, size_t n_addresses,
                                    uint16_t probed_port);

/* Deletes the table that a killed daemon has left, if there is one. */
void nft_input_delete_leftover(void);

#endif
