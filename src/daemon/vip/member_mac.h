#ifndef VIPD_DAEMON_VIP_MEMBER_MAC_H
#define VIPD_DAEMON_VIP_MEMBER_MAC_H

/*
 * Distinguishes the MAC addresses of the cluster's nodes from those of other hosts. The functions only read
 * the table.
 */

#include "table/table.h"

/* Returns whether the node has reported an interface with this MAC address. */
bool member_mac_is_of_interface(const struct node *node, const uint8_t mac[MAC_SIZE]);

/* Returns whether `mac` is the MAC address with which the node answers for `addr`. That is the virtual MAC
 * address if `addr` is one of the node's VIPs and has one, and otherwise that of any of its interfaces. */
bool member_mac_is_of_node(const struct table *table, int node, const struct addr *addr,
                           const uint8_t mac[MAC_SIZE]);

/* Returns whether any node has reported an interface with this MAC address. */
bool member_mac_is_of_any_node(const struct table *table, const uint8_t mac[MAC_SIZE]);

/* Returns whether `mac` belongs to an interface of any node, or is the virtual MAC address of that VIP while
 * the VIP has an owner. */
bool member_mac_is_of_cluster(const struct table *table, int vip, const uint8_t mac[MAC_SIZE]);

#endif
