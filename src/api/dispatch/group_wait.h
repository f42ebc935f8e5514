#ifndef VIPD_API_DISPATCH_GROUP_WAIT_H
#define VIPD_API_DISPATCH_GROUP_WAIT_H

/* A group moves with each of its VIPs, so `--wait` also waits for VIPs that the request does not name. */

#include "api/api.h"
#include "wire/value.h"

/* Returns whether the groups of the VIPs in the arguments of a wait request have followed them. If they have
 * not, it writes the reason into `why`. */
bool api_have_groups_followed(const struct api_view *view, const struct value *args, char *why, size_t size);

#endif
