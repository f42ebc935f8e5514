/* Queries routes and interfaces. The eBPF program needs the outgoing interface to each backend for
 * bpf_redirect_neigh(). */

#include <errno.h>
#include <string.h>

#include "base/big_endian.h"
#include "io/balance/private.h"

#include <linux/if_link.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>

#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

/* The event loop may call this function, because the kernel looks up a single route without its rtnl lock. */
int route_find(const struct addr *to, struct found_route *ret)
{
    AUTO_NLSOCK struct nl_sock *sock = NULL;

    int err = nlsock_open(NETLINK_ROUTE, &sock);
    if (err < 0) {
        return fence_set_error_if_failed(err, "cannot look up a route");
    }
    (void)route_look_up(sock, &(struct route_query){.to = *to},
                        ret); /* An error means that there is no route. */
    return 0;
}

static bool query_interface_by_ioctl(unsigned ifindex, unsigned long request, struct ifreq *ret)
{
    AUTO_CLOSE int fd = socket_open(AF_INET, SOCK_DGRAM, 0);
    memset(ret, 0, sizeof *ret);
    return fd >= 0 && if_indextoname(ifindex, ret->ifr_name) && ioctl(fd, request, ret) == 0;
}

uint32_t interface_read_mtu(unsigned ifindex)
{
    struct ifreq link;
    if (!query_interface_by_ioctl(ifindex, SIOCGIFMTU, &link) || link.ifr_mtu <= 0) {
        return 0;
    }
    return (uint32_t)link.ifr_mtu;
}

uint64_t interface_read_mac(unsigned ifindex)
{
    struct ifreq link;
    if (!query_interface_by_ioctl(ifindex, SIOCGIFHWADDR, &link) ||
        link.ifr_hwaddr.sa_family != ARPHRD_ETHER) {
        return 0;
    }
    return big_endian_get((const uint8_t *)link.ifr_hwaddr.sa_data, MAC_SIZE);
}

static bool parse_port_status_from_link_reply(void *ud, const struct nlmsghdr *message)
{
    bool *is_port = ud;
    struct parsed_link link;

    *is_port = nlparse_link(message, &link) && nlparse_link_is_port(&link);
    return false;
}

bool interface_is_bridge_or_bond_port(unsigned ifindex)
{
    const struct ifinfomsg header = {.ifi_index = (int)ifindex};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETLINK, 0, &header, sizeof header);
    bool is_port = false;

    return nlsock_send_query(NETLINK_ROUTE, request, parse_port_status_from_link_reply, &is_port) == 0 &&
           is_port;
}
