#ifndef VIPD_IO_NET_LINK_CONFIG_H
#define VIPD_IO_NET_LINK_CONFIG_H

/* Changes the settings of an interface through rtnetlink, which also works where /proc/sys is read-only.
 *
 * Every function returns 0 or -errno, and stores the kernel's explanation of an error if `ret_reason` is not NULL.
 * The functions wait for the kernel's rtnl lock, so the event loop must not call them. */

#include "io/net/kernel_reason.h"

/* One of the values below /proc/sys/net/ipv4/conf/INTERFACE. */
struct link_ipv4_setting
{
    int id; /* IPV4_DEVCONF_* */
    uint32_t value;
};

NODISCARD int link_config_set_ipv4(int ifindex, const struct link_ipv4_setting *settings, size_t n,
                                   struct kernel_reason *ret_reason);

/* Stops the kernel from generating IPv6 addresses on the interface. A kernel without IPv6 is no error. */
NODISCARD int link_config_disable_ipv6_autoconf(int ifindex, struct kernel_reason *ret_reason);

NODISCARD int link_config_set_up(int ifindex, struct kernel_reason *ret_reason);

/* Deletes the interface. An interface that does not exist is no error. */
NODISCARD int link_config_delete(int ifindex, struct kernel_reason *ret_reason);

#endif
