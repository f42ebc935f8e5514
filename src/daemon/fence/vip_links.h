#ifndef VIPD_DAEMON_FENCE_VIP_LINKS_H
#define VIPD_DAEMON_FENCE_VIP_LINKS_H

/* Writes into the packet fence on which interfaces each VIP's clients reach this node. The fence keeps the
 * packets that arrive there from being translated while the host does not have the VIP
 * (docs/design/fence.md). Only the event loop uses this module. */

#include "daemon/context.h"
#include "daemon/fence/packet_fence.h"
#include "daemon/own_report.h"

struct vip_links;

struct vip_links *vip_links_new(const struct context *context, const struct own_report *own_report,
                                const struct packet_fence *fence);

/* Frees the module, which may be NULL. */
void vip_links_free(struct vip_links *links);

/* Follows changes of the VIPs and of the node's interfaces. `fenced` has the addresses in the fence's set, by
 * VIP slot, and `addresses_version` changes whenever they do. Returns 0, or a negative errno that
 * fence_error() describes. */
[[nodiscard]] int vip_links_update(struct vip_links *links, const struct table *table,
                                   const struct addr *fenced, uint64_t addresses_version);

/* Follows the forwarding sysctls and the bridge ports of those interfaces. Returns as vip_links_update(). */
[[nodiscard]] int vip_links_poll_interfaces(struct vip_links *links);

#endif
