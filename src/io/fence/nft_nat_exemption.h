#ifndef VIPD_IO_FENCE_NFT_NAT_EXEMPTION_H
#define VIPD_IO_FENCE_NFT_NAT_EXEMPTION_H

/* An nftables table that exempts new connections to IPv4 VIPs from the host's destination NAT, while those
 * VIPs have a bypass route (docs/design/kept-connections.md). The kernel deletes the table with its socket,
 * and so with the process. That needs Linux 5.13. */

#include "base/addr.h"

/* One transaction has room for this many rules. */
#define NFT_NAT_EXEMPTION_VIPS_MAX 512

struct nl_sock;

struct nft_nat_exemption
{
    struct nl_sock *sock; /* It owns the table, and is NULL while there is none. */
};

/* Replaces the table by one for these `n` IPv4 addresses, or deletes it if `n` is 0. This function may wait
 * for the lock of nftables. Returns 0, or -errno, after which there is no table. */
NODISCARD int nft_nat_exemption_set_vips(struct nft_nat_exemption *exemption, const struct addr *vips,
                                         unsigned n);

/* Deletes the table, if there is one. */
void nft_nat_exemption_close(struct nft_nat_exemption *exemption);

#endif
