#ifndef VIPD_API_SERVICE_SERVICE_CHANGE_H
#define VIPD_API_SERVICE_SERVICE_CHANGE_H

/* Translates changes of services into commands for the Raft log. */

#include "api/request/call.h"

/* Applies the request's `remove` and `add` lists to the backends of a parsed service, and checks
 * that the service is complete. Returns false after rejecting the request. */
bool api_complete_service(const struct api_call *call, union object_spec *spec);

/* Translates "service.drain" or "service.undrain" into `command`. Returns false after rejecting the
 * request. */
bool api_set_backend_draining(const struct api_call *call, struct command *command);

/* Returns whether a COMMAND_SERVICE_DRAIN would leave the service unchanged. */
bool api_is_backend_drained_as_wanted(const struct table *table, const struct command *command);

/* Appends a message to `warnings` for each backend whose IPv6 address seems to end in a port, as in
 * fd77::201:80. Only services that changed at log index `min_index` or later are considered. */
void api_warn_of_unbracketed_ports(const struct table *table, struct value_arena *arena, uint64_t min_index,
                                   struct value *warnings);

#endif
