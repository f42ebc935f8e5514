/* Finds connections with source NAT in netfilter's conntrack table; see masquerade.h. */

#include "io/net/masquerade.h"

#include <errno.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "io/net/conntrack.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

/* The bit of CTA_FILTER_ORIG_FLAGS that selects by destination address. The kernel's headers do not export
 * it. */
#define FILTER_FLAG_DESTINATION 2

struct masquerade_search
{
    const struct addr *server;
    masquerade_cb *cb;
    void *ud;
};

/* Reports a conntrack entry to the search's callback if the entry has source NAT and no destination NAT. */
static bool report_if_masqueraded(void *ud, const struct nlmsghdr *message)
{
    const struct masquerade_search *search = ud;
    struct parsed_tuple original;
    struct parsed_tuple reply;

    if (!nlparse_conntrack(message, &original, &reply)) {
        return true;
    }
    if (original.protocol != IPPROTO_UDP && original.protocol != IPPROTO_TCP) {
        return true;
    }
    if (!addr_equal(&original.destination.addr, search->server)) {
        return true;
    }
    if (!endpoint_equal(&reply.source, &original.destination) ||
        endpoint_equal(&original.source, &reply.destination)) {
        return true;
    }
    const struct masquerade connection = {
        .client = original.source,
        .seen = reply.destination,
        .server = original.destination,
        .udp = original.protocol == IPPROTO_UDP,
    };
    search->cb(search->ud, &connection);
    return true;
}

/* Appends a filter, so that the kernel dumps only the connections to the IPv4 address `server`. Kernels
 * before 5.8 ignore the filter. */
static int put_destination_filter(struct nl_msg *request, const struct addr *server)
{
    struct nlattr *tuple = nla_nest_start(request, CTA_TUPLE_ORIG);
    struct nlattr *addresses = nla_nest_start(request, CTA_TUPLE_IP);

    if (tuple == NULL || addresses == NULL) {
        return -EMSGSIZE;
    }
    if (nlsock_put_addr(request, CTA_IP_V4_DST, server) < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, addresses);
    nla_nest_end(request, tuple);

    struct nlattr *filter = nla_nest_start(request, CTA_FILTER);
    if (filter == NULL) {
        return -EMSGSIZE;
    }
    if (nla_put_u32(request, CTA_FILTER_ORIG_FLAGS, FILTER_FLAG_DESTINATION) < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, filter);
    return 0;
}

int masquerade_list_connections(const struct addr *server, masquerade_cb *cb, void *ud)
{
    const struct nfgenmsg header = {.nfgen_family = socket_family(server->family), .version = NFNETLINK_V0};
    struct masquerade_search search = {.server = server, .cb = cb, .ud = ud};

    if (conntrack_is_empty()) {
        return 0;
    }
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
                                                           NLM_F_DUMP, &header, sizeof header);
    if (request == NULL) {
        return -ENOMEM;
    }
    /*
     * Only IPv4 uses the kernel's conntrack filter. For IPv6 the kernel inverts the comparison, and would
     * dump the connections to all other addresses.
     */
    if (server->family == 4 && put_destination_filter(request, server) < 0) {
        return -EMSGSIZE;
    }
    int err = nlsock_send_query(NETLINK_NETFILTER, request, report_if_masqueraded, &search);
    return MIN(err, 0);
}
