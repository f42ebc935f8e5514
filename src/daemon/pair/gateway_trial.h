#ifndef VIPD_DAEMON_PAIR_GATEWAY_TRIAL_H
#define VIPD_DAEMON_PAIR_GATEWAY_TRIAL_H

/* Tests regularly by ARP or ND whether the gateway can be the pair's arbiter (docs/design/pairs.md). */

#include "api/problems/arbiter_trial.h"
#include "daemon/pair/presence.h"

struct gateway_trial;

struct gateway_trial *gateway_trial_new(const struct context *context, const struct own_report *own_report,
                                        struct presence *presence);
void gateway_trial_free(struct gateway_trial *trial);

/* Sends the next requests or evaluates the replies, if that is due. */
void gateway_trial_poll(struct gateway_trial *trial);

void gateway_trial_handle_message(struct gateway_trial *trial, const struct arp_nd *message);

const struct api_arbiter_trial *gateway_trial_get_result(const struct gateway_trial *trial);

/* Records that the gateway has passed the trial of both nodes. */
void gateway_trial_approve(struct gateway_trial *trial);

/* Returns the gateway that `arbiter: auto` may use, or an address of family 0. An approval outlasts the
 * pair's takeover terms, so that a node that returns has its arbiter at once. */
struct addr gateway_trial_get_approved(const struct gateway_trial *trial);

#endif
