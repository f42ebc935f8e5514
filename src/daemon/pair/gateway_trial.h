#ifndef VIPD_DAEMON_PAIR_GATEWAY_TRIAL_H
#define VIPD_DAEMON_PAIR_GATEWAY_TRIAL_H

/* Tests regularly by ARP or ND whether the gateway can be the pair's arbiter (docs/design/pairs.md). */

#include "api/problems/arbiter_trial.h"
#include "daemon/pair/presence.h"

struct gateway_trial;

struct gateway_trial *gateway_trial_new(const struct context *context, struct presence *presence);

/* Frees the module. The workers must have stopped. */
void gateway_trial_free(struct gateway_trial *trial);

/* Begins a trial if one is due, and updates the result. */
void gateway_trial_poll(struct gateway_trial *trial);

void gateway_trial_handle_message(struct gateway_trial *trial, const struct arp_nd *message, const char *dev);

/* Records that a VRRP router has advertised the gateway's address on the interface `dev`. */
void gateway_trial_handle_vrrp_advertisement(struct gateway_trial *trial, const char *dev);

const struct api_arbiter_trial *gateway_trial_get_result(const struct gateway_trial *trial);

/* Records what follows from the trials of both nodes. Only the leader knows both results, so other nodes pass
 * API_GATEWAY_UNCHANGED. */
void gateway_trial_record_choice(struct gateway_trial *trial, enum api_gateway_choice choice);

/* Returns the gateway that `arbiter: auto` must withdraw, or an address of family 0. */
struct addr gateway_trial_get_rejected(const struct gateway_trial *trial);

/* Returns the gateway that `arbiter: auto` may use, or an address of family 0. An approval outlasts the
 * pair's takeover terms, so that a node that returns has its arbiter at once. */
struct addr gateway_trial_get_approved(const struct gateway_trial *trial);

#endif
