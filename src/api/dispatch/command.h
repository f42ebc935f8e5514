#ifndef VIPD_API_DISPATCH_COMMAND_H
#define VIPD_API_DISPATCH_COMMAND_H

/* Translates requests that change VIPs, drain nodes or change settings into commands for the Raft log. */

#include "api/request/call.h"

/* Validates the request's `vips` argument, an array of 1 to `max` items. Returns its first item, or NULL
 * after rejecting the request. */
const struct value *api_get_vips_arg(const struct api_call *call, uint32_t max);

/* Initialises `command` as a COMMAND_VIP_SET for the single VIP that the request names. Returns the VIP's
 * slot, or SLOT_NONE after rejecting the request. */
int api_begin_vip_set(const struct api_call *call, struct command *command);

/* Returns what is to happen if another host already replies for a VIP that the request adds or changes. With
 * the argument `when_free`, the VIP is taken once that host stops replying; without it, a new VIP stays
 * unheld. */
enum probe_rule api_get_probe_rule(const struct api_call *call);

/* Translates "vip.add" into `command`. Returns false after rejecting the request. */
bool api_add_vips(const struct api_call *call, struct command *command);

/* Translates "vip.set" into `command`. Returns false after rejecting the request. */
bool api_change_vip(const struct api_call *call, struct command *command);

/* Translates "vip.del" into `command`. Returns false after rejecting the request. */
bool api_delete_vips(const struct api_call *call, struct command *command);

/* Translates "drain" or "undrain" into `command`. Returns false after rejecting the request. */
bool api_set_node_draining(const struct api_call *call, struct command *command);

/* Translates "settings.set" into `command`. Returns false after rejecting the request. */
bool api_change_settings(const struct api_call *call, struct command *command);

/* Translates "rebalance" into `command`. Returns true, as the request has no arguments to reject. */
bool api_rebalance_vips(const struct api_call *call, struct command *command);

#if VIPD_PRETEND_FORMAT
/*
 * Translates the operation "mark" into `command`. That operation exists only in builds that test upgrades.
 * Always returns true.
 */
bool api_set_test_mark(const struct api_call *call, struct command *command);
#endif

#endif
