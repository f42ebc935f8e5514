#include "io/net/rtsock.h"

#include <arpa/inet.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>

#include "io/net/gateway.h"

#define REQUEST_RCVBUF (4 * 1024 * 1024) /* RTSOCK_BATCH answers of about 1 KiB each, with room */
#define MONITOR_RCVBUF (8 * 1024 * 1024) /* what happens between two reads of a busy loop */
#define REQUEST_SIZE 128             /* of one about an address */
#define ATTR_PROTO 11                /* IFA_PROTO, since Linux 5.18 */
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
    return socket_filter(fd, filter, LENGTH(filter));
}

int rtsock_open(struct rtsock *rt, bool monitor)
{
    AUTO_CLOSE int fd = !monitor ? rtnl_open(NETLINK_ROUTE)
                                 : rtnl_listen(RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_IPV6_IFINFO | RTMGRP_TC | RTMGRP_IPV4_ROUTE |
                                               RTMGRP_IPV6_ROUTE | RTMGRP_IPV4_RULE | 1u << (RTNLGRP_IPV6_RULE - 1));
    int err = fd >= 0 && monitor ? pass_over_routes(fd) : 0;

    socket_room(fd, SO_RCVBUF, monitor ? MONITOR_RCVBUF : REQUEST_RCVBUF);
    return rt->fd = err ? err : fd_take(&fd);
}

/* ------------------------------------------------------------------ what the kernel tells */

/* Longer ones are nobody's: a VIP's interface is named with fifteen bytes. */
static void take_altnames(const struct rtattr *list, struct mirror_link *link)
{
    unsigned left = list == NULL ? 0 : (unsigned)RTA_PAYLOAD(list);
    int n = 0;
    for (const struct rtattr *at = list == NULL ? NULL : RTA_DATA(list); RTA_OK(at, left); at = RTA_NEXT(at, left)) {
        if (at->rta_type == IFLA_ALT_IFNAME && RTA_PAYLOAD(at) > 1 && RTA_PAYLOAD(at) <= IFNAMSIZ && n < MIRROR_ALTNAMES_MAX) {
            memcpy(link->altnames[n++], RTA_DATA(at), RTA_PAYLOAD(at) - 1);
        }
    }
}

static bool read_link(const struct nlmsghdr *message, struct mirror_link *ret)
{
    const struct ifinfomsg *info = NLMSG_DATA(message);
    const struct rtattr *name = rtnl_find(message, IFLA_IFNAME), *master = rtnl_within(rtnl_find(message, IFLA_LINKINFO), IFLA_INFO_SLAVE_KIND);
    uint8_t oper = OPER_UNKNOWN;
    if (info->ifi_family != AF_UNSPEC) {
        return false; /* a bridge tells about its ports in messages of the same type: their DELLINK means "left the bridge" */
    }
    (void)rtnl_read(rtnl_find(message, IFLA_OPERSTATE), RTNL_VALUE(oper));
    *ret = (struct mirror_link){
        .ifindex = info->ifi_index,
        .up = (info->ifi_flags & IFF_UP) != 0 && (info->ifi_flags & 0x10000u /* IFF_LOWER_UP */) != 0 &&
              (oper == OPER_UP || oper == OPER_UNKNOWN),
        .loopback = (info->ifi_flags & IFF_LOOPBACK) != 0,
        .no_arp = (info->ifi_flags & IFF_NOARP) != 0,
        .port = master != NULL && !rtnl_is_text(master, "vrf"), /* which leaves what comes to the interface */
    };
    if (name != NULL && RTA_PAYLOAD(name) <= sizeof(ret->name)) {
        memcpy(ret->name, RTA_DATA(name), RTA_PAYLOAD(name));
    }
    take_altnames(rtnl_find(message, IFLA_PROP_LIST), ret);
    (void)rtnl_read(rtnl_find(message, IFLA_LINK), RTNL_VALUE(ret->parent));
    (void)rtnl_read(rtnl_find(message, IFLA_ADDRESS), RTNL_VALUE(ret->mac));
    return true;
}

static bool looks_like_ours(const struct ifaddrmsg *info, uint32_t flags)
{
    bool v4 = info->ifa_family == AF_INET;
    uint32_t wanted = IFA_F_DEPRECATED | (v4 ? 0 : IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
    return info->ifa_prefixlen == (v4 ? 32 : 128) && (flags & (wanted | IFA_F_PERMANENT)) == wanted && (!v4 || info->ifa_scope == RT_SCOPE_HOST);
}

/* False when it is none of IP. */
static bool read_address(struct rtsock *rt, const struct nlmsghdr *message, struct mirror_address *ret)
{
    const struct ifaddrmsg *info = NLMSG_DATA(message);
    bool v6 = info->ifa_family == AF_INET6;
    uint32_t flags = info->ifa_flags;
    uint8_t mark = 0;
    struct ifa_cacheinfo age = {0};
    (void)rtnl_read(rtnl_find(message, IFA_FLAGS), RTNL_VALUE(flags));
    (void)rtnl_read(rtnl_find(message, IFA_CACHEINFO), RTNL_VALUE(age));
    rt->keeps_marks |= rtnl_read(rtnl_find(message, ATTR_PROTO), RTNL_VALUE(mark));
    *ret = (struct mirror_address){
        .ifindex = (int)info->ifa_index,
        .len = info->ifa_prefixlen,
        .born = age.cstamp,
        .marked = rt->markless ? looks_like_ours(info, flags) : mark == RTSOCK_MARK,
        .secondary = !v6 && (flags & IFA_F_SECONDARY) != 0,
        .temporary = v6 && (flags & IFA_F_TEMPORARY) != 0,
        .deprecated = v6 && (flags & IFA_F_DEPRECATED) != 0,
        .duplicate = v6 && (flags & IFA_F_DADFAILED) != 0,
        .tentative = v6 && (flags & (IFA_F_TENTATIVE | IFA_F_OPTIMISTIC)) == IFA_F_TENTATIVE,
    };
    bool local = rtnl_read_addr(rtnl_find(message, IFA_LOCAL), &ret->addr), peer = rtnl_read_addr(rtnl_find(message, IFA_ADDRESS), &ret->peer);
    ret->addr = local ? ret->addr : ret->peer;
    ret->peer = peer ? ret->peer : ret->addr;
    return (v6 || info->ifa_family == AF_INET) && (local || peer);
}

/* False: it is of no interest. */
static bool read_news(struct rtsock *rt, const struct nlmsghdr *message, struct rtsock_news *ret)
{
    switch (message->nlmsg_type) {
    case RTM_NEWLINK:
    case RTM_DELLINK:
        ret->gone = message->nlmsg_type == RTM_DELLINK;
        ret->what = ((const struct ifinfomsg *)NLMSG_DATA(message))->ifi_family == AF_INET6 ? RTSOCK_IPV6 : RTSOCK_LINK;
        return ret->what == RTSOCK_IPV6 || read_link(message, &ret->link);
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
    case RTM_DELRULE:
        ret->what = rtnl_is_lost(message, ROUTE_MARK) || rtnl_is_lost(message, GATEWAY_MARK) ? RTSOCK_PATH_GONE : RTSOCK_LOCAL_GONE;
        return ret->what == RTSOCK_PATH_GONE || (message->nlmsg_type == RTM_DELROUTE && ((const struct rtmsg *)NLMSG_DATA(message))->rtm_type == RTN_LOCAL &&
                rtnl_read_addr(rtnl_find(message, RTA_DST), &ret->address.addr));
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
    return rtnl_receive(rt->fd, tell, &(struct reader){.rt = rt, .cb = cb, .ud = ud});
}

int rtsock_dump(struct rtsock *rt, uint16_t type, rtsock_cb *cb, void *ud)
{
    struct rtnl_message request = rtnl_message(type, NLM_F_DUMP);
    request.header.nlmsg_seq = ++rt->sequence;
    return rtnl_ask(rt->fd, &request.header, tell, &(struct reader){.rt = rt, .cb = cb, .ud = ud});
}

/* ------------------------------------------------------------------ requests */

static struct rtnl_message message_of(const struct rtsock_request *request)
{
    static const uint16_t FLAGS[] = {[RTSOCK_REPLACE] = NLM_F_CREATE | NLM_F_REPLACE, [RTSOCK_RENEW] = NLM_F_REPLACE, [RTSOCK_DELETE] = 0};
    const struct mirror_address *address = &request->address;
    bool v4 = address->addr.family == 4, add = request->act != RTSOCK_DELETE;
    size_t size = addr_size(&address->addr);
    /* Preferred for no time: "deprecated", so that IPv6 never picks it as a source (RFC 6724 rule 3). */
    struct ifa_cacheinfo lifetime = {.ifa_prefered = 0, .ifa_valid = request->valid_s};
    /* The kernel adds without NLM_F_CREATE, too. But to IFA_F_MCAUTOJOIN it joins the group of an address that it adds, and refuses it
     * where the address is no group's; for one that is there it does nothing, only `ip` shows it ("autojoin", of IPv6). */
    uint32_t flags = (v4 ? 0 : IFA_F_NODAD | IFA_F_NOPREFIXROUTE) | (request->act == RTSOCK_RENEW ? IFA_F_MCAUTOJOIN : 0);
    const struct rtnl_attribute attributes[] = {
        {IFA_LOCAL, v4, address->addr.bytes, size},
        {IFA_ADDRESS, true, v4 ? address->peer.bytes : address->addr.bytes, size},
        {IFA_CACHEINFO, add, RTNL_VALUE(lifetime)},
        {IFA_FLAGS, add, RTNL_VALUE(flags)},
        {ATTR_PROTO, add, &(uint8_t){RTSOCK_MARK}, 1},
    };
    struct rtnl_message message = rtnl_message(add ? RTM_NEWADDR : RTM_DELADDR, NLM_F_ACK | FLAGS[request->act]);
    message.address = (struct ifaddrmsg){
        .ifa_family = socket_family(address->addr.family),
        .ifa_prefixlen = address->len,
        /* The kernel takes no such address for what the host sends of its own accord, whatever others the interface has. */
        .ifa_scope = v4 ? RT_SCOPE_HOST : RT_SCOPE_UNIVERSE,
        .ifa_index = (uint32_t)address->ifindex,
    };
    rtnl_put_all(&message, attributes, LENGTH(attributes));
    return message;
}

struct batch
{
    uint32_t first; /* the number of the first one */
    struct rtsock_request *requests;
    uint32_t n, open;
};

static bool take_result(void *ud, const struct nlmsghdr *message)
{
    struct batch *batch = ud;
    uint32_t i = message->nlmsg_seq - batch->first;
    if (message->nlmsg_type == NLMSG_ERROR && i < batch->n) {
        batch->requests[i].result = rtnl_error(message);
        batch->open--;
    }
    return batch->open > 0;
}

int rtsock_submit(struct rtsock *rt, struct rtsock_request *requests, int n)
{
    _Alignas(struct nlmsghdr) uint8_t bytes[RTSOCK_BATCH * REQUEST_SIZE];
    struct batch batch = {.first = rt->sequence + 1, .requests = requests, .n = (uint32_t)n, .open = (uint32_t)n};
    size_t size = 0;
    if (n < 0 || n > RTSOCK_BATCH) {
        abort();
    }
    FOR_FIRST(request, requests, n) {
        struct rtnl_message message = message_of(request);
        message.header.nlmsg_seq = ++rt->sequence;
        memcpy(bytes + size, &message, message.header.nlmsg_len);
        size += NLMSG_ALIGN(message.header.nlmsg_len);
        request->result = -ETIMEDOUT;
    }
    return n == 0 ? 0 : rtnl_exchange(rt->fd, bytes, size, take_result, &batch);
}

static void keep_address(void *found, const struct rtsock_news *news)
{
    *(struct mirror_address *)found = news->address;
}

int rtsock_lookup6(struct rtsock *rt, const struct addr *addr, struct mirror_address *ret)
{
    struct rtnl_message question = rtnl_message(RTM_GETADDR, 0);
    struct mirror_address found = {.ifindex = 0};
    question.header.nlmsg_seq = ++rt->sequence;
    question.address.ifa_family = AF_INET6;
    rtnl_put(&question, IFA_ADDRESS, addr->bytes, 16);
    int err = rtnl_ask(rt->fd, &question.header, tell, &(struct reader){.rt = rt, .cb = keep_address, .ud = &found});
    if (err != 0 || found.ifindex == 0) {
        return err == -EADDRNOTAVAIL ? RTSOCK_NONE : err != 0 ? err : -EPROTO;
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
    err = err ? err : request.result;
    for (int i = 0; err >= 0 && i < TRIES_MAX && !found.ifindex; i++) { /* one that is interrupted may miss it */
        err = rtsock_dump(rt, RTM_GETADDR, on_tried, &found);
    }
    request.act = RTSOCK_DELETE;
    int deleted = rtsock_submit(rt, &request, 1);
    err = err < 0 ? err : deleted;
    return err < 0 ? err : found.ifindex && !found.marked ? RTSOCK_NONE : 0;
}
