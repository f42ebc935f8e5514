#ifndef VIPD_CORE_LOOKUP_H
#define VIPD_CORE_LOOKUP_H

/* Within core: keeps the table's lookup indexes in step with its VIPs. Tombstones are found by address, which stays
 * reserved, and not by name, which may be given again at once. */

#include "table/table.h"

/* The VIP in `slot` must be filled in and not be in that index yet; or, to remove, must be in it under this key. */
void lookup_add_name(struct table *table, int slot);
void lookup_remove_name(struct table *table, int slot);
void lookup_add_addr(struct table *table, int slot);
void lookup_remove_addr(struct table *table, int slot);

/* In an array of structs that begin with their names: the slot of the first one with that name, or of the first that has none. SLOT_NONE. */
int slot_named(const void *first, size_t n, size_t size, const char *name);
#define SLOT_NAMED(array, name) ((name)[0] == '\0' ? SLOT_NONE : slot_named(array, countof(array), sizeof *(array), name))
#define SLOT_FREE(array) slot_named(array, countof(array), sizeof *(array), "")

/* The interface of that name; NULL: there is none. */
const struct link *link_named(const struct link *links, unsigned n, const char *name);
/* Whether the interface has an address of a network that contains this one. */
bool link_carries(const struct link *link, const struct addr *addr);
/* The address that the node has by itself in the subnet of `addr`: on that interface, or on any. */
bool link_address_beside(const struct link *link, const struct addr *addr, struct addr *ret);
bool node_address_beside(const struct node *node, const struct addr *addr, struct addr *ret);

/* After what the checks are has changed. */
void lookup_checks(struct table *table);

#endif
