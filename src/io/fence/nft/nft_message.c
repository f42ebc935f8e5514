/* Builds, sends and parses the netlink messages of nftables; see nft_message.h. */

#include "io/fence/nft/nft_message.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>

#include "base/heap.h"
#include "io/net/nlparse.h"

/* A transaction is one datagram. In a user namespace the send buffer cannot exceed its default of 208 KiB. */
#define BATCH_BYTES_MAX ((size_t)192 * 1024)
#define NESTING_MAX 8
#define VALUE_BYTES_MAX 16

struct nft_batch
{
    struct nft_table table;
    int err;
    uint32_t n_sets;
    struct nl_msg *message; /* the message that is being built, or NULL */
    struct nlattr *nests[NESTING_MAX];
    int n_nests;
    size_t n_bytes;
    uint8_t bytes[BATCH_BYTES_MAX]; /* the finished messages */
};

/* ------------------------------------------------------------------ sockets */

static bool keep_first_error(void *ud, const struct nlmsghdr *message)
{
    int *err = ud;
    struct kernel_reason reason;

    if (message->nlmsg_type == NLMSG_ERROR && *err == 0) {
        *err = nlparse_ack(message, &reason);
    }
    return true;
}

/* Empties the socket's queue, in which the kernel has put its replies before send() returned. Returns the
 * first error among them, or 0. */
static int receive_errors(struct nl_sock *sock)
{
    int first_err = 0;
    int overrun_err = 0;

    for (;;) {
        int err = nlsock_receive(sock, keep_first_error, &first_err);
        if (err == -ENOBUFS && overrun_err == 0) {
            overrun_err = err; /* The queue overflowed, but the errors that fit are still read. */
            continue;
        }
        if (err == -EAGAIN) {
            return first_err != 0 ? first_err : overrun_err;
        }
        if (err < 0) {
            return err;
        }
    }
}

int nft_open_socket(int inherited_fd, struct nl_sock **ret)
{
    AUTO_NLSOCK struct nl_sock *sock = NULL;
    int err = nlsock_open(NETLINK_NETFILTER, &sock);

    if (err < 0) {
        return err;
    }
    if (inherited_fd >= 0 && dup3(inherited_fd, nl_socket_get_fd(sock), O_CLOEXEC) < 0) {
        return -errno;
    }
    if (nl_socket_set_nonblocking(sock) < 0) {
        return -EBADF;
    }
    (void)receive_errors(sock); /* These replies were meant for the earlier process. */
    *ret = sock;
    sock = NULL;
    return 0;
}

static struct nl_msg *new_message(int type, int flags, uint8_t family)
{
    const struct nfgenmsg header = {.nfgen_family = family, .version = NFNETLINK_V0};

    return nlsock_new_message(NFNL_SUBSYS_NFTABLES << 8 | type, NLM_F_REQUEST | flags, &header,
                              sizeof header);
}

/* ------------------------------------------------------------------ queries */

struct table_listing
{
    void (*each)(void *ud, const struct nft_table *table);
    void *ud;
};

static bool pass_table_to_callback(void *ud, const struct nlmsghdr *message)
{
    const struct table_listing *listing = ud;
    struct nft_table table;

    if (nft_parse_table(message, &table)) {
        listing->each(listing->ud, &table);
    }
    return true;
}

int nft_list_tables(struct nl_sock *sock, void (*each)(void *ud, const struct nft_table *table), void *ud)
{
    AUTO_NLMSG struct nl_msg *request = new_message(NFT_MSG_GETTABLE, NLM_F_DUMP, NFPROTO_UNSPEC);
    struct table_listing listing = {.each = each, .ud = ud};

    return nlsock_send_request(sock, request, pass_table_to_callback, &listing);
}

static bool ignore_reply(void *ud, const struct nlmsghdr *message)
{
    return true;
}

int nft_find_element(struct nl_sock *sock, const struct nft_table *table, const char *set, uint32_t key)
{
    AUTO_NLMSG struct nl_msg *request = new_message(NFT_MSG_GETSETELEM, 0, table->family);

    if (request == NULL) {
        return -ENOMEM;
    }
    if (nla_put_string(request, NFTA_SET_ELEM_LIST_TABLE, table->name) < 0 ||
        nla_put_string(request, NFTA_SET_ELEM_LIST_SET, set) < 0) {
        return -EMSGSIZE;
    }
    struct nlattr *elements = nla_nest_start(request, NFTA_SET_ELEM_LIST_ELEMENTS | NLA_F_NESTED);
    struct nlattr *element = nla_nest_start(request, NFTA_LIST_ELEM | NLA_F_NESTED);
    struct nlattr *value = nla_nest_start(request, NFTA_SET_ELEM_KEY | NLA_F_NESTED);
    if (elements == NULL || element == NULL || value == NULL) {
        return -EMSGSIZE;
    }
    if (nla_put_u32(request, NFTA_DATA_VALUE, key) < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, value);
    nla_nest_end(request, element);
    nla_nest_end(request, elements);
    return nlsock_send_request(sock, request, ignore_reply, NULL);
}

/* ----------------------------------------------------- Appending messages and attributes to a transaction */

static void append_bytes(struct nft_batch *batch, const void *bytes, size_t size)
{
    if (size > sizeof batch->bytes - batch->n_bytes) {
        batch->err = -EMSGSIZE;
        return;
    }
    memcpy(batch->bytes + batch->n_bytes, bytes, size);
    batch->n_bytes += size;
}

/* Appends the message that begins or ends a transaction. `type` is NFNL_MSG_BATCH_BEGIN or
 * NFNL_MSG_BATCH_END. */
static void append_batch_begin_or_end(struct nft_batch *batch, uint16_t type)
{
    const struct nfgenmsg payload = {.version = NFNETLINK_V0, .res_id = htobe16(NFNL_SUBSYS_NFTABLES)};
    const struct nlmsghdr header = {
        .nlmsg_len = NLMSG_SPACE(sizeof payload), .nlmsg_type = type, .nlmsg_flags = NLM_F_REQUEST};

    append_bytes(batch, &header, sizeof header);
    append_bytes(batch, &payload, sizeof payload);
}

static void begin_nest(struct nft_batch *batch, int type)
{
    if (batch->err != 0) {
        return;
    }
    struct nlattr *nest = nla_nest_start(batch->message, type | NLA_F_NESTED);
    if (nest == NULL || batch->n_nests == NESTING_MAX) {
        batch->err = -EMSGSIZE;
        return;
    }
    batch->nests[batch->n_nests] = nest;
    batch->n_nests++;
}

/* Ends the open nested attributes until `depth` of them are left. */
static void end_nests(struct nft_batch *batch, int depth)
{
    while (batch->n_nests > depth) {
        batch->n_nests--;
        nla_nest_end(batch->message, batch->nests[batch->n_nests]);
    }
}

static void put_bytes(struct nft_batch *batch, int type, const void *bytes, size_t size)
{
    if (batch->err == 0 && nla_put(batch->message, type, (int)size, bytes) < 0) {
        batch->err = -EMSGSIZE;
    }
}

static void put_string(struct nft_batch *batch, int type, const char *string)
{
    put_bytes(batch, type, string, strlen(string) + 1);
}

static void put_be32(struct nft_batch *batch, int type, uint32_t value)
{
    const uint32_t big_endian = htobe32(value);

    put_bytes(batch, type, &big_endian, sizeof big_endian);
}

static void put_value(struct nft_batch *batch, int type, const void *value, uint32_t size)
{
    int depth = batch->n_nests;

    begin_nest(batch, type);
    put_bytes(batch, NFTA_DATA_VALUE, value, size);
    end_nests(batch, depth);
}

static void end_message(struct nft_batch *batch)
{
    if (batch->message == NULL) {
        return;
    }
    end_nests(batch, 0);
    const struct nlmsghdr *header = nlmsg_hdr(batch->message);
    append_bytes(batch, header, NLMSG_ALIGN(header->nlmsg_len));
    nlsock_free_message(&batch->message);
}

/* Ends the current message of the transaction, and begins a new one. `table_attribute` is the attribute type
 * in which this kind of message carries the table's name. */
static void begin_message(struct nft_batch *batch, int type, int flags, int table_attribute)
{
    end_message(batch);
    batch->message = new_message(type, flags, batch->table.family);
    if (batch->message == NULL) {
        batch->err = -ENOMEM;
    }
    put_string(batch, table_attribute, batch->table.name);
}

struct nft_batch *nft_begin_transaction(const struct nft_table *table)
{
    struct nft_batch *batch = calloc(1, sizeof *batch);

    if (batch == NULL) {
        return NULL;
    }
    batch->table = *table;
    append_batch_begin_or_end(batch, NFNL_MSG_BATCH_BEGIN);
    return batch;
}

int nft_commit_transaction(struct nft_batch *batch, struct nl_sock *sock)
{
    AUTO_FREE struct nft_batch *finished = batch;

    end_message(finished);
    append_batch_begin_or_end(finished, NFNL_MSG_BATCH_END);
    if (finished->err != 0) {
        return finished->err;
    }
    if (send(nl_socket_get_fd(sock), finished->bytes, finished->n_bytes, 0) < 0) {
        return -errno;
    }
    return receive_errors(sock);
}

/* ------------------------------------------------------------------ tables, sets and chains */

void nft_add_table(struct nft_batch *batch, uint32_t flags)
{
    begin_message(batch, NFT_MSG_NEWTABLE, NLM_F_CREATE | NLM_F_EXCL, NFTA_TABLE_NAME);
    put_be32(batch, NFTA_TABLE_FLAGS, flags);
}

void nft_delete_table(struct nft_batch *batch)
{
    begin_message(batch, NFT_MSG_DELTABLE, 0, NFTA_TABLE_NAME);
}

void nft_add_dynamic_set(struct nft_batch *batch, const char *name, uint32_t key_type, uint32_t key_size,
                         uint32_t capacity)
{
    batch->n_sets++;
    begin_message(batch, NFT_MSG_NEWSET, NLM_F_CREATE, NFTA_SET_TABLE);
    put_string(batch, NFTA_SET_NAME, name);
    /* Without NFT_SET_TIMEOUT, older kernels would never free the elements that a rule has deleted. */
    put_be32(batch, NFTA_SET_FLAGS, NFT_SET_EVAL | NFT_SET_TIMEOUT);
    put_be32(batch, NFTA_SET_KEY_TYPE, key_type);
    put_be32(batch, NFTA_SET_KEY_LEN, key_size);
    put_be32(batch, NFTA_SET_ID, batch->n_sets);
    if (capacity != 0) {
        begin_nest(batch, NFTA_SET_DESC);
        put_be32(batch, NFTA_SET_DESC_SIZE, capacity);
    }
}

void nft_add_element(struct nft_batch *batch, const char *set, const void *key, uint32_t size)
{
    begin_message(batch, NFT_MSG_NEWSETELEM, NLM_F_CREATE, NFTA_SET_ELEM_LIST_TABLE);
    put_string(batch, NFTA_SET_ELEM_LIST_SET, set);
    begin_nest(batch, NFTA_SET_ELEM_LIST_ELEMENTS);
    begin_nest(batch, NFTA_LIST_ELEM);
    put_value(batch, NFTA_SET_ELEM_KEY, key, size);
}

void nft_add_chain(struct nft_batch *batch, const char *name)
{
    begin_message(batch, NFT_MSG_NEWCHAIN, NLM_F_CREATE, NFTA_CHAIN_TABLE);
    put_string(batch, NFTA_CHAIN_NAME, name);
}

static void put_chain_hook(struct nft_batch *batch, const char *type, uint32_t hook, int32_t priority)
{
    put_string(batch, NFTA_CHAIN_TYPE, type);
    begin_nest(batch, NFTA_CHAIN_HOOK);
    put_be32(batch, NFTA_HOOK_HOOKNUM, hook);
    put_be32(batch, NFTA_HOOK_PRIORITY, (uint32_t)priority);
}

void nft_add_base_chain(struct nft_batch *batch, const char *name, uint32_t hook, int32_t priority)
{
    nft_add_chain(batch, name);
    put_chain_hook(batch, "filter", hook, priority);
}

void nft_add_nat_chain(struct nft_batch *batch, const char *name, uint32_t hook, int32_t priority)
{
    nft_add_chain(batch, name);
    put_chain_hook(batch, "nat", hook, priority);
}

/* ------------------------------------------------------------------ rules */

void nft_add_rule(struct nft_batch *batch, const char *chain)
{
    begin_message(batch, NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND, NFTA_RULE_TABLE);
    put_string(batch, NFTA_RULE_CHAIN, chain);
    begin_nest(batch, NFTA_RULE_EXPRESSIONS);
}

static void begin_expression(struct nft_batch *batch, const char *name)
{
    end_nests(batch, 1); /* Only NFTA_RULE_EXPRESSIONS stays open. */
    begin_nest(batch, NFTA_LIST_ELEM);
    put_string(batch, NFTA_EXPR_NAME, name);
    begin_nest(batch, NFTA_EXPR_DATA);
}

static void put_meta_expression(struct nft_batch *batch, enum nft_registers destination,
                                enum nft_meta_keys key)
{
    begin_expression(batch, "meta");
    put_be32(batch, NFTA_META_DREG, destination);
    put_be32(batch, NFTA_META_KEY, key);
}

static void put_payload_expression(struct nft_batch *batch, enum nft_registers destination,
                                   enum nft_payload_bases base, uint32_t offset, uint32_t size)
{
    begin_expression(batch, "payload");
    put_be32(batch, NFTA_PAYLOAD_DREG, destination);
    put_be32(batch, NFTA_PAYLOAD_BASE, base);
    put_be32(batch, NFTA_PAYLOAD_OFFSET, offset);
    put_be32(batch, NFTA_PAYLOAD_LEN, size);
}

void nft_load_meta(struct nft_batch *batch, enum nft_meta_keys key)
{
    put_meta_expression(batch, NFT_REG_1, key);
}

void nft_load_payload(struct nft_batch *batch, enum nft_payload_bases base, uint32_t offset, uint32_t size)
{
    put_payload_expression(batch, NFT_REG_1, base, offset, size);
}

void nft_load_conntrack(struct nft_batch *batch, enum nft_ct_keys key)
{
    begin_expression(batch, "ct");
    put_be32(batch, NFTA_CT_DREG, NFT_REG_1);
    put_be32(batch, NFTA_CT_KEY, key);
}

static void put_fib_expression(struct nft_batch *batch, enum nft_fib_result result, uint32_t fib_flags)
{
    begin_expression(batch, "fib");
    put_be32(batch, NFTA_FIB_DREG, NFT_REG_1);
    put_be32(batch, NFTA_FIB_RESULT, result);
    put_be32(batch, NFTA_FIB_FLAGS, fib_flags);
}

void nft_load_route_ifindex(struct nft_batch *batch, uint32_t fib_flags)
{
    put_fib_expression(batch, NFT_FIB_RESULT_OIF, fib_flags);
}

void nft_load_extension_header(struct nft_batch *batch, uint8_t type, uint32_t offset, uint32_t size)
{
    begin_expression(batch, "exthdr");
    put_be32(batch, NFTA_EXTHDR_DREG, NFT_REG_1);
    put_bytes(batch, NFTA_EXTHDR_TYPE, &type, sizeof type);
    put_be32(batch, NFTA_EXTHDR_OFFSET, offset);
    put_be32(batch, NFTA_EXTHDR_LEN, size);
}

static enum nft_registers get_register_after(uint32_t size)
{
    return NFT_REG32_00 + size / NFT_REG32_SIZE;
}

void nft_concatenate_meta_to_key(struct nft_batch *batch, uint32_t position, enum nft_meta_keys key)
{
    put_meta_expression(batch, get_register_after(position), key);
}

void nft_concatenate_payload_to_key(struct nft_batch *batch, uint32_t position, enum nft_payload_bases base,
                                    uint32_t offset, uint32_t size)
{
    put_payload_expression(batch, get_register_after(position), base, offset, size);
}

static void put_bitwise_expression(struct nft_batch *batch, enum nft_registers reg, const void *mask,
                                   const void *flipped, uint32_t size)
{
    begin_expression(batch, "bitwise");
    put_be32(batch, NFTA_BITWISE_SREG, reg);
    put_be32(batch, NFTA_BITWISE_DREG, reg);
    put_be32(batch, NFTA_BITWISE_LEN, size);
    put_value(batch, NFTA_BITWISE_MASK, mask, size);
    put_value(batch, NFTA_BITWISE_XOR, flipped, size);
}

void nft_mask_port_in_key(struct nft_batch *batch, uint32_t position, uint16_t mask, uint16_t flipped)
{
    const uint16_t big_endian_mask = htobe16(mask);
    const uint16_t big_endian_flipped = htobe16(flipped);

    put_bitwise_expression(batch, get_register_after(position), &big_endian_mask, &big_endian_flipped,
                           sizeof mask);
}

void nft_append_mask_expression(struct nft_batch *batch, const void *mask, uint32_t size)
{
    static const uint8_t ZEROS[VALUE_BYTES_MAX];

    put_bitwise_expression(batch, NFT_REG_1, mask, ZEROS, MIN(size, VALUE_BYTES_MAX));
}

void nft_append_compare_expression(struct nft_batch *batch, enum nft_cmp_ops op, const void *value,
                                   uint32_t size)
{
    begin_expression(batch, "cmp");
    put_be32(batch, NFTA_CMP_SREG, NFT_REG_1);
    put_be32(batch, NFTA_CMP_OP, op);
    put_value(batch, NFTA_CMP_DATA, value, size);
}

void nft_match_in_set(struct nft_batch *batch, const char *set)
{
    begin_expression(batch, "lookup");
    put_string(batch, NFTA_LOOKUP_SET, set);
    put_be32(batch, NFTA_LOOKUP_SREG, NFT_REG_1);
}

void nft_match_not_in_set(struct nft_batch *batch, const char *set)
{
    nft_match_in_set(batch, set);
    put_be32(batch, NFTA_LOOKUP_FLAGS, NFT_LOOKUP_F_INV);
}

void nft_match_meta(struct nft_batch *batch, enum nft_meta_keys key, enum nft_cmp_ops op, uint32_t value)
{
    nft_load_meta(batch, key);
    if (key == NFT_META_NFPROTO || key == NFT_META_L4PROTO || key == NFT_META_PKTTYPE) {
        nft_append_compare_expression(batch, op, &(uint8_t){(uint8_t)value}, sizeof(uint8_t));
    } else if (key == NFT_META_IIFTYPE) {
        nft_append_compare_expression(batch, op, &(uint16_t){(uint16_t)value}, sizeof(uint16_t));
    } else {
        nft_append_compare_expression(batch, op, &value, sizeof value);
    }
}

void nft_match_payload(struct nft_batch *batch, enum nft_payload_bases base, uint32_t offset,
                       enum nft_cmp_ops op, const void *value, uint32_t size)
{
    nft_load_payload(batch, base, offset, size);
    nft_append_compare_expression(batch, op, value, size);
}

void nft_match_port(struct nft_batch *batch, uint32_t offset, enum nft_cmp_ops op, uint16_t port)
{
    const uint16_t big_endian = htobe16(port);

    nft_match_payload(batch, NFT_PAYLOAD_TRANSPORT_HEADER, offset, op, &big_endian, sizeof big_endian);
}

void nft_match_local_address(struct nft_batch *batch, uint32_t fib_flags, enum nft_cmp_ops op)
{
    const uint32_t local = RTN_LOCAL;

    put_fib_expression(batch, NFT_FIB_RESULT_ADDRTYPE, fib_flags);
    nft_append_compare_expression(batch, op, &local, sizeof local);
}

void nft_match_tcp_syn(struct nft_batch *batch, enum nft_cmp_ops op)
{
    const uint8_t mask = TH_SYN | TH_ACK;
    const uint8_t syn = TH_SYN;

    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_EQ, IPPROTO_TCP);
    nft_load_payload(batch, NFT_PAYLOAD_TRANSPORT_HEADER, offsetof(struct tcphdr, th_flags), sizeof mask);
    nft_append_mask_expression(batch, &mask, sizeof mask);
    nft_append_compare_expression(batch, op, &syn, sizeof syn);
}

void nft_append_dynset_expression(struct nft_batch *batch, const char *set, enum nft_dynset_ops op,
                                  uint64_t timeout_ms)
{
    const uint64_t big_endian_ms = htobe64(timeout_ms);

    begin_expression(batch, "dynset");
    put_string(batch, NFTA_DYNSET_SET_NAME, set);
    put_be32(batch, NFTA_DYNSET_OP, op);
    put_be32(batch, NFTA_DYNSET_SREG_KEY, NFT_REG_1);
    if (timeout_ms != 0) {
        put_bytes(batch, NFTA_DYNSET_TIMEOUT, &big_endian_ms, sizeof big_endian_ms);
    }
}

void nft_set_packet_type(struct nft_batch *batch, uint8_t type)
{
    begin_expression(batch, "immediate");
    put_be32(batch, NFTA_IMMEDIATE_DREG, NFT_REG_1);
    put_value(batch, NFTA_IMMEDIATE_DATA, &type, sizeof type);
    begin_expression(batch, "meta");
    put_be32(batch, NFTA_META_KEY, NFT_META_PKTTYPE);
    put_be32(batch, NFTA_META_SREG, NFT_REG_1);
}

void nft_translate_destination(struct nft_batch *batch, const uint8_t address[4])
{
    begin_expression(batch, "immediate");
    put_be32(batch, NFTA_IMMEDIATE_DREG, NFT_REG_1);
    put_value(batch, NFTA_IMMEDIATE_DATA, address, sizeof(struct in_addr));
    begin_expression(batch, "nat");
    put_be32(batch, NFTA_NAT_TYPE, NFT_NAT_DNAT);
    put_be32(batch, NFTA_NAT_FAMILY, NFPROTO_IPV4);
    put_be32(batch, NFTA_NAT_REG_ADDR_MIN, NFT_REG_1);
}

void nft_append_verdict(struct nft_batch *batch, int32_t verdict)
{
    begin_expression(batch, "immediate");
    put_be32(batch, NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
    begin_nest(batch, NFTA_IMMEDIATE_DATA);
    begin_nest(batch, NFTA_DATA_VERDICT);
    put_be32(batch, NFTA_VERDICT_CODE, (uint32_t)verdict);
}

void nft_append_jump_verdict(struct nft_batch *batch, const char *chain)
{
    nft_append_verdict(batch, NFT_JUMP);
    put_string(batch, NFTA_VERDICT_CHAIN, chain);
}

void nft_goto(struct nft_batch *batch, const char *chain)
{
    nft_append_verdict(batch, NFT_GOTO);
    put_string(batch, NFTA_VERDICT_CHAIN, chain);
}
