#ifndef VIPD_IO_DEVICE_H
#define VIPD_IO_DEVICE_H

/* One interface, asked for by its name and without netlink: its switches below /proc/sys/net, its hardware address, and frames that leave by it. */

#include "io/net/sockaddr.h"

/* The first character of a switch of IPv4 or IPv6 (family 4 or 6), or -errno. */
NODISCARD int device_switch(int family, const char *dev, const char *name);
/* What counts of a switch of IPv4: the greater one of the interface's and that for all interfaces. */
NODISCARD int device_switch_in_effect(const char *dev, const char *name);
NODISCARD int device_set_switch(int family, const char *dev, const char *name, int value); /* 0 or -errno */

struct device_address
{
    int ifindex;
    bool ethernet; /* else it has no neighbours, and `mac` says nothing */
    uint8_t mac[6];
};

/* fd: any socket. 0 or -errno. */
NODISCARD int device_address(int fd, const char *dev, struct device_address *ret);
/* A whole frame of Ethernet, by a socket of AF_PACKET. 0 or -errno. */
NODISCARD int device_send(int fd, const struct device_address *device, const uint8_t *frame, size_t size);

#endif
