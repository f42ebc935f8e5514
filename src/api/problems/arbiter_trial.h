#ifndef VIPD_API_PROBLEMS_ARBITER_TRIAL_H
#define VIPD_API_PROBLEMS_ARBITER_TRIAL_H

/* The result of a node's trial of the pair's arbiter (docs/design/pairs.md). */

struct api_call;
struct value;

#define API_TRIAL_SUBJECT_SIZE 128
#define API_TRIAL_FAILURE_SIZE 256

enum api_trial_state
{
    API_TRIAL_PENDING = 0,
    API_TRIAL_PASSED,
    API_TRIAL_FAILED,
    API_TRIAL_UNSUPPORTED, /* The program does not declare that it may be run for a trial. */
};

struct api_arbiter_trial
{
    char subject[API_TRIAL_SUBJECT_SIZE]; /* the program's name, or the gateway's address */
    enum api_trial_state state;
    char failure[API_TRIAL_FAILURE_SIZE]; /* the reason for API_TRIAL_FAILED */
};

/* Returns the state of this node's trial of `subject`. */
enum api_trial_state api_get_own_trial_state(const struct api_call *call, const char *subject);

/* Adds the result of this node's trial to its self-diagnostics, if there is one. */
void api_put_own_arbiter_trial(const struct api_call *call, struct value *report);

/* Returns whether the pair has an arbiter for which a node has not reported a trial yet. */
bool api_is_first_trial_pending(const struct api_call *call);

#endif
