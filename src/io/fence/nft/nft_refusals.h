#ifndef VIPD_IO_FENCE_NFT_NFT_REFUSALS_H
#define VIPD_IO_FENCE_NFT_NFT_REFUSALS_H

/* An nftables table that drops the TCP resets with which this host refuses new connections to some addresses.
 * It can also drop the SYNs themselves. The clients then repeat their SYN. The table belongs to a socket, so
 * it cannot outlast the daemon. */

#include "base/addr.h"
#include "base/base.h"

#define NFT_REFUSALS_ADDRESSES_MAX 256

struct nl_sock;

struct nft_refusals_address
{
    struct addr addr;
    bool drops_syns; /* Other hosts cannot connect even to a port on which something listens. */
};

/* The caller initialises this struct with zeros, and sets the port. One thread at a time may use it. */
struct nft_refusals
{
    struct nl_sock *sock; /* NULL while there is no table */
    uint16_t probed_port; /* Connections to this port are still refused. */
};

/* Replaces the addresses, and deletes the table if there are none. The call may block. Returns 0, or a
 * negative errno after which there is no table. */
[[nodiscard]] int nft_refusals_set_addresses(struct nft_refusals *refusals,
                                             const struct nft_refusals_address *addrs, unsigned n);

/* Deletes the table, if there is one. */
void nft_refusals_close(struct nft_refusals *refusals);

#endif
