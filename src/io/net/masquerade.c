#include "base/file.h"
#include "io/net/masquerade.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "io/net/rtnetlink.h"

#define FILTER_TARGET 2 /* in CTA_FILTER_ORIG_FLAGS: the address that the client sends to. The kernel's headers do not have its name */
#define COUNT "/proc/sys/net/netfilter/nf_conntrack_count"

struct search
{
    const struct addr *server;
    masquerade_fn *each;
    void *ud;
};

/* ------------------------------------------------------------------ what the kernel answers */

/* One direction of a connection. False: without addresses or ports, like ICMP. */
static bool read_tuple(const struct rtattr *tuple, struct endpoint *ret_from, struct endpoint *ret_to, uint8_t *ret_protocol)
{
    const struct rtattr *ip = rtnl_within(tuple, CTA_TUPLE_IP), *proto = rtnl_within(tuple, CTA_TUPLE_PROTO);
    bool v4 = rtnl_within(ip, CTA_IP_V4_SRC);
    bool is_read = rtnl_read_addr(rtnl_within(ip, v4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC), &ret_from->addr) &&
                   rtnl_read_addr(rtnl_within(ip, v4 ? CTA_IP_V4_DST : CTA_IP_V6_DST), &ret_to->addr) &&
                   rtnl_read(rtnl_within(proto, CTA_PROTO_SRC_PORT), RTNL_VALUE(ret_from->port)) &&
                   rtnl_read(rtnl_within(proto, CTA_PROTO_DST_PORT), RTNL_VALUE(ret_to->port));

    ret_from->port = ntohs(ret_from->port);
    ret_to->port = ntohs(ret_to->port);
    return is_read && rtnl_read(rtnl_within(proto, CTA_PROTO_NUM), ret_protocol, 1);
}

/* Those whose server is translated, too, are of no interest. */
static bool on_connection(void *ud, const struct nlmsghdr *message)
{
    const struct search *search = ud;
    struct masquerade one = {0};
    struct endpoint answerer = {0};
    uint8_t protocol;

    if (read_tuple(rtnl_find(message, CTA_TUPLE_ORIG), &one.client, &one.server, &protocol) &&
        read_tuple(rtnl_find(message, CTA_TUPLE_REPLY), &answerer, &one.seen, &protocol) && (protocol == IPPROTO_UDP || protocol == IPPROTO_TCP) &&
        addr_equal(&one.server.addr, search->server) && endpoint_equal(&answerer, &one.server) && !endpoint_equal(&one.client, &one.seen)) {
        one.udp = protocol == IPPROTO_UDP;
        search->each(search->ud, &one);
    }
    return true;
}

/* ------------------------------------------------------------------ the question */

/* Of IPv4, the kernel looks for the address itself; before 5.8 it lists all connections. Its filter for IPv6 selects all other addresses. */
static void put_filter(struct rtnl_message *question, const struct addr *server)
{
    const uint32_t target = FILTER_TARGET;
    struct rtattr *tuple = rtnl_begin(question, CTA_TUPLE_ORIG | NLA_F_NESTED), *ip = rtnl_begin(question, CTA_TUPLE_IP | NLA_F_NESTED);
    rtnl_put(question, CTA_IP_V4_DST, server->bytes, 4);
    rtnl_end(question, ip);
    rtnl_end(question, tuple);
    struct rtattr *filter = rtnl_begin(question, CTA_FILTER | NLA_F_NESTED);
    rtnl_put(question, CTA_FILTER_ORIG_FLAGS, &target, sizeof target);
    rtnl_end(question, filter);
}

int masquerade_list(const struct addr *server, masquerade_fn *each, void *ud)
{
    struct rtnl_message question = rtnl_message(NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET, NLM_F_DUMP);
    char count;

    /* Else the question would load the kernel's modules, or make it walk through an empty table of many thousand rows. */
    if (file_read(COUNT, &count, 1) != 1 || count == '0') {
        return 0;
    }
    question.netfilter = (struct nfgenmsg){.nfgen_family = socket_family(server->family), .version = NFNETLINK_V0};
    if (server->family == 4) {
        put_filter(&question, server);
    }
    return rtnl_get(NETLINK_NETFILTER, &question.header, on_connection, &(struct search){.server = server, .each = each, .ud = ud});
}
