#include "io/net/rtsock.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <arpa/inet.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>

#include "io/net/gateway.h"
#include "io/net/interim_route.h"
#include "io/net/nlparse.h"

#define REQUEST_RCVBUF (4 * 1024 * 1024) /* RTSOCK_BATCH answers of about 1 KiB each, with room */
#define MONITOR_RCVBUF (8 * 1024 * 1024) /* what happens between two reads of a busy loop */
#define ADDRESS_REQUEST_BYTES 128    /* enough for a request about one address */
#define OPER_UP 6                    /* RFC 2863, linux/if.h (which clashes with net/if.h) */
#define OPER_UNKNOWN 0

/* ------------------------------------------------------------------ the socket */

/* Of routes only those that VIPs brought and those to local addresses, when they go: a router may have a million others, which come and go all
 * the time. */
static int pass_over_routes(int fd)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_type)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(RTM_NEWROUTE), 6, 0), /* the filter reads as from the network */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(RTM_DELROUTE), 0, 6),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, NLMSG_HDRLEN + offsetof(struct rtmsg, rtm_protocol)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ROUTE_MARK, 4, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, GATEWAY_MARK, 3, 0),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, NLMSG_HDRLEN + offsetof(struct rtmsg, rtm_type)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, RTN_LOCAL, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, 0),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
    };
    return socket_filter(fd, filter, countof(filter));
}

static int open_monitor(struct nl_sock **ret)
{
    int err = nlsock_open_monitor(ret);
    if (err < 0) {
        return err;
    }
    socket_room(nl_socket_get_fd(*ret), SO_RCVBUF, MONITOR_RCVBUF);
    if (nl_socket_add_memberships(*ret, RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV6_IFINFO, RTNLGRP_TC,
                                  RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV4_RULE, RTNLGRP_IPV6_RULE, 0) < 0) {
        return -errno;
    }
    return pass_over_routes(nl_socket_get_fd(*ret));
}

int rtsock_open(struct rtsock *rt, bool monitor)
{
    if (monitor) {
        return open_monitor(&rt->sock);
    }
    int err = nlsock_open(NETLINK_ROUTE, &rt->sock);
    if (err < 0) {
        return err;
    }
    socket_room(nl_socket_get_fd(rt->sock), SO_RCVBUF, REQUEST_RCVBUF);
    return 0;
}

void rtsock_close(struct rtsock *rt)
{
    nlsock_close(&rt->sock);
}

/* ------------------------------------------------------------------ what the kernel tells */

/* Longer ones are nobody's: a VIP's interface is named with fifteen bytes. */
static void take_altnames(const struct parsed_link *parsed, struct mirror_link *link)
{
    int n = 0;
    for (int i = 0; i < parsed->n_altnames && n < MIRROR_ALTNAMES_MAX; i++) {
        if (parsed->altnames[i][0] != '\0' && strlen(parsed->altnames[i]) < IFNAMSIZ) {
            TEXT_COPY(link->altnames[n], parsed->altnames[i]);
            n++;
        }
    }
}

static bool read_link(const struct nlmsghdr *message, struct rtsock_news *ret)
{
    struct parsed_link parsed;
    if (!nlparse_link(message, &parsed)) {
        return false;
    }
    const struct ifinfomsg *info = &parsed.header;
    if (info->ifi_family == AF_INET6) {
        ret->what = RTSOCK_IPV6;
        return true;
    }
    if (info->ifi_family != AF_UNSPEC) {
        return false; /* a bridge tells about its ports in messages of the same type: their DELLINK means "left the bridge" */
    }
    ret->what = RTSOCK_LINK;
    ret->link = (struct mirror_link){
        .ifindex = info->ifi_index,
        .up = (info->ifi_flags & IFF_UP) != 0 && (info->ifi_flags & 0x10000u /* IFF_LOWER_UP */) != 0 &&
              (parsed.operstate == OPER_UP || parsed.operstate == OPER_UNKNOWN),
        .loopback = (info->ifi_flags & IFF_LOOPBACK) != 0,
        .no_arp = (info->ifi_flags & IFF_NOARP) != 0,
        .port = nlparse_link_is_port(&parsed),
        .bridge = streq(parsed.master_kind, "bridge") ? parsed.master_ifindex : 0,
        .in_vrf = streq(parsed.master_kind, "vrf"),
        .parent = parsed.parent_ifindex,
    };
    TEXT_COPY(ret->link.name, parsed.name);
    memcpy(ret->link.mac, parsed.mac, sizeof ret->link.mac);
    take_altnames(&parsed, &ret->link);
    return true;
}

static bool is_marked(const struct rtsock *rt, const struct parsed_address *address)
{
    if (addr_needs_zone(&address->local)) {
        bool looks_like_vip = (address->flags & (IFA_F_NODAD | IFA_F_DEPRECATED | IFA_F_PERMANENT)) == (IFA_F_NODAD | IFA_F_DEPRECATED);
        return address->metric != 0 && (address->protocol == RTSOCK_MARK || (rt->markless && looks_like_vip));
    }
    if (address->protocol == RTSOCK_MARK) {
        return true;
    }
    return rt->markless && address->metric == ROUTE_METRIC;
}

/* False when it is none of IP. */
static bool read_address(struct rtsock *rt, const struct nlmsghdr *message, struct mirror_address *ret)
{
    struct parsed_address parsed;
    if (!nlparse_address(message, &parsed)) {
        return false;
    }
    const struct ifaddrmsg *info = &parsed.header;
    bool v6 = info->ifa_family == AF_INET6;
    uint32_t flags = parsed.flags;
    rt->keeps_marks |= parsed.has_protocol;
    *ret = (struct mirror_address){
        .addr = parsed.local,
        .peer = parsed.peer,
        .ifindex = (int)info->ifa_index,
        .len = info->ifa_prefixlen,
        .born = parsed.created_cs,
        .marked = is_marked(rt, &parsed),
        .global_scope = info->ifa_scope == RT_SCOPE_UNIVERSE,
        .secondary = !v6 && (flags & IFA_F_SECONDARY) != 0,
        .temporary = v6 && (flags & IFA_F_TEMPORARY) != 0,
        .deprecated = (flags & IFA_F_DEPRECATED) != 0,
        .duplicate = v6 && (flags & IFA_F_DADFAILED) != 0,
        .tentative = v6 && (flags & (IFA_F_TENTATIVE | IFA_F_OPTIMISTIC)) == IFA_F_TENTATIVE,
    };
    if (ret->marked && addr_needs_zone(&ret->addr)) {
        ret->zone = parsed.metric;
    }
    return true;
}

/* Returns whether another program deleted a route or rule that carries one of vipd's marks. */
static bool is_foreign_deletion(const struct nlmsghdr *message, uint8_t protocol)
{
    return (protocol == ROUTE_MARK || protocol == GATEWAY_MARK) && message->nlmsg_seq != NLSOCK_OWN_SEQUENCE;
}

static bool read_deleted_route(const struct nlmsghdr *message, struct rtsock_news *ret)
{
    struct parsed_route route;
    if (!nlparse_route(message, &route) || (route.header.rtm_flags & RTM_F_CLONED) != 0) {
        return false;
    }
    if (interim_route_matches(&route)) {
        return false; /* Such a route is not restored, because its address follows anyway. */
    }
    if (is_foreign_deletion(message, route.header.rtm_protocol)) {
        ret->what = RTSOCK_PATH_GONE;
        return true;
    }
    if (route.header.rtm_family == AF_INET && message->nlmsg_pid == 0) {
        return false; /* The kernel itself deletes a local route only with its address, or for the moment of a promotion. */
    }
    ret->what = RTSOCK_LOCAL_GONE;
    ret->address.addr = route.destination.addr;
    ret->address.ifindex = route.hops[0].ifindex;
    return route.header.rtm_type == RTN_LOCAL && route.destination.addr.family != 0;
}

static bool read_deleted_rule(const struct nlmsghdr *message, struct rtsock_news *ret)
{
    struct parsed_rule rule;
    ret->what = RTSOCK_PATH_GONE;
    return nlparse_rule(message, &rule) && is_foreign_deletion(message, rule.protocol);
}

/* False: it is of no interest. */
static bool read_news(struct rtsock *rt, const struct nlmsghdr *message, struct rtsock_news *ret)
{
    switch (message->nlmsg_type) {
    case RTM_NEWLINK:
    case RTM_DELLINK:
        ret->gone = message->nlmsg_type == RTM_DELLINK;
        return read_link(message, ret);
    case RTM_NEWADDR:
    case RTM_DELADDR:
        ret->gone = message->nlmsg_type == RTM_DELADDR;
        ret->what = RTSOCK_ADDRESS;
        return read_address(rt, message, &ret->address);
    case RTM_DELQDISC:
    case RTM_DELTFILTER:
        ret->what = RTSOCK_FILTER_GONE;
        return true;
    case RTM_DELROUTE:
        return read_deleted_route(message, ret);
    case RTM_DELRULE:
        return read_deleted_rule(message, ret);
    default:
        return false;
    }
}

struct reader
{
    struct rtsock *rt;
    rtsock_cb *cb;
    void *ud;
};

static bool tell(void *ud, const struct nlmsghdr *message)
{
    const struct reader *reader = ud;
    struct rtsock_news news = {.gone = false};
    if (read_news(reader->rt, message, &news)) {
        reader->cb(reader->ud, &news);
    }
    return true;
}

int rtsock_read(struct rtsock *rt, rtsock_cb *cb, void *ud)
{
    return nlsock_receive(rt->sock, tell, &(struct reader){.rt = rt, .cb = cb, .ud = ud});
}

int rtsock_dump(struct rtsock *rt, uint16_t type, rtsock_cb *cb, void *ud)
{
    static const struct ifinfomsg ALL = {.ifi_family = AF_UNSPEC}; /* A struct ifaddrmsg is shorter, and all zeros too. */
    size_t header_size = type == RTM_GETLINK ? sizeof(struct ifinfomsg) : sizeof(struct ifaddrmsg);
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(type, NLM_F_DUMP, &ALL, header_size);
    return nlsock_send_request(rt->sock, request, tell, &(struct reader){.rt = rt, .cb = cb, .ud = ud});
}

/* ------------------------------------------------------------------ requests */

static int put_address(struct nl_msg *message, const struct rtsock_request *request, bool markless)
{
    const struct mirror_address *address = &request->address;
    bool v4 = address->addr.family == 4;
    int size = (int)addr_size(&address->addr);
    struct ifa_cacheinfo lifetime = {.ifa_prefered = address->deprecated ? 0 : request->valid_s, .ifa_valid = request->valid_s};
    /* The kernel adds without NLM_F_CREATE, too. But to IFA_F_MCAUTOJOIN it joins the group of an address that it adds, and refuses it
     * where the address is no group's; for one that is there it does nothing, only `ip` shows it ("autojoin", of IPv6). */
    uint32_t flags = (v4 ? 0 : IFA_F_NODAD) | (request->act == RTSOCK_RENEW ? IFA_F_MCAUTOJOIN : 0);

    /* A link-local VIP keeps the kernel's route to fe80::/64, which its interface may lack. The daemon routes other subnets itself. */
    if (address->zone == 0) {
        flags |= IFA_F_NOPREFIXROUTE;
    }
    if (v4) {
        NLA_PUT(message, IFA_LOCAL, size, address->addr.bytes);
    }
    NLA_PUT(message, IFA_ADDRESS, size, v4 ? address->peer.bytes : address->addr.bytes);
    if (request->act == RTSOCK_DELETE) {
        return 0;
    }
    NLA_PUT(message, IFA_CACHEINFO, sizeof lifetime, &lifetime);
    NLA_PUT_U32(message, IFA_FLAGS, flags);
    if (!markless) {
        NLA_PUT_U8(message, NLPARSE_IFA_PROTO, RTSOCK_MARK);
    }
    if (address->zone != 0) {
        NLA_PUT_U32(message, IFA_RT_PRIORITY, address->zone); /* The kernel keeps the zone, so that the next run can read it. */
    } else if (markless) {
        NLA_PUT_U32(message, IFA_RT_PRIORITY, ROUTE_METRIC); /* Without a prefix route, the metric has no effect. */
    }
    return 0;

nla_put_failure:
    return -EMSGSIZE;
}

/* Returns NULL without memory. */
static struct nl_msg *message_of(const struct rtsock_request *request, bool markless)
{
    const struct mirror_address *address = &request->address;
    const struct ifaddrmsg header = {
        .ifa_family = socket_family(address->addr.family),
        .ifa_prefixlen = address->len,
        .ifa_scope = address->global_scope ? RT_SCOPE_UNIVERSE : RT_SCOPE_HOST,
        .ifa_index = (uint32_t)address->ifindex,
    };
    int type = RTM_NEWADDR;
    int flags = 0;

    switch (request->act) {
    case RTSOCK_REPLACE:
        flags = NLM_F_CREATE | NLM_F_REPLACE;
        break;
    case RTSOCK_RENEW:
        flags = NLM_F_REPLACE;
        break;
    case RTSOCK_DELETE:
        type = RTM_DELADDR;
        break;
    case RTSOCK_ADD_ROUTE:
        return interim_route_build_addition(&address->addr, address->ifindex);
    case RTSOCK_DELETE_ROUTE:
        return interim_route_build_deletion(&address->addr);
    }
    struct nl_msg *message = nlsock_new_sized_message(ADDRESS_REQUEST_BYTES, type, flags, &header, sizeof header);
    if (message != NULL && put_address(message, request, markless) < 0) {
        nlsock_free_message(&message);
    }
    return message;
}

static void take_result(void *ud, size_t index, int err, const struct kernel_reason *reason)
{
    struct rtsock_request *requests = ud;
    requests[index].result = err;
    TEXT_COPY(requests[index].reason.text, reason->text);
}

int rtsock_submit(struct rtsock *rt, struct rtsock_request *requests, int n)
{
    struct nl_msg *messages[RTSOCK_BATCH];
    int err = 0;
    if (n < 0 || n > RTSOCK_BATCH) {
        abort();
    }
    for (int i = 0; i < n; i++) {
        requests[i].result = -ETIMEDOUT;
        messages[i] = message_of(&requests[i], rt->markless);
        if (messages[i] == NULL) {
            err = -ENOMEM;
        }
    }
    if (err == 0) {
        err = nlsock_send_batch(rt->sock, messages, (size_t)n, take_result, requests);
    }
    for (int i = 0; i < n; i++) {
        nlsock_free_message(&messages[i]);
    }
    return err;
}

static void keep_address(void *found, const struct rtsock_news *news)
{
    *(struct mirror_address *)found = news->address;
}

int rtsock_lookup6(struct rtsock *rt, const struct addr *addr, int ifindex, struct mirror_address *ret)
{
    const struct ifaddrmsg header = {.ifa_family = AF_INET6, .ifa_index = (uint32_t)ifindex};
    AUTO_NLMSG struct nl_msg *question = nlsock_new_message(RTM_GETADDR, 0, &header, sizeof header);
    struct mirror_address found = {.ifindex = 0};
    if (question == NULL || nlsock_put_addr(question, IFA_ADDRESS, addr) < 0) {
        return -ENOMEM;
    }
    int err = nlsock_send_request(rt->sock, question, tell, &(struct reader){.rt = rt, .cb = keep_address, .ud = &found});
    if (err == -EADDRNOTAVAIL || err == -ENODEV) {
        return RTSOCK_NONE;
    }
    if (err != 0) {
        return err;
    }
    if (found.ifindex == 0) {
        return -EPROTO;
    }
    *ret = found;
    return 0;
}

/* ------------------------------------------------------------------ marks */

static const struct addr TRIED = {.family = 4, .bytes = {127, 118, 112, 100}};

#define TRIES_MAX 5

static void on_tried(void *found, const struct rtsock_news *news)
{
    if (addr_equal(&news->address.addr, &TRIED)) {
        keep_address(found, news);
    }
}

int rtsock_keeps_marks(struct rtsock *rt)
{
    struct rtsock_request request = {
        .act = RTSOCK_REPLACE,
        .address = {.addr = TRIED, .peer = TRIED, .ifindex = 1 /* in every network namespace */, .len = 32, .marked = true},
        .valid_s = 60,
    };
    struct mirror_address found = {0};

    (void)!rtsock_dump(rt, RTM_GETADDR, on_tried, &found);
    if (rt->keeps_marks) {
        return 0; /* no address has to come and go for the answer */
    }
    int err = rtsock_submit(rt, &request, 1);
    if (err == 0) {
        err = request.result;
    }
    for (int i = 0; err >= 0 && i < TRIES_MAX && !found.ifindex; i++) { /* one that is interrupted may miss it */
        err = rtsock_dump(rt, RTM_GETADDR, on_tried, &found);
    }
    request.act = RTSOCK_DELETE;
    int delete_err = rtsock_submit(rt, &request, 1);
    if (err < 0) {
        return err;
    }
    if (delete_err < 0) {
        return delete_err;
    }
    return found.ifindex && !found.marked ? RTSOCK_NONE : 0;
}
