/* Keeps lists of problems. See problem.h. */

#include "api/problems/problem.h"

#include "wire/value.h"

void api_append_problem(const struct api_call *call, struct problem_list *list, const struct problem *problem)
{
    struct problem *copy = value_arena_take(call->arena, sizeof *copy);

    if (copy == NULL) {
        return; /* The arena remembers its failure. */
    }
    *copy = *problem;
    copy->next = NULL;
    if (list->first == NULL) {
        list->first = copy;
    } else {
        list->last->next = copy;
    }
    list->last = copy;
}
