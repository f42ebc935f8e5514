/* Lists and deletes entries of netfilter's conntrack table; see conntrack.h. */

#include "io/net/conntrack.h"

#include <errno.h>
#include <stdlib.h>

#include <linux/netfilter/nf_conntrack_tcp.h>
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
    uint8_t protocol;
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

    if (!nlparse_conntrack(message, &original, &reply) || original.protocol != deletion->protocol) {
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

/* Appends a filter, so that the kernel dumps only one protocol. Kernels before 5.8 ignore it. */
static int put_protocol_filter(struct nl_msg *request, uint8_t number)
{
    struct nlattr *tuple = nla_nest_start(request, CTA_TUPLE_ORIG);
    struct nlattr *protocol = nla_nest_start(request, CTA_TUPLE_PROTO);

    if (tuple == NULL || protocol == NULL || nla_put_u8(request, CTA_PROTO_NUM, number) < 0) {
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

static int dump_entries(uint8_t family, uint8_t protocol,
                        bool (*on_entry)(void *ud, const struct nlmsghdr *message), void *ud)
{
    const struct nfgenmsg header = {.nfgen_family = socket_family(family), .version = NFNETLINK_V0};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
                                                           NLM_F_DUMP, &header, sizeof header);
    if (request == NULL) {
        return -ENOMEM;
    }
    int err = put_protocol_filter(request, protocol);
    if (err < 0) {
        return err;
    }
    return nlsock_send_query(NETLINK_NETFILTER, request, on_entry, ud);
}

static int delete_entries(uint8_t family, uint8_t protocol, conntrack_filter *filter, void *ud)
{
    AUTO_NLSOCK struct nl_sock *sock = NULL;

    int err = nlsock_open(NETLINK_NETFILTER, &sock);
    if (err < 0) {
        return err;
    }
    struct deletion deletion = {.sock = sock, .protocol = protocol, .filter = filter, .ud = ud};
    err = dump_entries(family, protocol, delete_if_selected, &deletion);
    return err < 0 ? err : deletion.err;
}

int conntrack_delete_udp_flows(uint8_t family, conntrack_filter *filter, void *ud)
{
    return delete_entries(family, IPPROTO_UDP, filter, ud);
}

int conntrack_delete_tcp_connections(conntrack_filter *filter, void *ud)
{
    int err = delete_entries(4, IPPROTO_TCP, filter, ud);

    if (err < 0) {
        return err;
    }
    return delete_entries(6, IPPROTO_TCP, filter, ud);
}

/* ---------------------------------------------------------------- Open TCP connections */

struct visit
{
    conntrack_visitor *visit;
    void *ud;
};

static bool visit_if_open(void *ud, const struct nlmsghdr *message)
{
    const struct visit *visit = ud;
    struct conntrack_connection connection;

    if (!nlparse_conntrack(message, &connection.original, &connection.reply)) {
        return true;
    }
    uint8_t state = nlparse_conntrack_tcp_state(message);
    if (state >= TCP_CONNTRACK_SYN_SENT && state <= TCP_CONNTRACK_LAST_ACK) {
        connection.is_handshake = state <= TCP_CONNTRACK_SYN_RECV;
        visit->visit(visit->ud, &connection);
    }
    return true;
}

int conntrack_for_each_open_connection(conntrack_visitor *visit, void *ud)
{
    struct visit state = {.visit = visit, .ud = ud};

    int err = dump_entries(4, IPPROTO_TCP, visit_if_open, &state);
    if (err < 0) {
        return err;
    }
    return dump_entries(6, IPPROTO_TCP, visit_if_open, &state);
}

/* ---------------------------------------------------------------- Translated destinations */

struct destination_search
{
    struct conntrack_destination *destinations;
    size_t n;
};

static bool mark_translated_destination(void *ud, const struct nlmsghdr *message)
{
    const struct destination_search *search = ud;
    struct parsed_tuple original;
    struct parsed_tuple reply;

    if (!nlparse_conntrack(message, &original, &reply) ||
        endpoint_equal(&original.destination, &reply.source)) {
        return true;
    }
    FOR_FIRST(destination, search->destinations, search->n) {
        if (destination->protocol == original.protocol &&
            endpoint_equal(&destination->at, &original.destination)) {
            destination->is_translated = true;
        }
    }
    return true;
}

int conntrack_find_translated_destinations(struct conntrack_destination *destinations, size_t n)
{
    struct destination_search search = {.destinations = destinations, .n = n};
    bool is_dumped[2][2] = {{false}};

    FOR_FIRST(destination, destinations, n) {
        bool *is_done = &is_dumped[destination->at.addr.family == 6][destination->protocol == IPPROTO_UDP];
        if (*is_done) {
            continue;
        }
        *is_done = true;
        int err = dump_entries(destination->at.addr.family, destination->protocol,
                               mark_translated_destination, &search);
        if (err < 0) {
            return err;
        }
    }
    return 0;
}
