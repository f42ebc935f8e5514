#ifndef VIPD_IO_NET_INTERFACE_CONFIG_H
#define VIPD_IO_NET_INTERFACE_CONFIG_H

/* Changes the settings of an interface through rtnetlink, which also works where /proc/sys is read-only.
 *
 * Every function returns 0 or -errno, and stores the kernel's explanation of an error if `ret_reason` is not
 * NULL. The functions wait for the kernel's rtnl lock, so the event loop must not call them. */

#include "io/net/kernel_reason.h"

/* One IPv4 sysctl of an interface, as found below /proc/sys/net/ipv4/conf/INTERFACE, and its new value. */
struct link_ipv4_setting
{
    int id; /* an IPV4_DEVCONF_* constant */
    uint32_t value;
};

/* Sets `n` IPv4 sysctls of the interface with one request. */
[[nodiscard]] int link_config_set_ipv4_sysctls(int ifindex, const struct link_ipv4_setting *settings,
                                               size_t n, struct kernel_reason *ret_reason);

/* Stops the kernel from generating IPv6 addresses on the interface. A kernel without IPv6 is no error. */
[[nodiscard]] int link_config_disable_ipv6_autoconf(int ifindex, struct kernel_reason *ret_reason);

/* Sets the interface administratively up. */
[[nodiscard]] int link_config_bring_interface_up(int ifindex, struct kernel_reason *ret_reason);

/* Deletes the interface. An interface that does not exist is no error. */
[[nodiscard]] int link_config_delete_interface(int ifindex, struct kernel_reason *ret_reason);

#endif
