#ifndef VIPD_API_REQUEST_OBJECT_H
#define VIPD_API_REQUEST_OBJECT_H

/*
 * Looks up VIPs, nodes, groups, health checks, services and notifications by name; this module calls them
 * all objects. An object's slot is its index in the table's array for its type.
 */

#include "api/request/call.h"
#include "table/object.h"

/* Looks up the object that a request names. A VIP may be given by its name, its address, or its address with
 * a prefix length; a node by its name, its address, or as "self".
 *
 * Returns the object's slot. If `name` is NULL or unknown, rejects the request, with a similar name as a
 * suggestion, and returns SLOT_NONE. */
int api_resolve_name(const struct api_call *call, enum object_kind type, const char *name);

/* Returns the slot of the VIP `name`, or SLOT_NONE after rejecting the request. */
int api_resolve_vip(const struct api_call *call, const char *name);

/* Returns the slot of the node `name`, or SLOT_NONE after rejecting the request. */
int api_resolve_node(const struct api_call *call, const char *name);

/* Returns the slot of the service `name`, or SLOT_NONE after rejecting the request. */
int api_resolve_service(const struct api_call *call, const char *name);

/*
 * Looks up a node that the request names as the owner of a VIP. Returns its slot, or SLOT_NONE after
 * rejecting the request because the node is unknown or is a witness, which cannot hold VIPs.
 */
int api_resolve_owner_node(const struct api_call *call, const char *name);

/* Returns the slot of the VIP with this name or address, or SLOT_NONE if the VIP is unknown or deleted. */
int api_find_vip_slot(const struct table *table, const char *name);

/* Returns the name of the node in slot `node`, or NULL for SLOT_NONE or an unused slot. */
const char *api_get_node_name(const struct table *table, int node);

/* Returns whether the operation `op` is about a check, a service or a notification. If so, stores the
 * object's type in `*ret`. */
bool api_get_object_type_of_op(const char *op, enum object_kind *ret);

#endif
