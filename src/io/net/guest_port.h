#ifndef VIPD_IO_NET_GUEST_PORT_H
#define VIPD_IO_NET_GUEST_PORT_H

/* Finds out whether a MAC address belongs to a virtual machine or a container that runs on this host. */

#include "base/base.h"

/* Looks for the interface to which the guest with the address `mac` is attached. That is a tap or veth port
 * of a bridge, or the lower interface of the guest's macvlan. A bridge's uplink can be a veth interface too,
 * and is recognised by `outside_mac`, which must be that of another host on the same link.
 *
 * Returns the index of the interface, 0 if `mac` is not known as a guest's, or -errno. The function waits for
 * the kernel's rtnl lock, so the event loop must not call it. */
NODISCARD int guest_port_find(const uint8_t mac[6], const uint8_t outside_mac[6]);

#endif
