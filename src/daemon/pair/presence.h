#ifndef VIPD_DAEMON_PAIR_PRESENCE_H
#define VIPD_DAEMON_PAIR_PRESENCE_H

/* Tests by ARP and neighbour discovery whether the other node of a pair, and the gateway, are on this node's
 * links. The other node's kernel replies even if its daemon hangs or a firewall drops its heartbeats. */

#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "daemon/own_report.h"
#include "daemon/vip/conflict.h"

struct presence;

struct presence_deps
{
    const struct own_report *own_report;
    const struct members *members;
    struct conflict_detector *conflict;
};

/* The last reply of the other node. */
struct presence_reply
{
    uint64_t at_ms; /* by daemon_now_ms(), or 0 if there was none */
    struct addr address;
};

struct presence *presence_new(const struct context *context, const struct presence_deps *deps);
void presence_free(struct presence *presence);

/* Solicits the addresses of the node `peer`, some of its VIPs, and the gateway that the table's terms name.
 * Each reply is posted as EV_PRESENCE. */
void presence_solicit(struct presence *presence, uint64_t peer);

/* Handles an ARP packet or neighbour advertisement in which another host claims `address`, which is no VIP.
 */
void presence_handle_neighbour(struct presence *presence, const struct addr *address);

/* Handles one in which another host claims a VIP that the table does not give to this node. */
void presence_handle_vip_claim(struct presence *presence, int vip);

struct presence_reply presence_get_last_peer_reply(const struct presence *presence);

/* Returns whether the gateway has replied to one of the last solicitations. */
bool presence_has_gateway_replied(const struct presence *presence);

#endif
