#ifndef VIPD_DAEMON_PAIR_GATEWAY_GROUP_H
#define VIPD_DAEMON_PAIR_GATEWAY_GROUP_H

/* Keeps this host in the solicited-node multicast group of an IPv6 gateway that is the pair's arbiter. The
 * other node sends its solicitations for the gateway to that group, and network cards and switches with MLD
 * snooping deliver them only to members (docs/design/pairs.md). */

#include "daemon/context.h"
#include "daemon/own_report.h"

struct gateway_group;

struct gateway_group *gateway_group_new(const struct context *context, const struct own_report *own_report);

/* Leaves the group, and frees the module. The workers must have stopped. */
void gateway_group_free(struct gateway_group *group);

/* Joins or leaves the group if the pair's takeover terms or the interfaces have changed. */
void gateway_group_poll(struct gateway_group *group);

#endif
