/* Fuzzes the parsers of the kernel's netlink messages (io/net/nlparse.h). The corpus has datagrams from a
 * real kernel. */

#include <string.h>

#include "fuzz.h"
#include "io/fence/nft/nft_name.h"
#include "io/fence/ebpf/tcx_name.h"
#include "io/net/marked_routes.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

static void parse_tcx_name(const char *name)
{
    struct tcx_record record;

    if (tcx_name_parse(name, &record)) {
        FUZZ_CHECK(record.kind < OWN_PROGRAM_KINDS_N && strlen(name) < TCX_NAME_SIZE);
    }
}

static void parse_link(const struct nlmsghdr *message)
{
    struct parsed_link link;

    if (!nlparse_link(message, &link)) {
        return;
    }
    FUZZ_CHECK(strlen(link.name) < 16);
    FUZZ_CHECK(strlen(link.kind) + strlen(link.master_kind) < message->nlmsg_len);
    FUZZ_CHECK(link.n_altnames <= NLPARSE_ALTNAMES_MAX);
    for (int i = 0; i < link.n_altnames; i++) {
        FUZZ_CHECK(strlen(link.altnames[i]) < message->nlmsg_len);
        parse_tcx_name(link.altnames[i]);
    }
}

static void parse_nft_table(const struct nlmsghdr *message)
{
    struct nft_table table;
    uint32_t run;
    enum nft_copy copy;

    if (!nft_parse_table(message, &table)) {
        return;
    }
    FUZZ_CHECK(strlen(table.name) < sizeof table.name);
    if (nft_parse_fence_table_name(&table, &run, &copy)) {
        const struct nft_table named = nft_make_table_name(table.family, run, copy);
        FUZZ_CHECK(streq(named.name, table.name));
    }
}

static void run_all_netlink_parsers(const struct nlmsghdr *message)
{
    struct kernel_reason reason;
    struct parsed_address address;
    struct parsed_route route;
    struct parsed_rule rule;
    struct parsed_neighbour neighbour;
    struct parsed_tc tc;
    struct parsed_tuple original;
    struct parsed_tuple reply;
    struct inet_diag_msg socket;

    FUZZ_CHECK(nlparse_ack(message, &reason) <= 0);
    FUZZ_CHECK(strlen(reason.text) < sizeof reason.text);
    parse_link(message);
    parse_nft_table(message);
    (void)marked_routes_digest_message(message); /* Every value is valid. */
    if (nlparse_address(message, &address)) {
        FUZZ_CHECK(address.local.family != 0 && address.peer.family != 0);
    }
    if (nlparse_route(message, &route)) {
        FUZZ_CHECK(route.n_hops >= 1 && route.n_hops <= NLPARSE_HOPS_MAX);
    }
    if (nlparse_rule(message, &rule)) {
        FUZZ_CHECK(rule.header.family == AF_INET || rule.header.family == AF_INET6);
    }
    if (nlparse_neighbour(message, &neighbour)) {
        FUZZ_CHECK(neighbour.addr.family != 0);
    }
    if (nlparse_tc(message, &tc)) {
        FUZZ_CHECK(strlen(tc.kind) + strlen(tc.bpf_name) < message->nlmsg_len);
    }
    if (nlparse_conntrack(message, &original, &reply)) {
        (void)nlparse_conntrack_tcp_state(message); /* Every value is valid. */
        FUZZ_CHECK(original.source.addr.family != 0 && reply.source.addr.family != 0);
    }
    if (nlparse_socket(message, &socket)) {
        FUZZ_CHECK(message->nlmsg_len >= sizeof socket);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct nlmsghdr header;

    /* Each message gets memory of exactly its own size, so that a sanitizer sees a read beyond it. */
    while (size >= sizeof header) {
        memcpy(&header, data, sizeof header);
        if (header.nlmsg_len < sizeof header || header.nlmsg_len > size) {
            break;
        }
        struct nlmsghdr *message = malloc(header.nlmsg_len);
        FUZZ_CHECK(message != NULL);
        memcpy(message, data, header.nlmsg_len);
        run_all_netlink_parsers(message);
        free(message);

        size_t consumed = MIN(NLMSG_ALIGN(header.nlmsg_len), size);
        data += consumed;
        size -= consumed;
    }
    return 0;
}
