/* Finds the problems that repeat an earlier one. See duplicates.h. */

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

static bool lacks_quorum(const struct listed_finding *problems)
{
    for (const struct listed_finding *problem = problems; problem != NULL; problem = problem->next) {
        if (problem->details.cause == PROBLEM_NO_QUORUM) {
            return true;
        }
    }
    return false;
}

void api_mark_duplicate_problems(struct listed_finding *problems)
{
    for (struct listed_finding *later = problems; later != NULL; later = later->next) {
        /* The summary of a lost quorum says which VIPs are served. */
        later->is_duplicate = later->details.cause == PROBLEM_SERVED_WITHOUT_QUORUM && lacks_quorum(problems);
        for (const struct listed_finding *earlier = problems; earlier != later; earlier = earlier->next) {
            later->is_duplicate |= repeats_problem(&later->details, &earlier->details);
        }
    }
}
