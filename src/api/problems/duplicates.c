/* Finds the problems that repeat another one. See duplicates.h. */

#include "api/problems/duplicates.h"

static bool are_texts_equal(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : streq(a, b);
}

static bool repeats_problem(const struct finding *later, const struct finding *earlier)
{
    if (later->cause == PROBLEM_UNIT_DOWN || later->is_on_holder) {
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

/* Adds the VIPs to `vips` that cannot serve because of `problem`, if that is a missing primary. */
static void add_vips_without_primary(const struct table *table, const struct problem *problem,
                                     uint64_t vips[VIPS_MAX / 64])
{
    if (problem->cause == PROBLEM_ROLE_MISSING) {
        FOR_VIPS(slot, vip, table) {
            if (has_bit(table_checks_of(table, vip) & table->required, problem->subject)) {
                bitset_assign(vips, slot, true);
            }
        }
    } else if (problem->cause == PROBLEM_BACKENDS_FAILING && table->services[problem->subject].check.role) {
        const struct service *service = &table->services[problem->subject];

        FOR_FIRST(slot, service->vips, service->n_vips) {
            if (table->vips[*slot].owner != SLOT_NONE) { /* Backends do not explain a missing owner. */
                bitset_assign(vips, *slot, true);
            }
        }
    }
}

/* Returns whether the missing primaries in `problems` explain every VIP that has a problem with `cause`. */
static bool is_due_to_missing_primary(const struct api_call *call, const struct listed_finding *problems,
                                      enum problem_cause cause)
{
    uint64_t vips[VIPS_MAX / 64] = {};

    FOR_PROBLEMS(problem, &call->findings->objects)
    {
        if (problem->kind != ALERT_SUBJECT_VIP && problem->is_observed &&
            has_cause(problems, problem->cause)) {
            add_vips_without_primary(call->table, problem, vips);
        }
    }
    FOR_PROBLEMS(problem, &call->findings->objects)
    {
        if (problem_is_observed_as(problem, cause) && !bitset_test(vips, problem->subject)) {
            return false;
        }
    }
    return true;
}

void api_mark_duplicate_problems(const struct api_call *call, struct listed_finding *problems)
{
    for (struct listed_finding *later = problems; later != NULL; later = later->next) {
        enum problem_cause cause = later->details.cause;

        /* The summary says which VIPs are served without a quorum, and which are down. */
        if (cause == PROBLEM_SERVED_WITHOUT_QUORUM) {
            later->is_duplicate = has_cause(problems, PROBLEM_NO_QUORUM);
        } else if (cause == PROBLEM_VIP_UNHELD || cause == PROBLEM_VIP_NOT_SERVING) {
            later->is_duplicate = is_due_to_missing_primary(call, problems, cause);
        }
        for (const struct listed_finding *earlier = problems; earlier != later; earlier = earlier->next) {
            later->is_duplicate |=
                !earlier->is_duplicate && repeats_problem(&later->details, &earlier->details);
        }
    }
}
