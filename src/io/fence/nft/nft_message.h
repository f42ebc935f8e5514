#ifndef VIPD_IO_FENCE_NFT_NFT_MESSAGE_H
#define VIPD_IO_FENCE_NFT_NFT_MESSAGE_H

/* The netlink messages of nftables: transactions that create and delete tables, and two queries.
 *
 * A transaction takes a mutex of the network namespace, which another program may hold for hundreds of
 * milliseconds while it loads a ruleset. The queries take no lock. A socket belongs to one thread at a time.
 */

#include <linux/types.h>

#include <linux/netfilter/nf_tables.h>

#include "io/fence/nft/nft_name.h"
#include "io/net/nlsock.h"

constexpr uint32_t NFT_LOOPBACK_IFINDEX = 1;

#define NFT_TABLE_PERSIST 0x4u /* NFT_TABLE_F_PERSIST of Linux 6.9, which older headers lack */

/* Opens a non-blocking socket. If `inherited_fd` is not -1, the result is a duplicate of that socket, and so
 * owns the same tables. Returns 0 or a negative errno. */
[[nodiscard]] int nft_open_socket(int inherited_fd, struct nl_sock **ret);

/* ------------------------------------------------------------------ queries */

/* Calls `each` for every table of the network namespace. Returns 0, NLSOCK_INTERRUPTED or a negative errno.
 */
[[nodiscard]] int nft_list_tables(struct nl_sock *sock, void (*each)(void *ud, const struct nft_table *table),
                                  void *ud);

/* Looks for an element of four bytes in a set. Returns 0, -ENOENT if the element, the set or the table is
 * missing, or another negative errno. */
[[nodiscard]] int nft_find_element(struct nl_sock *sock, const struct nft_table *table, const char *set,
                                   uint32_t key);

/* ------------------------------------------------------------------ a transaction on one table */

/* The functions that append to a transaction return nothing. The first error is kept, and
 * nft_commit_transaction() returns it. */
struct nft_batch;

/* Returns an empty transaction, or NULL if memory runs out. nft_commit_transaction() frees it. */
struct nft_batch *nft_begin_transaction(const struct nft_table *table);

/* Executes the transaction, completely or not at all, and frees it. Returns 0 or a negative errno. */
[[nodiscard]] int nft_commit_transaction(struct nft_batch *batch, struct nl_sock *sock);

void nft_add_table(struct nft_batch *batch, uint32_t flags);
void nft_delete_table(struct nft_batch *batch);

/* Adds a set that rules can change. `key_type` only tells the program nft how to print the keys. If
 * `capacity` is 0, the kernel's default of 65,535 elements applies. */
void nft_add_dynamic_set(struct nft_batch *batch, const char *name, uint32_t key_type, uint32_t key_size,
                         uint32_t capacity);

/* Adds an element to a set. It may be there already. */
void nft_add_element(struct nft_batch *batch, const char *set, const void *key, uint32_t size);

void nft_add_chain(struct nft_batch *batch, const char *name);
void nft_add_base_chain(struct nft_batch *batch, const char *name, uint32_t hook, int32_t priority);
void nft_add_nat_chain(struct nft_batch *batch, const char *name, uint32_t hook, int32_t priority);

/* Appends a rule to a chain. The following calls append the rule's expressions. */
void nft_add_rule(struct nft_batch *batch, const char *chain);

/* These expressions load a value into the first register. */
void nft_load_meta(struct nft_batch *batch, enum nft_meta_keys key);
void nft_load_payload(struct nft_batch *batch, enum nft_payload_bases base, uint32_t offset, uint32_t size);
void nft_load_conntrack(struct nft_batch *batch, enum nft_ct_keys key);
void nft_load_route_ifindex(struct nft_batch *batch, uint32_t fib_flags); /* It is 0 for a local route. */
void nft_load_extension_header(struct nft_batch *batch, uint8_t type, uint32_t offset, uint32_t size);

/* These expressions load a further part of a concatenated key, after its first `position` bytes. Each part
 * is padded to a multiple of four bytes. */
void nft_concatenate_meta_to_key(struct nft_batch *batch, uint32_t position, enum nft_meta_keys key);
void nft_concatenate_payload_to_key(struct nft_batch *batch, uint32_t position, enum nft_payload_bases base,
                                    uint32_t offset, uint32_t size);

/* Replaces the port at `position` of a key by `(port & mask) ^ flipped`. */
void nft_mask_port_in_key(struct nft_batch *batch, uint32_t position, uint16_t mask, uint16_t flipped);

void nft_append_mask_expression(struct nft_batch *batch, const void *mask, uint32_t size);

/* These expressions end the rule unless the loaded value matches. */
void nft_append_compare_expression(struct nft_batch *batch, enum nft_cmp_ops op, const void *value,
                                   uint32_t size);
void nft_match_in_set(struct nft_batch *batch, const char *set);
void nft_match_not_in_set(struct nft_batch *batch, const char *set);

/* These functions load a value, and end the rule unless its comparison by `op` holds. */
void nft_match_meta(struct nft_batch *batch, enum nft_meta_keys key, enum nft_cmp_ops op, uint32_t value);
void nft_match_payload(struct nft_batch *batch, enum nft_payload_bases base, uint32_t offset,
                       enum nft_cmp_ops op, const void *value, uint32_t size);
void nft_match_port(struct nft_batch *batch, uint32_t offset, enum nft_cmp_ops op, uint16_t port);
void nft_match_local_address(struct nft_batch *batch, uint32_t fib_flags,
                             enum nft_cmp_ops op);                    /* fib ... type local */
void nft_match_tcp_syn(struct nft_batch *batch, enum nft_cmp_ops op); /* tcp flags & (syn | ack) == syn */

/* Adds the loaded value to a set, or deletes it. A timeout of 0 means that the element does not expire. The
 * rule ends if the kernel cannot add the element. */
void nft_append_dynset_expression(struct nft_batch *batch, const char *set, enum nft_dynset_ops op,
                                  uint64_t timeout_ms);

/* Sets the packet's type, such as PACKET_HOST. Only a chain at the prerouting hook may do that. */
void nft_set_packet_type(struct nft_batch *batch, uint8_t type);

/* Translates the destination of the packet's connection to an IPv4 address, and leaves its port. */
void nft_translate_destination(struct nft_batch *batch, const uint8_t address[4]);

/* Appends a verdict to the rule: NF_ACCEPT, NF_DROP or NFT_RETURN. */
void nft_append_verdict(struct nft_batch *batch, int32_t verdict);

/* After a jump, the packet returns to the next rule. After a goto, it returns to the calling chain. */
void nft_append_jump_verdict(struct nft_batch *batch, const char *chain);
void nft_goto(struct nft_batch *batch, const char *chain);

#endif
