/* Finds the problems that repeat an earlier one. See duplicates.h. */

#include "api/problems/duplicates.h"

#include "base/problem_cause.h"
#include "wire/value.h"

/* A problem with the cause `later` repeats an earlier one, if both have the same value of `key`. */
static const struct repetition
{
    enum problem_cause earlier;
    enum problem_cause later;
    const char *key;
} REPETITIONS[] = {
    {PROBLEM_VIP_NOT_SERVING, PROBLEM_UNIT_DOWN, "vip"},
    {PROBLEM_ARBITER_UNUSABLE, PROBLEM_ARBITER_UNUSABLE, "effect"}, /* Both nodes try the same arbiter. */
    {PROBLEM_GATEWAY_UNSUITABLE, PROBLEM_GATEWAY_UNSUITABLE, "effect"},
};

static bool has_cause(const struct value *row, enum problem_cause cause)
{
    return streq(value_get_string(row, "cause", ""), problem_cause_to_string(cause));
}

static bool repeats_earlier_row(const struct value *problems, const struct value *row,
                                const struct repetition *repetition)
{
    const char *own = value_get_string(row, repetition->key, "");

    for (const struct value *earlier = value_first(problems); earlier != row; earlier = earlier->next) {
        if (has_cause(earlier, repetition->earlier) &&
            streq(value_get_string(earlier, repetition->key, ""), own)) {
            return true;
        }
    }
    return false;
}

void api_mark_duplicate_problems(const struct api_call *call, struct value *problems)
{
    for (struct value *row = (struct value *)value_first(problems); row != NULL; row = row->next) {
        FOR_ALL(repetition, REPETITIONS) {
            if (has_cause(row, repetition->later) && repeats_earlier_row(problems, row, repetition)) {
                value_put_bool(call->arena, row, "duplicate", true);
            }
        }
    }
}
