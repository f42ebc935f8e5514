#ifndef VIPD_IO_FENCE_NFT_NFT_NAT_EXEMPTION_H
#define VIPD_IO_FENCE_NFT_NFT_NAT_EXEMPTION_H

/* An nftables table that exempts new connections to IPv4 VIPs from the host's destination NAT, while those
 * VIPs have a bypass route (docs/design/kept-connections.md). The table belongs to a socket, so that a
 * reload of the firewall leaves it alone. That needs Linux 5.13. The kernel deletes it with the process, but
 * not the routes, so a spare copy without an owner takes over then. */

#include "base/addr.h"

/* One transaction has room for this many rules. */
#define NFT_NAT_EXEMPTION_VIPS_MAX 512

struct nl_sock;

struct nft_nat_exemption
{
    struct nl_sock *sock; /* It owns the table, and is NULL while there is none. */
};

/* Replaces both tables by ones for these `n` IPv4 addresses, or deletes them if `n` is 0. This function may
 * wait for the lock of nftables. Returns 0 or -errno. */
[[nodiscard]] int nft_nat_exemption_set_vips(struct nft_nat_exemption *exemption, const struct addr *vips,
                                             unsigned n);

/* Deletes both tables, if this process has added them. */
void nft_nat_exemption_close(struct nft_nat_exemption *exemption);

/* Deletes the spare table, also one that a killed daemon has left. */
void nft_nat_exemption_delete_spare(void);

#endif
