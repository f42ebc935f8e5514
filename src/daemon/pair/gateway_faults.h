#ifndef VIPD_DAEMON_PAIR_GATEWAY_FAULTS_H
#define VIPD_DAEMON_PAIR_GATEWAY_FAULTS_H

/* Names the reasons why a gateway fails its trial, and finds them in the replies to a trial's rounds. The
 * functions are pure (docs/design/pairs.md). */

#include "api/problems/arbiter_trial.h"
#include "table/table.h"

/* A full trial has more rounds than a takeover needs, and lasts longer than the burst of a rate limit. */
#define GATEWAY_FULL_TRIAL_ROUNDS 10
#define GATEWAY_SHORT_TRIAL_ROUNDS 3

/* If a gateway has several faults, the first one in this order is reported. */
enum gateway_fault
{
    GATEWAY_FAULT_SILENT,
    GATEWAY_FAULT_PROXY_ARP,
    GATEWAY_FAULT_PEER_SILENT,
    GATEWAY_FAULT_FOREIGN_MAC,
    GATEWAY_FAULT_NO_REQUESTS,
    GATEWAY_FAULT_GUEST,
    GATEWAY_FAULT_VIRTUAL_MAC,
    GATEWAY_FAULT_VRRP,
    GATEWAY_FAULT_SEVERAL_MACS,
    GATEWAY_FAULT_REPLIES_TWICE,
    GATEWAY_FAULT_RATE_LIMIT,
    GATEWAY_FAULT_ROUNDS_SUPPRESSED,
    GATEWAY_FAULT_NONE,
};

/* The replies to the rounds of one trial. */
struct gateway_replies
{
    unsigned n_rounds;
    unsigned n_gateway_replies;
    uint8_t gateway_mac[MAC_SIZE]; /* of the first reply */
    bool has_other_gateway_mac;
    bool has_peer_reply; /* from `peer_mac`, which is the peer's own */
    uint8_t peer_mac[MAC_SIZE];
    bool has_foreign_reply; /* for an address of the peer, but from `foreign_mac` */
    uint8_t foreign_mac[MAC_SIZE];
    bool is_guest; /* The gateway is a guest of this host. */
};

/* Returns the first fault that the replies show. `accepts_foreign_mac` allows for bonds whose ports reply
 * with different MAC addresses. */
enum gateway_fault gateway_find_fault(const struct gateway_replies *replies, bool accepts_foreign_mac);

/* Returns whether lost or late frames can feign the fault, so that a second trial must confirm it. */
bool gateway_fault_needs_confirmation(enum gateway_fault fault);

/* Sets the state of a trial's result, and describes its fault. `mac` is the gateway's MAC address. */
void gateway_fault_fill_result(enum gateway_fault fault, const uint8_t mac[MAC_SIZE],
                               struct api_arbiter_trial *result);

#endif
