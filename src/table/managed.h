#ifndef VIPD_TABLE_MANAGED_H
#define VIPD_TABLE_MANAGED_H

/* A VIP, a service or a check with the attribute `managed-by` belongs to a program, its manager. Such an
 * object is state, not configuration (docs/design/changes.md#managed-objects). */

#include "table/format.h"
#include "table/object.h"

/* An attribute by which an object of the configuration refers to a managed object. */
struct managed_reference
{
    enum object_kind user_kind;
    int user_slot;
    const char *attribute;
    enum object_kind kind;
    int slot;
};

/* Returns whether the configuration refers to a managed object. If so, *ret is the first such reference. */
bool managed_find_reference(const struct table *table, struct managed_reference *ret);

/* Returns whether any VIP is managed. */
bool managed_has_vips(const struct table *table);

/* Returns whether the VIP is bound: it is managed, and only one node is allowed to hold it. Its manager moves
 * it, so it does not count in drains, removals and the redundancy. `vip` must point into the table. */
bool managed_is_vip_bound(const struct table *table, const struct vip *vip);

/* Returns whether the VIP is bound to `node`, and may therefore stay there if that node is drained. */
bool managed_is_vip_exempt_from_drain(const struct table *table, const struct vip *vip, int node);

/* Returns whether the VIP is the address of a Kubernetes Service, whose open ports are there for kube-proxy
 * to translate. */
bool managed_is_vip_only_translated(const struct table *table, const struct vip *vip);

#endif
