#ifndef VIPD_IMPORT_DISJOINT_SETS_H
#define VIPD_IMPORT_DISJOINT_SETS_H

/* A union-find structure over the numbers from 0 to n - 1. Each set is identified by its lowest number. */

#include "import/arena.h"

struct disjoint_sets
{
    size_t *parents;
};

/* Returns `n` sets of one number each. The arena owns their memory. */
struct disjoint_sets disjoint_sets_new(struct arena *arena, size_t n);

/* Returns the lowest number of the set that contains `number`. */
size_t disjoint_sets_find(struct disjoint_sets *sets, size_t number);

/* Merges the sets that contain `a` and `b`. */
void disjoint_sets_merge(struct disjoint_sets *sets, size_t a, size_t b);

#endif
