/* Relates the analysis of node losses to the list of problems. See redundancy.h. */

#include "api/status/redundancy.h"

#include "api/cluster/survey.h"
#include "api/problems/finding.h"
#include "api/problems/pair.h"
#include "api/service/service_standby.h"
#include "api/vip/check.h"

#define NAMED_NODES_MAX 5

/* What the failures that the cluster would not survive have in common. */
struct risk
{
    uint64_t nodes;                /* the nodes that must not fail */
    bool keeps_quorum;             /* None of these failures would end the quorum. */
    const struct vip *vip;         /* the first VIP that would have no node, or NULL */
    bool has_last_resort;          /* That VIP would go to an unhealthy node. */
    const struct service *service; /* a service that would have no backend, or NULL */
    int standby;                   /* as in struct node_loss, for that service */
};

static struct risk summarise_losses(const struct api_call *call, const struct node_losses *losses)
{
    struct risk risk = {.keeps_quorum = true};

    FOR_FIRST(loss, losses->items, losses->n) {
        risk.nodes |= 1ull << loss->node;
        risk.keeps_quorum &= loss->keeps_quorum;
        if (risk.vip == NULL && loss->n_unheld > 0) {
            risk.vip = &call->table->vips[loss->named_vips[0]];
            risk.has_last_resort = loss->has_last_resort;
        }
        if (loss->service != NULL) {
            risk.service = loss->service;
            risk.standby = loss->standby;
        }
    }
    return risk;
}

/* Returns whether the node would remove the risk if it were in service. */
static bool would_help(const struct table *table, int node, const struct risk *risk)
{
    const struct vip *vip = risk->vip;

    if (!risk->keeps_quorum || vip == NULL) {
        return has_bit(table->voters, node);
    }
    return !table->nodes[node].witness && (vip->settings.nodes == 0 || has_bit(vip->settings.nodes, node)) &&
           (api_get_failing_checks(table, vip, node) & table->required & ~table->roles) == 0;
}

static int find_node_of_problem(const struct api_call *call, const struct listed_finding *problem)
{
    return problem->details.node != NULL ? table_node_by_name(call->table, problem->details.node) : SLOT_NONE;
}

/* Returns the first problem of the category that keeps a helpful node out of service, or NULL. */
static struct listed_finding *find_cause_of_risk(const struct api_call *call, enum finding_category category,
                                                 const struct risk *risk)
{
    for (struct listed_finding *problem = api_get_first_problem(call, category); problem != NULL;
         problem = problem->next) {
        int node = find_node_of_problem(call, problem);

        if (node == SLOT_NONE) {
            continue;
        }
        /* The node runs, and reports that another node's heartbeats do not reach it. */
        bool is_about_peer =
            problem->details.cause == PROBLEM_UDP_BLOCKED && !has_bit(call->daemon->connected, node);
        if (!is_about_peer && would_help(call->table, node, risk)) {
            return problem;
        }
    }
    return NULL;
}

/* Returns the problem of a drained node without which a cluster with one voter cannot return to three, or
 * NULL. */
static struct listed_finding *find_drain_that_withholds_votes(const struct api_call *call)
{
    uint64_t candidates = 0;

    FOR_EACH_NODE(slot, node, call->table) {
        if (node->status == NODE_ADMITTED && node->wish != WISH_SPARE && !node->removing && !node->leaving) {
            candidates |= 1ull << slot;
        }
    }
    if (__builtin_popcountll(call->table->voters) != 1 || __builtin_popcountll(candidates) < 3) {
        return NULL;
    }
    for (struct listed_finding *drain = api_get_first_problem(call, CATEGORY_DRAIN); drain != NULL;
         drain = drain->next) {
        int node = find_node_of_problem(call, drain);

        if (node != SLOT_NONE && has_bit(candidates & ~call->table->voters, node)) {
            return drain;
        }
    }
    return NULL;
}

/* Makes the risk the effect of the problem that causes it. Returns false if there is no such problem. */
static bool attach_to_cause(const struct api_call *call, const struct risk *risk, const char *effect)
{
    struct listed_finding *problem = find_cause_of_risk(call, CATEGORY_NODE, risk);

    /* A node that is drained, or has no interface, still votes. */
    if (problem == NULL && risk->keeps_quorum) {
        problem = find_cause_of_risk(call, CATEGORY_LINKS, risk);
    }
    if (problem != NULL) {
        problem->details.effect = api_format(call, "until the node is back, %s", effect);
        return true;
    }
    problem = risk->keeps_quorum ? find_cause_of_risk(call, CATEGORY_DRAIN, risk)
                                 : find_drain_that_withholds_votes(call);
    if (problem == NULL) {
        return false;
    }
    problem->details.effect =
        api_format(call, "until the node is undrained, %s%s",
                   risk->keeps_quorum ? "" : "the cluster has only one voter, and ", effect);
    return true;
}

static const char *describe_risk(const struct api_call *call, const struct risk *risk)
{
    const struct table *table = call->table;
    uint64_t working = table->voters & api_get_usable_nodes(call->view);
    const char *effect = "no other node can fail without an outage";

    FOR_EACH_NODE(slot, node, table) {
        if (!node->witness && node->status == NODE_ADMITTED) {
            working |= 1ull << slot;
        }
    }
    if ((working & ~risk->nodes) != 0) {
        effect = api_format(call, "a failure of %s%s would cause an outage",
                            __builtin_popcountll(risk->nodes) > 1 ? "any one of " : "",
                            api_join_node_names(call, risk->nodes, NAMED_NODES_MAX));
    }
    if (!risk->keeps_quorum) {
        return effect;
    }
    return api_format(call, "%s: no other %snode can hold %s", effect,
                      risk->has_last_resort ? "healthy " : "", risk->vip->name);
}

static const char *describe_risk_to_service(const struct api_call *call, const struct risk *risk)
{
    if (risk->standby != SLOT_NONE) {
        return api_describe_unfit_standby(
            call, &(struct unfit_standby){.service = risk->service, .node = risk->standby});
    }
    return api_format(call, "a failure of %s would leave a service without a working backend",
                      api_join_node_names(call, risk->nodes, NAMED_NODES_MAX));
}

/* Returns how the cluster gets three voters: by its own members if it has enough, or else by a new node. */
static const char *get_advice_for_too_few_voters(const struct table *table)
{
    int n_candidates = 0;

    FOR_EACH_NODE(slot, node, table) {
        n_candidates += node->wish != WISH_SPARE && !node->removing;
    }
    if (n_candidates >= 3) {
        return "the cluster returns to three voters when three nodes are up; see vipctl node list";
    }
    return "a cluster needs three voters to survive the loss of one; to add a node, run vipctl invite";
}

static void add_note(const struct api_call *call, const char *message, const char *advice)
{
    api_add_finding(call, message,
                    &(struct finding){.cause = PROBLEM_NO_REDUNDANCY, .ok = true, .advice = advice});
}

void api_add_redundancy_finding(const struct api_call *call)
{
    struct node_losses losses;

    if (!api_list_node_losses(call, &losses) || losses.n == 0) {
        return;
    }
    if (__builtin_popcountll(call->table->voters) == 2 && !losses.items[0].keeps_quorum) {
        api_add_two_voters_finding(call);
        return;
    }
    const struct risk risk = summarise_losses(call, &losses);
    const char *first = call->table->nodes[losses.items[0].node].name;
    if (risk.keeps_quorum && risk.vip == NULL && risk.service == NULL) {
        add_note(call,
                 api_format(call, "no other node is ready to take over from %s, because %s", first,
                            api_describe_port_failure(call, &losses.items[0].unready)),
                 api_format(call, "for details, run vipctl plan --fail %s", first));
        return;
    }
    if (risk.keeps_quorum && risk.vip == NULL) {
        add_note(call, describe_risk_to_service(call, &risk),
                 api_format(call, "for details, run vipctl service show %s", risk.service->name));
        return;
    }
    const char *effect = describe_risk(call, &risk);
    if (attach_to_cause(call, &risk, effect)) {
        return;
    }
    if (!risk.keeps_quorum) {
        add_note(call, effect, get_advice_for_too_few_voters(call->table));
        return;
    }
    add_note(call, effect, api_format(call, "for details, run vipctl plan --fail %s", first));
}
