/* Where the kernel would send a packet to an address: bpf_redirect_neigh() wants the interface. */

#include "base/big_endian.h"
#include "io/balance/private.h"

#include <linux/if_link.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>

#include "io/net/rtnetlink.h"

static struct rtnl_message about(const struct addr *to, uint16_t type, uint16_t flags)
{
    struct rtnl_message message = rtnl_message(type, flags);
    message.route.rtm_family = socket_family(to->family);
    message.route.rtm_dst_len = (unsigned char)addr_bits(to);
    rtnl_put(&message, RTA_DST, RTNL_ADDR(*to));
    return message;
}

static bool take_route(void *ud, const struct nlmsghdr *message)
{
    struct route *route = ud;
    (void)rtnl_read(rtnl_find(message, RTA_OIF), RTNL_VALUE(route->ifindex));
    route->local = ((const struct rtmsg *)NLMSG_DATA(message))->rtm_type == RTN_LOCAL;
    route->on_link = !rtnl_find(message, RTA_GATEWAY) && !rtnl_find(message, RTA_VIA);
    return false;
}

int route_find(const struct addr *to, struct route *ret)
{
    struct rtnl_message question = about(to, RTM_GETROUTE, 0);
    *ret = (struct route){0};
    AUTO_CLOSE int fd = rtnl_open(NETLINK_ROUTE);
    if (fd < 0) {
        return fence_if_failed(fd, "cannot ask for a route");
    }
    (void)!rtnl_ask(fd, &question.header, take_route, ret); /* an error is the answer: there is no route */
    return 0;
}

static bool ask_link(unsigned ifindex, unsigned long what, struct ifreq *ret)
{
    AUTO_CLOSE int fd = socket_open(AF_INET, SOCK_DGRAM, 0);
    memset(ret, 0, sizeof *ret);
    return fd >= 0 && if_indextoname(ifindex, ret->ifr_name) && ioctl(fd, what, ret) == 0;
}

uint32_t route_mtu(unsigned ifindex)
{
    struct ifreq link;
    return ask_link(ifindex, SIOCGIFMTU, &link) && link.ifr_mtu > 0 ? (uint32_t)link.ifr_mtu : 0;
}

uint64_t route_mac(unsigned ifindex)
{
    struct ifreq link;
    bool found = ask_link(ifindex, SIOCGIFHWADDR, &link) && link.ifr_hwaddr.sa_family == ARPHRD_ETHER;
    return found ? big_endian_get((const uint8_t *)link.ifr_hwaddr.sa_data, MAC_SIZE) : 0;
}

static bool take_kind(void *ud, const struct nlmsghdr *message)
{
    const struct rtattr *kind = rtnl_within(rtnl_find(message, IFLA_LINKINFO), IFLA_INFO_SLAVE_KIND);
    *(bool *)ud = kind && !rtnl_is_text(kind, "vrf");
    return false;
}

bool route_is_port(unsigned ifindex)
{
    struct rtnl_message question = rtnl_message(RTM_GETLINK, 0);
    bool port = false;
    question.link.ifi_index = (int)ifindex;
    return rtnl_get(NETLINK_ROUTE, &question.header, take_kind, &port) == 0 && port;
}

static bool change_route(uint16_t type, uint16_t flags, const struct addr *to, unsigned ifindex)
{
    struct rtnl_message request = about(to, type, flags);
    request.route.rtm_table = RT_TABLE_MAIN;
    request.route.rtm_protocol = RTPROT_STATIC;
    request.route.rtm_type = RTN_UNICAST;
    rtnl_put(&request, RTA_OIF, &ifindex, sizeof ifindex);
    return rtnl_send(&request) == 0;
}

void route_renew(const struct addr *to, unsigned ifindex)
{
    if (change_route(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, to, ifindex)) { /* else there is one, which is not ours to remove */
        (void)change_route(RTM_DELROUTE, 0, to, ifindex);
    }
}
