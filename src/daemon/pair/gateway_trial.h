#ifndef VIPD_DAEMON_PAIR_GATEWAY_TRIAL_H
#define VIPD_DAEMON_PAIR_GATEWAY_TRIAL_H

/* While the gateway is the pair's arbiter, this module tests regularly that the gateway and the other node
 * reply to ARP or ND (docs/design/pairs.md). */

#include "api/problems/arbiter_trial.h"
#include "daemon/pair/presence.h"

struct gateway_trial;

struct gateway_trial *gateway_trial_new(const struct context *context, struct presence *presence);
void gateway_trial_free(struct gateway_trial *trial);

/* Begins a trial if one is due. */
void gateway_trial_poll(struct gateway_trial *trial);

/* Records a message that has arrived on the interface `dev`, if it replies to the running trial. */
void gateway_trial_handle_message(struct gateway_trial *trial, const struct arp_nd *message, const char *dev);

const struct api_arbiter_trial *gateway_trial_get_result(const struct gateway_trial *trial);

#endif
