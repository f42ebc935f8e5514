#ifndef VIPD_DAEMON_VIP_HOLDER_PROOF_H
#define VIPD_DAEMON_VIP_HOLDER_PROOF_H

/* A virtual switch may answer ARP and ND for a host that is off. So a member's reply for a stateless VIP only
 * says where to ask. The proof is an echo reply from the VIP, or an announcement of that member's daemon
 * (docs/design/stateless.md). */

#include "daemon/context.h"

struct holder_proof;

struct holder_proof_ops
{
    /* Asks the daemon of the member with this MAC address to announce the VIP to this node. */
    void (*ask_daemon)(void *ud, int vip, const uint8_t mac[MAC_SIZE]);
    /* The VIP has answered the echo request that followed a reply from this MAC address. */
    void (*proven)(void *ud, const struct addr *vip, const uint8_t mac[MAC_SIZE]);
};

/* Opens the ICMP sockets. Without one, only announcements prove a holder. */
struct holder_proof *holder_proof_open(const struct context *context, const struct holder_proof_ops *ops,
                                       void *ud);

/* Closes the sockets, and frees the object, which may be NULL. */
void holder_proof_close(struct holder_proof *proof);

/* Handles a member's reply for the VIP, and asks for the proof. Returns whether the reply counts already,
 * because that member's daemon has just shown that it runs. */
bool holder_proof_handle_reply(struct holder_proof *proof, int vip, const uint8_t mac[MAC_SIZE]);

/* Records that a member has announced a VIP. */
void holder_proof_record_announcement(struct holder_proof *proof, const uint8_t mac[MAC_SIZE]);

#endif
