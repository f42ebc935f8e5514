/* Changes the settings of an interface through rtnetlink; see interface_config.h. */

#include "io/net/interface_config.h"

#include <errno.h>

#include <net/if.h>

#include "io/net/nlsock.h"

static int put_ipv4_settings(struct nl_msg *request, const struct link_ipv4_setting *settings, size_t n)
{
    struct nlattr *families = nla_nest_start(request, IFLA_AF_SPEC);
    struct nlattr *ipv4 = nla_nest_start(request, AF_INET);
    struct nlattr *values = nla_nest_start(request, IFLA_INET_CONF);

    if (families == NULL || ipv4 == NULL || values == NULL) {
        return -EMSGSIZE;
    }
    for (size_t i = 0; i < n; i++) {
        if (nla_put_u32(request, settings[i].id, settings[i].value) < 0) {
            return -EMSGSIZE;
        }
    }
    nla_nest_end(request, values);
    nla_nest_end(request, ipv4);
    nla_nest_end(request, families);
    return 0;
}

int link_config_set_ipv4_sysctls(int ifindex, const struct link_ipv4_setting *settings, size_t n,
                                 struct kernel_reason *ret_reason)
{
    const struct ifinfomsg header = {.ifi_index = ifindex};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_SETLINK, 0, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    int err = put_ipv4_settings(request, settings, n);
    if (err < 0) {
        return err;
    }
    return nlsock_send_change(request, ret_reason);
}

int link_config_disable_ipv6_autoconf(int ifindex, struct kernel_reason *ret_reason)
{
    const struct ifinfomsg header = {.ifi_index = ifindex};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_SETLINK, 0, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    struct nlattr *families = nla_nest_start(request, IFLA_AF_SPEC);
    struct nlattr *ipv6 = nla_nest_start(request, AF_INET6);
    if (families == NULL || ipv6 == NULL) {
        return -EMSGSIZE;
    }
    if (nla_put_u8(request, IFLA_INET6_ADDR_GEN_MODE, IN6_ADDR_GEN_MODE_NONE) < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, ipv6);
    nla_nest_end(request, families);

    int err = nlsock_send_change(request, ret_reason);
    return err == -EAFNOSUPPORT || err == -EOPNOTSUPP ? 0 : err;
}

int link_config_bring_interface_up(int ifindex, struct kernel_reason *ret_reason)
{
    const struct ifinfomsg header = {.ifi_index = ifindex, .ifi_flags = IFF_UP, .ifi_change = IFF_UP};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_SETLINK, 0, &header, sizeof header);

    return nlsock_send_change(request, ret_reason);
}

int link_config_delete_interface(int ifindex, struct kernel_reason *ret_reason)
{
    const struct ifinfomsg header = {.ifi_index = ifindex};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_DELLINK, 0, &header, sizeof header);
    int err = nlsock_send_change(request, ret_reason);

    return err == -ENODEV ? 0 : err;
}
