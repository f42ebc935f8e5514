#include "io/net/macvlan.h"

#include <errno.h>
#include <linux/if_link.h>
#include <linux/ip.h>
#include <net/if.h>
#include <string.h>

#include "io/net/rtnetlink.h"

#define RP_FILTER_LOOSE 2

static struct rtnl_message about(uint16_t type, uint16_t flags, unsigned ifindex)
{
    struct rtnl_message request = rtnl_message(type, flags);

    request.link.ifi_index = (int)ifindex;
    return request;
}

static int create(unsigned parent, const char *name, const uint8_t mac[6])
{
    const uint32_t mode = MACVLAN_MODE_BRIDGE;
    struct rtnl_message request = about(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, 0);

    rtnl_put(&request, IFLA_LINK, &parent, sizeof parent);
    rtnl_put(&request, IFLA_IFNAME, name, strlen(name) + 1);
    rtnl_put(&request, IFLA_ADDRESS, mac, 6);
    struct rtattr *info = rtnl_begin(&request, IFLA_LINKINFO);
    rtnl_put(&request, IFLA_INFO_KIND, "macvlan", sizeof "macvlan");
    struct rtattr *data = rtnl_begin(&request, IFLA_INFO_DATA);
    rtnl_put(&request, IFLA_MACVLAN_MODE, &mode, sizeof mode);
    rtnl_end(&request, data);
    rtnl_end(&request, info);
    return rtnl_send(&request);
}

/* Before it is up: without these it would answer for the host's other addresses, too, and have an IPv6 address of its own. */
static int configure(unsigned ifindex, uint32_t arp_announce, bool has_ipv6)
{
    const uint32_t own_addresses = 1, loose = RP_FILTER_LOOSE;
    const uint8_t none = IN6_ADDR_GEN_MODE_NONE;
    struct rtnl_message request = about(RTM_SETLINK, 0, ifindex);
    struct rtattr *families = rtnl_begin(&request, IFLA_AF_SPEC);
    struct rtattr *ipv4 = rtnl_begin(&request, AF_INET);
    struct rtattr *conf = rtnl_begin(&request, IFLA_INET_CONF);

    rtnl_put(&request, IPV4_DEVCONF_ARP_IGNORE, &own_addresses, sizeof own_addresses);
    rtnl_put(&request, IPV4_DEVCONF_ARP_ANNOUNCE, &arp_announce, sizeof arp_announce);
    rtnl_put(&request, IPV4_DEVCONF_RP_FILTER, &loose, sizeof loose);
    rtnl_end(&request, conf);
    rtnl_end(&request, ipv4);
    if (has_ipv6) {
        struct rtattr *ipv6 = rtnl_begin(&request, AF_INET6);
        rtnl_put(&request, IFLA_INET6_ADDR_GEN_MODE, &none, sizeof none);
        rtnl_end(&request, ipv6);
    }
    rtnl_end(&request, families);
    return rtnl_send(&request);
}

static int set_up(unsigned ifindex)
{
    struct rtnl_message request = about(RTM_SETLINK, 0, ifindex);

    request.link.ifi_flags = request.link.ifi_change = IFF_UP;
    return rtnl_send(&request);
}

int macvlan_add(unsigned parent, const char *name, const uint8_t mac[6], char arp_announce)
{
    int err = create(parent, name, mac);
    unsigned ifindex = err == 0 ? if_nametoindex(name) : 0;

    if (err != 0 || ifindex == 0) {
        return err != 0 ? err : -ENODEV;
    }
    err = configure(ifindex, (uint32_t)(arp_announce - '0'), true);
    err = err == -EAFNOSUPPORT || err == -EOPNOTSUPP ? configure(ifindex, (uint32_t)(arp_announce - '0'), false) : err;
    err = err != 0 ? err : set_up(ifindex);
    if (err != 0) {
        (void)!macvlan_del(ifindex);
    }
    return err;
}

int macvlan_del(unsigned ifindex)
{
    struct rtnl_message request = about(RTM_DELLINK, 0, ifindex);
    int err = rtnl_send(&request);

    return err == -ENODEV ? 0 : err;
}
