#ifndef VIPD_IO_DEVICE_H
#define VIPD_IO_DEVICE_H

/* Access to one network interface by its name, without netlink: its sysctls below /proc/sys/net, its index
 * and hardware address, and the sending of raw Ethernet frames. */

#include "io/net/sockaddr.h"

/* Reads the sysctl /proc/sys/net/ipvFAMILY/conf/DEV/NAME, where `family` is 4 or 6.
 * Returns the first character of the value, such as '1', or -errno. */
[[nodiscard]] int device_read_sysctl(int family, const char *dev, const char *name);

/* Reads the effective value of an IPv4 sysctl, which is the greater of the interface's value and the value
 * for "all". Returns the value's first character, or -errno if neither can be read. */
[[nodiscard]] int device_read_effective_sysctl(const char *dev, const char *name);

/* Writes the character `value`, such as '1', to a sysctl of the interface. Returns 0 or -errno. */
[[nodiscard]] int device_write_sysctl(int family, const char *dev, const char *name, int value);

/* The index and the hardware address of an interface. */
struct device_address
{
    int ifindex;
    /*
     * An interface that is not Ethernet uses neither ARP nor neighbour discovery, and its `mac` is
     * meaningless.
     */
    bool ethernet;
    uint8_t mac[6];
};

/* Queries the index and the hardware address of the interface `dev` by ioctl() on `fd`, which may be any
 * socket. Returns 0 or -errno. */
[[nodiscard]] int device_query_address(int fd, const char *dev, struct device_address *ret);

/* Returns whether the interface is administratively up, with or without a carrier. Returns false after an
 * error. */
bool device_is_enabled(const char *dev);

/* Sends a complete Ethernet frame through the AF_PACKET socket `fd`, without blocking. Returns 0
 * or -errno. */
[[nodiscard]] int device_send_frame(int fd, const struct device_address *device, const uint8_t *frame,
                                    size_t size);

#endif
