#ifndef VIPD_DAEMON_PAIR_GATEWAY_GROUP_H
#define VIPD_DAEMON_PAIR_GATEWAY_GROUP_H

/* Keeps this host in the multicast groups that it must receive while the gateway is, or may become, the
 * pair's arbiter. Network cards and switches with MLD snooping deliver a group only to its members. VRRP's
 * group shows whether the gateway is redundant. The other node sends its solicitations for an IPv6 gateway to
 * the gateway's solicited-node group (docs/design/pairs.md). */

#include "daemon/context.h"
#include "daemon/own_report.h"

struct gateway_group;

struct gateway_group *gateway_group_new(const struct context *context, const struct own_report *own_report);

/* Leaves the groups, and frees the module. The workers must have stopped. */
void gateway_group_free(struct gateway_group *group);

/* Joins or leaves the groups if the pair's takeover terms or the interfaces have changed. */
void gateway_group_poll(struct gateway_group *group);

#endif
