#include "api/problems/arbiter_trial.h"

#include "api/api.h"
#include "api/request/call.h"
#include "wire/value.h"

enum api_trial_state api_get_own_trial_state(const struct api_call *call, const char *subject)
{
    const struct api_arbiter_trial *trial = &call->daemon->pair.trial;

    return streq(trial->subject, subject) ? trial->state : API_TRIAL_PENDING;
}

/* Returns this node's result as it is sent to the leader, or NULL if there is none yet. */
static struct value *make_own_result(const struct api_call *call)
{
    const struct api_arbiter_trial *trial = &call->daemon->pair.trial;

    if (trial->state == API_TRIAL_PENDING) {
        return NULL;
    }
    return value_row(call->arena, "subject %s, passed %d", trial->subject, trial->state == API_TRIAL_PASSED);
}

void api_put_own_arbiter_trial(const struct api_call *call, struct value *report)
{
    bool is_tried = pair_get_arbiter_kind(&call->table->pair) != ARBITER_NONE;
    struct value *result = is_tried ? make_own_result(call) : NULL;

    if (result != NULL) {
        value_put(call->arena, report, "arbiter_trial", result);
    }
}

static const struct value *find_result(const struct api_call *call, int node)
{
    const struct api_daemon *daemon = call->daemon;

    if (call->table->nodes[node].id == daemon->id) {
        return make_own_result(call);
    }
    if (daemon->report == NULL) {
        return NULL;
    }
    return value_get(daemon->report(daemon->reports_ud, node), "arbiter_trial");
}

bool api_is_first_trial_pending(const struct api_call *call)
{
    const struct pair_terms *terms = &call->table->pair;
    enum arbiter_kind kind = pair_get_arbiter_kind(terms);

    if (kind == ARBITER_NONE) {
        return false;
    }
    const char *subject = kind == ARBITER_GATEWAY ? ADDR_TEXT(&terms->gateway) : terms->arbiter;
    FOR_BITS(node, call->table->voters) {
        if (!streq(value_get_string(find_result(call, node), "subject", ""), subject)) {
            return true;
        }
    }
    return false;
}
