/* This file copies the arrays of interfaces that nodes report. */

#include "table/link.h"

#include <string.h>

void links_assign(struct link *to, uint16_t *n_to, const struct link *from, uint16_t n_from)
{
    if (n_from > 0) {
        memmove(to, from, n_from * sizeof *to);
    }
    if (*n_to > n_from) {
        memset(to + n_from, 0, (size_t)(*n_to - n_from) * sizeof *to);
    }
    *n_to = n_from;
}
