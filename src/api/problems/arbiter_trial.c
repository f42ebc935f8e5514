#include "api/problems/arbiter_trial.h"

#include <assert.h>

#include "api/api.h"
#include "api/request/call.h"
#include "table/arbiter.h"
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
    bool has_failed = trial->state == API_TRIAL_FAILED;
    bool is_tolerated =
        has_failed && trial->fault == API_GATEWAY_UNSUITABLE && !arbiter_is_strict(call->table);
    struct value *result = value_row(call->arena, "subject %s, passed %d, failure %s", trial->subject,
                                     trial->state == API_TRIAL_PASSED || is_tolerated, trial->failure);

    if (trial->mac[0] != '\0' && call->table->format >= ARBITER_STRICT_FORMAT) {
        value_fill(call->arena, result, "mac %s, isolates %d", trial->mac,
                   has_failed && trial->fault == API_GATEWAY_ISOLATES);
    }
    return result;
}

void api_put_own_arbiter_trial(const struct api_call *call, struct value *report)
{
    bool is_tried =
        arbiter_awaits_gateway(call->table) || pair_get_arbiter_kind(&call->table->pair) != ARBITER_NONE;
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

    /* In an earlier format, a node may run a release that makes no trials. */
    if (kind == ARBITER_NONE || call->table->format < ARBITER_AUTO_FORMAT) {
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

/* Returns the node's result if it is about the gateway that the pair tries, and otherwise NULL. */
static const struct value *find_gateway_result(const struct api_call *call, int node)
{
    const struct addr gateway = arbiter_find_gateway_to_try(call->table);
    const struct value *result = find_result(call, node);

    if (gateway.family == 0 || !streq(value_get_string(result, "subject", ""), ADDR_TEXT(&gateway))) {
        return NULL;
    }
    return result;
}

bool api_do_gateway_macs_differ(const struct api_call *call)
{
    const char *previous = NULL;

    FOR_BITS(node, call->table->voters) {
        const char *mac = value_get_string(find_gateway_result(call, node), "mac", NULL);

        if (mac != NULL && previous != NULL && !streq(mac, previous)) {
            return true;
        }
        previous = mac;
    }
    return false;
}

enum api_trial_state api_judge_gateway_trials(const struct api_call *call, const char **ret_failure)
{
    const struct addr gateway = arbiter_find_gateway_to_try(call->table);
    enum api_trial_state state = API_TRIAL_PASSED;

    assert(__builtin_popcountll(call->table->voters) == 2);
    if (gateway.family == 0) {
        *ret_failure = "the two nodes have no gateway in common";
        return API_TRIAL_FAILED;
    }
    FOR_BITS(node, call->table->voters) {
        const struct value *result = find_gateway_result(call, node);

        if (result == NULL) {
            state = API_TRIAL_PENDING;
        } else if (!value_get_bool(result, "passed", false)) {
            *ret_failure =
                api_format(call, "node %s cannot use the gateway %s: %s", call->table->nodes[node].name,
                           ADDR_TEXT(&gateway), value_get_string(result, "failure", ""));
            return API_TRIAL_FAILED;
        }
    }
    if (arbiter_is_strict(call->table) && api_do_gateway_macs_differ(call)) {
        *ret_failure = api_format(
            call, "the gateway %s is redundant: it replies to the two nodes from different MAC addresses",
            ADDR_TEXT(&gateway));
        return API_TRIAL_FAILED;
    }
    return state;
}

/* Returns whether both nodes reach the gateway, but not each other. A takeover would then be unsafe. */
static bool are_nodes_isolated(const struct api_call *call)
{
    FOR_BITS(node, call->table->voters) {
        if (!value_get_bool(find_gateway_result(call, node), "isolates", false)) {
            return false;
        }
    }
    return true;
}

enum api_gateway_choice api_choose_gateway(const struct api_view *view, struct value_arena *arena)
{
    const struct api_call call = API_INTERNAL_CALL(view, arena);
    const char *failure = NULL;

    if (__builtin_popcountll(view->table->voters) != 2) {
        return API_GATEWAY_UNCHANGED;
    }
    enum api_trial_state state = api_judge_gateway_trials(&call, &failure);
    if (arbiter_awaits_gateway(view->table)) {
        return state == API_TRIAL_PASSED ? API_GATEWAY_APPROVED : API_GATEWAY_UNCHANGED;
    }
    bool is_rejected = arbiter_is_strict(view->table) ? state == API_TRIAL_FAILED : are_nodes_isolated(&call);
    return is_rejected ? API_GATEWAY_REJECTED : API_GATEWAY_UNCHANGED;
}
