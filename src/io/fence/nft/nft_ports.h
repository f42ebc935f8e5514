#ifndef VIPD_IO_FENCE_NFT_NFT_PORTS_H
#define VIPD_IO_FENCE_NFT_NFT_PORTS_H

/* The rules and keys by which the nftables fence closes the ports of VIPs (docs/design/ports.md). */

#include "io/fence/nft/nft_ruleset.h"
#include "io/fence/port_rules.h"

#define NFT_PORTS_KEY_BYTES_MAX 28 /* an IPv6 address, a protocol and two ports */

/* Returns the set that has a family's rules that close VIPs, or the set that has its other rules. */
enum nft_set nft_ports_get_set(uint8_t family, bool closing_rules);

/* Writes the key that a rule has in that set. */
void nft_ports_make_key(const struct port_rule *rule, uint8_t ret[NFT_PORTS_KEY_BYTES_MAX]);

/* Adds the rules that drop packets for closed ports. `chain` must run before destination NAT. */
void nft_ports_add_incoming_rules(struct nft_batch *batch, const char *chain);

/* Adds the rules that record datagrams from closed ports. `chain` must run after source NAT. */
void nft_ports_add_outgoing_rules(struct nft_batch *batch, const char *chain);

#endif
