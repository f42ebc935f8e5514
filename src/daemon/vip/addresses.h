#ifndef VIPD_DAEMON_VIP_ADDRESSES_H
#define VIPD_DAEMON_VIP_ADDRESSES_H

/*
 * Adds, removes, renews and announces the addresses of the VIPs that this node holds.
 *
 * The ownership state machine waits for the kernel's answer to each change (docs/reference/safety.md, rule
 * N3). Every address has a lifetime that this module renews, so the address expires if the daemon dies and
 * never returns.
 */

#include "daemon/context.h"
#include "daemon/fence/map.h"
#include "daemon/own_report.h"
#include "daemon/vip/conflict.h"

struct addresses;

struct addresses_ops
{
    /* A batch of addresses is about to be added. */
    void (*batch_begins)(void *ud);
    /* The address of this VIP is about to be added. */
    void (*before_add)(void *ud, int slot);
    /* The kernel has accepted the address or the interim route of this VIP. */
    void (*after_add)(void *ud, int slot);
    /* This address is about to be removed. */
    void (*before_remove)(void *ud, const struct addr *addr);
    /* A round of renewals over all addresses begins. */
    void (*renewal_begins)(void *ud);
};

struct addresses_deps
{
    struct own_report *own_report;
    const struct packet_fence *fence;
    struct fence_map *map;
    struct conflict_detector *conflict;
};

struct addresses *addresses_new(const struct context *context, const struct addresses_deps *deps,
                                const struct addresses_ops *ops, void *ud);
void addresses_free(struct addresses *addresses);

/* Opens the sockets for announcements, and starts the renewals. Returns 0 or a negative errno. */
[[nodiscard]] int addresses_open(struct addresses *addresses);

/* Closes the sockets for announcements. The addresses stay. */
void addresses_close(struct addresses *addresses);

/* Executes the ACT_ADDR_ADD or ACT_ADDR_DEL at the head of the list, in one batch with the actions of the
 * same type that follow it. Returns the number of actions that it has consumed. */
unsigned addresses_execute_actions(struct addresses *addresses, const struct action *actions,
                                   unsigned n_actions);

/*
 * Corrects the address of a held VIP if it is on the wrong interface or has the wrong form, such as its
 * prefix length, and announces it on a new interface. Returns which correction was made, or
 * NETLINK_FORM_CORRECT if none was needed or possible. `ret_is_delayed` receives whether a busy kernel has
 * left the correction unfinished.
 */
enum netlink_form addresses_repair_vip_address(struct addresses *addresses, int slot, bool *ret_is_delayed);

/*
 * Moves the next renewal of address lifetimes earlier if necessary. With fewer VIPs in the table, the
 * lifetimes are shorter.
 */
void addresses_reschedule_renewal(struct addresses *addresses);

/* Starts the next renewal within a few milliseconds. */
void addresses_renew_soon(struct addresses *addresses);

/* Starts a burst of gratuitous ARP packets or unsolicited neighbour advertisements for the VIP. */
void addresses_announce(struct addresses *addresses, uint16_t slot);

/* Sends a single announcement, to defend the VIP against another host's claim. */
void addresses_defend_vip(struct addresses *addresses, uint16_t slot);

/* Stops the announcements of the VIP. */
void addresses_stop_announcing(struct addresses *addresses, uint16_t slot);

/* Announces all VIPs on an interface that has come up, including those with a virtual MAC address. */
void addresses_announce_vips_on_link(struct addresses *addresses, const char *dev);

/* Announces the VIPs that are directly on an interface whose MAC address has changed. */
void addresses_announce_new_mac(struct addresses *addresses, const char *dev);

/* Writes the numbers of sent and failed announcements into the metrics. */
void addresses_update_metrics(const struct addresses *addresses);

#endif
