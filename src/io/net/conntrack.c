/* Lists and deletes entries of netfilter's conntrack table; see conntrack.h. */

#include "io/net/conntrack.h"

#include <errno.h>
#include <stdlib.h>

#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "base/file.h"
#include "io/net/nlsock.h"

/* The kernel's headers do not export these bits of CTA_FILTER_ORIG_FLAGS. */
#define FILTER_FLAG_DESTINATION 2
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

/* Makes the kernel dump only the entries whose original tuple has a certain value. */
struct dump_filter
{
    uint32_t flag;
    int nest; /* the attribute of the tuple that contains the value */
    int type;
    const void *value;
    int size;
};

static int put_filter(struct nl_msg *request, const struct dump_filter *filter)
{
    struct nlattr *tuple = nla_nest_start(request, CTA_TUPLE_ORIG);
    struct nlattr *part = nla_nest_start(request, filter->nest);

    if (tuple == NULL || part == NULL || nla_put(request, filter->type, filter->size, filter->value) < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, part);
    nla_nest_end(request, tuple);

    struct nlattr *flags = nla_nest_start(request, CTA_FILTER);
    if (flags == NULL || nla_put_u32(request, CTA_FILTER_ORIG_FLAGS, filter->flag) < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, flags);
    return 0;
}

/* `filter` may be null. Kernels before 5.8 ignore it. */
static int dump_filtered(uint8_t family, const struct dump_filter *filter, nlsock_handler *on_entry, void *ud)
{
    const struct nfgenmsg header = {.nfgen_family = socket_family(family), .version = NFNETLINK_V0};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
                                                           NLM_F_DUMP, &header, sizeof header);
    if (request == NULL) {
        return -ENOMEM;
    }
    if (filter != nullptr && put_filter(request, filter) < 0) {
        return -EMSGSIZE;
    }
    return nlsock_send_query(NETLINK_NETFILTER, request, on_entry, ud);
}

static int dump_entries(uint8_t family, uint8_t protocol, nlsock_handler *on_entry, void *ud)
{
    const struct dump_filter filter = {.flag = FILTER_FLAG_PROTOCOL,
                                       .nest = CTA_TUPLE_PROTO,
                                       .type = CTA_PROTO_NUM,
                                       .value = &protocol,
                                       .size = sizeof protocol};

    return dump_filtered(family, &filter, on_entry, ud);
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

/* ---------------------------------------------------------------- Translated sources */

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

int conntrack_for_each_masquerade(const struct addr *server, masquerade_cb *cb, void *ud)
{
    const struct dump_filter filter = {.flag = FILTER_FLAG_DESTINATION,
                                       .nest = CTA_TUPLE_IP,
                                       .type = CTA_IP_V4_DST,
                                       .value = server->bytes,
                                       .size = sizeof(struct in_addr)};
    struct masquerade_search search = {.server = server, .cb = cb, .ud = ud};

    if (conntrack_is_empty()) {
        return 0;
    }
    /* For IPv6 the kernel inverts the filter, and would dump the connections to all other addresses. */
    int err = dump_filtered(server->family, server->family == 4 ? &filter : nullptr, report_if_masqueraded,
                            &search);
    return MIN(err, 0);
}
