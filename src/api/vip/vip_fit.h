#ifndef VIPD_API_VIP_VIP_FIT_H
#define VIPD_API_VIP_VIP_FIT_H

/* Validates a new or changed VIP against the rest of the cluster's configuration. */

#include "api/request/call.h"

/* Parses and validates `given`, one item of a "vip.add" request, into `*spec`. Returns false after rejecting
 * the request. */
bool api_parse_new_vip(const struct api_call *call, const struct value *given, struct vip_spec *spec);

/* Checks that no VIP other than the one in slot `self` is called `name`. Returns false after rejecting the
 * request. */
bool api_require_free_vip_name(const struct api_call *call, const char *name, int self);

/*
 * Checks that no --apart-from rule separates the VIP from another member of its own group, because a group
 * stays on one node. `self` is the VIP's index, or SLOT_NONE for a new VIP. Returns false after rejecting
 * the request.
 */
bool api_validate_vip_group(const struct api_call *call, const struct vip_spec *spec, int self);

/*
 * Checks that at least one of the nodes that may own the VIP has an interface or a BGP router for it.
 * --force skips the check. Returns false after rejecting the request.
 */
bool api_require_node_for_vip(const struct api_call *call, const struct vip_spec *spec);

/* Puts a warning into `result` if the request makes a VIP track an interface that no node has reported. */
void api_warn_of_unknown_tracked_link(const struct api_call *call, struct value *result);

#endif
