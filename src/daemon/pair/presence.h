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

/* The last ARP or ND reply from the other node of the pair. */
struct presence_reply
{
    uint64_t at_ms; /* time of the reply by daemon_now_ms(), or 0 if there was none */
    struct addr address;
};

struct presence *presence_new(const struct context *context, const struct presence_deps *deps);
void presence_free(struct presence *presence);

/* Returns whether presence_solicit_peer_and_gateway() may run again without exceeding a switch's limit. */
bool presence_is_test_round_due(const struct presence *presence);

/* Sends ARP requests or neighbour solicitations for the addresses of the node `peer`, for one of its VIPs,
 * and for the gateway that is the pair's arbiter. Each reply is posted as EV_PRESENCE. */
void presence_solicit_peer_and_gateway(struct presence *presence, uint64_t peer);

/* Does the same for the gateway and at most one address or VIP of `peer`, so that repeated rounds stay below
 * the rate limit of a switch that inspects ARP. Of the peer's addresses, only those on the gateway's link
 * count.
 */
void presence_send_arbiter_round(struct presence *presence, uint64_t peer);

/* Sends the round `number` of a trial of the gateway. It has the frames of presence_send_arbiter_round() for
 * a silent peer without VIPs. The replies are not posted. */
void presence_send_trial_round(struct presence *presence, uint64_t peer, unsigned number);

/* Returns whether this node is probing the other one for a takeover. */
bool presence_is_probing(const struct presence *presence);

/* Returns whether the interface `dev` leads to the gateway that is the pair's arbiter. */
bool presence_is_gateway_link(const struct presence *presence, const char *dev);

/* Returns whether the message answers a request of this host for `gateway`. */
bool presence_is_reply_of_gateway(const struct presence *presence, const struct addr *gateway,
                                  const struct arp_nd *message);

/* Handles an ARP packet or neighbour advertisement in which another host claims `address`, which is no VIP.
 */
void presence_handle_neighbour(struct presence *presence, const struct addr *address);

/* Handles an ARP packet or neighbour advertisement in which another host claims a VIP that this node does not
 * own. `vip` is a slot of `table`, which may be the stored table. */
void presence_handle_vip_claim(struct presence *presence, const struct table *table, int vip,
                               const uint8_t mac[MAC_SIZE]);

/* Handles the gateway's replies to this node, and the other node's messages. It ignores all other messages.
 */
void presence_handle_message(struct presence *presence, const struct arp_nd *message, const char *dev);

struct presence_reply presence_get_last_peer_reply(const struct presence *presence);

/* Returns whether the gateway has replied to one of the last solicitations. */
bool presence_has_gateway_replied(const struct presence *presence);

#endif
