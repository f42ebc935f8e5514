/* Builds the table that exempts VIPs from destination NAT; see nft_nat_exemption.h. Netfilter applies only
 * the first translation of a connection, so the table translates each VIP to itself before any other can. */

#include "io/fence/nft/nft_nat_exemption.h"

#include <assert.h>
#include <errno.h>
#include <netinet/ip.h>

#include "io/fence/nft/nft_message.h"
#include "io/fence/nft/nft_tables.h"

#define PREROUTING_CHAIN "prerouting"
#define OUTPUT_CHAIN "output"
#define VIPS_CHAIN "vips"
#define FIRST_NAT_PRIORITY (-199) /* Connection tracking has -200, and must come first. */

static const struct nft_table TABLE = {.family = NFPROTO_IPV4, .name = "vipd_kept"};
static const struct nft_table SPARE_TABLE = {.family = NFPROTO_IPV4, .name = "vipd_kept_spare"};
static const uint32_t NO_IFINDEX = 0;

/* The conditions of the next two rules hold only while the table `local` has the destination, and the host
 * still routes it elsewhere. A VIP that returns therefore need not wait for a change of this table. */

static void add_prerouting_chain(struct nft_batch *batch)
{
    nft_add_nat_chain(batch, PREROUTING_CHAIN, NF_INET_PRE_ROUTING, FIRST_NAT_PRIORITY);
    nft_add_rule(batch, PREROUTING_CHAIN);
    nft_match_local_address(batch, NFTA_FIB_F_DADDR, NFT_CMP_EQ);
    /* A returning VIP is on its interface a moment before its bypass route is gone. */
    nft_match_local_address(batch, NFTA_FIB_F_DADDR | NFTA_FIB_F_IIF, NFT_CMP_NEQ);
    nft_load_route_ifindex(batch, NFTA_FIB_F_DADDR);
    nft_append_compare_expression(batch, NFT_CMP_NEQ, &NO_IFINDEX, sizeof NO_IFINDEX);
    nft_goto(batch, VIPS_CHAIN);
}

static void add_output_chain(struct nft_batch *batch)
{
    nft_add_nat_chain(batch, OUTPUT_CHAIN, NF_INET_LOCAL_OUT, FIRST_NAT_PRIORITY);
    nft_add_rule(batch, OUTPUT_CHAIN);
    nft_match_meta(batch, NFT_META_OIF, NFT_CMP_NEQ, NFT_LOOPBACK_IFINDEX);
    nft_match_local_address(batch, NFTA_FIB_F_DADDR, NFT_CMP_EQ);
    nft_goto(batch, VIPS_CHAIN);
}

static void add_rule_of_vip(struct nft_batch *batch, const struct addr *vip)
{
    nft_add_rule(batch, VIPS_CHAIN);
    nft_match_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, offsetof(struct ip, ip_dst), NFT_CMP_EQ, vip->bytes,
                      sizeof(struct in_addr));
    nft_translate_destination(batch, vip->bytes);
}

static void add_table(struct nft_batch *batch, uint32_t flags, const struct addr *vips, unsigned n)
{
    nft_add_table(batch, flags);
    nft_add_chain(batch, VIPS_CHAIN);
    FOR_FIRST(vip, vips, n) {
        add_rule_of_vip(batch, vip);
    }
    add_prerouting_chain(batch);
    add_output_chain(batch);
}

static int replace_table(struct nft_nat_exemption *exemption, const struct addr *vips, unsigned n)
{
    bool has_table = exemption->sock != NULL;

    if (!has_table) {
        int err = nft_open_socket(-1, &exemption->sock);
        if (err < 0) {
            return err;
        }
    }
    struct nft_batch *batch = nft_begin_transaction(&TABLE);
    if (batch == NULL) {
        return -ENOMEM;
    }
    if (has_table) {
        nft_delete_table(batch);
    }
    add_table(batch, NFT_TABLE_F_OWNER, vips, n);
    return nft_commit_transaction(batch, exemption->sock);
}

static int add_spare_table(struct nl_sock *sock, const struct addr *vips, unsigned n)
{
    struct nft_batch *batch = nft_begin_transaction(&SPARE_TABLE);

    if (batch == NULL) {
        return -ENOMEM;
    }
    add_table(batch, 0, vips, n);
    return nft_commit_transaction(batch, sock);
}

static void record_spare_table(void *ud, const struct nft_table *table)
{
    bool *has_spare = ud;

    *has_spare |= table->family == SPARE_TABLE.family && streq(table->name, SPARE_TABLE.name);
}

/* The query comes first, because it takes no lock. A table that stays is harmless without a bypass route. */
void nft_nat_exemption_delete_spare(void)
{
    AUTO_NLSOCK struct nl_sock *sock = NULL;
    bool has_spare = false;

    if (nft_open_socket(-1, &sock) < 0) {
        return;
    }
    if (nft_list_tables(sock, record_spare_table, &has_spare) != 0 || has_spare) {
        (void)!nft_tables_delete(sock, &SPARE_TABLE);
    }
}

int nft_nat_exemption_set_vips(struct nft_nat_exemption *exemption, const struct addr *vips, unsigned n)
{
    assert(n <= NFT_NAT_EXEMPTION_VIPS_MAX);
    nft_nat_exemption_delete_spare();
    if (n == 0) {
        nlsock_close(&exemption->sock);
        return 0;
    }
    int err = replace_table(exemption, vips, n);
    if (err < 0) {
        nlsock_close(&exemption->sock);
        return err;
    }
    return add_spare_table(exemption->sock, vips, n);
}

void nft_nat_exemption_close(struct nft_nat_exemption *exemption)
{
    if (exemption->sock != NULL) {
        nft_nat_exemption_delete_spare();
    }
    nlsock_close(&exemption->sock);
}
