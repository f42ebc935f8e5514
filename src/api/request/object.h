#ifndef VIPD_API_REQUEST_OBJECT_H
#define VIPD_API_REQUEST_OBJECT_H

/*
 * Looks up VIPs, nodes, groups, health checks, services and notifications by name; this module calls them
 * all objects. An object's slot is its index in the table's array for its type.
 *
 * The module also handles the operations that health checks, services and notifications have in common:
 * list, show, add, set and del.
 */

#include "api/request/call.h"

enum api_object_type
{
    OBJECT_VIP = 0,
    OBJECT_NODE,
    OBJECT_CHECK,
    OBJECT_SERVICE,
    OBJECT_NOTIFICATION,
    OBJECT_GROUP,
};

/* Looks up the object that a request names. A VIP may be given by its name, its address, or its address with
 * a prefix length; a node by its name, its address, or as "self".
 *
 * Returns the object's slot. If `name` is NULL or unknown, rejects the request, with a similar name as a
 * suggestion, and returns SLOT_NONE. */
int api_resolve_name(const struct api_call *call, enum api_object_type type, const char *name);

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

/* Returns the struct of the check, service, notification or group `name`, or NULL if the table has none. */
const void *api_find_object(const struct table *table, enum api_object_type type, const char *name);

/* Returns the name of the node in slot `node`, or NULL for SLOT_NONE or an unused slot. */
const char *api_get_node_name(const struct table *table, int node);

/* Returns whether the operation `op` is about a check, a service or a notification. If so, stores the
 * object's type in `*ret`. */
bool api_get_object_type_of_op(const char *op, enum api_object_type *ret);

/* Handles "check.list", "service.list" and "notify.list". Returns {rows}; services are sorted by name. */
struct value *api_list_objects(const struct api_call *call);

/* Handles "check.show", "service.show" and "notify.show". Returns the result, or NULL after rejecting the
 * request. */
struct value *api_show_object(const struct api_call *call);

/* Translates "check.add", "service.add" or "notify.add" into `command`. Returns false after rejecting the
 * request. */
bool api_add_object(const struct api_call *call, struct command *command);

/* Translates "check.set", "service.set" or "notify.set" into `command`. Returns false after rejecting the
 * request. */
bool api_change_object(const struct api_call *call, struct command *command);

/* Translates "check.del", "service.del" or "notify.del" into `command`. Returns false after rejecting the
 * request. */
bool api_delete_object(const struct api_call *call, struct command *command);

/* Puts the row of the object that the request has changed into `result`. A deleted service or notification
 * appears as nil, and a deleted check is left out. */
void api_put_changed_object(const struct api_call *call, struct value *result, enum api_object_type type);

#endif
