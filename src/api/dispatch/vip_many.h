#ifndef VIPD_API_DISPATCH_VIP_MANY_H
#define VIPD_API_DISPATCH_VIP_MANY_H

/* Translates the changes that apply to one VIP or to many: enable, disable and move. */

#include "api/request/call.h"

/* Translates "group.set", which makes all VIPs of a group stateless or exclusive, into `command`. Returns
 * false after rejecting the request. */
bool api_change_group(const struct api_call *call, struct command *command);

/* Translates "vip.enable" or "vip.disable" into `command`. Returns false after rejecting the request. */
bool api_enable_or_disable_vips(const struct api_call *call, struct command *command);

/* Translates "vip.move" into a `command` that pins the VIPs to a node. Returns false after rejecting the
 * request. */
bool api_move_vips(const struct api_call *call, struct command *command);

#endif
