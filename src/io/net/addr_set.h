#ifndef VIPD_IO_NET_ADDR_SET_H
#define VIPD_IO_NET_ADDR_SET_H

/* A set of IP addresses. A zeroed struct is an empty set, which takes no further memory. */

#include "base/addr.h"

struct addr_set
{
    void *root; /* a tree of tsearch() */
};

bool addr_set_is_empty(const struct addr_set *set);
bool addr_set_contains(const struct addr_set *set, const struct addr *addr);

/* Adds the address, unless the set has it. Returns 0 or -ENOMEM. */
[[nodiscard]] int addr_set_add(struct addr_set *set, const struct addr *addr);

/* Removes the address, if the set has it. */
void addr_set_remove(struct addr_set *set, const struct addr *addr);

/* Removes all addresses. */
void addr_set_clear(struct addr_set *set);

#endif
