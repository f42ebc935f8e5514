/* Deletes entries of netfilter's conntrack table; see conntrack.h. */

#include "io/net/conntrack.h"

#include <errno.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "base/file.h"
#include "io/net/nlsock.h"

/* This bit of CTA_FILTER_ORIG_FLAGS selects by protocol. The kernel's headers do not export it. */
#define FILTER_FLAG_PROTOCOL 8

#define CONNTRACK_COUNT_FILE "/proc/sys/net/netfilter/nf_conntrack_count"

struct deletion
{
    struct nl_sock *sock; /* The dump occupies another socket. */
    conntrack_filter *filter;
    void *ud;
    int err;
};

bool conntrack_is_empty(void)
{
    char first_digit;

    return file_read(CONNTRACK_COUNT_FILE, &first_digit, 1) != 1 || first_digit == '0';
}

static bool delete_if_selected(void *ud, const struct nlmsghdr *message)
{
    struct deletion *deletion = ud;
    struct parsed_tuple original;
    struct parsed_tuple reply;

    if (!nlparse_conntrack(message, &original, &reply) || original.protocol != IPPROTO_UDP) {
        return true;
    }
    if (!deletion->filter(deletion->ud, &original, &reply)) {
        return true;
    }
    /* The request repeats the dumped entry, whose tuple, zone and id select exactly this one. */
    AUTO_NLMSG struct nl_msg *request =
        nlsock_new_message(NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE, NLM_F_ACK, nlmsg_data(message),
                           (size_t)nlmsg_datalen(message));
    if (request == NULL) {
        deletion->err = -ENOMEM;
        return false;
    }
    int err = nlsock_send_request(deletion->sock, request, NULL, NULL);
    if (err < 0 && err != -ENOENT) {
        deletion->err = err;
    }
    return true;
}

/* Appends a filter, so that the kernel dumps only UDP entries. Kernels before 5.8 ignore it. */
static int put_udp_filter(struct nl_msg *request)
{
    struct nlattr *tuple = nla_nest_start(request, CTA_TUPLE_ORIG);
    struct nlattr *protocol = nla_nest_start(request, CTA_TUPLE_PROTO);

    if (tuple == NULL || protocol == NULL || nla_put_u8(request, CTA_PROTO_NUM, IPPROTO_UDP) < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, protocol);
    nla_nest_end(request, tuple);

    struct nlattr *filter = nla_nest_start(request, CTA_FILTER);
    if (filter == NULL || nla_put_u32(request, CTA_FILTER_ORIG_FLAGS, FILTER_FLAG_PROTOCOL) < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, filter);
    return 0;
}

int conntrack_delete_udp_flows(uint8_t family, conntrack_filter *filter, void *ud)
{
    const struct nfgenmsg header = {.nfgen_family = socket_family(family), .version = NFNETLINK_V0};
    AUTO_NLSOCK struct nl_sock *sock = NULL;
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
                                                           NLM_F_DUMP, &header, sizeof header);
    if (request == NULL) {
        return -ENOMEM;
    }
    int err = put_udp_filter(request);
    if (err < 0) {
        return err;
    }
    err = nlsock_open(NETLINK_NETFILTER, &sock);
    if (err < 0) {
        return err;
    }
    struct deletion deletion = {.sock = sock, .filter = filter, .ud = ud};
    err = nlsock_send_query(NETLINK_NETFILTER, request, delete_if_selected, &deletion);
    return err < 0 ? err : deletion.err;
}
