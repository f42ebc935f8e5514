/* A set of IP addresses; see addr_set.h. */

#include "io/net/addr_set.h"

#include <errno.h>
#include <search.h>
#include <stdlib.h>

static int compare_addresses(const void *a, const void *b)
{
    return addr_compare(a, b);
}

bool addr_set_is_empty(const struct addr_set *set)
{
    return set->root == NULL;
}

bool addr_set_contains(const struct addr_set *set, const struct addr *addr)
{
    return tfind(addr, &set->root, compare_addresses) != NULL;
}

int addr_set_add(struct addr_set *set, const struct addr *addr)
{
    if (addr_set_contains(set, addr)) {
        return 0;
    }
    struct addr *copy = malloc(sizeof *copy);
    if (copy == NULL) {
        return -ENOMEM;
    }
    *copy = *addr;
    if (tsearch(copy, &set->root, compare_addresses) == NULL) {
        free(copy);
        return -ENOMEM;
    }
    return 0; // NOLINT(clang-analyzer-unix.Malloc): The tree owns the copy.
}

void addr_set_remove(struct addr_set *set, const struct addr *addr)
{
    struct addr **node = tfind(addr, &set->root, compare_addresses);

    if (node == NULL) {
        return;
    }
    struct addr *copy = *node;
    tdelete(addr, &set->root, compare_addresses);
    free(copy);
}

void addr_set_clear(struct addr_set *set)
{
    tdestroy(set->root, free);
    set->root = NULL;
}
