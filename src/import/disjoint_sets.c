/* The union-find structure with which the readers collect the addresses that move together. */

#include "import/disjoint_sets.h"

struct disjoint_sets disjoint_sets_new(struct arena *arena, size_t n)
{
    struct disjoint_sets sets = {.parents = arena_alloc(arena, n * sizeof *sets.parents)};

    for (size_t i = 0; i < n; i++) {
        sets.parents[i] = i;
    }
    return sets;
}

size_t disjoint_sets_find(struct disjoint_sets *sets, size_t number)
{
    while (sets->parents[number] != number) {
        /* Halving the path keeps later searches short. */
        sets->parents[number] = sets->parents[sets->parents[number]];
        number = sets->parents[number];
    }
    return number;
}

void disjoint_sets_merge(struct disjoint_sets *sets, size_t a, size_t b)
{
    size_t first_of_a = disjoint_sets_find(sets, a);
    size_t first_of_b = disjoint_sets_find(sets, b);

    sets->parents[MAX(first_of_a, first_of_b)] = MIN(first_of_a, first_of_b);
}
