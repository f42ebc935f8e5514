/* Finds the problems that repeat another one. See duplicates.h. */

#include "api/problems/duplicates.h"

#include "table/vip/readiness.h"
#include "table/vip/serving.h"

static bool are_texts_equal(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : streq(a, b);
}

static bool repeats_problem(const struct finding *later, const struct finding *earlier)
{
    if (later->cause == PROBLEM_UNIT_DOWN) {
        return earlier->cause == PROBLEM_VIP_NOT_SERVING && are_texts_equal(later->vip, earlier->vip);
    }
    /* Both nodes try the same arbiter. */
    if (later->cause == PROBLEM_ARBITER_UNUSABLE) {
        return earlier->cause == later->cause && are_texts_equal(later->effect, earlier->effect);
    }
    return false;
}

static bool has_cause(const struct listed_finding *problems, enum problem_cause cause)
{
    for (const struct listed_finding *problem = problems; problem != NULL; problem = problem->next) {
        if (problem->details.cause == cause) {
            return true;
        }
    }
    return false;
}

/* The faults that the list of problems shows. */
struct shown_faults
{
    uint64_t checks[NODES_MAX]; /* the checks that fail on each node */
    uint64_t missing_roles;     /* the role checks that no node passes */
    uint64_t cut_off[VIPS_MAX /
                     64]; /* the VIPs that lack a usable backend, or lose their clients to another host */
    uint64_t not_serving[VIPS_MAX / 64];
};

static void find_shown_faults(const struct api_call *call, const struct listed_finding *problems,
                              struct shown_faults *ret)
{
    bool shows_roles = has_cause(problems, PROBLEM_ROLE_MISSING);

    *ret = (struct shown_faults){};
    FOR_PROBLEMS(problem, &call->findings->objects)
    {
        if (problem_is_observed_as(problem, PROBLEM_CHECK_FAILING)) {
            ret->checks[problem->node] |= UINT64_C(1) << problem->subject;
        } else if (problem_is_observed_as(problem, PROBLEM_ROLE_MISSING) && shows_roles) {
            ret->missing_roles |= UINT64_C(1) << problem->subject;
        } else if (problem_is_observed_as(problem, PROBLEM_VIP_NOT_SERVING)) {
            bitset_assign(ret->not_serving, problem->subject, true);
        } else if (problem_is_observed_as(problem, PROBLEM_ADDRESS_CONFLICT) &&
                   call->table->vips[problem->subject].obstacles.conflict.is_persistent) {
            bitset_assign(ret->cut_off, problem->subject, true);
        } else if ((problem_is_observed_as(problem, PROBLEM_BACKENDS_FAILING) ||
                    problem_is_observed_as(problem, PROBLEM_BACKENDS_DRAINED)) &&
                   has_cause(problems, problem->cause)) {
            const struct service *service = &call->table->services[problem->subject];

            FOR_FIRST(slot, service->vips, service->n_vips) {
                bitset_assign(ret->cut_off, *slot, true);
            }
        }
    }
}

/* Weighted checks show a dead server only if the VIP has no others, and they all fail. */
static bool fails_check_on_node(const struct table *table, const struct shown_faults *shown,
                                const struct vip *vip, int node)
{
    uint64_t checks = table_checks_of(table, vip);

    if (serving_depends_on_weighted_checks(table, vip)) {
        return (checks & ~shown->checks[node]) == 0;
    }
    return (checks & table->required & shown->checks[node]) != 0;
}

static bool is_outage_explained(const struct table *table, const struct shown_faults *shown, int slot)
{
    const struct vip *vip = &table->vips[slot];

    if ((table_checks_of(table, vip) & table->required & shown->missing_roles) != 0) {
        return true;
    }
    if (bitset_test(shown->not_serving, slot) && vip->owner != SLOT_NONE) {
        return bitset_test(shown->cut_off, slot) || fails_check_on_node(table, shown, vip, vip->owner);
    }
    bool has_candidate = false;
    FOR_EACH_NODE(node, candidate, table) {
        if (candidate->witness || (vip->settings.nodes != 0 && !has_bit(vip->settings.nodes, node))) {
            continue;
        }
        if ((table_checks_of(table, vip) & table->required & shown->checks[node]) == 0) {
            return false;
        }
        has_candidate = true;
    }
    return has_candidate;
}

/* One finding stands for all VIPs that have a problem with `cause`. */
static bool are_outages_explained(const struct api_call *call, const struct shown_faults *shown,
                                  enum problem_cause cause)
{
    FOR_PROBLEMS(problem, &call->findings->objects)
    {
        if (problem_is_observed_as(problem, cause) &&
            !is_outage_explained(call->table, shown, problem->subject)) {
            return false;
        }
    }
    return true;
}

/* One finding stands for all VIPs that fail the port on its node. */
static bool is_port_explained(const struct table *table, const struct shown_faults *shown,
                              const struct finding *finding)
{
    int node = table_node_by_name(table, finding->node);

    FOR_VIPS(slot, vip, table) {
        const struct learnt_port *port =
            readiness_find_port(table, slot, finding->port.is_udp, finding->port.number);

        if (port == nullptr || !has_bit(learnt_port_get_failing_nodes(port), node)) {
            continue;
        }
        bool is_outage = vip->owner == node && bitset_test(shown->not_serving, slot);
        if (!is_outage && !fails_check_on_node(table, shown, vip, node)) {
            return false;
        }
    }
    return true;
}

void api_mark_duplicate_problems(const struct api_call *call, struct listed_finding *problems)
{
    struct shown_faults shown;

    find_shown_faults(call, problems, &shown);
    for (struct listed_finding *later = problems; later != NULL; later = later->next) {
        enum problem_cause cause = later->details.cause;

        /* The summary says which VIPs are served without a quorum, and which are down. */
        if (cause == PROBLEM_SERVED_WITHOUT_QUORUM) {
            later->is_duplicate = has_cause(problems, PROBLEM_NO_QUORUM);
        } else if (cause == PROBLEM_VIP_UNHELD || cause == PROBLEM_VIP_NOT_SERVING) {
            later->is_duplicate = are_outages_explained(call, &shown, cause);
        } else if (later->details.port.number != 0) {
            later->is_duplicate = is_port_explained(call->table, &shown, &later->details);
        }
        for (const struct listed_finding *earlier = problems; earlier != later; earlier = earlier->next) {
            later->is_duplicate |=
                !earlier->is_duplicate && repeats_problem(&later->details, &earlier->details);
        }
    }
}
