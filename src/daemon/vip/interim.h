#ifndef VIPD_DAEMON_VIP_INTERIM_H
#define VIPD_DAEMON_VIP_INTERIM_H

/* Decides which VIPs answer by an interim route before they have their address, and replaces these routes
 * with addresses in the background (docs/design/addresses.md). Only the event loop may call these functions.
 */

#include "daemon/context.h"
#include "daemon/fence/packet_fence.h"

#define INTERIM_BATCH_MAX 256

struct interim;

/* Adds the addresses of up to INTERIM_BATCH_MAX VIPs, and deletes the routes of those that the kernel
 * refuses. Returns how many of the first VIPs it had time for. */
typedef int interim_add_addresses_fn(void *ud, const uint16_t *slots, int n);

struct interim *interim_new(const struct context *context, const struct packet_fence *fence,
                            interim_add_addresses_fn *add_addresses, void *ud);
void interim_free(struct interim *interim);

/* Prepares for the core's request to add `n` addresses. Returns whether interim routes are to be used. */
bool interim_begin_additions(struct interim *interim, int n);

/* Returns whether the VIP may get an interim route. interim_begin_additions() must have returned true. */
bool interim_suits_vip(const struct interim *interim, int slot);

/* Returns the EV_KERNEL that says what the kernel has of a VIP: its address, its interim route, or nothing.
 */
struct event interim_make_kernel_event(const struct netlink *netlink, const struct addr *addr);

#endif
