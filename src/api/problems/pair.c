#include "api/problems/pair.h"

#include "api/api.h"
#include "api/problems/finding.h"
#include "api/problems/without_quorum.h"
#include "api/problems/heartbeat_network.h"
#include "api/problems/own.h"
#include "api/request/call.h"
#include "table/arbiter.h"
#include "table/vip/stateless.h"
#include "wire/value.h"

#define REASON_SIZE 512
#define GATEWAY_ASSUMPTION                                                                                   \
    "the gateway does not fail together with a node, and two nodes that reach it receive each other's ARP "  \
    "packets"
#define FAILURE_SHOWN_MS 600000 /* how long a failed arbiter query is reported as a problem */

static const char *describe_arbiter_program_result(const struct api_pair *pair, char ret[REASON_SIZE])
{
    const char *name = pair->terms.arbiter;
    const char *separator = pair->detail[0] != '\0' ? ": " : "";

    switch (pair->state) {
    case API_ARBITER_REFUSED:
        return text_format(ret, REASON_SIZE, "the arbiter %s refuses the takeover%s%s", name, separator,
                           pair->detail);
    case API_ARBITER_FAILED:
        return text_format(ret, REASON_SIZE,
                           "the arbiter %s failed or timed out, which counts as a refusal%s%s", name,
                           separator, pair->detail);
    case API_ARBITER_IDLE:
    case API_ARBITER_AGREED:
        break;
    }
    return text_format(ret, REASON_SIZE, "it is waiting for the arbiter %s", name);
}

static const char *describe_gateway_arbiter_result(const struct api_pair *pair, bool is_leased,
                                                   char ret[REASON_SIZE])
{
    if (is_leased && pair->state == API_ARBITER_REFUSED) {
        return text_format(ret, REASON_SIZE, "the address %s of %s still answers on the link", pair->detail,
                           pair->peer);
    }
    if (is_leased) {
        return text_format(ret, REASON_SIZE, "it is waiting for the gateway %s",
                           ADDR_TEXT(&pair->terms.gateway));
    }
    return text_format(ret, REASON_SIZE,
                       "it was restarted or has lost the gateway %s, so %s may have taken over meanwhile",
                       ADDR_TEXT(&pair->terms.gateway), pair->peer);
}

/* Returns the reason why this node has not taken over from the other node of its pair, in words that can
 * follow "because". */
static const char *describe_why_no_takeover(const struct api_pair *pair, bool is_leased,
                                            char ret[REASON_SIZE])
{
    switch (pair_get_arbiter_kind(&pair->terms)) {
    case ARBITER_GATEWAY:
        return describe_gateway_arbiter_result(pair, is_leased, ret);
    case ARBITER_PROGRAM:
        return describe_arbiter_program_result(pair, ret);
    case ARBITER_NONE:
        break;
    }
    return "the pair has no arbiter";
}

const char *api_describe_pair_wait(const struct api_pair *pair, char *ret, size_t size)
{
    char reason[REASON_SIZE];

    return text_format(
        ret, size,
        "this node has no quorum: it reaches 1 of 2 voters, and needs 2 (unreachable: %s); all "
        "VIPs may be down. It does not take over, because %s. Start %s, or repair the network; "
        "if %s is off, run vipctl takeover %s",
        pair->peer, describe_why_no_takeover(pair, false, reason), pair->peer, pair->peer, pair->peer);
}

bool api_is_pair_peer_silent(const struct api_call *call)
{
    const struct api_pair *pair = &call->daemon->pair;
    int slot = table_node_by_id(call->table, pair->peer_id);

    if (pair->peer[0] == '\0') {
        return false;
    }
    return slot == SLOT_NONE || !has_bit(call->daemon->heard, slot) ||
           core_node_state(call->core, slot, call->now) == NODE_STATE_DOWN;
}

static const char *describe_effect_of_silent_peer(const struct api_call *call, bool is_leased)
{
    const char *peer = call->daemon->pair.peer;
    int self = table_node_by_id(call->table, call->daemon->id);
    const char *vip = api_name_vip_that_needs_quorum(call);

    if (is_leased && self != SLOT_NONE && has_bit(core_owners(call->core), self)) {
        return api_format(call, "This node keeps its VIPs. If %s is down, the %ss of %s are down.", peer, vip,
                          peer);
    }
    return api_format(call, "This node holds no %s. If %s is down, all %ss are down.", vip, peer, vip);
}

const char *api_format_takeover_command(const struct api_call *call, uint64_t off)
{
    const char *command = "vipctl takeover";

    FOR_BITS(slot, off) {
        command = api_format(call, "%s %s", command, call->table->nodes[slot].name);
    }
    return command;
}

const char *api_format_takeover_from_peer(const struct api_call *call)
{
    const struct api_pair *pair = &call->daemon->pair;
    const char *command = api_format(call, "vipctl takeover %s", pair->peer);

    FOR_BITS(slot, call->daemon->unconnected) {
        if (call->table->nodes[slot].id != pair->peer_id) {
            command = api_format(call, "%s %s", command, call->table->nodes[slot].name);
        }
    }
    /* While the arbiter refuses, `vipctl takeover` is rejected unless it has --force. */
    return pair->state == API_ARBITER_REFUSED ? api_format(call, "%s --force", command) : command;
}

static const char *format_advice_for_silent_peer(const struct api_call *call)
{
    const struct api_pair *pair = &call->daemon->pair;

    if (pair->state == API_ARBITER_REFUSED) {
        return api_format(call,
                          "Start vipd on %s, or repair the network between the nodes. If %s is off, or its "
                          "vipd is stopped and stays so, run %s here.",
                          pair->peer, pair->peer, api_format_takeover_from_peer(call));
    }
    return api_format(call,
                      "Start %s, or repair the network. If %s is off, run %s here. If only its vipd is "
                      "stopped, and stays so, add --force.",
                      pair->peer, pair->peer, api_format_takeover_from_peer(call));
}

void api_add_silent_peer_problem(const struct api_call *call, int64_t since_ms)
{
    const struct api_pair *pair = &call->daemon->pair;
    bool is_leased = core_is_leased(call->core, call->now);
    char reason[REASON_SIZE];

    api_add_quorum_finding(
        call,
        api_format(call, "%s has no quorum%s: it reaches 1 of 2 voters, and needs 2", call->daemon->node,
                   api_format_since_time(call, since_ms)),
        &(struct finding){
            .cause = PROBLEM_NO_QUORUM,
            .since_ms = since_ms,
            .effect = api_format(call, "%s It does not take over, because %s.",
                                 describe_effect_of_silent_peer(call, is_leased),
                                 describe_why_no_takeover(&call->daemon->pair, is_leased, reason)),
            .advice = format_advice_for_silent_peer(call),
            .command =
                api_format(call, "%s  # only if %s is off", api_format_takeover_from_peer(call), pair->peer),
        });
}

static void add_arbiter_problem(const struct api_call *call, const char *message, const char *advice)
{
    api_add_finding(call, message,
                    &(struct finding){
                        .cause = PROBLEM_ARBITER_UNUSABLE,
                        .effect = "if the other node fails, this node does not take over automatically",
                        .advice = advice,
                    });
}

static const char *describe_effect_of_failed_trial(const struct api_call *call)
{
    if (stateless_covers_all_vips(call->table)) {
        return "if the other node fails, the configuration cannot be changed until you run vipctl takeover";
    }
    return api_format(call, "if the other node fails, all %ss can go down, even those of this node",
                      api_name_vip_that_needs_quorum(call));
}

static void add_failed_trial_problem(const struct api_call *call, const char *kind)
{
    const struct api_arbiter_trial *trial = &call->daemon->pair.trial;

    api_add_finding(
        call, api_format(call, "the %s %s has failed a trial: %s", kind, trial->subject, trial->failure),
        &(struct finding){
            .cause = PROBLEM_ARBITER_UNUSABLE,
            .effect = describe_effect_of_failed_trial(call),
            .advice = "repair the arbiter, or choose another one: docs/start/two-machines.md",
        });
}

static void add_untried_program_note(const struct api_call *call, const char *program)
{
    api_add_finding(
        call,
        api_format(call, "the arbiter %s can be run here, but is not tried before it is needed", program),
        &(struct finding){
            .cause = PROBLEM_ARBITER_UNTRIED,
            .ok = true,
            .advice = "let the program handle the variable VIPD_TRIAL: docs/reference/programs.md",
        });
}

static void add_gateway_finding(const struct api_call *call, const struct addr *gateway)
{
    api_add_heartbeat_link_problem(call);
    if (api_get_own_trial_state(call, ADDR_TEXT(gateway)) != API_TRIAL_FAILED) {
        api_add_ok_finding(
            call, CATEGORY_ARBITER,
            "the arbiter is the gateway %s; that is safe if two hosts that reach it also receive "
            "each other's ARP packets",
            ADDR_TEXT(gateway));
    } else {
        add_failed_trial_problem(call, "gateway");
    }
}

static void add_arbiter_program_finding(const struct api_call *call, const char *program)
{
    const struct api_hooks *hooks = call->daemon->hooks;
    const struct api_pair *pair = &call->daemon->pair;
    enum api_trial_state trial = api_get_own_trial_state(call, program);
    char why[API_EXPLANATION_SIZE];

    if (hooks != NULL && !hooks->fit(hooks->ud, program, why, sizeof why)) {
        add_arbiter_problem(call, api_format(call, "the arbiter %s cannot be run here: %s", program, why),
                            "install the program in hooks-dir on both nodes; it must be owned by root and "
                            "writable only by root");
    } else if (trial == API_TRIAL_FAILED && api_has_quorum(call->view)) {
        add_failed_trial_problem(call, "arbiter");
    } else if (trial == API_TRIAL_PASSED && api_has_quorum(call->view)) {
        api_add_ok_finding(call, CATEGORY_ARBITER, "the arbiter %s has passed its last trial", program);
    } else if (pair->state == API_ARBITER_FAILED && pair->age_ms < FAILURE_SHOWN_MS &&
               api_has_quorum(call->view)) {
        add_arbiter_problem(
            call, api_format(call, "the arbiter %s failed at its last query: %s", program, pair->detail),
            "repair the arbiter; this problem is shown for ten minutes");
    } else if (trial == API_TRIAL_UNSUPPORTED) {
        add_untried_program_note(call, program);
    } else {
        api_add_ok_finding(call, CATEGORY_ARBITER, "the arbiter %s can be run here", program);
    }
}

static void add_owed_claim_problem(const struct api_call *call, const struct api_owed_claim *claim)
{
    const char *why = claim->failure[0] != '\0' ? claim->failure : "it has not answered yet";

    api_add_finding(
        call,
        api_format(call, "the arbiter %s has not recorded the takeover from %s: %s", claim->arbiter,
                   claim->peer, why),
        &(struct finding){
            .cause = PROBLEM_TAKEOVER_UNRECORDED,
            .effect = api_format(call, "if %s starts and reaches only the arbiter, both nodes hold the VIPs",
                                 claim->peer),
            .advice = api_format(call, "repair the arbiter; until then, start %s only if it can reach %s",
                                 claim->peer, call->daemon->node),
        });
}

void api_add_arbiter_finding(const struct api_call *call)
{
    const struct pair_terms *terms = &call->table->pair;

    if (call->daemon->pair.owed_claim.arbiter != NULL) {
        add_owed_claim_problem(call, &call->daemon->pair.owed_claim);
    }
    if (terms->number == 0) {
        return;
    }
    switch (pair_get_arbiter_kind(terms)) {
    case ARBITER_NONE:
        if (terms->arbiter[0] != '\0') {
            add_arbiter_problem(
                call, "the arbiter is the gateway, but the two nodes have no gateway in common",
                "give both nodes a route through one gateway in their common subnet, or choose "
                "another arbiter: docs/start/two-machines.md");
        }
        break;
    case ARBITER_GATEWAY:
        add_gateway_finding(call, &terms->gateway);
        break;
    case ARBITER_PROGRAM:
        add_arbiter_program_finding(call, terms->arbiter);
        break;
    }
}

static int count_members(const struct table *table)
{
    int n_members = 0;

    FOR_NODES(slot, table) {
        n_members++;
    }
    return n_members;
}

static const char *describe_lack_of_arbiter(const struct api_call *call)
{
    return api_format(
        call, "the pair has no arbiter: if a node fails, its %ss are down until you run vipctl takeover",
        api_name_vip_that_needs_quorum(call));
}

void api_add_missing_arbiter_problem(const struct api_call *call)
{
    if (!arbiter_is_missing(call->table)) {
        return;
    }
    api_add_finding(call, describe_lack_of_arbiter(call),
                    &(struct finding){
                        .cause = PROBLEM_NO_ARBITER,
                        .advice = API_PAIR_CHOICES,
                        .command = "vipctl settings set arbiter=none  # or gateway, or a program",
                    });
}

static void add_no_arbiter_note(const struct api_call *call)
{
    if (arbiter_is_missing(call->table)) {
        return; /* That is a problem, and not just a note. */
    }
    api_add_finding(call, describe_lack_of_arbiter(call),
                    &(struct finding){
                        .cause = PROBLEM_NO_ARBITER,
                        .ok = true,
                        .advice = "for automatic failover, set an arbiter or add a witness: "
                                  "docs/start/two-machines.md",
                    });
}

void api_add_two_voters_finding(const struct api_call *call)
{
    if (call->table->pair.number == 0 && count_members(call->table) != 2) {
        api_add_finding(call,
                        api_format(call, "the cluster has only two voters: losing either takes all %ss down",
                                   api_name_vip_that_needs_quorum(call)),
                        &(struct finding){
                            .cause = PROBLEM_TWO_VOTERS,
                            .command = "vipctl invite",
                            .advice = "add a third node: run the printed command on the new host, with "
                                      "--witness if it should only vote",
                        });
    } else if (!arbiter_is_named(&call->table->settings) && call->table->pair.arbiter[0] == '\0') {
        add_no_arbiter_note(call);
    }
}

bool api_survivor_lacks_arbiter(const struct api_call *call, int lost)
{
    if (call->table->pair.number == 0) {
        return false;
    }
    FOR_BITS(node, call->table->voters & ~(UINT64_C(1) << lost)) {
        FOR_ITEMS(row, value_get(api_get_node_self_diagnostics(call, node), "rows")) {
            bool is_problem =
                streq(value_get_string(row, "check", ""), "arbiter") && !value_get_bool(row, "ok", false);

            if (is_problem) {
                return true;
            }
        }
    }
    return false;
}

void api_put_pair(const struct api_call *call, struct value *result)
{
    const struct pair_terms *terms = &call->table->pair;

    if (terms->number == 0) {
        return;
    }
    struct value *pair = value_row(call->arena, "arbiter %s", terms->arbiter);

    if (terms->gateway.family != 0) {
        value_fill(call->arena, pair, "gateway %s, assumes %s",
                   api_format(call, "%s", ADDR_TEXT(&terms->gateway)), GATEWAY_ASSUMPTION);
    }
    if (api_do_heartbeats_bypass_gateway_link(call->table)) {
        value_fill(call->arena, pair, "heartbeats_off_gateway_link %d", true);
    }
    value_fill(call->arena, result, "pair %p", pair);
}
