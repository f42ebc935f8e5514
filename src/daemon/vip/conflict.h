#ifndef VIPD_DAEMON_VIP_CONFLICT_H
#define VIPD_DAEMON_VIP_CONFLICT_H

/* Detects address conflicts (RFC 5227): probes for a VIP with ARP or ND, and watches what other hosts claim.
 *
 * The module also remembers which hosts have asked for a VIP, so that a new owner can announce it to them.
 * It owns the ARP queue, which the other modules share. */

#include "daemon/context.h"
#include "io/net/announcer.h"
#include "wire/arp_nd.h"

struct conflict_detector;

struct conflict_ops
{
    /* Another host has claimed the address of a VIP that this node neither owns nor has. */
    void (*vip_claimed)(void *ud, int vip, const uint8_t mac[MAC_SIZE]);
    /* A packet has shown the MAC address of an address that is no VIP. */
    void (*neighbour_seen)(void *ud, const struct addr *addr, const uint8_t mac[MAC_SIZE]);
    /* An ARP or ND message has arrived. With `arbiter=gateway`, that includes all of the other node's. */
    void (*message_seen)(void *ud, const struct arp_nd *message, const char *dev);
};

struct conflict_detector *conflict_new(const struct context *context, const struct conflict_ops *ops,
                                       void *ud);
void conflict_free(struct conflict_detector *detector);

/* Opens the packet sockets. Returns 0 or a negative errno. */
[[nodiscard]] int conflict_open(struct conflict_detector *detector);

/* Stops receiving and probing. */
void conflict_close(struct conflict_detector *detector);

/*
 * Updates the socket filter for the table's VIPs. `addresses_version` must change whenever their addresses
 * do. Returns whether conflict_set_links() must be called again.
 */
bool conflict_table_changed(struct conflict_detector *detector, uint64_t addresses_version);

struct arp_queue *conflict_get_arp_queue(const struct conflict_detector *detector);

/* Gives the ARP queue the table's setting and number of VIPs. The core may act on a new table before
 * conflict_table_changed() is called. */
void conflict_update_arp_limit(const struct conflict_detector *detector);

/* Sets the interfaces on which the module watches ARP and ND packets. */
void conflict_set_links(struct conflict_detector *detector, const char (*names)[DEV_SIZE], int n_names);

/*
 * Executes ACT_PROBE: probes whether another host has the VIP's address. The result is posted as EV_PROBE or
 * EV_FOREIGN.
 */
void conflict_start_probe(struct conflict_detector *detector, const struct action *action);

/* Executes ACT_BEACON. */
void conflict_send_beacon(struct conflict_detector *detector, uint16_t slot, const struct beacon *beacon);

/* Sends one probe for a VIP that this node holds, to find out whether another host has its address, too. */
void conflict_probe_held_vip(struct conflict_detector *detector, uint16_t slot);

/* Sends one ARP request or neighbour solicitation for `target` now. The reply reaches neighbour_seen(). */
void conflict_solicit(struct conflict_detector *detector, const char *dev, const struct addr *target,
                      const struct addr *from);

/* Finds the next of the gateways and of the hosts that have sent ARP or ND requests for the VIP. `*cursor` is
 * 0 at first. Returns false at the end. */
bool conflict_find_next_client(const struct conflict_detector *detector, uint16_t vip, uint32_t *cursor,
                               struct vip_client *ret);

#endif
