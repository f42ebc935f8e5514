#ifndef VIPD_API_DISPATCH_OBJECT_OPERATIONS_H
#define VIPD_API_DISPATCH_OBJECT_OPERATIONS_H

/* Handles the operations that health checks, services and notifications have in common: list, show, add,
 * set and del. */

#include "api/request/object.h"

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
void api_put_changed_object(const struct api_call *call, struct value *result, enum object_kind type);

#endif
