#ifndef VIPD_API_PROBLEMS_ARBITER_TRIAL_H
#define VIPD_API_PROBLEMS_ARBITER_TRIAL_H

/* The result of a node's trial of the pair's arbiter. For `arbiter: auto`, this module also combines the
 * results of both nodes (docs/design/pairs.md). */

#include <stdbool.h>

struct api_call;
struct value;

#define API_TRIAL_SUBJECT_SIZE 128
#define API_TRIAL_FAILURE_SIZE 256
#define API_TRIAL_MAC_SIZE 18

enum api_trial_state
{
    API_TRIAL_PENDING = 0,
    API_TRIAL_PASSED,
    API_TRIAL_FAILED,
    API_TRIAL_UNSUPPORTED, /* The program does not declare that it may be run for a trial. */
};

/* How a gateway has failed its trial. */
enum api_gateway_fault
{
    API_GATEWAY_UNUSABLE = 0,
    API_GATEWAY_ISOLATES,   /* The gateway replies, and the other node does not. */
    API_GATEWAY_UNSUITABLE, /* It fails only the conditions that arbiter_is_strict() adds. */
};

enum api_gateway_choice
{
    API_GATEWAY_UNCHANGED = 0,
    API_GATEWAY_APPROVED, /* The gateway is to become the arbiter. */
    API_GATEWAY_REJECTED, /* The gateway is the arbiter, and is to be withdrawn. */
};

struct api_arbiter_trial
{
    char subject[API_TRIAL_SUBJECT_SIZE]; /* the program's name, or the gateway's address */
    enum api_trial_state state;
    char failure[API_TRIAL_FAILURE_SIZE]; /* the reason for API_TRIAL_FAILED */

    /* The following fields are set only for a gateway. */
    enum api_gateway_fault fault;
    char mac[API_TRIAL_MAC_SIZE]; /* the MAC address from which it has replied, or "" */
};

/* Returns the state of this node's trial of `subject`. */
enum api_trial_state api_get_own_trial_state(const struct api_call *call, const char *subject);

/* Adds the result of this node's trial to its self-diagnostics, if there is one. */
void api_put_own_arbiter_trial(const struct api_call *call, struct value *report);

/* Returns whether the pair has an arbiter for which a node has not reported a trial yet. */
bool api_is_first_trial_pending(const struct api_call *call);

/* Returns the combined state of both nodes' trials of the gateway, and for API_TRIAL_FAILED a reason in
 * *ret_failure. The cluster must have two voters. */
enum api_trial_state api_judge_gateway_trials(const struct api_call *call, const char **ret_failure);

/* Returns whether the nodes have had replies from different MAC addresses for the gateway that they try. */
bool api_do_gateway_macs_differ(const struct api_call *call);

#endif
